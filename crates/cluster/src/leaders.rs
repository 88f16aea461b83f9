//! Finds the two leaders of a cluster: the API server that is the Raft leader, and the controller manager that holds
//! the Lease.

use squall_api::coordination::v1::Lease;
use squall_client::{Api, Client, MemberStatus};
use squall_server::flags::LEASE;

use crate::member::{MemberName, Role};

/// The name of the Lease of Squall's controller manager when an external kube-controller-manager replaces most of its
/// controllers.
pub const REMAINING: &str = "squall-controller-manager";

/// Returns the API server that is the Raft leader, and its term. The error lists the state of each API server.
pub async fn raft_leader(client: &Client) -> Result<(MemberName, u64), String> {
    leading(client).await.map(|status| (apiserver(status.id), status.term))
}

/// Returns the status of the Raft leader. The error lists the state of each API server.
pub async fn leading(client: &Client) -> Result<MemberStatus, String> {
    let mut seen = Vec::new();
    for endpoint in client.endpoints() {
        match client.member_status(&endpoint).await {
            Ok(status) if status.leader == status.id && status.ready => return Ok(status),
            Ok(status) => seen.push(format!("{} follows {} in term {}", status.name, status.leader, status.term)),
            Err(error) => seen.push(format!("{endpoint}: {error}")),
        }
    }
    Err(format!("no apiserver is leading: {}", seen.join("; ")))
}

/// Converts a Raft id, which starts at 1, to the name of the apiserver.
fn apiserver(raft_id: u64) -> MemberName {
    MemberName { role: Role::Apiserver, index: usize::try_from(raft_id.saturating_sub(1)).unwrap_or(usize::MAX) }
}

/// Returns the controller-manager that holds the Lease, and how often the Lease has changed hands.
pub async fn elected(client: &Client) -> Result<(MemberName, i32), String> {
    let leases: Api<Lease> = Api::new(client.clone(), "kube-system");
    let mut problem = String::new();
    // Try both Leases, because the standard one may be held by an external controller manager.
    for name in [LEASE, REMAINING] {
        let lease = leases.get(name).await.map_err(|error| error.to_string());
        let holder = |lease: &Lease| lease.spec.holder_identity.clone().unwrap_or_default().parse();
        match lease.and_then(|lease| Ok((holder(&lease)?, lease.spec.lease_transitions.unwrap_or(0)))) {
            Ok(leading) => return Ok(leading),
            Err(error) if problem.is_empty() => problem = error,
            Err(_) => {}
        }
    }
    Err(problem)
}

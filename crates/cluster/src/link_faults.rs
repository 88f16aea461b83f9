//! The link faults of a cluster without a link proxy. They are kept in a file, and each member applies them to its own
//! connections (see `squall_server::links`).

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures_util::future::join_all;
use prost::Message;
use squall_server::faults::{Fault, FaultClient, InForce, LinkFault, Receipt, What};
use squall_server::links::{LinkEffects, LinkFaults, read_faults, receipt};
use tokio::time::{Instant, sleep, timeout};

use crate::cluster::Cluster;
use crate::cluster_dir::{LINK_FAULTS, faults_socket};
use crate::files::write_private;
use crate::links::{End, check_ends};
use crate::lock::DirLock;
use crate::member::{MemberName, Role};
use crate::process::ProcessState;
use crate::programs::own_name;

/// How long a running member may take to confirm a change. It may still be starting.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a list waits for the counters of a member.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// These functions are not part of the stable API.
#[doc(hidden)]
impl Cluster {
    /// Activates a link fault, and returns when all running members apply it.
    pub async fn inject_link_fault(&self, name: &str, fault: LinkFault) -> anyhow::Result<()> {
        ensure!(self.dir.members_apply_link_faults(), "this cluster takes link faults only through a link proxy");
        ensure!(
            !self.backend.alive(&self.dir).is_empty(),
            "the cluster is not running; start it with \"{} cluster up\"",
            own_name()
        );
        let exists = |end| match end {
            End::Client(slot) => slot == 0,
            End::Member(member) => member.role != Role::Runtime && self.members().contains(&member),
        };
        check_ends(&fault, exists).map_err(anyhow::Error::msg)?;
        let injected = self.set_link_fault(name, Some(fault)).await;
        if injected.is_err() {
            // The member that did not confirm the fault will not confirm this either.
            drop(self.set_link_fault(name, None).await);
        }
        injected
    }

    /// Ends a link fault, and returns its receipt. Returns `None` if there is no such fault.
    pub async fn heal_link_fault(&self, name: &str) -> anyhow::Result<Option<Receipt>> {
        let mut all = self.link_faults().await?.into_iter();
        let found = all.find(|active| active.fault.as_ref().is_some_and(|fault| fault.name == name));
        self.set_link_fault(name, None).await?;
        Ok(found.and_then(|active| active.receipt))
    }

    /// Returns the active link faults. Their receipts count the effects in the members that respond.
    pub async fn link_faults(&self) -> anyhow::Result<Vec<InForce>> {
        let LinkFaults { faults, ranges } = read_faults(&self.dir().join(LINK_FAULTS))?;
        // Even without faults, the members must read a file that exists. Its last writer may have been killed.
        if faults.is_empty() && ranges.is_empty() {
            return Ok(Vec::new());
        }
        let queries = self.members().into_iter().map(|member| timeout(QUERY_TIMEOUT, self.sync_links(member)));
        let replies: Vec<_> = join_all(queries).await.into_iter().flatten().flatten().collect();
        let in_force = |(name, link): (String, LinkFault)| {
            let effects: Vec<LinkEffects> = replies.iter().filter_map(|reply| reply.get(&name)).copied().collect();
            InForce { fault: Some(Fault { name, what: Some(What::Link(link)) }), receipt: Some(receipt(&effects)) }
        };
        Ok(faults.into_iter().map(in_force).collect())
    }

    async fn set_link_fault(&self, name: &str, fault: Option<LinkFault>) -> anyhow::Result<()> {
        let file = self.dir().join(LINK_FAULTS);
        let lock = DirLock::acquire(self.dir())?;
        self.check_present()?;
        let mut all = read_faults(&file)?;
        match fault {
            Some(fault) => all.faults.insert(name.to_owned(), fault),
            None => all.faults.remove(name),
        };
        all.ranges
            .extend(self.members().into_iter().filter_map(|member| Some((member.to_string(), self.range_of(member)?))));
        write_private(&file, &all.encode_to_vec())?;
        drop(lock);
        let replies = join_all(self.members().into_iter().map(|member| self.sync_links(member))).await;
        replies.into_iter().try_for_each(|reply| reply.map(drop))
    }

    /// Returns the addresses at which a member accepts connections.
    fn range_of(&self, member: MemberName) -> Option<String> {
        match member.role {
            Role::Apiserver => Some(format!("{}/32", self.dir.network().apiserver_ip(member.index))),
            Role::Kubelet => Some(self.dir.node_range(member.index)),
            Role::Links | Role::ControllerManager | Role::Runtime | Role::Crowd => None,
        }
    }

    /// Makes a running member read the file. Any other member reads it when it starts or resumes.
    async fn sync_links(&self, member: MemberName) -> anyhow::Result<BTreeMap<String, LinkEffects>> {
        let client = FaultClient::of(self.dir(), &faults_socket(member))?;
        let start = Instant::now();
        while self.state(member).0 == ProcessState::Running {
            match client.sync_links().await {
                Ok(reply) => return Ok(reply.effects),
                Err(_) if start.elapsed() < CONFIRM_TIMEOUT => sleep(RETRY_DELAY).await,
                Err(error) => return Err(error).with_context(|| format!("{member} does not apply link faults")),
            }
        }
        Ok(BTreeMap::new())
    }
}

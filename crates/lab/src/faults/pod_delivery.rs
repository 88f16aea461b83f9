//! Keeps a fault on pods active in the processes that carry it out, also in those that start or restart meanwhile.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::anyhow;
use futures_util::future::join_all;
use squall_cluster::{MemberName, ProcessState, Role};
use squall_server::faults::{self, FaultClient, FaultClientError, PodEffect, PodFault, Receipt, Target};
use tokio::time::timeout;

use super::FaultContext;
use super::in_process::heal_in;

/// A member that takes longer gets the fault again later.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The members that have been sent a fault.
pub struct Delivery {
    pub name: String,
    /// The name in this process, which may send requests to the pods of several clusters.
    own_name: String,
    holders: BTreeMap<MemberName, Holder>,
}

struct Holder {
    client: FaultClient,
    /// The member's PID, and the fault that this process has confirmed.
    confirmed: Option<(Option<i32>, PodFault)>,
}

impl Delivery {
    pub async fn new(name: &str, context: &FaultContext<'_>) -> Self {
        let own_name = format!("{}/{name}", context.cluster.lock().await.dir().display());
        Self { name: name.to_owned(), own_name, holders: BTreeMap::new() }
    }

    /// Sends the fault to each running member that needs it and does not have it yet.
    pub async fn send(&mut self, fault: &PodFault, context: &FaultContext<'_>) -> anyhow::Result<()> {
        let roles: &[Role] = match (&fault.link, fault.effect()) {
            (Some(_), _) => &[Role::Crowd, Role::Runtime, Role::Kubelet, Role::ControllerManager],
            (None, PodEffect::Unready) => &[Role::Crowd, Role::Kubelet],
            (None, _) => &[Role::Crowd, Role::Runtime],
        };
        faults::process().inject_pod_fault(&self.own_name, fault.clone()).map_err(anyhow::Error::msg)?;
        let mut cluster = context.cluster.lock().await;
        cluster.reload_members()?;
        let mut requests = Vec::new();
        for member in cluster.members().into_iter().filter(|member| roles.contains(&member.role)) {
            let (ProcessState::Running, pid) = cluster.state(member) else { continue };
            let wanted = Some((pid, fault.clone()));
            let client = match self.holders.get(&member) {
                Some(holder) if holder.confirmed == wanted => continue,
                Some(holder) => holder.client.clone(),
                None => cluster.fault_client(member)?,
            };
            let name = &self.name;
            requests.push(async move {
                let response = timeout(RESPONSE_TIMEOUT, client.inject_pod_fault(name, fault.clone())).await;
                let confirmed = wanted.filter(|_| matches!(response, Ok(Ok(()))));
                (member, Holder { client, confirmed }, response)
            });
        }
        drop(cluster);
        let mut result = Ok(());
        for (member, holder, response) in join_all(requests).await {
            self.holders.insert(member, holder);
            if let Ok(Err(FaultClientError::Rejected(reason))) = response {
                result = Err(anyhow!("{member} rejected the fault: {reason}"));
            }
        }
        result
    }

    /// Returns how often the fault has taken effect in the members that respond.
    pub async fn count(&self) -> u64 {
        let lists =
            join_all(self.holders.values().map(|holder| timeout(RESPONSE_TIMEOUT, holder.client.list_pod_faults())))
                .await;
        let active = lists.into_iter().flatten().flatten().flatten();
        active.filter_map(|active| (active.name == self.name).then_some(active.receipt?.count)).sum()
    }

    /// Ends the fault everywhere. Returns the receipts that show an effect, each with the name of its process.
    pub async fn heal(&mut self, context: &FaultContext<'_>) -> anyhow::Result<Vec<(String, Receipt)>> {
        let own = faults::process().heal(&self.own_name).map(|receipt| ("the load".to_owned(), receipt));
        let mut holders = std::mem::take(&mut self.holders);
        let cluster = context.cluster.lock().await;
        holders.retain(|member, _| cluster.state(*member).0 != ProcessState::Stopped);
        drop(cluster);
        let healed = join_all(holders.values().map(|holder| heal_in(&holder.client, &self.name))).await;
        let mut receipts = Vec::from_iter(own);
        for (member, receipt) in holders.keys().zip(healed) {
            receipts.extend(receipt?.map(|receipt| (member.to_string(), receipt)));
        }
        receipts.retain(|(_, receipt)| receipt.count > 0);
        Ok(receipts)
    }
}

//! Resolves a victim such as `raft-leader` to cluster processes (members) at the time when a fault is injected.

use std::collections::BTreeMap;

use anyhow::{Context, bail};
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_active;
use squall_client::{Api, Client, wait_for};
use squall_cluster::{Cluster, End, MULTI_NODE, MemberName, Role, leaders};
use squall_server::faults::taps::ANY_NAMESPACE;
use tokio::sync::Mutex;

use super::{Commands, Holds, LinkEnd, NotRunning, Victim};

/// The cluster and commands that a fault can affect.
pub struct FaultContext<'a> {
    /// The cluster under test.
    pub cluster: &'a Mutex<Cluster>,
    /// A client that no fault affects.
    pub client: &'a Client,
    /// The background commands of the arm (the scenario's step list) that injects the fault.
    pub commands: &'a Commands,
    /// The members that the active faults of all arms hold.
    pub holds: &'a Holds,
    /// The arm's client slot. The link proxy knows the arm's connections as `client-N`, where N is this number.
    pub slot: usize,
    /// The namespace in which a fault looks for pods.
    pub namespace: &'a str,
    /// The victims that have been resolved beforehand.
    pub resolved: &'a [(Victim, Vec<MemberName>)],
}

fn with_role(members: &[MemberName], role: Role) -> Vec<MemberName> {
    members.iter().copied().filter(|member| member.role == role).collect()
}

/// Returns the members that make up a node.
fn node_members(index: usize) -> Vec<MemberName> {
    [Role::Runtime, Role::Kubelet].map(|role| MemberName { role, index }).to_vec()
}

/// Returns the index of the node that occurs most often in `nodes`. The lowest index wins a tie.
fn busiest<'a>(nodes: impl Iterator<Item = &'a str>) -> Option<usize> {
    let mut pods: BTreeMap<usize, usize> = BTreeMap::new();
    for index in nodes.filter_map(|node| node.strip_prefix("node-")?.parse().ok()) {
        *pods.entry(index).or_default() += 1;
    }
    pods.into_iter().max_by_key(|(index, pods)| (*pods, std::cmp::Reverse(*index))).map(|(index, _)| index)
}

impl FaultContext<'_> {
    /// Returns the namespace whose writes can start a fault. A `client` step may write in any.
    #[must_use]
    pub fn written_namespace(&self) -> &str {
        if self.commands.expects_client() { ANY_NAMESPACE } else { self.namespace }
    }

    /// Returns the members that `victim` currently resolves to.
    pub async fn members(&self, victim: &Victim) -> anyhow::Result<Vec<MemberName>> {
        if let Some((_, members)) = self.resolved.iter().find(|(known, _)| known == victim) {
            return Ok(members.clone());
        }
        let all = self.cluster.lock().await.members();
        let found = match victim {
            Victim::Member(member) => vec![*member],
            Victim::Node(index) => node_members(*index),
            Victim::BusiestNode => node_members(self.busiest_node().await?),
            Victim::BusiestKubelet => vec![MemberName { role: Role::Kubelet, index: self.busiest_node().await? }],
            Victim::All(Role::Kubelet) if all.contains(&MULTI_NODE) => vec![MULTI_NODE],
            Victim::All(role) => with_role(&all, *role),
            Victim::RaftLeader => vec![self.raft_leader().await?],
            Victim::RaftFollower => {
                let leader = self.raft_leader().await?;
                with_role(&all, Role::Apiserver).into_iter().find(|member| *member != leader).into_iter().collect()
            }
            Victim::Quorum => {
                let leader = self.raft_leader().await?;
                let apiservers = with_role(&all, Role::Apiserver);
                let followers_needed = apiservers.len() / 2;
                let others = apiservers.into_iter().filter(|member| *member != leader);
                std::iter::once(leader).chain(others.take(followers_needed)).collect()
            }
            Victim::ControllerLeader => vec![self.controller_leader().await?],
            Victim::ControllerStandby => {
                let leader = self.controller_leader().await?;
                with_role(&all, Role::ControllerManager)
                    .into_iter()
                    .find(|member| *member != leader)
                    .into_iter()
                    .collect()
            }
        };
        let cluster = self.cluster.lock().await;
        match found.iter().find(|member| !cluster.has(**member)) {
            Some(missing) => bail!("the cluster has no member {missing}"),
            None if found.is_empty() => bail!("the cluster has no {victim}"),
            None => Ok(found),
        }
    }

    async fn busiest_node(&self) -> anyhow::Result<usize> {
        let api: Api<Pod> = Api::new(self.client.clone(), "");
        let find = || async {
            let pods = api.list("", "").await.map_err(|error| error.to_string())?;
            let nodes = pods.iter().filter(|pod| is_pod_active(pod)).map(|pod| pod.spec.node_name.as_str());
            Ok::<_, String>(busiest(nodes))
        };
        // During a `Recreate` rollout there are briefly no pods, so wait for a pod instead of failing at once.
        let found =
            wait_for("a node with pods", || async { find().await?.ok_or_else(|| "no node has pods".to_owned()) }).await;
        if found.is_err() && find().await == Ok(None) {
            bail!(NotRunning("a node with pods".to_owned()));
        }
        found.context("finding the busiest node")
    }

    async fn raft_leader(&self) -> anyhow::Result<MemberName> {
        Ok(wait_for("a Raft leader", || leaders::raft_leader(self.client)).await?.0)
    }

    async fn controller_leader(&self) -> anyhow::Result<MemberName> {
        Ok(wait_for("an elected controller-manager", || leaders::elected(self.client)).await?.0)
    }

    /// Resolves `link_end` to the peers that the link proxy knows. An element that is `None` matches any peer.
    pub async fn ends(&self, link_end: &LinkEnd) -> anyhow::Result<Vec<Option<End>>> {
        Ok(match link_end {
            LinkEnd::Any => vec![None],
            LinkEnd::Pods(pods) => bail!("{pods} has no link to a member"),
            // Without a link proxy, the apiservers cannot tell clients apart.
            LinkEnd::Client if !self.cluster.lock().await.options().links => vec![Some(End::Client(0))],
            LinkEnd::Client => {
                std::iter::once(self.slot).chain(self.commands.slots()).map(|slot| Some(End::Client(slot))).collect()
            }
            LinkEnd::Command(name) => {
                let slot = self.commands.slot(name);
                let slot = slot.with_context(|| format!("no command named {name} has its own links"))?;
                vec![Some(End::Client(slot))]
            }
            LinkEnd::Victim(victim @ (Victim::Node(_) | Victim::BusiestNode)) => {
                let members_of_node = self.members(victim).await?;
                with_role(&members_of_node, Role::Kubelet).into_iter().map(|member| Some(End::Member(member))).collect()
            }
            LinkEnd::Victim(victim) => {
                let members = self.members(victim).await.context("resolving one end of a link")?;
                members.into_iter().map(|member| Some(End::Member(member))).collect()
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busiest_returns_node_with_most_pods() {
        let busiest_of = |nodes: &[&str]| busiest(nodes.iter().copied());
        assert_eq!(busiest_of(&["node-0", "node-2", "", "node-2", "node-1"]), Some(2));
        assert_eq!(busiest_of(&["node-1", "node-0"]), Some(0));
        assert_eq!(busiest_of(&["", "elsewhere"]), None);
    }
}

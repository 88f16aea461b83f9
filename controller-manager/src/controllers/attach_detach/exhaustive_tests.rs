//! Visits every state of two nodes that compete for a `ReadWriteOnce` volume, with arbitrarily stale caches.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use squall_platform::time::Instant;

use super::fixtures::{FORCE_DETACH_TIMEOUT, NODES, Step, Write, observed, steps, volume_node};
use super::plan::{VolumeWaits, plan};

/// The state of one of the two nodes, either actual or cached.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
struct NodeState {
    has_pod: bool,
    is_used: bool,
    is_listed_in_status: bool,
    is_attached: bool,
}

/// A model of two nodes that compete for the volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct Model {
    nodes: [NodeState; 2],
    /// Whether each node runs containers that use the volume.
    is_running: [bool; 2],
    /// The state in the caches.
    cached: [NodeState; 2],
    /// The controller's remaining planned steps.
    planned: Vec<Step>,
    /// Whether each node was using the volume when the controller planned those steps.
    used_when_planned: [bool; 2],
}

fn planned(seen: &[NodeState; 2]) -> Vec<Step> {
    let nodes =
        seen.iter().zip(NODES).filter(|(state, _)| state.has_pod || state.is_listed_in_status || state.is_attached);
    let nodes = nodes.map(|(state, name)| {
        let mut volume_node = volume_node(name, true, state.is_used, "True", if state.has_pod { &["p"] } else { &[] });
        if !state.is_listed_in_status {
            let mut node = volume_node.node.as_deref().unwrap().clone();
            node.status.volumes_attached.clear();
            volume_node.node = Some(Arc::new(node));
        }
        volume_node.attachment = volume_node.attachment.filter(|_| state.is_attached);
        volume_node
    });
    let plan =
        plan(&observed(false, nodes.collect()), &mut VolumeWaits::default(), Instant::now(), FORCE_DETACH_TIMEOUT);
    steps(&plan).into_iter().filter(|step| matches!(step, Step::Write(..))).collect()
}

impl Model {
    /// Returns every state reachable from this state in one event.
    fn next(&self, plans: &mut HashMap<[NodeState; 2], Vec<Step>>) -> Vec<Self> {
        let mut found = Vec::new();
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut next = self.clone();
            change(&mut next);
            found.push(next);
        };
        for node in 0..2 {
            let state = self.nodes[node];
            let is_running = self.is_running[node];
            // A pod is created or force-deleted. Its kubelet finds out later.
            add(&|next| next.nodes[node].has_pod = !state.has_pod);
            if !is_running {
                add(&|next| next.nodes[node].is_used = state.has_pod);
            }
            if state.is_used && state.is_listed_in_status {
                add(&|next| next.is_running[node] = true);
            }
            if !state.has_pod {
                add(&|next| next.is_running[node] = false);
            }
            // Each cache can be arbitrarily stale.
            add(&|next| next.cached[node].has_pod = state.has_pod);
            add(&|next| next.cached[node].is_used = state.is_used);
        }
        match self.planned.split_first() {
            None => {
                let plan = plans.entry(self.cached).or_insert_with(|| planned(&self.cached)).clone();
                add(&|next| {
                    next.planned.clone_from(&plan);
                    next.used_when_planned = self.cached.map(|state| state.is_used);
                });
            }
            Some((step, remaining_steps)) => add(&|next| next.step(*step, remaining_steps)),
        }
        found
    }

    /// Executes a step and updates the caches, so that the next plan sees the result. A write to the node's status
    /// conflicts if the status changed after the controller read it.
    fn step(&mut self, step: Step, remaining_steps: &[Step]) {
        let Step::Write(write, node) = step else { unreachable!("{step:?}") };
        let is_status_write = matches!(write, Write::AddToStatus | Write::RemoveFromStatus);
        let is_conflict = is_status_write && self.used_when_planned[node] != self.nodes[node].is_used;
        self.planned = if is_conflict { Vec::new() } else { remaining_steps.to_vec() };
        for state in [&mut self.nodes[node], &mut self.cached[node]].into_iter().filter(|_| !is_conflict) {
            match write {
                Write::AddToStatus => state.is_listed_in_status = true,
                Write::RemoveFromStatus => state.is_listed_in_status = false,
                Write::CreateAttachment => state.is_attached = true,
                Write::DeleteAttachment => state.is_attached = false,
            }
        }
    }
}

#[test]
fn exclusive_volume_is_never_used_by_two_nodes() {
    let mut known = HashSet::from([Model::default()]);
    let mut plans = HashMap::new();
    let mut unvisited = vec![Model::default()];
    while let Some(model) = unvisited.pop() {
        assert_ne!(model.is_running, [true, true], "{model:?}");
        unvisited.extend(model.next(&mut plans).into_iter().filter(|next| known.insert(next.clone())));
    }
    assert!(
        [[true, false], [false, true]]
            .iter()
            .all(|is_running| known.iter().any(|model| model.is_running == *is_running))
    );
}

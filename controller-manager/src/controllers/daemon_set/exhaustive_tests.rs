//! Exhaustive test of rolling updates, from every initial state of up to three nodes.
//!
//! Each node is in one of four states: eligible, tainted with `NoSchedule`, tainted with `NoExecute`, or deleted. It
//! starts with any mix of old and new pods. From each state, the update must respect the availability limits and end
//! with one new, available pod on each eligible node.

use std::time::Duration;

use super::fit::Fit;
use super::manage::manage;
use super::node_pods::{Changes, DaemonPod, Health, NodePods};
use super::rolling::{Limits, roll};

/// The possible initial pods of a node, as `(is_new, health)` pairs.
const INITIAL_PODS: [&[(bool, Health)]; 11] = [
    &[],
    &[(false, Health::Available)],
    &[(false, Health::Unready)],
    &[(false, Health::Failed(Duration::ZERO))],
    &[(true, Health::Available)],
    &[(true, Health::Unready)],
    &[(false, Health::Available), (true, Health::Unready)],
    &[(false, Health::Unready), (true, Health::Available)],
    &[(false, Health::Available), (true, Health::Available)],
    &[(false, Health::Unready), (false, Health::Available)],
    &[(true, Health::Unready), (true, Health::Available)],
];
const FITS: [Fit; 4] = [Fit::Eligible, Fit::KeepExisting, Fit::Ineligible, Fit::NodeDeleted];

struct Simulation {
    nodes: Vec<NodePods>,
    limits: Limits,
    pods: usize,
}

impl Simulation {
    fn add(&mut self, node_index: usize, is_new: bool, health: Health) {
        self.pods += 1;
        self.nodes[node_index].pods.push(DaemonPod {
            index: self.pods,
            is_new,
            is_terminating: false,
            is_bound: true,
            health,
        });
    }

    fn has_available_pod(node: &NodePods) -> bool {
        node.active_pods().any(|pod| pod.health == Health::Available)
    }

    /// Returns the number of eligible nodes without an available pod.
    fn unavailable(&self) -> usize {
        self.nodes.iter().filter(|node| node.fit == Fit::Eligible && !Self::has_available_pod(node)).count()
    }

    /// Plans and applies one round of changes. Returns `false` if there was nothing to do.
    fn step(&mut self) -> bool {
        let before = self.unavailable();
        let managed = manage(&self.nodes, self.limits.max_surge > 0);
        let changes = if managed.is_empty() { roll(&self.nodes, self.limits) } else { managed };
        if changes.is_empty() {
            return false;
        }
        self.apply(&changes);
        let allowed = if self.limits.max_surge > 0 { 0 } else { self.limits.max_unavailable };
        assert!(self.unavailable() <= before.max(allowed), "too few available pods: {changes:?} {:?}", self.nodes);
        let max_pods = if self.limits.max_surge > 0 { 2 } else { 1 };
        for node in changes.create.iter().map(|number| &self.nodes[*number]) {
            assert!(
                node.fit == Fit::Eligible && node.active_pods().count() <= max_pods,
                "too many pods: {changes:?} {node:?}"
            );
        }
        true
    }

    fn apply(&mut self, changes: &Changes) {
        for pod in self.nodes.iter_mut().flat_map(|node| &mut node.pods) {
            pod.is_terminating |= changes.delete.contains(&pod.index);
        }
        for node in &changes.create {
            self.add(*node, true, Health::Unready);
        }
    }

    /// Removes terminating pods and those of deleted nodes or, if there are none, makes one pod available. Returns
    /// `false` if neither is possible.
    fn advance(&mut self) -> bool {
        let before: usize = self.nodes.iter().map(|node| node.pods.len()).sum();
        for node in &mut self.nodes {
            node.pods.retain(|pod| !pod.is_terminating && node.fit != Fit::NodeDeleted);
        }
        if self.nodes.iter().map(|node| node.pods.len()).sum::<usize>() < before {
            return true;
        }
        let mut pods = self.nodes.iter_mut().flat_map(|node| &mut node.pods);
        let Some(waiting) = pods.find(|pod| pod.is_new && pod.health == Health::Unready) else { return false };
        waiting.health = Health::Available;
        true
    }

    fn check_final_state(&self) {
        for node in &self.nodes {
            let is_valid = match (node.fit, node.pods.as_slice()) {
                (Fit::Eligible, [pod]) => pod.is_new && pod.health == Health::Available,
                (Fit::KeepExisting, pods) => pods.len() <= 1 && pods.iter().all(|pod| pod.is_new),
                (Fit::Ineligible | Fit::NodeDeleted, pods) => pods.is_empty(),
                (Fit::Eligible, _) => false,
            };
            assert!(is_valid, "{:?} ends with {node:?}", self.limits);
        }
    }
}

fn run(limits: Limits, initial_states: &[usize]) {
    let mut sim = Simulation { nodes: Vec::new(), limits, pods: 0 };
    for (index, state) in initial_states.iter().enumerate() {
        sim.nodes.push(NodePods { index, fit: FITS[state % FITS.len()], pods: Vec::new() });
        for (is_new, health) in INITIAL_PODS[state / FITS.len()] {
            sim.add(index, *is_new, *health);
        }
    }
    for _ in 0..100 {
        if !sim.step() && !sim.advance() {
            return sim.check_final_state();
        }
    }
    unreachable!("{limits:?} {initial_states:?} did not complete: {:?}", sim.nodes);
}

#[test]
fn all_small_updates_respect_limits_and_complete() {
    let states = INITIAL_PODS.len() * FITS.len();
    let amounts = (1..=3).flat_map(|number| [(number, 0), (0, number)]);
    let mut count = 0;
    for limits in amounts.map(|(max_unavailable, max_surge)| Limits { max_unavailable, max_surge }) {
        for a in 0..states {
            run(limits, &[a]);
            for b in a..states {
                run(limits, &[a, b]);
                (b..states).for_each(|c| run(limits, &[a, b, c]));
                count += 1;
            }
        }
    }
    assert!(count > 5_000, "only {count} pairs of nodes were tried");
}

//! Judges how a cluster was left by a user, who has stated no expectations and has sent no requests that were recorded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use squall_api::core::v1::Service;

use super::cause::{self, Span};
use super::listings::ready_endpoints;
use super::{Outcome, Reason, Unfinished};
use crate::evidence::FaultRecord;
use crate::history::{ChangeType, Subject, Transition, World};

/// Finds the Services that have lost all their ready pods, in a single pass over the changes.
#[derive(Default)]
pub struct ServiceLosses {
    /// The Services that have had a ready pod, by namespace and name.
    services: BTreeMap<(String, String), Tracker>,
    /// The number of ready endpoints on each node, by the namespace and name of the Service.
    ready: BTreeMap<(String, String), BTreeMap<String, usize>>,
}

#[derive(Default)]
struct Tracker {
    /// The nodes of the last ready endpoints.
    nodes: BTreeSet<String>,
    /// Since when there is no ready endpoint.
    lost_at: Option<Duration>,
    /// The first loss that has ended, with the nodes that were lost, and the number of all such losses.
    earlier: Option<(Span, BTreeSet<String>, usize)>,
}

impl ServiceLosses {
    /// Starts at a state.
    #[must_use]
    pub fn new(start: &World) -> Self {
        let mut losses = Self::default();
        let objects = start.objects();
        objects.iter().for_each(|object| losses.count(object, usize::saturating_add));
        objects.iter().for_each(|object| losses.observe_object(start, object, Duration::ZERO));
        losses
    }

    /// Follows the next change.
    pub fn observe(&mut self, step: &Transition<'_>) {
        step.previous.iter().for_each(|previous| self.count(previous, usize::saturating_sub));
        if step.change.change_type == ChangeType::Stored {
            self.count(&step.change.object, usize::saturating_add);
        }
        self.observe_object(step.world, &step.change.object, step.change.at);
    }

    /// Adds the ready endpoints of an EndpointSlice to the counts, or subtracts them.
    fn count(&mut self, object: &Subject, operation: fn(usize, usize) -> usize) {
        let (Subject::EndpointSlice(slice), Some(key)) = (object, service_key(object)) else { return };
        let mut counts = self.ready.remove(&key).unwrap_or_default();
        for node in ready_endpoints(std::iter::once(slice.as_ref())).into_values() {
            match operation(counts.get(&node).copied().unwrap_or(0), 1) {
                0 => counts.remove(&node),
                count => counts.insert(node, count),
            };
        }
        self.ready.extend((!counts.is_empty()).then_some((key, counts)));
    }

    fn observe_object(&mut self, world: &World, object: &Subject, at: Duration) {
        let Some(key) = service_key(object) else { return };
        let Some(service) = world.service(&key.0, &key.1).filter(|service| !service.spec.selector.is_empty()) else {
            self.services.remove(&key);
            return;
        };
        let nodes: BTreeSet<String> = self.ready.get(&key).into_iter().flat_map(BTreeMap::keys).cloned().collect();
        if !nodes.is_empty() {
            let tracker = self.services.entry(key).or_default();
            let lost_on = std::mem::replace(&mut tracker.nodes, nodes);
            if let Some(from) = tracker.lost_at.take() {
                tracker.earlier.get_or_insert((Span { from, to: at }, lost_on, 0)).2 += 1;
            }
        } else if let Some(tracker) = self.services.get_mut(&key) {
            // A user who deletes an app or scales it to zero has lost nothing.
            if !is_wanted(world, service) {
                tracker.nodes.clear();
            }
            tracker.lost_at = (!tracker.nodes.is_empty()).then(|| tracker.lost_at.unwrap_or(at));
        }
    }

    /// Returns a reason for each loss. The store may not know yet that the pods on `dead_nodes` are gone.
    #[must_use]
    pub fn reasons(&self, end: &World, faults: &[FaultRecord], dead_nodes: &BTreeSet<String>) -> Vec<Reason> {
        let mut reasons = Vec::new();
        for ((namespace, name), tracker) in &self.services {
            let cause = |at, nodes| {
                let span = Span::at(at);
                let aims_here = |fault: &FaultRecord| {
                    fault.harm.aims_at(namespace, None) || fault.harm.nodes().is_some_and(|all| all.is_superset(nodes))
                };
                let fault = cause::latest_fault(faults, span, aims_here).map(cause::describe_fault);
                fault.map(|fault| format!(", attributed to {fault}")).unwrap_or_default()
            };
            let mut add = |text| {
                reasons.push(Reason {
                    outcome: Outcome::Degraded,
                    text: format!("{namespace}: the service {name} {text}"),
                });
            };
            let is_ready = !ready_endpoints(end.slices_of(namespace, name)).is_empty();
            match tracker.lost_at.filter(|_| end.service(namespace, name).is_some_and(|it| is_wanted(end, it))) {
                Some(at) => {
                    add(format!("has had no ready pod since {:.1} s{}", at.as_secs_f64(), cause(at, &tracker.nodes)));
                }
                None if is_ready && tracker.nodes.is_subset(dead_nodes) => {
                    add(format!(
                        "has ready pods only on nodes that are down: {}",
                        Vec::from_iter(tracker.nodes.clone()).join(", ")
                    ));
                }
                None => {}
            }
            if let Some((Span { from, to }, nodes, count)) = &tracker.earlier {
                let again = if *count > 1 { format!("; that happened {count} times") } else { String::new() };
                let (seconds, start) = (to.saturating_sub(*from).as_secs_f64(), from.as_secs_f64());
                add(format!(
                    "had no ready pod for {seconds:.1} s, starting at {start:.1} s{}{again}",
                    cause(*from, nodes)
                ));
            }
        }
        reasons
    }
}

/// Returns whether a Service should have pods: a workload in its namespace asks for some that it selects.
fn is_wanted(world: &World, service: &Service) -> bool {
    world.wants_pods(&service.metadata.namespace, &service.spec.selector)
}

/// Returns the namespace and name of a Service, or of the Service of an EndpointSlice.
fn service_key(object: &Subject) -> Option<(String, String)> {
    let name = match object {
        Subject::EndpointSlice(slice) => slice.metadata.labels.get("kubernetes.io/service-name")?,
        Subject::Service(service) => &service.metadata.name,
        _ => return None,
    };
    Some((object.meta().namespace.clone(), name.clone()))
}

impl From<&Unfinished> for Reason {
    /// A rollout without a known obstacle may still finish.
    fn from(rollout: &Unfinished) -> Self {
        let outcome = if rollout.obstacle.is_some() { Outcome::Degraded } else { Outcome::Inconclusive };
        Self { outcome, text: format!("{}: {rollout}", rollout.namespace) }
    }
}

//! Selects the remedies that make an unscheduled pod fit on a node. The rest of its workload must fit too.

use squall_api::core::v1::{Node, Pod};
use squall_api::node_affinity;
use squall_api::revision::HASH_LABEL;
use squall_scheduling::{label, taints};

use super::change::{self, Surge};
use super::fit::{self, Fit, Obstacle};
use super::scheduling_edits::Edit;
use super::workload::{Controller, Workload, uses_host_path};
use crate::finding::{Finding, Link};
use crate::remedy::{Action, Remedy, Target};
use crate::text::mentions;

/// The sizes to try for requests that do not fit, as percentages.
const REQUEST_STEPS: [i128; 8] = [90, 75, 50, 33, 25, 10, 5, 1];
/// Requests are lowered below this percentage only if they exceed what any node has, and so are probably a mistake.
const MODERATE_PERCENT: i128 = 50;
/// Bounds the work for a workload with an absurd number of replicas.
const MAX_PLACED: i32 = 5000;

/// Returns the remedies after which the pods pass the scheduler's filters, least invasive first.
pub fn that_fit(workload: &Workload<'_>, fit: &Fit<'_>) -> Vec<Remedy> {
    let trial = Trial { workload, fit };
    let nodes: Vec<&Node> = fit.cluster.nodes.values().copied().collect();
    let previous = workload.previous();
    let capacity = trial.final_capacity(fit.pod);
    let lacks_only_surge = capacity >= trial.needed() && workload.old_pods().next().is_some();
    let is_deployment = matches!(workload.controller, Controller::Deployment(_));

    // These remedies keep all requirements of the template.
    let mut found = vec![trial.edit(Edit::HonorTaints), trial.edit(Edit::CorrectLabels(&nodes))];
    if lacks_only_surge {
        found.push(is_deployment.then(|| trial.edit(Edit::SpreadPerRevision)).flatten());
        found.push(workload.stop_old_pod_first().filter(|_| trial.fits_in_place_of_old_pod()));
    }
    found.push(uncordon(fit));

    // These remedies give up some requirements of the template.
    if let Some(old) = previous.as_ref().map(|revision| &revision.template.spec) {
        found.extend([Edit::RestoreResources(old), Edit::RestorePlacement(old)].map(|edit| trial.edit(edit)));
    }
    found.extend(
        [Edit::RemoveMinDomains, Edit::PreferSpread, Edit::PreferAntiAffinity, Edit::PreferAffinity]
            .map(|edit| trial.edit(edit)),
    );
    found.push(workload.recreate().filter(|_| lacks_only_surge));
    found.push(trial.lower_requests());
    // Keep the node requirements of pods with data on their node, because these pods must stay there. Also keep them if
    // the pods tolerate a node's taints, because the pods could otherwise land on that reserved node.
    let tolerates_reserved = nodes
        .iter()
        .any(|node| !node.spec.taints.is_empty() && taints::untolerated(&fit.pod.spec, node).next().is_none());
    found.push(trial.edit(Edit::PreferNodes(&nodes)).filter(|_| !uses_host_path(workload) && !tolerates_reserved));
    found.push(workload.scale_down(capacity).filter(|_| workload.old_pods().next().is_none()));
    let is_previous_running = previous.is_some_and(|revision| revision.ready_pods >= workload.desired);
    found.push(workload.rollback().filter(|_| is_previous_running || trial.previous_fits()));
    found.into_iter().flatten().collect()
}

/// Adds the remedies that the scheduler's message suggests. This is the fallback if no obstacle was found, for example
/// because the nodes or their pods cannot be read.
pub fn by_message(workload: &Workload<'_>, message: &str, mut finding: Finding) -> Finding {
    let says = |phrases: &[&str]| mentions(message, phrases);
    let edit = |phrase, edit| says(&[phrase]).then(|| remedy(workload, edit)).flatten();
    let previous = workload.previous().map(|revision| revision.template.spec);
    let restore = previous.as_ref().and_then(|old| edit("insufficient", Edit::RestoreResources(old)));
    let is_like_old = |old: &&Pod| {
        let has_port = old.spec.containers.iter().flat_map(|container| &container.ports).any(|port| port.host_port > 0);
        (has_port && says(&["free ports"]))
            || says(&["anti-affinity", "too many pods"])
            || (restore.is_none() && says(&["insufficient"]))
    };
    let holder = workload.old_pods().find(is_like_old);
    if let Some(old) = holder {
        let message = format!("(an old pod) probably holds the place that the new pod needs on {}", old.spec.node_name);
        finding.chain.insert(0, Link::new(Target::of(old), &message));
    }
    finding
        .remedies(edit("topology spread", Edit::HonorTaints).filter(|_| says(&["taint", "unschedulable"])))
        .remedies(holder.and_then(|_| workload.stop_old_pod_first()))
        .remedies(restore)
        .remedies(edit("topology spread", Edit::PreferSpread))
        .remedies(edit("anti-affinity", Edit::PreferAntiAffinity))
        .remedies(workload.rollback())
        .advise("add a node that meets the pod's requirements")
}

/// Tests each proposed change against the scheduler's filters.
struct Trial<'a> {
    workload: &'a Workload<'a>,
    fit: &'a Fit<'a>,
}

impl Trial<'_> {
    /// Returns whether the pod is tied to its own node or volume. If so, only this pod needs to fit, not all replicas.
    fn is_tied(&self) -> bool {
        match self.workload.controller {
            Controller::StatefulSet(_) => !self.fit.cluster.volumes.is_empty(),
            Controller::DaemonSet(_) | Controller::Other => true,
            Controller::Deployment(_) | Controller::Replicas => false,
        }
    }

    fn needed(&self) -> i32 {
        if self.is_tied() { 1 } else { self.workload.desired.clamp(1, MAX_PLACED) }
    }

    /// Returns how many copies of a pod fit once the workload's present pods are gone.
    fn final_capacity(&self, pod: &Pod) -> i32 {
        Fit::new(self.fit.cluster, pod, |other| !self.workload.owns(other)).capacity(self.needed())
    }

    fn fits_in_place_of_old_pod(&self) -> bool {
        let mut old_pods =
            self.workload.old_pods().filter(|old| self.fit.cluster.nodes.contains_key(&*old.spec.node_name)).take(8);
        old_pods.any(|old| {
            Fit::new(self.fit.cluster, self.fit.pod, |other| other.metadata.uid != old.metadata.uid).capacity(1) > 0
        })
    }

    fn lower_requests(&self) -> Option<Remedy> {
        let Fit { cluster, requests, .. } = self.fit;
        let is_divisible = |resource: &&str| matches!(*resource, "cpu" | "memory" | "ephemeral-storage");
        let resources: &[&str] = &cluster.scarce.iter().copied().filter(is_divisible).collect::<Vec<_>>();
        let exceeds_every_node = resources.iter().any(|resource| {
            cluster.nodes.values().all(|node| requests.get(resource) > Some(&fit::allocatable(node, resource)))
        });
        let steps = REQUEST_STEPS.into_iter().filter(|percent| exceeds_every_node || *percent >= MODERATE_PERCENT);
        let cuts = steps.map(|percent| Edit::LowerRequests { resources, percent });
        exceeds_every_node.then_some(Edit::CorrectUnits).into_iter().chain(cuts).find_map(|edit| self.edit(edit))
    }

    fn previous_fits(&self) -> bool {
        self.workload.previous().is_some_and(|revision| {
            let mut spec = revision.template.spec;
            spec.tolerations.extend(self.fit.pod.spec.tolerations.iter().cloned());
            self.final_capacity(&Pod { spec, ..self.fit.pod.clone() }) >= self.needed()
        })
    }

    /// Returns the remedy for an edit. Returns `None` if the edited workload would not fit, or its rollout could not
    /// start.
    fn edit(&self, edit: Edit<'_>) -> Option<Remedy> {
        let workload = self.workload;
        let remedy = remedy(workload, edit)?;
        let mut pod = self.next_revision_pod();
        edit.apply(&mut pod.spec);
        if self.final_capacity(&pod) < self.needed() {
            return None;
        }
        let fits_beside_old = Fit::new(self.fit.cluster, &pod, |_| true).capacity(1) > 0;
        if fits_beside_old {
            return Some(remedy);
        }
        // The edit is unnecessary if the unchanged pods fit once the old pods are gone.
        if self.final_capacity(self.fit.pod) >= self.needed() {
            return None;
        }
        match &workload.controller {
            Controller::Deployment(_) => {
                let room = Fit::new(self.fit.cluster, &pod, |other| !workload.owns(other)).capacity(self.needed() + 1);
                let surge = if room > self.needed() { Surge::FitsLater } else { Surge::NeverFits };
                let make_room =
                    workload.raise_max_unavailable(Action::AwaitRollout { target: workload.target() }, surge);
                Some(make_room.into_iter().fold(remedy, Remedy::and))
            }
            // The edited pod fits only after an old pod has gone. A StatefulSet replaces no running pod while another
            // pod is pending, so the remedy must delete a running pod.
            Controller::StatefulSet(set) => {
                let running = workload.active_pods().filter(|pod| !pod.spec.node_name.is_empty()).last()?;
                let restart = change::replace_pods(set, &[running]);
                Some(remedy.and(restart.but(format!(
                    "{} is running now and has downtime, which may cost the app its quorum",
                    running.metadata.name
                ))))
            }
            Controller::DaemonSet(_) | Controller::Replicas | Controller::Other => None,
        }
    }

    /// Returns the pod as the next revision would create it. Unlike the template, the pod includes the fields that
    /// admission adds.
    fn next_revision_pod(&self) -> Pod {
        let template = &self.workload.template.spec;
        let mut pod = self.fit.pod.clone();
        pod.metadata.labels.insert(HASH_LABEL.to_owned(), "next".to_owned());
        // Take the spread and affinity rules from the template. In the pod, these rules select only the present
        // revision, because the apiserver has merged `matchLabelKeys` into their selectors.
        pod.spec.topology_spread_constraints.clone_from(&template.topology_spread_constraints);
        if node_affinity::pinned_to(&pod.spec).is_none() {
            pod.spec.affinity.clone_from(&template.affinity);
        }
        pod
    }
}

fn remedy(workload: &Workload<'_>, edit: Edit<'_>) -> Option<Remedy> {
    Some(workload.edit(edit.summary(), |spec| edit.apply(spec))?.but(edit.trade_off()))
}

/// Proposes to uncordon worker nodes. A node qualifies if its cordon is the only obstacle for the pod.
fn uncordon(fit: &Fit<'_>) -> Option<Remedy> {
    let is_worker = |node: &Node| {
        ["control-plane", "master"].iter().all(|role| label(node, &format!("node-role.kubernetes.io/{role}")).is_none())
    };
    let is_usable = |node| {
        matches!(fit.obstacles(node)[..], [Obstacle::Cordoned]) && (is_worker(node) || fit.cluster.nodes.len() == 1)
    };
    let nodes: Vec<&Node> = fit.cluster.nodes.values().copied().filter(|node| is_usable(node)).collect();
    let names: Vec<&str> = nodes.iter().map(|node| node.metadata.name.as_str()).collect();
    let actions = nodes.iter().map(|node| Action::Uncordon { target: Target::of(*node) });
    (!nodes.is_empty()).then(|| {
        Remedy::new(format!("uncordon {}", names.join(", ")), actions)
            .but("first make sure that no maintenance is under way")
    })
}

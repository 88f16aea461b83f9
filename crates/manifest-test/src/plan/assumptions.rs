//! Lists the assumptions that a plan makes about a target.

use super::references::{AUTOMATIC, Reference, References, collect_references};
use super::size::tested_replicas;
use super::timing::{self, MAX_DELAY_SECONDS};
use crate::model::{Model, PreStop, Workload};

/// Returns the assumptions that the test makes about a target, one sentence each.
#[must_use]
pub fn assumptions(model: &Model) -> Vec<String> {
    let mut references = References::new();
    model.workloads.iter().for_each(|workload| collect_references(&workload.object.json, &mut references));
    model.objects.iter().for_each(|object| drop(references.remove(&Reference::to(object))));
    references.retain(|reference, _| !AUTOMATIC.contains(&[reference.kind, &reference.name]));
    let missing = references.iter().map(|(reference, keys)| {
        let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
        let with = if keys.is_empty() { String::new() } else { format!(", with {}", keys.join(", ")) };
        format!("{} {} exists{with}", reference.kind, reference.name)
    });
    let per_workload = model.workloads.iter().flat_map(|workload| {
        workload_assumptions(workload).into_iter().map(|assumption| format!("{}: {assumption}", workload.title))
    });
    model.target.assumptions.iter().cloned().chain(missing).chain(per_workload).collect()
}

fn workload_assumptions(workload: &Workload) -> Vec<String> {
    let pod = workload.pod();
    let mut assumptions = Vec::new();
    let tested = tested_replicas(workload);
    if tested < workload.replicas {
        assumptions.push(format!(
            "tested with {tested} of its {} pods, which is what fits the test cluster",
            workload.replicas
        ));
    }
    if timing::is_capped(workload) {
        assumptions
            .push(format!("its hooks, grace period and readiness delays are shortened to {MAX_DELAY_SECONDS} s"));
    }
    let affinity = pod.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let mut limits = workload.running_containers().flat_map(|container| container.resources.limits.keys());
    let needs = [
        (pod.node_selector.keys().any(|label| label != "kubernetes.io/os"), "the labels of its nodeSelector"),
        (
            affinity.is_some_and(|nodes| nodes.required_during_scheduling_ignored_during_execution.is_some()),
            "its required node affinity",
        ),
        (limits.any(|resource| resource.contains('/')), "its extended resources"),
        (!pod.readiness_gates.is_empty() || !pod.scheduling_gates.is_empty(), "controllers for its gates"),
    ];
    let needs: Vec<&str> =
        needs.into_iter().filter_map(|(applies, description)| applies.then_some(description)).collect();
    if !needs.is_empty() {
        assumptions.push(format!("the cluster provides {}", needs.join(" and ")));
    }
    if workload.entry.is_some() && workload.program().is_none() {
        if matches!(PreStop::of(workload.container()), PreStop::Opaque { sleeps } if sleeps.as_secs() < 2) {
            assumptions.push("its preStop hook, which Squall cannot run, keeps it serving for 5 s".to_owned());
        }
        if workload.settings.delays_shutdown && workload.facts.on_sigterm.is_none() {
            assumptions.push("it keeps serving after SIGTERM, since its settings name a shutdown delay".to_owned());
        }
    }
    assumptions
}

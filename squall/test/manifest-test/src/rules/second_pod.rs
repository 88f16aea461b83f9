//! Decides whether a workload can get a second pod.

use squall_manifest_files::change::Change;
use squall_manifest_model::Pin;

use super::case::Case;

/// Returns the changes that give a workload a second pod. If a second pod may not be safe, the error gives the reason.
pub fn second_pod(case: &Case<'_>) -> Result<Vec<Change>, &'static str> {
    let workload = case.workload;
    if !(case.is_server() || case.may_keep_local_state()) || workload.has_peers || workload.pin() == Some(Pin::Node) {
        return Err("the workload is meant to run once");
    }
    if workload.permissions.writes && !workload.elects_leader() {
        return Err(
            "the app writes to the Kubernetes API and shows no leader election: check that it supports several \
             replicas",
        );
    }
    if case.model.blocking_budget(workload).is_some() {
        return Err("its budget forbids moving the only pod, which suggests that the app cannot run twice");
    }
    if case.has_exclusive_volume() {
        return Err("it would share a volume that only one node can mount");
    }
    if workload.placement.is_full {
        return Err("the nodes have no room for it");
    }
    let Some(autoscaler) = &workload.autoscaler else { return Ok(vec![case.set("/spec/replicas", 2)]) };
    if autoscaler.scales_to_zero {
        return Err("its autoscaler could then no longer scale it to zero");
    }
    if autoscaler.max < 2 {
        return Err("its autoscaler allows only one");
    }
    let minimum =
        Change::Set { document: autoscaler.document, pointer: autoscaler.min_pointer.to_owned(), value: 2.into() };
    let declared = (workload.declared_replicas == Some(1)).then(|| case.set("/spec/replicas", 2));
    Ok([minimum].into_iter().chain(declared).collect())
}

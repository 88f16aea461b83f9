//! Finds what the controller of a ReplicaSet or a ReplicationController waits for.

use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;
use squall_api::{Object, meta};

use super::workload::Workload;
use super::{admission, controller, pod, rolling_update};
use crate::explanation::Evidence;
use crate::finding::Finding;
use crate::reason::Reason;
use crate::snapshot::typed;
use crate::status::urgency;
use crate::text::{items, string};

/// Diagnoses a ReplicaSet or ReplicationController. `workload` is the object itself, or its Deployment.
pub fn diagnose(workload: &Workload<'_>, object: &Object) -> Finding {
    let json = object.to_json();
    let status = &json["status"];
    let desired = json["spec"]["replicas"].as_i64().unwrap_or(1);
    let [current, available] = ["replicas", "availableReplicas"].map(|field| status[field].as_i64().unwrap_or(0));
    let is_own = |pod: &&Pod| meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == object.meta().uid);
    let pods = || workload.active_pods().filter(is_own);
    let failure =
        items(&status["conditions"]).iter().find(|it| it["type"] == "ReplicaFailure" && it["status"] == "True");
    let mut finding = if let Some(failure) = failure {
        admission::diagnose(workload, object.into(), string(&failure["message"]))
    } else if let Some(pod) = pods().filter(|pod| !is_pod_ready(pod)).max_by_key(|pod| urgency(pod)) {
        pod::diagnose(workload, pod).so(object, "is waiting for this pod")
    } else if current == desired && available >= desired {
        Finding::complete(object, format!("has its {desired} pods, all available"))
    } else if workload.target() == object.into() {
        controller::without_blocked_pod(workload)
    } else {
        let (reason, state) = match pods().any(|pod| workload.is_maturing(pod)) {
            true => (Reason::MinReadySeconds, "a ready pod counts only after minReadySeconds"),
            false => (Reason::Controller, "its controller has not acted yet"),
        };
        Finding::progressing(reason, object, format!("has {available} of {desired} pods available: {state}")).external()
    };
    if let Some(update) = typed(object).and_then(|controller| rolling_update::diagnose(workload.snapshot, &controller))
    {
        finding = Finding { gate: finding.gate, ..update };
    }
    let counts = format!("{current} of {desired} pods, {available} available");
    finding.evidence.push(Evidence::new(object.kind(), object.meta(), &counts));
    finding
}

//! Follows the Service port of a load, which a user may remove or point at another port of the pods during a run.

use std::time::Duration;

use squall_api::core::v1::{Service, ServicePort};
use squall_api::discovery::v1::EndpointSlice;

use super::pod_lifetimes::PodLifetime;
use crate::evidence::{LoadRecord, Routing};
use crate::history::{History, Subject, World};

/// The `targetPort` of a load's Service port over time. A target is `None` while it is not a number.
#[derive(Default)]
pub struct Targets(Vec<(Duration, Option<i32>)>);

impl Targets {
    /// Collects each target with the time at which it was set.
    pub fn new(history: &History, namespace: &str, load: &LoadRecord) -> Self {
        let mut targets = Vec::new();
        let mut observe = |world: &World, at| {
            let port = world.service(namespace, &load.service).and_then(|service| find(service, load));
            targets.extend(port.map(|port| (at, port.target_port.as_int())));
        };
        observe(&history.start, Duration::ZERO);
        history.walk_where(|object| is_service(object, namespace, load), |step| observe(step.world, step.change.at));
        targets.dedup_by_key(|(_, target)| *target);
        Self(targets)
    }

    /// Returns the target at the time `at`, if it had been changed to a port that `pod` does not have. A pod that
    /// declares no ports is assumed to have the one that was the target at its start.
    pub fn missed_by(&self, pod: &PodLifetime, at: Duration) -> Option<i32> {
        let (first, changes) = self.0.split_first()?;
        let last_change = |time| changes.iter().rfind(|(since, _)| *since <= time);
        let target = last_change(at)?.1?;
        let has_port = match pod.ports.as_slice() {
            [] => last_change(pod.from).unwrap_or(first).1 == Some(target),
            ports => ports.contains(&target),
        };
        (!has_port).then_some(target)
    }
}

/// Returns whether `object` is the Service of a load.
pub fn is_service(object: &Subject, namespace: &str, load: &LoadRecord) -> bool {
    matches!(object, Subject::Service(_)) && object.meta().namespace == namespace && object.meta().name == load.service
}

/// Returns why the requests of a load cannot reach the endpoints in `slice`, if they cannot.
pub fn mismatch(world: &World, slice: &EndpointSlice, load: &LoadRecord) -> Option<String> {
    let number = load.port?;
    let Some(service) = world.service(&slice.metadata.namespace, &load.service) else {
        return Some("the service is gone".to_owned());
    };
    let Some(port) = find(service, load) else {
        // An edge and the clients of a headless Service connect to the pods directly.
        let is_needed = load.routing == Routing::Nodes && service.spec.cluster_ip != "None";
        return is_needed.then(|| format!("it no longer has the port {number}"));
    };
    let target = port.target_port.as_str()?;
    // A slice with as many ports as the Service lacks none, even if it has not followed a new name yet.
    let has_port = slice.ports.len() >= service.spec.ports.len()
        || slice.ports.iter().any(|listed| listed.name.as_deref().unwrap_or_default() == port.name);
    (!has_port).then(|| format!("its pods have no port named {target}"))
}

fn find<'a>(service: &'a Service, load: &LoadRecord) -> Option<&'a ServicePort> {
    service.spec.ports.iter().find(|port| Some(port.port) == load.port.map(i32::from) && port.protocol != "UDP")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::super::fixtures::{arm, history, ready, seconds};
    use super::super::outage::outages;
    use super::super::request_cause::CauseFinder;
    use super::*;
    use crate::evidence::{CauseKind, FailedRequest, FailureMode};

    fn service(port: i32, target: &Value) -> Subject {
        let spec = json!({"ports": [{"port": port, "targetPort": target}]});
        let json = json!({"metadata": {"name": "web", "namespace": "arm"}, "spec": spec});
        Subject::Service(from_value::<Service>(json).unwrap().into())
    }

    /// The Service starts with `80 -> 8080` and is changed at 10 s. Its pod refuses a request at 11 s.
    #[test]
    fn requests_lost_to_a_changed_port_are_a_gap() {
        for (port, target, declared, kind, final_cause) in [
            (80, json!(8080), None, CauseKind::EarlyStart, None),
            (81, json!(8080), None, CauseKind::Gap, Some("it no longer has the port 80")),
            (80, json!("http"), None, CauseKind::Gap, Some("its pods have no port named http")),
            (80, json!(9090), None, CauseKind::Gap, None),
            (80, json!(9090), Some(8080), CauseKind::Gap, None),
            (80, json!(9090), Some(9090), CauseKind::EarlyStart, None),
        ] {
            let ports = Vec::from_iter(declared.map(|number| json!({"containerPort": number})));
            let pod = json!({"metadata": {"name": "a", "namespace": "arm"},
                "spec": {"containers": [{"ports": ports}]}, "status": {"podIP": "127.0.0.2"}});
            let history = history(vec![
                (100, service(80, &json!(8080))),
                (200, Subject::Pod(std::sync::Arc::new(from_value(pod).unwrap()))),
                (300, ready(&[("a", "node-0")])),
                (10_000, service(port, &target)),
            ]);
            let mut arm = arm(&[]);
            arm.load.as_mut().unwrap().port = Some(80);
            let outages = outages(&arm, &[], &history);
            let (mode, pod_ip) = (FailureMode::ConnectionError, "127.0.0.2".parse().ok());
            let failure = FailedRequest { at: seconds(11), mode, pod_ip, ..FailedRequest::default() };
            let cause = CauseFinder::new(&arm, &[], &outages, &history).find_cause(&failure);
            let found = (cause.kind, outages.first().and_then(|outage| outage.final_cause.as_deref()));
            assert_eq!(found, (kind, final_cause), "{port} -> {target}, {declared:?}");
        }
    }
}

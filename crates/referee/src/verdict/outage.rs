//! Finds outages: periods in which a Service under load had no ready endpoint.

use std::collections::BTreeSet;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_api::core::v1::{Pod, Service};
use squall_api::kinds::is_pod_active;

use super::cause::{self, Span};
use super::listings::ready_endpoints;
use super::service_port::{is_service, mismatch};
use crate::evidence::{ArmRecord, FaultRecord, LoadRecord};
use crate::history::{Change, History, Subject, World};

/// A period in which a Service had no ready endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Outage {
    /// The name of the arm (the scenario's step list) that sent the requests.
    pub arm: String,
    /// The name of the Service.
    pub service: String,
    /// The start of the outage.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// The end of the outage, or the end of the load if the Service never recovered.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// Why the Service still had no ready endpoint at the end, or `None` if it recovered.
    #[serde(rename = "inTheEnd")]
    pub final_cause: Option<String>,
    /// The likely cause.
    #[serde(rename = "chargedTo")]
    pub attributed_to: String,
}

/// Returns all outages during an arm's load, ordered by start time.
pub fn outages(arm: &ArmRecord, faults: &[FaultRecord], history: &History) -> Vec<Outage> {
    let Some(load) = &arm.load else { return Vec::new() };
    let final_cause = || explain_no_endpoints(&history.state_at(load.to), arm.namespace(), load);
    gaps(history, arm.namespace(), load)
        .into_iter()
        .map(|gap| Outage {
            arm: arm.name.clone(),
            service: load.service.clone(),
            from: gap.during.from,
            to: gap.during.to,
            final_cause: gap.is_open.then(final_cause),
            attributed_to: cause::pod_loss_cause(Some(arm), faults, Span::at(gap.during.from), &gap.lost_on),
        })
        .collect()
}

struct Gap {
    during: Span,
    /// Whether the gap lasted until the end of the load.
    is_open: bool,
    /// The nodes of the last ready endpoints.
    lost_on: BTreeSet<String>,
}

/// Returns the periods without a ready endpoint during a load.
fn gaps(history: &History, namespace: &str, load: &LoadRecord) -> Vec<Gap> {
    let mut gaps = Vec::new();
    let mut since = None;
    let mut ready_on = BTreeSet::new();
    let mut observe = |world: &World, at: Duration| {
        let reachable =
            world.slices_of(namespace, &load.service).filter(|slice| mismatch(world, slice, load).is_none());
        let now: BTreeSet<String> = ready_endpoints(reachable).into_values().collect();
        match (now.is_empty(), since) {
            (true, None) if !ready_on.is_empty() => since = Some(at),
            (false, Some(from)) => {
                let lost_on = std::mem::replace(&mut ready_on, now);
                gaps.push(Gap { during: Span { from, to: at }, is_open: false, lost_on });
                since = None;
            }
            (false, None) => ready_on = now,
            (true, _) => {}
        }
    };
    let mut world = history.start.clone();
    let is_relevant =
        |object: &Subject| object.is_slice_of(namespace, &load.service) || is_service(object, namespace, load);
    let mut changes = history.changes.iter().filter(|change| is_relevant(&change.object)).peekable();
    let within = |change: &&Change, end: Duration| change.at <= end;
    while let Some(change) = changes.next_if(|change| within(change, load.from)) {
        world.apply(change);
    }
    // The recorder may not have seen the first ready endpoint yet when the load starts. That is why a gap can begin
    // only after an endpoint was seen.
    observe(&world, load.from);
    while let Some(change) = changes.next_if(|change| within(change, load.to)) {
        world.apply(change);
        observe(&world, change.at);
    }
    gaps.extend(since.map(|from| Gap { during: Span { from, to: load.to }, is_open: true, lost_on: ready_on }));
    gaps
}

/// Explains why a Service has no ready endpoint.
fn explain_no_endpoints(world: &World, namespace: &str, load: &LoadRecord) -> String {
    let Some(service) = world.service(namespace, &load.service) else { return "the service is gone".to_owned() };
    let mut slices = world.slices_of(namespace, &load.service).filter(|slice| !slice.endpoints.is_empty());
    if let Some(mismatch) = slices.find_map(|slice| mismatch(world, slice, load)) {
        return mismatch;
    }
    let pods: Vec<&Pod> =
        world.pods().filter(|pod| pod.metadata.namespace == namespace && is_pod_active(pod)).collect();
    let selected = pods.iter().filter(|pod| missing_label(service, pod).is_none()).count();
    let nearest = pods.iter().filter_map(|pod| missing_label(service, pod)).min();
    match (selected, nearest) {
        (0, Some((_, label))) => format!("its selector matches no pod: none has the label {label}"),
        (0, None) => "there is no pod".to_owned(),
        (1, _) => "its only pod is not ready".to_owned(),
        (count, _) => format!("none of its {count} pods is ready"),
    }
}

/// Returns how many labels of the Service's selector a pod lacks, and the first of them. Returns `None` if the pod
/// matches.
fn missing_label(service: &Service, pod: &Pod) -> Option<(usize, String)> {
    let missing: Vec<String> = service
        .spec
        .selector
        .iter()
        .filter(|(key, value)| pod.metadata.labels.get(*key) != Some(value))
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    missing.first().map(|first| (missing.len(), first.clone()))
}

#[cfg(test)]
mod tests {
    use squall_api::discovery::v1::{Endpoint, EndpointConditions, EndpointSlice};

    use super::*;
    use crate::history::ChangeType;

    fn seconds(number: u64) -> Duration {
        Duration::from_secs(number)
    }

    fn change(revision: u64, object: Subject) -> Change {
        Change { revision, object, change_type: ChangeType::Stored, at: seconds(revision) }
    }

    fn slice(ready: &[bool]) -> Subject {
        let mut slice = EndpointSlice::default();
        "slice".clone_into(&mut slice.metadata.uid);
        "arm".clone_into(&mut slice.metadata.namespace);
        slice.metadata.labels.insert("kubernetes.io/service-name".to_owned(), "web".to_owned());
        slice.endpoints.extend(ready.iter().map(|ready| Endpoint {
            conditions: EndpointConditions { ready: Some(*ready), ..EndpointConditions::default() },
            ..Endpoint::default()
        }));
        Subject::EndpointSlice(slice.into())
    }

    fn pod(labels: &[(&str, &str)]) -> Subject {
        let mut pod = Pod::default();
        "pod".clone_into(&mut pod.metadata.uid);
        "arm".clone_into(&mut pod.metadata.namespace);
        pod.metadata.labels.extend(labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())));
        Subject::Pod(pod.into())
    }

    fn service() -> Subject {
        let mut service = Service::default();
        "web".clone_into(&mut service.metadata.name);
        "arm".clone_into(&mut service.metadata.namespace);
        service
            .spec
            .selector
            .extend([("app", "a"), ("tier", "web")].map(|(key, value)| (key.to_owned(), value.to_owned())));
        Subject::Service(service.into())
    }

    fn found(changes: Vec<Change>) -> Vec<(u64, u64, Option<String>)> {
        let load =
            Some(LoadRecord { service: "web".to_owned(), from: seconds(2), to: seconds(10), ..LoadRecord::default() });
        let arm = ArmRecord { name: "arm".to_owned(), load, ..ArmRecord::default() };
        let history = History { changes, ..History::default() };
        let all = outages(&arm, &[], &history).into_iter();
        all.map(|outage| (outage.from.as_secs(), outage.to.as_secs(), outage.final_cause)).collect()
    }

    #[test]
    fn outage_is_found_only_during_load() {
        let changes = vec![
            change(1, slice(&[false])),
            change(2, slice(&[true, true])),
            change(3, slice(&[false, true])),
            change(4, slice(&[false, false])),
            change(6, slice(&[false, true])),
            change(11, slice(&[])),
        ];
        assert_eq!(found(changes), [(4, 6, None)]);
        let late = vec![change(3, slice(&[false])), change(4, slice(&[true]))];
        assert_eq!(found(late), [], "the recorder lags behind the first response");
    }

    #[test]
    fn outage_at_end_explains_missing_endpoints() {
        let final_cause = |pods: Vec<Subject>| {
            let mut changes = vec![change(1, service()), change(2, slice(&[true]))];
            changes.extend(pods.into_iter().map(|pod| change(3, pod)));
            changes.push(change(5, slice(&[])));
            found(changes).remove(0).2.unwrap()
        };
        let dropped = pod(&[("app", "a")]);
        assert_eq!(final_cause(vec![dropped]), "its selector matches no pod: none has the label tier=web");
        assert_eq!(final_cause(vec![pod(&[("app", "a"), ("tier", "web")])]), "its only pod is not ready");
        assert_eq!(final_cause(Vec::new()), "there is no pod");
        assert_eq!(found(vec![change(1, slice(&[true]))]), [], "it had one all the time");
    }
}

//! Small records of arms (a scenario's step lists), faults and histories for the verdict tests. All objects are in the
//! namespace `arm`, behind the Service `web`.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use squall_api::core::v1::{ContainerState, ContainerStateRunning, ContainerStatus, ObjectReference, Pod};
use squall_api::discovery::v1::{Endpoint, EndpointConditions, EndpointSlice};
use squall_api::metav1::v1::Time;

use crate::evidence::{ArmRecord, FaultRecord, Harm, LoadRecord, Receipt, StepRecord};
use crate::history::{Change, ChangeType, History, Subject};

pub fn seconds(number: u64) -> Duration {
    Duration::from_secs(number)
}

pub fn nodes(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// Returns an arm whose load starts at 1 s. Each of the `steps` changes the cluster, and is given as `(text, start
/// second, end second)`.
pub fn arm(steps: &[(&str, u64, u64)]) -> ArmRecord {
    let steps = steps.iter().map(|(text, from, to)| StepRecord {
        missed: None,
        is_mutating: true,
        obstacle: None,
        text: (*text).to_owned(),
        from: seconds(*from),
        to: seconds(*to),
    });
    let load =
        Some(LoadRecord { service: "web".to_owned(), from: seconds(1), to: seconds(100), ..LoadRecord::default() });
    ArmRecord { name: "arm".to_owned(), steps: steps.collect(), load, ..ArmRecord::default() }
}

pub fn fault(name: &str, during: Range<u64>, harm: Harm) -> FaultRecord {
    FaultRecord {
        arm: "arm".to_owned(),
        name: name.to_owned(),
        text: format!("{name} it"),
        victims: vec!["node-0".to_owned()],
        from: seconds(during.start),
        to: seconds(during.end),
        receipt: Receipt { took_effect: true, failed: false, text: String::new() },
        harm,
    }
}

/// The state of a test pod.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PodState {
    Running,
    Terminating,
    Exited,
}

pub fn pod(name: &str, node: &str, state: PodState) -> Subject {
    let mut pod = Pod::default();
    name.clone_into(&mut pod.metadata.uid);
    name.clone_into(&mut pod.metadata.name);
    "arm".clone_into(&mut pod.metadata.namespace);
    node.clone_into(&mut pod.spec.node_name);
    pod.metadata.deletion_timestamp = (state == PodState::Terminating).then(Time::default);
    let running = (state != PodState::Exited).then(ContainerStateRunning::default);
    let state = ContainerState { running, ..ContainerState::default() };
    pod.status.container_statuses.push(ContainerStatus { state, ..ContainerStatus::default() });
    Subject::Pod(pod.into())
}

/// Returns the Service's EndpointSlice with these ready pods, given as name and node.
pub fn ready(pods: &[(&str, &str)]) -> Subject {
    let mut slice = EndpointSlice::default();
    "slice".clone_into(&mut slice.metadata.uid);
    "arm".clone_into(&mut slice.metadata.namespace);
    slice.metadata.labels.insert("kubernetes.io/service-name".to_owned(), "web".to_owned());
    slice.endpoints.extend(pods.iter().map(|(pod, node)| Endpoint {
        conditions: EndpointConditions { ready: Some(true), ..EndpointConditions::default() },
        target_ref: Some(ObjectReference { name: (*pod).to_owned(), ..ObjectReference::default() }),
        node_name: Some((*node).to_owned()),
        ..Endpoint::default()
    }));
    Subject::EndpointSlice(slice.into())
}

/// Returns a history of the stored objects, each with its time in milliseconds.
pub fn history(stored: Vec<(u64, Subject)>) -> History {
    let changes = (1..).zip(stored).map(|(revision, (at, object))| Change {
        revision,
        object,
        change_type: ChangeType::Stored,
        at: Duration::from_millis(at),
    });
    History { changes: changes.collect(), ..History::default() }
}

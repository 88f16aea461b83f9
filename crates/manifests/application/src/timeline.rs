//! The pods and the requests of an application during one event, such as a deploy or a drain.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_objects::ObjectId;

/// How some pods and requests change over time. Times count from the start of the event.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Timeline {
    pub length: Duration,
    /// Each [`Lane`] with its states and their start times. The oldest lane is first.
    pub lanes: Vec<(Lane, Vec<(Duration, LaneState)>)>,
}

/// One row of a timeline. It shows either a pod, or the requests to an object.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Lane {
    /// The workload, Job, Service or route.
    pub object: ObjectId,
    /// The name of the pod; `None` if the lane shows requests.
    pub pod: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LaneState {
    NotReady,
    Ready,
    Terminating,
    Served,
    Failed,
    /// The pod is gone, or no request is sent.
    Absent,
}

impl Timeline {
    /// Records the states at the time `at`. A lane that is not in `states` becomes `Absent`.
    pub(crate) fn record(&mut self, at: Duration, mut states: BTreeMap<Lane, LaneState>) {
        for (lane, history) in &mut self.lanes {
            let state = states.remove(lane).unwrap_or(LaneState::Absent);
            if history.last().is_none_or(|(_, last)| *last != state) {
                history.push((at, state));
            }
        }
        self.lanes.extend(states.into_iter().map(|(lane, state)| (lane, vec![(at, state)])));
        self.length = at;
    }

    /// Returns a copy with only the lanes that `is_wanted` accepts.
    pub(crate) fn select(&self, is_wanted: impl Fn(&Lane) -> bool) -> Self {
        Self { length: self.length, lanes: self.lanes.iter().filter(|(lane, _)| is_wanted(lane)).cloned().collect() }
    }
}

//! Starts, triggers and stops the probes of one container.

use std::sync::Arc;

use squall_api::core::v1::Probe;
use squall_platform::task::JoinSet;
use squall_proto::squall::cri::v1 as cri;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::inbox::Message;
use super::probes::{self, Schedule};
use super::tasks::{ContainerTask, timestamp_from_nanos};
use crate::lifecycle::{ProbeKind, ProbeReport};

/// The running probes of one container. Dropping this stops them.
pub struct ProbeTasks {
    origin: Instant,
    running: Vec<RunningProbe>,
}

struct RunningProbe {
    container: String,
    kind: ProbeKind,
    trigger: Arc<Notify>,
    _task: JoinSet<()>,
}

impl ProbeTasks {
    /// Creates an empty set, whose periods count from `origin`.
    pub const fn new(origin: Instant) -> Self {
        Self { origin, running: Vec::new() }
    }

    /// Stops all probes except the `required` ones of the container with this ID. Returns those that do not run yet.
    pub fn retain<'a>(&mut self, id: &str, mut required: Vec<(ProbeKind, &'a Probe)>) -> Vec<(ProbeKind, &'a Probe)> {
        self.running.retain(|probe| probe.container == id && required.iter().any(|(kind, _)| *kind == probe.kind));
        required.retain(|(kind, _)| self.running.iter().all(|probe| probe.kind != *kind));
        required
    }

    /// Starts a probe.
    pub fn start(&mut self, kind: ProbeKind, probe: &Probe, container: &cri::Container, task: ContainerTask) {
        let target = task.target(&container.id);
        let ContainerTask { inbox, index, .. } = task;
        let id = container.id.clone();
        // If the queue is full, drop the result. The next probe attempt sends another one.
        let report = move |outcome, verdict| {
            let report = ProbeReport { index, container: id.clone(), kind, outcome, verdict };
            drop(inbox.try_send(Box::new(Message::Probed(report))));
        };
        let trigger = Arc::new(Notify::new());
        let started_at = timestamp_from_nanos(container.started_at);
        let schedule = Schedule { origin: self.origin, started_at, trigger: trigger.clone() };
        let mut running = JoinSet::new();
        running.spawn(probes::run(kind, probe.clone(), target, schedule, report));
        self.running.push(RunningProbe { container: container.id.clone(), kind, trigger, _task: running });
    }

    /// Runs the readiness probe at once.
    pub fn trigger_readiness(&self) {
        let readiness = self.running.iter().filter(|probe| probe.kind == ProbeKind::Readiness);
        readiness.for_each(|probe| probe.trigger.notify_one());
    }
}

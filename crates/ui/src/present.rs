//! Publishes the current [`Environment`], and records it in the history. Nothing here waits for the cluster, so the page
//! stays live while an action does.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_cluster::Cluster;
use squall_lab::faults::ledger::Log;
use tokio::sync::{Notify, watch};

use crate::commands::Commands;
use crate::environment::{Environment, Explanations, Freshness, Load};
use crate::fault_history::FaultHistory;
use crate::history::History;
use crate::lesson::Progress;
use crate::load::{Backends, LoadGenerator};
use crate::marks::{MarkKind, Stamp};
use crate::timeline::Timeline;
use crate::update_clients;
use crate::view::Set;

/// How often to publish the environment while load, a command or a lesson is running.
pub const PUBLISH_INTERVAL: Duration = Duration::from_millis(250);
/// The timeline is behind once it has lacked a revision for this long.
const MAX_LAG: Duration = Duration::from_secs(2);

/// The sources of the environment. No lock is held across an `await`.
pub struct Present<'a> {
    pub cluster: &'a Cluster,
    pub timeline: &'a Timeline,
    pub history: &'a Mutex<History>,
    /// The most recently polled state of the members, which are the cluster's processes.
    pub processes: watch::Receiver<Environment>,
    /// Triggers an immediate poll of the members.
    pub poll_now: &'a Notify,
    pub explanations: watch::Receiver<Explanations>,
    pub commands: Mutex<Commands>,
    pub load: Mutex<Option<LoadGenerator>>,
    pub lesson: Mutex<Option<Progress>>,
    /// Wakes the publisher after an action.
    pub changed: Notify,
}

impl Present<'_> {
    /// Publishes the environment whenever it may have changed. Never returns.
    pub async fn publish(&self, publisher: &watch::Sender<Environment>) {
        let (mut processes, mut explanations) = (self.processes.clone(), self.explanations.clone());
        // The revision that the timeline must reach next, and when an apiserver had it.
        let mut awaited = (0, Instant::now());
        loop {
            let is_busy = self.load.lock().is_some() || self.lesson.lock().is_some() || self.commands.lock().is_busy();
            tokio::select! {
                Ok(()) = processes.changed() => self.read_ledger(),
                Ok(()) = explanations.changed() => {}
                () = self.changed.notified() => {}
                () = tokio::time::sleep(PUBLISH_INTERVAL), if is_busy => {}
            }
            if self.cluster.check_present().is_err() {
                // The addresses of its Services may belong to another cluster now.
                *self.load.lock() = None;
                publisher.send_replace(Environment { freshness: Freshness::Removed, ..Environment::default() });
                continue;
            }
            let mut env = self.environment();
            if *self.timeline.range().end() >= awaited.0 {
                awaited = (env.revision(), Instant::now());
            } else if awaited.1.elapsed() > MAX_LAG {
                env.freshness = Freshness::Behind;
            }
            env.update_clients = self.update_clients();
            self.record(&mut env);
            publisher.send_replace(env);
        }
    }

    /// Returns the current environment, without the results of requests.
    pub fn environment(&self) -> Environment {
        let mut env = self.processes.borrow().clone();
        // A poll can be delayed by an unresponsive member. Read the process states directly, so that a killed process
        // shows as stopped immediately.
        env.members.iter_mut().for_each(|report| report.state = self.cluster.state(report.member).0);
        let lesson = *self.lesson.lock();
        Environment {
            explanations: self.explanations.borrow().clone(),
            load: self.load.lock().as_ref().map(|load| Load { service: load.service.clone(), ..Load::default() }),
            commands: self.commands.lock().read(),
            lesson: lesson.map(|lesson| lesson.step),
            course: lesson.map(|lesson| (lesson.course, lesson.phase())).unwrap_or_default(),
            ..env
        }
    }

    /// Returns the current point of the timeline, which may still be reading an earlier part of the journal.
    pub fn now(&self) -> Stamp {
        let revision = self.processes.borrow().revision().max(*self.timeline.range().end());
        Stamp { revision, time: Timestamp::now().as_millisecond() }
    }

    fn read_ledger(&self) {
        match Log::read(self.cluster.dir()) {
            Ok(log) => self.history.lock().faults = FaultHistory::of(log, |time| self.timeline.estimate(time)),
            Err(error) => tracing::warn!(error = format!("{error:#}"), "failed to read the ledger"),
        }
    }

    fn update_clients(&self) -> BTreeMap<String, Option<u32>> {
        let updates = self
            .timeline
            .with_latest(|view| Vec::from_iter(view.sets.values().filter(|set| set.update_source.is_some()).cloned()));
        let client = |set: &Set| update_clients::find(self.cluster.dir(), &set.namespace, set.update_source.as_ref()?);
        updates.iter().map(|set| (set.uid.clone(), client(set))).collect()
    }

    /// Records the environment, and adds the results of the requests to it.
    fn record(&self, env: &mut Environment) {
        let now = self.now();
        // Without a revision, the snapshot would also cover everything that was written before it.
        if now.revision == 0 || env.members.is_empty() {
            return;
        }
        let mut history = self.history.lock();
        history.record(now, env).into_iter().for_each(|kind| self.timeline.mark(now, kind));
        if let Some(load) = &*self.load.lock() {
            let outage = self.timeline.with_latest(|view| {
                let pods = Backends::of(view, &load.service);
                history.count(load.records(view), &pods, pods.trouble(|node| env.is_down(node)).as_ref())
            });
            if let Some(time) = outage {
                self.timeline.mark(history.place(time, self.timeline), MarkKind::Failures);
            }
            env.load = history.load_at(now);
        }
    }
}

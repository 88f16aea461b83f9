//! Watches an application during an [`Event`]. During an upgrade, the old and the new pods keep calling their
//! dependencies. A request to a workload counts as failed if the workload cannot reach a direct or indirect dependency.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_objects::ObjectId;
use squall_workload::fact::Premise;
use squall_workload::release::ComponentKind;
use tokio::time::{Instant, sleep};

use super::cluster::{Cluster, PROPAGATION_TIME};
use crate::failure::{Event, Failure};
use crate::timeline::{Lane, LaneState, Timeline};

/// The minimum time between two samples. The interval grows as the event goes on.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// What was seen during an event.
#[derive(Default)]
pub struct Recording {
    pub timeline: Timeline,
    /// The calls that failed because of a name, a port or a policy. Each map key is a pair of the caller and
    /// [`Failure::key`]. Each value includes how long the call kept failing.
    broken_calls: BTreeMap<(ObjectId, String), (Failure, Duration)>,
}

impl Recording {
    /// Returns a failure for each call that was broken for longer than [`PROPAGATION_TIME`].
    pub fn interruptions(&self) -> impl Iterator<Item = Failure> {
        self.broken_calls.values().filter(|(_, time)| *time > PROPAGATION_TIME).map(|(failure, time)| Failure {
            message: format!("for {} s of the upgrade, {}", time.as_secs(), failure.message),
            hint: "Make the change in two releases: first allow both the old and the new connection, and remove the \
                   old one after all pods have been replaced."
                .to_owned(),
            premise: Premise::only_if("the app needs that connection during the upgrade"),
            is_temporary: true,
            ..failure.clone()
        })
    }
}

impl Cluster {
    /// Records the application's pods and requests while `work` runs.
    pub async fn record<T>(&self, work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<(T, Recording)> {
        let (start, mut recording) = (Instant::now(), Recording::default());
        let has_traffic = self.world.plan.old.is_some() && self.world.event() == Some(Event::Deploy);
        let samples = async {
            loop {
                let (at, mut states) = (start.elapsed(), self.pod_states());
                if has_traffic {
                    let failures = self.failed_calls().await;
                    states.extend(self.request_states(&failures).await?);
                    let interval = at.saturating_sub(recording.timeline.length);
                    for (key, failure) in failures.into_iter().filter(|(_, it)| it.depends_on.is_empty()) {
                        recording.broken_calls.entry(key).or_insert((failure, Duration::ZERO)).1 += interval;
                    }
                }
                recording.timeline.record(at, states);
                sleep(SAMPLE_INTERVAL.max(at / 20)).await;
            }
        };
        let result = tokio::select! {
            biased;
            result = work => result,
            error = samples => error,
        };
        Ok((result?, recording))
    }

    fn pod_states(&self) -> BTreeMap<Lane, LaneState> {
        let mut states = BTreeMap::new();
        for component in &self.world.version().components {
            for pod in self.pods.group(&component.label) {
                let state = match () {
                    () if pod.metadata.deletion_timestamp.is_some() => LaneState::Terminating,
                    () if !is_pod_active(&pod) => continue,
                    () if is_pod_ready(&pod) => LaneState::Ready,
                    () => LaneState::NotReady,
                };
                states.insert(Lane { object: component.id().clone(), pod: Some(pod.metadata.name.clone()) }, state);
            }
        }
        states
    }

    /// Connects each program to its dependencies, and returns the failures. Uses one serving container per program and
    /// version.
    async fn failed_calls(&self) -> BTreeMap<(ObjectId, String), Failure> {
        let world = self.world;
        let mut seen = BTreeSet::new();
        let all = world.version().of_kind(ComponentKind::Workload).flat_map(|it| world.containers(it.id()));
        let serving = all.filter(|it| it.is_serving() && it.status.lock().stopping_since.is_none());
        let callers = Vec::from_iter(serving.filter(|it| seen.insert((&it.component.revision, &it.program.name))));
        let calls = callers.iter().flat_map(|it| it.program.calls.iter().map(|call| it.failure_of(call)));
        let failures = join_all(calls).await.into_iter().flatten();
        let real = failures.filter(|it| !it.premise.is_guessed() && !world.tolerates_failure(it));
        real.map(|it| ((it.subject.clone(), it.key.clone()), it)).collect()
    }

    /// Returns whether requests succeed, for each Service, each route and each workload with dependencies.
    async fn request_states(
        &self,
        failures: &BTreeMap<(ObjectId, String), Failure>,
    ) -> anyhow::Result<BTreeMap<Lane, LaneState>> {
        let (plan, version) = (self.world.plan, self.world.version());
        let direct = BTreeSet::from_iter(failures.keys().map(|(caller, _)| caller));
        let mut failing = BTreeSet::from_iter(direct.into_iter().flat_map(|id| plan.with_callers(id)));
        for entry in &version.entries {
            failing.extend(self.request(entry).await?.is_err().then_some(&entry.site.object));
        }
        let callers = version.of_kind(ComponentKind::Workload).filter(|it| {
            self.world.containers(it.id()).iter().any(|it| it.is_serving() && !it.program.calls.is_empty())
        });
        let objects = callers.map(|it| it.id()).chain(version.entries.iter().map(|entry| &entry.site.object));
        let state = |id| if failing.contains(id) { LaneState::Failed } else { LaneState::Served };
        Ok(objects.map(|id| (Lane { object: id.clone(), pod: None }, state(id))).collect())
    }
}

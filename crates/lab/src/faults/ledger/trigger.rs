//! Waits for the trigger of a fault that was armed by hand. The triggers are those of scenarios.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::ensure;
use squall_checkers::Recorder;
use squall_client::Client;
use squall_cluster::Cluster;
use squall_platform::time::Instant;

use crate::objects::Objects;
use crate::runner::stop_at;
use crate::scenario::{Condition, Observation, Trigger};
use crate::tap::Tap;

/// A recording keeps every change, so a new one starts after this time.
const MAX_RECORDING_TIME: Duration = Duration::from_secs(600);
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// How often a condition on objects of any kind is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A trigger that misses nothing from now on. One for a write holds that write's response until it is dropped.
pub struct ArmedTrigger {
    trigger: Trigger,
    client: Client,
    namespace: String,
    recorder: Option<Recorder>,
    tap: Option<Tap>,
}

impl ArmedTrigger {
    /// Starts to watch a namespace.
    pub async fn new(trigger: Trigger, cluster: &Cluster, namespace: &str) -> anyhow::Result<Self> {
        let client = cluster.client()?;
        let (recorder, tap) = match &trigger {
            Trigger::When(..) => {
                ensure!(cluster.options().journal, "--when needs the journal; create a cluster without --no-journal");
                (Some(Recorder::start(client.clone()).await?), None)
            }
            Trigger::At(position) => (None, Some(stop_at(cluster, namespace, position).await?)),
            Trigger::Now | Trigger::After(_) => (None, None),
        };
        Ok(Self { trigger, client, namespace: namespace.to_owned(), recorder, tap })
    }

    /// Returns when the fault is due.
    pub async fn fired(&mut self) {
        match (self.trigger.clone(), &self.tap) {
            (Trigger::After(delay), _) => tokio::time::sleep(delay).await,
            (Trigger::When(condition, delay), _) => {
                while !self.holds_in_time(&condition).await {
                    // The cluster may be without a quorum for a while.
                    while self.recorder.is_none() {
                        self.recorder = Recorder::start(self.client.clone()).await.ok();
                        tokio::time::sleep(if self.recorder.is_some() { Duration::ZERO } else { RETRY_DELAY }).await;
                    }
                }
                tokio::time::sleep(delay).await;
            }
            (Trigger::At(_), Some(tap)) => tap.suspended().await,
            (Trigger::Now | Trigger::At(_), _) => {}
        }
    }

    /// Uses up the current recording, and returns whether the condition came true during it.
    async fn holds_in_time(&mut self, condition: &Condition) -> bool {
        let Some(mut recorder) = self.recorder.take() else { return false };
        let (reader, start) = (recorder.reader(), Instant::now());
        let objects = condition.needs_all_objects().then(|| Objects::follow(&self.client));
        let changes = reader.subscribe(|_| true);
        let holds = || {
            let log = objects.as_ref().map(Objects::read);
            reader.with_past(|world, removed| {
                let observation = Observation {
                    world,
                    removed,
                    objects: log.as_ref().filter(|log| log.revision > 0).map(|log| &log.state),
                    namespace: &self.namespace,
                    commands: BTreeMap::new(),
                    responses: BTreeMap::new(),
                    failed: 0,
                    response_times: Vec::new(),
                    acknowledged: 0,
                    exited: BTreeMap::new(),
                };
                condition.holds(&observation).is_ok()
            })
        };
        while !holds() {
            tokio::select! {
                () = changes.changed() => {}
                () = tokio::time::sleep(POLL_INTERVAL), if objects.is_some() => {}
                _ = recorder.until("the trigger", MAX_RECORDING_TIME.saturating_sub(start.elapsed()), |_| None::<()>) => return false,
            }
        }
        true
    }
}

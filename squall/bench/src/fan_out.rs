//! Measures watch fan-out: one client updates an object continuously while many clients watch it. The latency of an
//! event is the time from the update to its arrival.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use squall_api::core::v1::ConfigMap;
use squall_api::{Kind, Object};
use squall_client::{Client, Event, ResourceRef, Selection, Watch, WriteOptions, manifest};

use crate::keys::{NAMESPACE, object};
use crate::load::{Load, Recorder, Stats};

/// The data key that holds the time of the update, in microseconds since the start.
const SENT_KEY: &str = "sent";
/// The data key that holds the ID of this run. The object may still contain a timestamp from an earlier run, which must
/// be ignored.
const RUN_KEY: &str = "round";

/// Runs the benchmark. One operation is one event delivered to one watcher.
pub async fn run(
    load: &Load,
    connections: &[Client],
    value: &str,
    on_warmed_up: impl AsyncFnOnce(),
) -> anyhow::Result<Stats> {
    let clock = Clock::start(load.warm_up, load.duration);
    let counts = RefCell::new(Recorder::new()?);
    let watchers = (0..load.clients).map(|number| {
        let client = connections[number % connections.len()].clone();
        watch(client, &clock, &counts)
    });
    let warm_up_timer = async {
        tokio::time::sleep_until(clock.measure_start.into()).await;
        on_warmed_up().await;
        Ok(())
    };
    tokio::try_join!(try_join_all(watchers), update_continuously(&connections[0], value, &clock), warm_up_timer)?;
    Ok(counts.into_inner().stats(clock.measure_start.elapsed().as_secs_f64()))
}

struct Clock {
    run_id: String,
    origin: Instant,
    measure_start: Instant,
    measure_end: Instant,
}

impl Clock {
    fn start(warm_up: Duration, duration: Duration) -> Self {
        let origin = Instant::now();
        Self {
            run_id: fastrand::u64(..).to_string(),
            origin,
            measure_start: origin + warm_up,
            measure_end: origin + warm_up + duration,
        }
    }

    /// Returns when the object was updated, if that was after the warm-up.
    fn sent_at(&self, object: Object) -> Option<Instant> {
        let map = ConfigMap::try_from(object).ok()?;
        if map.data.get(RUN_KEY) != Some(&self.run_id) {
            return None;
        }
        let sent_at = self.origin + Duration::from_micros(map.data.get(SENT_KEY)?.parse().ok()?);
        (sent_at >= self.measure_start).then_some(sent_at)
    }
}

fn selection() -> Selection {
    Selection {
        kind: Kind::ConfigMap,
        namespace: NAMESPACE.to_owned(),
        labels: String::new(),
        fields: format!("metadata.name={}", object(0, "").metadata.name),
    }
}

async fn watch(client: Client, clock: &Clock, counts: &RefCell<Recorder>) -> anyhow::Result<()> {
    let mut watch = Watch::new(client, selection());
    while let Ok(event) = tokio::time::timeout_at(clock.measure_end.into(), watch.next()).await {
        if let Event::Applied(object, _) = event?
            && let Some(sent) = clock.sent_at(*object)
        {
            counts.borrow_mut().record(Ok(()), sent.elapsed());
        }
    }
    Ok(())
}

async fn update_continuously(client: &Client, value: &str, clock: &Clock) -> anyhow::Result<()> {
    let mut map = object(0, value);
    let resource = ResourceRef::object(Kind::ConfigMap, NAMESPACE, &map.metadata.name);
    map.data.insert(RUN_KEY.to_owned(), clock.run_id.clone());
    while Instant::now() < clock.measure_end {
        map.data.insert(SENT_KEY.to_owned(), clock.origin.elapsed().as_micros().to_string());
        client.update(&resource, manifest(&map.clone().into()), WriteOptions::default()).await?;
    }
    Ok(())
}

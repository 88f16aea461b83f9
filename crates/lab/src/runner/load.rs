//! Starts the requests of a `load` step once its Service responds, and stops them at the end of the run.

use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_checkers::Destination;
use squall_checkers::load::WarmUp;
use squall_checkers::traffic::{Request, Tally, Traffic};
use squall_referee::evidence::{LoadRecord, Routing};
use squall_referee::history::World;

use super::arm_state::{ArmState, TimeLimitExceeded};
use super::backends::Backends;
use super::destination::{self, ResolvedService};
use super::record::NoteKind;
use crate::scenario::{Connections, Load, StartLoad};

/// The warm-up ends after this many consecutive successful responses. That many requests probably reach every pod of a
/// small Service.
const CONSECUTIVE_SUCCESSES: usize = 12;
/// The time limit for the warm-up after the first response, with `fast` timing.
const WARM_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// The delay after a failed request, with `fast` timing.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The results of an arm's load. They are empty if the arm had no load.
#[derive(Default)]
pub struct StoppedLoad {
    pub tally: Tally,
    pub requests: Vec<Request>,
    /// When the last request ended.
    pub to: Duration,
}

/// Waits until the Service responds, and starts the clients. The returned record has no end yet.
pub async fn start(state: &ArmState, StartLoad { load, within }: &StartLoad) -> anyhow::Result<LoadRecord> {
    let mut warm_up = WarmUp::new(load.request_spec());
    let mut last_failure = "no request has finished".to_owned();
    let responding = wait_for_response(state, load, &mut warm_up, &mut last_failure);
    let Ok(found) = tokio::time::timeout(*within, responding).await else {
        let text = format!("{load} did not respond within {within:?}; last seen: {last_failure}");
        return Err(TimeLimitExceeded { text, limit: *within }.into());
    };
    let ResolvedService { service, port, to } = found?;
    let to =
        to.with_pods(Backends::start(&state.runner.client, state.runner.state_reader.clone(), load, *within).await);
    // Ignore the timeout: a scenario may be about requests that keep failing.
    drop(tokio::time::timeout(state.runner.scaled(WARM_UP_TIMEOUT), settle(state, &mut warm_up, &to)).await);

    let plan = warm_up.finish(to);
    let routing = match &load.edge {
        Some(settings) => {
            // Only the running edge knows the profile that it has detected.
            let edge = state.runner.edges.find(&state.namespace, load);
            let applied = edge.and_then(|edge| edge.removal_delay(&state.namespace, &service));
            Routing::Edge(applied.unwrap_or_else(|| settings.resolve().removal_delay))
        }
        None => plan.lookup_interval().map_or(Routing::Nodes, Routing::Client),
    };
    let from = state.runner.now();
    let protocol = plan.spec().protocol.to_string();
    let record = LoadRecord { service, port, from, to: from, protocol, status: plan.baseline(), routing };
    let (text, traffic) = match load.rate.filter(|_| load.connections == Connections::New) {
        Some(rate) => (format!("{rate} requests per second go to {load}"), Traffic::at_rate(plan, rate)),
        None => {
            let text = format!("{} clients send requests to {load}", load.clients);
            (text, Traffic::recorded(plan, load.clients, load.pause))
        }
    };
    state.note_event(NoteKind::LoadStarted, text);
    state.runner.start_load(&state.name, traffic);
    Ok(record)
}

/// Stops the load of an arm.
pub async fn stop(state: &ArmState) -> StoppedLoad {
    let (tally, requests) = match state.runner.take_load(&state.name) {
        Some(traffic) => traffic.stop_with_requests().await,
        None => Default::default(),
    };
    StoppedLoad { tally, requests, to: state.runner.now() }
}

/// Returns whether the Service that a load in `namespace` names selects `pod`.
pub fn selects(world: &World, namespace: &str, load: &Load, pod: &Pod) -> bool {
    let Some(service) = world.service(namespace, &load.service) else { return false };
    let selector = &service.spec.selector;
    pod.metadata.namespace == namespace
        && !selector.is_empty()
        && selector.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
}

/// Waits for the first healthy response. Fails immediately on an error that waiting cannot fix.
async fn wait_for_response(
    state: &ArmState,
    load: &Load,
    warm_up: &mut WarmUp,
    last_failure: &mut String,
) -> anyhow::Result<ResolvedService> {
    loop {
        *last_failure = match destination::resolve(state, load).await? {
            Some(found) => match warm_up.attempt(&found.to).await {
                Ok(()) => return Ok(found),
                Err(failure) => failure,
            },
            None => "there is no such Service".to_owned(),
        };
        tokio::time::sleep(state.runner.scaled(RETRY_DELAY)).await;
    }
}

/// Waits until a Service responds consistently. A pod without a readiness probe counts as ready before it listens, so
/// one successful response is not enough.
async fn settle(state: &ArmState, warm_up: &mut WarmUp, to: &Destination) {
    let mut successes = 0;
    while successes < CONSECUTIVE_SUCCESSES {
        if warm_up.attempt(to).await.is_ok() {
            successes += 1;
        } else {
            successes = 0;
            tokio::time::sleep(state.runner.scaled(RETRY_DELAY)).await;
        }
    }
}

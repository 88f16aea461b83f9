//! The requests that a check sends to each workload.
//!
//! Every check has the *main stream*: evenly spaced requests to the Service, each on a new connection. The `rollout`
//! check adds the clients of [`ClientKind`]. Each client has its own *arm*: a list of steps that runs in parallel with
//! the other arms. The `drain` check adds only the client that goes through the *edge* (the ingress controller or load
//! balancer).

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_edge::{Settings, Targets};
use squall_lab::scenario::{Arm, Await, Condition, Connections, Load, Port, Protocol, StartLoad, Status, Step};
use squall_manifest_model::{Edge, MAX_GRPC_STATUS, Model, Role, Shutdown, Workload};

use super::batch::Batch;
use super::rates::{REDUCED_RATE, edge_rate};
use super::size::tested_replicas;
use super::step::{DEPLOYED, STARTED, arm, barrier, barrier_after_workload, pause, rolled_out, started, wait};
use super::timing::{self, MAX_DELAY};
use super::{argo, images};
use crate::check::Check;

/// How long a Service may take to respond once its pods are ready.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
/// The margin that a request's timeout adds to the app's known response time.
const RESPONSE_MARGIN: Duration = Duration::from_secs(5);
/// The number of keep-alive clients for each pod of a simulated app, up to `MAX_KEPT_CLIENTS` in total.
///
/// A client stays connected to one pod, so it sees only about one pod exit per rollout. Not every exit fails a request.
/// With fewer clients, the check would often miss a problem.
const KEPT_CLIENTS_PER_POD: usize = 4;
const MAX_KEPT_CLIENTS: usize = 12;
/// The number of keep-alive clients for a real program. Each of them sends up to 200 requests per second.
const KEPT_PROGRAM_CLIENTS: usize = 4;
/// The minimum time that a simulated app takes to answer a keep-alive client. The next request follows at once. A
/// request is therefore always in flight, although few are sent.
const KEPT_HOLD: Duration = Duration::from_millis(700);
/// How long a keep-alive client pauses between requests to a real program. A real program cannot be told to delay its
/// response.
const KEPT_PAUSE: Duration = Duration::from_millis(5);
/// How long a keep-alive client pauses between requests to a real image. The pause is longer than [`KEPT_PAUSE`] to
/// avoid overloading the machine. Fewer requests are enough, because the image's shutdown has already been measured.
const KEPT_IMAGE_PAUSE: Duration = Duration::from_millis(250);
/// The [`ClientKind::Long`] client sends requests at [`REDUCED_RATE`] if each takes at most this long. Otherwise it
/// sends one per second.
const FREQUENT_LONG_REQUEST: Duration = Duration::from_secs(60);
/// The least number of concurrent streams.
const MIN_STREAMS: i32 = 4;
/// How long a client continues after the old pods are gone and the edge has dropped them, in seconds.
const AFTERMATH_SECONDS: u64 = 1;

/// A client that runs in addition to the main stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClientKind {
    /// Sends one request after the other on a connection that it keeps.
    Kept,
    /// Sends requests that take as long as the app's longest request.
    Long,
    /// Reads streamed responses.
    Stream,
    /// Sends requests through the ingress controller or load balancer.
    Edge,
}

/// The arm of an additional client.
#[derive(Debug, Clone, Copy, serde::Serialize)]
pub struct ClientArm {
    /// The index of the workload.
    pub workload: usize,
    /// The kind of client.
    pub kind: ClientKind,
    /// The index of the arm in the scenario.
    pub arm: usize,
    /// The index of the step at which the arms wait for each other. The check lasts from the end of that step until
    /// the end of this arm.
    pub start: usize,
}

impl ClientKind {
    const ALL: [Self; 4] = [Self::Kept, Self::Long, Self::Stream, Self::Edge];

    /// Returns the name of the client in reports.
    #[must_use]
    pub const fn title(self) -> &'static str {
        match self {
            Self::Kept => "kept connections",
            Self::Long => "long requests",
            Self::Stream => "streams",
            Self::Edge => "requests through the edge",
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Kept => "kept",
            Self::Long => "long",
            Self::Stream => "stream",
            Self::Edge => "edge",
        }
    }
}

/// Returns the step that starts the main stream; `None` if the workload has no reachable users.
pub fn main_load(model: &Model, workload: &Workload, rate: u32) -> Option<Step> {
    let load = Load { rate: Some(workload.facts.traffic.rate.unwrap_or(rate)), ..base_load(model, workload)? };
    Some(Step::Load(StartLoad { load, within: warm_up_timeout(workload) }))
}

/// Whether a check starts the edge of a workload.
pub fn runs_edge(workload: &Workload, check: Check) -> bool {
    let is_reachable = workload.entry.as_ref().is_some_and(|entry| entry.container_port.is_some());
    check.uses_edge() && is_reachable && workload.edge.as_ref().is_some_and(|edge| !edge.is_broken)
}

/// Returns the arms of the additional clients. The first will have the index `position` in the scenario.
pub fn arms(model: &Model, batch: &Batch, check: Check, position: usize) -> Vec<(Arm, ClientArm)> {
    let mut arms = Vec::new();
    // Skip a rollout that cannot finish. It deletes no pod, so the clients would lose nothing.
    for index in batch.deployed.iter().filter(|index| model.workloads[**index].hang().is_none()) {
        let workload = &model.workloads[*index];
        let is_observed = batch.observed.contains(index) && check.applies(model, workload);
        for kind in ClientKind::ALL {
            // Pods with a readiness gate need a running edge to become ready. So run the edge even for a workload that
            // is not under test.
            let sets_gates =
                kind == ClientKind::Edge && workload.edge.as_ref().is_some_and(|edge| edge.has_readiness_gates);
            let wanted = (is_observed || sets_gates).then(|| client_load(model, workload, check, kind));
            let Some(load) = wanted.flatten() else { continue };
            let mut steps = start_steps(workload, load, kind);
            let client = ClientArm { workload: *index, kind, arm: position + arms.len(), start: steps.len() };
            steps.extend([barrier(check.name()), barrier_after_workload(model, workload, check)]);
            steps.extend(final_steps(workload, check).into_iter().filter(|_| is_observed));
            // Workload names cannot contain a plus sign, so this name is unique.
            let name = format!("{}+{}+client", workload.title, kind.name());
            arms.push((arm(name, &workload.object.namespace, steps), client));
        }
    }
    arms
}

/// Returns the steps that start a client.
fn start_steps(workload: &Workload, load: Load, kind: ClientKind) -> Vec<Step> {
    let timeout = timing::rollout_timeout(workload);
    let started = started(workload);
    let edge = workload.edge.as_ref().filter(|_| kind == ClientKind::Edge);
    let registration = edge.map_or(Duration::ZERO, |edge| edge.profile.registration_delay.min(MAX_DELAY));
    let within = warm_up_timeout(workload) + registration;
    let deployed = barrier(DEPLOYED);
    match edge {
        Some(edge) if edge.has_readiness_gates => {
            vec![deployed, Step::Load(StartLoad { load, within: within + timeout }), started, barrier(STARTED)]
        }
        // The first response proves only that the edge has registered one pod, so wait for the other pods too.
        Some(_) => {
            vec![deployed, started, Step::Load(StartLoad { load, within }), Step::sleep(registration), barrier(STARTED)]
        }
        None => vec![barrier(STARTED), started, Step::Load(StartLoad { load, within })],
    }
}

/// Returns the steps that keep a client running until no old pod can affect it anymore.
fn final_steps(workload: &Workload, check: Check) -> Vec<Step> {
    let removal = workload.edge.as_ref().map_or(Duration::ZERO, |edge| edge.profile.removal_delay.min(MAX_DELAY));
    let aftermath = pause(removal.max(images::unprobed_time(workload, check)).as_secs() + AFTERMATH_SECONDS);
    if check != Check::Rollout {
        return vec![wait(rolled_out(workload, None), timing::rollout_timeout(workload)), aftermath];
    }
    // By now, the rollout has either finished or stalled. After a stall the old pods never exit, so end the arm here.
    let condition = rolled_out(workload, Some(images::for_check(workload, check)));
    let finished = Step::Await(Await { condition, within: RESPONSE_MARGIN, optional: false, fail_fast: false });
    let gone = Condition::Gone { image: images::name(workload, images::CURRENT) };
    vec![finished, wait(gone, timing::seconds(workload.grace_seconds()).min(MAX_DELAY) + LOAD_TIMEOUT), aftermath]
}

/// Returns the load of a client; `None` if the workload has no such client in the check.
fn client_load(model: &Model, workload: &Workload, check: Check, kind: ClientKind) -> Option<Load> {
    // Leave out data stores and singletons, because their clients must cope with lost connections anyway.
    let is_rolled_server = check == Check::Rollout && workload.role == Role::Server && !workload.is_back_end;
    // Only a simulated app can be told how long to take.
    let can_hold = is_rolled_server && !workload.is_real();
    let base = base_load(model, workload)?;
    let traffic = &workload.facts.traffic;
    match kind {
        // With a traffic router, clients keep their connections to the router, not to the pods.
        ClientKind::Kept if argo::has_router(workload) => None,
        ClientKind::Kept if is_rolled_server && traffic.keep_alive != Some(false) => {
            Some(kept_load(workload, model.protocol(workload), base))
        }
        ClientKind::Long if can_hold => {
            let hold = simulated_hold(workload, workload.longest_request()?);
            let rate = if hold <= FREQUENT_LONG_REQUEST { REDUCED_RATE } else { 1 };
            Some(Load { rate: Some(rate), ..held(base, hold) })
        }
        ClientKind::Stream if can_hold => {
            let hold = simulated_hold(workload, traffic.stream.filter(|time| !time.is_zero())?);
            let clients = tested_replicas(workload).saturating_mul(2).max(MIN_STREAMS).unsigned_abs() as usize;
            Some(Load { clients, pause: KEPT_HOLD, stream: true, ..held(base, hold) })
        }
        ClientKind::Edge if runs_edge(workload, check) => {
            let edge = workload.edge.as_ref()?;
            Some(edge_load(model, workload, edge, check, base))
        }
        ClientKind::Kept | ClientKind::Long | ClientKind::Stream | ClientKind::Edge => None,
    }
}

/// Returns the request settings that all clients of a workload share.
///
/// By default, a simulated app gets HTTP/1 requests, which are the cheapest to run. The choice is harmless, because the
/// app treats every protocol alike on a new connection.
pub fn base_load(model: &Model, workload: &Workload) -> Option<Load> {
    let entry = workload.entry.as_ref().filter(|entry| entry.container_port.is_some())?;
    let traffic = &workload.facts.traffic;
    let (protocol, status, slowest) = match workload.is_real() {
        false => (Protocol::Http1, Status::Success, workload.facts.answers_in),
        true => {
            let protocol = model.protocol(workload);
            let fits =
                |code: &u16| protocol == Protocol::Auto || (protocol == Protocol::Grpc) == (*code <= MAX_GRPC_STATUS);
            let codes: Vec<u16> = traffic.status.iter().copied().filter(fits).collect();
            let status = if codes.is_empty() { Status::Baseline } else { Status::Codes(codes) };
            (protocol, status, workload.facts.answers_in.max(traffic.longest_request))
        }
    };
    let load = Load {
        port: u16::try_from(entry.port.port).ok().map(Port::Number),
        host: entry.host.clone(),
        path: traffic.path.clone().unwrap_or_else(|| entry.path.clone()),
        protocol,
        method: traffic.method.clone(),
        headers: traffic.headers.clone(),
        body: traffic.body.clone(),
        status,
        timeout: slowest.map(|time| time + RESPONSE_MARGIN),
        ..Load::new(&model.services[entry.service].object.name, 1)
    };
    Some(argo::through_router(workload, load))
}

fn kept_load(workload: &Workload, protocol: Protocol, base: Load) -> Load {
    let pods = tested_replicas(workload).max(1).unsigned_abs() as usize;
    let clients = pods.saturating_mul(KEPT_CLIENTS_PER_POD).min(MAX_KEPT_CLIENTS);
    let kept = Load { connections: Connections::Kept, clients, ..base };
    match protocol {
        // A plain TCP client sends no requests. It only waits for its connection to be closed.
        Protocol::Tcp => Load { pause: KEPT_HOLD, ..with_protocol(kept, protocol) },
        _ if workload.runs_images => Load { clients: KEPT_PROGRAM_CLIENTS, pause: KEPT_IMAGE_PAUSE, ..kept },
        _ if workload.is_real() => Load { clients: KEPT_PROGRAM_CLIENTS, pause: KEPT_PAUSE, ..kept },
        _ => held(Load { pause: Duration::ZERO, ..with_protocol(kept, protocol) }, KEPT_HOLD),
    }
}

fn edge_load(model: &Model, workload: &Workload, edge: &Edge, check: Check, base: Load) -> Load {
    let rate = edge_rate(check);
    // Request the route's path, which is certain to match. A real program gets the user's `traffic.path` instead,
    // provided that the route matches it too.
    let stated = workload.facts.traffic.path.as_ref().filter(|_| workload.is_real());
    let path = stated.filter(|path| path.starts_with(&edge.path)).unwrap_or(&edge.path);
    let status = match workload.is_real() {
        true if *path != base.path => Status::Baseline,
        _ => base.status.clone(),
    };
    let load = Load {
        host: edge.host.clone(),
        path: path.clone(),
        headers: base.headers.clone().into_iter().chain(edge.headers.clone()).collect(),
        status,
        rate: Some(rate),
        edge: Some(edge.settings.clone()),
        ..base
    };
    if workload.is_real() {
        return load;
    }
    let load = match model.protocol(workload) {
        Protocol::Grpc => with_protocol(load, Protocol::Grpc),
        _ => load,
    };
    // Some apps close their listener on SIGTERM, but keep serving open connections. A real edge then fails requests,
    // because it opens new connections whenever its load rises. The test's load is steady, so turn off keep-alive to
    // force new connections.
    let lingers = workload.shutdown().is_some_and(|known| known.behavior == Shutdown::Linger);
    let load = match lingers && edge.profile.targets == Targets::Pods {
        true => Load { edge: Some(Settings { keep_alive: Some(false), ..edge.settings.clone() }), ..load },
        false => load,
    };
    // Hold each request until about the start of the next one, so that the edge's keep-alive connections are busy.
    held(load, Duration::from_secs(1) / rate)
}

/// Changes the protocol of a load, and drops what that protocol cannot carry.
fn with_protocol(load: Load, protocol: Protocol) -> Load {
    match protocol {
        Protocol::Grpc | Protocol::Tcp => Load { protocol, method: None, body: None, ..load },
        Protocol::Http1 | Protocol::Http2 | Protocol::Auto => Load { protocol, ..load },
    }
}

/// Makes the requests of a load take at least `hold`.
fn held(load: Load, hold: Duration) -> Load {
    Load { hold: Some(hold), timeout: load.timeout.map(|timeout| timeout + hold), ..load }
}

/// Returns the simulated duration of a request that really takes `time`.
///
/// The simulation shortens a long grace period to [`MAX_DELAY`]. The request's duration is shortened by the same
/// amount, and then capped slightly above [`MAX_DELAY`].
fn simulated_hold(workload: &Workload, time: Duration) -> Duration {
    let skipped = timing::seconds(workload.grace_seconds()).saturating_sub(MAX_DELAY);
    time.saturating_sub(skipped).clamp(KEPT_HOLD, MAX_DELAY + FREQUENT_LONG_REQUEST)
}

fn warm_up_timeout(workload: &Workload) -> Duration {
    let longest = workload.facts.traffic.longest_request.filter(|_| workload.is_real());
    LOAD_TIMEOUT
        + images::unprobed_time(workload, Check::Rollout)
        + workload.facts.answers_in.max(longest).unwrap_or_default() * 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{annotated, edited, model};
    use crate::plan::batches;

    #[test]
    fn clients_follow_the_stated_traffic() {
        use ClientKind::{Edge, Kept, Long, Stream};
        for (annotations, check, expected) in [
            ("", Check::Rollout, &[Kept][..]),
            ("", Check::Drain, &[]),
            ("squall.dev/traffic: '{keepAlive: false}'", Check::Rollout, &[]),
            ("squall.dev/traffic: '{longestRequest: 2m, stream: 10m}'", Check::Rollout, &[Kept, Long, Stream]),
            ("squall.dev/answers-in: 20s", Check::Rollout, &[Kept, Long]),
            ("squall.dev/singleton: 'true'", Check::Rollout, &[]),
            ("squall.dev/edge: aws-nlb", Check::Drain, &[Edge]),
            ("squall.dev/edge: aws-nlb", Check::Undo, &[]),
        ] {
            let model = model(&annotated(annotations));
            let arms = arms(&model, &batches(&model)[0], check, 0);
            assert_eq!(arms.iter().map(|(_, client)| client.kind).collect::<Vec<_>>(), expected, "{annotations}");
        }
    }

    #[test]
    fn long_request_outlasts_the_simulated_grace_period_only_if_it_outlasts_the_real_one() {
        for (grace, request, hold) in [(30, 120, 120), (30, 1_200, 660), (900, 1_200, 660), (1_230, 1_200, 570)] {
            let field = format!("terminationGracePeriodSeconds: {grace}\n      containers:");
            let model = model(&edited(&[["containers:", &field]]));
            assert_eq!(simulated_hold(&model.workloads[0], Duration::from_secs(request)).as_secs(), hold);
        }
    }
}

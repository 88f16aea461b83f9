//! Deploys a scenario, and then deletes two pods of each measured workload.
//!
//! The first deletion shows for how long a container accepts new connections, and when it exits. The second shows what
//! becomes of open connections. One deletion cannot show both, because an open request blocks a server that has a single
//! worker, and delays the exit of any graceful one. The replacements of the pods show the start time.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use futures_util::future::{LocalBoxFuture, join_all, try_join_all};
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;
use squall_checkers::load::WarmUp;
use squall_checkers::{Destination, Recorder};
use squall_client::{Api, DeleteParams};
use squall_cluster::PodFiles;
use squall_platform::time::Instant;
use squall_referee::evidence::ArmRecord;
use tokio::time::{sleep, timeout};

use super::held::Held;
use super::jobs::failed_jobs;
use super::pods::{POLL_INTERVAL, Pods, is_running};
use super::trace::{ContainerTrace, Endpoint, Exit, Failure, Measurements, PodTrace, Subject};
use crate::runner::arms::Arms;
use crate::runner::options::RunOptions;
use crate::runner::program_logs::ProgramLog;
use crate::runner::run::start_cluster;
use crate::runner::state::{Observer, Runner};
use crate::scenario::Scenario;

/// How long a container without a port must run to count as started. It needs that time to install a signal handler.
const SETTLE_TIME: Duration = Duration::from_secs(3);
/// How long to wait for a port that need not respond.
const OPTIONAL_PORT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long before the stop timeout the clients stop, for a server that exits once no requests arrive.
const QUIET_TIME: Duration = Duration::from_secs(3);
/// How much later than the end of an observation the kubelet kills a container.
const KILL_MARGIN: Duration = Duration::from_secs(3);
/// How long the observation of open connections may take.
const HELD_TIME: Duration = Duration::from_secs(5);
/// The number of runs that a container gets. Its first run may have begun before its dependencies were up.
const RUNS: usize = 2;

/// The port of each container that has responded, with its protocol.
type Endpoints = BTreeMap<String, Option<Endpoint>>;

/// Runs a scenario on real processes, and then measures the subjects in their order. `announce` is called
/// before each of them.
///
/// # Errors
/// If the cluster fails. A workload that does not work has a [`Failure`] instead.
pub fn measure<'a>(
    scenario: &'a Scenario,
    options: &'a RunOptions,
    subjects: &'a [Subject],
    announce: &'a dyn Fn(&Subject),
) -> LocalBoxFuture<'a, anyhow::Result<Measurements>> {
    Box::pin(async move {
        let _pod_files = PodFiles::of(&options.dir.join("cluster"));
        let (cluster, client) = start_cluster(scenario, options).await?;
        let recorder = Recorder::start(client.clone()).await?;
        let observer = Observer::for_notes(|_| {});
        let runner = Runner::new(cluster, &client, &recorder, scenario, options, Arc::default(), observer);
        let runner = &Arc::new(runner);
        let arms = Arms::new(runner.clone()).finish(scenario, &options.cancel).await?;
        let mut commands = arms.iter().flat_map(|arm| &arm.steps).filter(|step| step.obstacle.is_none());
        if let Some(problem) = commands.find_map(|step| step.missed.as_ref()) {
            bail!("deploying the manifests: {problem}");
        }
        let workloads = subjects.iter().map(|subject| Pods { runner, subject });
        let started = join_all(workloads.clone().map(|pods| wait_until_serving(pods, &arms))).await;
        let logs = ProgramLog::read(runner.cluster.lock().await.dir(), runner.now());
        let failed_jobs = runner.state_reader.with_state(|world| failed_jobs(world, &logs));
        let mut results = Vec::new();
        // One workload at a time, because any of them may need any other.
        for (pods, endpoints) in workloads.zip(started) {
            results.push(match endpoints {
                Ok(endpoints) => {
                    announce(pods.subject);
                    measure_workload(pods, &endpoints).await?
                }
                Err(failure) => Err(failure),
            });
        }
        Ok(Measurements { workloads: results, failed_jobs })
    })
}

/// Waits until the containers of one pod work.
async fn wait_until_serving(pods: Pods<'_>, arms: &[ArmRecord]) -> Result<Endpoints, Failure> {
    let subject = pods.subject;
    let arm = arms.iter().find(|arm| arm.name == subject.arm);
    let obstacle = arm.and_then(|arm| arm.steps.iter().find_map(|step| step.obstacle.as_ref()));
    if obstacle.is_some() || arm.is_some_and(|arm| arm.stopped.is_some()) {
        // The diagnosis lists the workload first, and then its pods.
        let diagnosis = obstacle.and_then(|obstacle| obstacle.diagnosis.iter().take(2).next_back());
        let cause = diagnosis.map(|text| format!(" ({text})")).unwrap_or_default();
        return Err(pods.failure(format!("its pods do not become ready{cause}"), None).await);
    }
    let containers = subject.containers.iter().map(|(name, endpoint)| async move {
        let is_optional = endpoint.as_ref().is_some_and(|endpoint| !endpoint.is_required);
        let limit = if is_optional { OPTIONAL_PORT_TIMEOUT } else { subject.response_timeout };
        match wait_for_start(pods, &[], name, endpoint.as_ref(), limit).await {
            Ok(started) => Ok((name.clone(), started.endpoint)),
            Err(_) if is_optional => Ok((name.clone(), None)),
            Err(symptom) => Err(pods.failure(symptom, Some(name)).await),
        }
    });
    Ok(try_join_all(containers).await?.into_iter().collect())
}

/// A container that works.
struct Started {
    pod: Pod,
    /// Its port, with the protocol that it speaks.
    endpoint: Option<Endpoint>,
    /// The time from when it was first seen running.
    after: Duration,
}

/// Waits until a container works in a pod that is not one of the `old` ones. The error describes the last symptom.
async fn wait_for_start(
    pods: Pods<'_>,
    old: &[Pod],
    name: &str,
    endpoint: Option<&Endpoint>,
    limit: Duration,
) -> Result<Started, String> {
    let mut symptom = format!("container {name} does not keep running");
    let is_new = |pod: &Pod| old.iter().all(|old| old.metadata.uid != pod.metadata.uid);
    let runs = async {
        for _ in 0..RUNS {
            let pod = pods.wait_for(|pod| is_new(pod) && is_running(pod, name) && !pod.status.pod_ip.is_empty()).await;
            let since = Instant::now();
            let works = async {
                let Some(endpoint) = endpoint else {
                    sleep(SETTLE_TIME).await;
                    return None;
                };
                let to = destination(&pod, endpoint);
                let mut warm_up = WarmUp::new(endpoint.load.request_spec());
                while let Err(error) = warm_up.attempt(&to).await {
                    symptom = format!("container {name} does not serve on port {}: {error}", endpoint.port);
                    sleep(POLL_INTERVAL).await;
                }
                let mut endpoint = endpoint.clone();
                endpoint.load.protocol = warm_up.finish(to).spec().protocol;
                Some(endpoint)
            };
            let endpoint = tokio::select! {
                endpoint = works => endpoint,
                () = pods.wait_for_exit(&pod, name) => continue,
            };
            return Some(Started { pod, endpoint, after: since.elapsed() });
        }
        None
    };
    let started = timeout(limit, runs).await;
    started.ok().flatten().ok_or(symptom)
}

async fn measure_workload(pods: Pods<'_>, endpoints: &Endpoints) -> anyhow::Result<Result<PodTrace, Failure>> {
    // The measurement of another workload may have disturbed this one.
    let first = match wait_for_pod(pods, &[], endpoints).await {
        Ok(first) => first.pod,
        Err(failure) => return Ok(Err(failure)),
    };
    let old = pods.active();
    delete(pods, &first, pods.subject.stop_timeout).await?;
    let stops = endpoints.iter().map(|(name, endpoint)| watch_stop(pods, &first, name, endpoint.as_ref()));
    let (stops, second) = tokio::join!(join_all(stops), wait_for_pod(pods, &old, endpoints));
    let mut trace: PodTrace = endpoints.keys().cloned().zip(stops).collect();
    let second = match second {
        Ok(second) => second,
        Err(failure) => return Ok(Err(failure)),
    };
    second.record_start_times(&mut trace);

    let mut held = Vec::new();
    for (container, endpoint) in trace.values_mut().zip(endpoints.values()) {
        let stops_accepting = container.exit == Exit::UnderLoad || container.accepts_for < busy_time(pods) / 2;
        let Some(endpoint) = endpoint.as_ref().filter(|_| stops_accepting) else { continue };
        let address = address(&second.pod, endpoint).context("a running pod has no address")?;
        held.push((Held::open(address, &endpoint.load).await, container));
    }
    let Some(longest) = held.iter().map(|(_, container)| container.accepts_for).max() else { return Ok(Ok(trace)) };
    let old = pods.active();
    delete(pods, &second.pod, longest + HELD_TIME).await?;
    let checks = held.into_iter().map(|(connections, container)| async move {
        container.held = connections.check(container.accepts_for).await;
    });
    let (_, third) = tokio::join!(join_all(checks), wait_for_pod(pods, &old, endpoints));
    Ok(third.map(|third| {
        third.record_start_times(&mut trace);
        trace
    }))
}

/// A ready pod whose ports respond.
struct ServingPod {
    pod: Pod,
    start_times: BTreeMap<String, Duration>,
    probed_starts: BTreeMap<String, Duration>,
}

impl ServingPod {
    /// Keeps the shortest times, because a busy machine can only make a start slower.
    fn record_start_times(&self, trace: &mut PodTrace) {
        for (name, container) in trace {
            container.start = container.start.into_iter().chain(self.start_times.get(name).copied()).min();
            container.probed_start =
                container.probed_start.into_iter().chain(self.probed_starts.get(name).copied()).min();
        }
    }
}

/// Waits for a pod that serves, and that is not one of the `old` ones.
async fn wait_for_pod(pods: Pods<'_>, old: &[Pod], endpoints: &Endpoints) -> Result<ServingPod, Failure> {
    let limit = pods.subject.start_timeout + pods.subject.stop_timeout;
    let servers = endpoints.iter().filter(|(_, endpoint)| endpoint.is_some()).map(|(name, endpoint)| async move {
        match wait_for_start(pods, old, name, endpoint.as_ref(), limit).await {
            Ok(started) => Ok((name, started)),
            Err(symptom) => Err(pods.failure(symptom, Some(name)).await),
        }
    });
    let probes = endpoints
        .keys()
        .map(|name| async move { Some((name.clone(), timeout(limit, pods.time_probed_start(old, name)).await.ok()?)) });
    let (servers, probes) = tokio::try_join!(try_join_all(servers), async { Ok(join_all(probes).await) })?;
    let is_wanted = |pod: &Pod| match servers.first() {
        Some((_, started)) => started.pod.metadata.uid == pod.metadata.uid,
        None => old.iter().all(|old| old.metadata.uid != pod.metadata.uid),
    };
    let Ok(pod) = timeout(limit, pods.wait_for(|pod| is_wanted(pod) && is_pod_ready(pod))).await else {
        return Err(pods.failure("the replacement of a pod does not become ready".to_owned(), None).await);
    };
    Ok(ServingPod {
        pod,
        probed_starts: probes.into_iter().flatten().collect(),
        start_times: servers.iter().map(|(name, one)| ((*name).clone(), one.after)).collect(),
    })
}

/// Deletes a pod, and lets its containers run for at least the time `observed`.
async fn delete(pods: Pods<'_>, pod: &Pod, observed: Duration) -> anyhow::Result<()> {
    let grace_period = i64::try_from((observed + KILL_MARGIN).as_secs()).ok();
    let api = Api::<Pod>::new(pods.runner.client.clone(), &pod.metadata.namespace);
    let deletion = api.delete(&pod.metadata.name, DeleteParams { grace_period, ..DeleteParams::default() }).await;
    deletion.map(drop).with_context(|| format!("deleting the pod {}", pod.metadata.name))
}

/// Opens new connections to a container of a deleted pod until the container exits.
async fn watch_stop(pods: Pods<'_>, pod: &Pod, name: &str, endpoint: Option<&Endpoint>) -> ContainerTrace {
    let signal = Instant::now();
    let mut accepts_for = Duration::ZERO;
    let requests = async {
        let Some(endpoint) = endpoint else { return std::future::pending::<()>().await };
        let mut client = WarmUp::new(endpoint.load.request_spec());
        loop {
            let sent = signal.elapsed();
            if client.attempt(&destination(pod, endpoint)).await.is_ok() {
                accepts_for = sent;
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    let exit = tokio::select! {
        () = pods.wait_for_exit(pod, name) => Exit::UnderLoad,
        _ = timeout(busy_time(pods), requests) => match timeout(QUIET_TIME, pods.wait_for_exit(pod, name)).await {
            Ok(()) => Exit::WhenQuiet,
            Err(_) => Exit::Never,
        },
    };
    let protocol = endpoint.map(|endpoint| endpoint.load.protocol);
    ContainerTrace { protocol, accepts_for, exit, runs_for: signal.elapsed(), ..ContainerTrace::default() }
}

/// Returns for how long after the stop signal clients try to connect.
const fn busy_time(pods: Pods<'_>) -> Duration {
    pods.subject.stop_timeout.saturating_sub(QUIET_TIME)
}

fn address(pod: &Pod, endpoint: &Endpoint) -> Option<SocketAddr> {
    Some(SocketAddr::new(pod.status.pod_ip.parse().ok()?, endpoint.port))
}

fn destination(pod: &Pod, endpoint: &Endpoint) -> Destination {
    let address = address(pod, endpoint);
    Destination::new(move || address, &endpoint.load.host, &endpoint.load.path)
}

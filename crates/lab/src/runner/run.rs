//! Drives a run from start to finish: starts the cluster, records it, runs the scenario's arms (its concurrent step
//! lists), and judges the result.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use futures_util::future::LocalBoxFuture;
use squall_checkers::agreement::{self, Comparison};
use squall_checkers::{Checkers, Recorder, StateReader};
use squall_client::{Client, WAIT_TIMEOUT, wait_for};
use squall_cluster::{CLIENTS, Cluster, Lifetime, Options, Recovery, TimingProfile, wait_until_ready};
use squall_platform::time::Instant;
use squall_referee::evidence::{ArmRecord, CheckerResults, CpuSample, LeaderTerm, Problem};
use squall_referee::history::{History, Subject, World};
use squall_referee::invariants::{daemon_nodes, owners};
use squall_referee::verdict::{self, Evidence, Outcome, Reason, Review};
use squall_server::{direct, lean};
use tokio_util::sync::CancellationToken;

use super::arm_state::TimeLimitExceeded;
use super::arms::{Arms, with_timeout};
use super::leaders::LeaderRecorder;
use super::options::{Backend, FAST_TIMING_DIVISOR, RunOptions};
use super::program_logs::ProgramLog;
use super::record::Record;
use super::state::{Observer, Runner};
use super::{blind_spots, cpu, differences, leaders, simulation, stuck, zombies};
use crate::scenario::{Arm, Scenario, Step};

/// The directory of the cluster, within that of the run.
pub const CLUSTER_DIRECTORY: &str = "cluster";

/// Runs a scenario on its own cluster and judges the run. An error means that the scenario could not be run; the record
/// says whether it passed.
///
/// The future is boxed so that it is compiled here, and not again in each crate that awaits it.
pub fn run<'a>(
    scenario: &'a Scenario,
    options: &'a RunOptions,
    observer: Observer,
) -> LocalBoxFuture<'a, anyhow::Result<Record>> {
    match options.backend {
        Backend::Processes => Box::pin(async move {
            let _pod_files =
                scenario.needs_processes().map(|_| squall_cluster::PodFiles::of(&options.dir.join(CLUSTER_DIRECTORY)));
            let run = StartedRun::start(scenario, options, observer).await?;
            run.finish(scenario, options).await.map(Record::with_history_hash)
        }),
        Backend::Simulation => Box::pin(simulation::run(scenario, options, observer)),
    }
}

/// A run whose cluster is ready and is being recorded. In the simulator, that cluster is simulated.
pub struct StartedRun {
    started: Instant,
    ready_seconds: f64,
    runner: Arc<Runner>,
    arms: Arms,
    recorder: Recorder,
    checkers: Checkers,
    leaders: LeaderRecorder,
}

impl StartedRun {
    /// Starts the cluster of a scenario from this process.
    pub async fn start(scenario: &Scenario, options: &RunOptions, observer: Observer) -> anyhow::Result<Self> {
        let started = Instant::now();
        let (cluster, client) = start_cluster(scenario, options).await?;
        let ready_seconds = started.elapsed().as_secs_f64();
        let recorder = Recorder::start(client.clone()).await?;
        let checkers = Checkers::new(scenario.cluster.checkers, scenario.cluster.read_clients());
        let acknowledged = checkers.acknowledged();
        let runner = Runner::new(cluster, &client, &recorder, scenario, options, acknowledged, observer);
        let runner = Arc::new(runner);
        let leaders = leaders::start(runner.clone(), scenario.cluster.apiservers);
        Ok(Self { started, ready_seconds, arms: Arms::new(runner.clone()), runner, recorder, checkers, leaders })
    }

    /// Runs the steps of a scenario that is the beginning of the whole one.
    pub async fn run_steps(&mut self, scenario: &Scenario) -> anyhow::Result<()> {
        self.arms.run_steps(scenario).await
    }

    /// Runs the remaining steps, and judges the run. The record has no history hash yet.
    pub async fn finish(self, scenario: &Scenario, options: &RunOptions) -> anyhow::Result<Record> {
        let (started, ready_seconds, runner) = (self.started, self.ready_seconds, self.runner.clone());
        let mut observed = observe(self, scenario, options).await?;
        let (notes, faults) = runner.take_records();
        let unexpected_exit = runner.cluster.lock().await.first_failure();
        let (mut verdict, history) = verdict::compute_verdict(Evidence {
            arms: &mut observed.arms,
            faults: &faults,
            faults_may_miss: scenario.faults_may_miss,
            is_settled: true,
            is_fenced: scenario.cluster.recovery == Recovery::Squall,
            agreed: observed.agreed,
            checked: observed.checked,
            recorded: observed.recorded.map(|(revisions, history)| Review::of(revisions, history)),
            zombies: observed.zombies,
            unexpected_exit,
            terms: &observed.terms,
            cpu: &observed.cpu,
        });
        verdict.add_reasons(stuck::reasons(scenario, &observed.arms, &verdict.unfinished));
        let blind_spots = blind_spots::touched(scenario, &observed.arms, &faults, &history);
        let doubt = |text: &String| Reason { outcome: Outcome::Inconclusive, text: text.clone() };
        verdict.add_reasons(blind_spots.iter().map(doubt).collect());
        Ok(Record {
            timelines: BTreeMap::new(),
            journal: None,
            writes: std::mem::take(&mut runner.writes.lock()),
            differences: [differences::touched(&history, &faults, scenario.cluster.recovery), blind_spots].concat(),
            application: runner.application.get().cloned(),
            client: runner.client_record.lock().take(),
            scenario: scenario.name.clone(),
            title: scenario.title.clone(),
            explain: scenario.explain.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            timing: options.timing.as_str().to_owned(),
            mutant: options.mutant.clone(),
            backend: options.backend,
            seed: (options.backend == Backend::Simulation).then_some(options.seed),
            history_hash: String::new(),
            ready_seconds,
            seconds: started.elapsed().as_secs_f64(),
            duration: runner.now(),
            verdict,
            arms: observed.arms,
            faults,
            terms: observed.terms,
            notes,
            logs: ProgramLog::read(&options.dir.join(CLUSTER_DIRECTORY), runner.now()),
            history,
        })
    }
}

/// The observations of a run.
struct Observations {
    arms: Vec<ArmRecord>,
    terms: Vec<LeaderTerm>,
    cpu: Vec<CpuSample>,
    agreed: Result<(u64, u64), Problem>,
    checked: Result<CheckerResults, Problem>,
    recorded: Result<(RangeInclusive<u64>, History), String>,
    zombies: Vec<String>,
}

/// Runs the arms together with the checkers, which are clients that test the store's consistency. Then collects the
/// observations and the final state.
async fn observe(run: StartedRun, scenario: &Scenario, options: &RunOptions) -> anyhow::Result<Observations> {
    let StartedRun { runner, arms, mut recorder, checkers, leaders, .. } = run;
    // Computation takes no virtual time, so a busy machine cannot affect a simulation.
    let mut meter = (options.backend == Backend::Processes).then(|| cpu::measure(runner.clone()));
    let arms_done = CancellationToken::new();
    let arms = async {
        let arms = arms.finish(scenario, &options.cancel).await;
        arms_done.cancel();
        arms
    };
    let (arms, requests_result) = tokio::join!(arms, checkers.run(&runner.client, arms_done.clone()));
    let arms = match (meter.take_if(|_| arms.is_err()), arms) {
        (Some(meter), Err(error)) => return Err(cpu::explain(error, &meter.finish().await)),
        (_, arms) => arms?,
    };
    options.cancel.run_until_cancelled(stuck::wait_for_rollouts(&runner.state_reader, scenario, &arms)).await;
    wait_for_cleanup(&runner.state_reader, scenario.settle).await;
    let agreed = wait_for_agreement(&runner.client, scenario.settle).await;
    let checked = match requests_result {
        Ok(()) => checkers.verify(&runner.client).await,
        Err(error) => Err(error),
    };
    // A cluster without nodes has no pods, so there is no history to check.
    let recorded = match scenario.cluster.nodes {
        0 => Ok((0..=0, History::default())),
        _ => recorder.finish().await,
    };
    let (terms, samples) = leaders.finish().await;
    let cpu = match meter {
        Some(meter) => meter.finish().await,
        None => Vec::new(),
    };
    let time_divisor = if options.timing == TimingProfile::Fast { FAST_TIMING_DIVISOR } else { 1 };
    let recorded =
        recorded.map(|(range, history)| (range, History { time_divisor, revision_samples: samples, ..history }));
    let zombies = match &recorded {
        Ok((_, history)) => zombies::find(history, &recorder.latest()).await,
        Err(_) => Vec::new(),
    };
    Ok(Observations {
        arms,
        terms,
        cpu,
        agreed,
        // An error here means that the check did not finish. A lost write is reported as a violation in
        // `CheckerResults` instead.
        checked: checked.map_err(|error| Problem::timeout(format!("{error:#}"), WAIT_TIMEOUT)),
        recorded: recorded.map_err(|error| format!("{error:#}")),
        zombies,
    })
}

/// Waits until all apiservers have the same state, and returns its revision and hash.
async fn wait_for_agreement(client: &Client, limit: Duration) -> Result<(u64, u64), Problem> {
    let error = match with_timeout(limit, wait_for("all members to agree", || agreement::check_agreement(client))).await
    {
        Ok(members) => return Ok(members.first().map_or((0, 0), |member| (member.revision, member.state_hash))),
        Err(error) => format!("{error:#}"),
    };
    // An apiserver that is behind may just be slow, but different states at the same revision are always a bug.
    match agreement::compare(client).await {
        Ok(Comparison::Different { .. }) => Err(Problem::definite(error)),
        Ok(Comparison::Same { .. }) | Err(_) => Err(Problem::timeout(error, limit)),
    }
}

/// Starts a cluster for a scenario and waits until it is ready.
pub(super) async fn start_cluster(scenario: &Scenario, run_options: &RunOptions) -> anyhow::Result<(Cluster, Client)> {
    let config = &scenario.cluster;
    ensure!(
        !config.links || scenario.arms.len() <= CLIENTS,
        "a scenario with links can have at most {CLIENTS} arms, because each arm needs its own client"
    );
    if config.lean {
        lean::enable();
        direct::allow_on_healthy_links();
    }
    if !scenario.needs_real_connections() {
        direct::allow();
    }
    let options = Options {
        apiservers: config.apiservers,
        controller_managers: config.controller_managers,
        nodes: config.nodes,
        // Any fault but a kill needs a separate process for each node.
        crowd: lean::is_without_network_faults() && config.nodes > 0 && !scenario.changes_nodes(),
        timing: run_options.timing,
        images: scenario.catalog(&run_options.dir)?,
        links: config.links,
        retry_backends: config.retry_backends,
        late_services: config.late_services,
        losses: true,
        mutant: run_options.mutant.clone(),
        process_images: run_options.process_images,
        program_folder: run_options.program_directory.clone(),
        ..Options::default()
    };
    let mut cluster = Cluster::create(&run_options.dir.join(CLUSTER_DIRECTORY), options, Lifetime::Attached)?;
    let has_programs = scenario.arms.iter().flat_map(Arm::all_steps).any(|step| matches!(step, Step::Run(_)));
    if has_programs && run_options.backend == Backend::Processes && run_options.client.access.sandbox.isolates_network()
    {
        // In a step, this error would count as a failure of the scenario.
        cluster.check_network_isolation()?;
    }
    cluster.set_recovery(config.recovery)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    let started = Instant::now();
    let before = (run_options.backend == Backend::Processes).then(|| cpu::Reading::take(&cluster, Duration::ZERO));
    if let Err(error) = wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await {
        let (text, waited) = (format!("waiting for the cluster: {error:#}"), started.elapsed());
        ensure!(waited >= WAIT_TIMEOUT, text);
        let sample = before.map(|before| cpu::Reading::take(&cluster, waited).since(&before));
        return Err(cpu::explain(TimeLimitExceeded { text, limit: WAIT_TIMEOUT }.into(), sample.as_slice()));
    }
    Ok((cluster, client))
}

/// Waits until orphaned objects are garbage collected and each node has its DaemonSet pods. A timeout is not an error
/// here, because the invariant checks report whatever is still wrong.
async fn wait_for_cleanup(reader: &StateReader, limit: Duration) {
    let changes = reader.subscribe(|update| !matches!(update.object, Subject::Event(_)));
    let is_clean = |world: &World| owners::orphans(world).is_empty() && daemon_nodes::missing(world).is_empty();
    let all_clean = async {
        while !reader.with_state(is_clean) {
            changes.changed().await;
        }
    };
    drop(tokio::time::timeout(limit, all_clean).await);
}

//! Drives a run from start to finish: starts the cluster and the observers, runs the arms, and reaches a verdict.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use futures_util::future::{LocalBoxFuture, join_all};
use squall_api::core::v1::Namespace;
use squall_checkers::agreement::{self, Comparison};
use squall_checkers::{Checkers, Recorder, Witness};
use squall_client::{Api, Client, PATIENCE, Reason, wait_for};
use squall_cluster::{CLIENTS, Cluster, Lifetime, Options, ProcessImages, TimingProfile, wait_until_ready};
use squall_referee::evidence::{ArmRecord, Checked, Lane, Problem, ProcessorTime};
use squall_referee::history::{History, World};
use squall_referee::invariants::{daemon_nodes, owners};
use squall_referee::verdict::{self, Evidence};
use tokio_util::sync::CancellationToken;

use super::arm::ArmStage;
use super::faults::Order;
use super::losses::ProgramLog;
use super::record::Record;
use super::shared::{OutOfTime, Users};
use super::state::{Audience, Stage};
use super::{aftermath, lanes, processor};
use crate::scenario::{Arm, Scenario};

/// The factor by which `fast` timing shortens durations.
const FAST: u32 = 10;

/// The options of a scenario run.
#[derive(Debug, Clone)]
pub struct RunOptions {
    /// The timing profile.
    pub timing: TimingProfile,
    /// The mutant to enable.
    pub mutant: Option<String>,
    /// The directory for the cluster and the scenario's files.
    pub folder: PathBuf,
    /// When cancelled, ends the arms as if their steps had finished.
    pub enough: CancellationToken,
    /// How pods run real programs.
    pub process_images: ProcessImages,
    /// The base directory for relative paths of real programs, or `None` for the working directory.
    pub program_directory: Option<PathBuf>,
}

impl RunOptions {
    /// Returns the options for running a scenario to completion in `dir`.
    #[must_use]
    pub fn to_the_end(timing: TimingProfile, mutant: Option<String>, folder: PathBuf) -> Self {
        Self {
            timing,
            mutant,
            folder,
            enough: CancellationToken::new(),
            process_images: ProcessImages::default(),
            program_directory: None,
        }
    }
}

/// Runs a scenario on its own cluster and judges the run. An error means that the scenario could not be run; the record
/// says whether it passed.
///
/// The future is boxed so that it is compiled here, and not again in each crate that awaits it.
pub fn play<'a>(
    scenario: &'a Scenario,
    options: &'a RunOptions,
    audience: Audience,
) -> LocalBoxFuture<'a, anyhow::Result<Record>> {
    Box::pin(recorded(scenario, options, audience))
}

async fn recorded(scenario: &Scenario, options: &RunOptions, audience: Audience) -> anyhow::Result<Record> {
    let began = Instant::now();
    let (cluster, client) = start_cluster(scenario, options).await?;
    let ready_seconds = began.elapsed().as_secs_f64();
    let recorder = Recorder::start(client.clone()).await?;
    let checkers = Checkers::new(scenario.cluster.checkers, scenario.cluster.others());
    let acknowledged = checkers.acknowledged();
    let stage = Arc::new(Stage::new(cluster, &client, &recorder, scenario, acknowledged, audience));
    let mut seen = observe(scenario, options, &stage, (checkers, recorder)).await?;
    let (notes, faults) = stage.taken();
    let ended = stage.cluster.lock().await.first_failure();
    let (verdict, history) = verdict::reach(Evidence {
        arms: &mut seen.arms,
        faults: &faults,
        faults_may_miss: scenario.faults_may_miss,
        agreed: seen.agreed,
        checked: seen.checked,
        recorded: seen.recorded,
        zombies: seen.zombies,
        ended,
        lanes: &seen.lanes,
        processor: &seen.processor,
    });
    Ok(Record {
        journal: None,
        scenario: scenario.name.clone(),
        title: scenario.title.clone(),
        explain: scenario.explain.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        timing: options.timing.as_str().to_owned(),
        mutant: options.mutant.clone(),
        ready_seconds,
        seconds: began.elapsed().as_secs_f64(),
        played: stage.now(),
        verdict,
        arms: seen.arms,
        faults,
        lanes: seen.lanes,
        notes,
        logs: ProgramLog::read(&options.folder.join("cluster"), stage.now()),
        history,
    })
}

/// The observations of a run.
struct Observed {
    arms: Vec<ArmRecord>,
    lanes: Vec<Lane>,
    processor: Vec<ProcessorTime>,
    agreed: Result<(u64, u64), Problem>,
    checked: Result<Checked, Problem>,
    recorded: Result<(RangeInclusive<u64>, History), String>,
    zombies: Vec<String>,
}

/// Runs the arms and the checkers, and collects the observations and the final state.
async fn observe(
    scenario: &Scenario,
    options: &RunOptions,
    stage: &Arc<Stage>,
    (checkers, mut recorder): (Checkers, Recorder),
) -> anyhow::Result<Observed> {
    let (lanes, meter) = (lanes::watch(stage.clone()), processor::measure(stage.clone()));
    let are_done = CancellationToken::new();
    let arms = async {
        let arms = run_arms(scenario, stage, options.enough.clone()).await;
        are_done.cancel();
        arms
    };
    let (arms, asked) = tokio::join!(arms, checkers.ask_at_most(&stage.client, are_done.clone()));
    let arms = arms?;
    tidied(&stage.witness, scenario.settle).await;
    let agreed = agreed(&stage.client, scenario.settle).await;
    let checked = match asked {
        Ok(()) => checkers.judge(&stage.client).await,
        Err(error) => Err(error),
    };
    // Without nodes there is no rollout to judge.
    let recorded = match scenario.cluster.nodes {
        0 => Ok((0..=0, History::default())),
        _ => recorder.finish().await,
    };
    let ((lanes, seen_at), processor) = (lanes.end().await, meter.end().await);
    let seconds_divided_by = if options.timing == TimingProfile::Fast { FAST } else { 1 };
    let recorded = recorded.map(|(range, history)| (range, History { seconds_divided_by, seen_at, ..history }));
    let zombies = match &recorded {
        Ok((_, history)) => aftermath::zombies(history, &recorder.latest()).await,
        Err(_) => Vec::new(),
    };
    Ok(Observed {
        arms,
        lanes,
        processor,
        agreed,
        // An error here means that the check did not finish. A lost write is reported as a violation in `Checked`
        // instead.
        checked: checked.map_err(|error| Problem::late(format!("{error:#}"), PATIENCE)),
        recorded: recorded.map_err(|error| format!("{error:#}")),
        zombies,
    })
}

/// Waits until all apiservers have the same state, and returns its revision and hash.
async fn agreed(client: &Client, limit: Duration) -> Result<(u64, u64), Problem> {
    let error = match within(limit, wait_for("all members to agree", || agreement::agreed(client))).await {
        Ok(members) => return Ok(members.first().map_or((0, 0), |member| (member.revision, member.state_hash))),
        Err(error) => format!("{error:#}"),
    };
    // A member that is behind may just be slow, but different states at the same revision are always a bug.
    match agreement::compare(client).await {
        Ok(Comparison::Different { .. }) => Err(Problem::real(error)),
        Ok(Comparison::Same { .. }) | Err(_) => Err(Problem::late(error, limit)),
    }
}

/// Starts a cluster for a scenario and waits until it is ready.
async fn start_cluster(scenario: &Scenario, run: &RunOptions) -> anyhow::Result<(Cluster, Client)> {
    let shape = &scenario.cluster;
    ensure!(
        !shape.links || scenario.arms.len() <= CLIENTS,
        "a scenario with links can have at most {CLIENTS} arms, because each arm needs its own client"
    );
    let options = Options {
        apiservers: shape.apiservers,
        controller_managers: shape.controller_managers,
        nodes: shape.nodes,
        // Faults need a separate process for each node.
        crowd: false,
        timing: run.timing,
        images: scenario.catalogue(&run.folder)?,
        links: shape.links,
        retry_backends: shape.retry_backends,
        late_services: shape.late_services,
        losses: true,
        mutant: run.mutant.clone(),
        process_images: run.process_images,
        program_folder: run.program_directory.clone(),
        ..Options::default()
    };
    let mut cluster = Cluster::create(&run.folder.join("cluster"), options, Lifetime::Attached)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    wait_until_ready(&mut cluster, &client, PATIENCE).await.context("waiting for the cluster")?;
    Ok((cluster, client))
}

/// Runs all steps of all arms, heals all faults, and checks the expectations.
async fn run_arms(
    scenario: &Scenario,
    stage: &Arc<Stage>,
    enough: CancellationToken,
) -> anyhow::Result<Vec<ArmRecord>> {
    let mut arms = Vec::new();
    stage.take_clients(scenario.arms.len());
    create_namespaces(&stage.client, &scenario.arms).await?;
    for (slot, arm) in scenario.arms.iter().enumerate() {
        arms.push(ArmStage::enter(stage.clone(), arm.clone(), slot));
    }
    let all = async {
        let steps = join_all(arms.iter_mut().map(ArmStage::run));
        match enough.run_until_cancelled(steps).await {
            Some(ended) => ended.into_iter().collect::<anyhow::Result<()>>(),
            None => Ok(()),
        }
    };
    let ended = within(scenario.limit, all).await;
    // Heal every fault, whatever the result of the steps. A fault with a fixed duration runs to its end unless the run
    // timed out.
    let order = if ended.is_err() { Order::Heal } else { Order::Over };
    arms.iter().for_each(|arm| arm.order(order));
    join_all(arms.iter_mut().map(ArmStage::healed)).await.into_iter().collect::<anyhow::Result<()>>()?;
    if let Err(error) = ended {
        for arm in &mut arms {
            arm.stopped_by(&error);
        }
    }
    join_all(arms.iter().map(|arm| arm.quiet(scenario.settle))).await;
    let users = if arms.iter().any(ArmStage::is_at_work) { Users::Act } else { Users::AreDone };
    let expected = join_all(arms.iter().map(|arm| arm.expectations(users))).await;
    let finished = arms.into_iter().zip(expected).map(|(arm, expected)| arm.finish(expected));
    Ok(join_all(finished).await)
}

/// Creates the namespaces of all arms, unless they exist.
async fn create_namespaces(client: &Client, arms: &[Arm]) -> anyhow::Result<()> {
    let names: BTreeSet<&str> = arms.iter().map(Arm::namespace).collect();
    for name in names {
        let mut namespace = Namespace::default();
        name.clone_into(&mut namespace.metadata.name);
        match Api::new(client.clone(), "").create(namespace).await {
            Err(error) if !error.is(Reason::AlreadyExists) => return Err(error).context("creating a namespace"),
            _ => {}
        }
    }
    Ok(())
}

/// Waits until orphaned objects are garbage collected and each node has its DaemonSet pods. The referee reports
/// anything that remains.
async fn tidied(witness: &Witness, limit: Duration) {
    let mut news = witness.news();
    let is_tidy = |world: &World| owners::orphans(world).is_empty() && daemon_nodes::missing(world).is_empty();
    let all_tidy = async {
        loop {
            news.borrow_and_update();
            if witness.look(is_tidy) || news.changed().await.is_err() {
                return;
            }
        }
    };
    drop(tokio::time::timeout(limit, all_tidy).await);
}

async fn within<T, E: Into<anyhow::Error>>(
    limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T> {
    match tokio::time::timeout(limit, work).await {
        Ok(result) => result.map_err(Into::into),
        Err(_) => Err(OutOfTime { text: format!("timed out after {limit:?}"), limit }.into()),
    }
}

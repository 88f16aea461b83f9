//! One run: starts a cluster, runs clients while faults are injected, and checks every response.

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use futures_util::future::{join, join_all};
use squall_api::Kind;
use squall_checkers::agreement;
use squall_checkers::clients::{self, KEYS_PER_WRITER, ReadClients};
use squall_checkers::definitions::{CrdStats, churn_crd};
use squall_checkers::ledger::Ledger;
use squall_client::{ResourceRef, wait_for};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use turmoil::Builder;

use crate::cluster::{self, Machine};
use crate::faults::{Fault, Faults};
use crate::network;

/// The minimum and the maximum latency of a message between machines.
const LATENCY: (Duration, Duration) = (Duration::from_micros(200), Duration::from_millis(8));
/// The step of the simulation.
const TICK: Duration = Duration::from_millis(2);
/// The start time of every simulation: 2026-01-01.
const EPOCH: Duration = Duration::from_secs(1_767_225_600);
/// The limit of simulated time.
const MAX_SIMULATED_TIME: Duration = Duration::from_secs(300);
/// The maximum number of connection attempts per second across all machines. A higher rate counts as a reconnect storm.
/// For comparison, the two highest rates among the first 200 seeds are 88 and 80 per second.
const MAX_CONNECTS_PER_SECOND: u64 = 160;
/// How long the clients continue after all faults are healed.
const POST_HEAL_DURATION: Duration = Duration::from_millis(1_500);
const READ_CLIENTS: ReadClients = ReadClients { readers: 2, watchers: 3 };

/// The parameters of a run.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The seed of all randomness.
    pub seed: u64,
    /// The number of faults.
    pub faults: u64,
    /// The kinds of faults; never empty.
    pub kinds: Vec<Fault>,
    /// The number of clients that write.
    pub writers: usize,
    /// Whether to use disks that often acknowledge a sync without performing it. See [`crate::disk`].
    pub lying_disks: bool,
}

/// The state that all members agree on at the end of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct AgreedState {
    revision: u64,
    hash: u64,
}

/// The result of a run. Two runs of the same plan have the same report.
pub struct Report {
    plan: Plan,
    acknowledged: u64,
    unknown: u64,
    reads: u64,
    watched: u64,
    faults: Vec<(Fault, u64)>,
    elapsed: Duration,
    state: AgreedState,
    /// Counts of the operations on a CRD that is changed during the run.
    crd_stats: CrdStats,
    /// The consistency violations that were found. Empty if all checks passed.
    pub violations: Vec<String>,
}

/// The phase of the clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The clients create their keys.
    Preparing,
    /// The clients send requests.
    Running,
}

/// Runs a plan. An error means that the run did not finish.
pub fn run(plan: Plan) -> anyhow::Result<Report> {
    let mut sim = Builder::new()
        .rng_seed(plan.seed)
        .epoch(SystemTime::UNIX_EPOCH + EPOCH)
        .simulation_duration(MAX_SIMULATED_TIME)
        .tick_duration(TICK)
        .min_message_latency(LATENCY.0)
        .max_message_latency(LATENCY.1)
        .tcp_capacity(1 << 16)
        .build();
    let machines = cluster::start(&mut sim, plan.lying_disks);
    let urls = machines.iter().map(Machine::url).collect();
    let ledger = Rc::new(RefCell::new(Ledger::new(plan.writers * KEYS_PER_WRITER)));
    let phase = Rc::new(RefCell::new(Phase::Preparing));
    let stop = CancellationToken::new();
    let state = Rc::new(RefCell::new(AgreedState::default()));
    // In runs with an even seed, a client also creates, changes and deletes a CRD.
    let crd_stats = Rc::new(RefCell::new(CrdStats::default()));
    let crd_churn = plan.seed.is_multiple_of(2).then(|| crd_stats.clone());
    let workload =
        run_clients(urls, plan.writers, ledger.clone(), phase.clone(), stop.clone(), state.clone(), crd_churn);
    sim.client("clients", async { workload.await.map_err(Into::into) });

    let mut faults = None;
    let mut healed_at = None;
    while !sim.step().map_err(|error| anyhow::anyhow!("{error}"))? {
        if *phase.borrow() == Phase::Preparing {
            continue;
        }
        let now = sim.elapsed();
        let faults = faults.get_or_insert_with(|| Faults::new(plan.kinds.clone(), plan.faults, now));
        faults.step(&mut sim, &machines);
        if !faults.is_over(&mut sim, &machines) {
            continue;
        }
        let (since, acknowledged) = *healed_at.get_or_insert_with(|| (now, ledger.borrow().acknowledged()));
        // After all faults, the clients must make progress.
        if now >= since + POST_HEAL_DURATION && ledger.borrow().acknowledged() > acknowledged {
            stop.cancel();
        }
    }
    let mut ledger = ledger.borrow_mut();
    ledger.check_watches();
    if let Some(storm) = reconnect_storm(sim.elapsed()) {
        ledger.record_violation(storm);
    }
    Ok(Report {
        plan,
        acknowledged: ledger.acknowledged(),
        unknown: ledger.unknown,
        reads: ledger.reads,
        watched: ledger.watched(),
        faults: faults.map(|faults| faults.injected.into_iter().collect()).unwrap_or_default(),
        elapsed: sim.elapsed(),
        state: *state.borrow(),
        crd_stats: *crd_stats.borrow(),
        violations: std::mem::take(&mut ledger.violations),
    })
}

/// Returns a violation if unreachable members caused a reconnect storm.
fn reconnect_storm(elapsed: Duration) -> Option<String> {
    let max = MAX_CONNECTS_PER_SECOND * (elapsed.as_secs() + 1);
    let attempts = network::attempts();
    (attempts > max)
        .then(|| format!("{attempts} connection attempts in {elapsed:?}: more than {max} is a reconnect storm"))
}

/// Runs the clients: creates their keys, runs the workload, and finally reads every key back.
async fn run_clients(
    urls: Vec<String>,
    writers: usize,
    ledger: Rc<RefCell<Ledger>>,
    phase: Rc<RefCell<Phase>>,
    stop: CancellationToken,
    state: Rc<RefCell<AgreedState>>,
    crd_churn: Option<Rc<RefCell<CrdStats>>>,
) -> anyhow::Result<()> {
    let client = cluster::client(&urls)?;
    let namespace = ResourceRef::object(Kind::Namespace, "", "default");
    wait_for("the first objects", || client.get(&namespace, "")).await?;
    let writers: Vec<_> = clients::writers(&client, writers).collect();
    join_all(writers.iter().map(|writer| writer.prepare(&ledger))).await.into_iter().collect::<Result<(), _>>()?;
    phase.replace(Phase::Running);
    let workload = clients::run(&client, writers, READ_CLIENTS, &ledger, stop.clone());
    match crd_churn {
        Some(kind) => {
            let ((), used) = join(workload, churn_crd(&client, &ledger, stop)).await;
            kind.replace(used);
        }
        None => workload.await,
    }
    let members = wait_for("all members to agree", || agreement::check_agreement(&client)).await?;
    if let Some(member) = members.first() {
        state.replace(AgreedState { revision: member.revision, hash: member.state_hash });
    }
    clients::read_back(&client, &ledger).await
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Plan { seed, .. } = self.plan;
        for violation in &self.violations {
            writeln!(f, "seed {seed}: {violation}")?;
        }
        let AgreedState { revision, hash } = self.state;
        write!(
            f,
            "seed {seed}: {} writes, {} unknown, {} reads, {} events in {:.3} s; {:?}; {:?}; revision {revision}, \
             hash {hash:016x}: {}",
            self.acknowledged,
            self.unknown,
            self.reads,
            self.watched,
            self.elapsed.as_secs_f64(),
            self.faults,
            self.crd_stats,
            if self.violations.is_empty() { "all held" } else { "FAILED" }
        )
    }
}

/// Shows the simulation's time in log lines.
pub struct VirtualTime;

impl FormatTime for VirtualTime {
    fn format_time(&self, w: &mut Writer<'_>) -> fmt::Result {
        write!(w, "{:.6}", turmoil::sim_elapsed().unwrap_or_default().as_secs_f64())
    }
}

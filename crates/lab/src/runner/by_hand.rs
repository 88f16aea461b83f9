//! Judges a cluster that a user has operated and broken by hand, from its journals, its ledger of faults and its final state.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::ensure;
use squall_checkers::agreement::{Comparison, compare_members};
use squall_checkers::journal_files::{self, Coverage, Visitor};
use squall_cluster::{Cluster, MULTI_NODE, ProcessState, Recovery, Role, TimingProfile, own_name};
use squall_collections::Order;
use squall_referee::evidence::{ArmRecord, CheckerResults, LeaderTerm};
use squall_referee::history::{Author, Change, ChangeType, History, Subject, World};
use squall_referee::invariants::min_ready;
use squall_referee::judge::Judge;
use squall_referee::verdict::{DipFinder, Evidence, Outcome, Reason, Review, ServiceLosses, compute_verdict};

use super::differences::Differences;
use super::leaders::observe_controllers;
use super::options::{Backend, FAST_TIMING_DIVISOR};
use super::record::Record;
use super::timeline::TimelineBuilder;
use crate::faults::ledger::{Log, active_faults};

/// A cluster has settled once it has run for this long without a fault and without a change.
const QUIET_TIME: Duration = Duration::from_secs(3);
/// A restored cluster starts with pods that only look ready. Their restart within this time is no loss.
const RESTORE_TIME: Duration = Duration::from_secs(5);
/// How long an apiserver may take to catch up, and to respond.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const EXPLANATION: &str = "The referee has checked every write in the journal. The journal does not show requests to \
    Services, the responses that clients got, or who led Raft.";

/// Returns the record of everything that has happened in a cluster. Each namespace with pods becomes an arm.
pub async fn judge(cluster: &Cluster) -> anyhow::Result<Record> {
    let options = cluster.options();
    ensure!(options.journal, "this cluster keeps no journal; create one without --no-journal");
    // This ends the entries of faults that are over.
    active_faults(cluster).await;
    let agreed = final_agreement(cluster).await;
    let apiservers = cluster.members().into_iter().filter(|member| member.role == Role::Apiserver);
    let directories = apiservers.map(|member| cluster.dir().join(format!("data/{member}/journal")));
    let directories: Vec<_> = directories.filter(|directory| directory.exists()).collect();
    let time_divisor = if options.timing == TimingProfile::Fast { FAST_TIMING_DIVISOR } else { 1 };
    let (reader, Coverage { revisions, start_ms, duration, is_ordered }) =
        journal_files::read(&directories, |start| Reader::new(start, time_divisor))?;
    let Reader { judge, dips, differences, mut terms, timelines, with_pods, last_change, losses, deletions, .. } =
        reader;
    let (mut judgement, end) = judge.finish(revisions);
    judgement.violations.retain(|violation| is_ordered || violation.invariant != min_ready::RULE.name);

    let log = Log::read(cluster.dir())?;
    let mut faults: Vec<_> = log.entries.values().filter_map(|entry| entry.record(start_ms)).collect();
    faults.retain(|fault| !fault.to.is_zero());
    faults.order_by_key(|fault| fault.from);
    let last_changes = last_change.into_iter().chain(faults.iter().map(|fault| fault.to));
    let is_settled = last_changes.max().is_some_and(|last| duration.saturating_sub(last) >= QUIET_TIME);
    // Without a quorum, the journal ends before the last faults do.
    let times = faults.iter().flat_map(|fault| [fault.from, fault.to]).filter(|time| *time != Duration::MAX);
    let duration = times.fold(duration, Duration::max);
    faults.iter_mut().for_each(|fault| fault.to = fault.to.min(duration));

    let mut arms = Vec::from_iter(with_pods.into_iter().map(|name| ArmRecord { name, ..ArmRecord::default() }));
    terms.last_mut().into_iter().for_each(|term| term.to = duration);
    let history = History { start: end.clone(), ..History::default() };
    let losses = losses.unwrap_or_else(|| ServiceLosses::new(&end));
    let mut reasons = losses.reasons(&end, &faults, &dead_nodes(cluster, &end));
    reasons.extend(agreed.clone().err().into_iter().chain(unmanaged(cluster)));
    reasons.extend(
        (log.damaged_lines > 0)
            .then(|| inconclusive(format!("{} has lines that cannot be read", Log::path(cluster.dir()).display()))),
    );
    let (mut verdict, history) = compute_verdict(Evidence {
        arms: &mut arms,
        faults: &faults,
        faults_may_miss: true,
        is_settled,
        is_fenced: cluster.recovery() == Recovery::Squall,
        agreed: Ok(agreed.clone().unwrap_or_default()),
        checked: Ok(CheckerResults::default()),
        recorded: Ok(Review { judgement, dips, end, history }),
        zombies: Vec::new(),
        unexpected_exit: None,
        terms: &terms,
        cpu: &[],
    });
    verdict.agreed.take_if(|_| agreed.is_err());
    // Waiting does not help a workload whose pods are under a fault.
    let is_held = |namespace: &str| log.open().iter().any(|entry| entry.harm.aims_at(namespace, None));
    reasons.extend(verdict.unfinished.iter().map(|rollout| match Reason::from(rollout) {
        reason if is_held(&rollout.namespace) => Reason { outcome: Outcome::Degraded, ..reason },
        reason => reason,
    }));
    verdict.add_reasons(reasons);
    for dip in &mut verdict.dips {
        let namespace = dip.workload.split('/').next().unwrap_or_default();
        if let Some(deletion) = deletions.get(&(dip.from, namespace.to_owned())) {
            dip.attributed_to.clone_from(deletion);
        }
    }
    Ok(Record {
        scenario: "journal".to_owned(),
        title: format!("The history of the cluster in {}", cluster.dir().display()),
        explain: EXPLANATION.to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        timing: options.timing.as_str().to_owned(),
        mutant: options.mutant.clone(),
        backend: Backend::Processes,
        seed: None,
        history_hash: String::new(),
        ready_seconds: 0.0,
        seconds: duration.as_secs_f64(),
        duration,
        verdict,
        differences: differences.finish(&faults, cluster.recovery()),
        arms,
        faults,
        terms,
        notes: Vec::new(),
        writes: Vec::new(),
        logs: Vec::new(),
        journal: directories.into_iter().next(),
        history,
        timelines: timelines.into_iter().map(|(namespace, builder)| (namespace, builder.finish())).collect(),
        application: None,
        client: None,
    }
    .with_history_hash())
}

/// Returns the revision and the hash of the current state, which the apiservers that run must share.
async fn final_agreement(cluster: &Cluster) -> Result<(u64, u64), Reason> {
    let unknown = |cause: String| inconclusive(format!("the final state cannot be confirmed: {cause}"));
    let mut running = cluster.members();
    running.retain(|member| member.role == Role::Apiserver && cluster.state(*member).0 == ProcessState::Running);
    if running.is_empty() {
        return Err(unknown(format!(
            "no apiserver is running; run \"{} fault heal --all\", and judge again",
            own_name()
        )));
    }
    let client = cluster.client().map_err(|error| unknown(format!("{error:#}")))?.with_deadline(STATUS_TIMEOUT);
    let urls: Vec<String> = running.iter().map(|member| cluster.apiserver_url(member.index)).collect();
    match compare_members(&client, &urls, CATCH_UP_TIMEOUT).await.map_err(unknown)? {
        Comparison::Same { revision, hash, .. } => Ok((revision, hash)),
        Comparison::Different { revision, hashes } => Err(Reason {
            outcome: Outcome::Fail,
            text: format!("the apiservers disagree at revision {revision}: {hashes:x?}"),
        }),
    }
}

/// Returns a reason if the statuses in the store may be outdated, because no controller-manager runs.
fn unmanaged(cluster: &Cluster) -> Option<Reason> {
    let mut managers = cluster.members().into_iter().filter(|member| member.role == Role::ControllerManager).peekable();
    (managers.peek().is_some() && managers.all(|member| cluster.state(member).0 != ProcessState::Running))
        .then(|| inconclusive("no controller-manager is running, so the statuses may be outdated".to_owned()))
}

/// Returns the nodes whose containers are stopped or frozen, in a cluster that has not been stopped.
fn dead_nodes(cluster: &Cluster, end: &World) -> BTreeSet<String> {
    let is_running = |member| cluster.state(member).0 == ProcessState::Running;
    let is_stopped = !cluster.members().into_iter().any(is_running);
    let is_shared_dead = cluster.members().contains(&MULTI_NODE) && !is_running(MULTI_NODE);
    let with_pods: BTreeSet<&String> = end.active_pods().map(|pod| &pod.spec.node_name).collect();
    let is_dead = |node: &&String| {
        let mut runtime = cluster.named(node).into_iter().flatten().filter(|member| member.role == Role::Runtime);
        !is_stopped && (is_shared_dead || runtime.any(|member| !is_running(member)))
    };
    with_pods.into_iter().filter(is_dead).cloned().collect()
}

const fn inconclusive(text: String) -> Reason {
    Reason { outcome: Outcome::Inconclusive, text }
}

/// Everything that is learned in the one pass over a journal, which may be too long to keep in memory.
struct Reader {
    start: World,
    judge: Judge,
    dips: DipFinder,
    differences: Differences,
    terms: Vec<LeaderTerm>,
    timelines: BTreeMap<String, TimelineBuilder>,
    /// The namespaces that have had pods.
    with_pods: BTreeSet<String>,
    last_change: Option<Duration>,
    /// `None` while the pods of a restored cluster start.
    losses: Option<ServiceLosses>,
    /// The pods that users have deleted, by time and namespace.
    deletions: BTreeMap<(Duration, String), String>,
}

impl Reader {
    fn new(start: World, time_divisor: u32) -> Self {
        let mut terms = Vec::new();
        observe_controllers(&mut terms, &start, Duration::ZERO);
        let losses = start.pods().next().is_none().then(ServiceLosses::default);
        Self {
            judge: Judge::new(start.clone(), time_divisor),
            dips: DipFinder::new(&start),
            differences: Differences::default(),
            terms,
            timelines: BTreeMap::new(),
            with_pods: start.pods().map(|pod| pod.metadata.namespace.clone()).collect(),
            last_change: None,
            losses,
            deletions: BTreeMap::new(),
            start,
        }
    }
}

impl Visitor for Reader {
    fn visit(&mut self, revision: u64, author: &Author, change: Option<&Change>) {
        self.judge.check_author(revision, author);
        let Some(change) = change else { return };
        let step = self.judge.check_change(change, Some(author), change.at..=change.at);
        self.dips.observe(&step);
        self.differences.observe(&step);
        if self.losses.is_some() || change.at >= RESTORE_TIME {
            self.losses.get_or_insert_with(|| ServiceLosses::new(step.world)).observe(&step);
        }
        self.last_change = Some(change.at);
        let namespace = &change.object.meta().namespace;
        match change.object {
            Subject::Lease(_) => observe_controllers(&mut self.terms, step.world, change.at),
            Subject::Pod(_) => {
                self.with_pods.insert(namespace.clone());
                let meta = change.object.meta();
                let is_deleted = meta.deletion_timestamp.is_some() || change.change_type == ChangeType::Removed;
                if is_deleted && author.elected.is_none() && !author.user.starts_with("system:") {
                    let text = format!("the user {}, who deleted the pod {}", author.user, meta.name);
                    self.deletions.insert((change.at, namespace.clone()), text);
                }
            }
            _ => {}
        }
        let timeline =
            self.timelines.entry(namespace.clone()).or_insert_with(|| TimelineBuilder::new(&self.start, namespace));
        timeline.observe(&step, namespace);
        timeline.thin_out(change.at);
    }
}

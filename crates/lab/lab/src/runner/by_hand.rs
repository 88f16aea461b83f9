//! Judges a cluster that a user has operated and broken by hand, from its journals and its log of faults.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::ensure;
use squall_checkers::journal_files::{self, Coverage, Visitor};
use squall_cluster::{Cluster, Role, TimingProfile};
use squall_collections::Order;
use squall_referee::evidence::{ArmRecord, CheckerResults, Lane};
use squall_referee::history::{Author, Change, History, Subject, World};
use squall_referee::invariants::min_ready;
use squall_referee::judge::Judge;
use squall_referee::verdict::{DipFinder, Evidence, Review, Verdict, compute_verdict};

use super::differences::Differences;
use super::lanes::observe_controllers;
use super::options::{Backend, FAST_TIMING_DIVISOR};
use super::record::Record;
use crate::faults::manual_log::FaultLog;
use crate::report::series::Timeline;

/// A cluster has settled once it has run for this long without a fault and without a change.
const QUIET_TIME: Duration = Duration::from_secs(3);
const EXPLANATION: &str = "The referee has checked every write in the journal. The journal does not show requests to \
    Services, the responses that clients got, or who led Raft.";

/// Returns the record of everything that has happened in a cluster. Each namespace with pods becomes an arm.
pub fn judge(cluster: &Cluster) -> anyhow::Result<Record> {
    let options = cluster.options();
    ensure!(options.journal, "this cluster keeps no journal; create one without --no-journal");
    let apiservers = cluster.members().into_iter().filter(|member| member.role == Role::Apiserver);
    let directories = apiservers.map(|member| cluster.dir().join(format!("data/{member}/journal")));
    let directories: Vec<_> = directories.filter(|directory| directory.exists()).collect();
    let time_divisor = if options.timing == TimingProfile::Fast { FAST_TIMING_DIVISOR } else { 1 };
    let (reader, Coverage { revisions, start_ms, duration, is_ordered }) =
        journal_files::read(&directories, |start| Reader::new(start, time_divisor))?;
    let Reader { judge, dips, differences, mut lanes, timelines, with_pods, last_change, .. } = reader;
    let (mut judgement, end) = judge.finish(revisions);
    judgement.violations.retain(|violation| is_ordered || violation.invariant != min_ready::RULE.name);

    let mut faults: Vec<_> =
        FaultLog::of(cluster.dir()).read(start_ms)?.into_iter().map(|fault| fault.record).collect();
    faults.retain(|fault| !fault.to.is_zero());
    faults.order_by_key(|fault| fault.from);
    let last_changes = last_change.into_iter().chain(faults.iter().map(|fault| fault.to));
    let is_settled = last_changes.max().is_some_and(|last| duration.saturating_sub(last) >= QUIET_TIME);
    // Without a quorum, the journal ends before the last faults do.
    let times = faults.iter().flat_map(|fault| [fault.from, fault.to]).filter(|time| *time != Duration::MAX);
    let duration = times.fold(duration, Duration::max);
    faults.iter_mut().for_each(|fault| fault.to = fault.to.min(duration));

    let mut arms = Vec::from_iter(with_pods.into_iter().map(|name| ArmRecord { name, ..ArmRecord::default() }));
    lanes.last_mut().into_iter().for_each(|lane| lane.to = duration);
    let history = History { start: end.clone(), ..History::default() };
    let (verdict, history) = compute_verdict(Evidence {
        arms: &mut arms,
        faults: &faults,
        faults_may_miss: true,
        is_settled,
        agreed: Ok((0, 0)),
        checked: Ok(CheckerResults::default()),
        recorded: Ok(Review { judgement, dips, end, history }),
        zombies: Vec::new(),
        unexpected_exit: None,
        lanes: &lanes,
        cpu: &[],
    });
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
        // The apiservers' states were not compared.
        verdict: Verdict { agreed: None, ..verdict },
        differences: differences.finish(&faults),
        arms,
        faults,
        lanes,
        notes: Vec::new(),
        writes: Vec::new(),
        logs: Vec::new(),
        journal: directories.into_iter().next(),
        history,
        timelines,
        application: None,
    }
    .with_history_hash())
}

/// Everything that is learned in the one pass over a journal, which may be too long to keep in memory.
struct Reader {
    start: World,
    judge: Judge,
    dips: DipFinder,
    differences: Differences,
    lanes: Vec<Lane>,
    timelines: BTreeMap<String, Timeline>,
    /// The namespaces that have had pods.
    with_pods: BTreeSet<String>,
    last_change: Option<Duration>,
}

impl Reader {
    fn new(start: World, time_divisor: u32) -> Self {
        let mut lanes = Vec::new();
        observe_controllers(&mut lanes, &start, Duration::ZERO);
        Self {
            judge: Judge::new(start.clone(), time_divisor),
            dips: DipFinder::new(&start),
            differences: Differences::default(),
            lanes,
            timelines: BTreeMap::new(),
            with_pods: start.pods().map(|pod| pod.metadata.namespace.clone()).collect(),
            last_change: None,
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
        self.last_change = Some(change.at);
        let namespace = &change.object.meta().namespace;
        match change.object {
            Subject::Lease(_) => observe_controllers(&mut self.lanes, step.world, change.at),
            Subject::Pod(_) => drop(self.with_pods.insert(namespace.clone())),
            _ => {}
        }
        let timeline = self.timelines.entry(namespace.clone()).or_insert_with(|| Timeline::new(&self.start, namespace));
        timeline.observe(&step, namespace);
        timeline.thin_out(change.at);
    }
}

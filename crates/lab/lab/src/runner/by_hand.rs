//! Judges a cluster that a user has operated and broken by hand, from its journals and its log of faults.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::ensure;
use squall_checkers::journal_files::{self, Journals};
use squall_cluster::{Cluster, Role, TimingProfile};
use squall_collections::Order;
use squall_referee::evidence::{ArmRecord, CheckerResults};
use squall_referee::history::{History, Subject};
use squall_referee::verdict::{Evidence, Verdict, compute_verdict};

use super::options::{Backend, FAST_TIMING_DIVISOR};
use super::record::Record;
use super::{differences, lanes};
use crate::faults::manual_log::FaultLog;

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
    let Journals { revisions, history, start_ms, duration } = journal_files::read(&directories)?;
    let time_divisor = if options.timing == TimingProfile::Fast { FAST_TIMING_DIVISOR } else { 1 };
    let history = History { time_divisor, ..history };

    let mut faults: Vec<_> =
        FaultLog::of(cluster.dir()).read(start_ms)?.into_iter().map(|fault| fault.record).collect();
    faults.retain(|fault| !fault.to.is_zero());
    faults.order_by_key(|fault| fault.from);
    let last_changes =
        history.changes.last().map(|change| change.at).into_iter().chain(faults.iter().map(|fault| fault.to));
    let is_settled = last_changes.max().is_some_and(|last| duration.saturating_sub(last) >= QUIET_TIME);
    // Without a quorum, the journal ends before the last faults do.
    let times = faults.iter().flat_map(|fault| [fault.from, fault.to]).filter(|time| *time != Duration::MAX);
    let duration = times.fold(duration, Duration::max);
    faults.iter_mut().for_each(|fault| fault.to = fault.to.min(duration));

    let changed = history.changes.iter().filter(|change| matches!(change.object, Subject::Pod(_)));
    let mut namespaces = BTreeSet::new();
    namespaces.extend(changed.map(|change| change.object.meta().namespace.clone()));
    let mut arms: Vec<ArmRecord> =
        namespaces.into_iter().map(|name| ArmRecord { name, ..ArmRecord::default() }).collect();
    let lanes = lanes::of_controllers(&history, duration);
    let (verdict, history) = compute_verdict(Evidence {
        arms: &mut arms,
        faults: &faults,
        faults_may_miss: true,
        is_settled,
        agreed: Ok((0, 0)),
        checked: Ok(CheckerResults::default()),
        recorded: Ok((revisions, history)),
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
        differences: differences::touched(&history, &faults),
        arms,
        faults,
        lanes,
        notes: Vec::new(),
        writes: Vec::new(),
        logs: Vec::new(),
        journal: directories.into_iter().next(),
        history,
        application: None,
    }
    .with_history_hash())
}

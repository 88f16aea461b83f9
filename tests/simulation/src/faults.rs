//! Injects faults and heals them. Several may be active at once; all are healed at the end.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use clap::ValueEnum;
use tokio_util::sync::CancellationToken;
use turmoil::Sim;

use crate::cluster::Machine;
use crate::disk::{DiskFault, StopKind};

/// The pause before the next fault, in milliseconds.
const PAUSE_MILLIS: std::ops::Range<u64> = 50..1_200;
/// The duration of a fault, in milliseconds.
const DURATION_MILLIS: std::ops::Range<u64> = 50..2_500;
/// The number of disk operations before a machine stops.
const OPERATIONS_BEFORE_STOP: std::ops::Range<u64> = 0..60;

/// A fault of simulated machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Fault {
    /// The process is killed; its written data remains
    Kill,
    /// The process is killed in the middle of a disk operation
    KillMidway,
    /// The power of one machine fails
    PowerLoss,
    /// The power of one machine fails in the middle of a disk operation
    PowerLossMidway,
    /// The power of all machines fails
    PowerCut,
    /// A sync fails
    SyncFails,
    /// A disk is slow
    SlowDisk,
    /// The process shuts down gracefully
    Restart,
    /// Traffic between one machine and the others is blocked
    CutOff,
    /// Traffic from one machine to another is blocked; the other direction works
    CutOneWay,
    /// Traffic between one machine and the others is delayed
    Hold,
}

impl Fault {
    /// Every kind of fault.
    pub const ALL: [Self; 11] = [
        Self::Kill,
        Self::KillMidway,
        Self::PowerLoss,
        Self::PowerLossMidway,
        Self::PowerCut,
        Self::SyncFails,
        Self::SlowDisk,
        Self::Restart,
        Self::CutOff,
        Self::CutOneWay,
        Self::Hold,
    ];
}

/// A pending repair.
#[derive(Debug, Clone, Copy)]
enum Repair {
    Start(usize),
    RestoreDiskSpeed(usize),
    Reconnect(usize, usize),
    Release(usize, usize),
}

/// The schedule of faults and repairs.
pub struct Faults {
    kinds: Vec<Fault>,
    remaining: u64,
    next: Duration,
    repairs: Vec<(Duration, Repair)>,
    /// The number of injected faults of each kind.
    pub injected: BTreeMap<Fault, u64>,
}

impl Faults {
    /// Creates a schedule of `count` faults of the given kinds, starting at `start`.
    pub fn new(kinds: Vec<Fault>, count: u64, start: Duration) -> Self {
        Self { kinds, remaining: count, next: start, repairs: Vec::new(), injected: BTreeMap::new() }
    }

    /// Returns whether all faults have been injected and healed.
    pub fn is_over(&self, sim: &mut Sim<'_>, machines: &[Machine]) -> bool {
        let runs = |machine: &Machine| sim.is_host_running(machine.name.as_str());
        self.remaining == 0 && self.repairs.is_empty() && machines.iter().all(runs)
    }

    /// Injects and heals what is due. Call this at each step.
    pub fn step(&mut self, sim: &mut Sim<'_>, machines: &[Machine]) {
        let now = sim.elapsed();
        let (due, later) = self.repairs.drain(..).partition(|(at, _)| *at <= now);
        self.repairs = later;
        let due: Vec<(Duration, Repair)> = due;
        due.into_iter().for_each(|(_, repair)| heal(repair, sim, machines));
        for (index, machine) in machines.iter().enumerate() {
            if let Some(DiskFault::Stopped(end)) = machine.disk.fault() {
                tracing::info!(name = machine.name, ?end, "stopped");
                sim.crash(machine.name.as_str());
                machine.disk.recover_from(end);
            }
            if machine.exited.swap(false, Ordering::Relaxed) {
                sim.crash(machine.name.as_str());
            }
            let starts =
                self.repairs.iter().any(|(_, repair)| matches!(repair, Repair::Start(which) if *which == index));
            if !starts && !sim.is_host_running(machine.name.as_str()) {
                self.repairs.push((now + random(DURATION_MILLIS), Repair::Start(index)));
            }
        }
        if self.remaining > 0 && now >= self.next {
            self.remaining -= 1;
            self.next = now + random(PAUSE_MILLIS);
            let fault = self.kinds[fastrand::usize(..self.kinds.len())];
            *self.injected.entry(fault).or_default() += 1;
            self.inject(fault, now, sim, machines);
        }
    }

    fn inject(&mut self, fault: Fault, now: Duration, sim: &mut Sim<'_>, machines: &[Machine]) {
        let index = fastrand::usize(..machines.len());
        let machine = &machines[index];
        let until = now + random(DURATION_MILLIS);
        let others = (0..machines.len()).filter(|other| *other != index);
        tracing::info!(?fault, name = machine.name, until = ?until, "injecting fault");
        match fault {
            Fault::Kill => machine.disk.set_fault(Some(DiskFault::Stopped(StopKind::Kill))),
            Fault::KillMidway => machine.disk.set_fault(stops_soon(StopKind::Kill)),
            Fault::PowerLoss => machine.disk.set_fault(Some(DiskFault::Stopped(StopKind::PowerLoss))),
            Fault::PowerLossMidway => machine.disk.set_fault(stops_soon(StopKind::PowerLoss)),
            Fault::PowerCut => {
                let all = machines.iter();
                all.for_each(|machine| machine.disk.set_fault(Some(DiskFault::Stopped(StopKind::PowerLoss))));
            }
            Fault::SyncFails => machine.disk.set_fault(Some(DiskFault::SyncFails)),
            Fault::SlowDisk => {
                machine.disk.set_fault(Some(DiskFault::Slow));
                self.repairs.push((until, Repair::RestoreDiskSpeed(index)));
            }
            Fault::Restart => machine.stop.borrow().cancel(),
            Fault::CutOff => others.for_each(|other| {
                sim.partition(machine.address, machines[other].address);
                self.repairs.push((until, Repair::Reconnect(index, other)));
            }),
            Fault::CutOneWay => {
                let other = (index + 1) % machines.len();
                sim.partition_oneway(machine.address, machines[other].address);
                self.repairs.push((until, Repair::Reconnect(index, other)));
            }
            Fault::Hold => others.for_each(|other| {
                sim.hold(machine.address, machines[other].address);
                self.repairs.push((until, Repair::Release(index, other)));
            }),
        }
    }
}

fn heal(repair: Repair, sim: &mut Sim<'_>, machines: &[Machine]) {
    tracing::info!(?repair, "healed");
    match repair {
        Repair::Start(index) => {
            machines[index].stop.replace(CancellationToken::new());
            sim.bounce(machines[index].name.as_str());
        }
        Repair::RestoreDiskSpeed(index) => {
            let disk = &machines[index].disk;
            if disk.fault() == Some(DiskFault::Slow) {
                disk.set_fault(None);
            }
        }
        Repair::Reconnect(a, b) => sim.repair(machines[a].address, machines[b].address),
        Repair::Release(a, b) => sim.release(machines[a].address, machines[b].address),
    }
}

fn stops_soon(end: StopKind) -> Option<DiskFault> {
    Some(DiskFault::StopsAfter(random_count(OPERATIONS_BEFORE_STOP), end))
}

fn random(millis: std::ops::Range<u64>) -> Duration {
    Duration::from_millis(random_count(millis))
}

fn random_count(range: std::ops::Range<u64>) -> u64 {
    fastrand::u64(range)
}

//! The soak test: clients write and read while apiservers are killed, frozen, restarted and partitioned at random. It
//! checks that:
//!
//! - No acknowledged write is lost.
//! - No read returns older data than an earlier read.
//! - No watch misses a change.
//!
//! A soak is a scenario generated from a seed.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use fastrand::Rng;
use serde::Serialize;
use squall_cluster::{MemberName, Role};
use squall_referee::verdict::Outcome;

use crate::faults::{Cut, Fault, Kill, LinkEnd, Pause, Terminate, Victim};
use crate::runner::Record;
use crate::scenario::{Arm, ClusterConfig, Condition, Count, FaultStep, Healing, Scenario, Step, Trigger};

/// The range of pauses before each fault, in milliseconds.
const PAUSE_MS: std::ops::Range<u64> = 100..1_000;
/// The range of fault durations, in milliseconds.
const FAULT_DURATION_MS: std::ops::Range<u64> = 100..2_000;
/// The maximum duration of a timed soak, in milliseconds: one day.
pub const MAX_DURATION_MS: u64 = 24 * 3_600 * 1_000;
/// The timeout for the writes between two faults.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// The parameters of a soak.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// The seed that determines the faults and their timing.
    pub seed: u64,
    /// When the soak ends.
    pub length: Length,
    /// The number of clients that write, each to its own keys.
    pub writers: usize,
    /// The number of clients that read any key.
    pub readers: usize,
    /// The number of watches.
    pub watchers: usize,
}

/// The length of a soak.
#[derive(Debug, Clone, Copy)]
pub enum Length {
    /// The soak ends after a fixed amount of work.
    Work {
        /// The minimum number of acknowledged writes.
        writes: u64,
        /// The number of faults, spread evenly over the writes.
        faults: u64,
    },
    /// The soak injects faults back to back until it is cancelled, for at most this long.
    Time(Duration),
}

/// The result of a soak.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The seed of the plan.
    pub seed: u64,
    /// Every violation. Empty if the soak passed.
    pub violations: Vec<String>,
    /// The number of acknowledged writes.
    pub acknowledged: u64,
    /// The number of writes that got no response. A later read determined whether each one was applied.
    pub unknown: u64,
    /// The number of reads that were checked.
    pub reads: u64,
    /// The number of watch events that were checked.
    pub watched: u64,
    /// The number of faults of each kind.
    pub faults: Vec<(String, u64)>,
    /// The time from the start of the first process until the outcome was known, in seconds.
    pub seconds: f64,
    /// The longest time in which no write was acknowledged, in seconds.
    pub longest_silence_seconds: f64,
}

/// How long a fault stays active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FaultDuration {
    Random,
    /// The fault is healed as soon as it has taken effect.
    Instant,
}

/// Generates a fault of one kind.
type Generator = fn(&mut Rng, apiservers: usize) -> Fault;

/// The kinds of faults, as `(name, duration, generator)`.
const KINDS: [(&str, FaultDuration, Generator); 9] = [
    ("kill-leader", FaultDuration::Instant, |_, _| Fault::Kill(Kill::of(Victim::RaftLeader))),
    ("kill-one", FaultDuration::Random, |random, count| Fault::Kill(Kill::of(random_member(random, count)))),
    ("freeze", FaultDuration::Random, |random, count| Fault::Pause(Pause::of(random_member(random, count)))),
    ("restart", FaultDuration::Random, |random, count| Fault::Terminate(Terminate::of(random_member(random, count)))),
    ("kill-two", FaultDuration::Random, |_, _| Fault::Kill(Kill::of(Victim::Quorum))),
    ("power-cut", FaultDuration::Instant, |_, _| Fault::Kill(Kill::of(Victim::All(Role::Apiserver)))),
    ("cut-off", FaultDuration::Random, |random, count| Fault::Cut(isolate(random, count))),
    ("cut-one-way", FaultDuration::Random, |random, count| Fault::Cut(cut_one_way(random, count))),
    ("reset", FaultDuration::Random, |random, count| Fault::Cut(isolate(random, count).reset())),
];

fn member(index: usize) -> Victim {
    Victim::Member(MemberName { role: Role::Apiserver, index })
}

fn random_member(random: &mut Rng, apiservers: usize) -> Victim {
    member(random.usize(..apiservers))
}

fn isolate(random: &mut Rng, apiservers: usize) -> Cut {
    Cut::between(LinkEnd::Victim(random_member(random, apiservers)), LinkEnd::Any)
}

/// Drops the messages from one apiserver to another. Messages in the other direction still arrive.
fn cut_one_way(random: &mut Rng, apiservers: usize) -> Cut {
    let from = random.usize(..apiservers);
    let to = (from + random.usize(1..apiservers.max(2))) % apiservers;
    Cut::between(LinkEnd::Victim(member(from)), LinkEnd::Victim(member(to))).one_way()
}

impl Length {
    fn faults(self) -> u64 {
        match self {
            Self::Work { faults, .. } => faults,
            // Generate enough faults to fill the time, even if each fault takes only the shortest pause.
            Self::Time(time) => {
                u64::try_from(time.as_millis()).unwrap_or(u64::MAX).min(MAX_DURATION_MS) / PAUSE_MS.start + 1
            }
        }
    }
}

/// Returns the steps of one fault: a pause, the injection and the healing.
fn fault(number: u64, random: &mut Rng, apiservers: usize) -> Vec<Step> {
    let (kind, duration, generate) = KINDS[random.usize(..KINDS.len())];
    let name = format!("{kind}-{number}");
    let mut steps = vec![Step::sleep(Duration::from_millis(random.u64(PAUSE_MS)))];
    let fault = generate(random, apiservers);
    let trigger = Trigger::Now;
    let healing = Healing::AtEnd;
    steps.push(Step::Fault(Box::new(FaultStep { name: name.clone(), fault, trigger, healing })));
    if duration == FaultDuration::Random {
        steps.push(Step::sleep(Duration::from_millis(random.u64(FAULT_DURATION_MS))));
    }
    steps.push(Step::heal(&name));
    steps
}

/// Returns the scenario for `plan` on a cluster with `apiservers` apiservers.
#[must_use]
pub fn scenario(plan: &Plan, apiservers: usize) -> Scenario {
    let mut random = Rng::with_seed(plan.seed);
    let await_writes = |writes: u64| {
        let count = Count::AtLeast(i64::try_from(writes).unwrap_or(i64::MAX));
        Step::until(Condition::Acknowledged(count), WRITE_TIMEOUT)
    };
    let mut steps = Vec::new();
    for number in 1..=plan.length.faults() {
        if let Length::Work { writes, faults } = plan.length {
            steps.push(await_writes(writes / faults * (number - 1)));
        }
        steps.extend(fault(number, &mut random, apiservers));
    }
    match plan.length {
        Length::Work { writes, .. } => steps.push(await_writes(writes)),
        Length::Time(time) => steps.push(Step::sleep(time)),
    }
    let config = ClusterConfig {
        apiservers,
        controller_managers: 1,
        nodes: 0,
        checkers: plan.writers,
        readers: plan.readers,
        watchers: plan.watchers,
        ..ClusterConfig::default()
    };
    Scenario {
        name: "soak".to_owned(),
        title: format!("A soak from seed {}", plan.seed),
        explain: "Clients write, read and watch while apiservers are killed, frozen and partitioned.".to_owned(),
        cluster: config,
        limit: WRITE_TIMEOUT * 24,
        settle: Duration::from_secs(60),
        mutant: None,
        arms: vec![Arm {
            namespace: None,
            name: "default".to_owned(),
            steps,
            expect: Vec::new(),
            clients_may_fail: false,
            rollouts_may_be_stuck: false,
            never_fewer: Vec::new(),
        }],
        faults_may_miss: true,
        images: None,
        dir: PathBuf::new(),
    }
}

impl Report {
    /// Summarizes a finished soak.
    #[must_use]
    pub fn from_record(plan: &Plan, record: &Record) -> Self {
        let checked = record.verdict.checked.clone().unwrap_or_default();
        let failures = record.verdict.reasons.iter().filter(|reason| reason.outcome > Outcome::Degraded);
        let mut faults: BTreeMap<String, u64> = BTreeMap::new();
        for fault in &record.faults {
            let kind = fault.name.rsplit_once('-').map_or(fault.name.as_str(), |(kind, _)| kind);
            *faults.entry(kind.to_owned()).or_default() += 1;
        }
        Self {
            seed: plan.seed,
            violations: failures.map(|reason| reason.text.clone()).collect(),
            acknowledged: checked.acknowledged,
            unknown: checked.unknown,
            reads: checked.reads,
            watched: checked.watched,
            faults: faults.into_iter().collect(),
            seconds: record.seconds,
            longest_silence_seconds: checked.longest_silence_seconds,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: Plan =
        Plan { seed: 20, length: Length::Work { writes: 4_000, faults: 20 }, writers: 8, readers: 2, watchers: 1 };

    #[test]
    fn seed_determines_faults_spread_over_writes() {
        let text = |seed| format!("{:?}", scenario(&Plan { seed, ..PLAN }, 3));
        assert_eq!(text(20), text(20));
        assert_ne!(text(20), text(21));
        let soak = scenario(&PLAN, 3);
        assert_eq!(soak.faults().count(), 20);
        let waits: Vec<String> = soak.arms[0].steps.iter().map(Step::to_string).collect();
        assert_eq!(waits[0], "await at least 0 writes are acknowledged");
        assert_eq!(waits.last().map(String::as_str), Some("await at least 4000 writes are acknowledged"));
        assert!(waits.contains(&"await at least 3800 writes are acknowledged".to_owned()), "{waits:?}");
    }

    #[test]
    fn timed_soak_has_enough_faults_for_its_duration() {
        let soak = scenario(&Plan { length: Length::Time(Duration::from_secs(30)), ..PLAN }, 3);
        let sleeps = soak.arms[0].steps.iter().filter_map(|step| match step {
            Step::Sleep(sleep) => Some(sleep.time),
            _ => None,
        });
        assert!(soak.faults().count() > 30 && sleeps.sum::<Duration>() >= Duration::from_secs(60));
    }
}

//! The past of the [`Environment`]. Faults come from the ledger. Processes and requests are known only for the time in
//! which the UI has run, and are unknown before.

use std::collections::{BTreeMap, VecDeque};

use squall_cluster::{MemberName, MemberReport, ProcessState, Role};
use squall_collections::Order;
use squall_lab::faults::ledger::{ActiveFault, Mechanism};

use crate::environment::{Environment, Load};
use crate::fault_history::FaultHistory;
use crate::load::{Backends, PERIOD, Period, RequestRecord, Trouble};
use crate::marks::{Mark, MarkKind, Stamp};
use crate::timeline::Timeline;

/// The number of periods that the UI shows, which add up to one minute. Requests are counted in periods of half a
/// second.
pub const VISIBLE_PERIODS: usize = 120;
/// The number of periods that are retained, which add up to one hour.
const MAX_PERIODS: usize = 7_200;
const MAX_SNAPSHOTS: usize = 2_000;
const MAX_OBSERVATIONS: usize = 20_000;
/// A failure counts as a new outage after this many periods without failures.
const OUTAGE_GAP_PERIODS: usize = 12;

/// The past environments. All times are in Unix milliseconds.
#[derive(Debug, Default)]
pub struct History {
    /// The injected faults.
    pub faults: FaultHistory,
    /// The members to draw at a point that has no snapshot.
    pub members: Vec<MemberName>,
    /// A snapshot for each time that the environment changed. Snapshots omit the commands and the request counts.
    snapshots: VecDeque<(Stamp, Environment)>,
    /// The revisions that the UI has seen, each with the time of its own clock.
    observations: VecDeque<Stamp>,
    periods: VecDeque<Period>,
    /// The last known leader of each role.
    leaders: BTreeMap<Role, MemberName>,
    /// The requests of the run that is replayed. That run had its own clock.
    pub replayed: Option<Box<Self>>,
    /// The point of that run at which its failure is at its worst.
    pub failure: Option<Stamp>,
}

impl History {
    /// Records the environment if it has changed, and returns the events that the change represents.
    pub fn record(&mut self, at: Stamp, now: &Environment) -> Vec<MarkKind> {
        self.observations.push_back(at);
        self.observations.drain(..self.observations.len().saturating_sub(MAX_OBSERVATIONS));
        let service = |env: &Environment| env.load.as_ref().map(|load| load.service.clone());
        let is_same = |last: &Environment| {
            last.renders_same(now)
                && service(last) == service(now)
                && (&last.explanations, &last.update_clients) == (&now.explanations, &now.update_clients)
        };
        let mut events = match self.snapshots.back() {
            Some((_, last)) if is_same(last) => return Vec::new(),
            Some((_, last)) => crashes(last, now),
            None => Vec::new(),
        };
        for leader in [Role::Apiserver, Role::ControllerManager].into_iter().filter_map(|role| now.leader(role)) {
            let before = self.leaders.insert(leader.member.role, leader.member);
            events.extend(before.filter(|before| *before != leader.member).map(|_| MarkKind::NewLeader(leader.member)));
        }
        let load = now.load.clone().map(|load| Load { periods: VecDeque::new(), ..load });
        self.snapshots.push_back((at, Environment { commands: Vec::new(), lesson: None, load, ..now.clone() }));
        if self.snapshots.len() > MAX_SNAPSHOTS {
            self.snapshots.pop_front();
        }
        events
    }

    /// Counts each request in the period in which it was sent. If these requests start a new outage, returns the end
    /// time of the outage's first period.
    pub fn count(
        &mut self,
        records: Vec<RequestRecord>,
        pods: &Backends<'_>,
        trouble: Option<&Trouble>,
    ) -> Option<i64> {
        let mut outage_start = None;
        for (sent, response) in records {
            let start = sent - sent.rem_euclid(PERIOD);
            if self.periods.back().is_none_or(|last| last.start < start) {
                self.periods.push_back(Period { start, ..Period::default() });
            }
            let index = self.periods.partition_point(|period| period.start < start);
            let is_first =
                || self.periods.range(index.saturating_sub(OUTAGE_GAP_PERIODS)..).all(|period| period.failed == 0);
            if matches!(response, Some((Err(_), _))) && is_first() {
                outage_start = Some(start + PERIOD - 1);
            }
            let Some(period) = self.periods.get_mut(index) else { continue };
            match response {
                Some(response) => period.count(&response, pods),
                None => {
                    period.sent += 1;
                    period.trouble = trouble.cloned().or(period.trouble.take());
                }
            }
        }
        self.periods.drain(..self.periods.len().saturating_sub(MAX_PERIODS));
        outage_start
    }

    /// Returns the environment at a point.
    pub fn at(&self, at: Stamp) -> Environment {
        if let Some(replayed) = &self.replayed {
            return replayed.at(at);
        }
        let recorded = self.earlier(at).next().map(|(_, env)| env.clone());
        let mut env = recorded.unwrap_or_else(|| Environment::unrecorded(&self.members));
        // A poll lags behind the ledger. It adds what nobody injected, and what a fault inside a member has done.
        let mut polled = std::mem::replace(&mut env.faults, self.faults.at(at));
        for fault in env.faults.iter_mut().filter(|fault| fault.entry.mechanism != Mechanism::Signal) {
            if let Some(same) = polled.iter().find(|it| it.entry.id == fault.entry.id && !it.parts.is_empty()) {
                fault.parts.clone_from(&same.parts);
            }
        }
        polled.retain(|fault| fault.entry.id == 0);
        env.faults.extend(polled);
        let states = BTreeMap::from_iter(env.parts().filter_map(|(_, part)| Some((part.member, part.state?))));
        for MemberReport { member, state, .. } in &mut env.members {
            *state = states.get(member).copied().unwrap_or(ProcessState::Running);
        }
        Environment { load: self.load_at(at), ..env }
    }

    /// Returns the requests of the minute before a point.
    pub fn load_at(&self, at: Stamp) -> Option<Load> {
        let load = self.earlier(at).next()?.1.load.as_ref()?;
        let is_same = |other: &Option<Load>| other.as_ref().is_some_and(|other| other.service == load.service);
        let (since, _) = self.earlier(at).take_while(|(_, env)| is_same(&env.load)).last()?;
        let end = self.periods.partition_point(|period| period.start <= at.time);
        let shown = self.periods.range(end.saturating_sub(VISIBLE_PERIODS)..end);
        let periods = shown.filter(|period| period.start + PERIOD > since.time).cloned().collect();
        Some(Load { periods, ..load.clone() })
    }

    /// Returns the snapshots up to a point, newest first.
    fn earlier(&self, at: Stamp) -> impl Iterator<Item = &(Stamp, Environment)> {
        self.snapshots.range(..self.snapshots.partition_point(|(taken, _)| *taken <= at)).rev()
    }

    /// Corrects the time of a write whose author had a skewed clock. If the UI or the ledger has seen that its time is
    /// impossible, the write gets the last time that is known to precede it.
    pub fn correct(&self, write: Stamp) -> Stamp {
        let seen = self.observations.partition_point(|at| at.revision < write.revision);
        let around = self.observations.range(seen.saturating_sub(1)..).take(2).copied();
        let (mut earliest, mut latest) = (None, jiff::Timestamp::now().as_millisecond());
        for known in around.chain(self.faults.around(write.revision)) {
            match known.revision < write.revision {
                true => earliest = earliest.max(Some(known.time)),
                false => latest = latest.min(known.time),
            }
        }
        let time = earliest.filter(|earliest| !(*earliest..=latest).contains(&write.time));
        Stamp { time: time.unwrap_or(write.time), ..write }
    }

    /// Returns all marks, in the order of the timeline.
    pub fn marks(&self, timeline: &Timeline) -> Vec<Mark> {
        let dated = |mark: Mark| if mark.kind.is_write() { Mark { at: self.correct(mark.at), ..mark } } else { mark };
        let mut marks = Vec::from_iter(timeline.marks().into_iter().map(dated).chain(self.faults.marks()));
        marks.order_by_key(|mark| mark.at);
        marks
    }

    /// Returns the points at which the page changed, in no particular order.
    pub fn stamps(&self, timeline: &Timeline) -> Vec<Stamp> {
        let Self { snapshots, periods, .. } = self.replayed.as_deref().unwrap_or(self);
        let writes = timeline.visible_writes().into_iter().map(|write| self.correct(write));
        let periods = periods.iter().map(|period| self.place(period.start + PERIOD - 1, timeline));
        writes.chain(periods).chain(snapshots.iter().map(|(at, _)| *at)).chain(self.faults.stamps()).collect()
    }

    /// Returns the point of a time at which requests were sent.
    pub fn place(&self, time: i64, timeline: &Timeline) -> Stamp {
        let seen = self.observations.range(..self.observations.partition_point(|at| at.time <= time)).next_back();
        seen.filter(|_| self.replayed.is_none()).map_or_else(|| timeline.estimate(time), |at| Stamp { time, ..*at })
    }
}

/// Returns an event for the start and the end of each outage that nobody injected.
fn crashes(before: &Environment, now: &Environment) -> Vec<MarkKind> {
    let is_crash = |fault: &&ActiveFault| {
        fault.entry.id == 0 && fault.parts.iter().any(|part| part.state != Some(ProcessState::Running))
    };
    let [before, now] = [before, now]
        .map(|env| Vec::from_iter(env.faults.iter().filter(is_crash).map(|fault| fault.entry.text.clone())));
    let ended = before.iter().filter(|text| !now.contains(text)).cloned().map(MarkKind::FaultEnded);
    ended.chain(now.iter().filter(|text| !before.contains(text)).cloned().map(MarkKind::FaultStarted)).collect()
}

#[cfg(test)]
mod tests {
    use squall_lab::faults::ledger::Entry;

    use super::*;
    use crate::language::Language;
    use crate::view::ClusterView;

    /// Builds an environment from member names. The suffix `*` marks a leader, and `-` a member that has crashed.
    fn env(members: &str) -> Environment {
        let report = |name: &str| MemberReport {
            member: name.trim_end_matches(['*', '-']).parse().unwrap(),
            state: if name.ends_with('-') { ProcessState::Stopped } else { ProcessState::Running },
            pid: None,
            usage: None,
            role: if name.contains('*') { "leader" } else { "" },
            status: None,
            lag: 0,
        };
        let members = Vec::from_iter(members.split(' ').map(report));
        let crash = |MemberReport { member, .. }: &MemberReport| {
            let entry = Entry { text: format!("{member} down"), members: vec![*member], ..Entry::default() };
            ActiveFault::recorded(Entry { mechanism: Mechanism::Signal, ..entry })
        };
        let faults = members.iter().filter(|it| it.state == ProcessState::Stopped).map(crash).collect();
        Environment { members, faults, ..Environment::default() }
    }

    fn at(time: i64) -> Stamp {
        Stamp { revision: 1, time }
    }

    #[test]
    fn member_events_are_reported_once_and_kept() {
        let mut history = History::default();
        let snapshots = [
            ("apiserver-0* apiserver-1 apiserver-2 kubelet-2 runtime-2", ""),
            ("apiserver-0*- apiserver-1 apiserver-2 kubelet-2 runtime-2", "apiserver-0 down"),
            ("apiserver-0- apiserver-1* apiserver-2 kubelet-2 runtime-2-", "runtime-2 down, apiserver-1 takes over"),
            ("apiserver-0- apiserver-1* apiserver-2 kubelet-2 runtime-2-", ""),
            ("apiserver-0 apiserver-1* apiserver-2 kubelet-2 runtime-2-", "ended: apiserver-0 down"),
        ];
        for (time, (members, expected)) in (10..).step_by(10).zip(snapshots) {
            let events = history.record(at(time), &env(members));
            assert_eq!(
                events.iter().map(|kind| kind.describe(Language::English)).collect::<Vec<_>>().join(", "),
                expected
            );
        }
        let leader = |time| history.at(at(time)).leader(Role::Apiserver).map(|leader| leader.member.index);
        assert_eq!([9, 10, 25, 30].map(leader), [None, Some(0), None, Some(1)]);
        assert_eq!([9, 10].map(|time| history.at(at(time)).is_unrecorded), [true, false]);
    }

    #[test]
    fn impossible_time_of_a_write_is_corrected() {
        let mut history = History::default();
        for (revision, time) in [(10, 100), (20, 200)] {
            history.record(Stamp { revision, time }, &Environment::default());
        }
        for (revision, time, expected) in [(5, 7, 7), (15, 150, 150), (15, 900, 100), (15, 3, 100), (25, i64::MAX, 200)]
        {
            assert_eq!(history.correct(Stamp { revision, time }).time, expected, "{revision} at {time}");
        }
    }

    #[test]
    fn request_counts_in_period_it_was_sent() {
        let mut history = History::default();
        let view = ClusterView::default();
        let load = Some(Load { service: "default/web".to_owned(), ..Load::default() });
        history.record(at(0), &Environment { load, ..Environment::default() });
        let mut count = |records| history.count(records, &Backends::of(&view, "default/web"), None);
        assert_eq!(count(vec![(10, None), (20, None), (600, None), (600, Some((Ok(()), None)))]), None);
        let late = |sent| vec![(sent, Some((Err("no response within 5s".to_owned()), None)))];
        assert_eq!((count(late(10)), count(late(20))), (Some(499), None));
        let failed =
            |time| history.at(at(time)).load.unwrap().periods.iter().map(|period| period.failed).collect::<Vec<_>>();
        assert_eq!((failed(499), failed(500)), (vec![2], vec![2, 0]));
    }
}

//! The history of the [`Environment`] since the UI started, so that the timeline can also show processes and requests.

use std::collections::{BTreeMap, VecDeque};

use squall_cluster::{MemberName, ProcessState, Role};
use squall_lab::faults::ledger::Mechanism;

use crate::environment::{Environment, Load, display_name};
use crate::load::{Backends, PERIOD, Period, RequestRecord, Trouble};
use crate::marks::MarkKind;

/// The number of periods that the UI shows, which add up to one minute. Requests are counted in periods of half a
/// second.
pub const VISIBLE_PERIODS: usize = 120;
/// The number of periods that are retained, which add up to one hour.
const MAX_PERIODS: usize = 7_200;
const MAX_SNAPSHOTS: usize = 2_000;
/// A failure counts as a new outage after this many periods without failures.
const OUTAGE_GAP_PERIODS: usize = 12;

/// The past environments. All times are in Unix milliseconds.
#[derive(Debug, Default)]
pub struct History {
    /// A snapshot for each time that the environment changed. Snapshots omit the commands and the request counts.
    snapshots: VecDeque<(i64, Environment)>,
    periods: VecDeque<Period>,
    /// The last known leader of each role.
    leaders: BTreeMap<Role, MemberName>,
    /// The requests of the run that is replayed. That run had its own clock.
    pub replayed: Option<Box<Self>>,
    /// A revision of that run, and the time to show with it.
    pub failure: Option<(u64, i64)>,
}

impl History {
    /// Records the environment if it has changed, and returns the events that the change represents.
    pub fn record(&mut self, time: i64, now: &Environment) -> Vec<MarkKind> {
        let service = |env: &Environment| env.load.as_ref().map(|load| load.service.clone());
        let mut events = match self.snapshots.back() {
            Some((_, last))
                if last.renders_same(now) && service(last) == service(now) && last.explanations == now.explanations =>
            {
                return Vec::new();
            }
            Some((_, last)) if !last.members.is_empty() => [outages(last, now), faults(last, now)].concat(),
            _ => Vec::new(),
        };
        for leader in [Role::Apiserver, Role::ControllerManager].into_iter().filter_map(|role| now.leader(role)) {
            let before = self.leaders.insert(leader.member.role, leader.member);
            events.extend(before.filter(|before| *before != leader.member).map(|_| MarkKind::NewLeader(leader.member)));
        }
        let load = now.load.clone().map(|load| Load { periods: VecDeque::new(), ..load });
        self.snapshots.push_back((time, Environment { commands: Vec::new(), lesson: None, load, ..now.clone() }));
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

    /// Returns the environment at `time`, or an empty one if `time` is before the oldest snapshot.
    pub fn at(&self, time: i64) -> Environment {
        if let Some(replayed) = &self.replayed {
            return replayed.at(time);
        }
        let mut earlier =
            self.snapshots.range(..self.snapshots.partition_point(|(at, _)| *at <= time)).rev().peekable();
        let mut env = earlier.peek().map(|(_, env)| env.clone()).unwrap_or_default();
        if let Some(load) = &mut env.load {
            let is_same = |other: &Option<Load>| other.as_ref().is_some_and(|other| other.service == load.service);
            let since = earlier.take_while(|(_, env)| is_same(&env.load)).last().map_or(time, |(at, _)| *at);
            let end = self.periods.partition_point(|period| period.start <= time);
            let shown = self.periods.range(end.saturating_sub(VISIBLE_PERIODS)..end);
            load.periods = shown.filter(|period| period.start + PERIOD > since).cloned().collect();
        }
        env
    }

    /// Returns the times at which something changed.
    pub fn times(&self) -> impl Iterator<Item = i64> {
        let Self { snapshots, periods, .. } = self.replayed.as_deref().unwrap_or(self);
        snapshots.iter().map(|(time, _)| *time).chain(periods.iter().map(|period| period.start + PERIOD - 1))
    }
}

/// Returns an event for each member or node that stopped, was frozen, or resumed.
fn outages(before: &Environment, now: &Environment) -> Vec<MarkKind> {
    let [before, now] = [before, now]
        .map(|env| env.outages().map(|(member, state)| (display_name(member), state)).collect::<BTreeMap<_, _>>());
    let back = before.keys().filter(|name| !now.contains_key(*name)).map(|name| MarkKind::Resumed(name.clone()));
    let gone = now.iter().filter(|(name, state)| before.get(*name) != Some(state)).map(|(name, state)| match state {
        ProcessState::Paused => MarkKind::Frozen(name.clone()),
        ProcessState::Stopped | ProcessState::Running => MarkKind::Down(name.clone()),
    });
    gone.chain(back).collect()
}

/// Returns an event for each fault that was injected or healed. Stopped and frozen processes are left to `outages`.
fn faults(before: &Environment, now: &Environment) -> Vec<MarkKind> {
    let [before, now] = [before, now].map(|env| {
        let others = env
            .faults
            .iter()
            .map(|fault| &fault.entry)
            .filter(|it| !it.is_armed() && it.mechanism != Mechanism::Signal);
        others.map(|entry| (entry.name.as_str(), entry.text.clone())).collect::<BTreeMap<_, _>>()
    });
    let only = |one: &BTreeMap<&str, String>, other: &BTreeMap<&str, String>, kind: fn(String) -> MarkKind| {
        one.iter()
            .filter(|(name, _)| !other.contains_key(*name))
            .map(|(_, text)| kind(text.clone()))
            .collect::<Vec<_>>()
    };
    [only(&now, &before, MarkKind::FaultInjected), only(&before, &now, MarkKind::Healed)].concat()
}

#[cfg(test)]
mod tests {
    use squall_cluster::MemberReport;

    use super::*;
    use crate::language::Language;
    use crate::view::ClusterView;

    /// Builds an environment from member names. The suffix `*` marks a leader, and `-` a stopped member.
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
        Environment { members: members.split(' ').map(report).collect(), ..Environment::default() }
    }

    #[test]
    fn member_events_are_reported_once_and_kept() {
        let mut history = History::default();
        let snapshots = [
            ("apiserver-0* apiserver-1 kubelet-2 runtime-2", ""),
            ("apiserver-0*- apiserver-1 kubelet-2 runtime-2", "apiserver-0 down"),
            ("apiserver-0- apiserver-1* kubelet-2 runtime-2-", "node-2 down, apiserver-1 takes over"),
            ("apiserver-0- apiserver-1* kubelet-2- runtime-2-", ""),
            ("apiserver-0 apiserver-1* kubelet-2- runtime-2-", "apiserver-0 is running again"),
        ];
        for (time, (members, expected)) in (10..).step_by(10).zip(snapshots) {
            let events = history.record(time, &env(members));
            assert_eq!(
                events.iter().map(|kind| kind.describe(Language::English)).collect::<Vec<_>>().join(", "),
                expected
            );
        }
        let leader = |time| history.at(time).leader(Role::Apiserver).map(|leader| leader.member.index);
        assert_eq!([9, 10, 25, 30].map(leader), [None, Some(0), None, Some(1)]);
    }

    #[test]
    fn request_counts_in_period_it_was_sent() {
        let mut history = History::default();
        let view = ClusterView::default();
        let load = Some(Load { service: "default/web".to_owned(), ..Load::default() });
        history.record(0, &Environment { load, ..Environment::default() });
        let mut count = |records| history.count(records, &Backends::of(&view, "default/web"), None);
        assert_eq!(count(vec![(10, None), (20, None), (600, None), (600, Some((Ok(()), None)))]), None);
        let late = |sent| vec![(sent, Some((Err("no response within 5s".to_owned()), None)))];
        assert_eq!((count(late(10)), count(late(20))), (Some(499), None));
        let failed =
            |time| history.at(time).load.unwrap().periods.iter().map(|period| period.failed).collect::<Vec<_>>();
        assert_eq!((failed(499), failed(500)), (vec![2], vec![2, 0]));
    }
}

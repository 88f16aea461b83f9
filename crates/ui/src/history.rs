//! The history of the [`Environment`] since the UI started, so that the timeline can also show processes and requests.

use std::collections::{BTreeMap, VecDeque};

use squall_cluster::{MemberName, ProcessState, Role};
use squall_lab::faults::by_hand::whole;

use crate::marks::What;
use crate::surroundings::{Load, Surroundings, shown_as};
use crate::users::{Backends, Note, PERIOD, Period, Trouble};

/// The number of periods that the UI shows: one minute.
pub const SHOWN: usize = 120;
/// How many periods (one hour) and environment snapshots are retained.
const PERIODS: usize = 7_200;
const MOMENTS: usize = 2_000;
/// A failure counts as a new outage after this many periods without failures.
const QUIET: usize = 12;

/// The past environments. All times are in Unix milliseconds.
#[derive(Debug, Default)]
pub struct History {
    /// A snapshot for each time that the environment changed, without commands and periods.
    moments: VecDeque<(i64, Surroundings)>,
    periods: VecDeque<Period>,
    /// The last known leader of each role.
    leaders: BTreeMap<Role, MemberName>,
}

impl History {
    /// Records the environment if it has changed, and returns the events that the change represents.
    pub fn note(&mut self, time: i64, now: &Surroundings) -> Vec<What> {
        let service = |around: &Surroundings| around.load.as_ref().map(|load| load.service.clone());
        let mut happened = match self.moments.back() {
            Some((_, last)) if last.looks_like(now) && service(last) == service(now) && last.answers == now.answers => {
                return Vec::new();
            }
            Some((_, last)) if !last.members.is_empty() => [outages(last, now), faults(last, now)].concat(),
            _ => Vec::new(),
        };
        for leader in [Role::Apiserver, Role::ControllerManager].into_iter().filter_map(|role| now.leader(role)) {
            let before = self.leaders.insert(leader.member.role, leader.member);
            happened.extend(before.filter(|before| *before != leader.member).map(|_| What::Leads(leader.member)));
        }
        let load = service(now).map(|service| Load { service, periods: VecDeque::new() });
        self.moments.push_back((time, Surroundings { commands: Vec::new(), lesson: None, load, ..now.clone() }));
        if self.moments.len() > MOMENTS {
            self.moments.pop_front();
        }
        happened
    }

    /// Counts requests in the periods in which they were sent. If a new outage started, returns the end of its first
    /// period.
    pub fn count(&mut self, notes: Vec<Note>, pods: &Backends<'_>, trouble: Option<&Trouble>) -> Option<i64> {
        let mut began = None;
        for (sent, answer) in notes {
            let start = sent - sent.rem_euclid(PERIOD);
            if self.periods.back().is_none_or(|last| last.start < start) {
                self.periods.push_back(Period { start, ..Period::default() });
            }
            let index = self.periods.partition_point(|period| period.start < start);
            let is_first = || self.periods.range(index.saturating_sub(QUIET)..).all(|period| period.failed == 0);
            if matches!(answer, Some(Err(_))) && is_first() {
                began = Some(start + PERIOD - 1);
            }
            let Some(period) = self.periods.get_mut(index) else { continue };
            match answer {
                Some(answer) => period.count(&answer, pods),
                None => {
                    period.sent += 1;
                    period.meanwhile = trouble.cloned().or(period.meanwhile.take());
                }
            }
        }
        self.periods.drain(..self.periods.len().saturating_sub(PERIODS));
        began
    }

    /// Returns the environment at `time`, or an empty one if `time` is before the oldest snapshot.
    pub fn at(&self, time: i64) -> Surroundings {
        let mut earlier = self.moments.range(..self.moments.partition_point(|(at, _)| *at <= time)).rev().peekable();
        let mut around = earlier.peek().map(|(_, around)| around.clone()).unwrap_or_default();
        if let Some(load) = &mut around.load {
            let is_same = |other: &Option<Load>| other.as_ref().is_some_and(|other| other.service == load.service);
            let since = earlier.take_while(|(_, around)| is_same(&around.load)).last().map_or(time, |(at, _)| *at);
            let end = self.periods.partition_point(|period| period.start <= time);
            let shown = self.periods.range(end.saturating_sub(SHOWN)..end);
            load.periods = shown.filter(|period| period.start + PERIOD > since).cloned().collect();
        }
        around
    }

    /// Returns the times at which something changed.
    pub fn times(&self) -> impl Iterator<Item = i64> {
        self.moments.iter().map(|(time, _)| *time).chain(self.periods.iter().map(|period| period.start + PERIOD - 1))
    }
}

/// Returns an event for each member or node that stopped, was frozen, or resumed.
fn outages(before: &Surroundings, now: &Surroundings) -> Vec<What> {
    let [before, now] = [before, now]
        .map(|around| around.outages().map(|(member, state)| (shown_as(member), state)).collect::<BTreeMap<_, _>>());
    let back = before.keys().filter(|name| !now.contains_key(*name)).map(|name| What::Runs(name.clone()));
    let gone = now.iter().filter(|(name, state)| before.get(*name) != Some(state)).map(|(name, state)| match state {
        ProcessState::Paused => What::Frozen(name.clone()),
        ProcessState::Stopped | ProcessState::Running => What::Down(name.clone()),
    });
    gone.chain(back).collect()
}

/// Returns an event for each other fault that was injected or healed.
fn faults(before: &Surroundings, now: &Surroundings) -> Vec<What> {
    let [before, now] = [before, now].map(|around| {
        let others = around.faults.iter().rev().filter(|fault| !fault.is_of_process());
        let words = others.map(|fault| match fault.link {
            Some(_) => (whole(&fault.name), fault.text.clone()),
            None => (whole(&fault.name), format!("{}: {}", fault.member, fault.text)),
        });
        words.collect::<BTreeMap<_, _>>()
    });
    let only = |one: &BTreeMap<&str, String>, other: &BTreeMap<&str, String>, what: fn(String) -> What| {
        one.iter()
            .filter(|(name, _)| !other.contains_key(*name))
            .map(|(_, text)| what(text.clone()))
            .collect::<Vec<_>>()
    };
    [only(&now, &before, What::Broken), only(&before, &now, What::Healed)].concat()
}

#[cfg(test)]
mod tests {
    use squall_cluster::Standing;

    use super::*;
    use crate::language::Language;
    use crate::picture::Picture;

    /// Builds an environment from member names. The suffix `*` marks a leader, and `-` a stopped member.
    fn around(members: &str) -> Surroundings {
        let standing = |word: &str| Standing {
            member: word.trim_end_matches(['*', '-']).parse().unwrap(),
            state: if word.ends_with('-') { ProcessState::Stopped } else { ProcessState::Running },
            pid: None,
            usage: None,
            role: if word.contains('*') { "leader" } else { "" },
            status: None,
            lag: 0,
        };
        Surroundings { members: members.split(' ').map(standing).collect(), ..Surroundings::default() }
    }

    #[test]
    fn what_happens_to_members_is_told_once_and_shown_again() {
        let mut history = History::default();
        let moments = [
            ("apiserver-0* apiserver-1 kubelet-2 runtime-2", ""),
            ("apiserver-0*- apiserver-1 kubelet-2 runtime-2", "apiserver-0 down"),
            ("apiserver-0- apiserver-1* kubelet-2 runtime-2-", "node-2 down, apiserver-1 takes over"),
            ("apiserver-0- apiserver-1* kubelet-2- runtime-2-", ""),
            ("apiserver-0 apiserver-1* kubelet-2- runtime-2-", "apiserver-0 is running again"),
        ];
        for (time, (members, told)) in (10..).step_by(10).zip(moments) {
            let happened = history.note(time, &around(members));
            assert_eq!(happened.iter().map(|what| what.words(Language::English)).collect::<Vec<_>>().join(", "), told);
        }
        let leader = |time| history.at(time).leader(Role::Apiserver).map(|leader| leader.member.index);
        assert_eq!([9, 10, 25, 30].map(leader), [None, Some(0), None, Some(1)]);
    }

    #[test]
    fn a_request_counts_when_it_was_sent() {
        let (mut history, picture) = (History::default(), Picture::default());
        let load = Some(Load { service: "default/web".to_owned(), ..Load::default() });
        history.note(0, &Surroundings { load, ..Surroundings::default() });
        let mut count = |notes| history.count(notes, &Backends::of(&picture, "default/web"), None);
        assert_eq!(count(vec![(10, None), (20, None), (600, None), (600, Some(Ok("yes".to_owned())))]), None);
        let late = |sent| vec![(sent, Some(Err("no response within 5s".to_owned())))];
        assert_eq!((count(late(10)), count(late(20))), (Some(499), None));
        let failed =
            |time| history.at(time).load.unwrap().periods.iter().map(|period| period.failed).collect::<Vec<_>>();
        assert_eq!((failed(499), failed(500)), (vec![2], vec![2, 0]));
    }
}

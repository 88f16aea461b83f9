//! Checks a history of writes against every invariant. Also computes the minimum and maximum pod counts in the history.

use std::fmt::{self, Display};
use std::ops::RangeInclusive;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_collections::Order;

use crate::history::{Author, Change, History, Transition, World};
use crate::invariants::{ALL, Checker, Rule, Write, deposed};

/// The result of judging a history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Judgement {
    /// The range of revisions that were checked.
    pub revisions: RangeInclusive<u64>,
    /// The number of changes that were checked.
    pub changes: usize,
    /// The names of the invariants.
    pub invariants: Vec<&'static str>,
    /// The violations, ordered by revision.
    pub violations: Vec<ViolationRecord>,
}

/// A write that violates an invariant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ViolationRecord {
    /// The revision of the write.
    pub revision: u64,
    /// The controller that made the write, and its process if known.
    pub writer: String,
    /// When the recorder received the write.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The name of the violated invariant.
    pub invariant: &'static str,
    /// The details.
    pub message: String,
    /// Whether the writer was a deposed leader, or had not yet seen a write of one.
    #[serde(skip)]
    pub is_of_two_leaders: bool,
}

impl Display for ViolationRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { revision, writer, invariant, message, at, .. } = self;
        write!(f, "revision {revision}, written by {writer} after {:.1} s: {message} ({invariant})", at.as_secs_f64())
    }
}

/// Checks a history against all invariants.
#[must_use]
pub fn judge(revisions: RangeInclusive<u64>, history: &History) -> Judgement {
    let mut judge = Judge::new(history.start.clone(), history.time_divisor);
    judge.read(history, |_| {});
    judge.finish(revisions).0
}

/// Checks changes one at a time, and keeps only the current state.
pub struct Judge {
    world: World,
    second: Duration,
    checkers: Vec<(Rule, Box<dyn Checker<String>>)>,
    violations: Vec<ViolationRecord>,
    changes: usize,
    /// The revision and the time of the latest change.
    latest: (u64, Duration),
    deposed_writes: deposed::Writes,
}

impl Judge {
    /// Starts at a state. For `time_divisor`, see [`History::time_divisor`].
    #[must_use]
    pub fn new(start: World, time_divisor: u32) -> Self {
        let checkers = ALL.iter().map(|invariant| (invariant.rule, (invariant.checker)(&start))).collect();
        Self::with_checkers(start, time_divisor, checkers)
    }

    pub(crate) fn with_checkers(
        world: World,
        time_divisor: u32,
        checkers: Vec<(Rule, Box<dyn Checker<String>>)>,
    ) -> Self {
        let second = Duration::from_secs(1) / time_divisor.max(1);
        let (violations, deposed_writes) = (Vec::new(), deposed::Writes::default());
        Self { world, second, checkers, violations, changes: 0, latest: (0, Duration::ZERO), deposed_writes }
    }

    /// Checks all changes of a history, and shows each to `visit`.
    pub fn read(&mut self, history: &History, mut visit: impl FnMut(&Transition<'_>)) {
        let mut authors = history.authors.iter().peekable();
        for change in &history.changes {
            while let Some((revision, author)) = authors.next_if(|(revision, _)| **revision <= change.revision) {
                self.check_author(*revision, author);
            }
            let written = history.not_before(change.revision)..=history.not_after(change.revision);
            visit(&self.check_change(change, history.authors.get(&change.revision), written));
        }
        authors.for_each(|(revision, author)| self.check_author(*revision, author));
    }

    /// Checks the author of the next write, whose change follows if its kind is recorded.
    pub fn check_author(&mut self, revision: u64, author: &Author) {
        for (rule, checker) in &mut self.checkers {
            let found = checker.check_author(revision, author);
            if found.is_some() && rule.name == deposed::RULE.name {
                self.deposed_writes.latest = revision;
            }
            self.violations.extend(found.map(|message| record(rule, (revision, self.latest.1), Some(author), message)));
        }
    }

    /// Checks the next change, which was made at some time in `written`.
    pub fn check_change<'a>(
        &'a mut self,
        change: &'a Change,
        author: Option<&Author>,
        written: RangeInclusive<Duration>,
    ) -> Transition<'a> {
        let previous = self.world.apply(change);
        (self.changes, self.latest) = (self.changes + 1, (change.revision, change.at));
        let (not_before, not_after) = written.into_inner();
        let (world, second) = (&self.world, self.second);
        let write = Write { change, previous: previous.as_ref(), world, author, not_before, not_after, second };
        let is_of_two_leaders = self.deposed_writes.explain(&write);
        for (rule, checker) in &mut self.checkers {
            let found = checker.check_write(&write).into_iter().filter(|_| !write.is_by_user());
            let record = |message| ViolationRecord { is_of_two_leaders, ..record(rule, self.latest, author, message) };
            self.violations.extend(found.map(record));
        }
        Transition { change, previous, world }
    }

    /// Checks the final state, and returns it too.
    #[must_use]
    pub fn finish(mut self, revisions: RangeInclusive<u64>) -> (Judgement, World) {
        for (rule, checker) in &self.checkers {
            let found = checker.check_end(&self.world).into_iter();
            self.violations.extend(found.map(|message| record(rule, self.latest, None, message)));
        }
        self.violations.order_by_key(|violation| violation.revision);
        let invariants = self.checkers.iter().map(|(rule, _)| rule.name).collect();
        (Judgement { revisions, changes: self.changes, invariants, violations: self.violations }, self.world)
    }
}

fn record(rule: &Rule, (revision, at): (u64, Duration), author: Option<&Author>, message: String) -> ViolationRecord {
    let writer = match author {
        Some(Author { elected: Some(election), .. }) => format!("{} of {}", rule.writer, election.holder),
        Some(Author { elected: None, user, .. }) => user.clone(),
        None => rule.writer.to_owned(),
    };
    ViolationRecord { revision, writer, at, invariant: rule.name, message, is_of_two_leaders: false }
}

/// The minimum and maximum pod counts in a part of a history. They are only reported and not checked, because pods may
/// fail at any time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Extremes {
    /// The smallest number of ready pods that were not terminating.
    #[serde(rename = "leastReady")]
    pub min_ready: usize,
    /// The largest number of pods that were neither terminated nor terminating.
    #[serde(rename = "mostActive")]
    pub max_active: usize,
}

/// Returns the minimum and maximum pod counts after the time `since`.
#[must_use]
pub fn extremes(history: &History, since: Duration) -> Extremes {
    let mut extremes = Extremes { min_ready: usize::MAX, max_active: 0 };
    let mut update = |world: &World| {
        extremes.min_ready = extremes.min_ready.min(world.counts().ready);
        extremes.max_active = extremes.max_active.max(world.counts().active);
    };
    if history.changes.first().is_none_or(|first| first.at > since) {
        update(&history.start);
    }
    history.walk(|step| {
        if step.change.at > since {
            update(step.world);
        }
    });
    extremes
}

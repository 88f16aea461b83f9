//! Judges what became of an update, from its first write to the end of the second run. This module does no I/O.

use squall_lab::objects::Snapshot;
use squall_lab::runner::{Attempt, ClientRecord, Overlapped, Write, Writer};

use crate::cause::Cause;
use crate::cell::{Afterwards, Outcome, Repair, SecondRun, listed};
use crate::difference::Difference;
use crate::goal::Goal;
use crate::services::Serving;
use crate::step;

/// What an update does without faults.
pub struct Baseline {
    pub writes: Vec<Write>,
    /// How it ends.
    pub own: Version,
    /// How the deploy of a newer version ends: without the update before it, and with it. Empty if there is none.
    pub newer: Vec<Version>,
    /// The Services that have ready pods before the update.
    pub serving_before: Serving,
    /// What follows a run that does not reach the goal.
    pub afterwards: Afterwards,
    /// Whether a repetition writes anything. If that is meant to fail, only this tells it from a refusal to start.
    pub repetition_writes: bool,
}

/// How a deploy ends without faults.
pub struct Version {
    pub goal: Goal,
    /// The Services that have ready pods then.
    pub serving: Serving,
    /// Whether the deploy is meant to fail.
    pub is_failing: bool,
}

/// The story of an update that did not simply finish.
pub struct Trouble {
    /// What the first run has left.
    pub outcome: Outcome,
    pub detail: String,
    /// Whether a failure or an overlap explains a cluster that does not settle.
    pub has_failed: bool,
    pub second_run: Option<SecondRun>,
    /// The Services that are down at the end.
    pub down: Vec<String>,
}

/// How the last run has ended.
struct End {
    /// Whether it was meant to leave the old version.
    is_old: bool,
    left: Vec<Difference>,
}

impl Baseline {
    /// Judges the client of a run. `serving` are the Services with ready pods at the very end.
    pub fn trouble(&self, client: &ClientRecord, writes: &[Write], serving: &Serving) -> Option<Trouble> {
        let ClientRecord { before, first, second, .. } = client;
        let goal = &self.own.goal;
        let differences = self.own.differences(before, &first.objects);
        let missing_write = self.missing_write(writes).filter(|_| first.failure.is_some());
        let first_damage = goal.damage(&first.objects);
        let has_finished = differences.is_empty() && missing_write.is_none();
        let is_intact = !has_finished
            && first.failure.is_some()
            && first_damage.is_empty()
            && goal.is_intact(before, &first.objects);
        let end = match second {
            Some(second) => self.end_of_second_run(client, second, serving),
            None if is_intact => End { is_old: true, left: self.of_old(Vec::new(), serving) },
            None => End { is_old: false, left: self.differences(&self.own, before, &first.objects, serving) },
        };
        let damage = second.as_ref().map_or_else(|| first_damage.clone(), |second| self.damage(&second.objects));
        let error = self.error(second.as_ref(), &end);
        // Nobody needs to repeat an update that has finished, but a newer version must get through.
        let is_blocked = self.afterwards == Afterwards::Next && error.is_some();
        if has_finished && end.left.is_empty() && damage.is_empty() && !is_blocked {
            return None;
        }
        let cause = match (missing_write, &first.failure) {
            (Some(write), Some(_)) if !is_intact => {
                format!("the client ended before the step \"{}\"", step::describe(write))
            }
            (_, Some(failure)) => failure.text.clone(),
            (_, None) if self.own.is_failing => "the client failed, as it should".to_owned(),
            (_, None) => "the client reported success".to_owned(),
        };
        let state = match (is_intact, has_finished && first_damage.is_empty()) {
            (true, _) => "the old version is intact".to_owned(),
            (false, true) if second.is_some() => "only the second run did harm".to_owned(),
            (false, true) => listed(&texts(end.left.clone())),
            (false, false) => {
                let deleted = first_damage.iter().map(|name| format!("{name} was deleted"));
                listed(&Vec::from_iter(deleted.chain(texts(differences))))
            }
        };
        Some(Trouble {
            outcome: if is_intact { Outcome::RolledBack } else { Outcome::HalfDone },
            detail: if state.is_empty() { cause } else { format!("{cause}; {state}") },
            has_failed: first.failure.is_some() || self.own.is_failing,
            down: down(&end.left),
            second_run: (self.afterwards != Afterwards::Nothing)
                .then(|| second_run(end, damage, error, Cause::of(client))),
        })
    }

    /// Judges two runs that have overlapped, and the further run after them. `serving_between` are the Services with ready
    /// pods before that run.
    pub fn trouble_of_overlap(
        &self,
        client: &ClientRecord,
        later: &Overlapped,
        serving_between: &Serving,
        serving: &Serving,
    ) -> Option<Trouble> {
        let ClientRecord { before, first, second, .. } = client;
        let further = second.as_ref()?;
        let (reports, mut left, mut error) = match (&first.failure, &later.failure) {
            (_, None) => ("the later run succeeded", self.of_next(before, &first.objects, serving_between), None),
            (None, Some(_)) => {
                let left = self.differences(&self.own, before, &first.objects, serving_between);
                ("only the earlier run succeeded", left, None)
            }
            (Some(_), Some(failure)) => ("both runs failed", Vec::new(), Some(failure.to_string())),
        };
        let at_end = self.of_next(before, &further.objects, serving);
        let mut detail = format!("{reports}, but the cluster does not have its version");
        if error.is_some() {
            reports.clone_into(&mut detail);
        } else if left.is_empty() {
            detail = format!("{reports}, and a further run followed");
            (left, error) = (at_end.clone(), further.failure.as_ref().map(ToString::to_string));
        }
        let run = second_run(End { is_old: false, left }, self.damage(&further.objects), error, Some(Cause::Overlap));
        (run.result != Repair::Repaired).then(|| Trouble {
            outcome: Outcome::HalfDone,
            detail,
            has_failed: true,
            down: down(&at_end),
            second_run: Some(run),
        })
    }

    /// Returns the first usual write of the client that is not among `writes`.
    fn missing_write(&self, writes: &[Write]) -> Option<&Write> {
        let is_of_client = |write: &&Write| write.writer == Writer::Client;
        let mut made: Vec<&Write> = writes.iter().filter(is_of_client).collect();
        self.writes.iter().filter(is_of_client).find(|usual| {
            let index = made.iter().position(|write| usual.position.matches(&write.position));
            index.map(|index| made.remove(index)).is_none()
        })
    }

    /// A repair command may lead to either version, so it is judged by the one that it has come closer to.
    fn end_of_second_run(&self, client: &ClientRecord, second: &Attempt, serving: &Serving) -> End {
        let left = self.of_next(&client.before, &second.objects, serving);
        if left.is_empty() || self.afterwards != Afterwards::Repair {
            return End { is_old: false, left };
        }
        let of_old = self.own.goal.differences_from_old(&client.before, &client.first.objects, &second.objects);
        let of_old = self.of_old(of_old, serving);
        let distance = |left: &[Difference]| (left.iter().filter(|it| it.is_of_value()).count(), left.len());
        match distance(&of_old) <= distance(&left) {
            true => End { is_old: true, left: of_old },
            false => End { is_old: false, left },
        }
    }

    /// Returns the ways in which the next deploy may end.
    fn next(&self) -> &[Version] {
        if self.newer.is_empty() { std::slice::from_ref(&self.own) } else { &self.newer }
    }

    /// Returns how a run differs from the closest of those ends. An object that any of them has is not left over.
    fn of_next(&self, before: &Snapshot, after: &Snapshot, serving: &Serving) -> Vec<Difference> {
        let all = Vec::from_iter(self.next().iter().map(|version| self.differences(version, before, after, serving)));
        let counts =
            |it: &&Difference| !matches!(it, Difference::LeftOver(_)) || all.iter().all(|one| one.contains(it));
        all.iter()
            .map(|one| Vec::from_iter(one.iter().filter(counts).cloned()))
            .min_by_key(Vec::len)
            .unwrap_or_default()
    }

    fn differences(
        &self,
        version: &Version,
        before: &Snapshot,
        after: &Snapshot,
        serving: &Serving,
    ) -> Vec<Difference> {
        with_services(version.differences(before, after), serving, &version.serving, &self.serving_before)
    }

    fn of_old(&self, differences: Vec<Difference>, serving: &Serving) -> Vec<Difference> {
        with_services(differences, serving, &self.serving_before, &self.own.serving)
    }

    /// Returns the destroyed objects that every end of the next deploy keeps.
    fn damage(&self, after: &Snapshot) -> Vec<String> {
        let all = self.next().iter().map(|version| version.goal.damage(after));
        all.reduce(|one, other| one.into_iter().filter(|name| other.contains(name)).collect()).unwrap_or_default()
    }

    /// Returns how the second run has failed.
    fn error(&self, second: Option<&Attempt>, end: &End) -> Option<String> {
        let must_write = self.own.is_failing && self.afterwards == Afterwards::Repeat && self.repetition_writes;
        match second {
            Some(Attempt { failure: Some(failure), .. }) => Some(failure.to_string()),
            Some(second) => (must_write && !second.has_written).then(|| "it failed before its first write".to_owned()),
            None => (!end.left.is_empty()).then(|| "none, because the first made all its writes".to_owned()),
        }
    }
}

impl Version {
    fn differences(&self, before: &Snapshot, after: &Snapshot) -> Vec<Difference> {
        let mut differences = self.goal.differences(before, after);
        differences.retain(|difference| !(self.is_failing && difference.is_only_failure()));
        differences
    }
}

/// Adds the Services that are down. If nothing else differs, adds those with an image that only the `other` version has.
fn with_services(mut found: Vec<Difference>, actual: &Serving, expected: &Serving, other: &Serving) -> Vec<Difference> {
    let is_alike = found.is_empty();
    for (service, images) in expected {
        let Some(running) = actual.get(service) else {
            found.push(Difference::Down(service.clone()));
            continue;
        };
        let is_wrong = |image: &&String| is_alike && other.get(service).is_some_and(|images| images.contains(*image));
        found.extend(
            running.difference(images).filter(is_wrong).map(|it| Difference::Image(service.clone(), it.clone())),
        );
    }
    found
}

fn down(left: &[Difference]) -> Vec<String> {
    left.iter()
        .filter_map(|it| if let Difference::Down(service) = it { Some(service.to_string()) } else { None })
        .collect()
}

fn second_run(
    End { is_old, left }: End,
    damage: Vec<String>,
    error: Option<String>,
    cause: Option<Cause>,
) -> SecondRun {
    let result = match (error.is_none() && left.is_empty(), damage.is_empty(), is_old) {
        (false, ..) => Repair::NeedsPerson,
        (true, false, _) => Repair::RepairedWithDamage,
        (true, true, true) => Repair::RolledBack,
        (true, true, false) => Repair::Repaired,
    };
    let cause = cause.filter(|_| result == Repair::NeedsPerson);
    SecondRun { result, left: texts(left), compared_with_old: is_old, damage, error, cause }
}

fn texts(mut differences: Vec<Difference>) -> Vec<String> {
    differences.sort();
    differences.iter().map(Difference::to_string).collect()
}

//! Judges what became of an update, from its first write to the end of the second run. This module does no I/O.

use squall_lab::runner::{Attempt, ClientRecord, Write, Writer};

use crate::cell::{Afterwards, Outcome, Repair, SecondRun, listed};
use crate::difference::Difference;
use crate::goal::Goal;
use crate::services::Serving;

/// What an update does without faults.
pub struct Baseline {
    pub writes: Vec<Write>,
    pub goal: Goal,
    /// The Services that have ready pods before the update.
    pub serving_before: Serving,
    /// Those that have ready pods after it.
    pub serving: Serving,
    /// What follows a run that does not reach the goal.
    pub afterwards: Afterwards,
}

/// The story of an update that did not simply finish.
pub struct Trouble {
    /// What the first run has left.
    pub outcome: Outcome,
    pub detail: String,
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
        let differences = self.goal.differences(before, &first.objects);
        let missing_write = self.missing_write(writes).filter(|_| first.failure.is_some());
        let first_damage = self.goal.damage(&first.objects);
        let has_finished = differences.is_empty() && missing_write.is_none();
        let is_intact = !has_finished
            && first.failure.is_some()
            && first_damage.is_empty()
            && self.goal.is_intact(before, &first.objects);
        let end = match second {
            Some(second) => self.end_of_second_run(client, second, serving),
            None if is_intact => End { is_old: true, left: self.of_old(Vec::new(), serving) },
            None => End { is_old: false, left: self.of_new(differences.clone(), serving) },
        };
        let damage = second.as_ref().map_or_else(|| first_damage.clone(), |second| self.goal.damage(&second.objects));
        if has_finished && end.left.is_empty() && damage.is_empty() {
            return None;
        }
        let cause = match (missing_write, &first.failure) {
            (Some(write), Some(_)) if !is_intact => format!("the client ended before the write {}", write.position),
            (_, Some(failure)) => failure.text.clone(),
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
        let down =
            |difference: &Difference| if let Difference::Down(it) = difference { Some(it.to_string()) } else { None };
        Some(Trouble {
            outcome: if is_intact { Outcome::RolledBack } else { Outcome::HalfDone },
            detail: if state.is_empty() { cause } else { format!("{cause}; {state}") },
            down: end.left.iter().filter_map(down).collect(),
            second_run: (self.afterwards != Afterwards::Nothing).then(|| second_run(second.as_ref(), end, damage)),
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
        let left = self.of_new(self.goal.differences(&client.before, &second.objects), serving);
        if left.is_empty() || self.afterwards != Afterwards::Repair {
            return End { is_old: false, left };
        }
        let of_old = self.goal.differences_from_old(&client.before, &client.first.objects, &second.objects);
        let of_old = self.of_old(of_old, serving);
        let distance = |left: &[Difference]| (left.iter().filter(|it| it.is_of_value()).count(), left.len());
        match distance(&of_old) <= distance(&left) {
            true => End { is_old: true, left: of_old },
            false => End { is_old: false, left },
        }
    }

    fn of_new(&self, differences: Vec<Difference>, serving: &Serving) -> Vec<Difference> {
        with_services(differences, serving, &self.serving, &self.serving_before)
    }

    fn of_old(&self, differences: Vec<Difference>, serving: &Serving) -> Vec<Difference> {
        with_services(differences, serving, &self.serving_before, &self.serving)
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

fn second_run(second: Option<&Attempt>, End { is_old, left }: End, damage: Vec<String>) -> SecondRun {
    let error = match second {
        Some(second) => second.failure.as_ref().map(ToString::to_string),
        None => (!left.is_empty()).then(|| "none, because the first made all its writes".to_owned()),
    };
    let result = match (error.is_none() && left.is_empty(), damage.is_empty(), is_old) {
        (false, ..) => Repair::NeedsPerson,
        (true, false, _) => Repair::RepairedWithDamage,
        (true, true, true) => Repair::RolledBack,
        (true, true, false) => Repair::Repaired,
    };
    SecondRun { result, left: texts(left), compared_with_old: is_old, damage, error }
}

fn texts(mut differences: Vec<Difference>) -> Vec<String> {
    differences.sort();
    differences.iter().map(Difference::to_string).collect()
}

//! What an update does without faults, and how another run differs from that. This module does no I/O.
//!
//! Three *reference runs* show what may vary. Two have other seeds, and in the third the update is repeated. A field on
//! which they disagree is *volatile*: it may have any value, but must change exactly if it does without faults.

mod groups;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;

use squall_lab::objects::{Snapshot, StaleEntry, Written};
use squall_lab::runner::ClientRecord;

use crate::difference::{Difference, kind};
use crate::names::{InventedNames, Names};
use groups::{Group, Groups, Places, Transition, Versions, contains, differing_places, groups, union};

/// The kinds whose loss is named first.
const LASTING_KINDS: [&str; 3] = ["PersistentVolumeClaim", "Service", "Secret"];
const HOOK_ANNOTATION: &str = ".metadata.annotations.helm.sh/hook";

/// The ends of an update without faults.
#[derive(Debug)]
pub struct Goal {
    names: InventedNames,
    /// A run must end like one of these. The first is the one that differences refer to.
    ends: Vec<Transition>,
    volatile: Places,
    /// The volatile fields that every repetition changes again, such as Helm's revision number.
    moving: Places,
    /// The Jobs that must complete, without the fields that vary.
    work: Vec<Written>,
    /// The objects that the update deletes.
    deletable: BTreeSet<String>,
    /// What the update changes without restarting the pods that have read it. A pod that it starts too early has no excuse.
    stale: BTreeSet<StaleEntry>,
    /// What is stale only after a repetition.
    stale_after_repetition: BTreeSet<StaleEntry>,
    /// Kinds, and fields such as `Deployment.spec.replicas`, that the user does not want compared.
    ignored: Vec<String>,
}

impl Goal {
    /// Derives the goal from the reference runs. A repetition that fails, or undoes the update, shows nothing.
    pub fn new(one: &ClientRecord, other: &ClientRecord, twice: Option<&ClientRecord>, ignored: &[String]) -> Self {
        let repetition = twice.and_then(|run| {
            let second = run.second.as_ref().filter(|it| it.failure.is_none() && run.first.failure.is_none())?;
            Some([&run.before, &run.first.objects, &second.objects]).filter(|snapshots| !is_undoing(*snapshots))
        });
        let [in_one, in_other] = [one, other].map(|run| &names_in(&run.before) | &names_in(&run.first.objects));
        let mut names = InventedNames::of_runs(&in_one, &in_other);
        if let Some([before, first, second]) = repetition.map(|snapshots| snapshots.map(names_in)) {
            names.add_repetition(&(&first - &before), &(&(&second - &first) - &before));
        }
        let mut runs = Vec::from([one, other].map(|run| [&run.before, &run.first.objects]));
        runs.extend(repetition.map(|[before, _, second]| [before, second]));
        let ends = Vec::from_iter(runs.iter().map(|[before, after]| Transition::of(before, after, &names)));
        let moving = repetition.map(|snapshots| moving(&snapshots.map(|it| groups(it, &names)))).unwrap_or_default();
        let mut volatile = differing_places(&ends[0].after, &ends[1].after);
        moving.iter().for_each(|(name, paths)| volatile.entry(name.clone()).or_default().extend(paths.clone()));
        let ends_of_runs = Vec::from_iter(runs.iter().map(|[_, after]| *after));
        // Beyond that, a repetition may only remove the oldest of the objects that each run adds.
        let pruned = ends_of_runs[2..].iter().flat_map(|it| &it.deletions).filter_map(|it| names.pattern_of(&it.name));
        let deleted = ends_of_runs[..2].iter().flat_map(|it| &it.deletions).map(|it| names.general(&it.name));
        let in_older_pods = |snapshot: &Snapshot| stale(snapshot, ..=snapshot.since, &names);
        let always_stale = &in_older_pods(&one.first.objects) & &in_older_pods(&other.first.objects);
        let stale_only_later = repetition.map(|[_, first, second]| &in_older_pods(second) - &stale(first, .., &names));
        Self {
            work: work(&ends_of_runs, &names),
            deletable: deleted.chain(pruned).collect(),
            stale_after_repetition: &stale_only_later.unwrap_or_default() - &always_stale,
            stale: always_stale,
            ignored: ignored.to_vec(),
            names,
            ends,
            volatile,
            moving,
        }
    }

    /// Returns how a run differs from the goal. `before` is the state at its start.
    pub fn differences(&self, before: &Snapshot, after: &Snapshot) -> Vec<Difference> {
        let actual = Transition::of(before, after, &self.names);
        let mut found = self.compare(&self.ends[0], &actual);
        if !found.is_empty() && self.ends[1..].iter().any(|end| self.compare(end, &actual).is_empty()) {
            found.clear();
        }
        found.extend(self.disagreeing_secrets(&actual.after));
        found.extend(self.work_not_done(after).chain(self.newly_stale(before, after)));
        found
    }

    /// Returns how a repair has ended otherwise than its run has started. It may have given a new value to the fields that
    /// any deploy changes. `found` is the state before the repair.
    pub fn differences_from_old(&self, before: &Snapshot, found: &Snapshot, after: &Snapshot) -> Vec<Difference> {
        let mut renewed = differing_places(&groups(found, &self.names), &groups(after, &self.names));
        renewed.iter_mut().for_each(|(name, paths)| paths.retain(|path| contains(&self.moving, name, path)));
        self.changes(before, after, &renewed)
    }

    /// Returns what any second run changes, apart from the volatile fields.
    pub fn changes_of_repetition(&self) -> Vec<Difference> {
        let changes = self.ends.get(2).map(|repeated| self.compare(&self.ends[0], repeated)).unwrap_or_default();
        changes.into_iter().chain(self.stale_after_repetition.iter().cloned().map(Difference::Stale)).collect()
    }

    /// Returns whether a run has left exactly what it has found.
    pub fn is_intact(&self, before: &Snapshot, after: &Snapshot) -> bool {
        self.changes(before, after, &Places::new()).is_empty()
    }

    /// Returns the objects that a run has destroyed, and that the update keeps.
    pub fn damage(&self, after: &Snapshot) -> Vec<String> {
        let lost = after.deletions.iter().filter(|deletion| deletion.is_loss).map(|deletion| deletion.name.clone());
        let is_kept = |name: &String| !self.deletable.contains(&self.names.general(name)) && !self.is_ignored(name, "");
        let mut damage = Vec::from_iter(lost.filter(is_kept));
        damage.sort_by_key(|name| LASTING_KINDS.iter().take_while(|lasting| **lasting != kind(name)).count());
        damage
    }

    /// Returns the volatile fields.
    pub fn volatile(&self) -> Vec<String> {
        let places = self.volatile.iter().flat_map(|(name, paths)| paths.iter().map(move |path| (name, path)));
        let places = places.filter(|(name, path)| !self.is_ignored(name, path));
        places.map(|(name, path)| format!("{name} {path}")).collect()
    }

    fn compare(&self, expected: &Transition, actual: &Transition) -> Vec<Difference> {
        let all = [&expected.before, &expected.after, &actual.before, &actual.after];
        let names: BTreeSet<&String> = all.into_iter().flat_map(Groups::keys).collect();
        let difference = |name: &String| {
            let (expected, actual) = (expected.of_object(name), actual.of_object(name));
            let (expected, actual) = (expected.or_untouched(actual), actual.or_untouched(expected));
            let counts = self.ends.iter().filter_map(|end| end.after.get(name)).map(|group| group.count);
            let is_usual = |count| counts.clone().min() <= Some(count) && Some(count) <= counts.clone().max();
            match (expected.after, actual.after) {
                (Some(one), Some(other)) if one.count == other.count || is_usual(other.count) => {
                    let mut paths = union(&one.values, &other.values).filter(|path| !self.is_ignored(name, path));
                    paths.find_map(|path| self.field_difference(name, path, expected, actual))
                }
                (one, other) => count_difference(name, one, other),
            }
        };
        names.into_iter().filter(|name| !self.is_ignored(name, "")).filter_map(difference).collect()
    }

    fn field_difference(
        &self,
        name: &str,
        path: &str,
        expected: Versions<'_>,
        actual: Versions<'_>,
    ) -> Option<Difference> {
        let [old, wanted, own_old, found] =
            [expected.before, expected.after, actual.before, actual.after].map(|group| group?.values.get(path));
        let place = || (name.to_owned(), path.to_owned());
        match contains(&self.volatile, name, path) && wanted.is_some() && found.is_some() {
            true if old == wanted => {
                (own_old != found).then(place).map(|(name, path)| Difference::Changed { name, path })
            }
            true => (own_old == found).then(place).map(|(name, path)| Difference::Unchanged { name, path }),
            false => value_difference(name, path, wanted, found),
        }
    }

    fn changes(&self, before: &Snapshot, after: &Snapshot, exempt: &Places) -> Vec<Difference> {
        let Transition { before: old, after: new } = &Transition::of(before, after, &self.names);
        // What the update runs once and then keeps is only a record.
        let is_record = |name: &String| {
            let of_goal = self.ends[0].after.get(name);
            let is_new_hook = |group: &Group| group.values.contains_key(HOOK_ANNOTATION) && !old.contains_key(name);
            of_goal.is_some_and(|group| kind(name) == "Job" || is_new_hook(group))
        };
        let difference = |name: &String| match (old.get(name), new.get(name)) {
            (Some(one), Some(other)) if one.count == other.count => {
                let is_compared = |path: &&str| !self.is_ignored(name, path) && !contains(exempt, name, path);
                let mut paths = union(&one.values, &other.values).filter(is_compared);
                paths.find_map(|path| value_difference(name, path, one.values.get(path), other.values.get(path)))
            }
            (one, other) => count_difference(name, one, other),
        };
        let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
        let names = names.into_iter().filter(|name| !self.is_ignored(name, "") && !is_record(name));
        names.filter_map(difference).chain(self.newly_stale(before, after)).collect()
    }

    /// A random value that several Secrets share without faults must still be shared.
    fn disagreeing_secrets(&self, actual: &Groups) -> Vec<Difference> {
        let mut first_places = BTreeMap::new();
        let secrets = self.volatile.iter().filter(|(name, _)| kind(name) == "Secret");
        let places = secrets.flat_map(|(name, paths)| paths.iter().map(move |path| (name, path)));
        let disagreement = |(name, path): (&String, &String)| {
            let [one, other, found] =
                [&self.ends[0].after, &self.ends[1].after, actual].map(|it| it.get(name)?.values.get(path));
            let (place, shared) =
                first_places.entry((one?, other?)).or_insert_with(|| (format!("{name} {path}"), found));
            (*shared != found).then(|| Difference::Unshared(format!("{name} {path}"), place.clone()))
        };
        places
            .filter(|(name, path)| path.starts_with(".data.") && !self.is_ignored(name, path))
            .filter_map(disagreement)
            .collect()
    }

    /// Gives each Job of the goal a counterpart of its own: one with the same containers, and not another Job's name.
    fn work_not_done(&self, after: &Snapshot) -> impl Iterator<Item = Difference> {
        let mut done =
            Vec::from_iter(after.completed_jobs.iter().map(|job| (self.names.general(&job.name), &job.values)));
        let lacks_counterpart = move |job: &&Written| {
            let counterpart = done.iter().position(|(name, values)| {
                (*name == job.name || self.work.iter().all(|other| other.name != *name))
                    && job.values.iter().all(|(path, value)| values.get(path) == Some(value))
            });
            counterpart.map(|index| done.remove(index)).is_none()
        };
        let work = self.work.iter().filter(|job| !self.is_ignored(&job.name, ""));
        work.filter(lacks_counterpart).map(|job| Difference::WorkNotDone(job.name.clone()))
    }

    fn newly_stale(&self, before: &Snapshot, after: &Snapshot) -> impl Iterator<Item = Difference> {
        let inherited = &stale(before, .., &self.names) & &stale(after, ..=before.since, &self.names);
        let entries = &(&stale(after, .., &self.names) - &inherited) - &self.stale;
        let is_compared = |it: &StaleEntry| {
            !self.stale_after_repetition.contains(it) && !self.is_ignored(&it.object, &format!(".data.{}", it.key))
        };
        entries.into_iter().filter(is_compared).map(Difference::Stale)
    }

    fn is_ignored(&self, name: &str, path: &str) -> bool {
        self.ignored.iter().any(|ignored| {
            let (ignored_kind, field) = ignored.split_at(ignored.find('.').unwrap_or(ignored.len()));
            let rest = path.strip_prefix(field).filter(|rest| rest.is_empty() || rest.starts_with('.'));
            ignored_kind.eq_ignore_ascii_case(kind(name)) && rest.is_some()
        })
    }
}

/// Returns whether a repetition restores the old objects, or removes a field that the update has set.
fn is_undoing(snapshots: [&Snapshot; 3]) -> bool {
    let [before, first, second] = snapshots.map(|snapshot| groups(snapshot, &InventedNames::default()));
    let is_removed = |name: &String, path: &String| {
        let [before, first, second] = [&before, &first, &second].map(|groups| groups.get(name)?.values.get(path));
        first.is_some() && first != before && second.is_none()
    };
    let changed = differing_places(&first, &second);
    second == before || changed.iter().any(|(name, paths)| paths.iter().any(|path| is_removed(name, path)))
}

fn names_in(snapshot: &Snapshot) -> Names<'_> {
    snapshot.objects.iter().chain(&snapshot.completed_jobs).map(|object| object.name.as_str()).collect()
}

/// Returns the stale entries whose oldest pod has started at one of these revisions.
fn stale(snapshot: &Snapshot, started: impl RangeBounds<u64>, names: &InventedNames) -> BTreeSet<StaleEntry> {
    let general = |StaleEntry { workload, object, key }: &StaleEntry| StaleEntry {
        workload: names.general(workload),
        object: names.general(object),
        key: key.clone(),
    };
    snapshot.stale.iter().filter(|(_, since)| started.contains(since)).map(|(entry, _)| general(entry)).collect()
}

/// Returns the Jobs that have completed in the first two of the runs, with the fields on which all runs agree.
fn work(runs: &[&Snapshot], names: &InventedNames) -> Vec<Written> {
    let stable = |job: &Written| {
        let name = names.general(&job.name);
        let is_peer = |other: &&Written| names.general(&other.name) == name;
        runs[1].completed_jobs.iter().find(is_peer)?;
        let peers = Vec::from_iter(runs.iter().flat_map(|run| &run.completed_jobs).filter(is_peer));
        let mut values = job.values.clone();
        values.retain(|path, value| peers.iter().all(|peer| peer.values.get(path) == Some(value)));
        Some(Written { name, values })
    };
    runs[0].completed_jobs.iter().filter_map(stable).collect()
}

/// Returns the fields that have three different values: before an update, after it, and after its repetition.
fn moving([before, first, second]: &[Groups; 3]) -> Places {
    let mut places = differing_places(first, second);
    for (name, paths) in &mut places {
        paths.retain(|path| {
            let [before, first, second] = [before, first, second].map(|groups| groups.get(name)?.values.get(path));
            first.is_some() && second.is_some() && before != first && before != second
        });
    }
    places
}

fn count_difference(name: &str, expected: Option<&Group>, actual: Option<&Group>) -> Option<Difference> {
    let name = name.to_owned();
    match [expected, actual].map(|group| group.map_or(0, |group| group.count)) {
        [0, 0] => None,
        [0, _] => Some(Difference::LeftOver(name)),
        [_, 0] => Some(Difference::Missing(name)),
        [expected, actual] => Some(Difference::Count { name, actual, expected }),
    }
}

fn value_difference(name: &str, path: &str, expected: Option<&String>, actual: Option<&String>) -> Option<Difference> {
    (expected != actual).then(|| match (name.to_owned(), expected.cloned(), actual.cloned()) {
        (name, Some(expected), Some(actual)) if path.is_empty() => Difference::Release { name, actual, expected },
        (name, expected, actual) => Difference::Value { name, path: path.to_owned(), actual, expected },
    })
}

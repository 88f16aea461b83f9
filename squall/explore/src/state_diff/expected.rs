//! The state that the baseline runs had after each phase, and the comparison of other runs with these states.

use std::collections::{BTreeMap, BTreeSet};

use squall_collections::Order;
use squall_lab::objects::fields::{self, Path, dotted};
use squall_lab::objects::{Aliases, Change, State};

use super::difference::{Difference, Mismatch};
use super::generated_keys::{ANY_KEY, GeneratedKeys};
use super::judge::{self, Departure, Group};
use crate::trace::{STEP_USER, Trace};
use crate::webhooks::CONFIGURATION_KINDS;

/// Kinds that are not compared. They either record history, or their content is split into objects arbitrarily, as for
/// EndpointSlices.
const HISTORY_KINDS: [&str; 5] =
    ["ControllerRevision", "CustomResourceDefinition", "EndpointSlice", "IPAddress", "VolumeAttachment"];
/// Kinds that intentionally outlive the objects that use them.
pub const RETAINED_KINDS: [&str; 2] = ["PersistentVolumeClaim", "PersistentVolume"];
/// The user names under which the apiservers write.
const APISERVER_USERS: [&str; 3] = ["", "system:apiserver", "kube-apiserver"];

static NO_OBJECTS: Group = Group { count: 0, fields: BTreeMap::new() };

/// Flattened objects by normalized name.
type Snapshot = BTreeMap<SnapshotKey, Group>;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct SnapshotKey {
    /// The normalized name, including kind and namespace.
    object_name: String,
    kind: &'static str,
}

/// The expected state after each phase (startup, step or cleanup), and the rules for comparing other runs with these
/// states.
#[derive(Debug, Default)]
pub struct StateDiff {
    ignored: Vec<String>,
    /// The kinds and names of the objects that exist in every baseline run.
    stable: BTreeSet<(&'static str, String)>,
    /// The kinds for which the controller invents names that differ between runs.
    varying: BTreeSet<&'static str>,
    generated_keys: BTreeMap<SnapshotKey, GeneratedKeys>,
    /// For each phase, one snapshot per baseline run.
    snapshots: BTreeMap<usize, Vec<Snapshot>>,
}

/// A field of a group of objects. An empty path stands for the whole group.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Field {
    key: SnapshotKey,
    path: Path,
}

/// A field on which the baseline runs disagree at the end of one phase.
struct Noise {
    field: Field,
    phase: usize,
    /// Whether some of the runs agree.
    has_repeated_value: bool,
}

impl StateDiff {
    /// Builds the expected states from the baseline runs.
    pub fn from_traces(traces: &[Trace], ignored: &[String]) -> Self {
        let mut state_diff = Self { ignored: ignored.to_vec(), ..Self::default() };
        let names = |trace: &Trace| -> BTreeSet<(&'static str, String)> {
            let aliases = state_diff.aliases(&trace.changes);
            trace
                .changes
                .iter()
                .map(|change| (change.kind.info().kind, aliases.apply_to(change.meta("name"))))
                .collect()
        };
        let names: Vec<_> = traces.iter().map(names).collect();
        let (stable, others): (BTreeSet<_>, BTreeSet<_>) =
            names.iter().flatten().cloned().partition(|name| names.iter().all(|all| all.contains(name)));
        state_diff.stable = stable;
        state_diff.varying = others.into_iter().map(|(kind, _)| kind).collect();
        state_diff.generated_keys = state_diff.find_generated_keys(traces);
        for trace in traces {
            for (number, snapshot) in state_diff.settled_snapshots(trace) {
                state_diff.snapshots.entry(number).or_default().push(snapshot);
            }
        }
        state_diff
    }

    /// Returns how `state`, at the end of phase `number`, differs from the baseline. Object counts come first.
    pub fn compare(&self, number: usize, trace: &Trace, state: &State) -> Vec<Difference> {
        let snapshot = self.snapshot(state.values(), &self.aliases(&trace.changes));
        let mut found = Vec::new();
        for (key, departure) in self.departures(number, trace, &snapshot) {
            if let Departure::Wrong(mismatch) = departure {
                found.push(Difference { object_name: key.object_name, mismatch });
            }
        }
        found.order_by_key(|difference| !matches!(difference.mismatch, Mismatch::Count { .. }));
        found
    }

    /// Returns a field that a fault in `fault_phase` may have changed, but that cannot be compared. `written` holds the
    /// fields of the write at which the fault was injected.
    pub fn unverified(&self, trace: &Trace, fault_phase: usize, written: &[Field]) -> Option<Field> {
        let snapshots = self.settled_snapshots(trace);
        let (&first, _) = snapshots.range(fault_phase..).next()?;
        let is_written =
            |field: &Field| written.iter().any(|it| it.key == field.key && it.path.starts_with(&field.path));
        if let Some(noise) = self.noise().into_iter().find(|noise| noise.phase == first && is_written(&noise.field)) {
            return Some(noise.field);
        }
        for (&number, snapshot) in snapshots.range(first..) {
            // Whatever a random value is, it must change in the same phases as in the baseline runs.
            let changes_differently = |key: &SnapshotKey, path: &Path| {
                let Some((&earlier, before)) = snapshots.range(..number).next_back() else { return false };
                let changes = |old: &Group, new: &Group| old.values(path) != new.values(path);
                let mut baseline = self.groups(earlier, key).into_iter().zip(self.groups(number, key));
                baseline.all(|(old, new)| changes(old, new) != changes(group(before, key), group(snapshot, key)))
            };
            for (key, departure) in self.departures(number, trace, snapshot) {
                let path = match departure {
                    Departure::Unusual(path) => path,
                    Departure::Random(path) if changes_differently(&key, &path) => path,
                    Departure::MoreKeys(path) if !trace.has_restart() => path,
                    Departure::Wrong(_) | Departure::Random(_) | Departure::MoreKeys(_) => continue,
                };
                return Some(Field { key, path });
            }
        }
        None
    }

    /// Returns the fields that the change with this revision set, altered or removed.
    pub fn changed_fields(&self, trace: &Trace, revision: u64) -> Vec<Field> {
        let Some(change) = trace.changes.iter().find(|change| change.revision == revision) else { return Vec::new() };
        let previous = trace.changes.iter().rfind(|it| it.key == change.key && it.revision < revision);
        let aliases = self.aliases(&trace.changes);
        let [old, new] = [previous, Some(change)].map(|it| self.snapshot(it.filter(|it| !it.is_deleted), &aliases));
        let paths = old.iter().chain(&new).flat_map(|(key, group)| group.fields.keys().map(move |path| (key, path)));
        let changed = paths.filter(|(key, path)| group(&old, key).values(path) != group(&new, key).values(path));
        changed.map(|(key, path)| Field { key: key.clone(), path: path.clone() }).collect()
    }

    /// Describes the objects and fields that differ between the baseline runs, with the steps in which they do.
    pub fn masked(&self) -> Vec<String> {
        let mut steps: BTreeMap<Field, Vec<String>> = BTreeMap::new();
        for Noise { field, phase, .. } in self.noise() {
            steps.entry(field).or_default().push(phase.to_string());
        }
        steps.iter().map(|(field, steps)| format!("{} (after step {})", field.name(), steps.join(", "))).collect()
    }

    /// Returns whether some baseline runs agree on a noisy field. All of them may then agree elsewhere by chance.
    pub fn may_agree_by_chance(&self) -> bool {
        self.noise().iter().any(|noise| noise.has_repeated_value)
    }

    /// Returns whether the `ignore` list covers the whole kind of the changed object.
    pub fn ignores(&self, change: &Change) -> bool {
        self.ignored_paths(change).any(str::is_empty)
    }

    /// Returns the field paths that the `ignore` list names for the changed object. An empty path means the whole
    /// object.
    fn ignored_paths(&self, change: &Change) -> impl Iterator<Item = &str> {
        let info = change.kind.info();
        let parts = self.ignored.iter().map(|ignored| ignored.split_at(ignored.find('.').unwrap_or(ignored.len())));
        parts.filter(|(kind, _)| kind.eq_ignore_ascii_case(info.kind) || *kind == info.plural).map(|(_, path)| path)
    }

    /// Returns the aliases of the objects created in `changes`.
    pub fn aliases(&self, changes: &[Change]) -> Aliases {
        Aliases::of(changes, |kind, name| {
            self.varying.contains(kind) && !self.stable.contains(&(kind, name.to_owned()))
        })
    }

    fn find_generated_keys(&self, traces: &[Trace]) -> BTreeMap<SnapshotKey, GeneratedKeys> {
        let mut runs: BTreeMap<SnapshotKey, Vec<BTreeSet<Path>>> = BTreeMap::new();
        for trace in traces {
            let mut paths: BTreeMap<SnapshotKey, BTreeSet<Path>> = BTreeMap::new();
            for (key, group) in self.settled_snapshots(trace).into_values().flatten() {
                paths.entry(key).or_default().extend(group.fields.into_keys());
            }
            paths.into_iter().for_each(|(key, paths)| runs.entry(key).or_default().push(paths));
        }
        runs.into_iter().map(|(key, runs)| (key, GeneratedKeys::find(&runs))).collect()
    }

    fn noise(&self) -> Vec<Noise> {
        let mut all = Vec::new();
        for (&phase, runs) in &self.snapshots {
            for key in runs.iter().flat_map(Snapshot::keys).collect::<BTreeSet<_>>() {
                all.extend(judge::noise(&self.groups(phase, key)).into_iter().map(|(path, distinct)| Noise {
                    field: Field { key: key.clone(), path },
                    phase,
                    has_repeated_value: distinct < runs.len(),
                }));
            }
        }
        all
    }

    fn departures(&self, number: usize, trace: &Trace, actual: &Snapshot) -> Vec<(SnapshotKey, Departure)> {
        let Some(runs) = self.snapshots.get(&number) else { return Vec::new() };
        let mut keys: BTreeSet<&SnapshotKey> = runs.iter().chain([actual]).flat_map(Snapshot::keys).collect();
        // If a step started before the previous step settled, the controller may have skipped a state that needs a
        // volume. Retained kinds may then legitimately differ.
        if trace.phases.iter().any(|phase| phase.settled.is_none()) {
            keys.retain(|key| !RETAINED_KINDS.contains(&key.kind));
        }
        let departures = keys.into_iter().flat_map(|key| {
            judge::departures(group(actual, key), &self.groups(number, key))
                .into_iter()
                .map(move |it| (key.clone(), it))
        });
        departures.collect()
    }

    /// Returns a group as each baseline run had it at the end of phase `number`.
    fn groups(&self, number: usize, key: &SnapshotKey) -> Vec<&Group> {
        self.snapshots.get(&number).into_iter().flatten().map(|snapshot| group(snapshot, key)).collect()
    }

    fn settled_snapshots(&self, trace: &Trace) -> BTreeMap<usize, Snapshot> {
        let aliases = self.aliases(&trace.changes);
        let settled = trace.phases.iter().filter_map(|phase| Some((phase.number, phase.settled.as_ref()?)));
        settled.map(|(number, state)| (number, self.snapshot(state.values(), &aliases))).collect()
    }

    fn snapshot<'a>(&self, objects: impl IntoIterator<Item = &'a Change>, aliases: &Aliases) -> Snapshot {
        let mut snapshot = Snapshot::new();
        for change in objects.into_iter().filter(|change| is_compared(change) && !self.ignores(change)) {
            let key = SnapshotKey { object_name: aliases.object_name(change), kind: change.kind.info().kind };
            let generated_keys = self.generated_keys.get(&key);
            let group = snapshot.entry(key).or_default();
            group.count += 1;
            for (path, value) in fields::of(change, aliases) {
                if !self.ignored_paths(change).any(|ignored| is_within(&dotted(&path), ignored)) {
                    let path = generated_keys.map(|keys| keys.generalize(&path)).unwrap_or(path);
                    group.fields.entry(path).or_default().push(value);
                }
            }
        }
        snapshot.values_mut().flat_map(|group| group.fields.values_mut()).for_each(|values| values.sort_unstable());
        snapshot
    }
}

impl Field {
    /// Returns the name of the field in a report, such as `Secret default/db .data.password`.
    pub fn name(&self) -> String {
        format!("{} {}", self.key.object_name, dotted(&self.path)).trim_end().to_owned()
    }

    /// Returns the entry of the `ignore` list that covers the field, such as `Secret.data.password`.
    pub fn ignore_entry(&self) -> String {
        format!("{}{}", self.key.kind, dotted(self.path.split(|key| key == ANY_KEY).next().unwrap_or_default()))
    }
}

fn group<'a>(snapshot: &'a Snapshot, key: &SnapshotKey) -> &'a Group {
    snapshot.get(key).unwrap_or(&NO_OBJECTS)
}

fn is_compared(change: &Change) -> bool {
    let kind = change.kind.info().kind;
    // A Deployment keeps an empty ReplicaSet for each version that it has seen.
    let is_old_version = kind == "ReplicaSet" && change.object["spec"]["replicas"] == 0;
    // Each run registers the webhooks with its own address and certificate.
    let is_registration = CONFIGURATION_KINDS.contains(&kind) && change.user == STEP_USER;
    !is_registration
        && !HISTORY_KINDS.contains(&kind)
        && !is_old_version
        && !APISERVER_USERS.contains(&change.user.as_str())
}

/// Returns whether `path` equals `other` or is nested in it.
fn is_within(path: &str, other: &str) -> bool {
    path.strip_prefix(other).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

//! Compares the objects of a run with those of the baseline runs, which have no faults. This module does no I/O.
//!
//! The comparison ignores what differs between any two runs: generated names, UIDs, timestamps and addresses. It also
//! ignores every field on which the baseline runs disagree.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::{self, Display};

use serde_json::Value;
use squall_lab::objects::{Change, State};
use squall_lab::tap::name_pattern;

use super::trace::Trace;

/// Kinds that are not compared. They either record history, or their content is split into objects arbitrarily, as for
/// EndpointSlices.
const HISTORY_KINDS: [&str; 5] =
    ["ControllerRevision", "CustomResourceDefinition", "EndpointSlice", "IPAddress", "VolumeAttachment"];
/// Kinds that intentionally outlive the objects that use them.
pub const RETAINED_KINDS: [&str; 2] = ["PersistentVolumeClaim", "PersistentVolume"];
/// Incidental fields, which are not compared. They record history, scheduler placement or the identity of the cluster.
const INCIDENTAL_FIELDS: [&str; 13] = [
    "ca.crt",
    "collisionCount",
    "deletionGracePeriodSeconds",
    "deprecated.daemonset.template.generation",
    "generation",
    "kubectl.kubernetes.io/last-applied-configuration",
    "message",
    "nodeName",
    "nodePort",
    "observedGeneration",
    "pod-template-generation",
    "resourceVersion",
    "volume.kubernetes.io/selected-node",
];
/// Name prefixes of further incidental fields and list items.
const INCIDENTAL_PREFIXES: [&str; 2] = ["deployment.kubernetes.io/", "kube-api-access-"];
/// The user names under which the apiservers write.
const APISERVER_USERS: [&str; 3] = ["", "system:apiserver", "kube-apiserver"];
/// The length of a UID and the maximum length of a name.
const UID_LEN: usize = 36;
const MAX_NAME_LEN: usize = 253;
/// The maximum number of characters of a value in a message.
const MAX_VALUE_CHARS: usize = 80;

/// The flattened values of an object, by field path.
type Fields = BTreeMap<String, String>;
/// Flattened objects by normalized name. Objects with generated names share one entry.
type Snapshot = BTreeMap<SnapshotKey, Vec<Fields>>;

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
    /// The objects and field paths on which the baseline runs disagree. An empty path stands for the object count.
    masked: BTreeSet<(String, String)>,
    snapshots: BTreeMap<usize, Snapshot>,
}

/// A difference between a run and the baseline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// The normalized name of the objects, such as `Pod default/web-*`.
    pub object_name: String,
    /// The field path, or an empty string if the object count differs.
    pub path: String,
    kind: &'static str,
    mismatch: Mismatch,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Mismatch {
    /// The number of objects differs.
    Count { actual: usize, expected: usize },
    /// A field differs. Each side has one value per object, sorted. `None` means that the object lacks the field.
    Values { actual: Vec<Option<String>>, expected: Vec<Option<String>> },
}

/// Maps the generated names and UIDs of a run to aliases that are the same in every run.
#[derive(Default)]
pub struct Aliases(HashMap<String, String>);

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
        for trace in traces {
            let aliases = state_diff.aliases(&trace.changes);
            for (number, state) in trace.phases.iter().filter_map(|phase| Some((phase.number, phase.settled.as_ref()?)))
            {
                let snapshot = state_diff.snapshot(state, &aliases);
                let first = state_diff.snapshots.entry(number).or_insert_with(|| snapshot.clone());
                for Difference { object_name, path, mismatch, .. } in differences(&snapshot, first) {
                    // A field that exists in only one run is probably a generated map key, which differs in every run.
                    // Ignore the whole map in that case.
                    let is_generated_key = mismatch.is_one_sided();
                    let parent =
                        path.rsplit_once('.').filter(|_| is_generated_key).map(|(parent, _)| parent.to_owned());
                    state_diff.masked.insert((object_name, parent.unwrap_or(path)));
                }
            }
        }
        state_diff
    }

    /// Returns how `state`, at the end of phase `number`, differs from the baseline.
    pub fn compare(&self, number: usize, trace: &Trace, state: &State) -> Vec<Difference> {
        let Some(expected) = self.snapshots.get(&number) else { return Vec::new() };
        let mut found = differences(&self.snapshot(state, &self.aliases(&trace.changes)), expected);
        found.retain(|it| {
            !self.masked.iter().any(|(object_name, path)| *object_name == it.object_name && is_within(&it.path, path))
        });
        // If a step started before the previous step settled, the controller may have skipped a state that needs a
        // volume. Retained kinds may then legitimately differ.
        if trace.phases.iter().any(|phase| phase.settled.is_none()) {
            found.retain(|it| !RETAINED_KINDS.contains(&it.kind));
        }
        found
    }

    /// Returns the objects and fields that are not compared because they differ between baseline runs.
    pub fn masked(&self) -> Vec<String> {
        self.masked.iter().map(|(object_name, path)| format!("{object_name} {path}").trim_end().to_owned()).collect()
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
        let mut aliases = Aliases::default();
        for change in changes.iter().filter(|change| change.is_new) {
            let kind = change.kind.info().kind;
            let name = change.meta("name");
            let mut alias = aliases.apply_to(&name_pattern(name, change.meta("generateName")));
            if self.varying.contains(kind) && !alias.contains('*') && !self.stable.contains(&(kind, alias.clone())) {
                alias = "*".to_owned();
            }
            aliases.0.extend((alias != name).then(|| (name.to_owned(), alias)));
            aliases.0.insert(change.meta("uid").to_owned(), "*".to_owned());
        }
        aliases
    }

    fn snapshot(&self, state: &State, aliases: &Aliases) -> Snapshot {
        let mut snapshot = Snapshot::new();
        for change in state.values().filter(|change| is_compared(change) && !self.ignores(change)) {
            let mut fields = Fields::new();
            flatten(&normalize(change), "", aliases, &mut fields);
            fields.retain(|path, _| !self.ignored_paths(change).any(|ignored| is_within(path, ignored)));
            let key = SnapshotKey { object_name: aliases.object_name(change), kind: change.kind.info().kind };
            snapshot.entry(key).or_default().push(fields);
        }
        snapshot
    }
}

impl Aliases {
    /// Returns a name for the object that is the same in every run, such as `Pod default/web-*`.
    pub fn object_name(&self, change: &Change) -> String {
        let qualified_name = [change.meta("namespace"), change.meta("name")].map(|name| self.apply_to(name)).join("/");
        format!("{} {}", change.kind.info().kind, qualified_name.trim_start_matches('/'))
    }

    /// Replaces the names and UIDs in `text` with their aliases. This includes a name at the start of a longer word,
    /// and a UID at the end of one.
    pub fn apply_to(&self, text: &str) -> String {
        let is_separator = |character: char| !character.is_ascii_alphanumeric() && character != '-';
        let replaced = text.split_inclusive(is_separator).map(|piece| {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let ends =
                word.match_indices('-').map(|(end, _)| end).chain([word.len()]).filter(|end| *end <= MAX_NAME_LEN);
            let prefix_replaced = ends.rev().find_map(|end| Some(self.0.get(&word[..end])?.clone() + &word[end..]));
            let suffix_replaced = || {
                let (prefix, uid) = word.split_at(word.len().checked_sub(UID_LEN)?);
                Some(format!("{prefix}{}", self.0.get(uid)?))
            };
            prefix_replaced.filter(|_| !word.is_empty()).or_else(suffix_replaced).unwrap_or_else(|| word.to_owned())
                + separator
        });
        replaced.collect()
    }
}

fn is_compared(change: &Change) -> bool {
    let kind = change.kind.info().kind;
    // A Deployment keeps an empty ReplicaSet for each version that it has seen.
    let is_old_version = kind == "ReplicaSet" && change.object["spec"]["replicas"] == 0;
    !HISTORY_KINDS.contains(&kind) && !is_old_version && !APISERVER_USERS.contains(&change.user.as_str())
}

/// Returns a copy of the object in which run-specific values are replaced by comparable ones. For example, the deletion
/// timestamp becomes `isBeingDeleted`.
fn normalize(change: &Change) -> Value {
    let mut object = Value::clone(&change.object);
    let generation = object["metadata"]["generation"].clone();
    let status = object["status"].clone();
    match change.kind.info().kind {
        "Node" => object["status"] = Value::Null,
        "Pod" => object["status"] = status["phase"].clone(),
        _ if status["observedGeneration"].is_number() => {
            object["status"]["isOfThisGeneration"] = (status["observedGeneration"] == generation).into();
        }
        _ => {}
    }
    object["metadata"]["isBeingDeleted"] = (!change.meta("deletionTimestamp").is_empty()).into();
    object
}

/// Returns whether `path` equals `other` or is nested in it.
fn is_within(path: &str, other: &str) -> bool {
    path.strip_prefix(other).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

fn is_incidental(path: &str, name: &str) -> bool {
    // Under `.data` and `.spec`, fields named `message` or `generation` are user data, and must be compared.
    let is_content =
        [".data", ".spec"].iter().any(|it| is_within(path, it)) && ["message", "generation"].contains(&name);
    !is_content && INCIDENTAL_FIELDS.contains(&name)
        || INCIDENTAL_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Replaces loopback addresses in `text`, because each cluster has its own address range.
fn without_addresses(text: &str) -> String {
    let pieces = text.split("127.").map(|piece| piece.trim_start_matches(|it: char| it.is_ascii_digit() || it == '.'));
    let first = text.split("127.").next();
    first.into_iter().chain(pieces.skip(1)).collect::<Vec<_>>().join("ADDRESS")
}

/// Returns whether `text` starts like a timestamp, such as `2026-01-31T`.
fn is_time(text: &str) -> bool {
    matches!(text.as_bytes(), [b'1' | b'2', _, _, _, b'-', _, _, b'-', _, _, b'T' | b' ', ..])
}

fn flatten(value: &Value, path: &str, aliases: &Aliases, fields: &mut Fields) {
    let mut flatten_child = |name: &str, value: &Value| {
        if !is_incidental(path, name) {
            flatten(value, &format!("{path}.{}", aliases.apply_to(name)), aliases, fields);
        }
    };
    let key = |item: &Value| item["type"].as_str().or(item["name"].as_str()).map(str::to_owned);
    let text = match value {
        Value::Null => return,
        Value::Object(all) => return all.iter().for_each(|(name, value)| flatten_child(name, value)),
        Value::Array(items) => {
            let keys: BTreeSet<String> = items.iter().filter_map(key).map(|key| aliases.apply_to(&key)).collect();
            if keys.len() == items.len() {
                return items.iter().for_each(|item| flatten_child(&key(item).unwrap_or_default(), item));
            }
            // Sort the items, because their order only reflects timing.
            let mut items: Vec<String> = items.iter().map(|item| joined(item, aliases)).collect();
            items.sort();
            format!("[{}]", items.join(", "))
        }
        Value::String(text) if is_time(text) => return,
        Value::String(text) => aliases.apply_to(&without_addresses(text)),
        other => other.to_string(),
    };
    fields.insert(path.to_owned(), text);
}

fn joined(item: &Value, aliases: &Aliases) -> String {
    let mut fields = Fields::new();
    flatten(item, "", aliases, &mut fields);
    let texts = fields.iter().map(|(path, text)| if path.is_empty() { text.clone() } else { format!("{path}={text}") });
    texts.collect::<Vec<_>>().join(" ")
}

/// Returns the differences between two snapshots, with differences in object counts first.
fn differences(actual: &Snapshot, expected: &Snapshot) -> Vec<Difference> {
    let mut found = Vec::new();
    for key in actual.keys().chain(expected.keys()).collect::<BTreeSet<_>>() {
        let sides = [actual, expected].map(|snapshot| snapshot.get(key).map_or(&[][..], Vec::as_slice));
        let mut record = |path: &str, mismatch| {
            let SnapshotKey { object_name, kind } = key.clone();
            found.push(Difference { object_name, kind, path: path.to_owned(), mismatch });
        };
        let [actual, expected] = sides.map(<[Fields]>::len);
        if actual != expected {
            record("", Mismatch::Count { actual, expected });
            continue;
        }
        for path in sides.into_iter().flatten().flat_map(Fields::keys).collect::<BTreeSet<_>>() {
            let [actual, expected] = sides.map(|objects| {
                let mut values: Vec<Option<String>> = objects.iter().map(|fields| fields.get(path).cloned()).collect();
                values.sort_unstable();
                values
            });
            if actual != expected {
                record(path, Mismatch::Values { actual, expected });
            }
        }
    }
    found.sort_by_key(|difference| !difference.path.is_empty());
    found
}

impl Mismatch {
    /// Returns whether a field of a single object exists on only one side.
    fn is_one_sided(&self) -> bool {
        match self {
            Self::Count { .. } => false,
            Self::Values { actual, expected } => [actual, expected].iter().any(|values| matches!(values[..], [None])),
        }
    }
}

impl Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { object_name, path, mismatch, .. } = self;
        match mismatch {
            Mismatch::Count { actual: 0, expected: 1 } => write!(f, "{object_name} is missing"),
            Mismatch::Count { actual: 1, expected: 0 } => {
                write!(f, "{object_name} exists, but not in the runs without faults")
            }
            Mismatch::Count { actual, expected } => write!(f, "found {actual} of {object_name}, expected {expected}"),
            Mismatch::Values { actual, expected } => {
                let [actual, expected] = [actual, expected].map(|values| {
                    let texts: Vec<&str> = values.iter().map(|value| value.as_deref().unwrap_or("unset")).collect();
                    texts.join(", ").replace(char::is_control, " ")
                });
                write!(f, "{object_name}: {path} is {actual:.MAX_VALUE_CHARS$}, expected {expected:.MAX_VALUE_CHARS$}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns a run in which the controller creates three pods. The first has a `generateName`, the second has a
    /// random name that the controller chose, and the third refers to both.
    fn run(random: &str, edit: impl Fn(&mut Value)) -> Trace {
        let generated = format!("web-{random}");
        let uid = format!("{random}aaa-1111-2222-3333-444444444444");
        let mut last = json!({
            "metadata": {"name": "list", "creationTimestamp": "2026-01-31T10:00:00Z", "labels": {random: "made up"}},
            "spec": {
                "of": [format!("{generated}.default"), format!("pvc-{uid}"), format!("own{random}")],
                "secret": random,
                "size": 1,
            },
        });
        edit(&mut last);
        let mut trace = Trace::started();
        trace.push_change("explored", json!({"metadata": {"name": generated, "generateName": "web-", "uid": uid}}));
        trace
            .push_change("explored", json!({"metadata": {"name": format!("own{random}")}}))
            .push_change("explored", last)
            .settle(1);
        trace
    }

    fn compared(trace: &Trace, ignored: &[&str]) -> Vec<String> {
        let ignored: Vec<String> = ignored.iter().map(|it| (*it).to_owned()).collect();
        let state_diff = StateDiff::from_traces(&[run("bcdfg", |_| {}), run("hjklm", |_| {})], &ignored);
        state_diff.compare(1, trace, &trace.state()).iter().map(Difference::to_string).collect()
    }

    #[test]
    fn compare_ignores_names_timestamps_and_order() {
        let later = run("npqrs", |last| {
            last["metadata"]["creationTimestamp"] = "2026-01-31T10:00:07Z".into();
            last["spec"]["of"].as_array_mut().unwrap().reverse();
        });
        assert_eq!(compared(&later, &[]), [""; 0]);
    }

    #[test]
    fn compare_reports_changed_value_and_object_count() {
        let mut other = run("npqrs", |last| last["spec"]["size"] = 2.into());
        assert_eq!(compared(&other, &[]), ["Pod list: .spec.size is 2, expected 1"]);
        other.push_change("explored", json!({"metadata": {"name": "web-tvwxz", "generateName": "web-"}}));
        assert_eq!(compared(&other, &["Pod.spec.size"]), ["found 2 of Pod web-*, expected 1"]);
        assert_eq!([compared(&other, &["pods"]).len(), compared(&other, &["pod.spec.siz"]).len()], [0, 2]);
        let with_message = run("npqrs", |last| last["spec"]["message"] = "at 127.64.0.9:80".into());
        assert_eq!(compared(&with_message, &[]), ["Pod list: .spec.message is at ADDRESS:80, expected unset"]);
    }

    #[test]
    fn value_that_reads_unset_differs_from_missing_field() {
        assert_eq!(compared(&run("npqrs", |last| last["spec"]["mode"] = "unset".into()), &[]).len(), 1);
    }
}

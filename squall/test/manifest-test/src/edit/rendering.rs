//! Checks that Helm or kustomize renders the same objects that Squall used to verify a fix.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};
use squall_manifest_files::change::{self, Change};
use squall_manifest_model::text;
use squall_objects::difference::differences;
use squall_objects::pointer::{is_within, segments};

/// The labels that change with each release. A PodDisruptionBudget must not use them in its selector.
const VERSION_LABELS: [&str; 4] = ["app.kubernetes.io/version", "chart", "helm.sh/chart", "version"];

/// The objects of a chart or an overlay before any fix is applied.
pub struct Original<'a> {
    objects: Vec<&'a Value>,
    /// What differs between two renderings of the same input, such as a random password.
    noise: BTreeSet<Deviation>,
}

/// A difference between the expected and the rendered objects.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Deviation {
    /// A field differs. The pointer is empty if the object is missing.
    Field { object: usize, pointer: String },
    /// There is an additional object. Its name may be random, so the additional objects of each kind are numbered.
    Extra { kind: String, number: usize },
}

/// Rendered objects, each paired with its original.
pub struct Rendering {
    /// For each original object, the rendered object of the same kind and name.
    pub counterparts: Vec<Option<Value>>,
    pub added: Vec<Value>,
}

impl<'a> Original<'a> {
    pub fn new(objects: impl IntoIterator<Item = &'a Value>) -> Self {
        Self { objects: objects.into_iter().collect(), noise: BTreeSet::new() }
    }

    /// Learns which fields are random, and ignores them in later comparisons. `unchanged` is a second rendering of the
    /// same input.
    pub fn ignore_noise(&mut self, unchanged: &Rendering) {
        self.noise = self.deviations(&[], unchanged).into_iter().collect();
    }

    /// Pairs each rendered object with the original of the same kind and name. Duplicates are paired in order.
    pub fn pair(&self, rendered: Vec<Value>) -> Rendering {
        let mut by_title: BTreeMap<String, VecDeque<Value>> = BTreeMap::new();
        rendered.into_iter().for_each(|object| by_title.entry(title(&object)).or_default().push_back(object));
        let counterparts = self.objects.iter().map(|object| by_title.get_mut(&title(object))?.pop_front()).collect();
        Rendering { counterparts, added: by_title.into_values().flatten().collect() }
    }

    /// Whether the rendered objects contain the field or the object that `change` asks for.
    ///
    /// `changes` lists all changes that were made, including `change`. The expected value depends on the whole list,
    /// because several changes may edit one field.
    pub fn has(&self, change: &Change, changes: &[Change], rendering: &Rendering) -> bool {
        match change {
            Change::Add(wanted) => self.find_added(wanted, rendering).is_some(),
            Change::Set { document, pointer, .. }
            | Change::Remove { document, pointer }
            | Change::Move { document, to: pointer, .. } => {
                let field = pointer.strip_suffix("/-").unwrap_or(pointer);
                let expected = normalize(&self.expected(*document, changes));
                let rendered = rendering.counterparts[*document].as_ref().map(normalize);
                rendered.is_some_and(|rendered| rendered.pointer(field) == expected.pointer(field))
            }
        }
    }

    /// Returns the added object in `rendering` that is equivalent to `wanted`.
    pub fn find_added<'r>(&self, wanted: &Value, rendering: &'r Rendering) -> Option<&'r Value> {
        rendering.added.iter().find(|added| {
            let namespaces = [wanted, added].map(|object| text(object, "/metadata/namespace"));
            let content = |object: &Value| {
                normalize(&change::applied(object, &[Change::Remove { document: 0, pointer: "/metadata".to_owned() }]))
            };
            let is_equivalent = match text(wanted, "/kind") {
                "PodDisruptionBudget" => is_same_budget(&wanted["spec"], &added["spec"], rendering),
                _ => title(wanted) == title(added) && content(wanted) == content(added),
            };
            added["kind"] == wanted["kind"]
                && (namespaces[0].is_empty() || namespaces[0] == namespaces[1])
                && is_equivalent
        })
    }

    /// Describes the first unexpected difference from the original objects. A difference is expected if `changes` or
    /// `tolerated` explains it.
    pub fn side_effect(&self, changes: &[Change], tolerated: &[Change], rendering: &Rendering) -> Option<String> {
        let others = self.deviations(tolerated, rendering);
        let is_unexplained = |own: &Deviation| others.iter().any(|other| own.overlaps(other));
        Some(match self.deviations(changes, rendering).into_iter().find(is_unexplained)? {
            Deviation::Extra { kind, .. } => format!("adds a {kind}"),
            Deviation::Field { object, pointer } => match segments(&pointer).join(".").trim_end_matches(".-") {
                "" => format!("removes {}", title(self.objects[object])),
                field => format!("changes {field} of {}", title(self.objects[object])),
            },
        })
    }

    /// Checks that `rendering` contains all `changes`, and has no other difference from the original objects.
    pub fn confirm(&self, changes: &[Change], rendering: &Rendering) -> anyhow::Result<()> {
        let has_all = changes.iter().all(|change| self.has(change, changes, rendering));
        anyhow::ensure!(has_all, "the rendered objects do not have the fix");
        self.side_effect(changes, changes, rendering).map_or(Ok(()), |effect| anyhow::bail!("it also {effect}"))
    }

    fn expected(&self, object: usize, changes: &[Change]) -> Cow<'a, Value> {
        let own: Vec<&Change> = changes.iter().filter(|change| change.document() == Some(object)).collect();
        let original = self.objects[object];
        if own.is_empty() { Cow::Borrowed(original) } else { Cow::Owned(change::applied(original, own)) }
    }

    fn deviations(&self, changes: &[Change], rendering: &Rendering) -> Vec<Deviation> {
        let mut found = Vec::new();
        for (object, counterpart) in rendering.counterparts.iter().enumerate() {
            let expected = self.expected(object, changes);
            match counterpart {
                None => found.push(Deviation::Field { object, pointer: String::new() }),
                Some(rendered) if *rendered == *expected => {}
                Some(rendered) => {
                    let all = differences(&normalize(&expected), &normalize(rendered)).into_iter();
                    let pointers = all.map(|difference| difference.pointer).filter(|pointer| !is_checksum(pointer));
                    found.extend(pointers.map(|pointer| Deviation::Field { object, pointer }));
                }
            }
        }
        let wanted: Vec<&Value> =
            changes.iter().filter_map(|change| self.find_added(change.added()?, rendering)).collect();
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for kind in rendering.added.iter().filter(|added| !wanted.contains(added)).map(|added| text(added, "/kind")) {
            let number = counts.entry(kind).or_default();
            *number += 1;
            found.push(Deviation::Extra { kind: kind.to_owned(), number: *number });
        }
        found.retain(|deviation| !self.noise.contains(deviation));
        found
    }
}

impl Deviation {
    fn overlaps(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Field { object, pointer }, Self::Field { object: other_object, pointer: other }) => {
                let [pointer, other] = [pointer, other].map(|pointer| pointer.trim_end_matches("/-"));
                object == other_object && (is_within(pointer, other) || is_within(other, pointer))
            }
            _ => self == other,
        }
    }
}

/// Returns Kubernetes' default for a probe field or a strategy field. Charts often set these defaults explicitly.
pub fn default_of(field: &str) -> Option<Value> {
    match field {
        "initialDelaySeconds" | "minReadySeconds" => Some(json!(0)),
        "successThreshold" | "timeoutSeconds" => Some(json!(1)),
        "failureThreshold" => Some(json!(3)),
        "periodSeconds" => Some(json!(10)),
        "scheme" => Some(json!("HTTP")),
        "type" => Some(json!("RollingUpdate")),
        "maxSurge" => Some(json!("25%")),
        _ => None,
    }
}

/// Whether a value is null, or an empty string or collection.
pub fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

fn title(object: &Value) -> String {
    format!("{} {}", text(object, "/kind"), text(object, "/metadata/name"))
}

/// Whether a field is an annotation with a hash of other objects or of the values.
fn is_checksum(pointer: &str) -> bool {
    let name = pointer.split_once("/annotations/").map(|(_, name)| name.to_lowercase()).unwrap_or_default();
    name.contains("checksum") || name.ends_with("hash")
}

/// Removes the fields that have no effect. An empty selector stays, because it selects everything.
fn normalize(value: &Value) -> Value {
    let has_effect = |(name, field): &(String, Value)| {
        let is_meaningful = field.is_string() || (field.is_object() && name.ends_with("elector")) || !is_empty(field);
        is_meaningful && default_of(name).as_ref() != Some(field)
    };
    match value {
        Value::Object(fields) => {
            fields.iter().map(|(name, field)| (name.clone(), normalize(field))).filter(has_effect).collect()
        }
        Value::Array(items) => items.iter().map(normalize).collect(),
        other => other.clone(),
    }
}

/// Whether the specs of two PodDisruptionBudgets cover the same pods and allow the same number of evictions.
fn is_same_budget(wanted: &Value, actual: &Value, rendering: &Rendering) -> bool {
    let selected = |budget: &Value| -> Option<Vec<&Value>> {
        let selector = &budget["selector"];
        let labels = selector["matchLabels"].as_object().filter(|_| is_empty(&selector["matchExpressions"]))?;
        let matches = |object: &&Value| {
            let template = object.pointer("/spec/jobTemplate").unwrap_or(object);
            labels.iter().all(|(name, value)| template["spec"]["template"]["metadata"]["labels"][name] == *value)
        };
        Some(rendering.counterparts.iter().flatten().filter(matches).collect())
    };
    let workloads = selected(actual).unwrap_or_default();
    let is_stable = VERSION_LABELS.iter().all(|label| actual["selector"]["matchLabels"][label].is_null());
    let covers_same_pods = wanted["selector"] == actual["selector"]
        || (is_stable && !workloads.is_empty() && selected(wanted).as_ref() == Some(&workloads));
    let pods: Option<u64> =
        workloads.iter().try_fold(0_u64, |sum, workload| sum.checked_add(workload["spec"]["replicas"].as_u64()?));
    let allowed = match (&actual["maxUnavailable"], &actual["minAvailable"]) {
        (limit, Value::Null) => limit.as_u64(),
        (Value::Null, minimum) => pods.zip(minimum.as_u64()).and_then(|(pods, minimum)| pods.checked_sub(minimum)),
        _ => None,
    };
    covers_same_pods && allowed.is_some() && allowed == wanted["maxUnavailable"].as_u64()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::yaml;

    #[test]
    fn budget_of_a_chart_counts_if_it_has_the_same_effect() {
        let workload = |name: &str| {
            let labels = json!({"app": "shop", "part": name, "version": "1"});
            Some(json!({"spec": {"replicas": 2, "template": {"metadata": {"labels": labels}}}}))
        };
        let rendering = Rendering { counterparts: vec![workload("web"), workload("cart")], added: Vec::new() };
        let budget = |limit: &str, labels: &str| yaml(&format!("{{{limit}, selector: {{matchLabels: {{{labels}}}}}}}"));
        let wanted = budget("maxUnavailable: 1", "part: web");
        for (limit, labels, expected) in [
            ("maxUnavailable: 1", "app: shop, part: web", true),
            ("minAvailable: 1", "part: web", true),
            ("minAvailable: 2", "part: web", false),
            ("minAvailable: 1, maxUnavailable: 1", "part: web", false),
            ("maxUnavailable: 1", "app: shop", false),
            ("maxUnavailable: 1", "part: cart", false),
            ("maxUnavailable: 1", "part: web, version: '1'", false),
        ] {
            assert_eq!(is_same_budget(&wanted, &budget(limit, labels), &rendering), expected, "{limit} {labels}");
        }
    }
}

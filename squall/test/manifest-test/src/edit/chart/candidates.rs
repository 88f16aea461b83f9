//! Proposes Helm values that may produce a wanted change in a chart's rendered objects.

use serde_json::{Map, Value, json};
use squall_collections::{CollectMap, Order};
use squall_manifest_files::change::{self, Change};
use squall_manifest_files::target::Document;
use squall_manifest_files::yaml::to_block_yaml;
use squall_manifest_model::text;

use super::catalog::Catalog;
use super::ranking::{Clues, Guess, key_of, stems, words};
use crate::edit::rendering::{default_of, is_empty};

/// The maximum number of chart values that are tried for one change.
const MAX_GUESSES: usize = 5;
/// The keys that switch a feature on.
const SWITCHES: [&str; 3] = ["enabled", "create", "enable"];
/// The keys of values such as `extraDeploy`. Such a value lists extra objects, and the chart deploys them unchanged.
const OBJECT_LISTS: [&str; 6] =
    ["extraobjects", "extradeploy", "extramanifests", "extraresources", "extratemplates", "additionalobjects"];
/// The PodDisruptionBudget field that older charts cannot set.
pub const EVICTION_POLICY: &str = "unhealthyPodEvictionPolicy";

/// A wanted change to a rendered object.
#[derive(Clone, Copy)]
pub struct Goal<'a> {
    pub change: &'a Change,
    /// The object that changes. If the change adds an object, this is the workload that needs the new object.
    pub document: &'a Document,
    /// The content of `document` after the earlier changes of the same fix have been applied.
    pub object: &'a Value,
    /// The path of the object's template.
    pub template: &'a str,
}

/// A set of Helm values to try.
#[derive(Debug, Clone, PartialEq)]
pub struct Candidate {
    /// The JSON pointer of the chart value that is expected to produce the change.
    pub pointer: String,
    /// The edits to the chart's values.
    pub changes: Vec<Change>,
    /// Whether the values enable or configure one of the chart's built-in probes or hooks. The rendered result may then
    /// differ from the verified fix.
    pub is_preset: bool,
}

impl Candidate {
    /// Whether the value is a list of arbitrary objects, such as `extraDeploy`.
    pub fn is_object_list(&self) -> bool {
        let key = key_of(&self.pointer).to_ascii_lowercase().replace(['_', '-'], "");
        OBJECT_LISTS.iter().any(|stem| key.contains(stem))
    }
}

/// Returns the candidates for a goal, best first.
pub fn candidates(catalog: &Catalog, goal: Goal<'_>) -> Vec<Candidate> {
    let template = catalog.templates.get(goal.template);
    let component = goal.document.text("/metadata/labels/app.kubernetes.io~1component");
    let clues = Clues {
        catalog,
        templates: template.into_iter().collect(),
        scope: template.map_or("", |template| &template.scope),
        names: words(&format!("{} {} {component}", goal.document.title(), goal.template)),
        fields: words(goal.document.kind()),
    };
    match goal.change {
        Change::Set { pointer, .. } | Change::Remove { pointer, .. } => for_field(clues, goal, pointer),
        Change::Add(object) => for_object(clues, goal, object),
        Change::Move { .. } => Vec::new(),
    }
}

/// Returns the candidates for the field at `pointer`. A chart value may hold that field or any of its parents, for
/// example `preStop`, `lifecycle` or `containers`.
fn for_field(mut clues: Clues<'_>, goal: Goal<'_>, pointer: &str) -> Vec<Candidate> {
    let fields = || pointer.match_indices('/').skip(1).map(|(end, _)| &pointer[..end]).chain([pointer]);
    clues.names.extend(fields().flat_map(|field| words(goal.document.text(&format!("{field}/name")))));
    clues.fields.extend(words(&format!("{pointer} seconds probes")));
    let changed = change::applied(goal.object, [goal.change]);
    let mut guesses = Vec::new();
    for field in fields() {
        let rendered = goal.document.json.pointer(field).unwrap_or(&Value::Null);
        for Guess { pointer: value, score } in clues.guesses(&stems(&key_of(field).to_lowercase()), rendered) {
            let slot = Slot::new(clues.catalog, &value);
            let field = Field {
                name: key_of(field),
                old: rendered,
                new: changed.pointer(field).unwrap_or(&Value::Null),
                inner: &pointer[field.len()..],
                change: goal.change,
            };
            guesses.push((score, slot.for_field(&field)));
        }
    }
    guesses.retain(|(_, candidates)| !candidates.is_empty());
    guesses.order_by_key(|(score, _)| -score);
    guesses.into_iter().take(MAX_GUESSES).flat_map(|(_, candidates)| candidates).collect()
}

fn for_object(mut clues: Clues<'_>, goal: Goal<'_>, object: &Value) -> Vec<Candidate> {
    let catalog = clues.catalog;
    let mut candidates = Vec::new();
    if object["kind"] == "PodDisruptionBudget" {
        clues.templates = catalog.templates.values().filter(|template| template.has_budget).collect();
        let pods = goal.object["spec"]["replicas"].as_u64().unwrap_or(0);
        let budgets = clues.guesses(&["pdb", "disruptionbudget"], &Value::Null).into_iter();
        let mut guesses: Vec<Guess> = budgets.flat_map(|guess| clues.with_components(guess)).collect();
        guesses.order_by_key(|guess| -guess.score);
        for guess in guesses.iter().take(MAX_GUESSES) {
            candidates.extend(Slot::new(catalog, &guess.pointer).for_budget(&object["spec"], pods));
        }
        // Some charts create a PodDisruptionBudget automatically. Such a chart may still offer a value for the budget's
        // eviction policy.
        clues.fields.extend(words(EVICTION_POLICY));
        let values = clues.guesses(&["evictionpolicy"], &Value::Null);
        if let Some((guess, policy)) = values.first().zip(object["spec"].get(EVICTION_POLICY)) {
            let slot = Slot::new(catalog, &guess.pointer);
            candidates.push(slot.candidate(vec![slot.set("", policy.clone())]));
        }
    }
    clues.templates.clear();
    if let Some(guess) = clues.guesses(&OBJECT_LISTS, &Value::Null).first() {
        let slot = Slot::new(catalog, &guess.pointer);
        let key = format!("/{}-{}", goal.document.name(), text(object, "/kind").to_lowercase());
        let item = if slot.current.is_object() { &key } else { "/-" };
        let forms = [object.clone(), to_block_yaml(object).into()];
        candidates.extend(forms.map(|form| slot.candidate(vec![slot.set(item, form)])));
    }
    candidates
}

/// A rendered field that contains a change.
struct Field<'a> {
    name: &'a str,
    old: &'a Value,
    new: &'a Value,
    /// The pointer of the change within the field.
    inner: &'a str,
    change: &'a Change,
}

/// A value of the chart.
struct Slot<'a> {
    catalog: &'a Catalog,
    pointer: &'a str,
    current: &'a Value,
}

impl<'a> Slot<'a> {
    fn new(catalog: &'a Catalog, pointer: &'a str) -> Self {
        Self { catalog, pointer, current: catalog.values.pointer(pointer).unwrap_or(&Value::Null) }
    }

    /// Returns the edits of this value that may produce `field`. The smallest edit comes first.
    fn for_field(&self, field: &Field<'_>) -> Vec<Candidate> {
        let Field { old, new, inner, .. } = *field;
        let replaced = |value: Value| self.candidate(vec![self.set("", value)]);
        let edited = |inner: &str| {
            self.candidate(vec![match field.change {
                Change::Set { value, .. } => self.set(inner, value.clone()),
                Change::Remove { .. } | Change::Move { .. } | Change::Add(_) => self.remove(inner),
            }])
        };
        let preset = |value: Value| Candidate { is_preset: true, ..replaced(value) };
        if old.is_array() && !inner.is_empty() && inner != "/-" {
            return self.same_item(old, inner).map(|inner| edited(&inner)).into_iter().collect();
        }
        match (self.current, new) {
            (Value::Bool(true), Value::Null) => vec![replaced(false.into())],
            (_, Value::Null) => vec![edited("")],
            (Value::Object(_) | Value::Array(_) | Value::Bool(_), Value::Number(_) | Value::String(_)) => Vec::new(),
            (_, Value::Number(_) | Value::String(_) | Value::Bool(_)) => vec![replaced(new.clone())],
            (Value::Number(_), _) => {
                sleep_seconds(new).filter(|_| field.name == "preStop").map(preset).into_iter().collect()
            }
            (Value::Bool(false), _) if old.is_null() => vec![preset(true.into())],
            (Value::Bool(_), _) => Vec::new(),
            // A string value may stand for one nested field. For example, `strategy: Recreate` sets `strategy.type`.
            (Value::String(_), _) if old.pointer(inner) == Some(self.current) => {
                new.pointer(inner).cloned().map(replaced).into_iter().collect()
            }
            (Value::Object(current), Value::Object(new)) if inner.is_empty() && !current.is_empty() => {
                let known = with_known_fields(current, new);
                let mut all = known.clone();
                all.retain(|name, _| default_of(name).is_some() || SWITCHES.contains(&name.as_str()));
                all.extend(new.clone());
                vec![
                    Candidate { is_preset: !self.switches().is_empty(), ..replaced(known.into()) },
                    replaced(all.into()),
                ]
            }
            (Value::Object(_) | Value::Array(_), _) => vec![edited(inner), replaced(new.clone())],
            (Value::String(_), _) => vec![replaced(to_block_yaml(new).into()), replaced(new.clone())],
            (Value::Null, _) => vec![edited(inner), replaced(new.clone()), replaced(to_block_yaml(new).into())],
        }
    }

    /// Returns the candidates that may produce a PodDisruptionBudget like `spec`. `pods` is the workload's number of
    /// replicas before other fixes are applied.
    fn for_budget(&self, spec: &Value, pods: u64) -> Vec<Candidate> {
        if self.current.is_boolean() {
            return vec![self.candidate(vec![self.set("", true.into())])];
        }
        let limit = |name: &str, value: Value, other: &str| {
            let has_other = self.current.pointer(other).is_some_and(|value| !is_empty(value));
            [self.set(name, value)].into_iter().chain(has_other.then(|| self.remove(other))).collect::<Vec<_>>()
        };
        let limits = [
            limit("/maxUnavailable", spec["maxUnavailable"].clone(), "/minAvailable"),
            limit("/minAvailable", json!(pods.saturating_sub(1).max(1)), "/maxUnavailable"),
        ];
        let policy = spec.get(EVICTION_POLICY).map(|policy| self.set(&format!("/{EVICTION_POLICY}"), policy.clone()));
        let variants = limits.into_iter().flat_map(|limit| [limit.iter().chain(&policy).cloned().collect(), limit]);
        variants.map(|changes| self.candidate(changes)).collect()
    }

    /// Converts `inner`, a pointer into the `rendered` list, to a pointer into this Helm value. The item's index may
    /// differ, because the value may have only some of the items.
    fn same_item(&self, rendered: &Value, inner: &str) -> Option<String> {
        let (item, rest) = inner.split_at(inner[1..].find('/').map_or(inner.len(), |end| end + 1));
        let item = rendered.pointer(item)?;
        let is_same = |own: &Value| own == item || (own["name"].is_string() && own["name"] == item["name"]);
        Some(format!("/{}{rest}", self.current.as_array()?.iter().position(is_same)?))
    }

    /// Returns the changes that switch this value on. They set keys such as `pdb.create` or `lifecycleEnabled`.
    fn switches(&self) -> Vec<Change> {
        let is_off = |switch: &String| {
            let pointer = format!("{}{switch}", self.pointer);
            let value = self.catalog.values.pointer(&pointer);
            let is_read = self.catalog.pointers.contains(&pointer)
                || (self.current.is_null()
                    && self.catalog.relative_paths.contains(&format!("/{}{switch}", key_of(self.pointer))));
            is_read && value.is_none_or(|value| *value == false || value.is_null())
        };
        let switches = SWITCHES.iter().map(|name| format!("/{name}")).chain(["Enabled".to_owned()]);
        switches.filter(is_off).map(|switch| self.set(&switch, true.into())).collect()
    }

    fn candidate(&self, changes: Vec<Change>) -> Candidate {
        Candidate { pointer: self.pointer.to_owned(), changes: [changes, self.switches()].concat(), is_preset: false }
    }

    fn set(&self, inner: &str, value: Value) -> Change {
        Change::set(&format!("{}{inner}", self.pointer), value)
    }

    fn remove(&self, inner: &str) -> Change {
        Change::Remove { document: 0, pointer: format!("{}{inner}", self.pointer) }
    }
}

/// Copies the fields of the `wanted` probe into the chart's `current` probe settings, without adding any key.
fn with_known_fields(current: &Map<String, Value>, wanted: &Map<String, Value>) -> Map<String, Value> {
    let value = |name: &String, old: &Value| {
        wanted.get(name).cloned().or_else(|| default_of(name).filter(Value::is_number)).unwrap_or_else(|| old.clone())
    };
    current.iter().map(|(name, old)| (name.clone(), value(name, old))).collect_map()
}

/// Returns how long a hook sleeps.
fn sleep_seconds(hook: &Value) -> Option<Value> {
    let text = hook.to_string();
    let mut numbers = text.split_once("sleep")?.1.split(|c: char| !c.is_ascii_digit());
    numbers.find_map(|number| number.parse::<u64>().ok()).map(Value::from)
}

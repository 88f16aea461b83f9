//! Guesses which Helm values control a rendered field, and scores each guess. A wrong guess costs only a run of Helm.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_collections::Order;
use squall_manifest_files::change::escape;
use squall_objects::pointer::is_within;

use super::catalog::{Catalog, Template};
use crate::edit::rendering::is_empty;

/// The points for a value that the rendered object's template reads. `PARENT_USED` applies if the template reads only a
/// parent of the value.
const USED: i32 = 8;
const PARENT_USED: i32 = 3;
/// The points for a value that equals the rendered field. If the value and the field are different numbers, these
/// points are subtracted.
const SAME_VALUE: i32 = 6;
/// The points for each word of a value's path. A word is related if it occurs in `Clues::names`. The words in
/// `NEUTRAL_WORDS` and in `Clues::fields` get no points.
const RELATED_WORD: i32 = 2;
const UNRELATED_WORD: i32 = -3;
/// The points for a value whose parent, at any level, has `enabled: false`.
const DISABLED: i32 = -10;
/// The points for a value whose full path is guessed and appears nowhere in the chart.
const GUESSED: i32 = -4;
/// The score below which a value is not tried.
const MIN_SCORE: i32 = -3;
/// The words that do not help to identify a value's component.
const NEUTRAL_WORDS: &str = "additional autoscaling budget config container count custom deploy deployment disruption \
                             extra hook hooks hpa manifests objects pdb pod replica resources sidecars sleep update";

/// What is known about the rendered object that needs the change.
pub struct Clues<'a> {
    pub catalog: &'a Catalog,
    /// The templates that may read the value.
    pub templates: Vec<&'a Template>,
    /// The JSON pointer under which the object's chart keeps its values, such as `/redis` for a subchart.
    pub scope: &'a str,
    /// The words in the names of the object, its template and its container.
    pub names: BTreeSet<String>,
    /// The words in the pointer of the field.
    pub fields: BTreeSet<String>,
}

/// A value that may control a field.
#[derive(Debug)]
pub struct Guess {
    pub pointer: String,
    pub score: i32,
}

impl Clues<'_> {
    /// Returns the values whose keys contain one of `stems`, best first. `rendered` is the present value of the field.
    pub fn guesses(&self, stems: &[&str], rendered: &Value) -> Vec<Guess> {
        let matches = |key: &str| {
            let key = key.to_ascii_lowercase().replace(['_', '-'], "");
            stems.iter().any(|stem| key.contains(stem))
        };
        let catalog = self.catalog;
        let fields: Vec<&String> = catalog.relative_fields.iter().filter(|field| matches(field)).collect();
        // Leave out the values of subcharts that do not contain the object's template. A fix in those values would be
        // lost if the subchart were disabled or replaced.
        let scopes = catalog.templates.values().map(|template| template.scope.as_str());
        let subcharts: BTreeSet<&str> = scopes.filter(|scope| !is_within(self.scope, scope)).collect();
        let is_own = |pointer: &str| {
            let mut own = self.templates.iter().filter(|template| template.scope == self.scope);
            subcharts.iter().all(|scope| !is_within(pointer, scope)) || own.any(|it| it.uses.contains(pointer))
        };
        let mut guesses = Vec::new();
        for pointer in catalog.pointers.iter().filter(|pointer| is_within(pointer, self.scope) && is_own(pointer)) {
            if matches(key_of(pointer)) {
                guesses.push(Guess { pointer: pointer.clone(), score: self.score(pointer, rendered) });
            } else if !fields.is_empty() && self.may_be_component(pointer) {
                let unknown = fields.iter().map(|field| format!("{pointer}/{field}"));
                let unknown = unknown.filter(|pointer| !catalog.pointers.contains(pointer));
                guesses
                    .extend(unknown.map(|pointer| Guess { score: self.score(&pointer, rendered) + GUESSED, pointer }));
            }
        }
        guesses.retain(|guess| guess.score >= MIN_SCORE);
        guesses.order_by_key(|guess| (-guess.score, guess.pointer.len()));
        guesses
    }

    /// Returns `guess`, and those of its children that score higher. A child may configure one component, as in
    /// `podDisruptionBudget.web`.
    pub fn with_components(&self, guess: Guess) -> Vec<Guess> {
        let fields = self.catalog.values.pointer(&guess.pointer).and_then(Value::as_object).into_iter().flatten();
        let pointers =
            fields.filter(|(_, value)| value.is_object()).map(|(key, _)| format!("{}/{}", guess.pointer, escape(key)));
        let parts = pointers.map(|pointer| Guess { score: self.score(&pointer, &Value::Null), pointer });
        let mut guesses: Vec<Guess> = parts.filter(|part| part.score > guess.score).collect();
        guesses.push(guess);
        guesses
    }

    /// Whether the value at `pointer` may hold the settings of the object. A template may read these settings through a
    /// variable, as in `$app.lifecycle`.
    fn may_be_component(&self, pointer: &str) -> bool {
        let value = self.catalog.values.pointer(pointer).unwrap_or(&Value::Null);
        value.is_object()
            && (value.get("image").is_some() || words(self.catalog.name_of(pointer)).is_subset(&self.names))
    }

    fn score(&self, pointer: &str, rendered: &Value) -> i32 {
        let uses = || self.templates.iter().flat_map(|template| &template.uses);
        let usage = if uses().any(|used| is_within(used, pointer)) {
            USED
        } else if uses().any(|used| is_within(pointer, used)) {
            PARENT_USED
        } else {
            0
        };
        let values = &self.catalog.values;
        let equality = match values.pointer(pointer).filter(|value| !is_empty(value)) {
            Some(value) if value == rendered => SAME_VALUE,
            Some(Value::Number(_)) if rendered.is_number() => -SAME_VALUE,
            _ => 0,
        };
        let word_score =
            |word: &String| match self.fields.contains(word) || NEUTRAL_WORDS.split(' ').any(|it| it == word) {
                true => 0,
                false if self.names.iter().any(|name| name.contains(word)) => RELATED_WORD,
                false => UNRELATED_WORD,
            };
        let mut parents = pointer.match_indices('/').filter_map(|(end, _)| values.pointer(&pointer[..end]));
        let state = if parents.any(|parent| parent["enabled"] == false) { DISABLED } else { 0 };
        let ends = pointer.match_indices('/').map(|(end, _)| end).chain([pointer.len()]);
        let keys = ends.filter(|end| *end > self.scope.len()).map(|end| self.catalog.name_of(&pointer[..end]));
        usage + equality + state + keys.flat_map(words).collect::<BTreeSet<_>>().iter().map(word_score).sum::<i32>()
    }
}

/// Returns lowercase substrings of the keys that charts use for `field`, such as `replica` for `replicas`.
pub fn stems(field: &str) -> Vec<&str> {
    match field {
        "spec" | "template" | "metadata" | "-" => Vec::new(),
        "replicas" => vec!["replica"],
        "minreplicas" | "minreplicacount" => vec!["minreplica", "minpods"],
        "terminationgraceperiodseconds" => vec!["graceperiod"],
        "topologyspreadconstraints" => vec!["topologyspread"],
        "updatestrategy" => vec!["strategy"],
        "readinessprobe" => vec!["readiness"],
        "startupprobe" => vec!["startup"],
        "containers" | "initcontainers" => vec!["containers", "sidecars"],
        index if index.parse::<usize>().is_ok() => Vec::new(),
        other => vec![other],
    }
}

/// Splits names such as `repoServer` and `repo-server` into lowercase words.
pub fn words(text: &str) -> BTreeSet<String> {
    let is_same_word = |left: &u8, right: &u8| !(left.is_ascii_lowercase() && right.is_ascii_uppercase());
    let parts =
        text.split(|c: char| !c.is_ascii_alphanumeric()).flat_map(|part| part.as_bytes().chunk_by(is_same_word));
    parts.map(|word| String::from_utf8_lossy(word).to_lowercase()).collect()
}

/// Returns the last segment of a pointer.
pub fn key_of(pointer: &str) -> &str {
    pointer.rsplit('/').next().unwrap_or_default()
}

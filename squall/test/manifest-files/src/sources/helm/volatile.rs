//! Keeps random and time-dependent values from looking like a change.
//!
//! A *volatile* value, such as a generated password, differs between two renderings of one chart. Two versions that
//! differ only in such values count as the same version.

use std::collections::{HashMap, VecDeque};

use anyhow::Context;
use serde_json::Value;
use squall_objects::ObjectId;

use super::actions::Replacement;
use super::{circumstances, output};

use crate::sources::contents::Contents;
use crate::sources::identity::have_same_objects;
use crate::sources::request::Request;
use crate::target::{Document, Input, Target};

/// The template functions whose result differs from call to call.
const GENERATORS: &str = "bcrypt encryptAES genCA genPrivateKey genSelfSignedCert genSignedCert htpasswd now randAlpha \
                          randAlphaNum randAscii randBytes randInt randNumeric shuffle uuidv4";
/// A template with one of these substrings may read the clock. `tpl` is listed because it can render a value with a
/// call of `now`. A chance match only costs another rendering.
const CLOCK_FUNCTIONS: [&str; 6] = ["now", " ago", "date ", "Date", "dateIn", "tpl "];
/// The labels and annotations of a workload's pods.
const POD_METADATA: &str = "/spec/template/metadata";

/// Returns whether two renderings prove that a chart has no volatile value. Both renderings may be from the same
/// second, so they prove nothing for a chart that reads the clock.
pub fn has_none(contents: &Contents, first: &str, second: &str) -> bool {
    first == second && !CLOCK_FUNCTIONS.iter().any(|function| contents.mentions(function))
}

/// Copies the volatile values of `target` to `other`. Does nothing unless `target` is a chart.
///
/// The caller must have rendered `target` before `other`. This function renders `target` again, to find its volatile
/// values. Because of this order, a timestamp that differs between `target` and `other` also differs between the two
/// renderings of `target`.
pub async fn stabilize(target: &Target, other: &mut Target) -> anyhow::Result<()> {
    let Input::Chart(chart) = &target.input else { return Ok(()) };
    if chart.stable_output.is_some() || other.documents.is_empty() || have_same_objects(target, other) {
        return Ok(());
    }
    let request = Request::repeating(target, chart.options.clone());
    let documents = output::documents(&chart.copy, &request).await.context("rendering the chart again")?;
    copy_volatile(target, &Target { documents, namespace: target.namespace.clone(), ..Target::default() }, other);
    Ok(())
}

/// Whether a chart calls a function with a volatile result, such as `randAlpha` or `now`.
pub fn is_generating(contents: &Contents) -> bool {
    circumstances::calls(contents, &Vec::from_iter(GENERATORS.split(' ')))
}

/// Makes each generated value of a chart depend only on the arguments of its function.
pub fn freeze(chart: &mut Contents) {
    for function in GENERATORS.split(' ') {
        let (head, tail) = match function {
            "now" => ("(toDate `2006` `2020`)", ""),
            "randInt" => ("min", ""),
            "genCA" | "genSelfSignedCert" | "genSignedCert" => {
                ("list", " | toString | sha1sum | dict `Key` `a` `Cert` ")
            }
            _ => ("list", " | toString | sha1sum "),
        };
        circumstances::replace(chart, &Replacement { function, head, tail });
    }
}

/// Copies the volatile values of `target` to `other`. `repeated` is a second rendering of `target`, and shows which
/// values are volatile.
pub fn copy_volatile(target: &Target, repeated: &Target, other: &mut Target) {
    let original = other.documents.clone();
    let in_other = counterparts(target, other);
    let mut has_new_configuration = false;
    for ((document, again), index) in target.documents.iter().zip(counterparts(target, repeated)).zip(in_other) {
        let (Some(again), Some(index)) = (again, index) else { continue };
        let other = &mut other.documents[index].json;
        copy_fields(&document.json, &repeated.documents[again].json, other);
        let differs = |field: &&str| other.get(field).is_some_and(|data| *data != document.json[field]);
        has_new_configuration |= ["data", "stringData"].iter().any(differs);
    }
    if have_same_objects(target, other) {
        return;
    }
    for (document, original) in other.documents.iter_mut().zip(original) {
        if document.name() != original.name() {
            // Undo the copy for an object with a random name. Each upgrade creates a new object. With the copied name,
            // that object would look like an update of immutable fields.
            *document = original;
        } else if has_new_configuration
            && let Some(metadata) = document.json.pointer_mut(POD_METADATA)
            && let Some(original) = original.json.pointer(POD_METADATA)
        {
            // Undo the copy for the pod template's metadata. A checksum annotation there may cover configuration that
            // really changed, and such a change must restart the pods.
            metadata.clone_from(original);
        }
    }
}

/// Returns, for each document of `target`, its index in `other`. A name that does not occur in `other` may be random.
/// Documents with such names are matched by kind, in order.
pub fn counterparts(target: &Target, other: &Target) -> Vec<Option<usize>> {
    let mut by_id: HashMap<ObjectId, VecDeque<usize>> = HashMap::new();
    for (index, id) in other.ids().enumerate() {
        by_id.entry(id).or_default().push_back(index);
    }
    let namesakes: Vec<Option<usize>> = target.ids().map(|id| by_id.get_mut(&id)?.pop_front()).collect();
    let mut remaining: Vec<usize> = by_id.into_values().flatten().collect();
    remaining.sort_unstable();
    let mut by_kind: HashMap<&str, VecDeque<usize>> = HashMap::new();
    for index in remaining {
        by_kind.entry(other.documents[index].kind()).or_default().push_back(index);
    }
    let mut next_of_kind = |document: &Document| by_kind.get_mut(document.kind())?.pop_front();
    namesakes.into_iter().zip(&target.documents).map(|(index, it)| index.or_else(|| next_of_kind(it))).collect()
}

/// Copies the volatile fields from `first` to `other`. A volatile field differs between `first` and `again`. Fields
/// that `other` lacks are not added.
fn copy_fields(first: &Value, again: &Value, other: &mut Value) {
    match (first, other) {
        _ if first == again => {}
        (Value::Object(fields), Value::Object(others)) => {
            for (name, other) in others {
                if let Some(field) = fields.get(name) {
                    copy_fields(field, &again[name], other);
                }
            }
        }
        (Value::Array(items), Value::Array(others)) => {
            let name = |item: &Value| item["name"].as_str().map(str::to_owned);
            let named: HashMap<String, usize> =
                others.iter().enumerate().filter_map(|(index, item)| Some((name(item)?, index))).collect();
            for (index, item) in items.iter().enumerate() {
                let stable_name = name(item).filter(|_| item["name"] == again[index]["name"]);
                let position = stable_name.map_or(Some(index), |name| named.get(&name).copied());
                if let Some(other) = position.and_then(|position| others.get_mut(position)) {
                    copy_fields(item, &again[index], other);
                }
            }
        }
        (Value::String(text), Value::String(other))
            if differs_in_stable_line(text, again.as_str().unwrap_or_default(), other) => {}
        (_, other) => other.clone_from(first),
    }
}

/// Returns whether the configuration file `other` differs from `first` in more than its volatile values.
fn differs_in_stable_line(first: &str, again: &str, other: &str) -> bool {
    // Generated PEM keys vary in length and may share lines by chance, so they cannot be compared line by line.
    if first.contains("-----BEGIN ") {
        return false;
    }
    let mut lines = first.lines().zip(again.lines()).zip(other.lines());
    first.lines().count() != other.lines().count()
        || lines.any(
            |((first, again), other)| {
                if first == again { first != other } else { differs_in_stable_word([first, again, other]) }
            },
        )
}

fn differs_in_stable_word(lines: [&str; 3]) -> bool {
    let [first, again, other] = lines.map(|line| line.split_whitespace().collect::<Vec<_>>());
    first.iter().zip(&again).zip(&other).any(|((first, again), other)| first == again && first != other)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::target;

    #[test]
    fn equal_renderings_prove_nothing_about_a_chart_that_reads_the_clock() {
        let chart = |template: &str| {
            let mut contents = Contents::default();
            contents.files.insert("templates/a.yaml".into(), template.into());
            contents
        };
        assert!(has_none(&chart("a: {{ .Values.a }}"), "a: 1", "a: 1"));
        assert!(!has_none(&chart("a: {{ randInt 1 9 }}"), "a: 1", "a: 2"));
        for template in ["a: {{ now | unixEpoch }}", "a: {{ tpl .Values.a . }}"] {
            assert!(!has_none(&chart(template), "a: 1", "a: 1"), "{template}");
        }
    }

    #[test]
    fn volatile_values_are_copied_and_real_changes_stay() {
        let secret = "{kind: Secret, data: {password: RANDOM, user: VERSION}}";
        let pods = "{kind: Deployment, spec: {template: {metadata: {annotations: {checksum: ROLLS}}}}}";
        let file = r#"{kind: ConfigMap, data: {file: "key=ROLLS\nlevel=VERSION"}}"#;
        let job = "{kind: Job, metadata: {name: migrate-ROLLS}, spec: {image: VERSION}}";
        let image = "{kind: Deployment, spec: {image: VERSION, template: {metadata: {annotations: {sum: RANDOM}}}}}";
        let command = "{kind: Pod, spec: {command: serve --port=VERSION --id=ROLLS}}";
        // RANDOM is always copied. ROLLS is copied only if VERSION did not change.
        for chart in [vec![secret, pods], vec![file], vec![job], vec![image], vec![command]] {
            let render = |random: &str, rolls: &str, version: &str| {
                let text = chart.join("\n---\n").replace("RANDOM", random).replace("ROLLS", rolls);
                target("web", &text.replace("VERSION", version))
            };
            for (version, expected) in [("new", render("a", "a", "new")), ("old", render("a", "c", "old"))] {
                let mut other = render("c", "c", version);
                copy_volatile(&render("a", "a", "new"), &render("b", "b", "new"), &mut other);
                assert!(have_same_objects(&other, &expected), "{chart:?} {version}: {other:#?}");
            }
        }
    }

    #[test]
    fn list_items_are_matched_by_name() {
        let env = |items: &str| crate::sources::tests::yaml(&format!("env: [{items}]"));
        let mut other = env("{name: LEVEL, value: info}, {name: KEY, value: c}");
        copy_fields(&env("{name: KEY, value: a}"), &env("{name: KEY, value: b}"), &mut other);
        assert_eq!(other, env("{name: LEVEL, value: info}, {name: KEY, value: a}"));
    }
}

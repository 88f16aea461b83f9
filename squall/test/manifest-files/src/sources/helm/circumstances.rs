//! Makes `helm template` behave like a real upgrade. `lookup` finds the installed objects, the release has a higher
//! revision, and `now` returns a later time.
//!
//! Squall copies the chart, and adds a template that holds the installed objects. Each call of `lookup` is rewritten to
//! read that template. Helm therefore needs no connection, and the chart cannot reach a real cluster.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::decode::{self, FieldValidation};

use super::actions::Replacement;
use crate::sources::contents::Contents;
use crate::sources::workload::items;
use crate::target::{Document, Target, TargetKind};

/// The prefix of the error message when a chart looks up an object outside its release. The object's name and a
/// semicolon follow the prefix.
pub const FOREIGN_LOOKUP: &str = "squall: lookup outside the release: ";
const LOOKUP: Replacement<'_> =
    Replacement { function: "lookup", head: "list", tail: " | include `squall.lookup` | fromJson " };
/// How far a chart's clock is moved forward: a year, a month, a day, an hour and 90 seconds. This step changes every
/// part of a timestamp.
const CLOCK_STEP_SECONDS: u32 = (365 + 31 + 1) * 86_400 + 3_690;

/// Whether a chart may render an upgrade differently from an installation.
pub fn matter_to(chart: &Contents) -> bool {
    calls(chart, &["lookup"]) || [".IsUpgrade", ".IsInstall", ".Revision"].iter().any(|word| chart.mentions(word))
}

/// Whether a chart calls any of `functions`, outside its documentation.
pub fn calls(chart: &Contents, functions: &[&str]) -> bool {
    let mut texts = chart
        .files
        .iter()
        .filter(|(path, _)| path.extension().is_none_or(|it| it != "md"))
        .map(|(_, bytes)| bytes)
        .filter_map(|bytes| str::from_utf8(bytes).ok());
    let is_called = |text: &str, function| Replacement { function, head: "", tail: "" }.apply(text).len() < text.len();
    texts.any(|text| functions.iter().any(|function| text.contains(function) && is_called(text, function)))
}

/// Returns the entries of `.Capabilities.APIVersions` for the CRDs in `installed`.
pub fn defined_api_versions(installed: &Target) -> impl Iterator<Item = String> {
    installed.documents.iter().filter(|it| it.kind() == "CustomResourceDefinition").flat_map(|definition| {
        let (group, kind) = (definition.text("/spec/group"), definition.text("/spec/names/kind"));
        let versions = items(&definition.json, "/spec/versions").iter().filter_map(|version| version["name"].as_str());
        versions.flat_map(move |version| [format!("{group}/{version}"), format!("{group}/{version}/{kind}")])
    })
}

/// Moves the clock of a chart forward.
pub fn advance_clock(chart: &mut Contents) {
    let head = &format!("(now | dateModify `{CLOCK_STEP_SECONDS}s`)");
    replace(chart, &Replacement { function: "now", head, tail: "" });
}

/// Disables `required` and `fail`, so that a chart cannot reject its values with these functions.
pub fn disable_refusals(chart: &mut Contents) {
    replace(chart, &Replacement { function: "required", head: "default", tail: "" });
    replace(chart, &Replacement { function: "fail", head: "and ``", tail: "" });
}

/// Makes `chart` render as an upgrade from `installed`, with revision 2. If `known` is given, a `lookup` of a name
/// outside that list fails.
pub fn follow(chart: &mut Contents, installed: &Target, known: Option<&[String]>) {
    if calls(chart, &["lookup"]) {
        replace(chart, &LOOKUP);
        chart.files.insert("templates/_squall.tpl".into(), lookup_template(installed, known).into_bytes());
    }
    set_second_revision(chart);
}

/// Sets `.Release.Revision` to 2.
pub fn set_second_revision(chart: &mut Contents) {
    let template = "{{ $_ := set .Release `Revision` 2 }}".to_owned();
    // This template must run before all others. Helm renders the most deeply nested file first, so use the deepest
    // directory. Subcharts see the change too, because they share `.Release`.
    let depth = chart.files.keys().map(|path| path.iter().count()).max().unwrap_or(0);
    let directories: PathBuf = std::iter::repeat_n("z", depth).collect();
    chart.files.insert(Path::new("templates").join(directories).join("squall.yaml"), template.into_bytes());
}

/// Replaces a function in all templates. Also replaces it in `values.yaml`, because `tpl` can render a value as a
/// template.
pub fn replace(chart: &mut Contents, replacement: &Replacement<'_>) {
    for (_, bytes) in chart.files.iter_mut().filter(|(path, _)| is_source(path)) {
        if let Some(text) = str::from_utf8(bytes).ok().filter(|text| text.contains(replacement.function)) {
            *bytes = replacement.apply(text).into_bytes();
        }
    }
}

/// Whether a file is a template or has default values.
pub fn is_source(path: &Path) -> bool {
    path.ends_with("values.yaml") || path.iter().any(|name| name == "templates")
}

fn lookup_template(installed: &Target, known: Option<&[String]>) -> String {
    let tool = installed.tool;
    let exists = |it: &&Document| tool.installation_stage(it).is_some() && tool.leaves_in_place(it);
    let mut rows = String::new();
    let json = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": installed.namespace}});
    let namespace = Document { json, ..Document::default() };
    for document in [&namespace].into_iter().chain(installed.documents.iter().filter(exists)) {
        let id = document.id(&installed.namespace);
        let object = as_stored(document, installed).to_string();
        // A JSON string is also a valid string literal in a Go template.
        let _ = write!(rows, " (list {} {} {} {})", json!(id.kind), json!(id.namespace), json!(id.name), json!(object));
    }
    let guard = known.map(|known| {
        let names = Vec::from_iter(known.iter().map(|name| json!(name).to_string())).join(" ");
        let fail = format!("fail (print `{FOREIGN_LOOKUP}` $name `;`)");
        format!("{{{{ if not (has $name (list {names})) }}}}{{{{ {fail} }}}}{{{{ end }}}}")
    });
    [
        "{{ define `squall.lookup` }}{{ $found := list }}{{ $name := index . 3 }}",
        &guard.unwrap_or_default(),
        "{{ range list",
        &rows,
        " }}{{ $inScope := or (not (index . 1)) (eq (index . 1) (index $ 2)) (not (or $name (index $ 2))) }}",
        "{{ if and $inScope (eq (index . 0) (index $ 1)) (eq $name `` (index . 2)) }}",
        "{{ $found = append $found (index . 3) }}{{ end }}{{ end }}",
        "{{ if not $name }}{\"items\":[{{ join `,` $found }}]}{{ else if $found }}{{ last $found }}{{ else }}{}{{ end }}",
        "{{ end }}",
    ]
    .concat()
}

/// Returns an object as a cluster would store it, with the fields that Helm and the apiserver add.
fn as_stored(document: &Document, target: &Target) -> Value {
    let mut json = document.json.clone();
    // Drop the schemas of CRDs, which could make the generated template exceed Helm's file size limit.
    let versions = json.pointer_mut("/spec/versions").and_then(Value::as_array_mut).into_iter().flatten();
    versions.filter_map(Value::as_object_mut).for_each(|version| drop(version.remove("schema")));
    let kind = Kind::of_manifest(document.text("/apiVersion"), document.kind());
    let decoded = kind.and_then(|kind| decode::from_json(kind, json.clone(), FieldValidation::Ignore).ok());
    let Some(mut object) = decoded.map(|decoded| decoded.object) else { return json };
    object.set_defaults();
    let metadata = object.meta_mut();
    metadata.namespace = document.id(&target.namespace).namespace;
    if let (TargetKind::Chart { release }, true) = (&target.kind, target.tool.manages(document)) {
        metadata.labels.insert("app.kubernetes.io/managed-by".to_owned(), "Helm".to_owned());
        metadata.annotations.insert("meta.helm.sh/release-name".to_owned(), release.clone());
        metadata.annotations.insert("meta.helm.sh/release-namespace".to_owned(), target.namespace.clone());
    }
    object.to_json()
}

//! Decides whether a YAML or JSON file in a searched directory is meant to be applied to a cluster.

use std::path::Path;

use serde_json::Value;
use squall_api::Kind;
use squall_api::manifest::{self, SyntaxError};

use crate::sources::appearance::{self, is_built_in_kind, is_tool_version, resembles_manifest};
use crate::sources::workload::{self, items};
use crate::sources::{kustomize, placeholders, template};
use crate::target::Document;

/// The first characters of the files that `squall test` writes.
const OWN_OUTPUT: &str = "# Written by \"squall test";

const PATCH: &str = "it is a patch that no kustomization lists";

/// What a file is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// It is meant to be applied, even if it is broken.
    Manifest,
    /// It becomes a manifest when a template engine renders it.
    Template,
    /// It looks like a manifest, but has no effect on a cluster, for this reason.
    Inert(&'static str),
    /// Another tool makes workloads from it.
    Generator,
    /// It is something else.
    Other,
}

/// Returns whether a file is clearly not a manifest, without parsing it.
pub fn is_obviously_other(text: &str) -> bool {
    !text.contains("kind") && !text.contains("apiVersion") && !appearance::is_helmfile_text(text)
}

/// Classifies a file by its path, its text and the result of parsing it.
pub fn classify(path: &Path, text: &str, documents: &[Document], errors: &[SyntaxError]) -> Class {
    let objects: Vec<&Document> = documents.iter().filter(|document| is_object(document)).collect();
    if text.starts_with(OWN_OUTPUT) {
        Class::Inert("`squall test --fixed` wrote it")
    } else if objects.is_empty() && documents.iter().any(is_tool_configuration) {
        Class::Inert("it configures a tool")
    } else if objects.is_empty() && (errors.is_empty() || !resembles_manifest(text)) {
        match appearance::generates_workloads(path, text) {
            true => Class::Generator,
            false if resembles_manifest(text) => {
                Class::Inert("it has neither `metadata` nor the `spec` of a known kind")
            }
            false => Class::Other,
        }
    } else if is_template(text, &objects, errors) {
        Class::Template
    } else if errors.is_empty() && is_patch(path, &objects) {
        Class::Inert(PATCH)
    } else {
        Class::Manifest
    }
}

/// Returns whether a document configures a tool, although it looks like an object.
pub fn is_tool_configuration(document: &Document) -> bool {
    let is_local = document.text("/metadata/annotations/config.kubernetes.io~1local-config") == "true";
    let is_function = !document.text("/metadata/annotations/config.kubernetes.io~1function").is_empty();
    is_local || is_function || is_tool_version(document.text("/apiVersion"))
}

/// Returns whether a document is meant as an object, even if it lacks one of `apiVersion`, `kind` and `metadata`.
fn is_object(document: &Document) -> bool {
    let api_version = document.text("/apiVersion");
    let has_metadata = document.json.get("metadata").is_some();
    let is_meant = match (api_version, document.kind()) {
        ("", kind) => has_metadata && is_built_in_kind(kind),
        (_, "") => has_metadata && Kind::ALL.iter().any(|known| known.info().api_version() == api_version),
        // Helm values files may have `kind` and `apiVersion` too, so these two keys are not enough.
        (_, kind) => {
            has_metadata
                || is_built_in_kind(kind) && ["spec", "data"].iter().any(|key| document.json.get(key).is_some())
        }
    };
    is_meant && !is_tool_configuration(document)
}

/// Returns whether a file is an unrendered template. Template syntax in annotations or in ConfigMap data is ignored,
/// because it is meant for a program in the cluster.
fn is_template(text: &str, objects: &[&Document], errors: &[SyntaxError]) -> bool {
    let has_directive = |line: &str| ["{{", "{%", "<%"].iter().any(|marker| line.contains(marker));
    let lines: Vec<&str> = text.lines().collect();
    let is_ytt = |line: &&str| line.starts_with("#@ ") || line.starts_with("#@overlay");
    if lines.iter().any(is_ytt) || objects.iter().any(|object| placeholders::has_template_directive(object)) {
        return true;
    }
    if !has_directive(text) {
        return false;
    }
    let is_at_directive = |error: &SyntaxError| {
        let index = usize::try_from(error.line.saturating_sub(1)).unwrap_or(usize::MAX);
        lines.get(index).is_some_and(|line| has_directive(line))
    };
    lines.iter().any(|line| ["{{", "{%", "<%"].iter().any(|marker| line.starts_with(marker)))
        || errors.iter().any(is_at_directive)
        || !errors.is_empty() && manifest::located_documents_lenient(&template::without_directives(text)).1.is_empty()
}

/// Returns whether objects are strategic merge patches. A workload that lacks only its selector is ambiguous. It counts
/// as a patch when the file's name or directory suggests one, and as a broken manifest otherwise.
fn is_patch(path: &Path, objects: &[&Document]) -> bool {
    let workloads: Vec<&Document> = objects.iter().copied().filter(|object| workload::is_workload(object)).collect();
    if objects.iter().any(|object| has_patch_directive(&object.json)) {
        return true;
    }
    let borrows_template = |workload: &Document| {
        workload.json["spec"]["workloadRef"].is_object() && workload.json["spec"]["strategy"].is_object()
    };
    if workloads.iter().any(|workload| (has_images(workload) && has_selector(workload)) || borrows_template(workload)) {
        return false;
    }
    let directory = path.parent().unwrap_or(Path::new(""));
    let stem = path.file_stem().unwrap_or_default().to_string_lossy().to_lowercase();
    let is_called_patch = stem.split(|c: char| !c.is_alphabetic()).any(|word| word == "patch" || word == "patches")
        || directory.ends_with("patches");
    let is_fragment = |workload: &&Document| {
        let is_controller = !["Pod", "Job", "CronJob"].contains(&workload.kind());
        is_controller && workload.json["spec"].is_object() && !has_images(workload) && !has_selector(workload)
    };
    is_called_patch
        || !workloads.is_empty() && kustomize::file_in(directory).is_some()
        || workloads.len() == objects.len() && workloads.iter().all(is_fragment)
}

fn has_patch_directive(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.iter().any(|(key, field)| {
            key == "$patch"
                || key == "$retainKeys"
                || key.starts_with("$setElementOrder/")
                || has_patch_directive(field)
        }),
        Value::Array(items) => items.iter().any(has_patch_directive),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

fn has_images(workload: &Document) -> bool {
    let containers = workload::pod_template(workload).map(|template| items(template, "/spec/containers"));
    containers.unwrap_or_default().iter().any(|container| container.get("image").is_some())
}

/// Returns whether a workload has a selector or pod labels. Always true for the kinds that need neither.
fn has_selector(workload: &Document) -> bool {
    let has = |pointer: &str| workload.json.pointer(pointer).is_some();
    ["Pod", "Job", "CronJob"].contains(&workload.kind())
        || has("/spec/selector")
        || has("/spec/template/metadata/labels")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::deployment;

    #[test]
    fn files_are_classified() {
        const HEAD: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: web\n";
        const IMAGE: &str = "spec: {template: {spec: {containers: [{name: a, image: a}]}}}\n";
        const RULES: &str =
            "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: |\n    {{ $labels.pod }}\n";
        for (name, text, expected) in [
            ("web.yaml", deployment("web"), Class::Manifest),
            ("patch-server.yaml", deployment("web"), Class::Manifest),
            ("no-version.yaml", deployment("web").replace("apiVersion: apps/v1\n", ""), Class::Manifest),
            ("no-kind.yaml", deployment("web").replace("kind: Deployment\n", ""), Class::Manifest),
            ("no-selector.yaml", format!("{HEAD}{IMAGE}"), Class::Manifest),
            ("broken.yaml", format!("{HEAD}a: b: c\n"), Class::Manifest),
            ("broken.json", r#"{"apiVersion": "v1", "kind": "Pod", "metadata": {"#.to_owned(), Class::Manifest),
            ("rules.yaml", RULES.to_owned(), Class::Manifest),
            ("broken-rules.yaml", format!("{RULES}a: b: c\n"), Class::Manifest),
            ("go.yaml", format!("{{{{- if .on }}}}\n{HEAD}{{{{- end }}}}\n"), Class::Template),
            ("quoted.yaml", deployment("'{{ name }}'"), Class::Template),
            ("unquoted.yaml", format!("{HEAD}spec:\n  replicas: {{{{ count }}}}\n"), Class::Template),
            ("jinja.yaml", format!("{HEAD}  {{% if a %}}\n  namespace: a\n  {{% endif %}}\n"), Class::Template),
            ("replicas.yaml", format!("{HEAD}spec: {{replicas: 3}}\n"), Class::Inert(PATCH)),
            ("image_patch.yaml", format!("{HEAD}{IMAGE}"), Class::Inert(PATCH)),
            ("delete.yaml", format!("{HEAD}$patch: delete\n"), Class::Inert(PATCH)),
            ("operations.yaml", "- op: add\n  path: /kind\n  value: a\n".to_owned(), Class::Other),
            ("values.yaml", "kind: Deployment\nreplicas: 3\n".to_owned(), Class::Other),
            ("package.json", r#"{"name": "a", "kind": "b"}"#.to_owned(), Class::Other),
            (
                "kubeconfig.yaml",
                "apiVersion: v1\nkind: Config\n".to_owned(),
                Class::Inert("it has neither `metadata` nor the `spec` of a known kind"),
            ),
            (
                "skaffold.yaml",
                "apiVersion: skaffold/v4\nkind: Config\nmetadata: {name: a}\n".to_owned(),
                Class::Inert("it configures a tool"),
            ),
            (
                "eks.yaml",
                "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {}\n".to_owned(),
                Class::Inert("it configures a tool"),
            ),
        ] {
            let (located, errors) = manifest::located_documents_lenient(&text);
            let documents: Vec<_> =
                located.into_iter().map(|(json, _)| Document { json, ..Document::default() }).collect();
            assert_eq!(classify(Path::new(name), &text, &documents, &errors), expected, "{name}");
        }
    }
}

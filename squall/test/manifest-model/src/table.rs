//! Runs tests that are written as YAML tables. No simulation runs.
//!
//! A file is a tree of [`Case`]s. A node passes its fields on to the nodes in its list `cases`, which may override them.
//! Only `steps` is extended instead. Each leaf is tested. `steps.yaml` describes how steps build the manifests.

#![expect(clippy::panic, clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Map, Value, json};
use squall_edge::ProfileName;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::Target;

use crate::fixtures::{DATABASE, GOOD, target, with_image, yaml};
use crate::{ClusterShape, Context, Model};

static STEPS: LazyLock<Value> =
    LazyLock::new(|| yaml(&fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/src/steps.yaml")).unwrap()));

/// One row of a table.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Case {
    name: String,
    steps: Vec<Value>,
    /// The texts that replace `$1`, `$2` and so on in `steps` and `image`.
    with: Vec<String>,
    /// The case is tested with each of these: a name for `--deploy-tool`, or the kind and the spec of an owner.
    tools: Vec<Value>,
    /// The minor version of Kubernetes.
    kubernetes: Option<u32>,
    cluster: ClusterShape,
    /// The edge that the project file states.
    edge: Option<ProfileName>,
    /// The configuration for [`with_image`].
    image: Option<String>,
    may_be_invalid: bool,
    /// Which findings a test of the rules looks at, and how it describes them.
    pub findings: Map<String, Value>,
    /// The names of the results to compare. Each crate defines its own.
    observe: Vec<String>,
    /// The result, or the list of the results.
    expect: Value,
    /// A part of the result, instead of `expect`.
    contains: Option<String>,
}

/// One side of an upgrade. A case without an upgrade has only the new version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Version {
    /// The version that runs.
    Old,
    /// The version to deploy.
    New,
}

/// Tests the tables in `directory`. `observe` returns the result with the given name.
pub fn run(directory: &str, observe: impl Fn(&Case, DeployTool, &str) -> Value) {
    let tables = fs::read_dir(directory).unwrap().map(|entry| fs::read_to_string(entry.unwrap().path()).unwrap());
    let cases =
        Vec::from_iter(tables.flat_map(|text| leaves(&yaml(&text), json!({"steps": [], "tools": ["kubectl"]}))));
    let mut failures = Vec::new();
    for (case, tool) in cases.iter().flat_map(|case| case.tools.iter().map(move |tool| (case, tool))) {
        let mut results = Vec::from_iter(case.observe.iter().map(|name| observe(case, deploy_tool(tool), name)));
        let actual = if results.len() == 1 { results.remove(0) } else { results.into() };
        if !case.contains.as_ref().map_or(actual == case.expect, |part| actual.to_string().contains(part)) {
            let expected = case.contains.clone().unwrap_or_else(|| case.expect.to_string());
            let input = json!([tool, case.steps, case.with]);
            failures.push(format!("{}: {input}\n  expected {expected}\n  but got  {actual}", case.name));
        }
    }
    assert!(!cases.is_empty() && failures.is_empty(), "{}", failures.join("\n"));
}

impl Case {
    /// Returns the manifests.
    pub fn text(&self, version: Version) -> String {
        self.steps.iter().fold(String::new(), |text, step| apply(text, step, &self.with, version))
    }

    /// Returns the model of the new version.
    pub fn model(&self, tool: DeployTool) -> Model {
        let edge = squall_edge::Settings { profile: self.edge, ..squall_edge::Settings::default() };
        let context =
            Context { kubernetes_minor: self.kubernetes, cluster: self.cluster.clone(), edge, ..Context::default() };
        let text = self.text(Version::New);
        let model = Model::new(Target { tool, ..target(&text) }, &context);
        assert!(self.may_be_invalid || model.problems.is_empty(), "{}: {:?}\n{text}", self.name, model.problems);
        match &self.image {
            Some(config) => with_image(model, &fill(config, &self.with, Version::New)),
            None => model,
        }
    }
}

fn leaves(node: &Value, mut fields: Value) -> Vec<Case> {
    for (key, value) in node.as_object().unwrap().iter().filter(|(key, _)| *key != "cases") {
        match &mut fields[key] {
            Value::Array(steps) if key == "steps" => steps.extend_from_slice(value.as_array().unwrap()),
            field => field.clone_from(value),
        }
    }
    match node["cases"].as_array() {
        Some(cases) => cases.iter().flat_map(|case| leaves(case, fields.clone())).collect(),
        None => vec![Case::deserialize(&fields).unwrap_or_else(|error| panic!("{error}: {fields}"))],
    }
}

/// Returns the tool that an entry of [`Case::tools`] describes.
pub fn deploy_tool(entry: &Value) -> DeployTool {
    let Some((kind, spec)) = entry.as_object().into_iter().flatten().next() else {
        return DeployTool::deserialize(entry).unwrap();
    };
    let owner = target(&json!({"spec": spec}).to_string()).documents.remove(0);
    match kind.as_str() {
        "Application" => DeployTool::of_application(&owner),
        "HelmRelease" => DeployTool::of_helm_release(&owner),
        "Kustomization" => DeployTool::of_kustomization(&owner),
        _ => panic!("no owner has the kind {kind}"),
    }
}

fn apply(text: String, step: &Value, with: &[String], version: Version) -> String {
    let (name, operands) = match step {
        Value::Object(fields) => fields.iter().map(|(name, operands)| (name.as_str(), operands)).next().unwrap(),
        Value::String(name) => (name.as_str(), &json!([])),
        _ => ("replace", step),
    };
    let operands = operands.as_array().map_or(std::slice::from_ref(operands), Vec::as_slice);
    let arguments = Vec::from_iter(operands.iter().filter_map(Value::as_str).map(|it| fill(it, with, version)));
    let all = |text, steps: &[Value], with| steps.iter().fold(text, |text, step| apply(text, step, with, version));
    let add = |more: &str| format!("{text}{}{}\n", if text.is_empty() { "" } else { "---\n" }, more.trim());
    let (deployment, others) = GOOD.split_once("---").unwrap();
    match (name, &arguments[..]) {
        ("deployment", []) => add(deployment),
        ("service-and-budget", []) => add(others),
        ("database", []) => add(DATABASE),
        ("add", [document]) => add(document),
        ("separately", _) => add(&all(String::new(), operands, with)),
        ("old" | "new", _) if (name == "old") != (version == Version::Old) => text,
        ("old" | "new", _) => all(text, operands, with),
        ("replace" | "replace-all", [old, new]) => {
            let (before, _) = text.split_once(old).unwrap_or_else(|| panic!("no {old:?} in\n{text}"));
            let indent = " ".repeat(before.rsplit('\n').next().unwrap().len());
            text.replacen(
                old,
                &new.replace('\n', &format!("\n{indent}")),
                if name == "replace" { 1 } else { usize::MAX },
            )
        }
        _ => all(text, STEPS[name].as_array().unwrap_or_else(|| panic!("invalid step {step}")), &arguments),
    }
}

/// Inserts the arguments into a text, and chooses one side of each `«old|new»`.
fn fill(text: &str, arguments: &[String], version: Version) -> String {
    let argument = |index: usize| arguments.get(index).map_or("", String::as_str);
    let text = (0..9).fold(text.to_owned(), |text, index| text.replace(&format!("${}", index + 1), argument(index)));
    let parts = text.split(['«', '»']).enumerate();
    parts
        .map(|(index, part)| if index % 2 == 0 { part } else { part.split('|').nth(version as usize).unwrap() })
        .collect()
}

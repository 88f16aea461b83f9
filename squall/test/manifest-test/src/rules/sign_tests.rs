//! Tests the detection of each sign twice: with manifests that have the problem, and with
//! similar manifests that do not.

use std::sync::LazyLock;

use serde_json::Value;
use squall_application::{Neighbors, Plan, Versions};
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_model::fixtures::{target, yaml};
use squall_manifest_model::{Context, Model};

static OBJECTS: LazyLock<Value> = LazyLock::new(|| yaml(include_str!("sign_objects.yaml")));

/// Builds manifests from a row of the form `CONTAINER | POD | OBJECT | …`.
///
/// - `CONTAINER` and `POD` are fields for the container and the pod spec of the Deployment `app`.
/// - Each `OBJECT` names a template in `sign_objects.yaml`.
/// - `<a~b>` stands for `a` if the argument `side` is 0, and for `b` if it is 1.
/// - A row may start with fields of the Deployment's spec, followed by `=|`, as in `replicas: 3, =|`.
fn model(row: &str, side: usize) -> Model {
    let pieces = row.split(['<', '>']).map(|piece| piece.split('~').nth(side).unwrap_or(piece));
    let row = String::from_iter(pieces).replace("MOUNT", "volumeMounts: [{name: data, mountPath: /data}]");
    let row = row.replace("DISK", "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]");
    let (spec, row) = row.split_once("=|").unwrap_or(("strategy: {type: Recreate},", &row));
    let mut parts = row.split('|').map(str::trim);
    let [container, pod] = [parts.next(), parts.next()].map(Option::unwrap_or_default);
    let image = if container.contains("image:") { "" } else { "image: 'shop/app:1'," };
    let mut text = format!(
        "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: app}}, spec: {{{spec} \
         selector: {{matchLabels: {{a: b}}}}, \
         template: {{metadata: {{labels: {{a: b}}}}, spec: {{containers: [{{name: app, {image} {container}}}], {pod}}}}}}}}}"
    );
    for part in parts.filter(|part| !part.is_empty()) {
        let (kind, fields) = part.split_once(' ').unwrap_or((part, ""));
        text.extend(["\n---\n", &OBJECTS[kind].as_str().expect(kind).replace("FIELDS", fields)]);
    }
    let mut target = target(&text);
    target.tool = DeployTool::ARGOCD;
    let model = Model::new(target, &Context::default());
    assert_eq!(model.problems, [], "{text}");
    model
}

fn messages(new: &Model, old: Option<&Model>) -> String {
    let neighbors = Neighbors::default();
    let versions = Versions::read(new, old, &Context::default(), &neighbors).unwrap();
    Vec::from_iter(super::evident_failures(&versions, &Plan::new(&versions, &[])).into_iter().map(|(_, it)| it.message))
        .join("\n")
}

/// Returns the rows of a table. A row has two lines: a part of the expected message, and then the manifests.
fn rows(table: &str) -> Vec<(&str, &str)> {
    let lines = table.lines().filter(|line| !line.starts_with('#'));
    lines.clone().step_by(2).zip(lines.skip(1).step_by(2)).collect()
}

#[test]
fn sign_needs_the_second_side_of_its_row() {
    let mut wrong = Vec::new();
    for (expected, row) in rows(include_str!("signs_of_versions.txt")) {
        let found = [0, 1].map(|side| messages(&model(row, side), None));
        wrong.extend((!found[0].is_empty() || !found[1].contains(expected)).then_some((expected, found)));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn sign_needs_the_change_of_its_row() {
    let mut wrong = Vec::new();
    for (expected, row) in rows(include_str!("signs_of_changes.txt")) {
        let [old, new] = [0, 1].map(|side| model(row, side));
        let found = [&new, &old].map(|old| messages(&new, Some(old)));
        let is_right = if expected == "nothing" { found[1].is_empty() } else { found[1].contains(expected) };
        wrong.extend((!found[0].is_empty() || !is_right).then_some((expected, found)));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn input_past_a_limit_is_a_gap() {
    let variables = |count: usize, value: &dyn Fn(usize) -> String| {
        let all = (0..count).map(|index| format!("{{name: A{index}_URL, value: '{}'}},", value(index)));
        format!("env: [{}]", String::from_iter(all))
    };
    let file = |text: String| {
        format!(
            "command: [sh, /data/run], MOUNT | volumes: [{{name: data, configMap: {{name: c}}}}] | config run: \"{text}\""
        )
    };
    type Row<'a> = &'a dyn Fn(usize) -> String;
    let rows: [(&str, usize, Row<'_>); 4] = [
        ("1000 settings", 1_000, &|count| variables(count, &|_| "a".to_owned())),
        ("64 addresses", 64, &|count| variables(count, &|index| format!("http://s{index}:80"))),
        ("2048 bytes", 2_048, &|count| variables(1, &|_| ":".repeat(count))),
        ("32768 bytes", 32_768, &|count| file("#".repeat(count))),
    ];
    for (reason, limit, row) in rows {
        let [within, beyond] = [limit, limit + 1].map(|count| {
            let model = model(&row(count), 0);
            let neighbors = Neighbors::default();
            let versions = Versions::read(&model, None, &Context::default(), &neighbors).unwrap();
            String::from_iter(versions.gaps(&Plan::new(&versions, &[])).into_iter().map(|gap| gap.reason))
        });
        assert!(within.is_empty() && beyond.contains(reason), "{reason}: {within:?}, {beyond:?}");
    }
}

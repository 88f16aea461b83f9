//! Tests which chart values the search tries first, and where the values are written.

use std::time::SystemTime;

use serde_json::{Value, json};
use squall_manifest_files::change::{self, Change};
use squall_manifest_files::rewrite::{Files, rewrites};
use squall_manifest_files::sources::ChartParts;
use squall_manifest_files::target::{ChartInput, Document};

use super::candidates::{Goal, candidates};
use super::catalog::Catalog;
use super::destination::Destination;
use crate::edit::merge::merge_patch;
use crate::fixtures::yaml;

const TEMPLATE: &str = "templates/a.yaml";
const WORKLOAD: &str = "{kind: Deployment, metadata: {name: test-web}, spec: {replicas: 1, strategy: {type: Recreate},
                        template: {spec: {containers: [{name: app}, {name: proxy}]}}}}";

fn chart(values: &str, template: &str) -> ChartParts {
    let templates = [(TEMPLATE.to_owned(), template.to_owned())].into();
    ChartParts { definition: json!({"name": "shop"}), values: yaml(values), templates, ..ChartParts::default() }
}

fn set(pointer: &str, value: &str) -> Change {
    Change::Set { document: 0, pointer: pointer.replace("POD", "/spec/template/spec"), value: yaml(value) }
}

/// Returns the values that are tried first.
fn first(chart: &ChartParts, template: &str, change: &Change) -> Value {
    let catalog = Catalog::new(chart, &json!({}));
    let document = &Document { json: yaml(WORKLOAD), ..Document::default() };
    let all = candidates(&catalog, Goal { change, document, object: &document.json, template });
    all.first().map(|first| merge_patch(&catalog.values, &change::applied(&catalog.values, &first.changes))).into()
}

#[test]
fn first_candidate_follows_the_conventions_of_the_chart() {
    let replicas = set("/spec/replicas", "2");
    let hook = set("POD/containers/0/lifecycle/preStop", "{sleep: 5}");
    let proxy_hook = set("POD/containers/1/lifecycle/preStop", "{sleep: 5}");
    let probe = set("POD/containers/0/startupProbe", "{tcpSocket: {}, failureThreshold: 30}");
    let spread = set("POD/topologySpreadConstraints/-", "{a: 2}");
    let budget = Change::Add(yaml("{kind: PodDisruptionBudget, spec: {maxUnavailable: 1}}"));
    for (values, template, change, expected) in [
        ("{autoscaling: {enabled: false, minReplicas: 1}, replicaCount: 1}", "", &replicas, "{replicaCount: 2}"),
        ("{api: {replicas: 1}, web: {replicas: 1}}", "", &replicas, "{web: {replicas: 2}}"),
        ("{a: {replicas: 1}}", "{{ (.Values.ui).replicas }}{{ .Values.b }}", &hook, "null"),
        ("{}", "{{ (.Values.ui).replicas }}", &replicas, "{ui: {replicas: 2}}"),
        ("{lifecycleHooks: {postStart: 1}}", "", &hook, "{lifecycleHooks: {preStop: {sleep: 5}}}"),
        ("{lifecycle: ''}", "", &hook, r#"{lifecycle: "preStop:\n  sleep: 5\n"}"#),
        ("{preStopSleepSeconds: 0}", "", &hook, "{preStopSleepSeconds: 5}"),
        ("{web: {image: a}}", "{{ $app.lifecycle }}", &hook, "{web: {lifecycle: {preStop: {sleep: 5}}}}"),
        (
            "{sidecars: [{name: proxy}]}",
            "",
            &proxy_hook,
            "{sidecars: [{name: proxy, lifecycle: {preStop: {sleep: 5}}}]}",
        ),
        (
            "{startupProbe: {enabled: false, failureThreshold: 6}}",
            "",
            &probe,
            "{startupProbe: {enabled: true, failureThreshold: 30}}",
        ),
        ("{topologySpreadConstraints: [{a: 1}]}", "", &spread, "{topologySpreadConstraints: [{a: 1}, {a: 2}]}"),
        (
            "{updateStrategy: Recreate}",
            "",
            &set("/spec/strategy/type", "RollingUpdate"),
            "{updateStrategy: RollingUpdate}",
        ),
        (
            "{pdb: {create: false, minAvailable: 1}}",
            "",
            &budget,
            "{pdb: {create: true, maxUnavailable: 1, minAvailable: null}}",
        ),
        ("{pdb: {api: {}, web: {}}}", "", &budget, "{pdb: {web: {maxUnavailable: 1}}}"),
        (
            "{apps: [{name: api}, {name: web}], extraDeploy: []}",
            "{{ range $app := .Values.apps }}{{ if $app.pdb.enabled }}kind: PodDisruptionBudget",
            &budget,
            "{apps: [{name: api}, {name: web, pdb: {enabled: true, maxUnavailable: 1}}]}",
        ),
        (
            "{apps: [{name: api, replicas: 1}, {name: web, replicas: 1}]}",
            "",
            &replicas,
            "{apps: [{name: api, replicas: 1}, {name: web, replicas: 2}]}",
        ),
        ("{extraDeploy: []}", "", &budget, "{extraDeploy: [{kind: PodDisruptionBudget, spec: {maxUnavailable: 1}}]}"),
    ] {
        assert_eq!(first(&chart(values, template), TEMPLATE, change), yaml(expected), "{values}");
    }
}

#[test]
fn value_is_found_in_the_recursive_schema_of_an_aliased_subchart() {
    let schema = yaml("{$ref: '#/$defs/a', $defs: {a: {properties: {replicas: {}, again: {$ref: '#/$defs/a'}}}}}");
    let parent = ChartParts {
        definition: yaml("{dependencies: [{name: shop, alias: one}, {name: shop, alias: two}]}"),
        subcharts: vec![ChartParts { schema, ..chart("{}", "") }],
        ..chart("{replicas: 1}", "")
    };
    assert_eq!(
        first(&parent, "charts/two/templates/a.yaml", &set("/spec/replicas", "2")),
        yaml("{two: {replicas: 2}}")
    );
}

#[test]
fn values_go_into_the_field_that_the_release_object_uses() {
    for (before, added) in [
        ("kind: HelmRelease\nspec:\n  values:\n    a: 1\n", "    b: 2\n"),
        ("kind: Application\nspec:\n  source:\n    chart: a\n", "    helm:\n      valuesObject:\n        b: 2\n"),
        ("kind: Application\nspec:\n  source:\n    helm:\n      values: |\n        a: 1 # one\n", "        b: 2\n"),
        (
            "kind: Application\nspec:\n  sources:\n  - ref: a\n  - chart: a\n",
            "    helm:\n      valuesObject:\n        b: 2\n",
        ),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("release.yaml").display().to_string();
        std::fs::write(&file, before).unwrap();
        let release_object = Some(Document { json: yaml(before), file, ..Document::default() });
        let input = ChartInput { release_object, ..ChartInput::default() };
        let mut files = Files::new(directory.path(), SystemTime::now());
        let changes = Destination::of(&input, &files).changes(&json!({"b": 2}), &mut files).unwrap();
        assert_eq!(rewrites([&changes]).unwrap()[0].text, format!("{before}{added}"));
    }
}

#[test]
fn value_of_a_subchart_is_used_only_for_the_objects_of_that_subchart() {
    let cache =
        ChartParts { definition: json!({"name": "cache"}), ..chart("{extraDeploy: [], pdb: {create: false}}", "") };
    let parent = ChartParts { subcharts: vec![cache], ..chart("{}", "") };
    let catalog = Catalog::new(&parent, &json!({}));
    let change = Change::Add(json!({"kind": "PodDisruptionBudget", "spec": {"maxUnavailable": 1}}));
    let document =
        Document { json: json!({"kind": "Deployment", "metadata": {"name": "cache"}}), ..Document::default() };
    for (template, scope) in catalog.templates.iter().map(|(path, template)| (path, &template.scope)) {
        let found =
            candidates(&catalog, Goal { change: &change, document: &document, object: &document.json, template });
        assert_eq!(found.is_empty(), scope.is_empty(), "{template}: {found:?}");
    }
    assert_eq!(catalog.templates.len(), 2);
}

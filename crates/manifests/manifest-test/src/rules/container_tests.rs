//! Tests which container each rule names, and what its fix does to the pod.

use serde_json::Value;
use squall_manifest_model::{Context, Model};

use crate::finding::{Finding, Remedy, Severity};
use crate::fixtures::{edited, model, target, worst_behaviors, yaml};
use crate::rule::Rule;
use crate::{rules, verification};

const RULES: [Rule; 3] =
    [super::hook_program::RULE, super::container_exits_early::RULE, super::container_starts_late::RULE];
const PROXY: [&str; 2] = ["shop/web:1", "nginx"];
const HOOK: &str = "{sleep: {seconds: 5}}";
const NO_HOOK: [&str; 2] = ["lifecycle: {preStop: {sleep: {seconds: 5}}}", "tty: false"];
const APP: [&str; 2] = [
    "containers:",
    "containers:\n      - {name: app, image: a, ports: [{containerPort: 3000}], readinessProbe: {tcpSocket: {port: 3000}}}",
];
const UNPROBED: [&str; 2] =
    ["readinessProbe: {tcpSocket: {port: 3000}}", "lifecycle: {preStop: {sleep: {seconds: 6}}}"];
const SQL: [&str; 2] =
    ["containers:", "containers:\n      - {name: sql, image: 'gcr.io/cloud-sql-connectors/cloud-sql-proxy:2'}"];
const DISTROLESS: [&str; 2] = ["shop/web:1", "shop/web:1-distroless"];
const LINKERD: [&str; 2] = ["version: v1}}", "version: v1}, annotations: {linkerd.io/inject: enabled}}"];
const ISTIO: [&str; 2] = [
    "version: v1}}",
    "version: v1}, annotations: {sidecar.istio.io/inject: 'true', proxy.istio.io/config: 'concurrency: 2'}}",
];

fn findings(model: &Model) -> Vec<Finding> {
    let mut findings = rules::find(model, &worst_behaviors(model));
    findings.retain(|finding| RULES.contains(&finding.rule));
    findings
}

/// Returns the pod template with the fixes applied. Asserts that the fixed manifests are valid and have no further
/// finding.
fn fixed(edits: &[[&str; 2]]) -> Value {
    let model = model(&edited(edits));
    let target = verification::apply(&model.target, findings(&model).iter().filter_map(Finding::fix));
    let fixed = Model::new(target, &Context::default());
    assert_eq!((fixed.problems.len(), findings(&fixed).len()), (0, 0), "{edits:?}");
    fixed.document(0).json["spec"]["template"].clone()
}

#[test]
fn each_rule_names_the_container() {
    let cases: &[(&[[&str; 2]], &str)] = &[
        (&[APP], "container-exits-early app fix"),
        (&[APP, UNPROBED], ""),
        (&[NO_HOOK], ""),
        (&[NO_HOOK, PROXY, APP, SQL], "container-exits-early app,sql fix"),
        (
            &[PROXY, APP, UNPROBED, ["image: a,", "image: a, command: [gunicorn],"]],
            "container-starts-late app decision",
        ),
        (&[ISTIO], ""),
        (&[ISTIO, NO_HOOK], ""),
        (&[[HOOK, "{exec: {command: [sh, -c, sleep 9 /web drain]}}"]], "hook-program web decision"),
        (&[DISTROLESS], ""),
        (&[[HOOK, "{exec: {command: [sh, -c, sleep 9]}}"]], ""),
        (&[DISTROLESS, [HOOK, "{exec: {command: [/web, drain]}}"]], ""),
        (&[DISTROLESS, [HOOK, "{exec: {command: [sh, -c, sleep 9; /web drain]}}"]], "hook-program web decision"),
    ];
    for (edits, expected) in cases {
        let describe = |finding: &Finding| {
            let remedy = if matches!(finding.remedy, Remedy::Fix(_)) { "fix" } else { "decision" };
            format!("{} {} {remedy}", finding.rule, finding.cause)
        };
        let found: Vec<String> = findings(&model(&edited(edits))).iter().map(describe).collect();
        assert_eq!(found.join("; "), *expected, "{edits:?}");
    }
}

#[test]
fn missing_hook_behind_a_mesh_proxy_stays_pre_stop() {
    for mesh in [ISTIO, LINKERD] {
        let model = model(&edited(&[mesh, NO_HOOK]));
        let found = rules::find(&model, &worst_behaviors(&model));
        let finding = found.iter().find(|finding| finding.rule == Rule::named("pre-stop")).unwrap();
        assert_eq!((finding.cause.as_str(), finding.severity), ("no-hook", Severity::Error));
    }
}

#[test]
fn app_outlasts_its_proxy_and_a_database_proxy_becomes_a_sidecar() {
    let pod = fixed(&[[HOOK, "{sleep: {seconds: 20}}"], PROXY, APP, SQL])["spec"].clone();
    assert_eq!(pod["containers"][0]["lifecycle"], yaml("preStop: {sleep: {seconds: 21}}"));
    assert_eq!(pod["terminationGracePeriodSeconds"], 51);
    let sidecar = "[{name: sql, image: 'gcr.io/cloud-sql-connectors/cloud-sql-proxy:2', restartPolicy: Always}]";
    assert_eq!(pod["initContainers"], yaml(sidecar));
}

#[test]
fn fixes_keep_what_the_user_wrote() {
    let template = fixed(&[ISTIO, [HOOK, "{sleep: {seconds: 20}}"]]);
    let config = template["metadata"]["annotations"]["proxy.istio.io/config"].as_str().unwrap();
    assert_eq!(yaml(config), yaml("{concurrency: 2, terminationDrainDuration: 25s}"));
    let template = fixed(&[DISTROLESS, [HOOK, "{exec: {command: [sleep, '9']}}"]]);
    assert_eq!(template["spec"]["containers"][0]["lifecycle"], yaml("preStop: {sleep: {seconds: 9}}"));
}

#[test]
fn old_cluster_gets_no_native_sidecar() {
    let text = edited(&[[HOOK, "{exec: {command: [sleep, '5']}}"], SQL]);
    let model = Model::new(target(&text), &Context { kubernetes_minor: Some(28), ..Context::default() });
    assert!(matches!(findings(&model)[0].remedy, Remedy::Decision { .. }));
}

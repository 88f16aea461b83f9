//! Tests for the manifest mistakes that have no example in a rule's `cases` directory. These tests use invented check
//! results, so a new example in `cases` is usually better.

use serde_json::Value;
use squall_manifest_model::Context;

use super::*;
use crate::finding::{Remedy, Severity};
use crate::fixtures::{edited, model, target, worst_behaviors, yaml};
use crate::rule::Property;
use crate::verification;

const HOOK: &str = "{sleep: {seconds: 5}}";
const ONE_POD: [&str; 2] = ["replicas: 3", "replicas: 1"];
const NO_BUDGET: [&str; 2] =
    ["maxUnavailable: 1, selector: {matchLabels: {app: web}}", "selector: {matchLabels: {app: x}}"];
const POD_FIELD: &str = "containers:";
const SCALED_OBJECT: &str = "{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, spec: {scaleTargetRef: {name: web}}}";
const UNTESTED: &str = "{apiVersion: example.com/v1, kind: App, spec: {template: {metadata: {labels: {app: web}}}}}";
const CLAIM: &str = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, \
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}";
const VOLUME: [&str; 2] =
    [POD_FIELD, "volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]\n      containers:"];

/// Returns the findings that result if every check goes wrong. Leaves out notes and the catch-all rule `lost-requests`.
fn findings(model: &Model) -> Vec<Finding> {
    let mut findings = find(model, &worst_behaviors(model));
    findings.retain(|finding| finding.severity != Severity::Note && finding.rule != Rule::named("lost-requests"));
    findings
}

/// Describes each finding by its rule, severity and kind of remedy.
fn summary(edits: &[[&str; 2]]) -> String {
    let describe = |finding: &Finding| {
        let remedy = match finding.remedy {
            Remedy::None => "none",
            Remedy::Fix(_) => "fix",
            Remedy::Decision { .. } => "decision",
        };
        format!("{} {:?} {remedy}", finding.rule, finding.severity).to_lowercase()
    };
    findings(&model(&edited(edits))).iter().map(describe).collect::<Vec<_>>().join(", ")
}

/// Returns a field of a document after all fixes.
fn fixed(edits: &[[&str; 2]], document: usize, pointer: &str) -> Value {
    let model = model(&edited(edits));
    let target = verification::apply(&model.target, findings(&model).iter().filter_map(Finding::fix));
    target.documents[document].json.pointer(pointer).cloned().unwrap_or_default()
}

#[test]
fn each_mistake_is_found_by_its_rule_and_by_no_other() {
    let cases: &[(&[[&str; 2]], &str)] = &[
        (&[], ""),
        (&[[HOOK, "{sleep: {seconds: 3}}"]], "pre-stop advice fix"),
        (&[["{maxUnavailable: 1", "{minAvailable: 4"]], "blocking-budget error decision"),
        (
            &[
                ["kind: Deployment", "kind: StatefulSet"],
                ["replicas: 3", "replicas: 2"],
                ["{maxUnavailable: 1", "{minAvailable: 2"],
            ],
            "blocking-budget error decision",
        ),
        (&[["replicas: 3", "paused: false"], ["+", SCALED_OBJECT]], "replicas advice decision"),
        (
            &[ONE_POD, ["{maxUnavailable: 1", "{minAvailable: 1"]],
            "replicas error decision, blocking-budget error decision",
        ),
        (&[["topologySpreadConstraints:", "#"]], "spread advice fix"),
        (&[ONE_POD, VOLUME, ["+", CLAIM]], "shared-disk advice decision"),
    ];
    for (edits, expected) in cases {
        assert_eq!(summary(edits), *expected, "{edits:?}");
    }
}

#[test]
fn working_manifests_have_no_finding() {
    let cases: &[&[[&str; 2]]] = &[
        // A PodDisruptionBudget may also select its pods with `matchExpressions`.
        &[[
            "1, selector: {matchLabels: {app: web}}",
            "1, selector: {matchExpressions: [{key: app, operator: In, values: [web]}]}",
        ]],
        // The budget does not block drains, because it also selects the pods of a custom resource that is not tested.
        &[["{maxUnavailable: 1", "{minAvailable: 4"], ["+", UNTESTED]],
    ];
    for edits in cases {
        assert_eq!(summary(edits), "", "{edits:?}");
    }
}

#[test]
fn new_budget_has_the_selector_an_unused_name_and_no_namespace() {
    let expected = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web-2}, spec: \
                    {maxUnavailable: 1, selector: {matchLabels: {app: web}}, unhealthyPodEvictionPolicy: \
                    AlwaysAllow}}";
    assert_eq!(fixed(&[NO_BUDGET], 3, ""), yaml(expected));
    let job = "{apiVersion: batch/v1, kind: Job, metadata: {name: a}, spec: {template: {metadata: {labels: {app: \
               web}}, spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}";
    assert_eq!(summary(&[NO_BUDGET, ["+", job]]), "shared-selector error decision, budget error decision");
}

#[test]
fn no_budget_is_added_beside_one_that_cannot_be_read() {
    let context = Context { kubernetes_minor: Some(24), ..Context::default() };
    assert!(findings(&Model::new(target(&edited(&[["policy/v1", "policy/v1beta1"]])), &context)).is_empty());
}

#[test]
fn budget_is_added_if_other_budgets_are_duplicates_or_in_another_namespace() {
    let context = Context { kubernetes_minor: Some(24), ..Context::default() };
    for (version, metadata) in [("v1", "name: web"), ("v1beta1", "name: old, namespace: other")] {
        let other = format!(
            "{{apiVersion: policy/{version}, kind: PodDisruptionBudget, metadata: {{{metadata}}}, spec: \
             {{maxUnavailable: 1, selector: {{matchLabels: {{app: x}}}}}}}}"
        );
        let found = findings(&Model::new(target(&edited(&[NO_BUDGET, ["+", &other]])), &context));
        assert!(found.iter().any(|finding| finding.rule == Rule::named("budget")), "{other}");
    }
}

#[test]
fn per_zone_deployments_have_no_replicas_or_one_zone_finding() {
    let pinned = edited(&[ONE_POD, [POD_FIELD, "nodeSelector: {topology.kubernetes.io/zone: a}\n      containers:"]]);
    let other = pinned.split("---").next().unwrap().replace("{name: web}", "{name: b}").replace("zone: a", "zone: b");
    assert!(findings(&model(&format!("{pinned}---\n{other}"))).is_empty());
}

#[test]
fn fixes_respect_the_fields_around_them() {
    let no_surge = ["replicas: 3", "replicas: 3\n  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 3}}"];
    assert_eq!(fixed(&[no_surge], 0, "/spec/strategy/rollingUpdate"), yaml("{maxSurge: 0, maxUnavailable: 1}"));
    let percent = ["{maxUnavailable: 1", "{minAvailable: 80%, unhealthyPodEvictionPolicy: AlwaysAllow"];
    let expected = "{minAvailable: 66%, unhealthyPodEvictionPolicy: AlwaysAllow, selector: {matchLabels: {app: web}}}";
    assert_eq!(fixed(&[percent], 2, "/spec"), yaml(expected));
    let expected = "{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, \
                    nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}, matchLabelKeys: \
                    [pod-template-hash]}";
    assert_eq!(
        fixed(&[["topologySpreadConstraints:", "#"]], 0, "/spec/template/spec/topologySpreadConstraints/0"),
        yaml(expected)
    );
}

#[test]
fn declarations_are_complete_and_name_only_rules_that_exist() {
    for rule in Rule::ALL {
        assert!(rule.problem.ends_with('.') && rule.remedy.ends_with('.'), "{rule}");
        assert_eq!(Rule::ALL.iter().filter(|other| *other == rule).count(), 1, "{rule}");
        let needed = rule.properties.iter().filter_map(|property| match property {
            Property::FixNeeds(id) | Property::ChartNeeds(id) => Some(id),
            _ => None,
        });
        for id in rule.supersedes.iter().chain(needed) {
            assert!(Rule::ALL.iter().any(|other| other.id == *id), "{rule} names {id}");
        }
    }
}

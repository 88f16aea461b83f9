//! Tests of how workloads of custom kinds are read, judged and fixed.

use squall_manifest_files::change::Change;
use squall_manifest_model::{Context, Model};

use super::find;
use crate::check::Check;
use crate::finding::{Finding, Severity};
use crate::fixtures::{edited, model, target, worst_behaviors};
use crate::observation::Observation;
use crate::observation::fixtures::behavior;
use crate::rule::Rule;

const DEPLOYMENT: &str = "apiVersion: apps/v1\nkind: Deployment";
const NO_HOOK: [&str; 2] = ["        lifecycle: {preStop: {sleep: {seconds: 5}}}\n", ""];
const NO_MIN_READY: [&str; 2] = ["  minReadySeconds: 10\n", ""];
const POD: &str = "{spec: {containers: [{name: web, image: web}]}}";

fn rollout(strategy: &str) -> String {
    let kind = [DEPLOYMENT, "apiVersion: argoproj.io/v1alpha1\nkind: Rollout"];
    edited(&[kind, ["replicas: 3", &format!("replicas: 3\n  strategy: {strategy}")]])
}

fn findings(text: &str) -> Vec<Finding> {
    let model = Model::new(target(text), &Context::default());
    find(&model, &worst_behaviors(&model))
}

/// Describes a rule's finding by its severity, and by the document and pointer of its first change.
fn remedy(text: &str, rule: Rule) -> String {
    let finding = findings(text).into_iter().find(|finding| finding.rule == rule).unwrap_or_else(|| panic!("{text}"));
    match finding.fix().map(|fix| &fix.changes[0]) {
        Some(Change::Set { document, pointer, .. }) => format!("{:?} {document}{pointer}", finding.severity),
        other => format!("{:?} {other:?}", finding.severity),
    }
}

#[test]
fn only_complete_long_running_templates_are_tested() {
    for (kind, spec, expected) in [
        ("App", "template: POD", "Deployment"),
        ("App", "deployment: {spec: {template: POD}}", "Deployment"),
        ("App", "template: {metadata: 1, spec: {containers: [{image: web}]}}", "Deployment"),
        ("ExtendedDaemonSet", "template: POD", "DaemonSet"),
        ("StatefulSet", "template: POD", "StatefulSet"),
        ("BroadcastJob", "template: POD", "run to completion"),
        ("Backup", "template: {spec: {restartPolicy: Never, containers: [{image: a}]}}", "run to completion"),
        ("Kibana", "podTemplate: {spec: {containers: [{name: kibana}]}}", "only a part"),
        ("Broker", "override: {template: POD}", "only a part"),
        ("Cluster", "leader: POD, worker: POD", "several pod templates"),
        ("Database", "image: 'postgres'", "no pod template"),
        ("App", "replicas: many, template: POD", "cannot be tested as a built-in kind"),
    ] {
        let spec = spec.replace("POD", POD);
        let model = model(&format!("{{apiVersion: a.io/v1, kind: {kind}, metadata: {{name: a}}, spec: {{{spec}}}}}"));
        let actual = model.workloads.first().map_or_else(|| &*model.skipped[0].reason, |one| one.object.kind_name());
        assert!(actual.contains(expected), "{kind} {spec}: {actual}");
    }
}

#[test]
fn fixes_set_only_fields_that_the_kind_has() {
    let of_kind = |kind: &str, edit| edited(&[[DEPLOYMENT, &format!("apiVersion: {kind}")], edit]);
    let clone_set = |edit| of_kind("apps.kruise.io/v1alpha1\nkind: CloneSet", edit);
    let config = |edit| of_kind("apps.openshift.io/v1\nkind: DeploymentConfig", edit);
    let unknown = |edit| of_kind("a.io/v1\nkind: App", edit);
    let reference = "{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: web}, spec: {replicas: 3, \
                     strategy: {canary: {}}, workloadRef: {kind: Deployment, name: web, scaleDown: onsuccess}}}";
    let hook = "Error 0/spec/template/spec/containers/0/lifecycle/preStop";
    for (text, rule, expected) in [
        (
            rollout("{canary: {maxUnavailable: 3}}"),
            Rule::named("strategy"),
            "Error 0/spec/strategy/canary/maxUnavailable",
        ),
        (edited(&[NO_HOOK, ["+", reference]]), Rule::named("pre-stop"), hook),
        (edited(&[["+", reference]]), Rule::named("min-ready"), "Advice 3/spec/minReadySeconds"),
        (clone_set(NO_MIN_READY), Rule::named("min-ready"), "Advice 0/spec/minReadySeconds"),
        (
            clone_set(["minReadySeconds: 10", "updateStrategy: {maxUnavailable: 90%}"]),
            Rule::named("strategy"),
            "Error 0/spec/updateStrategy/maxUnavailable",
        ),
        (config(["minReadySeconds: 10", "strategy: {type: Recreate}"]), Rule::named("strategy"), "Error None"),
        (
            unknown(NO_HOOK).replace("  template:", "  pods:"),
            Rule::named("pre-stop"),
            &hook.replace("template", "pods"),
        ),
        (
            unknown(NO_HOOK).replace("  selector: {matchLabels: {app: web}}\n", ""),
            Rule::named("pre-stop"),
            "Advice None",
        ),
        (unknown(NO_MIN_READY), Rule::named("min-ready"), "Advice None"),
        (unknown(["replicas: 3", "replicas: 1"]), Rule::named("replicas"), "Error 0/spec/replicas"),
        (unknown(["replicas: 3", "size: 3"]), Rule::named("replicas"), "Advice None"),
    ] {
        assert_eq!(remedy(&text, rule), expected, "{text}");
    }
}

#[test]
fn knative_service_has_users_and_gets_only_advice() {
    let text = "{apiVersion: serving.knative.dev/v1, kind: Service, metadata: {name: web}, spec: {template: {spec: \
                {containerConcurrency: 5, containers: [{image: web, livenessProbe: {httpGet: {path: /}}}]}}}}";
    assert_eq!(model(text).workloads[0].entry.as_ref().unwrap().container_port, Some(8080));
    assert!(findings(text).iter().all(|finding| finding.severity != Severity::Error && finding.fix().is_none()));
}

#[test]
fn autoscaler_can_target_a_rollout() {
    let scaler = "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {minReplicas: \
                  4, maxReplicas: 9, scaleTargetRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: web}}}";
    assert_eq!(remedy(&format!("{}---\n{scaler}", rollout("{canary: {}}")), Rule::named("autoscaled")), "Error None");
}

#[test]
fn mistakes_that_argo_rejects_are_errors() {
    for (strategy, expected) in [
        ("{type: RollingUpdate}", "exactly one of `canary` and `blueGreen`"),
        ("{blueGreen: {}}", "`activeService` is required"),
        ("{blueGreen: {activeService: web, previewService: web}}", "different Services"),
        ("{blueGreen: {activeService: web, previewService: next}}", "the Service next does not exist"),
        ("{canary: {maxSurge: 0, maxUnavailable: 0}}", "spec.strategy.canary.maxUnavailable"),
        ("{canary: {trafficRouting: {nginx: {}}}}", "needs `stableService` and `canaryService`"),
        ("{canary: {scaleDownDelaySeconds: 5}}", "needs `trafficRouting`"),
        ("{canary: {steps: [{setWeight: 101}]}}", "from 0 to 100"),
        ("{canary: {steps: [{pause: null}]}}", "exactly one action"),
        ("{canary: {steps: [{setWeight: 1, pause: {}}]}}", "exactly one action"),
        ("{canary: {steps: [{pause: {duration: 1d}}]}}", "the unit s, m or h"),
    ] {
        let first = findings(&rollout(strategy)).remove(0);
        assert!(first.fails() && first.message.contains(expected), "{strategy}: {}", first.message);
        assert_eq!((first.rule, first.location.line), (Rule::named("refused"), 6), "{strategy}");
    }
}

#[test]
fn http_route_needs_both_services() {
    let text = rollout(
        "{canary: {stableService: web, canaryService: next, \
         trafficRouting: {plugins: {argoproj-labs/gatewayAPI: {httpRoute: web}}}}}",
    );
    let route = "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web}, \
                 spec: {rules: [{backendRefs: [{name: web, port: 80}]}]}}";
    assert_eq!(remedy(&text, Rule::named("route")), "Advice None");
    assert_eq!(remedy(&format!("{text}---\n{route}"), Rule::named("route")), "Error None");
}

#[test]
fn note_says_how_many_users_a_broken_version_reaches() {
    for (strategy, expected) in [
        ("{canary: {}}", "soon reaches all users"),
        ("{canary: {steps: [{setWeight: 30}, {pause: {}}]}}", "(about 30% of the pods) until it is promoted"),
        (
            "{canary: {steps: [{setWeight: 1}, {pause: {duration: 1h}}]}}",
            "(one pod in 4, though its weight is 1%) for 1h",
        ),
        (
            "{canary: {trafficRouting: {}, steps: [{setWeight: 1}, {pause: {duration: 5}}, {setWeight: 9}, {analysis: {}}]}}",
            "(9% of the requests) until its analysis ends",
        ),
        ("{blueGreen: {activeService: web}}", "soon reaches all users"),
        ("{blueGreen: {activeService: web, autoPromotionEnabled: false}}", "no users until it is promoted"),
    ] {
        let found = find(&model(&rollout(strategy)), &[behavior([(Check::Errors, Observation::default())])]);
        let note = found.iter().find(|finding| finding.rule == Rule::named("bad-version")).unwrap();
        assert!(note.message.contains(expected), "{strategy}: {}", note.message);
    }
}

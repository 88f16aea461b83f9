//! Tests how the deploy tool and its settings affect the result of a change. No simulation runs.

use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::{Document, Target};
use squall_manifest_model::{Context, Model, ProblemKind};

use super::upgrade_tests::{assert_rules, claim, job, object, with_container};
use crate::finding::{Finding, Remedy, Severity, Symptom};
use crate::fixtures::{GOOD, edited, target};
use crate::observation::Behavior;
use crate::rule::Rule;
use crate::upgrade::Transition;
use crate::{hazard, verification};

const READS_SECRET: &str = "envFrom: [{secretRef: {name: s}}]";

fn owner(spec: &str) -> Document {
    target(&format!("spec: {{{spec}}}")).documents.remove(0)
}

fn deployed_by(tool: DeployTool, text: &str) -> Model {
    Model::new(Target { tool, ..target(text) }, &Context::default())
}

fn with_strategy(strategy: &str) -> String {
    edited(&[["minReadySeconds: 10", &format!("strategy: {{{strategy}}}")]])
}

#[test]
fn helm_runs_hooks_one_by_one_and_argo_cd_by_wave() {
    let secret = |annotations: &str| object("Secret", &format!("name: s, annotations: {{{annotations}}}"), "");
    let temporary = secret("helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded");
    for event in ["pre-upgrade", "post-upgrade"] {
        let text = job(&format!("helm.sh/hook: {event}"), READS_SECRET) + &temporary;
        assert_rules(DeployTool::HELM, &text, "blocked-upgrade");
        assert_rules(DeployTool::ARGOCD, &text, "");
        assert_rules(DeployTool::of_helm_release(&owner("upgrade: {disableHooks: true}")), &text, "");
    }
    let changed = object("Secret", "name: s", "stringData: {a: «b|c»}");
    assert_rules(DeployTool::HELM, &(job("helm.sh/hook: pre-upgrade", READS_SECRET) + &changed), "stale-config?");
    assert_rules(DeployTool::HELM, &(job("helm.sh/hook: post-upgrade", READS_SECRET) + &changed), "");
    let installed = secret("helm.sh/hook: pre-install");
    assert_rules(
        DeployTool::HELM,
        &format!("{}«|{installed}»", with_container(&format!("«|{READS_SECRET}»"))),
        "removed-config",
    );
    let hook = edited(&[["{name: web}", "{name: web, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}"]]);
    assert_rules(DeployTool::HELM, &hook, "renamed-workload");
    let account = object("ServiceAccount", "name: a, annotations: {helm.sh/hook: 'pre-install,pre-upgrade'}", "");
    let user = edited(&[["      containers:", "      serviceAccountName: a\n      containers:"]]);
    assert_rules(DeployTool::HELM, &(user + &account), "removed-config?");
}

#[test]
fn server_side_apply_keeps_defaults_and_respects_owners() {
    let scaler = "---\n{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: \
        {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 4, maxReplicas: 6}}";
    // Each case has the findings with Helm 3, Helm 4 and Flux.
    for (text, expected) in [
        (with_strategy("«|type: Recreate»"), ["", "immutable-field", "immutable-field"]),
        (with_strategy("«type: Recreate|»"), ["", "no-rollback?", "no-rollback?"]),
        (with_strategy("«rollingUpdate: {maxSurge: 0, maxUnavailable: 1}|type: Recreate»"), ["", "", ""]),
        (object("Service", "name: s", "spec: {«clusterIP: None, |»ports: [{port: 80}]}"), ["", "", ""]),
        (format!("{GOOD}{scaler}"), ["", "immutable-field", ""]),
    ] {
        for (tool, expected) in [DeployTool::HELM_3, DeployTool::HELM_4, DeployTool::FLUX].into_iter().zip(expected) {
            assert_rules(tool, &text, expected);
        }
    }
}

#[test]
fn server_side_apply_rejects_a_repeated_variable() {
    let text = with_container("env: [{name: A, value: b}, {name: A, value: c}]");
    let line = (1..).zip(text.lines()).find(|(_, line)| line.contains("env:")).unwrap().0;
    for (tool, severity) in [(DeployTool::HELM_3, Severity::Advice), (DeployTool::HELM_4, Severity::Error)] {
        let found = super::find(&deployed_by(tool, &text), &[Behavior::default()]);
        assert_eq!((found[0].rule.id, found[0].severity, found[0].location.line), ("refused", severity, line));
    }
}

#[test]
fn fix_that_the_tool_cannot_apply_or_roll_back_is_withheld() {
    for (from, to) in [("RollingUpdate", "Recreate"), ("Recreate", "RollingUpdate")] {
        for (tool, is_offered) in [(DeployTool::HELM_3, true), (DeployTool::HELM_4, false)] {
            let model = deployed_by(tool, &with_strategy(&format!("type: {from}")));
            let change = squall_manifest_files::change::Change::Set {
                document: 0,
                pointer: "/spec/strategy/type".to_owned(),
                value: to.into(),
            };
            let finding =
                Finding::new(Rule::named("strategy"), String::new(), model.document(0).location(""), String::new());
            let mut finding = finding.with_fix(vec![change], Symptom::AnyLost, None);
            let fixed = Model::new(verification::apply(&model.target, finding.fix()), &Context::default());
            hazard::withhold_if_rejected([&mut finding].into_iter(), &model, &fixed);
            assert_eq!(matches!(finding.remedy, Remedy::Fix(_)), is_offered, "{to} with {tool:?}");
        }
    }
}

#[test]
fn settings_of_argo_cd_and_flux_apply_to_all_objects() {
    let argo = |option: &str| {
        DeployTool::of_application(&owner(&format!(
            "syncPolicy: {{automated: {{prune: true}}, syncOptions: [{option}]}}"
        )))
    };
    let renamed = edited(&[["{name: web}", "{name: «web|shop»}"]]);
    let dropped = |metadata: &str| claim(&format!("name: «a|b», {metadata}"), "", "1Gi");
    let former_hook = object("Secret", "name: s«, annotations: {helm.sh/hook: pre-install}|»", "");
    for (tool, text, expected) in [
        (argo(""), renamed.clone(), "renamed-workload"),
        (argo("PruneLast=true"), renamed, ""),
        (argo(""), dropped(""), "lost-data"),
        (argo("Prune=false"), dropped(""), ""),
        (argo(""), dropped("annotations: {argocd.argoproj.io/sync-options: Prune=confirm}"), ""),
        (argo("ServerSideApply=true"), with_strategy("«|type: Recreate»"), "immutable-field"),
        (DeployTool::FLUX, dropped("labels: {kustomize.toolkit.fluxcd.io/prune: disabled}"), ""),
        (DeployTool::FLUX, job("", ""), "immutable-field"),
        (DeployTool::FLUX, job("kustomize.toolkit.fluxcd.io/ssa: IfNotPresent", ""), ""),
        (DeployTool::of_kustomization(&owner("force: true")), job("", ""), ""),
        (DeployTool::FLUX, GOOD.replace("app: web", "app: «web|shop»"), "immutable-field"),
        (DeployTool::FLUX_HELM, former_hook.clone(), ""),
        (DeployTool::of_helm_release(&owner("upgrade: {disableTakeOwnership: true}")), former_hook, "helm-ownership"),
    ] {
        assert_rules(tool, &text, expected);
    }
}

#[test]
fn flux_upgrades_the_directory_crds_if_told_to() {
    let added = "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: kilns.a.test}, \
        spec: {group: a.test, scope: Namespaced, names: {kind: Kiln, plural: kilns}, versions: [{name: v1, served: true, \
        storage: true, schema: {openAPIV3Schema: {type: object}}}]}}\n---\n\
        {apiVersion: a.test/v1, kind: Kiln, metadata: {name: a}}";
    for (policy, is_from_crds, fails) in
        [("Skip", true, true), ("Create", true, false), ("CreateReplace", true, false), ("Create", false, true)]
    {
        let tool = DeployTool::of_helm_release(&owner(&format!("upgrade: {{crds: {policy}}}")));
        let (old, mut new) = (deployed_by(tool, &object("ConfigMap", "name: c", "")), deployed_by(tool, added));
        new.target.documents[0].is_from_crds = is_from_crds;
        let transition = Transition::new(&old, &new, tool, [].into());
        assert_eq!((transition.fails, super::of_transition(&transition, &[]).len()), (fails, fails.into()), "{policy}");
    }
}

/// Returns the kind of the first problem in `text`, once with Helm 3 and once with Flux.
fn problems(text: &str) -> [Option<ProblemKind>; 2] {
    [DeployTool::HELM_3, DeployTool::FLUX].map(|tool| deployed_by(tool, text).problems.first().map(|it| it.kind))
}

#[test]
fn duplicate_key_fails_only_with_flux() {
    for (data, expected) in [
        ("{a: b, c: b}", [None, None]),
        ("{<<: {a: b}, a: c}", [None, None]),
        ("{a: b, a: b}", [None, Some(ProblemKind::NotApplicable)]),
        ("{a: b, a: c}", [Some(ProblemKind::IgnoredField), Some(ProblemKind::NotApplicable)]),
    ] {
        assert_eq!(problems(&object("ConfigMap", "name: a", &format!("data: {data}"))), expected, "{data}");
    }
}

//! Property tests for the fixes of every rule, on generated workloads.

use std::cell::RefCell;
use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::Value;
use squall_manifest_files::change::escape;
use squall_manifest_model::{Context, Role, Singleton};
use squall_referee::evidence::Obstacle;

use super::*;
use crate::finding::Remedy;
use crate::fixtures::{target, worst_behaviors};
use crate::verification;

/// The manifests to generate. Each `@` is replaced by a value from [`CHOICES`].
const TEMPLATE: &str = "
apiVersion: apps/v1
kind: @
metadata: {name: web, @}
spec:
  @
  @
  @
  @
  selector: @
  template:
    metadata: {labels: {app: web, tier: front, version: v1}}
    spec:
      @
      @
      @
      containers:
      - {name: first, image: other}
      - name: web
        image: @
        ports: [{name: http, containerPort: 8080, @}]
        @
        @
        @
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: @, ports: [{port: 80, targetPort: @}]}}
---
@
---
@
";

/// The alternatives for each `@`. Common alternatives are repeated, so that they are chosen more often.
const CHOICES: [&[&str]; 19] = [
    &["Deployment", "Deployment", "Deployment", "Deployment", "StatefulSet", "DaemonSet"],
    &["", "namespace: default", "annotations: {a: b}"],
    &["", "replicas: 1", "replicas: 2", "replicas: 3", "replicas: 200"],
    &[
        "",
        "",
        "",
        "strategy: {type: Recreate}",
        "strategy: {rollingUpdate: {maxUnavailable: 100%}}",
        "strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 3}}",
        "strategy: {rollingUpdate: {maxSurge: 0%, maxUnavailable: 1}}",
    ],
    &["", "minReadySeconds: 0", "minReadySeconds: 3"],
    &["", "", "", "progressDeadlineSeconds: 5", "progressDeadlineSeconds: 200"],
    &[
        "{matchLabels: {app: web}}",
        "{matchLabels: {app: web, tier: front}}",
        "{matchExpressions: [{key: app, operator: In, values: [web]}]}",
    ],
    &[
        "",
        "",
        "terminationGracePeriodSeconds: 0",
        "terminationGracePeriodSeconds: 2",
        "terminationGracePeriodSeconds: 60",
    ],
    &[
        "",
        "",
        "tolerations: [{operator: Exists}]",
        "nodeSelector: {topology.kubernetes.io/zone: a}",
        "topologySpreadConstraints: [{maxSkew: 2, topologyKey: example.com/rack, whenUnsatisfiable: ScheduleAnyway}]",
        "affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: \
         {topologyKey: a}}]}}",
        "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: \
         kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}",
    ],
    &["", "", "", "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]"],
    &["web", "web", "web", "postgres"],
    &["", "", "", "", "hostPort: 80"],
    &[
        "",
        "",
        "lifecycle: {postStart: {exec: {command: [/warm]}}}",
        "lifecycle: {preStop: {sleep: {seconds: 1}}}",
        "lifecycle: {preStop: {exec: {command: [/bin/sleep, '1']}}}",
        "lifecycle: {preStop: {exec: {command: [bash, -ec, 'sleep 20']}}}",
        "lifecycle: {preStop: {exec: {command: [sh, -c, 'sleep 1 && /deregister']}}}",
        "lifecycle: {preStop: {httpGet: {path: /drain, port: http}}}",
    ],
    &["", "readinessProbe: {httpGet: {path: /ready, port: http}}"],
    &[
        "",
        "livenessProbe: {exec: {command: [/check]}, initialDelaySeconds: 3, periodSeconds: 7}",
        "livenessProbe: {grpc: {port: 8080}}",
    ],
    &["{app: web}", "{app: web}", "{app: web}", "{app: web}", "{app: wep, tier: front}", "{app: web, stage: live}"],
    &["http", "http", "8080", "8080", "8081", "htp"],
    &[
        "",
        "",
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 80%, \
         selector: {}}}",
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 3, selector: \
         {matchLabels: {app: web}}}}",
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: 1, \
         selector: {matchLabels: {app: x}}}}",
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: a}, spec: {maxUnavailable: 0%, \
         unhealthyPodEvictionPolicy: AlwaysAllow, selector: {matchExpressions: [{key: tier, operator: Exists}]}}}",
    ],
    &[
        "",
        "",
        "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: a}, spec: {maxReplicas: 5, \
         scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}",
        "{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, metadata: {name: a}, spec: {maxReplicas: 1, \
         scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}",
    ],
];

/// At least this many rules must propose a fix for the generated manifests.
const EXERCISED_RULES: usize = 15;

/// Collects the JSON pointers of the values in `old` that are missing or different in `new`.
fn differences(old: &Value, new: &Value, pointer: &str, found: &mut Vec<String>) {
    match old {
        Value::Object(fields) => fields
            .iter()
            .for_each(|(name, field)| differences(field, &new[name], &format!("{pointer}/{}", escape(name)), found)),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .for_each(|(index, item)| differences(item, &new[index], &format!("{pointer}/{index}"), found)),
        _ => found.extend((old != new).then(|| pointer.to_owned())),
    }
}

/// Returns results in which every check goes wrong: [`worst_behaviors`], plus a stalled rollout in the check `no-room`.
fn behaviors(model: &Model) -> Vec<Behavior> {
    let mut behaviors = worst_behaviors(model);
    let no_room = behaviors.iter_mut().filter_map(|behavior| behavior.observations.get_mut(&Check::NoRoom));
    no_room.for_each(|observation| observation.stall = Some(Obstacle::default()));
    behaviors
}

/// Checks every fix for the manifests in `text`. Returns the rules that proposed a fix.
fn check_fixes(text: &str) -> Vec<Rule> {
    let context = Context::default();
    let model = Model::new(target(text), &context);
    // Some combinations are invalid, such as a StatefulSet with a `strategy`.
    if !model.problems.is_empty() {
        return Vec::new();
    }
    let findings = find(&model, &behaviors(&model));
    for finding in &findings {
        let undeclared = finding.checks.iter().find(|check| !finding.rule.checks.contains(check));
        assert_eq!(undeclared, None, "{} declares its checks", finding.rule);
    }
    let together = Model::new(verification::apply(&model.target, findings.iter().filter_map(Finding::fix)), &context);
    assert_eq!(together.problems, [], "all fixes together are valid");
    assert!(together.workloads[0].budgets.len() <= 1, "no second budget");
    if matches!(model.workloads[0].role, Role::Singleton(reason) if reason != Singleton::LocalState) {
        assert_eq!(
            (together.workloads[0].replicas, &together.workloads[0].strategy),
            (1, &model.workloads[0].strategy)
        );
    }
    let with_fix = findings.iter().filter(|finding| matches!(finding.remedy, Remedy::Fix(_)));
    let checked = with_fix.inspect(|finding| {
        let fixed = Model::new(verification::apply(&model.target, finding.fix()), &context);
        assert_eq!(fixed.problems, [], "{}: the result is valid", finding.rule);
        let mut changed = Vec::new();
        for (old, new) in model.target.documents.iter().zip(&fixed.target.documents) {
            differences(&old.json, &new.json, "", &mut changed);
        }
        changed.retain(|pointer| !finding.rule.overwrites.iter().any(|suffix| pointer.ends_with(suffix)));
        assert_eq!(changed, [""; 0], "{}: nothing that the user wrote is lost", finding.rule);
        let again = find(&fixed, &behaviors(&fixed));
        let is_same = |other: &Finding| other.rule == finding.rule && other.cause == finding.cause;
        assert!(!again.iter().any(is_same), "{}: a second run has nothing more for this cause", finding.rule);
    });
    checked.map(|finding| finding.rule).collect()
}

#[test]
fn every_fix_is_valid_keeps_what_the_user_wrote_and_is_final() {
    let config = Config { cases: 600, failure_persistence: None, max_shrink_iters: 100, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let manifests = any::<[Index; CHOICES.len()]>().prop_map(|indexes| {
        CHOICES
            .iter()
            .zip(indexes)
            .fold(TEMPLATE.to_owned(), |text, (choices, index)| text.replacen('@', index.get::<&str>(choices), 1))
    });
    let exercised = RefCell::new(BTreeSet::new());
    let result = runner.run(&manifests, |text| {
        let rules = check_fixes(&text);
        exercised.borrow_mut().extend(rules);
        Ok(())
    });
    result.unwrap();
    assert!(exercised.borrow().len() >= EXERCISED_RULES, "only {:?} proposed a fix", exercised.borrow());
}

//! Tests that a webhook without a server is blamed only for the writes that it is called for.

use serde_json::{Value, json};

use super::case::Case;
use crate::root_cause::is_irrelevant_webhook;
use crate::{Diagnosis, Outlook};

/// How a diagnosis mentions the webhook.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mention {
    Cause,
    Doubt,
    Absent,
}
use Mention::{Absent, Cause, Doubt};

fn rule(changes: &Value) -> Value {
    let rule = json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]});
    json!({"rules": [with(rule, changes)]})
}

fn condition(expression: &str) -> Value {
    json!({"matchConditions": [{"name": "a", "expression": expression}]})
}

fn with(mut base: Value, changes: &Value) -> Value {
    base.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    base
}

fn configuration(changes: &Value) -> Value {
    let server = json!({"name": "guard.io", "clientConfig": {"service": {"namespace": "shop", "name": "guard"}}});
    json!({"kind": "ValidatingWebhookConfiguration", "metadata": {"name": "guard", "generation": 2},
        "webhooks": [with(with(server, &rule(&json!({}))), changes)]})
}

fn diagnose(case: &Value, changes: &Value) -> Diagnosis {
    let mut objects = vec![json!({"kind": "Namespace", "metadata": {"name": "shop"}}), configuration(changes)];
    objects.extend(case["objects"].as_array().into_iter().flatten().cloned());
    Case::new(&with(case.clone(), &json!({"objects": objects}))).diagnose().0
}

fn mention(diagnosis: &Diagnosis) -> Mention {
    match [&diagnosis.chain, &diagnosis.other_causes].map(|links| links.iter().any(|it| it.target.name == "guard")) {
        [true, _] if diagnosis.outlook == Outlook::Stuck => Cause,
        [false, true] => Doubt,
        _ => Absent,
    }
}

fn held() -> Value {
    json!({"custom": {"kind": "ConfigMap",
        "metadata": {"name": "held", "deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["example.com/a"]}}})
}

fn failed_release() -> Value {
    let labels = json!({"owner": "helm", "status": "failed"});
    json!({"custom": {"kind": "Release", "metadata": {"name": "shop"}}, "objects": [
        {"kind": "Secret", "metadata": {"name": "sh.helm.release.v1.shop.v1", "labels": labels}},
        {"kind": "Ingress", "metadata": {"name": "shop", "annotations": {"meta.helm.sh/release-name": "shop"}}}]})
}

#[test]
fn webhook_that_is_not_called_is_never_blamed() {
    let rejected = json!({"rejection": "failed calling webhook \"guard.io\": no endpoints"});
    for case in [held(), failed_release(), rejected] {
        for (changes, expected) in [
            (json!({}), Cause),
            (condition("request.namespace == 'shop'"), Cause),
            (condition("request.namespace == 'other'"), Absent),
            (condition("request.operation == 'CONNECT'"), Absent),
            (json!({"namespaceSelector": {"matchLabels": {"guarded": "yes"}}}), Absent),
            (json!({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "other"}}}), Absent),
            (json!({"failurePolicy": "Ignore"}), Absent),
            (json!({"rules": []}), Absent),
            (rule(&json!({"operations": ["DELETE"]})), Absent),
            (rule(&json!({"resources": ["*/status"]})), Absent),
        ] {
            assert_eq!(mention(&diagnose(&case, &changes)), expected, "{changes} in {case}");
        }
    }
}

#[test]
fn match_of_a_known_object_is_exact_unless_it_needs_unknown_facts() {
    let labeled = json!({"namespaceSelector": {"matchLabels": {"guarded": "yes"}}});
    for (case, changes, expected) in [
        (held(), json!({"objectSelector": {"matchLabels": {"guarded": "yes"}}}), Absent),
        (held(), rule(&json!({"scope": "Cluster"})), Absent),
        (held(), rule(&json!({"apiGroups": ["apps"]})), Absent),
        (held(), condition("!has(object.metadata.deletionTimestamp)"), Absent),
        (held(), condition("has(oldObject.metadata.finalizers) && !has(object.metadata.finalizers)"), Cause),
        (held(), condition("request.userInfo.username == 'ada'"), Doubt),
        (held(), condition("authorizer.group('').resource('pods').check('get').allowed()"), Doubt),
        (with(held(), &json!({"forbidden": "namespaces"})), labeled, Doubt),
        (failed_release(), rule(&json!({"resources": ["ingresses"]})), Cause),
        (failed_release(), rule(&json!({"resources": ["networkpolicies"]})), Doubt),
    ] {
        assert_eq!(mention(&diagnose(&case, &changes)), expected, "{changes} in {case}");
    }
}

#[test]
fn configuration_is_stuck_only_if_it_may_be_called() {
    for (changes, is_stuck, is_listed) in [
        (json!({}), true, true),
        (condition("has(object.spec)"), true, true),
        (condition("request.namespace == 'other'"), true, false),
        (condition("false"), false, false),
        (json!({"rules": []}), false, false),
    ] {
        let case = Case::new(&json!({"custom": configuration(&changes)}));
        assert_eq!(case.diagnose().0.outlook == Outlook::Stuck, is_stuck, "{changes}");
        let is_irrelevant = case.analyze(|snapshot| is_irrelevant_webhook(snapshot, &case.objects[0], "shop")).0;
        assert_eq!(!is_irrelevant, is_listed, "{changes}");
    }
}

//! Tests the advice about Helm hooks, about certificates, and about objects that Helm does not own. No simulation runs.

use base64::prelude::{BASE64_STANDARD, Engine};
use squall_manifest_files::deploy_tool::DeployTool;

use super::upgrade_tests::{assert_rules, job, object, with_container};

const HELM: DeployTool = DeployTool::HELM;
const READS_SECRET: &str = "envFrom: [{secretRef: {name: s}}]";

fn worker(tag: &str, pod: &str) -> String {
    format!(
        "\n---\n{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: w}}, spec: {{selector: {{matchLabels: {{a: b}}}}, \
         template: {{metadata: {{labels: {{a: b}}}}, spec: {{containers: [{{name: a, image: 'w:{tag}'}}], {pod}}}}}}}}}\n"
    )
}

fn hook(events: &str, script: &str) -> String {
    job(&format!("helm.sh/hook: '{events}'"), &format!("args: ['{script}']"))
}

fn secret_hook(events: &str, data: &str) -> String {
    object("Secret", &format!("name: s, annotations: {{helm.sh/hook: '{events}'}}"), &format!("stringData: {{{data}}}"))
}

#[test]
fn hooks_at_a_suspicious_time_are_advice() {
    let binding = object(
        "RoleBinding",
        "name: b",
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: r}\nsubjects: [{kind: ServiceAccount, name: a}]",
    );
    let bound = hook("EVENT", "«a|b»").replace("restartPolicy", "serviceAccountName: a, restartPolicy");
    let service = object("Service", "name: db", "spec: {ports: [{port: 1}]}");
    // Each case has two values for the hook's `EVENT`: a suspicious one and a harmless one.
    for (text, suspicious, harmless) in [
        (format!("{bound}«|{binding}»"), "pre-upgrade", "post-upgrade"),
        (
            worker("1", "imagePullSecrets: [{name: r}]")
                + &format!("«|{}»", hook("EVENT", "a").replace("shop/web:«1|2»", "w:1")),
            "pre-upgrade",
            "pre-rollback",
        ),
        (format!("{service}«|{}»", secret_hook("EVENT", "a: b")), "pre-install", "pre-upgrade"),
        (
            object("Kiln", "name: a, annotations: {helm.sh/hook: 'pre-install,EVENT'}", "").replace("v1", "a.test/v1"),
            "pre-upgrade",
            "post-install",
        ),
        (secret_hook("pre-install,EVENT", ""), "pre-upgrade", "post-install"),
    ] {
        assert_rules(HELM, &text.replace("EVENT", suspicious), "blocked-upgrade?");
        assert_rules(HELM, &text.replace("EVENT", harmless), "");
    }

    assert_rules(HELM, &(with_container(READS_SECRET) + &secret_hook("pre-install", "a: «b|c»")), "stale-config?");
}

#[test]
fn old_version_implies_objects_that_helm_does_not_own() {
    let custom = |kind, spec| object(kind, "name: a", spec).replace("v1", "example.com/v1");
    for (old, name) in [(with_container(READS_SECRET), "s"), (custom("Certificate", "spec: {secretName: tls}"), "tls")]
    {
        let adding = |name| format!("{old}«|{}»", object("Secret", &format!("name: {name}"), ""));
        assert_rules(HELM, &adding(name), "helm-ownership?");
        assert_rules(HELM, &adding("other"), "");
    }
}

#[test]
fn ca_bundle_must_change_together_with_its_certificate() {
    let pem = |bodies: &str| BASE64_STANDARD.encode(bodies.replace('<', "-----BEGIN CERTIFICATE-----"));
    for (bundle, expected) in [("<a", ""), ("<a<b", ""), ("<b", "regenerated-secret?")] {
        let text = format!(
            "{}{}---\napiVersion: apiregistration.k8s.io/v1\nkind: APIService\nmetadata: {{name: v1.a.test}}\n\
             spec: {{group: a.test, version: v1, groupPriorityMinimum: 1, versionPriority: 1, \
             service: {{namespace: default, name: web}}, caBundle: «{}|{}»}}",
            with_container(READS_SECRET),
            object("Secret", "name: s", &format!("data: {{tls.crt: {}}}", pem("<c"))),
            pem("<a"),
            pem(bundle),
        );
        assert_rules(HELM, &text, expected);
    }
}

#[test]
fn upgrade_leaves_out_the_changes_of_an_installation_hook() {
    for (tag, expected) in [("1", ""), ("«1|2»", "stale-config?")] {
        let text = worker(tag, "").replace("name: w", "name: w, annotations: {helm.sh/hook: post-install}");
        assert_rules(HELM, &text, expected);
    }
}

#[test]
fn upgrade_restores_a_placeholder() {
    for (bundle, expected) in [("caBundle: Cg==", "helm-ownership?"), ("", "")] {
        let text = format!(
            "apiVersion: apiregistration.k8s.io/v1\nkind: APIService\nmetadata: {{name: v1.a.test}}\nspec: {{group: a.test, \
             version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {{namespace: a, name: a}}, {bundle}}}"
        );
        assert_rules(HELM, &text, expected);
    }
}

#[test]
fn object_that_becomes_a_hook_survives_only_with_keep() {
    let secret = |policy| {
        object(
            "Secret",
            &format!("name: s«|, annotations: {{helm.sh/hook: pre-upgrade, helm.sh/resource-policy: {policy}}}»"),
            "stringData: {a: b}",
        )
    };
    assert_rules(HELM, &secret("none"), "removed-config?");
    assert_rules(HELM, &(with_container(READS_SECRET) + &secret("keep")), "no-rollback?");
}

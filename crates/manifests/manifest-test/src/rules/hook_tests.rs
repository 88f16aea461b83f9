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

/// Returns a hook that has the permission `verb` for Secrets, and that names the Secret `s`.
fn secret_writer(events: &str, verb: &str) -> String {
    let binding = "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: r}\nsubjects: [{kind: ServiceAccount, name: a}]";
    object("Role", "name: r", &format!("rules: [{{apiGroups: [''], resources: [secrets], verbs: [{verb}]}}]"))
        + &object("RoleBinding", "name: b", binding)
        + &hook(events, "--secret=s")
            .replace("restartPolicy", "serviceAccountName: a, restartPolicy")
            .replace("migrate", "keys")
}

#[test]
fn hooks_at_a_suspicious_time_are_advice() {
    let waiting = worker("«3|4»", "initContainers: [{name: i, image: i, args: [job/set-up]}]");
    let binding = object(
        "RoleBinding",
        "name: b",
        "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: r}\nsubjects: [{kind: ServiceAccount, name: a}]",
    );
    let bound = hook("EVENT", "«a|b»").replace("restartPolicy", "serviceAccountName: a, restartPolicy");
    let service = object("Service", "name: db", "spec: {ports: [{port: 1}]}");
    // Each case has two values for the hook's `EVENT`: a suspicious one and a harmless one.
    for (text, suspicious, harmless) in [
        (worker("«1|2»", "") + &hook("EVENT", "a"), "post-upgrade", "pre-upgrade"),
        (worker("«1|2»", "") + &hook("EVENT", "a"), "post-install", "post-install,pre-upgrade"),
        (waiting + &hook("EVENT", "a").replace("migrate", "«old|set-up»"), "post-upgrade", "pre-upgrade"),
        (
            format!("{}«|{}»", with_container(&format!("«|{READS_SECRET}»")), secret_hook("EVENT", "a: b")),
            "post-upgrade",
            "pre-upgrade",
        ),
        (format!("{bound}«|{binding}»"), "pre-upgrade", "post-upgrade"),
        (format!("{}«|{service}»", hook("EVENT", "db:1")), "pre-upgrade", "post-upgrade"),
        (hook("pre-install,EVENT", "kubectl create secret generic a"), "pre-upgrade", "post-install"),
        (hook("pre-install,EVENT", "uuidgen >a; kubectl delete secret a"), "pre-upgrade", "post-install"),
        (
            worker("1", "imagePullSecrets: [{name: r}]")
                + &format!("«|{}»", hook("EVENT", "a").replace("shop/web:«1|2»", "w:1")),
            "pre-upgrade",
            "pre-rollback",
        ),
        (
            with_container(&format!("«|{READS_SECRET}»")) + &secret_writer("EVENT", "create").replace("=s", "=«t|s»"),
            "pre-install",
            "pre-upgrade",
        ),
        (format!("{service}«|{}»", secret_hook("EVENT", "a: b")), "pre-install", "pre-upgrade"),
        (
            object("Kiln", "name: a, annotations: {helm.sh/hook: 'pre-install,EVENT'}", "").replace("v1", "a.test/v1"),
            "pre-upgrade",
            "post-install",
        ),
        (worker("1", "tolerations: [{key: a}]") + &hook("EVENT", "a"), "pre-upgrade", "pre-install,pre-upgrade"),
        (secret_hook("pre-install,EVENT", ""), "pre-upgrade", "post-install"),
    ] {
        assert_rules(HELM, &text.replace("EVENT", suspicious), "blocked-upgrade?");
        assert_rules(HELM, &text.replace("EVENT", harmless), "");
    }
    for (script, expected) in [
        ("echo CREATE DATABASE a | mysql", "blocked-upgrade?"),
        ("createdb a # if needed", "blocked-upgrade?"),
        ("mysql -e \"CREATE DATABASE IF NOT EXISTS a\"", ""),
        ("createdb a || true", ""),
        ("echo create user next; work # kubectl create", ""),
        ("recreate tables", ""),
    ] {
        assert_rules(HELM, &hook("pre-install,pre-upgrade", script).replace("args: [", "args: [sh, -c, "), expected);
    }
    for (script, expected) in [("rake db:migrate", "blocked-upgrade?"), ("echo migrated", "")] {
        let hook = hook("post-upgrade", "SCRIPT").replace("migrate", "task").replace("args: [", "args: [sh, -c, ");
        assert_rules(HELM, &(worker("«1|2»", "") + &hook.replace("SCRIPT", script)), expected);
    }
    assert_rules(HELM, &(with_container(READS_SECRET) + &secret_hook("pre-install", "a: «b|c»")), "stale-config?");
}

#[test]
fn old_version_implies_objects_that_helm_does_not_own() {
    let custom = |kind, spec| object(kind, "name: a", spec).replace("v1", "example.com/v1");
    for (old, name) in [
        (with_container(READS_SECRET), "s"),
        (custom("Prometheus", ""), "prometheus-a"),
        (custom("Certificate", "spec: {secretName: tls}"), "tls"),
        (hook("pre-install", "kubectl create secret generic keys"), "keys"),
    ] {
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
fn variable_is_defined_only_once() {
    for (name, expected) in [("B", ""), ("A", "broken-config?")] {
        assert_rules(HELM, &with_container(&format!("env: [«|{{name: {name}}}, »{{name: A, value: a}}]")), expected);
    }
}

#[test]
fn new_reference_needs_its_variable() {
    let reader = with_container(&format!("{READS_SECRET}\n        env: [{{name: HOST, value: «a|b»}}]"));
    for (name, expected) in [("HOST", ""), ("OTHER", "broken-config?")] {
        let secret = object("Secret", "name: s", &format!("stringData: {{a: '«b|${{{name}}}»'}}"));
        assert_rules(HELM, &format!("{reader}{secret}"), expected);
    }
}

#[test]
fn password_is_suspicious_only_if_its_chart_changes_too() {
    for (version, expected) in [("1", ""), ("2", "broken-config?")] {
        let metadata = format!("name: s, labels: {{helm.sh/chart: a-«1|{version}»}}");
        assert_rules(HELM, &object("Secret", &metadata, "stringData: {password: «a|b»}"), expected);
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
fn upgrade_restores_a_placeholder_unless_a_hook_fills_it_again() {
    for (data, events, verb, expected) in [
        ("data: {a: ''}", "post-install", "patch", "helm-ownership?"),
        ("data:", "post-install", "update", "helm-ownership?"),
        ("", "post-install", "patch", ""),
        ("data: {a: YQ==}", "post-install", "patch", ""),
        ("data: {a: ''}", "post-install", "get", ""),
        ("data: {a: ''}", "post-install,post-upgrade", "patch", ""),
    ] {
        assert_rules(HELM, &(object("Secret", "name: s", data) + &secret_writer(events, verb)), expected);
    }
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

#[test]
fn deleted_secret_may_be_named_outside_a_reference() {
    for (flag, expected) in [("--tls-secret=default/s", "removed-config?"), ("--service=s", "")] {
        let text = format!("{}«{}|»", with_container(&format!("args: [{flag}]")), object("Secret", "name: s", ""));
        assert_rules(HELM, &text, expected);
    }
}

#[test]
fn hook_needs_the_new_secret_of_its_app() {
    let both = "envFrom: [{secretRef: {name: s}}«|, {secretRef: {name: t}}»]";
    let app = with_container(both).replace("web:1", "web:«1|2»");
    for (sources, expected) in [(READS_SECRET, "blocked-upgrade?"), (both, "")] {
        assert_rules(HELM, &format!("{app}{}", job("helm.sh/hook: pre-upgrade", sources)), expected);
    }
}

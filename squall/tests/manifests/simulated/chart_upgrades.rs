//! Tests how charts are rendered as upgrades, with real Helm. `tests/compare/helm` tests how they are applied.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;

use super::checkout::app;
use super::repositories::repository;

const LOOKUP: &str = "(lookup `v1` `Secret` .Release.Namespace `db`)";

/// Tests the upgrade between two charts with one template each, and returns the findings and the resulting objects.
async fn upgrade([old, new]: [&str; 2], flags: &str) -> (String, Value) {
    let version = "{apiVersion: v1, kind: ConfigMap, metadata: {name: chart}, data: {version: '{{ .Chart.Version }}'}}";
    let (_directory, ctl) = repository(&[
        ("old/Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0"),
        ("new/Chart.yaml", "apiVersion: v2\nname: web\nversion: 2.0.0"),
        ("old/templates/all.yaml", old),
        ("new/templates/all.yaml", new),
        ("new/templates/version.yaml", version),
    ]);
    let output = ctl.run(format!("test new --from old --only upgrade --offline -o json {flags}").trim()).await.unwrap();
    let mut report: Value = serde_json::from_str(&output.stdout).unwrap();
    let findings = report["findings"].as_array().unwrap().iter().map(|it| format!("{} {}", it["severity"], it["rule"]));
    (Vec::from_iter(findings).join(", ").replace('"', ""), report["change"]["deploys"][0]["objects"].take())
}

#[tokio::test]
async fn lookup_finds_the_old_version_unless_argo_cd_renders_the_chart() {
    let secret = |key: &str, value: &str| {
        format!(
            "apiVersion: v1\nkind: Secret\nmetadata: {{name: db}}\nimmutable: true\ndata:\n  {key}: {{{{ {value} }}}}"
        )
    };
    let generated = secret("a", "randAlphaNum 12 | b64enc");
    let kept = secret("a", &format!("dig `data` `a` (randAlphaNum 12 | b64enc) {LOOKUP}"));
    let demanded =
        secret("b", &format!("dig `data` `b` (ternary `` `YQ==` .Release.IsUpgrade) {LOOKUP} | required `lost`"));
    let external = demanded.replace("`db`", "`elsewhere`");
    let late = format!("{{{{ if .Release.IsUpgrade }}}}\n{demanded}\n{{{{ end }}}}");
    let capitals = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: 'a-{{ randAlpha 30 }}'}".to_owned();
    let in_namespace = secret(
        "a",
        "ternary (randAlphaNum 12) `YQ==` (and .Release.IsUpgrade (not (lookup `v1` `Namespace` `` `default`)))",
    );
    let defining = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: kilns.a.test}\n\
        spec: {group: a.test, scope: Namespaced, names: {kind: Kiln, plural: kilns}, versions: [{name: v1, served: true, \
        storage: true, schema: {openAPIV3Schema: {type: object}}}]}\n\
        {{ if not (or .Release.IsInstall (.Capabilities.APIVersions.Has `a.test/v1/Kiln`)) }}{{ fail `no` }}{{ end }}".to_owned();
    let unrelated = format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: c}} # {{{{ lookup `v1` `Node` `` `` }}}}\n---\n{demanded}"
    );
    let [on_delete, on_test] = ["pre-delete", "test"]
        .map(|event| demanded.replace("name: db", &format!("name: db, annotations: {{helm.sh/hook: {event}}}")));
    let unguarded = secret("b", &format!("if .Release.IsUpgrade }}}}{{{{ index {LOOKUP}.data `b` }}}}{{{{ end"));
    let inline =
        "apiVersion: a.test/v1\nkind: Kiln\nmetadata: {name: a}\nspec: {password: {{ randAlpha 9 }} }".to_owned();
    for (versions, flags, expected) in [
        ([&on_delete, &on_delete], "", "advice blocked-upgrade"),
        ([&String::new(), &on_test], "", "error blocked-upgrade"),
        ([&String::new(), &unguarded], "", "advice blocked-upgrade"),
        ([&inline, &inline], "", "advice regenerated-secret"),
        ([&kept, &kept], "", ""),
        ([&generated, &kept], "", ""),
        ([&kept, &generated], "", "error immutable-field"),
        ([&kept, &kept], "--deploy-tool argocd", "error immutable-field"),
        ([&demanded, &demanded], "", ""),
        ([&String::new(), &demanded], "", "error blocked-upgrade"),
        ([&String::new(), &unrelated], "", "error blocked-upgrade"),
        ([&defining, &defining], "", ""),
        ([&String::new(), &capitals], "", "error refused"),
        ([&in_namespace, &in_namespace], "", ""),
        ([&String::new(), &late], "", "error blocked-upgrade"),
        ([&external, &external], "", ""),
    ] {
        let [old, new] =
            versions.map(|it| format!("{it}\n---\napiVersion: v1\nkind: ServiceAccount\nmetadata: {{name: a}}"));
        assert_eq!(upgrade([&old, &new], flags).await.0, expected, "{old}\n\n{new}\n{flags}");
    }
}

#[tokio::test]
async fn generated_names_are_new_in_an_upgrade_and_the_same_in_every_test() {
    for suffix in [".Release.Revision", "randAlphaNum 6 | lower", "now | unixEpoch"] {
        let chart = format!(
            "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: run-{{{{ {suffix} }}}}\n  annotations: \
             {{helm.sh/resource-policy: keep}}"
        );
        let (first, second) = (upgrade([&chart, &chart], "").await, upgrade([&chart, &chart], "").await);
        assert_eq!(first.1.as_array().unwrap().len(), 3, "{suffix}: {first:?}");
        assert_eq!(first, second, "{suffix}");
    }
}

#[tokio::test]
async fn chart_alone_is_upgraded_with_its_own_secrets() {
    for (filter, fails) in [("toJson", false), ("toString", true)] {
        let template = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\ntype: kubernetes.io/basic-auth\n\
            {{- if .Release.IsInstall }}\nstringData: {password: a}\n{{- else }}\ndata: {{ LOOKUP.data | default dict | FILTER }}\n---\n\
            apiVersion: v1\nkind: ConfigMap\nmetadata: {name: upgraded}\n{{- end }}";
        let (_directory, ctl) = repository(&[
            ("web/Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0"),
            ("web/templates/all.yaml", &template.replace("LOOKUP", LOOKUP).replace("FILTER", filter)),
        ]);
        let output = ctl.run("test web --only upgrade --offline").await.unwrap();
        assert_eq!((output.code == 1, output.stdout.contains("in an upgrade")), (fails, fails), "{output:?}");
    }
}

#[tokio::test]
async fn chart_alone_loses_what_only_its_installation_renders() {
    let template = "{{ if .Release.IsInstall }}\napiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {a: b}\n\
        {{ else }}\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: upgraded}\n{{ end }}";
    let (_directory, ctl) = repository(&[
        ("web/Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0"),
        ("web/templates/secret.yaml", template),
        ("web/templates/app.yaml", &app("web").replace("image:", "envFrom: [{secretRef: {name: db}}]\n        image:")),
    ]);
    let output = ctl.run("test web --only upgrade --offline").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("[removed-config]"), "{output:?}");
}

#[tokio::test]
async fn value_that_only_the_old_chart_reads_is_reported() {
    let chart = |[first, second]: [&str; 2]| {
        format!(
            "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a}}\ndata: {{level: 'x{{{{ {first} }}}}'}}\n---\n\
             apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: b}}\ndata: {{level: 'x{{{{ {second} }}}}'}} # {{{{ uuidv4 }}}}"
        )
    };
    for (old, new, value, expected) in [
        ([".Values.a", "1"], [".Values.b", "1"], "a=true", "advice broken-config"),
        ([".Values.a", ".Values.a"], [".Values.a", "1"], "a=orders", "advice broken-config"),
        ([".Values.a", "1"], ["1", ".Values.a"], "a=orders", ""),
        ([".Values.a", "1"], ["dig `a` 7 .Values.AsMap", "1"], "a=7", ""),
        ([".Values.a", "1"], ["default `v2` .Values.a", "1"], "a=v2", ""),
        ([".Values.a", "1"], [".Values.b", "1"], "unused=1", ""),
    ] {
        assert_eq!(upgrade([&chart(old), &chart(new)], &format!("--set {value}")).await.0, expected, "{new:?} {value}");
    }
}

#[tokio::test]
async fn objects_of_removed_api_versions_are_compared() {
    let old = "apiVersion: apps/v1beta2\nkind: Deployment\nmetadata: {name: a}\nspec: {selector: {matchLabels: {a: b}}, \
        template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}";
    let reader = old.replace("image: a", "image: a, envFrom: [{secretRef: {name: s}}]")
        + "\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: s, annotations: {helm.sh/hook: pre-install}}";
    for (new, expected) in [(old.replace("beta2", ""), "advice helm-ownership"), (reader, "error removed-config")] {
        let (findings, _) = upgrade([old, &new], "").await;
        assert!(findings.contains(expected), "{findings}");
    }
}

#[tokio::test]
async fn helm_3_cannot_add_an_object_twice() {
    let [first, second] =
        ["a", "b"].map(|name| format!("---\napiVersion: v1\nkind: Secret\nmetadata: {{name: {name}}}\n"));
    for (old, fails) in [(&first, true), (&second, false)] {
        let (findings, _) = upgrade([old, &second.repeat(2)], "--deploy-tool helm3").await;
        assert_eq!(findings.contains("error helm-ownership"), fails, "{findings}");
    }
}

/// Returns the JSON report for two charts with the same version number. The defaults of the new one gain a section.
async fn report_of([old, new]: [&str; 2], paths: &str) -> String {
    let definition = "apiVersion: v2\nname: web\nversion: 1.0.0";
    let template = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: x{{ include `a` . }}";
    let [old, new] = [old, new].map(|action| format!("{{{{ define `a` -}}}}\n{{{{ {action} }}}}\n{{{{- end }}}}"));
    let (_directory, ctl) = repository(&[
        ("old/Chart.yaml", definition),
        ("old/templates/all.yaml", template),
        ("old/templates/_a.tpl", &old),
        ("new/Chart.yaml", definition),
        ("new/templates/all.yaml", template),
        ("new/templates/_a.tpl", &new),
        ("new/values.yaml", "tls: {port: 1}"),
    ]);
    ctl.run(&format!("test {paths} --only upgrade --offline -o json")).await.unwrap().stdout
}

#[tokio::test]
async fn named_chart_is_upgraded_to_itself() {
    let report = report_of(["and .Release.IsUpgrade (fail `never`)", "1"], "old --from old").await;
    assert!(report.contains("blocked-upgrade"), "{report}");
    let report = report_of(["1", "1"], "old --from old").await;
    assert_eq!(serde_json::from_str::<Value>(&report).unwrap()["verdict"], "pass", "{report}");
}

#[tokio::test]
async fn error_of_a_template_is_traced_to_the_changed_line() {
    for action in ["`: a: b`", "and .Release.IsUpgrade (fail `no`)", "and .Release.IsUpgrade .Values.no.such"] {
        let report = report_of(["1", action], "new --from old").await;
        assert!(report.contains("without the change at templates/_a.tpl:2; it removes `{{ 1 }}`"), "{report}");
    }
}

#[tokio::test]
async fn new_default_is_missing_with_reuse_values() {
    for (action, fails) in [(".Values.tls.port", true), ("(.Values.tls).port", false)] {
        let report = report_of(["1", action], "new --from old").await;
        assert_eq!(report.contains("--reuse-values"), fails, "{report}");
    }
}

#[tokio::test]
async fn copy_of_the_installed_secret_lacks_a_new_key() {
    let template = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\ndata: {{ DATA | toJson }}";
    let [old, new] = ["`a` `YQ==`", "`a` `YQ==` `b` `YQ==`"]
        .map(|keys| template.replace("DATA", &format!("{LOOKUP}.data | default (dict {keys})")));
    assert_eq!(upgrade([&old, &new], "").await.0, "advice broken-config");
}

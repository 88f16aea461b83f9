//! Tests `squall test --diff` and `--fix` with Helm, kustomize and git.

use std::fs;
use std::process::Command;

use super::repositories::{WEB, repository};
use crate::SERIAL;

const HOOK: &str = "lifecycle:\n  preStop:\n    sleep:\n      seconds: 5\n";
const CHART: &str = "{apiVersion: v2, name: web, version: 1.0.0}";

/// Returns a template with the value `lifecycle`, and with a field that differs in each rendering.
fn template() -> String {
    WEB.replace("\n---\n", "\n        lifecycle: {{ toJson .Values.lifecycle }}\n---\n")
        .replace("{name: web}", "{name: web, annotations: {token: x{{ randAlpha 20 }} }}")
}

#[tokio::test]
async fn fix_edits_values_overlays_and_manifests_so_that_the_test_passes() {
    let _serial = SERIAL.lock().await;
    let (directory, ctl) = repository(&[
        ("chart/Chart.yaml", CHART),
        ("chart/values.yaml", "# Hooks\nlifecycle: {}\n"),
        ("chart/templates/web.yaml", &template()),
        ("base/kustomization.yaml", "resources: [web.yaml]"),
        ("base/web.yaml", WEB),
        ("prod/kustomization.yaml", "resources: [../base]\nnamePrefix: prod-\n"),
        ("plain/web.yaml", WEB),
    ]);
    let read = |name: &str| fs::read_to_string(directory.path().join(name)).unwrap();
    let output = ctl.succeed("test . --only rollout --fix --verbose").await.unwrap();
    assert!(
        output.stdout.contains("set in chart/values.yaml:") && output.stderr.contains("applied 3 fixes"),
        "{output:?}"
    );
    assert_eq!(read("chart/values.yaml"), format!("# Hooks\n{HOOK}"));
    assert_eq!(read("base/web.yaml"), WEB);
    ctl.succeed("test . --only rollout").await.unwrap();
}

#[tokio::test]
async fn fix_ends_with_the_verdict_of_the_edited_files() {
    let _serial = SERIAL.lock().await;
    // The typo hides that the pods have no preStop hook. Each run of --fix corrects one of the two errors.
    let (deployment, service) = WEB.rsplit_once("app: web").unwrap();
    let (directory, ctl) = repository(&[("web.yaml", &format!("{deployment}app: wbe{service}"))]);
    for (code, verdict) in [(1, "fail"), (0, "pass")] {
        let output = ctl.run("test web.yaml --only rollout --fix -o json --junit result.xml").await.unwrap();
        let report: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
        assert!(output.code == code && report["verdict"] == verdict, "{output:?}");
        let junit = fs::read_to_string(directory.path().join("result.xml")).unwrap();
        assert_eq!(junit.contains("<failure"), code == 1, "{junit}");
    }
}

#[tokio::test]
async fn fix_goes_into_a_base_only_if_all_of_its_users_need_it() {
    let _serial = SERIAL.lock().await;
    let patch = |lifecycle: &str| {
        let operation = format!("{{op: add, path: /spec/template/spec/containers/0/lifecycle, value: {lifecycle}}}");
        format!("resources: [../base]\npatches:\n- {{target: {{kind: Deployment}}, patch: '- {operation}'}}\n")
    };
    let (has_hook, drops_hook) = (patch("{preStop: {sleep: {seconds: 9}}}"), patch("{}"));
    let overlays = ["a/kustomization.yaml", "b/kustomization.yaml", "c/kustomization.yaml"];
    let plain = "resources: [../base]\n";
    for (third, values, arguments, expected) in [
        (plain, "", "a b c --only rollout,drain", &["base/web.yaml"][..]),
        (plain, "", "a b --only rollout", &overlays[..2]),
        (&has_hook, "", "a b c --only rollout", &overlays[..2]),
        (&drops_hook, "", "a b c --only rollout", &overlays),
        (plain, "", "--only rollout", &["chart/values.yaml"]),
        (plain, "lifecycle: null\n", "--only rollout", &["dev.yaml", "prod.yaml"]),
    ] {
        let files = [
            ("base/kustomization.yaml", "resources: [web.yaml]"),
            ("base/web.yaml", WEB),
            (overlays[0], "resources: [../base]\nnamePrefix: a-\nnamespace: a\n"),
            (overlays[1], "resources: [../base]\nnamespace: b\nlabels: [{pairs: {env: b}, includeSelectors: true}]\n"),
            (overlays[2], third),
            ("chart/Chart.yaml", CHART),
            ("chart/values.yaml", "lifecycle: {}\n"),
            ("chart/templates/web.yaml", &template()),
            ("dev.yaml", ""),
            ("prod.yaml", values),
            (
                "squall.yaml",
                "targets: [{path: chart, name: dev, values: [dev.yaml]}, {path: chart, name: prod, values: [prod.yaml]}]",
            ),
        ];
        let (directory, ctl) = repository(&files);
        let output = ctl.succeed(&format!("test {arguments} --fix")).await.unwrap();
        let changed =
            files.iter().filter(|(name, text)| fs::read_to_string(directory.path().join(name)).unwrap() != *text);
        assert_eq!(Vec::from_iter(changed.map(|(name, _)| *name)), expected, "{output:?}");
        if expected.len() == 1 {
            ctl.succeed(&format!("test {arguments}")).await.unwrap();
        }
    }
}

#[tokio::test]
async fn git_applies_the_diff_and_a_value_with_a_side_effect_is_left_out() {
    let _serial = SERIAL.lock().await;
    let copy = "{apiVersion: v1, kind: ConfigMap, metadata: {name: copy}, data: {a: {{ quote .Values.lifecycle }} }}";
    let (directory, ctl) = repository(&[
        ("chart/Chart.yaml", CHART),
        ("chart/templates/web.yaml", &template()),
        ("chart/templates/copy.yaml", copy),
        ("plain/my web.yaml", &WEB.replace('\n', "\r\n")),
    ]);
    let output = ctl.run("test . --only rollout --diff").await.unwrap();
    assert!(output.code == 1 && output.stderr.contains("of ConfigMap copy"), "{output:?}");
    fs::write(directory.path().join("fixes.patch"), output.stdout).unwrap();
    let git = Command::new("git").args(["apply", "fixes.patch"]).current_dir(directory.path()).output().unwrap();
    assert!(git.status.success() && !directory.path().join("chart/values.yaml").exists(), "{git:?}");
    let hook: Vec<String> = HOOK.lines().map(|line| format!("        {line}\n")).collect();
    let expected = WEB.replace("---", &format!("{}---", hook.concat())).replace('\n', "\r\n");
    assert_eq!(fs::read_to_string(directory.path().join("plain/my web.yaml")).unwrap(), expected);
}

#[tokio::test]
async fn switch_of_a_chart_is_preferred_to_a_raw_object_even_if_it_needs_a_review() {
    let _serial = SERIAL.lock().await;
    let budget =
        "{{ if .Values.pdbEnabled }}\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web},
  spec: {maxUnavailable: 1, selector: {matchLabels: {app: web} } } }\n{{ end }}";
    let copy = "{apiVersion: v1, kind: ConfigMap, metadata: {name: copy}, data: {a: {{ quote .Values.pdbEnabled }} }}";
    let (_directory, ctl) = repository(&[
        ("chart/Chart.yaml", CHART),
        ("chart/values.yaml", "pdbEnabled: false\nextraDeploy: []\n"),
        ("chart/templates/web.yaml", WEB),
        ("chart/templates/budget.yaml", budget),
        ("chart/templates/copy.yaml", copy),
        ("chart/templates/extra.yaml", "{{ range .Values.extraDeploy }}\n---\n{{ toYaml . }}\n{{ end }}"),
    ]);
    let output = ctl.run("test . --only drain --verbose").await.unwrap();
    assert!(output.stdout.contains("of ConfigMap copy):\n      pdbEnabled: true\n"), "{output:?}");
}

#[tokio::test]
async fn chart_with_a_hook_of_argo_cd_is_tested_as_argo_cd_deploys_it() {
    let _serial = SERIAL.lock().await;
    let job = "{apiVersion: batch/v1, kind: Job,
  metadata: {name: migrate, annotations: {argocd.argoproj.io/hook: PreSync}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: 'a:{{ .Chart.Version }}'}]} } } }";
    let (_directory, ctl) = repository(&[
        ("chart/Chart.yaml", CHART),
        ("chart/templates/web.yaml", WEB),
        ("chart/templates/job.yaml", job),
    ]);
    for (flags, is_rejected) in [("", false), ("--deploy-tool helm", true)] {
        let output = ctl.run(&format!("test . --only rollout {flags}")).await.unwrap();
        assert_eq!(output.stdout.contains("every upgrade fails"), is_rejected, "{output:?}");
    }
}

//! Tests `squall test` as a CI step: whole repositories, the project file, baselines, limits and signals.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::path::Path;

use rustix::process::Signal;
use serde_json::Value;
use squall_tests::Ctl;
use squall_tests::processes::{send_signal, wait_for_no_processes_in};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::SERIAL;

/// A Deployment without a preStop hook. The next two constants are the baseline (format 1) and the JSON result that
/// release 7c5fff9 wrote for this Deployment.
pub const WEB: &str = include_str!("../../../../tests/data/fixtures/7c5fff9/web.yaml");
const OLD_BASELINE: &str = include_str!("../../../../tests/data/fixtures/7c5fff9/baseline.txt");
const OLD_RESULT: &str = include_str!("../../../../tests/data/fixtures/7c5fff9/result.json");
const ROLLOUT: &str = "{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: shop}}";

/// Creates a repository with the given files. The returned [`Ctl`] finds Helm and kubectl if `./check` has installed
/// them.
pub fn repository(files: &[(&str, &str)]) -> (TempDir, Ctl) {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in [(".git/HEAD", ""), ("tmp/.keep", "")].iter().chain(files) {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let installed = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target");
    let path = format!("{installed}/tools:{installed}/kubectl/1.36/bin:{}", std::env::var("PATH").unwrap());
    let ctl = Ctl::in_dir(directory.path()).unwrap().with_env("PATH", &path);
    (directory, ctl)
}

/// Returns the JSON pointers of all leaves. Only the first item of each list is visited.
fn keys(value: &Value, path: &str) -> Vec<String> {
    match value {
        Value::Object(fields) => {
            fields.iter().flat_map(|(name, field)| keys(field, &format!("{path}/{name}"))).collect()
        }
        Value::Array(items) if !items.is_empty() => keys(&items[0], &format!("{path}/0")),
        _ => vec![path.to_owned()],
    }
}

#[tokio::test]
async fn baseline_and_json_keys_of_earlier_release_still_work() {
    let _serial = SERIAL.lock().await;
    let (_directory, ctl) = repository(&[("web.yaml", WEB), ("baseline.txt", OLD_BASELINE)]);
    let output =
        ctl.succeed("test web.yaml --only rollout --baseline baseline.txt --fail-on fixable -o json").await.unwrap();
    let result: Value = serde_json::from_str(&output.stdout).unwrap();
    let is_removed = |key: &String| ["/mends", "/keeps", "/refused"].iter().any(|name| key.starts_with(name));
    for key in keys(&serde_json::from_str(OLD_RESULT).unwrap(), "").into_iter().filter(|key| !is_removed(key)) {
        assert!(result.pointer(&key).is_some(), "{key}: {result:#}");
    }
    assert_eq!((&result["verdict"], &result["findings"][0]["status"]), (&"pass".into(), &"known".into()));
}

#[tokio::test]
async fn charts_overlays_and_plain_manifests_are_found_and_tested_separately() {
    let _serial = SERIAL.lock().await;
    // With one replica, a drain always exposes the missing PodDisruptionBudget. A second pod of nginx is safe.
    let template = WEB
        .replace("example.com/web:1", "nginx")
        .replace("replicas: 3", "replicas: 1")
        .replace("{name: web}", "{name: {{ .Release.Name }}-web, namespace: {{ .Release.Namespace }} }");
    let (_directory, ctl) = repository(&[
        (".gitignore", "build/\n"),
        ("build/web.yaml", "kind: Deployment\nmetadata: {name: broken}\nspec: {}"),
        ("package.json", "{\"name\": \"shop\"}"),
        ("charts/web/Chart.yaml", "{apiVersion: v2, name: web, version: 1.0.0}"),
        ("charts/web/templates/web.yaml", &template),
        ("charts/strict/Chart.yaml", "{apiVersion: v2, name: strict, version: 1.0.0}"),
        ("charts/strict/templates/a.yaml", "a: {{ required \"image.tag is required\" .Values.tag }}"),
        ("deploy/base/kustomization.yaml", "resources: [web.yaml]"),
        ("deploy/base/web.yaml", WEB),
        ("deploy/prod/kustomization.yaml", "{resources: [../base], namePrefix: prod-}"),
        ("plain/apps/web.yaml", WEB),
        ("plain/apps/rollout.yaml", ROLLOUT),
    ]);
    let output = ctl.in_subdir("deploy").run("test .. -n shop --release blue --only rollout -o sarif").await.unwrap();
    assert_eq!(output.code, 1, "this test needs Helm and kubectl, which ./check installs: {output:?}");
    let sarif: Value = serde_json::from_str(&output.stdout).unwrap();
    let results = sarif["runs"][0]["results"].as_array().unwrap().iter().map(|result| {
        let file = result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"].as_str().unwrap();
        format!("{} {file}", result["ruleId"].as_str().unwrap())
    });
    let expected = [
        "pre-stop charts/web/templates/web.yaml",
        "pre-stop deploy/base/web.yaml",
        "pre-stop plain/apps/web.yaml",
        "not-tested charts/strict/Chart.yaml",
        "not-tested plain/apps/rollout.yaml",
    ];
    assert_eq!(results.collect::<Vec<_>>(), expected, "{output:?}");
    assert!(output.stdout.contains("blue-web: ") && output.stdout.contains("prod-web: "), "{output:?}");
    let chart = ctl.run("test charts/web --only drain --verbose").await.unwrap();
    assert!(chart.stdout.contains("name: \"{{ .Release.Name }}-web\""), "{chart:?}");
    let strict = ctl.run("test charts/strict").await.unwrap();
    assert!(strict.code == 1 && strict.stdout.contains("image.tag is required"), "{strict:?}");
}

#[tokio::test]
async fn project_file_applies_from_any_subdirectory() {
    let _serial = SERIAL.lock().await;
    let (directory, ctl) = repository(&[("k8s/web.yaml", WEB), ("k8s/api.yaml", &WEB.replace("web", "api"))]);
    ctl.succeed("test --init").await.unwrap();
    assert_eq!(ctl.run("test --init").await.unwrap().code, 2, "the file is never replaced");
    let file = directory.path().join("squall.yaml");
    let text = fs::read_to_string(&file).unwrap();
    let text = text.replace("\napps:\n", "\napps:\n  api: {users: false}\n  wbe: {}\n");
    fs::write(&file, text + "- {rule: pre-stop, workload: web, reason: Clients retry.}\n").unwrap();
    let output = ctl.in_subdir("k8s").succeed("test --only rollout --verbose").await.unwrap();
    assert!(output.stderr.contains("refers to the workload wbe, which is not in any target"), "{output:?}");
    let output = output.stdout;
    assert!(
        output.contains("api: 3 pods without user traffic") && output.contains("[pre-stop]: Clients retry."),
        "{output}"
    );
}

#[tokio::test]
async fn untestable_input_is_reported_without_starting_a_cluster() {
    let job = "{apiVersion: batch/v1, kind: Job, metadata: {name: a}, spec: {template: {spec: {restartPolicy: Never, \
               containers: [{name: a, image: 'process:/etc/passwd'}]}}}}";
    let (_directory, ctl) = repository(&[
        ("rollout.yaml", ROLLOUT),
        ("old.yaml", &WEB.replace("apps/v1", "extensions/v1beta1")),
        ("job.yaml", job),
        ("web.yaml", WEB),
    ]);
    for (args, code, expected) in [
        ("test rollout.yaml", 4, "no workload was tested (Rollout shop: "),
        ("test old.yaml", 1, "use apiVersion apps/v1"),
        ("test job.yaml", 1, "outside the project directory"),
        ("test web.yaml --only quota", 4, "no selected check applies"),
        ("test web.yaml --junit missing/out.xml", 2, "cannot write missing/out.xml"),
        ("test web.yaml --only rolout", 2, "no check is named"),
    ] {
        let output = ctl.run(args).await.unwrap();
        let text = format!("{}{}", output.stdout, output.stderr);
        assert!(
            output.code == code && text.contains(expected) && !text.contains("serves requests"),
            "{args}: {output:?}"
        );
    }
}

#[tokio::test]
async fn exported_scenario_runs() {
    let _serial = SERIAL.lock().await;
    let (_directory, ctl) = repository(&[("web.yaml", WEB)]);
    let exported = ctl.succeed("test web.yaml --only undo --export out").await.unwrap();
    let command = "chaos run out/undo.yaml --timing k8s --backend simulation";
    assert!(exported.stdout.contains(command), "{exported:?}");
    ctl.succeed(command).await.unwrap();
}

#[tokio::test]
async fn sigterm_stops_the_run_and_cleans_up() {
    let _serial = SERIAL.lock().await;
    let (directory, ctl) = repository(&[("web.yaml", &WEB.replace("replicas: 3", "replicas: 100000"))]);
    let temporary = directory.path().join("tmp");
    let mut child =
        ctl.with_env("TMPDIR", temporary.to_str().unwrap()).start("test web.yaml --clusters 1 --verbose").unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    while !lines.next_line().await.unwrap().unwrap().contains("serves requests") {}
    let runs = |directory: &Path| -> Vec<_> {
        let entries = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        entries.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("squall-test-")).collect()
    };
    let cluster = runs(&temporary).remove(0);
    send_signal(child.id(), Signal::TERM).unwrap();
    assert_eq!(child.wait().await.unwrap().code(), Some(4));
    wait_for_no_processes_in(&cluster).await.unwrap();
    assert!(runs(&temporary).is_empty());
}

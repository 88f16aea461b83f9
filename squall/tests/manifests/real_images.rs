//! Tests `squall test` with real images.

use std::process::Command;

use serde_json::{Value, json};
use squall_tests::{Ctl, images, require};
use tempfile::TempDir;

use crate::SERIAL;

const DATABASE_URL: &str = "postgresql://postgres:example@postgres/postgres";
const CREATE_TABLE: &str = "CREATE TABLE users AS SELECT 1 AS name";
const HOOK: &str = "lifecycle:\n            preStop: {sleep: {seconds: 5}}";

/// A directory with manifests and an empty image cache. No engine and no registry is asked for images.
struct Project {
    dir: TempDir,
    ctl: Ctl,
}

impl Project {
    async fn new(manifests: &[String]) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        std::fs::write(dir.path().join("k8s.yaml"), manifests.join("---\n"))?;
        std::os::unix::fs::symlink(images::layout().await?, dir.path().join("layout"))?;
        let ctl = Ctl::in_dir(dir.path())?
            .with_env("SQUALL_IMAGE_CACHE", &dir.path().join("cache").to_string_lossy())
            .with_env("TMPDIR", &dir.path().to_string_lossy())
            .with_env("SQUALL_IMAGE_ENGINES", "")
            .with_env("SQUALL_OFFLINE", "true");
        Ok(Self { dir, ctl })
    }

    async fn test(&self, flags: &str) -> anyhow::Result<Value> {
        self.check("rollout", flags).await
    }

    /// Tests an upgrade with Helm's hooks.
    async fn upgrade(old: &[String], new: &[String]) -> anyhow::Result<Value> {
        let project = Self::new(new).await?;
        std::fs::write(project.dir.path().join("old.yaml"), old.join("---\n"))?;
        project.check("upgrade", "--from old.yaml --deploy-tool helm --image-source layout").await
    }

    async fn check(&self, check: &str, flags: &str) -> anyhow::Result<Value> {
        let output = self.ctl.run(format!("test k8s.yaml --only {check} -o json {flags}").trim_end()).await?;
        serde_json::from_str(&output.stdout).map_err(|error| anyhow::anyhow!("{error}: {}", output.stderr))
    }
}

/// Returns one field of each item of a list in the report.
fn column<'a>(report: &'a Value, list: &str, field: &str) -> Vec<&'a str> {
    report[list].as_array().into_iter().flatten().filter_map(|item| item[field].as_str()).collect()
}

/// Returns the rule and the result of each verified fix.
fn fixes(report: &Value) -> impl Iterator<Item = (&str, &str)> {
    let findings = report["findings"].as_array().into_iter().flatten();
    findings.filter_map(|finding| finding["rule"].as_str().zip(finding["fix"]["verified"].as_str()))
}

/// Returns a Job whose real container exits with `code`, and that gives up after its first failure.
fn job(name: &str, code: u8) -> String {
    let command = json!(["sh", "-c", format!("exit {code}")]);
    let container = json!({"name": "main", "image": format!("{}/postgres:v1", images::HOST), "command": command});
    let pod = json!({"restartPolicy": "Never", "containers": [container]});
    let spec = json!({"backoffLimit": 0, "template": {"spec": pod}});
    format!("{}\n", json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": spec}))
}

/// Returns a hook that sends one statement to PostgreSQL, and is not retried.
fn migration(name: &str, weight: i8, statement: &str) -> String {
    let command = json!(["psql", DATABASE_URL, "--command", statement]);
    let container = json!({"name": "main", "image": format!("{}/postgres:v1", images::HOST), "command": command});
    let annotations = json!({"helm.sh/hook": "post-install,pre-upgrade", "helm.sh/hook-weight": weight.to_string()});
    let metadata = json!({"name": name, "annotations": annotations});
    let spec = json!({"backoffLimit": 0, "template": {"spec": {"restartPolicy": "Never", "containers": [container]}}});
    format!("{}\n", json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec}))
}

/// Returns a workload that exits because its Secret is a placeholder.
#[expect(clippy::unwrap_used, reason = "tests panic on failure")]
fn needs_a_secret() -> String {
    let command = "command: [sh, -c, 'echo bad token $TOKEN; exit 1']\n          \
                   env: [{name: TOKEN, valueFrom: {secretKeyRef: {name: cloud, key: token}}}]";
    images::manifest("nginx").unwrap().replace(HOOK, &format!("{HOOK}\n          {command}"))
}

/// Asserts that a test fails with one error, and that the error quotes a log.
#[track_caller]
fn assert_error(report: &Value, rule: &str, log: &str) {
    let findings = report["findings"].as_array().into_iter().flatten();
    let errors: Vec<&Value> = findings.filter(|finding| finding["severity"] == "error").collect();
    assert_eq!(report["verdict"], "fail", "{report:#}");
    assert!(matches!(errors[..], [error] if error["rule"] == rule && error.to_string().contains(log)), "{report:#}");
}

#[tokio::test]
async fn images_are_read_only_on_request_and_every_format_says_so() {
    if !images::require_tools() {
        return;
    }
    let _serial = SERIAL.lock().await;
    let manifest = images::manifest("static").unwrap().replace("sleep: {seconds: 5}", "exec: {command: [sleep, '5']}");
    let project = Project::new(&[manifest]).await.unwrap();
    assert_eq!(project.test("").await.unwrap()["verdict"], "pass");
    assert!(!project.dir.path().join("cache").exists());

    let formats = "--junit junit --sarif sarif --markdown markdown --report html";
    let report = project.test(&format!("--image-source layout --process-images off {formats}")).await.unwrap();
    assert_eq!(column(&report, "containers", "mode"), ["facts"]);
    assert_eq!(Vec::from_iter(fixes(&report).map(|(rule, _)| rule)), ["hook-program"]);
    for format in ["junit", "sarif", "markdown", "html"] {
        let text = std::fs::read_to_string(project.dir.path().join(format)).unwrap();
        assert!(text.contains("simulated with the stop signal SIGTERM"), "{text}");
    }
    // The source has left no name in the cache.
    for (flag, problem) in [("--image-facts", "is unavailable"), ("--image-facts=typo", "matches nothing")] {
        let report = project.test(flag).await.unwrap();
        assert_eq!(report["verdict"], "inconclusive");
        assert!(report["sentence"].as_str().unwrap().contains(problem), "{report:#}");
    }
}

#[tokio::test]
async fn change_that_ignores_an_error_from_a_real_image_gets_a_warning() {
    if !images::require_tools() {
        return;
    }
    let _serial = SERIAL.lock().await;
    let sound = images::manifest("static").unwrap();
    let broken = sound.replace("sleep: {seconds: 5}", "exec: {command: [sleep, '5']}");
    let project = Project::new(&[sound]).await.unwrap();
    let commit = "git init -q && git add k8s.yaml && git -c user.name=a -c user.email=a@example.com commit -qm old";
    assert!(Command::new("sh").args(["-c", commit]).current_dir(&project.dir).status().unwrap().success());
    std::fs::write(project.dir.path().join("k8s.yaml"), broken).unwrap();
    let ignore = "ignore: [{rule: hook-program, workload: static, reason: harmless}]";
    std::fs::write(project.dir.path().join("squall.yaml"), ignore).unwrap();
    let report = project.test("--base HEAD --image-source layout --process-images off").await.unwrap();
    assert_eq!(column(&report["change"], "selfAccepted", "rule"), ["hook-program"], "{report:#}");
}

#[tokio::test]
async fn shard_with_a_warning_leaves_the_verdict_to_the_merge() {
    if !images::require_tools() || !require("namespaces", squall_lab::host::probe_namespaces().is_ok()) {
        return;
    }
    let _serial = SERIAL.lock().await;
    let (project, results) = (Project::new(&[needs_a_secret()]).await.unwrap(), tempfile::tempdir().unwrap());
    let flags = format!("--image-source layout --shard 1/1 --results {}", results.path().display());
    let shard = project.ctl.run(&format!("test k8s.yaml --only rollout {flags}")).await.unwrap();
    assert!(shard.code == 0 && shard.stderr.contains("does not work in the test cluster"), "{shard:?}");
}

/// The three projects run at once, because they mostly wait.
#[tokio::test]
async fn real_containers_are_measured_and_confirm_the_simulation() {
    if !images::require_tools() || !require("namespaces", squall_lab::host::probe_namespaces().is_ok()) {
        return;
    }
    let _serial = SERIAL.lock().await;
    let manifest = |name| images::manifest(name).unwrap();
    let test = async |manifests: &[String]| Project::new(manifests).await?.test("--image-source layout").await;
    let url = format!("env: [{{name: DATABASE_URL, value: '{DATABASE_URL}'}}]");
    let stack = [
        manifest("gunicorn").replace(HOOK, &format!("{HOOK}\n          {url}")),
        manifest("postgres"),
        job("seed", 0),
        job("migrate", 3),
    ];
    let hookless = [manifest("static").replace(HOOK, "")];
    let needy = [needs_a_secret()];
    let (stack, hookless, needy) = tokio::try_join!(test(&stack), test(&hookless), test(&needy)).unwrap();

    assert_eq!(stack["verdict"], "pass", "{stack:#}");
    assert_eq!(column(&stack, "containers", "mode"), ["real", "real"]);
    assert!(column(&stack, "containers", "about")[0].contains("finishes open requests"), "{stack:#}");
    assert_eq!(column(&stack, "realRuns", "agreement"), ["confirmed"]);
    let untested = stack["untested"].as_array().unwrap().iter().filter_map(Value::as_str);
    assert_eq!(
        untested.filter(|text| text.contains("fails in the test cluster")).collect::<Vec<_>>(),
        ["what depends on Job migrate (it fails in the test cluster: container main exits with code 3)"]
    );

    assert!(column(&hookless, "containers", "about")[0].contains("cuts open requests"), "{hookless:#}");
    assert!(fixes(&hookless).any(|(_, verified)| verified.contains("→ 0 with real containers")), "{hookless:#}");

    assert_eq!(needy["verdict"], "inconclusive", "{needy:#}");
    assert!(column(&needy, "containers", "about")[0].contains("Secret cloud is a placeholder"), "{needy:#}");
    assert!(needy["containers"][0]["log"].to_string().contains("bad token assumed"), "{needy:#}");
}

#[tokio::test]
async fn new_version_that_crashes_or_whose_hook_fails_is_an_error_with_its_log() {
    if !images::require_tools() || !require("namespaces", squall_lab::host::probe_namespaces().is_ok()) {
        return;
    }
    let _serial = SERIAL.lock().await;
    let [nginx, postgres] = ["nginx", "postgres"].map(|name| images::manifest(name).unwrap());
    let command = "command: [sh, -c, 'echo error $((6 * 7)); exit 1']";
    let crashing = [nginx.replace(HOOK, &format!("{HOOK}\n          {command}"))];
    let working = [nginx];
    let old = [postgres.clone(), migration("create", 0, CREATE_TABLE)];
    // The column is missing only if the hook of the old version has run, and then these two by their weights.
    let new = [postgres, migration("a", 2, "SELECT name FROM users"), migration("b", 1, "ALTER TABLE users DROP name")];
    let (crash, hook) = tokio::try_join!(Project::upgrade(&working, &crashing), Project::upgrade(&old, &new)).unwrap();
    assert_error(&crash, "never-works", "error 42");
    assert_error(&hook, "unfinished-work", "column");
}

#[tokio::test]
#[ignore = "upgrades real containers several times, which takes minutes"]
async fn renaming_a_column_that_old_pods_use_fails_and_its_two_steps_pass() {
    if !images::require_tools() || !require("namespaces", squall_lab::host::probe_namespaces().is_ok()) {
        return;
    }
    let _serial = SERIAL.lock().await;
    let version = |column: &str, statement: &str| {
        let query = format!("SELECT %s FROM users WHERE {column} = 1");
        let env = json!([{"name": "DATABASE_URL", "value": DATABASE_URL}, {"name": "QUERY", "value": query}]);
        let app = images::manifest("gunicorn").unwrap().replace(HOOK, &format!("{HOOK}\n          env: {env}"));
        [app, images::manifest("postgres").unwrap(), migration("migrate", 0, statement)]
    };
    let add = "ALTER TABLE users ADD title int; UPDATE users SET title = name";
    let first = version("name", CREATE_TABLE);
    let renamed = version("title", "ALTER TABLE users RENAME name TO title");
    let [added, both] = [add, &format!("{CREATE_TABLE}; {add}")].map(|statement| version("title", statement));
    let dropped = version("title", "ALTER TABLE users DROP name");
    let (rename, expand, contract) = tokio::try_join!(
        Project::upgrade(&first, &renamed),
        Project::upgrade(&first, &added),
        Project::upgrade(&both, &dropped),
    )
    .unwrap();
    assert_error(&rename, "lost-requests", "UndefinedColumn");
    for report in [expand, contract] {
        assert_eq!(report["verdict"], "pass", "{report:#}");
        assert_eq!(column(&report, "realRuns", "check"), ["upgrade"], "{report:#}");
    }
}

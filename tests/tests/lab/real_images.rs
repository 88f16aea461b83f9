//! Tests `squall test` with real images.

use serde_json::{Value, json};
use squall_tests::{Ctl, images, require};
use tempfile::TempDir;

use crate::SERIAL;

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
        let output = self.ctl.run(format!("test k8s.yaml --only rollout -o json {flags}").trim_end()).await?;
        serde_json::from_str(&output.stdout).map_err(|error| anyhow::anyhow!("{error}: {}", output.stderr))
    }
}

/// Returns one field of each item of a list in the report.
fn column<'a>(report: &'a Value, list: &str, field: &str) -> Vec<&'a str> {
    report[list].as_array().into_iter().flatten().filter_map(|item| item[field].as_str()).collect()
}

/// Returns a Job whose real container exits with `code`, and that gives up after its first failure.
fn job(name: &str, code: u8) -> String {
    let command = json!(["sh", "-c", format!("exit {code}")]);
    let container = json!({"name": "main", "image": format!("{}/postgres:v1", images::HOST), "command": command});
    let pod = json!({"restartPolicy": "Never", "containers": [container]});
    let spec = json!({"backoffLimit": 0, "template": {"spec": pod}});
    format!("{}\n", json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": spec}))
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
    assert_eq!(column(&report, "mends", "rule"), ["hook-program"]);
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

/// The three projects run at once, because they mostly wait.
#[tokio::test]
async fn real_containers_are_measured_and_confirm_the_simulation() {
    if !images::require_tools() || !require("namespaces", squall_lab::host::probe_namespaces().is_ok()) {
        return;
    }
    let _serial = SERIAL.lock().await;
    let manifest = |name| images::manifest(name).unwrap();
    let test = async |manifests: &[String]| Project::new(manifests).await?.test("--image-source layout").await;
    let url = "env: [{name: DATABASE_URL, value: 'postgresql://postgres:example@postgres/postgres'}]";
    let stack = [
        manifest("gunicorn").replace(HOOK, &format!("{HOOK}\n          {url}")),
        manifest("postgres"),
        job("seed", 0),
        job("migrate", 3),
    ];
    let hookless = [manifest("static").replace(HOOK, "")];
    let command = "command: [sh, -c, 'echo bad token $TOKEN; exit 1']\n          \
                   env: [{name: TOKEN, valueFrom: {secretKeyRef: {name: cloud, key: token}}}]";
    let needy = [manifest("nginx").replace(HOOK, &format!("{HOOK}\n          {command}"))];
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
    assert!(column(&hookless, "mends", "tried")[0].contains("→ 0 with real containers"), "{hookless:#}");

    assert_eq!(needy["verdict"], "inconclusive", "{needy:#}");
    assert!(column(&needy, "containers", "about")[0].contains("Secret cloud is a placeholder"), "{needy:#}");
    assert!(needy["containers"][0]["log"].to_string().contains("bad token assumed"), "{needy:#}");
}

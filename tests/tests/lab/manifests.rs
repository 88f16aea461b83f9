//! Tests manifests as a user does, who has mistakes in them.

use serde_json::Value;
use squall_api::manifest;
use squall_tests::Ctl;

use crate::ALONE;

/// All pods of `web` end before a new one starts; nobody can reach `api`; nobody takes `typo`.
const SHOP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  strategy:
    type: Recreate
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:1
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers:
      - {name: api, image: 'shop/api:1', ports: [{containerPort: 9000}], readinessProbe: {tcpSocket: {port: 9000}}}
---
apiVersion: v1
kind: Service
metadata: {name: api}
spec:
  selector: {app: api}
  ports:
  - port: 80
    targetPort: 9001
---
apiVersion: v1
kind: ConfigMap
metadata: {name: typo}
dta: {a: b}
";

#[tokio::test]
async fn a_service_that_selects_no_pod_fails_though_no_request_is_lost() {
    let _alone = ALONE.lock().await;
    let folder = tempfile::tempdir().unwrap();
    let service = "{apiVersion: v1, kind: Service, metadata: {name: web-svc}, spec: {selector: {app: wep}, ports: [{port: 8080}]}}";
    let foreign = service.replace("web-svc", "mail").replace("8080", "25");
    let text = format!("{}---\n{service}\n---\n{foreign}", SHOP.split("---").next().unwrap());
    std::fs::write(folder.path().join("web.yaml"), text).unwrap();
    let output = Ctl::in_folder(folder.path()).unwrap().run("test web.yaml --only undo").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("selector: {app: web}"), "{output:?}");
    let untested: Vec<&str> = output.stdout.lines().filter(|line| line.starts_with("NOT TESTED")).collect();
    assert_eq!(untested, ["NOT TESTED  Service mail (web.yaml:22: it selects no pod of these files)"]);
}

#[tokio::test]
async fn mistakes_in_manifests_are_found_by_what_users_see_and_mended_with_proof() {
    let _alone = ALONE.lock().await;
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("shop.yaml"), SHOP).unwrap();
    let ctl = Ctl::in_folder(folder.path()).unwrap();
    assert_eq!(ctl.run("test . --mended shop.yaml").await.unwrap().code, 2, "a manifest is never replaced");
    let files = "--sarif out.sarif --report out.html --mended out.yaml";
    let output = ctl.run(&format!("test shop.yaml --only rollout -o json {files}")).await.unwrap();
    assert_eq!(output.code, 1, "{}{}", output.stdout, output.stderr);
    let told: Value = serde_json::from_str(&output.stdout).unwrap();
    let mends = told["mends"].as_array().unwrap();
    let found = mends.iter().map(|mend| {
        let text = |field: &str| mend[field].as_str().unwrap();
        (
            text("rule"),
            text("file"),
            mend["line"].as_u64().unwrap(),
            text("change"),
            mend["isProven"].as_bool().unwrap(),
        )
    });
    let expected = [
        ("strategy", "shop.yaml", 7, "strategy: {type: RollingUpdate}", true),
        ("target-port", "shop.yaml", 43, "targetPort: 9000", true),
    ];
    assert_eq!(found.collect::<Vec<_>>(), expected, "{told:#}");
    assert_eq!(told["refused"][0][0], "shop.yaml:48", "{told:#}");
    let rows = &told["apps"][0]["rows"][0];
    assert!(rows["lost"].as_u64() > Some(0) && rows["causes"][0]["breaker"] == "gap", "{told:#}");
    assert!(told["apps"][1]["unsettled"].is_string(), "{told:#}");
    let sarif: Value =
        serde_json::from_str(&std::fs::read_to_string(folder.path().join("out.sarif")).unwrap()).unwrap();
    let lines = sarif["runs"][0]["results"].as_array().unwrap().iter();
    let lines = lines.map(|result| result["locations"][0]["physicalLocation"]["region"]["startLine"].as_u64().unwrap());
    assert!(lines.take(3).eq([7, 43, 48]), "{sarif:#}");
    assert!(std::fs::read_to_string(folder.path().join("out.html")).unwrap().contains("shop.yaml:7"));
    let mended = std::fs::read_to_string(folder.path().join("out.yaml")).unwrap();
    let by_hand = SHOP.replace("Recreate", "RollingUpdate").replace("9001", "9000");
    assert_eq!(manifest::documents(&mended), manifest::documents(&by_hand));
}

#[tokio::test]
async fn a_file_that_cannot_be_read_fails_the_test_of_the_others() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("good.yaml"), "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}").unwrap();
    std::fs::write(folder.path().join("torn.yaml"), "kind: Service\nmetadata: {name: web\n").unwrap();
    let output = Ctl::in_folder(folder.path()).unwrap().run("test good.yaml torn.yaml").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("REFUSED  torn.yaml: "), "{output:?}");
}

#[tokio::test]
async fn a_real_program_is_tested_and_its_log_stands_beside_what_it_has_lost() {
    let _alone = ALONE.lock().await;
    let (folder, examples) =
        (tempfile::tempdir().unwrap(), concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/processes"));
    let built = std::process::Command::new("clippy-driver")
        .args(["--edition=2024", "-Dwarnings", "-o", "web", &format!("{examples}/server.rs")])
        // It is no part of the workspace, and has the usual lints.
        .env("CLIPPY_CONF_DIR", folder.path())
        .current_dir(folder.path())
        .status();
    assert!(built.unwrap().success());
    let annotated = "metadata: {labels: {app: web}, annotations: {squall.dev/process: ./web}}";
    let manifest = std::fs::read_to_string(format!("{examples}/web.yaml")).unwrap();
    let manifest = manifest.replace("process:./web", "shop/web:1").replace("metadata: {labels: {app: web}}", annotated);
    // A program without a handler for SIGTERM is killed in the end.
    let manifest = manifest.replace("      containers:", "      terminationGracePeriodSeconds: 5\n      containers:");
    std::fs::write(folder.path().join("web.yaml"), manifest).unwrap();
    let output =
        Ctl::in_folder(folder.path()).unwrap().run("test web.yaml --only rollout --report out.html").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("new pods get requests before they listen"), "{output:?}");
    assert!(
        output.stdout.lines().any(|line| line.contains(" | ") && line.ends_with(": filling the cache")),
        "{output:?}"
    );
    let page = std::fs::read_to_string(folder.path().join("out.html")).unwrap();
    assert!(page.contains("» a user sees: ") && page.contains("s  listening"));
}

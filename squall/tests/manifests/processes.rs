//! Tests `squall test` on broken and on working manifests.

use serde_json::Value;
use squall_api::manifest;
use squall_tests::Ctl;

use crate::SERIAL;

/// Manifests with three bugs: `web` stops all pods before it starts a new one, `api` is unreachable, and the ConfigMap
/// `typo` is invalid.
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
      - {name: api, image: 'shop/api:1', ports: [{name: http, containerPort: 9000}], readinessProbe: {tcpSocket: {port: 9000}}}
---
apiVersion: v1
kind: Service
metadata: {name: api}
spec:
  selector: {app: api}
  ports:
  - port: 80
    targetPort: htp
---
apiVersion: v1
kind: ConfigMap
metadata: {name: typo}
dta: {a: b}
";

#[tokio::test]
async fn service_that_selects_no_pod_fails_without_lost_requests() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let service = "{apiVersion: v1, kind: Service, metadata: {name: web-svc}, spec: {selector: {app: wep}, ports: [{port: 8080}]}}";
    let foreign = service.replace("web-svc", "mail").replace("8080", "25");
    let text = format!("{}---\n{service}\n---\n{foreign}", SHOP.split("---").next().unwrap());
    std::fs::write(dir.path().join("web.yaml"), text).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test web.yaml --only undo --verbose").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("selector:\n        app: web\n"), "{output:?}");
    let untested: Vec<&str> = output.stdout.lines().filter(|line| line.starts_with("NOT TESTED")).collect();
    assert_eq!(
        untested,
        [
            "NOT TESTED  Service mail (web.yaml:22: it selects no pod of these files; test it together with its workload)"
        ]
    );
}

#[tokio::test]
async fn service_in_another_namespace_than_its_pods_gets_a_hint() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let text = BARE.replace("Service, metadata: {", "Service, metadata: {namespace: shop, ");
    std::fs::write(dir.path().join("web.yaml"), text).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test web.yaml --only undo").await.unwrap();
    assert!(output.stdout.contains("pass --namespace"), "{output:?}");
}

#[tokio::test]
async fn recreate_workload_with_slow_shutdown_can_be_undone() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let text = SHOP.split("---").next().unwrap().replace("seconds: 5", "seconds: 20");
    std::fs::write(dir.path().join("web.yaml"), text).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test web.yaml --only undo").await.unwrap();
    assert!(output.code == 0 && !output.stdout.contains("WARNING"), "{output:?}");
}

#[tokio::test]
async fn bugs_are_found_and_fixes_verified() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("shop.yaml"), SHOP).unwrap();
    std::fs::write(dir.path().join("squall.yaml"), "apps: {web: {singleton: false}}").unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    assert_eq!(ctl.run("test . --fixed shop.yaml").await.unwrap().code, 2, "a manifest is never replaced");
    let files = "--sarif out.sarif --report out.html --fixed out.yaml";
    let output = ctl.run(&format!("test shop.yaml --only rollout -o json {files}")).await.unwrap();
    assert_eq!(output.code, 1, "{}{}", output.stdout, output.stderr);
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let findings = report["findings"].as_array().unwrap();
    for (rule, line, change) in
        [("strategy", 8, "type: RollingUpdate"), ("target-port", 43, "targetPort: http"), ("refused", 48, "")]
    {
        let finding = findings.iter().find(|it| it["rule"] == rule && it["file"] == "shop.yaml" && it["line"] == line);
        let fix = finding.map(|it| it["fix"]["yaml"].as_str().unwrap_or_default());
        assert!(fix.is_some_and(|fix| fix.contains(change)), "{rule}: {report:#}");
    }
    let rows = &report["apps"][0]["rows"][0];
    assert!(rows["lost"].as_u64() > Some(0) && rows["causes"][0]["breaker"] == "gap", "{report:#}");
    assert!(report["apps"][1]["unsettled"].is_string(), "{report:#}");
    let sarif: Value = serde_json::from_str(&std::fs::read_to_string(dir.path().join("out.sarif")).unwrap()).unwrap();
    let lines = sarif["runs"][0]["results"].as_array().unwrap().iter();
    let lines = lines.map(|result| result["locations"][0]["physicalLocation"]["region"]["startLine"].as_u64().unwrap());
    assert!(lines.take(3).eq([48, 8, 43]), "{sarif:#}");
    assert!(std::fs::read_to_string(dir.path().join("out.html")).unwrap().contains("shop.yaml:8"));
    let fixed = std::fs::read_to_string(dir.path().join("out.yaml")).unwrap();
    let manually_fixed = SHOP.replace("Recreate", "RollingUpdate").replace("htp", "http");
    assert_eq!(manifest::documents(&fixed), manifest::documents(&manually_fixed));
}

#[tokio::test]
async fn invalid_yaml_file_fails_the_run() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("good.yaml"), "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}").unwrap();
    std::fs::write(dir.path().join("torn.yaml"), "kind: Service\nmetadata: {name: web\n").unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test good.yaml torn.yaml --verbose").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("ERROR  torn.yaml:2: invalid YAML"), "{output:?}");
}

#[tokio::test]
async fn real_process_is_tested_and_its_log_is_shown_with_lost_requests() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let examples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/processes");
    // The program must still be starting when the nodes of a busy machine learn about its pod.
    let source = include_str!("../../../examples/processes/server.rs").replace("from_millis(300)", "from_secs(2)");
    std::fs::write(dir.path().join("server.rs"), source).unwrap();
    let built = std::process::Command::new("clippy-driver")
        .args(["--edition=2024", "-Dwarnings", "-o", "web", "server.rs"])
        // The example is not part of the workspace, so use clippy's default configuration.
        .env("CLIPPY_CONF_DIR", dir.path())
        .current_dir(dir.path())
        .status();
    assert!(built.unwrap().success());
    let annotated = "metadata: {labels: {app: web}, annotations: {squall.dev/process: ./web}}";
    let manifest = std::fs::read_to_string(format!("{examples}/web.yaml")).unwrap();
    let manifest = manifest.replace("process:./web", "shop/web:1").replace("metadata: {labels: {app: web}}", annotated);
    // The program ignores SIGTERM, so it is killed after the grace period.
    let manifest = manifest.replace("      containers:", "      terminationGracePeriodSeconds: 2\n      containers:");
    std::fs::write(dir.path().join("web.yaml"), manifest).unwrap();
    let output =
        Ctl::in_dir(dir.path()).unwrap().run("test web.yaml --only rollout --report out.html --verbose").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("new pods get requests before they listen"), "{output:?}");
    assert!(
        output.stdout.lines().any(|line| line.contains(" | ") && line.ends_with(": filling the cache")),
        "{output:?}"
    );
    let page = std::fs::read_to_string(dir.path().join("out.html")).unwrap();
    assert!(page.contains("» client error: ") && page.contains("s  listening"));
}

#[tokio::test]
async fn real_program_that_starts_slowly_survives_its_probes() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let source = include_str!("../../../examples/processes/server.rs");
    assert!(source.contains("from_millis(300)"));
    std::fs::write(dir.path().join("server.rs"), source.replace("from_millis(300)", "from_secs(4)")).unwrap();
    let built = std::process::Command::new("rustc")
        .args(["--edition=2024", "-o", "web", "server.rs"])
        .current_dir(dir.path())
        .status();
    assert!(built.unwrap().success());
    let probes = "readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
        livenessProbe: {tcpSocket: {port: 8080}, periodSeconds: 5}";
    let manifest = include_str!("../../../examples/processes/web.yaml")
        .replace("replicas: 3", "replicas: 1")
        .replace("env: [{name: FIXED, value: \"\"}]", probes)
        .replace("      containers:", "      terminationGracePeriodSeconds: 3\n      containers:");
    std::fs::write(dir.path().join("web.yaml"), manifest).unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let refused = ctl.run("test web.yaml --backend simulation").await.unwrap();
    assert!(refused.code == 2 && refused.stderr.contains("--process-images off"), "{refused:?}");
    let output = ctl.run("test web.yaml --only rollout --verbose").await.unwrap();
    assert!(output.code == 0 && output.stdout.contains("METHOD  real processes"), "{output:?}");
}

/// A Deployment with one pod and none of the recommended settings, and its Service.
const BARE: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: web, image: 'shop/web:1', ports: [{containerPort: 8080}]}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
";

#[tokio::test]
async fn output_does_not_depend_on_the_number_of_clusters() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("web.yaml"), BARE.replace("replicas: 1", "replicas: 2")).unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap().with_env("TMPDIR", dir.path().to_str().unwrap());
    let mut outputs = Vec::new();
    for clusters in [1, 2, 7] {
        let output =
            ctl.run(&format!("test web.yaml --only rollout,drain --clusters {clusters} --verbose")).await.unwrap();
        assert!(output.code == 1 && output.stdout.contains("of 3 seeds"), "{output:?}");
        let (without_elapsed_time, _) = output.stdout.rsplit_once(" (").unwrap();
        let progress = output.stderr.replace(crate::simulated::secrets::kept_directory(&output), "DIRECTORY");
        outputs.push(format!("{progress}{without_elapsed_time}"));
    }
    assert_eq!(outputs[0], outputs[1]);
    assert_eq!(outputs[0], outputs[2]);
}

#[tokio::test]
async fn only_pod_on_a_dead_node_is_down_for_the_whole_toleration() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("web.yaml"), BARE).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test web.yaml --only node-lost -o json").await.unwrap();
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let outage = report["apps"][0]["rows"][0]["outageSeconds"].as_f64().unwrap();
    assert!((340.0..375.0).contains(&outage), "{report:#}");
}

#[tokio::test]
async fn fix_that_breaks_another_check_is_withheld() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    // A second pod would survive the drain, but would use the quota that a rollout needs for its surge pod.
    let quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}, spec: {hard: {pods: '2'}}}";
    std::fs::write(dir.path().join("web.yaml"), format!("{BARE}---\n{quota}")).unwrap();
    std::fs::write(dir.path().join("squall.yaml"), "apps: {web: {singleton: false}}").unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let output = ctl.run("test web.yaml --only rollout,drain -o json --fixed fixed.yaml").await.unwrap();
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let findings = report["findings"].as_array().unwrap();
    let finding = findings.iter().find(|finding| finding["rule"] == "replicas").unwrap();
    let decision = finding["decision"]["text"].as_str().unwrap_or_default();
    assert!(finding["fix"].is_null() && decision.contains("rollout: the rollout is stuck"), "{report:#}");
    let fixed = std::fs::read_to_string(dir.path().join("fixed.yaml")).unwrap();
    assert!(fixed.contains("replicas: 1") && fixed.contains("preStop"), "{fixed}");
}

/// A workload that follows all recommendations. The first `@` is a placeholder for pod fields. The second `@` is a
/// placeholder for container fields.
const WORKING: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: kube-system}
spec:
  replicas: 2
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      @
      containers:
      - {name: app, lifecycle: {preStop: {sleep: {seconds: 20}}}, readinessProbe: {tcpSocket: {port: 10254}, periodSeconds: 1}, @}
---
{apiVersion: v1, kind: Service, metadata: {name: NAME, namespace: kube-system},
 spec: {type: LoadBalancer, selector: {app: NAME}, ports: [{port: 80, targetPort: 3000}]}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: NAME, namespace: kube-system},
 spec: {maxUnavailable: 1, selector: {matchLabels: {app: NAME}}}}
---
";

/// Returns one workload per case. A case is a name, extra pod fields and extra container fields.
fn workloads(cases: &[[&str; 3]]) -> String {
    let workload = |[name, pod, container]: &[&str; 3]| {
        WORKING.replace("NAME", name).replacen('@', pod, 1).replacen('@', container, 1)
    };
    cases.iter().map(workload).collect()
}

#[tokio::test]
async fn working_manifests_have_no_false_positives() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let text = workloads(&[
        [
            "cluster",
            "nodeSelector: {kubernetes.io/arch: arm64}",
            "image: nginx, resources: {limits: {nvidia.com/gpu: 1}}",
        ],
        [
            "copied",
            "initContainers: [{name: copy, image: busybox, command: [cp, /bin/a, /shared/a]}]",
            "image: '${IMAGE}', command: [/shared/a]",
        ],
        [
            "gated",
            "readinessGates: [{conditionType: example.com/lb}]",
            "image: a, livenessProbe: {exec: {command: [cat, /tmp/ok]}}",
        ],
        ["shared", "volumes: [{name: a, persistentVolumeClaim: {claimName: efs}}]", "image: alpine, args: [./serve]"],
    ]);
    std::fs::write(dir.path().join("k8s.yaml"), text).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test k8s.yaml --only rollout,drain").await.unwrap();
    assert!(output.code == 0 && output.stdout.contains("4 workloads tested in 8 checks"), "{output:?}");
}

#[tokio::test]
async fn workload_that_cannot_start_is_diagnosed_and_others_are_tested() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let text = workloads(&[
        ["exits", "", "image: busybox, command: [sh, -c, 'exit 3']"],
        ["huge", "", "image: a, resources: {requests: {cpu: 500}}"],
        ["keyless", "", "image: a, env: [{name: A, valueFrom: {configMapKeyRef: {name: settings, key: colour}}}]"],
        ["works", "", "image: a"],
    ]);
    let settings =
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: kube-system}, data: {color: red}}";
    std::fs::write(dir.path().join("k8s.yaml"), text + settings).unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test k8s.yaml --only rollout -o json").await.unwrap();
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let mut findings = report["findings"].as_array().unwrap().clone();
    findings.retain(|finding| finding["severity"] != "note");
    assert_eq!((output.code, findings.len()), (1, 3), "{report:#}");
    for (finding, detail) in findings.iter().zip(["code 3", "Insufficient cpu", "colour"]) {
        assert!(finding["rule"] == "never-works" && finding["details"].to_string().contains(detail), "{finding:#}");
    }
    assert!(report["apps"][3]["rows"][0]["requests"].as_u64() > Some(0), "{report:#}");
}

#[tokio::test]
async fn broken_call_has_a_timeline_a_replay_and_a_scenario() {
    let _serial = SERIAL.lock().await;
    let app = |name: &str, url: &str| {
        let text = "---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: NAME}, spec: {selector: {matchLabels: {app: NAME}}, template: {
  metadata: {labels: {app: NAME}}, spec: {containers: [{name: app, image: shop/NAME:1, env: [{name: API_URL, value: '@'}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: NAME}, spec: {selector: {app: NAME}, ports: [{port: 80}]}}
";
        text.replace("NAME", name).replace('@', url)
    };
    let dir = tempfile::tempdir().unwrap();
    for (file, url) in [("old.yaml", "http://cart:80"), ("new.yaml", "http://cart:81"), ("good.yaml", "http://cart")] {
        let text = [app("web", "http://checkout"), app("checkout", url), app("cart", "")].concat();
        std::fs::write(dir.path().join(file), text).unwrap();
    }
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let output = ctl.run("test new.yaml --from old.yaml --only application --report out.html").await.unwrap();
    assert_eq!(output.code, 1, "{output:?}");
    let page = std::fs::read_to_string(dir.path().join("out.html")).unwrap();
    let run = page.split_once("href=\"#run-").unwrap().1.split('"').next().unwrap();
    assert!(page.contains(&format!("id=\"run-{run}\"")), "{page}");
    let (journal, _) = output.stderr.split_once(" ui ").unwrap().1.split_once(" --revision ").unwrap();
    assert!(std::fs::read_dir(journal).unwrap().count() > 0, "{output:?}");
    for (version, code) in [("new", 1), ("good", 0)] {
        let export = format!("test {version}.yaml --from old.yaml --only application --export {version}");
        let printed = ctl.succeed(&export).await.unwrap().stdout;
        let output = ctl.run(printed.trim().split_once(' ').unwrap().1).await.unwrap();
        assert_eq!((output.code, output.stdout.contains("cannot reach cart:81")), (code, code == 1), "{output:?}");
    }
}

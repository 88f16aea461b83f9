//! Tests a controller-runtime operator (`squall/tests/clients/go`) that has only the RBAC rights of its manifest. One test crashes the
//! Raft leader, and the other runs the operator under `squall explore`.
//!
//! If Go is not installed, the tests are skipped locally and fail in CI.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use kube::config::Kubeconfig;
use serde_json::Value;
use squall_tests::{Ctl, Lab, Rest, require_namespaces, require_some, wait_for};

const SITES: &str = "/apis/go.example.com/v1/namespaces/default/websites";
const DEPLOYMENT: &str = "/apis/apps/v1/namespaces/default/deployments/shop";
const WEBHOOK: &str = "
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: websites}
webhooks:
- name: default.go.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {name: webhook-service, namespace: system, path: /default}}
  rules: [{apiGroups: [go.example.com], apiVersions: [v1], operations: [CREATE], resources: [websites]}]
";

/// The path of the operator binary, or `None` if Go is not installed.
static OPERATOR_BINARY: LazyLock<Option<PathBuf>> = LazyLock::new(build_operator);

fn build_operator() -> Option<PathBuf> {
    if Command::new("go").arg("version").stdout(Stdio::null()).status().is_err() {
        return None;
    }
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("go");
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join("go-operator");
    // Disable optimizations, because optimizing the dependencies takes far longer than running the test.
    let build_args = ["build", "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w", "-o"];
    let status = Command::new("go")
        .envs([("CGO_ENABLED", "0"), ("GOGC", "400")])
        .args(build_args)
        .arg(&program)
        .arg("./operator")
        .current_dir(dir)
        .status();
    assert!(status.unwrap().success(), "the operator does not compile");
    Some(program)
}

/// A running operator, with its log.
struct Operator {
    process: tokio::process::Child,
    log: PathBuf,
}

impl Operator {
    /// Starts the operator with its service account token, connected to one apiserver.
    async fn start(program: &Path, lab: &Lab, ctl: &Ctl, apiserver_index: usize) -> Self {
        let dir = lab.cluster.dir().parent().unwrap();
        let text = ctl.succeed("create token go-operator -o kubeconfig").await.unwrap().stdout;
        let mut config = Kubeconfig::from_yaml(&text).unwrap();
        for cluster in config.clusters.iter_mut().filter_map(|named| named.cluster.as_mut()) {
            cluster.server = Some(lab.cluster.apiserver_url(apiserver_index));
        }
        let kubeconfig = dir.join("go.kubeconfig");
        let log = dir.join("go-operator.log");
        std::fs::write(&kubeconfig, serde_json::to_string(&config).unwrap()).unwrap();
        let process = tokio::process::Command::new(program)
            .env("KUBECONFIG", kubeconfig)
            .stderr(std::fs::File::create(&log).unwrap())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        Self { process, log }
    }

    /// Waits until the Deployment has this number of replicas and the Website's status is up to date.
    async fn wait_for_replicas(&self, rest: &Rest, replicas: u64) {
        let reached = wait_for("the operator to reconcile", || async {
            let deployment = rest.send("GET", DEPLOYMENT, "", &Value::Null).await.map_err(|error| error.to_string())?.1;
            let site = rest.send("GET", &format!("{SITES}/shop"), "", &Value::Null).await;
            let site = site.map_err(|error| error.to_string())?.1;
            let is_observed = site["status"]["observedGeneration"] == site["metadata"]["generation"];
            match deployment["spec"]["replicas"] == replicas && is_observed {
                true => Ok(()),
                false => Err(format!("{} {}\n{}", deployment["spec"], site, self.log_tail())),
            }
        });
        reached.await.unwrap();
    }

    fn log_tail(&self) -> String {
        let text = std::fs::read_to_string(&self.log).unwrap_or_default();
        let last: Vec<&str> = text.lines().rev().take(5).collect();
        last.join("\n")
    }
}

#[tokio::test]
async fn go_operator_reconciles_with_own_rbac_across_leader_crash() {
    let Some(program) = require_some("Go", OPERATOR_BINARY.as_ref()) else { return };
    let mut lab = Lab::with_size(3, 2, 0).await.unwrap();
    let leader = lab.raft_leader().await.unwrap();
    let survivor = (leader.index + 1) % 3;
    let ctl = lab.ctl().unwrap();
    let rest = Rest::for_member(&lab, survivor).unwrap();
    let dir = lab.cluster.dir().parent().unwrap();
    let install = Path::new(env!("CARGO_MANIFEST_DIR")).join("go/operator/install.yaml");
    std::fs::copy(install, dir.join("install.yaml")).unwrap();
    ctl.succeed("apply -f install.yaml").await.unwrap();
    ctl.succeed("wait --for=condition=Established crd/websites.go.example.com").await.unwrap();
    let mut operator = Operator::start(program, &lab, &ctl, survivor).await;

    let site = |replicas: u64| {
        serde_json::json!({"apiVersion": "go.example.com/v1", "kind": "Website", "metadata": {"name": "shop"},
            "spec": {"replicas": replicas}})
    };
    let (code, rejected) = rest.send("POST", SITES, "application/json", &site(10)).await.unwrap();
    assert!(code == 422 && rejected["message"].as_str().unwrap().ends_with("at most nine"), "{rejected}");
    assert_eq!(rest.send("POST", SITES, "application/json", &site(2)).await.unwrap().0, 201);
    operator.wait_for_replicas(&rest, 2).await;

    lab.cluster.kill(leader).unwrap();
    let scaled = wait_for("a new leader", || async {
        let patch = serde_json::json!({"spec": {"replicas": 3}});
        match rest.send("PATCH", &format!("{SITES}/shop"), "application/merge-patch+json", &patch).await {
            Ok((200, _)) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    scaled.await.unwrap();
    operator.wait_for_replicas(&rest, 3).await;

    assert_eq!(rest.send("DELETE", &format!("{SITES}/shop"), "application/json", &Value::Null).await.unwrap().0, 200);
    let gone = wait_for("the website and its Deployment to be deleted", || async {
        let site = rest.send("GET", &format!("{SITES}/shop"), "", &Value::Null).await.map(|response| response.0);
        let deployment = rest.send("GET", DEPLOYMENT, "", &Value::Null).await.map(|response| response.0);
        match (site, deployment) {
            (Ok(404), Ok(404)) => Ok(()),
            remaining => Err(format!("{remaining:?}\n{}", operator.log_tail())),
        }
    });
    gone.await.unwrap();
    assert!(operator.process.try_wait().unwrap().is_none(), "the operator exited: {}", operator.log_tail());
}

#[tokio::test]
async fn explore_detects_go_operator_that_drops_errors_or_outlives_its_lease() {
    if !require_namespaces() {
        return;
    }
    let Some(program) = require_some("Go", OPERATOR_BINARY.as_ref()) else { return };
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("explore-go");
    std::fs::create_dir_all(dir.join("config/webhook")).unwrap();
    std::fs::write(dir.join("config/webhook/manifests.yaml"), WEBHOOK).unwrap();
    let install = Path::new(env!("CARGO_MANIFEST_DIR")).join("go/operator/install.yaml");
    std::fs::copy(install, dir.join("install.yaml")).unwrap();
    // The Website is valid only after the webhook has set its replicas.
    let site = "{apiVersion: go.example.com/v1, kind: Website, metadata: {name: shop}, spec: {}}";
    std::fs::write(dir.join("site.yaml"), site).unwrap();
    let ctl = Ctl::in_dir(&dir).unwrap();
    let rules = async |bugs: &[&str]| {
        let mut command = tokio::process::Command::new(ctl.binary());
        command.arg("explore").arg(program).arg("webhook-port=$WEBHOOK_PORT").args(bugs).current_dir(&dir);
        command.args([
            "--service-account=go-operator",
            "-ojson",
            "--idle-timeout=5s",
            "--plan=1 rival",
            "--plan=2 500 PUT websites shop #1",
        ]);
        let output = command.output().await.unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let summarize = |tried: &Value| {
            format!("{} {}", tried["outcome"], tried["text"]).split(':').next().unwrap().replace('"', "")
        };
        assert!(report["tried"].is_array(), "{output:?}");
        let mut all: Vec<String> = report["tried"].as_array().unwrap().iter().map(summarize).collect();
        all.sort();
        all
    };
    let (buggy, fixed) = tokio::join!(rules(&["drops-errors", "outlives-its-lease"]), rules(&[]));
    assert_eq!([buggy, fixed], [["fail lease", "fail same-end"], ["pass ", "pass "]]);
}

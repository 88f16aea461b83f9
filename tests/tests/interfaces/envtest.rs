//! Tests Squall as a replacement for envtest's binaries, started, queried and stopped the way controller-runtime does
//! it.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};
use squall_cluster::{Authority, Subject};
use squall_tests::{Ctl, holds, wait_for};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

/// An emulated envtest suite: its certificates, its processes and a client.
struct Suite {
    folder: TempDir,
    /// The shell that starts the binaries. Killing it orphans them.
    parent: Child,
    kubectl: Ctl,
}

fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

/// Writes certificates as envtest does: one CA for the server and another for the clients.
fn certificates(folder: &Path) {
    let [servers, clients] = ["servers", "clients"].map(|name| {
        let folder = folder.join(name);
        std::fs::create_dir(&folder).unwrap();
        Authority::create(&folder).unwrap()
    });
    let address = ["127.0.0.1".to_owned()];
    let server = Subject { user: "localhost", group: "", addresses: &address, server_name: None };
    servers.issue_to(folder, "apiserver", &server).unwrap();
    for (user, group) in [("admin", "system:masters"), ("eve", "nobody")] {
        clients.issue_to(folder, user, &Subject { user, group, addresses: &[], server_name: None }).unwrap();
    }
}

impl Suite {
    async fn start(extent: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let squall = Ctl::in_folder(folder.path()).unwrap();
        let said = squall.succeed("envtest assets").await.unwrap().stdout;
        let assets = folder.path().canonicalize().unwrap().join("assets");
        assert_eq!(said, format!("export KUBEBUILDER_ASSETS={}\n", assets.display()));

        let files = folder.path().join("certs");
        std::fs::create_dir(&files).unwrap();
        certificates(&files);
        let (store, port) = (free_port(), free_port());
        let line = format!(
            "assets/etcd --listen-client-urls=http://127.0.0.1:{store} --data-dir=etcd --unsafe-no-fsync=true &
             assets/kube-apiserver --bind-address=127.0.0.1 --secure-port={port} --cert-dir=certs \
             --client-ca-file=certs/clients/ca.crt --etcd-servers=http://127.0.0.1:{store} --authorization-mode=RBAC \
             --service-cluster-ip-range=10.0.0.0/24 --what-only-this-suite-has=true &
             wait"
        );
        let mut shell = Command::new("sh");
        shell.args(["-c", &line]).current_dir(folder.path()).env("SQUALL_ENVTEST", extent).kill_on_drop(true);
        let parent = shell.stdin(Stdio::null()).spawn().unwrap();
        for user in ["admin", "eve"] {
            let at = |name: &str| files.join(name).display().to_string();
            let user_files =
                json!({"client-certificate": at(&format!("{user}.crt")), "client-key": at(&format!("{user}.key"))});
            let cluster =
                json!({"server": format!("https://127.0.0.1:{port}"), "certificate-authority": at("servers/ca.crt")});
            let config = json!({
                "clusters": [{"name": "c", "cluster": cluster}],
                "users": [{"name": user, "user": user_files}],
                "contexts": [{"name": "c", "context": {"cluster": "c", "user": user}}],
                "current-context": "c",
            });
            std::fs::write(folder.path().join(user), config.to_string()).unwrap();
        }
        let kubectl = squall.with_variable("KUBECONFIG", &folder.path().join("admin").display().to_string());
        let suite = Self { folder, parent, kubectl };
        let words = "get namespace default -o name --request-timeout 1s";
        let look = || async {
            let found = suite.kubectl.run(words).await.unwrap();
            holds(found.code == 0, found)
        };
        wait_for("the namespace default", look).await.unwrap();
        assert!(well(store).await.contains(r#"{"health":"true"}"#));
        suite
    }

    async fn succeed(&self, words: &str) -> String {
        self.kubectl.succeed(words).await.unwrap().stdout
    }

    async fn until_gone(&self, words: &str) {
        let look = || async {
            let found = self.kubectl.run(words).await.unwrap();
            holds(found.stderr.contains("not found"), found)
        };
        wait_for("the object to be deleted", look).await.unwrap();
    }
}

async fn well(port: u16) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    stream.write_all(b"GET /health HTTP/1.1\r\nhost: etcd\r\nconnection: close\r\n\r\n").await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

#[tokio::test]
async fn a_suite_has_the_api_and_nothing_that_acts() {
    let mut suite = Suite::start("").await;
    assert!(suite.succeed("get service kubernetes -o jsonpath={.spec.clusterIP}").await.starts_with("10.0.0."));
    suite.succeed("create namespace mine").await;
    suite.succeed("create deployment web --image=web -n mine").await;
    suite.succeed("run alone --image=web -n mine").await;
    let all: Value =
        serde_json::from_str(&suite.succeed("get pods,configmaps,serviceaccounts -n mine -o json").await).unwrap();
    let names: Vec<&Value> = all["items"].as_array().unwrap().iter().map(|item| &item["metadata"]["name"]).collect();
    assert_eq!(names, ["alone"], "only the suite creates objects");
    // The suite itself acts as the controllers.
    let status = r#"{"status":{"replicas":1,"readyReplicas":1}}"#;
    suite.succeed(&format!("patch deployment web -n mine --subresource=status --type=merge -p {status}")).await;
    suite.succeed("delete namespace mine --wait=false").await;
    assert_eq!(suite.succeed("get namespace mine -o jsonpath={.status.phase}").await, "Terminating");
    // Another user with a certificate from the suite's CA.
    let eve = suite.folder.path().join("eve").display().to_string();
    let refused = suite.kubectl.run(&format!("get pods --kubeconfig {eve}")).await.unwrap();
    assert!(refused.stderr.contains(r#"User "eve" cannot list resource "pods""#), "{refused:?}");

    // Kill the suite so that it cannot clean up; the cluster must exit by itself.
    suite.parent.kill().await.unwrap();
    let left = suite.folder.path().join("certs/squall");
    wait_for("the cluster to be removed", || async { holds(!left.exists(), &left) }).await.unwrap();
}

#[tokio::test]
async fn a_suite_can_have_its_objects_collected() {
    let suite = Suite::start("gc").await;
    suite.succeed("create configmap owner").await;
    let uid = suite.succeed("get configmap owner -o jsonpath={.metadata.uid}").await;
    let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid});
    let owned =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "owned", "ownerReferences": [owner]}});
    suite.kubectl.run_with("create -f -", &owned.to_string()).await.unwrap();
    suite.succeed("create namespace mine").await;
    suite.succeed("delete configmap owner").await;
    suite.succeed("delete namespace mine --wait=false").await;
    suite.until_gone("get configmap owned").await;
    suite.until_gone("get namespace mine").await;
}

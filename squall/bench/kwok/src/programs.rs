//! The command lines of the Kubernetes control plane components, and the kubectl that drives both clusters.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use anyhow::{Context, ensure};
use tokio::process::Command;

/// The ports that the components listen on.
pub struct Ports {
    pub apiserver: u16,
    etcd: u16,
    etcd_peer: u16,
    controller_manager: u16,
    scheduler: u16,
}

impl Ports {
    /// Finds ports that are currently free.
    pub fn free() -> anyhow::Result<Self> {
        // Keep all listeners open until every port is chosen, so that the ports are distinct.
        let listeners = (0..5).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
        let port = |index: usize| anyhow::Ok(listeners[index].local_addr()?.port());
        Ok(Self {
            apiserver: port(0)?,
            etcd: port(1)?,
            etcd_peer: port(2)?,
            controller_manager: port(3)?,
            scheduler: port(4)?,
        })
    }
}

/// Returns the commands for etcd and the apiserver. All commands must run in the certificate directory.
pub fn storage_commands(bin_dir: &Path, ports: &Ports) -> [Command; 2] {
    let etcd_url = format!("http://127.0.0.1:{}", ports.etcd);
    let peer_url = format!("http://127.0.0.1:{}", ports.etcd_peer);
    let mut etcd = Command::new(bin_dir.join("etcd"));
    etcd.args(["--data-dir=etcd", "--quota-backend-bytes=8000000000"])
        .args(["--listen-client-urls", &etcd_url, "--advertise-client-urls", &etcd_url])
        .args(["--listen-peer-urls", &peer_url, "--initial-advertise-peer-urls", &peer_url])
        .args(["--initial-cluster", &format!("default={peer_url}")]);
    let mut apiserver = Command::new(bin_dir.join("kube-apiserver"));
    apiserver
        .args(["--etcd-servers", &etcd_url, "--bind-address=127.0.0.1"])
        .args(["--secure-port", &ports.apiserver.to_string()])
        .args(["--cert-dir=apiserver", "--client-ca-file=ca.crt"])
        .args(["--tls-cert-file=apiserver.crt", "--tls-private-key-file=apiserver.key"])
        .args(["--service-account-issuer=https://kubernetes.default.svc", "--service-cluster-ip-range=10.0.0.0/16"])
        .args(["--service-account-key-file=tokens.crt", "--service-account-signing-key-file=tokens.key"])
        .args(["--authorization-mode=Node,RBAC"])
        // Raise the request limits so that they are not the bottleneck.
        .args(["--max-requests-inflight=4000", "--max-mutating-requests-inflight=2000"]);
    [etcd, apiserver]
}

/// Returns the commands for the API clients: the controller manager, the scheduler and KWOK.
pub fn client_commands(bin_dir: &Path, ports: &Ports) -> [Command; 3] {
    let client = |name: &str, port: u16| {
        let mut command = Command::new(bin_dir.join(name));
        command
            .args(["--kubeconfig=kubeconfig", "--authentication-skip-lookup", "--bind-address=127.0.0.1"])
            .args(["--secure-port", &port.to_string(), "--cert-dir", name])
            .args(["--kube-api-qps=1000", "--kube-api-burst=2000"]);
        command
    };
    let mut controller_manager = client("kube-controller-manager", ports.controller_manager);
    controller_manager
        .args(["--service-account-private-key-file=tokens.key", "--root-ca-file=ca.crt"])
        .args(["--concurrent-deployment-syncs=20", "--concurrent-replicaset-syncs=20"]);
    let scheduler = client("kube-scheduler", ports.scheduler);
    let mut kwok = Command::new(bin_dir.join("kwok"));
    kwok.args(["--kubeconfig=kubeconfig", "--manage-all-nodes=true", "--node-ip=127.0.0.1"])
        // Without node leases, KWOK's nodes become unready every minute, and their pods never become ready again.
        .args(["--node-lease-duration-seconds=40", "--config"])
        .arg(bin_dir.join("kwok-stages.yaml"));
    [controller_manager, scheduler, kwok]
}

/// A kubectl for one cluster.
pub struct Kubectl {
    binary: PathBuf,
    kubeconfig: PathBuf,
}

impl Kubectl {
    /// Creates a runner for `binary` that uses `kubeconfig`.
    pub fn new(binary: &Path, kubeconfig: &Path) -> Self {
        Self { binary: binary.to_owned(), kubeconfig: kubeconfig.to_owned() }
    }

    /// Runs a command. On failure, the error includes kubectl's stderr.
    pub async fn run(&self, command: &[&str]) -> anyhow::Result<()> {
        let output = self.output(command).await?;
        let message = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "kubectl {}: {}", command.join(" "), message.trim());
        Ok(())
    }

    /// Runs a command and returns whether it succeeded.
    pub async fn succeeds(&self, command: &[&str]) -> anyhow::Result<bool> {
        Ok(self.output(command).await?.status.success())
    }

    async fn output(&self, command: &[&str]) -> anyhow::Result<Output> {
        let mut kubectl = Command::new(&self.binary);
        kubectl.arg("--kubeconfig").arg(&self.kubeconfig).args(command).stdin(Stdio::null()).kill_on_drop(true);
        kubectl.output().await.with_context(|| format!("starting {}", self.binary.display()))
    }
}

//! A Kubernetes control plane on loopback, with nodes simulated by KWOK.

use std::fs::{self, File};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::{Value, json};
use squall_client::{ClusterEntry, Kubeconfig};
use squall_cluster::{Authority, Subject};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::processes::Processes;
use crate::programs::Kubectl;
use crate::programs::{self, Ports};

/// The maximum number of attempts of a command. With [`RETRY_INTERVAL`], the attempts take about two minutes.
const MAX_ATTEMPTS: usize = 600;
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// A running control plane. Its processes are killed on drop.
pub struct Kubernetes {
    /// A kubectl configured for this cluster.
    pub kubectl: Kubectl,
    children: Vec<Child>,
    dir: TempDir,
}

impl Kubernetes {
    /// Starts the control plane from the binaries in `bin_dir`, and waits until the nodes are ready.
    pub async fn start(bin_dir: &Path, kubectl: &Path, nodes: usize) -> anyhow::Result<Self> {
        let bin_dir = fs::canonicalize(bin_dir).with_context(|| format!("opening {}", bin_dir.display()))?;
        let dir = tempfile::tempdir()?;
        let ports = Ports::free()?;
        write_credentials(dir.path(), ports.apiserver)?;
        let kubectl = Kubectl::new(kubectl, &dir.path().join("kubeconfig"));
        let mut kubernetes = Self { kubectl, children: Vec::new(), dir };
        kubernetes.spawn(programs::storage_commands(&bin_dir, &ports))?;
        kubernetes.retry(&["get", "--raw", "/readyz"]).await?;
        kubernetes.spawn(programs::client_commands(&bin_dir, &ports))?;
        // The controller manager creates the default service account; no pod can be created before that.
        kubernetes.retry(&["get", "serviceaccount", "default"]).await?;
        kubernetes.add_nodes(nodes).await?;
        Ok(kubernetes)
    }

    /// Returns the processes of the control plane.
    pub fn processes(&self) -> Processes {
        Processes::new(self.children.iter().filter_map(|program| i32::try_from(program.id()?).ok()))
    }

    /// Stops the control plane, so that it does not affect the next measurement.
    pub async fn stop(mut self) -> anyhow::Result<()> {
        for program in &mut self.children {
            program.kill().await?;
        }
        Ok(())
    }

    fn spawn(&mut self, commands: impl IntoIterator<Item = Command>) -> anyhow::Result<()> {
        for mut command in commands {
            let program = command.as_std().get_program().to_owned();
            let name = Path::new(&program).file_name().unwrap_or_default().to_string_lossy().into_owned();
            let log = File::create(self.dir.path().join(format!("{name}.log")))?;
            command.current_dir(self.dir.path()).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
            let child = command.kill_on_drop(true).spawn();
            self.children.push(child.with_context(|| format!("starting {}", Path::new(&program).display()))?);
        }
        Ok(())
    }

    /// Repeats a command until it succeeds.
    async fn retry(&mut self, command: &[&str]) -> anyhow::Result<()> {
        for _ in 0..MAX_ATTEMPTS {
            if self.kubectl.succeeds(command).await? {
                return Ok(());
            }
            for program in &mut self.children {
                ensure!(program.try_wait()?.is_none(), "a Kubernetes component exited:\n{}", log_tails(&self.dir));
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        // Run the command once more to return its error.
        self.kubectl.run(command).await
    }

    async fn add_nodes(&mut self, nodes: usize) -> anyhow::Result<()> {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": (0..nodes).map(node).collect::<Vec<_>>()});
        let path = self.dir.path().join("nodes.json");
        fs::write(&path, list.to_string())?;
        self.kubectl.run(&["create", "-f", &path.to_string_lossy()]).await?;
        self.kubectl.run(&["wait", "--for=condition=Ready", "node", "--all", "--timeout=10m"]).await
    }
}

/// Returns a Node with the same pod capacity as Squall's nodes.
fn node(number: usize) -> Value {
    let capacity = json!({"cpu": "32", "memory": "256Gi", "pods": "110"});
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": format!("node-{number}"), "annotations": {"kwok.x-k8s.io/node": "fake"}},
        "status": {"capacity": capacity, "allocatable": capacity},
    })
}

/// Writes the certificates and an administrator's kubeconfig.
fn write_credentials(dir: &Path, port: u16) -> anyhow::Result<()> {
    let authority = Authority::create(dir)?;
    let addresses = ["127.0.0.1".to_owned()];
    let server = Subject { user: "kube-apiserver", group: "kubernetes", addresses: &addresses, server_name: None };
    authority.issue_to(dir, "apiserver", &server)?;
    let admin = Subject { user: "admin", group: "system:masters", addresses: &[], server_name: None };
    // The key of this certificate signs service account tokens.
    authority.issue_to(dir, "tokens", &admin)?;
    let (certificate, key) = authority.issue(&admin)?;
    let entry = ClusterEntry {
        name: "kubernetes".to_owned(),
        endpoints: vec![format!("https://127.0.0.1:{port}")],
        ca: authority.certificate().into(),
        certificate: certificate.into(),
        key: key.into(),
        token: String::new(),
        user: "admin".to_owned(),
        namespace: "default".to_owned(),
    };
    fs::write(dir.join("kubeconfig"), Kubeconfig::of(&entry).to_text())?;
    Ok(())
}

/// Returns the last lines of each component's log.
fn log_tails(dir: &TempDir) -> String {
    let logs = fs::read_dir(dir.path()).into_iter().flatten().flatten().map(|entry| entry.path());
    let logs = logs.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
    let tails = logs.map(|path| {
        let text = fs::read_to_string(&path).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        format!("{name}:\n{}", lines[lines.len().saturating_sub(3)..].join("\n"))
    });
    tails.collect::<Vec<_>>().join("\n")
}

//! Opens connections from a node to pods, and records which pod lost a request and why. The records contain each
//! Service connection that a pod did not respond to, and the output of real programs.

use std::fs::{File, OpenOptions};
use std::io;
use std::io::Write;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context;
use serde_json::{Value, json};
use squall_proto::squall::cri::v1 as cri;
use squall_server::Gateway;
use tokio::net::TcpStream;

use crate::node_link::NodeLink;

/// The maximum number of lines per file. A Service without pods loses thousands of connections per second.
const MAX_LINES: usize = 100_000;
/// The maximum number of bytes recorded per line of program output.
const MAX_LINE_BYTES: usize = 500;
/// The name of the file with program output, in the same directory as the file of lost connections.
const PROGRAM_LOG_FILE: &str = "programs.jsonl";

/// The logs of lost connections and of program output, if enabled.
#[derive(Debug, Clone, Default)]
pub struct LossLog(Option<Arc<[JsonLines; 2]>>);

#[derive(Debug)]
struct JsonLines {
    file: File,
    written: AtomicUsize,
}

impl LossLog {
    /// Opens the files, which the runtimes of several nodes may share.
    pub fn open(path: Option<&Path>) -> anyhow::Result<Self> {
        let Some(path) = path else { return Ok(Self::default()) };
        Ok(Self(Some(Arc::new([JsonLines::open(path)?, JsonLines::open(&path.with_file_name(PROGRAM_LOG_FILE))?]))))
    }

    /// Records that a pod did not respond to a client.
    pub fn record_connection(&self, client: SocketAddr, pod: SocketAddr) {
        if let Some([connections, _]) = self.0.as_deref() {
            connections.add(|at| json!({"at": at, "client": client, "pod": pod}));
        }
    }

    /// Records a line of output from, or about, a container's program.
    pub fn record_output(&self, container: &cri::Container, line: &str) {
        if let Some([_, programs]) = self.0.as_deref() {
            let cri::Container { pod_name, pod_ip, name, .. } = container;
            let text = line.get(..line.floor_char_boundary(MAX_LINE_BYTES));
            programs.add(|at| json!({"at": at, "pod": pod_name, "address": pod_ip, "container": name, "text": text}));
        }
    }
}

impl JsonLines {
    fn open(path: &Path) -> anyhow::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path);
        Ok(Self { file: file.with_context(|| format!("opening {}", path.display()))?, written: AtomicUsize::new(0) })
    }

    /// Appends a record. `line` receives the current time in microseconds since the Unix epoch.
    fn add(&self, line: impl FnOnce(u64) -> Value) {
        if self.written.fetch_add(1, Ordering::Relaxed) >= MAX_LINES {
            return;
        }
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
        let line = format!("{}\n", line(u64::try_from(at).unwrap_or(u64::MAX)));
        // Write each line with one call, so lines from several processes do not interleave.
        if let Err(error) = (&self.file).write_all(line.as_bytes()) {
            tracing::warn!(%error, "could not write to the loss log");
        }
    }
}

/// Returns the link of the node that owns an address, if that node can be partitioned individually.
pub type LinkLookup = Arc<dyn Fn(IpAddr) -> Option<NodeLink> + Send + Sync>;

/// Connects to pods.
#[derive(Clone)]
pub struct Dialer {
    /// The gateway to other nodes.
    pub gateway: Gateway,
    /// The links of the nodes in this process.
    pub links: LinkLookup,
    /// Records the Service connections that no pod responded to.
    pub losses: LossLog,
}

impl Dialer {
    /// Connects to a pod, waiting first until the link to its node is up.
    pub async fn connect(&self, pod: SocketAddr) -> io::Result<TcpStream> {
        if let Some(link) = (self.links)(pod.ip()) {
            link.wait_until_up().await;
        }
        self.gateway.dial(pod).await
    }
}

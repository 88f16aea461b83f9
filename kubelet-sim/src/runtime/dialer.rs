//! Connections from a node to pods, and notes for whoever asks which pod lost a request, and why: each connection to a service
//! that its pod did not answer, and what real programs write.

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
use squall_process::Gateway;
use squall_proto::squall::cri::v1 as cri;
use tokio::net::TcpStream;

use crate::line::Line;

/// So many lines are written to each file. A service whose pods are all gone loses thousands of connections a second.
const MOST: usize = 100_000;
/// So many bytes of a program's line are noted.
const LONGEST: usize = 500;
/// The file with these lines, beside that of the connections.
const PROGRAMS: &str = "programs.jsonl";

/// The files of lost connections and of the lines of programs, if there are such.
#[derive(Debug, Clone, Default)]
pub struct Losses(Option<Arc<[Notes; 2]>>);

#[derive(Debug)]
struct Notes {
    file: File,
    written: AtomicUsize,
}

impl Losses {
    /// Opens the files, which the runtimes of several nodes may share.
    pub fn open(path: Option<&Path>) -> anyhow::Result<Self> {
        let Some(path) = path else { return Ok(Self::default()) };
        Ok(Self(Some(Arc::new([Notes::open(path)?, Notes::open(&path.with_file_name(PROGRAMS))?]))))
    }

    /// Notes that a pod did not answer a client.
    pub fn note(&self, client: SocketAddr, pod: SocketAddr) {
        if let Some([connections, _]) = self.0.as_deref() {
            connections.add(|at| json!({"at": at, "client": client, "pod": pod}));
        }
    }

    /// Notes a line about the program of a container.
    pub fn quote(&self, container: &cri::Container, line: &str) {
        if let Some([_, programs]) = self.0.as_deref() {
            let cri::Container { pod_name, pod_ip, name, .. } = container;
            let text = line.get(..line.floor_char_boundary(LONGEST));
            programs.add(|at| json!({"at": at, "pod": pod_name, "address": pod_ip, "container": name, "text": text}));
        }
    }
}

impl Notes {
    fn open(path: &Path) -> anyhow::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path);
        Ok(Self { file: file.with_context(|| format!("opening {}", path.display()))?, written: AtomicUsize::new(0) })
    }

    /// Adds the line that a function makes of the present time, in microseconds since 1970.
    fn add(&self, line: impl FnOnce(u64) -> Value) {
        if self.written.fetch_add(1, Ordering::Relaxed) >= MOST {
            return;
        }
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
        let line = format!("{}\n", line(u64::try_from(at).unwrap_or(u64::MAX)));
        // One write for each line, so that those of several processes do not mix.
        if let Err(error) = (&self.file).write_all(line.as_bytes()) {
            tracing::warn!(%error, "a note for the lab is lost");
        }
    }
}

/// Returns the line to the node that has an address, if it can be cut for that node alone.
pub type Lines = Arc<dyn Fn(IpAddr) -> Option<Line> + Send + Sync>;

/// Connects to pods.
#[derive(Clone)]
pub struct Dialer {
    /// The gateway on the way to other nodes.
    pub gateway: Gateway,
    /// The lines to nodes of this process.
    pub lines: Lines,
    /// Notes the connections to services that no pod has answered.
    pub losses: Losses,
}

impl Dialer {
    /// Connects to a pod, as soon as the line to its node carries.
    pub async fn connect(&self, pod: SocketAddr) -> io::Result<TcpStream> {
        if let Some(line) = (self.lines)(pod.ip()) {
            line.open().await;
        }
        self.gateway.dial(pod).await
    }
}

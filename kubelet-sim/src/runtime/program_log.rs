//! The output of all real programs of a cluster, which outlasts their pods and can explain a lost request.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::Context;
use serde_json::json;
use squall_platform::time;
use squall_proto::squall::cri::v1 as cri;

/// The maximum number of lines that one process writes.
const MAX_LINES: usize = 100_000;
/// The maximum number of bytes recorded per line of program output.
const MAX_LINE_BYTES: usize = 500;

/// The file and the number of lines written, if the log is enabled.
#[derive(Debug, Clone, Default)]
pub struct ProgramLog(Option<Arc<(File, AtomicUsize)>>);

impl ProgramLog {
    /// Opens the file, which the runtimes of several nodes may share.
    pub fn open(path: Option<&Path>) -> anyhow::Result<Self> {
        let Some(path) = path else { return Ok(Self::default()) };
        let file = OpenOptions::new().create(true).append(true).open(path);
        Ok(Self(Some(Arc::new((file.with_context(|| format!("opening {}", path.display()))?, AtomicUsize::new(0))))))
    }

    /// Records a line that a container's program printed, or a note about the program such as its exit code.
    pub fn record(&self, container: &cri::Container, line: &str) {
        let Some((file, written)) = self.0.as_deref() else { return };
        if written.fetch_add(1, Ordering::Relaxed) >= MAX_LINES {
            return;
        }
        let cri::Container { pod_name, pod_ip, name, .. } = container;
        let (at, text) = (time::now().as_microsecond(), line.get(..line.floor_char_boundary(MAX_LINE_BYTES)));
        let record = json!({"at": at, "pod": pod_name, "address": pod_ip, "container": name, "text": text});
        // Write each line with one call, so lines from several processes do not interleave.
        if let Err(error) = (&*file).write_all(format!("{record}\n").as_bytes()) {
            tracing::warn!(%error, "could not write to the log of programs");
        }
    }
}

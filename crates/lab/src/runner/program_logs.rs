//! Reads the file in which nodes record the output of real programs. It shows what the pod that failed a request has logged.

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::LOSSES;
use squall_platform::time::system_time;
use squall_referee::evidence::FailedRequest;

/// A failed request is shown with this many of its pod's last log lines. They include lines written up to
/// [`LOG_WINDOW_AFTER_FAILURE`] after the failure.
const LOG_LINES_PER_FAILURE: usize = 4;
const LOG_WINDOW_AFTER_FAILURE: Duration = Duration::from_millis(50);

/// The log of a container that runs a real program instead of a simulated image. It includes the signals that the
/// program received, and its exits.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProgramLog {
    /// The name of the pod.
    pub pod: String,
    /// The name of the container.
    pub container: String,
    /// The pod's IP address.
    pub address: IpAddr,
    /// The lines, oldest first.
    pub lines: Vec<ProgramLine>,
}

/// One log line of a real program.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ProgramLine {
    /// When the line was written, relative to the start of the recording.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The text of the line.
    pub text: String,
}

/// A log line as recorded by a node.
#[derive(Deserialize)]
struct RecordedLine {
    at: u64,
    pod: String,
    container: String,
    address: IpAddr,
    text: String,
}

impl ProgramLog {
    /// Reads the program logs of a cluster, ordered by their first lines. `elapsed` is the time since the recording
    /// started.
    pub(super) fn read(cluster: &Path, elapsed: Duration) -> Vec<Self> {
        let start = system_time().duration_since(UNIX_EPOCH).unwrap_or_default().saturating_sub(elapsed);
        let path = cluster.join(LOSSES);
        let mut logs = Vec::new();
        let mut indexes = HashMap::new();
        for RecordedLine { at, pod, container, address, text } in records(&path) {
            let index = *indexes.entry((address, pod.clone(), container.clone())).or_insert_with(|| {
                logs.push(Self { pod, container, address, lines: Vec::new() });
                logs.len() - 1
            });
            logs[index].lines.push(ProgramLine { at: Duration::from_micros(at).saturating_sub(start), text });
        }
        logs
    }

    /// Returns the last log lines of the pod that failed a request, up to just after the failure.
    #[must_use]
    pub fn lines_before(logs: &[Self], failure: &FailedRequest) -> Vec<String> {
        let end = failure.at + failure.duration + LOG_WINDOW_AFTER_FAILURE;
        let mut lines = Vec::new();
        let pod_logs = logs.iter().filter(|log| Some(log.address) == failure.pod_ip);
        for log in pod_logs {
            let mut written: Vec<_> = log.lines.iter().take_while(|line| line.at <= end).collect();
            // If the pod had not logged anything by then, it probably started too late. Show its first line, which has
            // the start time.
            written.extend(log.lines.first().filter(|_| written.is_empty()));
            let last = written.iter().skip(written.len().saturating_sub(LOG_LINES_PER_FAILURE));
            lines.extend(last.map(|line| format!("{:.2} s {}: {}", line.at.as_secs_f64(), log.pod, line.text)));
        }
        lines
    }
}

/// Reads one JSON record from each line of a file. The last line may be truncated if a node was killed.
fn records(path: &Path) -> impl Iterator<Item = RecordedLine> {
    let lines = File::open(path).into_iter().flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    lines.filter_map(|line| serde_json::from_slice(&line).ok())
}

//! Which pod lost a request, and what its program wrote, as the nodes have noted it.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use squall_checkers::traffic::Request;
use squall_cluster::LOSSES;
use squall_referee::evidence::FailedRequest;

/// So many lines of a program stand beside a request that it has lost, the last of them from so long afterwards.
const QUOTED: usize = 4;
const AFTERWARDS: Duration = Duration::from_millis(50);

/// A connection that a pod did not answer, as a node notes it.
#[derive(Deserialize)]
struct Note {
    /// Microseconds since 1970.
    at: u64,
    client: SocketAddr,
    pod: SocketAddr,
}

/// The connections that pods did not answer, by the client's address. A client may have the same one again.
#[derive(Default)]
pub struct Losses {
    by_client: HashMap<SocketAddr, Vec<(u64, IpAddr)>>,
    /// The same moment on both clocks.
    now: Option<(Instant, SystemTime)>,
}

impl Losses {
    /// Reads the notes of a cluster; none if there is no file.
    pub fn read(path: &Path) -> Self {
        let text = std::fs::read_to_string(path).unwrap_or_default();
        let mut by_client: HashMap<SocketAddr, Vec<(u64, IpAddr)>> = HashMap::new();
        // The last line of a node that was killed may be cut off.
        for note in text.lines().filter_map(|line| serde_json::from_str::<Note>(line).ok()) {
            by_client.entry(note.client).or_default().push((note.at, note.pod.ip()));
        }
        Self { by_client, now: Some((Instant::now(), SystemTime::now())) }
    }

    /// Returns the address of the pod that did not answer a request. Without a node between them, it is the one that the client
    /// was connected to.
    pub fn pod(&self, request: &Request) -> Option<IpAddr> {
        let (client, to) = request.connection?;
        let Some(notes) = self.by_client.get(&client) else { return Some(to.ip()) };
        let (instant, time) = self.now?;
        let ended = time.checked_sub(instant.saturating_duration_since(request.at + request.took))?;
        let ended = u64::try_from(ended.duration_since(UNIX_EPOCH).ok()?.as_micros()).ok()?;
        notes.iter().min_by_key(|(at, _)| at.abs_diff(ended)).map(|(_, pod)| *pod)
    }
}

/// The lines of a real program in a pod, with its signals and its ends.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ProgramLog {
    /// The name of the pod.
    pub pod: String,
    /// The name of the container.
    pub container: String,
    /// The address of the pod.
    pub address: IpAddr,
    /// The lines, oldest first.
    pub lines: Vec<ProgramLine>,
}

/// A line of a real program.
#[derive(Debug, Clone, Serialize)]
pub struct ProgramLine {
    /// When it was written, since the start of the recording.
    #[serde(with = "squall_api::duration")]
    pub at: Duration,
    /// Its text.
    pub text: String,
}

/// Such a line, as a node notes it.
#[derive(Deserialize)]
struct Quote {
    at: u64,
    pod: String,
    container: String,
    address: IpAddr,
    text: String,
}

impl ProgramLog {
    /// Reads the logs of a cluster whose recording has lasted so long, in the order of their first lines.
    pub(super) fn read(cluster: &Path, played: Duration) -> Vec<Self> {
        let start = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().saturating_sub(played);
        let text = std::fs::read_to_string(cluster.join(LOSSES).with_file_name("programs.jsonl")).unwrap_or_default();
        let (mut logs, mut places) = (Vec::new(), HashMap::new());
        for Quote { at, pod, container, address, text } in
            text.lines().filter_map(|line| serde_json::from_str(line).ok())
        {
            let place = *places.entry((address, pod.clone(), container.clone())).or_insert_with(|| {
                logs.push(Self { pod, container, address, lines: Vec::new() });
                logs.len() - 1
            });
            logs[place].lines.push(ProgramLine { at: Duration::from_micros(at).saturating_sub(start), text });
        }
        logs
    }

    /// Returns the last lines of the programs in the pod that lost a request, until just after that.
    #[must_use]
    pub fn until(logs: &[Self], failure: &FailedRequest) -> Vec<String> {
        let (end, mut lines) = (failure.at + failure.took + AFTERWARDS, Vec::new());
        let of_pod = logs.iter().filter(|log| Some(log.address) == failure.pod_ip);
        for log in of_pod {
            let mut written: Vec<_> = log.lines.iter().take_while(|line| line.at <= end).collect();
            // A pod that listens late has written nothing yet.
            written.extend(log.lines.first().filter(|_| written.is_empty()));
            let last = written.iter().skip(written.len().saturating_sub(QUOTED));
            lines.extend(last.map(|line| format!("{:.2} s {}: {}", line.at.as_secs_f64(), log.pod, line.text)));
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_found_by_its_client_and_its_time() {
        let client: SocketAddr = "127.0.0.1:4000".parse().unwrap();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let at = |ago: u64| (now - Duration::from_secs(ago)).as_micros();
        let note =
            |ago, pod: &str| format!("{{\"at\": {}, \"client\": \"{client}\", \"pod\": \"{pod}:80\"}}\n", at(ago));
        let path = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(path.path(), note(100, "127.1.0.1") + &note(20, "127.1.0.2") + "{\"at\": 1").unwrap();
        let losses = Losses::read(path.path());
        let request = |client: SocketAddr, ago| Request {
            at: Instant::now().checked_sub(Duration::from_secs(ago)).unwrap(),
            took: Duration::from_millis(5),
            answer: Err("reset".to_owned()),
            connection: Some((client, "127.90.0.1:80".parse().unwrap())),
        };
        let pod = |request| losses.pod(&request).map(|pod| pod.to_string()).unwrap();
        assert_eq!([pod(request(client, 99)), pod(request(client, 19))], ["127.1.0.1", "127.1.0.2"]);
        assert_eq!(pod(request("127.0.0.1:4001".parse().unwrap(), 19)), "127.90.0.1");
        assert_eq!(losses.pod(&Request { connection: None, ..request(client, 1) }), None);
    }
}

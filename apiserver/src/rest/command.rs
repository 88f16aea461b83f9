//! `exec` and `attach`: carries the input and output of a command in a container.

use std::pin::pin;
use std::time::Duration;

use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::{FutureExt, StreamExt};
use serde_json::{Value, json};
use squall_api::Error;
use squall_proto::squall::cri::v1::exec_output::Output as OutputChunk;
use tokio::sync::mpsc;

use super::query::Query;
use crate::handlers::{Command, Handlers, Output};
use crate::request::{ResourceRef, StreamKind, Subresource};
use crate::streams::{InboundEvent, OutboundEvent, QUEUE_CAPACITY, StreamId, Streams, Upgrade};

/// The WebSocket subprotocols. In Kubernetes, v4 adds the status as JSON, and v5 adds closing a stream.
const WEBSOCKET_PROTOCOLS: [&str; 6] = [
    "v5.channel.k8s.io",
    "v4.channel.k8s.io",
    "v4.base64.channel.k8s.io",
    "channel.k8s.io",
    "base64.channel.k8s.io",
    "",
];
const SPDY_PROTOCOLS: [&str; 5] = ["v4.channel.k8s.io", "v3.channel.k8s.io", "v2.channel.k8s.io", "channel.k8s.io", ""];
/// The timeout for a SPDY client to open its streams (Kubernetes: 30 s).
const STREAM_CREATION_TIMEOUT: Duration = Duration::from_secs(30);
/// How long output to a Go client is held back. Up to 1.33, client-go reads messages before it has created its streams, and
/// discards them. A real container takes long enough to start a command that it rarely loses any.
const STREAM_SETUP_DELAY: Duration = Duration::from_millis(50);
/// How long a command may still work on its input after the client has disconnected.
const INPUT_GRACE_PERIOD: Duration = Duration::from_secs(5);

/// The streams that a client requested.
#[derive(Debug, Clone, Copy)]
struct RequestedStreams {
    stdin: bool,
    stdout: bool,
    stderr: bool,
    tty: bool,
    /// Whether the client opens a stream for terminal resize events.
    resize: bool,
    /// Whether a disconnect ends the command's input, as with a pipe. An attached process keeps its input instead.
    is_piped: bool,
}

/// The stream IDs of a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct StreamIds {
    stdin: Option<StreamId>,
    stdout: Option<StreamId>,
    stderr: Option<StreamId>,
    error: Option<StreamId>,
    /// Terminal resize events, which simulated terminals ignore.
    resize: Option<StreamId>,
}

/// Runs a command for a request.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let query = Query::parse(request.uri())?;
    let requested = RequestedStreams::read(&query)?;
    let command = Command {
        container: query.text("container").to_owned(),
        args: match resource.subresource {
            Subresource::Streams(StreamKind::Exec) => command_args(&query)?,
            _ => Vec::new(),
        },
        stdin: requested.stdin,
        tty: requested.tty,
    };
    let is_piped = command.stdin && !command.tty && !command.args.is_empty();
    let (mut parts, _) = request.into_parts();
    let upgrade = Upgrade::negotiate(&mut parts, &WEBSOCKET_PROTOCOLS, &SPDY_PROTOCOLS).await?;
    let (stdin_tx, stdin) = mpsc::channel(QUEUE_CAPACITY);
    let output = handlers.run(&resource, command, stdin).await?;
    let status = if upgrade.protocol().starts_with("v4") || upgrade.protocol().starts_with("v5") {
        status_as_json
    } else {
        status_as_text
    };
    let client_opens_streams = upgrade.has_headers();
    let may_be_client_go = upgrade.protocol().starts_with("v5");
    // Clients of the newest protocols also open a stream for terminal resize events.
    let requested = RequestedStreams {
        resize: requested.tty && ["v3", "v4"].iter().any(|v| upgrade.protocol().starts_with(v)),
        is_piped,
        ..requested
    };
    Ok(upgrade.accept(|streams| async move {
        if client_opens_streams {
            relay_after_open(streams, requested, stdin_tx, output, status).await;
        } else {
            if may_be_client_go {
                tokio::time::sleep(STREAM_SETUP_DELAY).await;
            }
            send_ready_signal(&streams, requested).await;
            relay(streams, requested, requested.channels(), stdin_tx, output, status).await;
        }
    }))
}

fn command_args(query: &Query) -> Result<Vec<String>, Error> {
    let args: Vec<String> = query.all("command").map(str::to_owned).collect();
    if args.is_empty() { Err(Error::bad_request("you must specify a command")) } else { Ok(args) }
}

impl RequestedStreams {
    /// Parses the requested streams. As in Kubernetes, a terminal has no separate stderr.
    fn read(query: &Query) -> Result<Self, Error> {
        let flag = |name| query.flag(name);
        let requested = Self {
            stdin: flag("stdin"),
            stdout: flag("stdout"),
            stderr: flag("stderr"),
            tty: flag("tty"),
            resize: false,
            is_piped: false,
        };
        if !requested.stdin && !requested.stdout && !requested.stderr {
            return Err(Error::bad_request("you must specify at least 1 of stdin, stdout, stderr"));
        }
        Ok(Self { stderr: requested.stderr && !requested.tty, ..requested })
    }

    /// Returns the fixed WebSocket channel numbers that Kubernetes uses.
    fn channels(self) -> StreamIds {
        StreamIds {
            stdin: self.stdin.then_some(0),
            stdout: self.stdout.then_some(1),
            stderr: self.stderr.then_some(2),
            error: Some(3),
            resize: Some(4),
        }
    }

    /// Returns whether the client has opened all requested streams.
    fn all_open(self, ids: &StreamIds) -> bool {
        let opened = |is_requested: bool, id: Option<StreamId>| !is_requested || id.is_some();
        opened(self.stdin, ids.stdin)
            && opened(self.stdout, ids.stdout)
            && opened(self.stderr, ids.stderr)
            && opened(self.resize, ids.resize)
            && ids.error.is_some()
    }
}

/// Sends the empty message with which Kubernetes signals that the connection is established.
async fn send_ready_signal(streams: &Streams, requested: RequestedStreams) {
    let ids = requested.channels();
    if let Some(first) = ids.stdout.or(ids.stderr).or(ids.error) {
        drop(streams.sent.send(OutboundEvent::Data(first, Bytes::new())).await);
    }
}

/// Waits until the client has opened its streams, then relays them.
async fn relay_after_open(
    mut streams: Streams,
    requested: RequestedStreams,
    stdin_tx: mpsc::Sender<Bytes>,
    output: Output,
    status: fn(&Result<i32, Error>) -> String,
) {
    let mut ids = StreamIds::default();
    let opening = async {
        while !requested.all_open(&ids) {
            let InboundEvent::Opened(id, headers) = streams.received.recv().await? else { continue };
            match headers.get("streamtype").map(String::as_str) {
                Some("stdin") => ids.stdin = Some(id),
                Some("stdout") => ids.stdout = Some(id),
                Some("stderr") => ids.stderr = Some(id),
                Some("error") => ids.error = Some(id),
                Some("resize") => ids.resize = Some(id),
                _ => {}
            }
        }
        Some(())
    };
    if let Ok(Some(())) = tokio::time::timeout(STREAM_CREATION_TIMEOUT, opening).await {
        relay(streams, requested, ids, stdin_tx, output, status).await;
    }
}

/// Relays input and output until the command exits or the client disconnects.
async fn relay(
    streams: Streams,
    requested: RequestedStreams,
    ids: StreamIds,
    stdin_tx: mpsc::Sender<Bytes>,
    mut output: Output,
    status: fn(&Result<i32, Error>) -> String,
) {
    let Streams { mut received, sent } = streams;
    let input_task = async {
        let mut stdin_tx = Some(stdin_tx);
        while let Some(event) = received.recv().await {
            match (event, &stdin_tx) {
                (InboundEvent::Data(id, bytes), Some(stdin_tx)) if Some(id) == ids.stdin => {
                    drop(stdin_tx.send(bytes).await);
                }
                (InboundEvent::Ended(id), _) if Some(id) == ids.stdin => stdin_tx = None,
                _ => {}
            }
        }
    };
    let output_task = async {
        let mut result = Err(Error::internal("the command ended without an exit code"));
        while let Some(chunk) = output.next().await {
            let (id, bytes) = match chunk {
                Ok(OutputChunk::Stdout(bytes)) => (ids.stdout, bytes),
                Ok(OutputChunk::Stderr(bytes)) => (ids.stderr.or(ids.stdout), bytes),
                Ok(OutputChunk::ExitCode(code)) => {
                    result = Ok(code);
                    break;
                }
                Err(error) => {
                    result = Err(error);
                    break;
                }
            };
            if let Some(id) = id {
                drop(sent.send(OutboundEvent::Data(id, bytes)).await);
            }
        }
        let text = status(&result);
        if let Some(error) = ids.error.filter(|_| !text.is_empty()) {
            drop(sent.send(OutboundEvent::Data(error, text.into())).await);
        }
        for id in [ids.stdout, ids.stderr, ids.error, ids.stdin, ids.resize].into_iter().flatten() {
            drop(sent.send(OutboundEvent::End(id)).await);
        }
    };
    let (mut input_task, mut output_task) = (pin!(input_task.fuse()), pin!(output_task));
    tokio::select! {
        () = &mut input_task => {}
        () = &mut output_task => return,
        // Detect a disconnect even while the input is blocked because the command does not read it.
        () = sent.closed() => {}
    }
    // Ansible's `k8s_cp`, for example, sends an archive to `tar` and disconnects at once.
    if requested.is_piped {
        tokio::select! {
            () = input_task.then(|()| std::future::pending()) => {}
            () = output_task => {}
            () = tokio::time::sleep(INPUT_GRACE_PERIOD) => {}
        }
    }
}

/// Formats the result of a command as a `Status`, for protocol v4 and later.
fn status_as_json(result: &Result<i32, Error>) -> String {
    let status: Value = match result {
        Ok(0) => json!({"metadata": {}, "status": "Success"}),
        Ok(code) => json!({
            "metadata": {}, "status": "Failure", "reason": "NonZeroExitCode", "message": status_as_text(result),
            "details": {"causes": [{"reason": "ExitCode", "message": code.to_string()}]},
        }),
        Err(error) => json!({
            "metadata": {}, "status": "Failure", "reason": "InternalError", "code": 500, "message": error.to_string(),
        }),
    };
    status.to_string()
}

/// Formats the result of a command for older protocols: empty on success, and otherwise the error message.
fn status_as_text(result: &Result<i32, Error>) -> String {
    match result {
        Ok(0) => String::new(),
        Ok(code) => format!("command terminated with non-zero exit code: exit status {code}"),
        Err(error) => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;

    use super::*;

    fn requested(query: &str) -> Result<RequestedStreams, Error> {
        RequestedStreams::read(&Query::parse(&format!("/?{query}").parse().unwrap()).unwrap())
    }

    #[test]
    fn tty_disables_stderr_stream() {
        let ids = |query: &str| requested(query).map(RequestedStreams::channels).unwrap();
        assert_eq!(ids("stdout=true&stderr=1").stderr, Some(2));
        assert_eq!(ids("stdin=true&stdout=true&stderr=true&tty=true").stderr, None);
        assert!(requested("stdin=false").unwrap_err().to_string().starts_with("you must specify at least 1 of"));
    }

    #[tokio::test]
    async fn output_and_exit_code_reach_opened_streams() {
        let (receiving, received) = mpsc::channel(QUEUE_CAPACITY);
        let (sending, mut sent) = mpsc::channel(QUEUE_CAPACITY);
        let (stdin_tx, mut stdin) = mpsc::channel(QUEUE_CAPACITY);
        for (id, kind) in [(1, "error"), (3, "stdin"), (5, "stdout")] {
            let headers = [("streamtype".to_owned(), kind.to_owned())].into();
            receiving.send(InboundEvent::Opened(id, headers)).await.unwrap();
        }
        receiving.send(InboundEvent::Data(3, Bytes::from_static(b"typed"))).await.unwrap();
        let output = stream::once(async move {
            assert_eq!(stdin.recv().await.unwrap(), &b"typed"[..]);
            Ok(OutputChunk::Stdout(Bytes::from_static(b"written")))
        });
        let output = output.chain(stream::iter([Ok(OutputChunk::ExitCode(3))])).boxed();
        let streams = Streams { received, sent: sending };
        relay_after_open(streams, requested("stdin=1&stdout=1").unwrap(), stdin_tx, output, status_as_json).await;
        assert_eq!(sent.recv().await, Some(OutboundEvent::Data(5, Bytes::from_static(b"written"))));
        let Some(OutboundEvent::Data(1, status)) = sent.recv().await else { panic!("no status") };
        let status: Value = serde_json::from_slice(&status).unwrap();
        assert_eq!(status["details"]["causes"][0]["message"], "3");
        assert_eq!(status["message"], "command terminated with non-zero exit code: exit status 3");
        assert_eq!(sent.recv().await, Some(OutboundEvent::End(5)));
    }
}

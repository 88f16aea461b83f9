//! `exec` and `attach`: carries the input and output of a command in a container.

use std::time::Duration;

use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use serde_json::{Value, json};
use squall_api::Error;
use squall_proto::squall::cri::v1::exec_output::Output as OutputChunk;
use tokio::sync::mpsc;

use super::query::Query;
use crate::handlers::{Command, Handlers, Output};
use crate::request::{Inlet, ResourceRef, Subresource};
use crate::streams::{Received, Sent, StreamId, Streams, Upgrade, WAITING};

/// The WebSocket subprotocols. In Kubernetes, v4 adds the status as JSON, and v5 adds closing a stream.
const WEB: [&str; 6] = [
    "v5.channel.k8s.io",
    "v4.channel.k8s.io",
    "v4.base64.channel.k8s.io",
    "channel.k8s.io",
    "base64.channel.k8s.io",
    "",
];
const SPDY: [&str; 5] = ["v4.channel.k8s.io", "v3.channel.k8s.io", "v2.channel.k8s.io", "channel.k8s.io", ""];
/// The timeout for a SPDY client to open its streams (Kubernetes: 30 s).
const OPENING: Duration = Duration::from_secs(30);

/// The streams that a client requested.
#[derive(Debug, Clone, Copy)]
struct Wanted {
    stdin: bool,
    stdout: bool,
    stderr: bool,
    tty: bool,
    /// Whether the client opens a stream for terminal resize events.
    resize: bool,
}

/// The stream IDs of a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Places {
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
    let wanted = Wanted::read(&query)?;
    let command = Command {
        container: query.text("container").to_owned(),
        words: match resource.subresource {
            Subresource::Streams(Inlet::Command) => words(&query)?,
            _ => Vec::new(),
        },
        stdin: wanted.stdin,
        tty: wanted.tty,
    };
    let (mut parts, _) = request.into_parts();
    let upgrade = Upgrade::choose(&mut parts, &WEB, &SPDY).await?;
    let (typing, stdin) = mpsc::channel(WAITING);
    let output = handlers.run(&resource, command, stdin).await?;
    let status =
        if upgrade.protocol().starts_with("v4") || upgrade.protocol().starts_with("v5") { in_json } else { in_words };
    let opens = upgrade.has_headers();
    // Clients of the newest protocols also open a stream for terminal resize events.
    let wanted =
        Wanted { resize: wanted.tty && ["v3", "v4"].iter().any(|v| upgrade.protocol().starts_with(v)), ..wanted };
    Ok(upgrade.accept(|streams| async move {
        if opens {
            carry_opened(streams, wanted, typing, output, status).await;
        } else {
            greet(&streams, wanted).await;
            carry(streams, wanted.channels(), typing, output, status).await;
        }
    }))
}

fn words(query: &Query) -> Result<Vec<String>, Error> {
    let args: Vec<String> = query.all("command").map(str::to_owned).collect();
    if args.is_empty() { Err(Error::bad_request("you must specify a command")) } else { Ok(args) }
}

impl Wanted {
    /// Parses the requested streams. As in Kubernetes, a terminal has no separate stderr.
    fn read(query: &Query) -> Result<Self, Error> {
        let flag = |name| query.flag(name);
        let wanted = Self {
            stdin: flag("stdin"),
            stdout: flag("stdout"),
            stderr: flag("stderr"),
            tty: flag("tty"),
            resize: false,
        };
        if !wanted.stdin && !wanted.stdout && !wanted.stderr {
            return Err(Error::bad_request("you must specify at least 1 of stdin, stdout, stderr"));
        }
        Ok(Self { stderr: wanted.stderr && !wanted.tty, ..wanted })
    }

    /// Returns the fixed WebSocket channel numbers that Kubernetes uses.
    fn channels(self) -> Places {
        Places {
            stdin: self.stdin.then_some(0),
            stdout: self.stdout.then_some(1),
            stderr: self.stderr.then_some(2),
            error: Some(3),
            resize: Some(4),
        }
    }

    /// Returns whether the client has opened all requested streams.
    fn are_open(self, places: &Places) -> bool {
        let opened = |wanted: bool, place: Option<StreamId>| !wanted || place.is_some();
        opened(self.stdin, places.stdin)
            && opened(self.stdout, places.stdout)
            && opened(self.stderr, places.stderr)
            && opened(self.resize, places.resize)
            && places.error.is_some()
    }
}

/// Sends the empty message with which Kubernetes signals that the connection is established.
async fn greet(streams: &Streams, wanted: Wanted) {
    let places = wanted.channels();
    if let Some(first) = places.stdout.or(places.stderr).or(places.error) {
        drop(streams.sent.send(Sent::Data(first, Bytes::new())).await);
    }
}

/// Waits until the client has opened its streams, then relays them.
async fn carry_opened(
    mut streams: Streams,
    wanted: Wanted,
    typing: mpsc::Sender<Bytes>,
    output: Output,
    status: fn(&Result<i32, Error>) -> String,
) {
    let mut places = Places::default();
    let opening = async {
        while !wanted.are_open(&places) {
            let Received::Opened(id, headers) = streams.received.recv().await? else { continue };
            match headers.get("streamtype").map(String::as_str) {
                Some("stdin") => places.stdin = Some(id),
                Some("stdout") => places.stdout = Some(id),
                Some("stderr") => places.stderr = Some(id),
                Some("error") => places.error = Some(id),
                Some("resize") => places.resize = Some(id),
                _ => {}
            }
        }
        Some(())
    };
    if let Ok(Some(())) = tokio::time::timeout(OPENING, opening).await {
        carry(streams, places, typing, output, status).await;
    }
}

/// Relays input and output until the command exits or the client disconnects.
async fn carry(
    streams: Streams,
    places: Places,
    typing: mpsc::Sender<Bytes>,
    mut output: Output,
    status: fn(&Result<i32, Error>) -> String,
) {
    let Streams { mut received, sent } = streams;
    let typed = async {
        let mut typing = Some(typing);
        while let Some(news) = received.recv().await {
            match (news, &typing) {
                (Received::Data(id, bytes), Some(typing)) if Some(id) == places.stdin => {
                    drop(typing.send(bytes).await);
                }
                (Received::Ended(id), _) if Some(id) == places.stdin => typing = None,
                _ => {}
            }
        }
    };
    let written = async {
        let mut ended = Err(Error::internal("the command ended without an exit code"));
        while let Some(piece) = output.next().await {
            let (place, bytes) = match piece {
                Ok(OutputChunk::Stdout(bytes)) => (places.stdout, bytes),
                Ok(OutputChunk::Stderr(bytes)) => (places.stderr.or(places.stdout), bytes),
                Ok(OutputChunk::ExitCode(code)) => {
                    ended = Ok(code);
                    break;
                }
                Err(error) => {
                    ended = Err(error);
                    break;
                }
            };
            if let Some(place) = place {
                drop(sent.send(Sent::Data(place, bytes)).await);
            }
        }
        let text = status(&ended);
        if let Some(error) = places.error.filter(|_| !text.is_empty()) {
            drop(sent.send(Sent::Data(error, text.into())).await);
        }
        for place in [places.stdout, places.stderr, places.error, places.stdin, places.resize].into_iter().flatten() {
            drop(sent.send(Sent::End(place)).await);
        }
    };
    tokio::select! {
        () = typed => {}
        () = written => {}
        // Detect a disconnect even while the input is blocked because the command does not read it.
        () = sent.closed() => {}
    }
}

/// Formats the result of a command as a `Status`, for protocol v4 and later.
fn in_json(ended: &Result<i32, Error>) -> String {
    let status: Value = match ended {
        Ok(0) => json!({"metadata": {}, "status": "Success"}),
        Ok(code) => json!({
            "metadata": {}, "status": "Failure", "reason": "NonZeroExitCode", "message": in_words(ended),
            "details": {"causes": [{"reason": "ExitCode", "message": code.to_string()}]},
        }),
        Err(error) => json!({
            "metadata": {}, "status": "Failure", "reason": "InternalError", "code": 500, "message": error.to_string(),
        }),
    };
    status.to_string()
}

/// Formats the result of a command for older protocols: empty on success, and otherwise the error message.
fn in_words(ended: &Result<i32, Error>) -> String {
    match ended {
        Ok(0) => String::new(),
        Ok(code) => format!("command terminated with non-zero exit code: exit status {code}"),
        Err(error) => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;

    use super::*;

    fn wanted(query: &str) -> Result<Wanted, Error> {
        Wanted::read(&Query::parse(&format!("/?{query}").parse().unwrap()).unwrap())
    }

    #[test]
    fn a_terminal_has_no_stream_of_errors() {
        let places = |query: &str| wanted(query).map(Wanted::channels).unwrap();
        assert_eq!(places("stdout=true&stderr=1").stderr, Some(2));
        assert_eq!(places("stdin=true&stdout=true&stderr=true&tty=true").stderr, None);
        assert!(wanted("stdin=false").unwrap_err().to_string().starts_with("you must specify at least 1 of"));
    }

    #[tokio::test]
    async fn output_and_exit_code_reach_the_streams_that_a_client_opened() {
        let (receiving, received) = mpsc::channel(WAITING);
        let (sending, mut sent) = mpsc::channel(WAITING);
        let (typing, mut stdin) = mpsc::channel(WAITING);
        for (id, kind) in [(1, "error"), (3, "stdin"), (5, "stdout")] {
            let headers = [("streamtype".to_owned(), kind.to_owned())].into();
            receiving.send(Received::Opened(id, headers)).await.unwrap();
        }
        receiving.send(Received::Data(3, Bytes::from_static(b"typed"))).await.unwrap();
        let output = stream::once(async move {
            assert_eq!(stdin.recv().await.unwrap(), &b"typed"[..]);
            Ok(OutputChunk::Stdout(Bytes::from_static(b"written")))
        });
        let output = output.chain(stream::iter([Ok(OutputChunk::ExitCode(3))])).boxed();
        let streams = Streams { received, sent: sending };
        carry_opened(streams, wanted("stdin=1&stdout=1").unwrap(), typing, output, in_json).await;
        assert_eq!(sent.recv().await, Some(Sent::Data(5, Bytes::from_static(b"written"))));
        let Some(Sent::Data(1, status)) = sent.recv().await else { panic!("no status") };
        let status: Value = serde_json::from_slice(&status).unwrap();
        assert_eq!(status["details"]["causes"][0]["message"], "3");
        assert_eq!(status["message"], "command terminated with non-zero exit code: exit status 3");
        assert_eq!(sent.recv().await, Some(Sent::End(5)));
    }
}

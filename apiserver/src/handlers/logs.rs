//! Container logs, read from the kubelet of the pod's node.

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt};
use jiff::{SignedDuration, Timestamp};
use squall_api::Error;
use squall_api::core::v1::Pod;
use squall_proto::squall::node::v1 as proto;
use tonic::Code;

use super::Handlers;
use super::kubelet::resolve_container;
use crate::authorization::Verb;
use crate::request::{ResourceRef, Subresource};

/// The options of a log request.
#[derive(Debug, Clone, Default)]
pub struct LogQuery {
    /// Container name; may be empty if the pod has only one container.
    pub container: String,
    /// Return the log of the previous container instance.
    pub previous: bool,
    /// Keep streaming while the container runs.
    pub follow: bool,
    /// Start each line with its timestamp.
    pub timestamps: bool,
    /// Maximum number of lines, counted from the end.
    pub tail_lines: Option<i64>,
    /// Maximum age of the lines, in seconds.
    pub since_seconds: Option<i64>,
    /// Time of the oldest line, in RFC 3339; an alternative to `since_seconds`.
    pub since_time: String,
    /// Maximum number of bytes.
    pub limit_bytes: Option<i64>,
}

/// A stream of log chunks.
pub type LogStream = BoxStream<'static, Result<Bytes, Error>>;

impl Handlers {
    /// Streams the log of a container.
    pub async fn logs(&self, resource: &ResourceRef, query: &LogQuery) -> Result<LogStream, Error> {
        self.authorize(Verb::Get, &resource.with_subresource(Subresource::Log))?;
        let pod = self.pod_of(resource).await?;
        let container = resolve_container(&pod, &query.container)?;
        let waiting = waiting_state(&pod, &container);
        let request = proto::LogsRequest {
            pod_namespace: pod.metadata.namespace.clone(),
            pod_name: pod.metadata.name.clone(),
            container,
            // A container that is waiting to restart has no current instance. Its latest log is the one that `previous`
            // asks for.
            previous: query.previous && waiting != Some(WaitingState::Restart),
            follow: query.follow,
            tail_lines: query.tail_lines.filter(|lines| *lines >= 0),
            since: since(query, self.registry().now())?,
        };
        let to_error = |status| with_reason(kubelet_error(status), waiting.as_ref());
        let lines = self.kubelet_for_pod(&pod).await?.logs(request).await.map_err(to_error)?.into_inner();
        Ok(limit_bytes(lines.map(format_line(query.timestamps)).boxed(), query.limit_bytes))
    }
}

/// The state of a waiting container.
#[derive(Debug, PartialEq, Eq)]
enum WaitingState {
    /// Waiting for its first start, with the reason.
    FirstStart(String),
    /// Waiting to restart.
    Restart,
}

fn waiting_state(pod: &Pod, container: &str) -> Option<WaitingState> {
    let mut statuses = pod.status.container_statuses.iter().chain(&pod.status.init_container_statuses);
    let status = statuses.find(|status| status.name == container)?;
    let reason = &status.state.waiting.as_ref()?.reason;
    Some(if status.last_state.terminated.is_some() {
        WaitingState::Restart
    } else {
        WaitingState::FirstStart(reason.clone())
    })
}

/// Adds the waiting reason to the kubelet's error (Kubernetes: `validateContainerLogStatus`).
fn with_reason(error: Error, waiting: Option<&WaitingState>) -> Error {
    let Some(WaitingState::FirstStart(reason)) =
        waiting.filter(|_| error.status.message.ends_with("is waiting to start"))
    else {
        return error;
    };
    let reason = match reason.as_str() {
        "ErrImagePull" => "image can't be pulled",
        "ImagePullBackOff" => "trying and failing to pull image",
        other => other,
    };
    Error::bad_request(format!("{}: {reason}", error.status.message))
}

/// Returns the start time in nanoseconds since 1970; 0 for the whole log.
fn since(query: &LogQuery, now: Timestamp) -> Result<i64, Error> {
    let from = match (query.since_seconds, query.since_time.as_str()) {
        (Some(seconds), _) => now.checked_sub(SignedDuration::from_secs(seconds)).unwrap_or(Timestamp::MIN),
        (None, "") => return Ok(0),
        (None, text) => {
            text.parse().map_err(|_| Error::bad_request(format!("sinceTime: Invalid value: {text:?}: not RFC 3339")))?
        }
    };
    Ok(i64::try_from(from.as_nanosecond()).unwrap_or(0))
}

fn kubelet_error(status: tonic::Status) -> Error {
    match status.code() {
        Code::FailedPrecondition | Code::NotFound => Error::bad_request(status.message()),
        _ => Error::internal(format!("reading logs from the kubelet: {}", status.message())),
    }
}

fn format_line(timestamps: bool) -> impl FnMut(Result<proto::LogLine, tonic::Status>) -> Result<Bytes, Error> {
    move |line| {
        let line = line.map_err(kubelet_error)?;
        let at = Timestamp::from_nanosecond(line.at.into()).unwrap_or(Timestamp::UNIX_EPOCH);
        let text = if timestamps { format!("{at:.9} {}\n", line.text) } else { format!("{}\n", line.text) };
        Ok(text.into())
    }
}

/// Truncates the stream after `limit` bytes.
fn limit_bytes(lines: LogStream, limit: Option<i64>) -> LogStream {
    let Some(limit) = limit.and_then(|limit| usize::try_from(limit).ok()) else { return lines };
    let truncated = stream::unfold((lines, limit), |(mut lines, remaining)| async move {
        if remaining == 0 {
            return None;
        }
        let chunk = lines.next().await?.map(|line| line.slice(..line.len().min(remaining)));
        let remaining = chunk.as_ref().map_or(0, |chunk| remaining.saturating_sub(chunk.len()));
        Some((chunk, (lines, remaining)))
    });
    truncated.boxed()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn waiting_container_reports_reason_or_restart() {
        let terminated = json!({"terminated": {"exitCode": 1}});
        for (state, last, expected) in [
            (json!({"running": {}}), json!({}), None),
            (json!({"waiting": {"reason": "CrashLoopBackOff"}}), terminated, Some(WaitingState::Restart)),
            (
                json!({"waiting": {"reason": "ErrImagePull"}}),
                json!({}),
                Some(WaitingState::FirstStart("ErrImagePull".to_owned())),
            ),
        ] {
            let status = json!({"containerStatuses": [{"name": "a", "state": state, "lastState": last}]});
            let pod: Pod = serde_json::from_value(json!({"status": status})).unwrap();
            assert_eq!(waiting_state(&pod, "a"), expected, "{status}");
            assert_eq!(waiting_state(&pod, "b"), None);
        }
        let to_error = || Error::bad_request("container \"a\" in pod \"p\" is waiting to start");
        let message_for = |reason: &str| {
            let error = with_reason(to_error(), Some(&WaitingState::FirstStart(reason.to_owned())));
            error.status.message.split(": ").last().unwrap_or_default().to_owned()
        };
        assert_eq!(message_for("ErrImagePull"), "image can't be pulled");
        assert_eq!(message_for("ImagePullBackOff"), "trying and failing to pull image");
        assert_eq!(message_for("PodInitializing"), "PodInitializing");
        let other = Error::bad_request("container not found");
        assert_eq!(
            with_reason(other, Some(&WaitingState::FirstStart("x".to_owned()))).status.message,
            "container not found"
        );
    }

    #[tokio::test]
    async fn log_is_truncated_at_limit_bytes() {
        let lines = stream::iter([Ok(Bytes::from_static(b"abc\n")), Ok(Bytes::from_static(b"def\n"))]).boxed();
        let texts: Vec<Bytes> = limit_bytes(lines, Some(6)).map(Result::unwrap).collect().await;
        assert_eq!(texts.concat(), b"abc\nde");
    }
}

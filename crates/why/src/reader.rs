//! Fetches the objects that an analysis needs, and stores them in a [`Snapshot`]. This is the only module that sends
//! requests.

use futures_util::{StreamExt, stream};
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::kinds::Definition;
use squall_api::{Kind, Object};
use squall_client::{Client, Error, LogsRequest, Reason, ResourceRef};
use squall_collections::Order;

use crate::log::{Log, folded};
use crate::masking::{ContainerOutput, masked};
use crate::query::{LogSpan, Query};
use crate::remedy::Target;
use crate::root_cause::RECENT_SECONDS;
use crate::snapshot::{Response, ServedKind, Snapshot, Unread};
use crate::text::printable;

const MAX_CONCURRENT_REQUESTS: usize = 16;
const LOG_LINES: u16 = 40;
/// A server that logs each request has few errors among many lines.
const RECENT_LOG_LINES: u16 = 500;
const SHOWN_LOG_LINES: usize = 10;
const MAX_LOG_BYTES: usize = 1 << 19;
const MAX_LOG_LINE_CHARS: usize = 400;
/// How long to wait for a log. The apiserver fetches it from a kubelet, which may never respond.
const LOG_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);
const RETRY_DELAY: std::time::Duration = std::time::Duration::from_millis(250);

/// The connections to a cluster.
#[derive(Clone, Copy)]
pub struct Clients<'a> {
    /// Reads everything but Secrets.
    pub objects: &'a Client,
    /// A client that receives only the names and types of Secrets. Without it, Secrets are not requested at all.
    pub secret_names: Option<&'a Client>,
    /// Whether the logs of containers are read.
    pub reads_logs: bool,
    /// How much of a container's own text a diagnosis shows.
    pub container_output: ContainerOutput,
}

impl<'a> From<&'a Client> for Clients<'a> {
    fn from(objects: &'a Client) -> Self {
        Self { objects, secret_names: None, reads_logs: true, container_output: ContainerOutput::Recognized }
    }
}

impl Clients<'_> {
    /// Runs `analyze`, and fetches the objects that it looked up but the snapshot lacked. Repeats this until nothing is
    /// left to fetch. No query is sent twice.
    pub(crate) async fn run<T>(self, snapshot: &mut Snapshot, analyze: impl Fn(&Snapshot) -> T) -> Result<T, Error> {
        snapshot.container_output = self.container_output;
        loop {
            let result = analyze(snapshot);
            let queries = std::mem::take(&mut *snapshot.unanswered());
            if queries.is_empty() {
                return Ok(result);
            }
            let requests: Vec<_> = queries.into_iter().map(|query| self.answer(query)).collect();
            let mut responses: Vec<_> =
                stream::iter(requests).buffer_unordered(MAX_CONCURRENT_REQUESTS).collect().await;
            // The successful reads decide whether a failure is an outage.
            responses.order_by_key(|(_, result)| result.is_err());
            for (query, result) in responses {
                let response = result.or_else(|error| recover(snapshot, &query, error))?;
                snapshot.insert(query, response);
            }
        }
    }

    async fn answer(self, query: Query) -> (Query, Result<Response, Error>) {
        let result = match query {
            Query::Log { .. } => self.send(&query).await,
            _ => with_retry(|| self.send(&query)).await,
        };
        (query, result)
    }

    async fn send(self, query: &Query) -> Result<Response, Error> {
        let client_for = |kind| if kind == Kind::Secret { self.secret_names } else { Some(self.objects) };
        Ok(match query {
            Query::List { kind, namespace, labels, fields } => {
                let Some(client) = client_for(*kind) else { return Ok(Response::Withheld) };
                // List the pods of a node from the apiserver's cache (version "0"), which has an index by node. A
                // consistent read may scan every pod in etcd.
                let version = if fields.starts_with("spec.nodeName=") { "0" } else { "" };
                Response::objects(
                    client.list(&ResourceRef::collection(*kind, namespace), labels, fields, version).await?.1,
                )
            }
            Query::Get(target) => {
                let Some(client) = client_for(target.kind) else { return Ok(Response::Withheld) };
                Response::objects(vec![Object::from_any(&client.get(&target.resource(), "").await?)?])
            }
            Query::Log { .. } if !self.reads_logs => Response::Withheld,
            Query::Log { pod, container, span } => {
                let is_previous = *span == LogSpan::Previous;
                let since_seconds = match span {
                    LogSpan::Current | LogSpan::Previous => None,
                    LogSpan::Recent => Some(RECENT_SECONDS),
                    LogSpan::LastSeconds(seconds) => Some(*seconds),
                };
                let count = if since_seconds.is_some() { RECENT_LOG_LINES } else { LOG_LINES };
                let request = LogsRequest {
                    container: container.clone(),
                    previous: is_previous,
                    since_seconds,
                    ..LogsRequest::default()
                };
                let mut earlier = tokio::time::timeout(LOG_TIMEOUT, self.last_lines(pod, request, count))
                    .await
                    .map_err(|_| Error::Config("its kubelet did not respond in time".to_owned()))??;
                let [namespace, pod, container] = [&pod.namespace, &pod.name, container].map(|name| printable(name));
                let shown = if since_seconds.is_some() { 0 } else { SHOWN_LOG_LINES };
                let lines = folded(&earlier.split_off(earlier.len().saturating_sub(shown)));
                Response::Log(Log { namespace, pod, container, is_previous, lines, is_verbatim: true, earlier })
            }
            Query::CustomKinds => {
                Response::CustomKinds(self.objects.kinds("").await?.iter().filter_map(served_kind).collect())
            }
        })
    }

    async fn last_lines(self, pod: &Target, request: LogsRequest, count: u16) -> Result<Vec<String>, Error> {
        let request =
            LogsRequest { tail_lines: Some(count.into()), limit_bytes: MAX_LOG_BYTES.try_into().ok(), ..request };
        let mut replies = self.objects.logs(&pod.resource(), request).await?;
        let mut bytes = Vec::new();
        while bytes.len() < MAX_LOG_BYTES
            && let Some(reply) = replies.message().await.map_err(|status| Error::Config(status.message().to_owned()))?
        {
            bytes.extend_from_slice(&reply.data);
        }
        let text = String::from_utf8_lossy(&bytes);
        let shorten = |line| masked(line).chars().take(MAX_LOG_LINE_CHARS).collect();
        let mut lines: Vec<String> = text.lines().rev().take(count.into()).map(shorten).collect();
        lines.reverse();
        Ok(lines)
    }
}

/// Repeats a read once after a transient error, such as an expired list.
async fn with_retry<F: Future<Output = Result<Response, Error>>>(
    mut read: impl FnMut() -> F,
) -> Result<Response, Error> {
    let result = read().await;
    if !result.as_ref().is_err_and(is_transient) {
        return result;
    }
    tokio::time::sleep(RETRY_DELAY).await;
    read().await
}

/// Turns an error that concerns only one query into its response, so that the diagnosis goes on.
fn recover(snapshot: &Snapshot, query: &Query, error: Error) -> Result<Response, Error> {
    let is_forbidden = error.is(Reason::Forbidden);
    // An error without a known reason comes from the connection or a proxy. Other responses must show that the cluster is up.
    let is_up = error.reason().is_some() || snapshot.objects().next().is_some();
    let is_unanswered = matches!(error, Error::Unreachable { refused: false, .. });
    let is_gap = snapshot.accepts_gaps && is_up && (is_transient(&error) || is_unanswered);
    let what = match query {
        Query::Log { pod, .. } => format!("the log of {pod}"),
        Query::CustomKinds => "custom resources".to_owned(),
        _ if error.is_not_found() => return Ok(Response::objects(Vec::new())),
        // A user with access to only one namespace may be denied hundreds of custom kinds. Report them together.
        Query::List { kind, .. } if kind.is_custom() && is_forbidden => "some custom resources".to_owned(),
        Query::List { kind: kind @ (Kind::Pod | Kind::Service), namespace, .. }
            if namespace.is_empty() && is_forbidden =>
        {
            format!("{} of other namespaces", kind.info().plural)
        }
        Query::List { kind, .. } | Query::Get(Target { kind, .. })
            if kind.is_custom()
                || is_forbidden
                || is_gap
                || matches!(kind, Kind::Secret | Kind::Event)
                || error.is(Reason::BadRequest) =>
        {
            kind.info().plural_group()
        }
        Query::List { .. } | Query::Get(_) => return Err(error),
    };
    Ok(Response::Failed(Unread { what: printable(&what), reason: printable(&error.to_string()) }))
}

/// Returns whether a read may succeed at once if it is repeated.
fn is_transient(error: &Error) -> bool {
    matches!(error, Error::Api(error) if matches!(error.status.code, 408 | 410 | 429 | 500..) && !error.is_no_quorum())
}

/// Returns the preferred version of a custom kind. Skips the metrics APIs, whose objects cannot be stuck.
fn served_kind(definition: &CustomResourceDefinition) -> Option<ServedKind> {
    let definition = Definition::of(definition, 0).ok().filter(|found| !found.group().ends_with("metrics.k8s.io"))?;
    let version = definition.served().max_by_key(|version| version.rank())?;
    Some(ServedKind { kind: Kind::Custom(version.kind()), has_status: version.has_status() })
}

#[cfg(test)]
mod tests {
    use squall_api::Error;

    use super::*;

    #[tokio::test]
    async fn transient_error_is_retried_once() {
        for (errors, succeeds) in [
            (vec![Error::expired_list()], true),
            (vec![Error::timeout("slow"), Error::timeout("slow")], false),
            (vec![Error::unauthorized()], false),
        ] {
            let purpose = format!("{errors:?}");
            let mut results = errors.into_iter().map(|error| Err(error.into()));
            let result = with_retry(|| std::future::ready(results.next().unwrap_or(Ok(Response::Withheld)))).await;
            assert_eq!(result.is_ok(), succeeds, "{purpose}");
        }
    }

    #[test]
    fn unanswered_list_is_named_once_the_cluster_has_responded() {
        let node = squall_api::core::v1::Node::default().into();
        for (snapshot, is_named) in
            [(Snapshot::default(), false), (Snapshot::of(&node, jiff::Timestamp::UNIX_EPOCH), true)]
        {
            let error =
                squall_client::Error::Unreachable { endpoints: Vec::new(), reason: "reset".into(), refused: false };
            assert_eq!(
                recover(&snapshot.accepting_gaps(), &Query::list(Kind::Pod, "", "", ""), error).is_ok(),
                is_named
            );
        }
    }

    #[test]
    fn failed_list_is_named_unless_the_cluster_is_down_or_the_caller_retries() {
        let (strict, lenient) = (Snapshot::default(), Snapshot::default().accepting_gaps());
        for (snapshot, kind, error, is_named) in [
            (&strict, Kind::Event, Error::expired_list(), true),
            (&strict, Kind::Event, Error::timeout("slow"), true),
            (&strict, Kind::Node, Error::timeout("slow"), false),
            (&lenient, Kind::Node, Error::timeout("slow"), true),
            (&lenient, Kind::Node, Error::no_quorum(), false),
            (&lenient, Kind::Node, Error::unauthorized(), false),
        ] {
            let response = recover(snapshot, &Query::list(kind, "", "", ""), error.into());
            assert_eq!(matches!(response, Ok(Response::Failed(_))), is_named, "{kind:?}: {response:?}");
        }
    }
}

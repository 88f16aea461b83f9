//! `kubectl wait --for=condition=…` and the `k8s-wait-for` image, which init containers use to wait for a Job. Both
//! query an API server with the pod's token, so they see only what the pod's service account may see.

use std::time::Duration;

use hyper::Request;
use serde_json::Value as Json;
use squall_api::Kind;
use squall_api::kinds::{KindInfo, Scope};
use squall_server::tls;

use super::duration::millis;
use super::http::{Response, send_request};
use super::options::Options;
use super::target::Target;
use super::{Call, base_name};
use crate::network::Connection;
use crate::value::{Outcome, Provenance};

/// The directory with the pod's token, its namespace and the cluster CA.
const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
/// The Service of the API servers.
const API_SERVER: (&str, u16) = ("kubernetes.default.svc", 443);
/// The poll interval, in milliseconds of cluster time.
const POLL_INTERVAL_MILLIS: u64 = 1_000;
/// The timeout of a request to an API server.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The options that take a value.
const VALUE_OPTIONS: &str = "n l f for namespace timeout selector filename context kubeconfig request-timeout";
/// The options that select several objects.
const MULTI_OBJECT_OPTIONS: &[&str] = &["l", "selector", "f", "filename", "all", "A", "all-namespaces"];

/// A condition of an object that a command waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wait<'a> {
    kind: Kind,
    name: &'a str,
    condition: &'a str,
    /// The status that the condition must have.
    status: &'a str,
    /// The namespace of the object, if it differs from the pod's.
    namespace: Option<&'a str>,
    /// The timeout, or `None` to wait forever.
    limit: Option<&'a str>,
}

/// Parses a command line. Returns `None` unless it waits for a condition of a single object.
pub fn parse_wait<T: AsRef<str>>(line: &[T]) -> Option<Wait<'_>> {
    let (first, rest) = line.split_first()?;
    let options = Options::parse(rest, VALUE_OPTIONS);
    let ((kind, name), condition, limit) = match (base_name(first.as_ref()), options.operands.as_slice()) {
        ("kubectl", ["wait", object @ ..]) if !options.has(MULTI_OBJECT_OPTIONS) => {
            let condition = options.get(&["for"])?.strip_prefix("condition=")?;
            (kind_and_name(object)?, condition, Some(options.get(&["timeout"]).unwrap_or("30s")))
        }
        ("k8s-wait-for" | "wait_for.sh", ["job" | "job-wr", name]) => (("job", *name), "complete", None),
        _ => return None,
    };
    let (condition, status) = condition.split_once('=').unwrap_or((condition, "true"));
    let namespace = options.get(&["n", "namespace"]);
    Some(Wait { kind: Kind::from_user_name(kind)?, name, condition, status, namespace, limit })
}

/// Reads `job/migrate` or `job migrate`.
fn kind_and_name<'a>(object: &[&'a str]) -> Option<(&'a str, &'a str)> {
    match object {
        [one] => one.split_once('/'),
        [kind, name] if !kind.contains('/') && !name.contains('/') => Some((*kind, *name)),
        _ => None,
    }
}

impl Wait<'_> {
    fn info(&self) -> &'static KindInfo {
        self.kind.info()
    }

    /// Returns the path of the object.
    fn path(&self, namespace: &str) -> String {
        let info = self.info();
        let root = if info.group.is_empty() { "api" } else { "apis" };
        let within = match info.scope {
            Scope::Namespaced => format!("namespaces/{}/", self.namespace.unwrap_or(namespace)),
            Scope::Cluster => String::new(),
        };
        format!("/{root}/{}/{within}{}/{}", info.api_version(), info.plural, self.name)
    }

    /// Whether an object has the condition.
    fn is_met(&self, object: &str) -> bool {
        let object: Json = serde_json::from_str(object).unwrap_or_default();
        let mut conditions = object.pointer("/status/conditions").and_then(Json::as_array).into_iter().flatten();
        conditions.any(|condition| {
            let has = |field: &str, expected: &str| {
                condition.get(field).and_then(Json::as_str).is_some_and(|text| text.eq_ignore_ascii_case(expected))
            };
            has("type", self.condition) && has("status", self.status)
        })
    }
}

/// Runs a command line.
pub async fn run(call: &Call<'_>) -> Outcome {
    let wait = parse_wait(call.argv).filter(|_| call.argv.iter().all(|word| word.provenance == Provenance::Simulated));
    let Some(wait) = wait else { return call.assume() };
    let file = |name: &str| call.read(&format!("{SERVICE_ACCOUNT_DIR}/{name}")).ok().map(|file| file.text);
    let (Some(token), Some(ca)) = (file("token"), file("ca.crt")) else {
        // Without a service account, kubectl falls back to localhost.
        let message =
            "The connection to the server localhost:8080 was refused - did you specify the right host or port?";
        return call.fail(1, message);
    };
    let path = wait.path(&file("namespace").unwrap_or_default());
    let met = async {
        loop {
            match tokio::time::timeout(REQUEST_TIMEOUT, get(call, &path, &token, &ca)).await.ok().flatten() {
                Some(response) if response.status == 200 && wait.is_met(&response.body) => {
                    call.print(&format!("{}/{} condition met\n", wait.info().singular_group(), wait.name));
                    return Outcome::from_code(0);
                }
                Some(response) if [401, 403, 404].contains(&response.status) => {
                    return call.fail(1, &format_error(&response.body));
                }
                // Retry, because an unavailable or busy API server may recover.
                _ => tokio::time::sleep(call.environment.real_duration(POLL_INTERVAL_MILLIS)).await,
            }
        }
    };
    let limit = wait.limit.and_then(millis).map_or(Duration::MAX, |limit| call.environment.real_duration(limit));
    let timeout_message =
        || format!("error: timed out waiting for the condition on {}/{}", wait.info().plural, wait.name);
    tokio::time::timeout(limit, met).await.unwrap_or_else(|_| call.fail(1, &timeout_message()))
}

async fn get(call: &Call<'_>, path: &str, token: &str, ca: &str) -> Option<Response> {
    let (host, port) = API_SERVER;
    let Connection::Open(stream, _) = call.connect(&Target::new(Some(host), port), None).await else { return None };
    let stream = tls::handshake(stream, tls::SERVER_NAME, ca.as_bytes()).await.ok()?;
    let request = Request::get(path).header("host", host).header("user-agent", call.name());
    send_request(stream, request.header("authorization", format!("Bearer {}", token.trim()))).await
}

/// Formats an error status as kubectl does.
fn format_error(status: &str) -> String {
    let status: Json = serde_json::from_str(status).unwrap_or_default();
    let text = |field: &str| status.get(field).and_then(Json::as_str).unwrap_or_default();
    format!("Error from server ({}): {}", text("reason"), text("message"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_for_single_object_condition_is_parsed() {
        for (line, path, condition) in [
            ("kubectl wait --for=condition=complete job/a", "/apis/batch/v1/namespaces/own/jobs/a", "complete=true"),
            ("kubectl wait job a --for condition=Failed", "/apis/batch/v1/namespaces/own/jobs/a", "Failed=true"),
            ("kubectl -n b wait --for=condition=ready=false pod/a", "/api/v1/namespaces/b/pods/a", "ready=false"),
            ("kubectl wait --for=condition=ready node/a --timeout=5m", "/api/v1/nodes/a", "ready=true"),
            ("k8s-wait-for job a", "/apis/batch/v1/namespaces/own/jobs/a", "complete=true"),
        ] {
            let argv: Vec<&str> = line.split(' ').collect();
            let wait = parse_wait(&argv).unwrap();
            assert_eq!(wait.path("own"), path, "{line}");
            assert_eq!(format!("{}={}", wait.condition, wait.status), condition, "{line}");
        }
        for line in [
            "kubectl get job a",
            "kubectl wait --for=delete pod/a",
            "kubectl wait --for=condition=ready pod -l app=a",
            "kubectl wait --for=condition=ready pod/a pod/b",
            "kubectl wait --for=condition=ready unknown/a",
            "k8s-wait-for service a",
            "wait job a",
        ] {
            assert_eq!(parse_wait(&line.split(' ').collect::<Vec<_>>()), None, "{line}");
        }
    }

    #[test]
    fn conditions_and_errors_match_kubectl() {
        let line = ["kubectl", "wait", "--for=condition=complete", "job/a"];
        let wait = parse_wait(&line).unwrap();
        for (conditions, expected) in [
            (r#"[{"type": "Complete", "status": "True"}]"#, true),
            (r#"[{"type": "Complete", "status": "False"}, {"type": "Failed", "status": "True"}]"#, false),
            ("[]", false),
        ] {
            assert_eq!(
                wait.is_met(&format!(r#"{{"status": {{"conditions": {conditions}}}}}"#)),
                expected,
                "{conditions}"
            );
        }
        assert!(!wait.is_met("") && !wait.is_met("{}"));
        let status = r#"{"reason": "NotFound", "message": "jobs.batch \"a\" not found"}"#;
        assert_eq!(format_error(status), "Error from server (NotFound): jobs.batch \"a\" not found");
    }
}

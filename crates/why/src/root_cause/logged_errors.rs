//! Quotes the errors that the ready pods on a request's path have logged in the last minutes.
//!
//! Logs are consulted only if no object blocks the path. Working servers log errors too, so no finding here is stuck.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;
use squall_api::core::v1::Pod;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_workload::service_ports::running_containers;

use super::time_limits::RECENT_SECONDS;
use crate::finding::Finding;
use crate::log::Log;
use crate::query::LogSpan;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::status;
use crate::text::counted;

const MAX_PODS: usize = 5;
/// Fewer errors or warnings than this may be chance.
const REPEATED_LINES: usize = 3;

/// Matches the level of a line, or a server error in an access log. It does not match a path like `/error`, or an empty
/// field like `"error":null`.
#[expect(clippy::expect_used, reason = "a test uses the pattern")]
static LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    let level = r#"(?:^|[ \[="])(?i-u:err|error|fatal|crit|critical|emerg|(?<warning>warn|warning))(?:[ \]:]|"[,}])"#;
    Regex::new(&format!(r#"^E[0-9]{{4}} |{level}|Exception:|Error:|HTTP/[0-9.]+" 5[0-9][0-9] "#)).expect("it is valid")
});

/// What the controller of a route has logged.
pub struct ControllerErrors {
    /// Repeated errors that name the route, its hosts or its pods.
    pub cause: Option<Finding>,
    pub doubt: Option<Finding>,
}

pub fn recent_logs<'a>(snapshot: &'a Snapshot, pod: &Pod) -> impl Iterator<Item = &'a Log> {
    logs_of(snapshot, pod, LogSpan::Recent)
}

fn logs_of<'a>(snapshot: &'a Snapshot, pod: &Pod, span: LogSpan) -> impl Iterator<Item = &'a Log> {
    running_containers(&pod.spec).filter_map(move |it| status::read_log(snapshot, pod, &it.name, span))
}

/// Quotes an error of the pods behind a Service, or else a repeated warning.
pub fn of_servers(snapshot: &Snapshot, pods: &[&Pod]) -> Option<Finding> {
    let logs = logs(snapshot, pods, LogSpan::Recent);
    let warnings = || Lines::of(&logs, |line| LEVEL.is_match(line)).filter(Lines::is_repeated);
    Some(match Lines::of(&logs, is_error) {
        Some(errors) => errors.quote(snapshot, "error", ""),
        None => warnings()?.quote(snapshot, "warning", ""),
    })
}

/// Searches the logs of a route's `controllers` for the route's name, and for the hosts and backends in `names`.
/// `path` are the route, its Services and their pods. Errors from before their last change may have been repaired by it.
pub fn of_controller(
    snapshot: &Snapshot,
    controllers: &[&Pod],
    route: &Object,
    names: &BTreeSet<String>,
    path: &[&ObjectMeta],
) -> ControllerErrors {
    let recent = logs(snapshot, controllers, LogSpan::Recent);
    let own_name = format!("{}/{}", route.meta().namespace, route.meta().name);
    let is_about_route = |line: &str| {
        let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || ".-/".contains(letter);
        let mut words = line.split(|letter| !is_in_name(letter));
        words.any(|word| word == own_name || word.split('/').any(|part| !part.is_empty() && names.contains(part)))
    };
    let is_route_error = |line: &str| is_error(line) && is_about_route(line);
    match Lines::of(&recent, is_route_error) {
        Some(errors) if errors.is_repeated() => {
            let age = seconds_since_change(snapshot, path, controllers);
            let later = (age < RECENT_SECONDS).then(|| logs(snapshot, controllers, LogSpan::LastSeconds(age)));
            if later.is_some_and(|later| !Lines::of(&later, is_route_error).is_some_and(|it| it.is_repeated())) {
                let doubt =
                    errors.quote(snapshot, "error", " for this route, not repeated since its path last changed,");
                return ControllerErrors { cause: None, doubt: Some(doubt) };
            }
            let cause = errors
                .quote(snapshot, "error", " for this route")
                .so(route, format!("is served by this controller in namespace {}", errors.pod.metadata.namespace));
            ControllerErrors { cause: Some(cause), doubt: None }
        }
        Some(errors) => {
            ControllerErrors { cause: None, doubt: Some(errors.quote(snapshot, "error", " for this route")) }
        }
        None => {
            let general = Lines::of(&recent, |line| is_error(line) && !line.contains(" HTTP/"));
            ControllerErrors {
                cause: None,
                doubt: general.map(|it| it.quote(snapshot, "error", " that may concern other routes")),
            }
        }
    }
}

/// Returns how long ago an object of `path` or the ConfigMap of a controller was created or edited, rounded up.
fn seconds_since_change(snapshot: &Snapshot, path: &[&ObjectMeta], controllers: &[&Pod]) -> i64 {
    let settings = controllers.iter().flat_map(|pod| {
        let arguments = pod.spec.containers.iter().flat_map(|container| &container.args);
        let names = arguments.filter_map(|argument| argument.strip_prefix("--configmap=")?.rsplit('/').next());
        names.filter_map(|name| snapshot.get(Kind::ConfigMap, &pod.metadata.namespace, name))
    });
    let times = path.iter().copied().chain(settings.map(Object::meta)).flat_map(|meta| {
        let edits = meta.managed_fields.iter().filter(|entry| entry.subresource.is_empty());
        edits.filter_map(|entry| entry.time).chain([meta.creation_timestamp])
    });
    times.map(|time| snapshot.seconds_since(time.timestamp()).max(0).saturating_add(1)).min().unwrap_or(RECENT_SECONDS)
}

fn logs<'a>(snapshot: &'a Snapshot, pods: &[&'a Pod], span: LogSpan) -> Vec<(&'a Pod, &'a Log)> {
    let pods = snapshot.at_most(MAX_PODS, "logs of the pods that serve a request", pods);
    pods.flat_map(|pod| logs_of(snapshot, pod, span).map(|log| (*pod, log))).collect()
}

fn is_error(line: &str) -> bool {
    LEVEL.captures(line).is_some_and(|level| level.name("warning").is_none())
}

/// The matching lines of the log that has most of them.
struct Lines<'a> {
    pod: &'a Pod,
    log: &'a Log,
    count: usize,
    example: &'a str,
}

impl<'a> Lines<'a> {
    fn of(logs: &[(&'a Pod, &'a Log)], matches: impl Fn(&str) -> bool) -> Option<Self> {
        let all = logs.iter().filter_map(|(pod, log)| {
            let lines: Vec<&str> = log.newest_first().filter(|line| matches(line)).collect();
            // An access log has one line for each request, but not the reason. An error log may have several.
            let is_access = |line: &&&str| line.contains("\" 5");
            let requests = lines.iter().filter(is_access).count();
            let count = if requests > 0 { requests } else { lines.len() };
            Some(Self { pod, log, count, example: lines.iter().min_by_key(is_access)? })
        });
        all.max_by_key(|lines| lines.count)
    }

    fn is_repeated(&self) -> bool {
        self.count >= REPEATED_LINES
    }

    fn quote(&self, snapshot: &Snapshot, noun: &str, subject: &str) -> Finding {
        let (count, minutes, example) = (
            counted(self.count, noun),
            RECENT_SECONDS / 60,
            snapshot.quoter(self.pod).quote_line(self.log, self.example),
        );
        let message = format!(
            "logged {count}{subject} in the last {minutes} minutes (container {}): {example}",
            self.log.container
        );
        Finding::progressing(Reason::Route, Target::of(self.pod), message).external()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_told_from_lines_that_only_have_the_word() {
        for (line, expected) in [
            ("12:00:01 [error] 7#7: connect() failed", true),
            (r#"{"level":"error","msg":"no route"}"#, true),
            ("E0102 12:00:01 1 watch.go:20] cannot list", true),
            (r#"192.0.2.1 "GET / HTTP/1.1" 503 19"#, true),
            (r#"192.0.2.1 "GET /error HTTP/1.1" 200 503 "#, false),
            (r#"{"level":"info","error":null}"#, false),
            ("[warn] an error page is missing", false),
            ("compiled with 0 errors", false),
        ] {
            assert_eq!(is_error(line), expected, "{line}");
        }
    }
}

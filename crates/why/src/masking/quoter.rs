//! Quotes what a container has written: its log, its termination message, and the output of its probes and hooks.
//!
//! A program can print a password from any source and in any form. So unless the user asks for the text, a quotation is
//! only an [`excerpt`], followed by the command that shows the rest.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use regex::Regex;
use squall_api::Object;
use squall_api::core::v1::{ContainerStateTerminated, ContainerStateWaiting, Pod};

use super::credentials::{MASK, mask_credentials};
use super::excerpt::{Names, excerpt, without_word};
use crate::log::{Log, REPEATED, folded};
use crate::text::trimmed;

/// The reasons of the events that may have the output of a hook, or the response to a probe.
const OUTPUT_EVENTS: [&str; 3] = ["FailedPostStartHook", "FailedPreStopHook", "ProbeWarning"];
/// The reasons of a termination whose message is from the runtime, because the container never ran.
const FAILED_STARTS: [&str; 3] = ["StartError", "ContainerCannotRun", "ContainerStatusUnknown"];

/// Matches the words that the kubelet puts before the output of a probe or a hook.
#[expect(clippy::expect_used, reason = "the tests use the pattern")]
static INTRODUCTION: LazyLock<Regex> = LazyLock::new(|| {
    let probe = "(?:Liveness|Readiness|Startup) probe (?:failed|warning|errored(?: and resulted in unknown state)?)";
    Regex::new(&format!("^(?:{probe}|(?:PostStart|PreStop)Hook failed|(?:Exec|HTTP) lifecycle hook)"))
        .expect("it is valid")
});
/// Matches a string in double quotes, even if its end is cut off.
#[expect(clippy::expect_used, reason = "the tests use the pattern")]
static QUOTED: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"(?s)"((?:[^"\\]|\\.)*)"?"#).expect("it is valid"));

/// How much of a container's own text is shown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ContainerOutput {
    /// Only the recognized error, with the names in it that the cluster's objects also have.
    #[default]
    Recognized,
    /// The text itself, because the user has asked for it.
    Verbatim,
}

/// Quotes the output of one pod. The default is for a pod that no longer exists.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Quoter {
    output: ContainerOutput,
    pod: String,
    namespace: String,
    /// Whether the pod is known to have only HTTP and TCP probes, whose failures the kubelet describes itself.
    has_only_network_probes: bool,
    names: Names,
}

impl Quoter {
    /// Returns the quoter for `pod`.
    #[must_use]
    pub fn of(pod: &Pod) -> Self {
        let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        let mut probes =
            containers.flat_map(|it| [&it.liveness_probe, &it.readiness_probe, &it.startup_probe]).flatten();
        Self {
            output: ContainerOutput::Recognized,
            pod: pod.metadata.name.clone(),
            namespace: pod.metadata.namespace.clone(),
            has_only_network_probes: probes.all(|it| it.handler.exec.is_none() && it.handler.grpc.is_none()),
            names: Names::of(pod),
        }
    }

    /// Returns a quoter that shows as much as `output` says.
    #[must_use]
    pub fn showing(self, output: ContainerOutput) -> Self {
        Self { output, ..self }
    }

    /// Returns a quoter that also keeps the names of other objects.
    pub(crate) fn knowing(self, of_cluster: Arc<BTreeSet<String>>) -> Self {
        Self { names: Names { of_cluster, ..self.names }, ..self }
    }

    /// Returns whether a finding may repeat `word` from the container's output.
    pub(crate) fn may_show(&self, word: &str) -> bool {
        self.output == ContainerOutput::Verbatim || self.names.contains(word)
    }

    /// Quotes a line of `log`, or a part of one.
    pub(crate) fn quote_line(&self, log: &Log, line: &str) -> String {
        let line = line.trim_end_matches(REPEATED);
        self.quote(line, &log.arguments().join(" "), |text| excerpt(text, &self.names))
    }

    /// Returns `log` as a diagnosis shows it. The lines without a recognized error are left out.
    pub(crate) fn quote_log(&self, log: Log) -> Log {
        if self.output == ContainerOutput::Verbatim {
            return Log { is_verbatim: true, earlier: Vec::new(), ..log };
        }
        let lines = log.lines.iter().filter_map(|line| {
            let (line, mark) = line.strip_suffix(REPEATED).map_or((line.as_str(), ""), |line| (line, REPEATED));
            Some(excerpt(line, &self.names)).filter(|excerpt| excerpt != MASK).map(|excerpt| excerpt + mark)
        });
        Log { lines: folded(&Vec::from_iter(lines)), is_verbatim: false, earlier: Vec::new(), ..log }
    }

    /// Quotes the message of a container that has ended.
    pub(crate) fn quote_end(&self, end: &ContainerStateTerminated) -> String {
        self.quote(&end.message, &self.describe_command(), |text| match FAILED_STARTS.contains(&end.reason.as_str()) {
            true => self.without_quoted_input(text),
            false => excerpt(text, &self.names),
        })
    }

    /// Quotes the message of a container that cannot start.
    pub(crate) fn quote_waiting(&self, waiting: &ContainerStateWaiting) -> String {
        self.quote(&waiting.message, &self.describe_command(), |text| match waiting.reason.contains("Hook") {
            true => self.with_introduction(text),
            false => self.without_quoted_input(text),
        })
    }

    /// Quotes the message of an event about the pod.
    #[must_use]
    pub fn quote_event(&self, reason: &str, message: &str) -> String {
        let command = match self.pod.as_str() {
            "" => "events -A".to_owned(),
            pod => format!("events --for pod/{pod} -n {}", self.namespace),
        };
        self.quote(message, &command, |text| match reason {
            "Unhealthy" if self.has_only_network_probes => self.without_quoted_input(text),
            "Unhealthy" => self.with_introduction(text),
            // The kubelet reports a failed pull with the same reason as a failed start.
            "Failed" if !text.starts_with("Failed to pull image") => self.without_quoted_input(text),
            _ if OUTPUT_EVENTS.contains(&reason) => self.with_introduction(text),
            _ => text.to_owned(),
        })
    }

    /// Applies `reduce` unless the user has asked for the text. If it masks anything, names the `command` that shows it.
    fn quote(&self, text: &str, command: &str, reduce: impl FnOnce(&str) -> String) -> String {
        let text = Vec::from_iter(trimmed(text).lines().map(mask_credentials)).join("\n");
        if self.output == ContainerOutput::Verbatim || text.is_empty() {
            return text;
        }
        let reduced = reduce(&text);
        if reduced != text && reduced.contains(MASK) {
            format!("{reduced} (see \"squall {command}\")")
        } else {
            reduced
        }
    }

    fn describe_command(&self) -> String {
        format!("describe pod {} -n {}", self.pod, self.namespace)
    }

    /// Keeps the kubelet's words before the output of a probe or a hook, and reduces that output to an excerpt.
    fn with_introduction(&self, message: &str) -> String {
        let Some(introduction) = INTRODUCTION.find(message) else { return excerpt(message, &self.names) };
        match message[introduction.end()..].trim_start_matches([':', ' ']) {
            "" => introduction.as_str().to_owned(),
            output => format!("{}: {}", introduction.as_str(), excerpt(output, &self.names)),
        }
    }

    /// Keeps a message that the kubelet or the runtime wrote. It may repeat a response, an argument or a variable, so
    /// the strings in quotes and the values of variables are masked.
    fn without_quoted_input(&self, message: &str) -> String {
        let (mut result, mut end, mut private) = (String::new(), 0, Vec::new());
        for found in QUOTED.captures_iter(message) {
            let (whole, inner) = (found.get_match(), found.get(1).map_or("", |inner| inner.as_str()));
            if !(inner.is_empty() || self.names.contains(inner) || self.is_probed_url(inner)) {
                result.extend([&message[end..whole.start()], &excerpt(inner, &self.names)]);
                end = whole.end();
                private.push(inner);
            }
        }
        let result = private.into_iter().fold(result + &message[end..], |text, word| without_word(&text, word));
        let assigned = |(index, _): (usize, &str)| {
            let name = result[..index].rsplit([' ', '"', '\'']).next()?;
            self.names.contains(name).then(|| format!("{}={MASK}", &result[..index]))
        };
        let cut = result.match_indices('=').find_map(assigned);
        cut.unwrap_or(result)
    }

    /// A redirect can lead a probe to any other URL.
    fn is_probed_url(&self, text: &str) -> bool {
        let Some(rest) = text.strip_prefix("http://").or_else(|| text.strip_prefix("https://")) else { return false };
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        !authority.contains(['@', '?']) && (path.len() <= 1 || self.names.contains(path))
    }
}

/// Returns `object` with quotations in place of the container output that the kubelet has copied into it.
#[must_use]
pub fn with_quoted_output(mut object: Object, output: ContainerOutput) -> Object {
    match &mut object {
        Object::Pod(pod) => {
            let quoter = Quoter::of(pod).showing(output);
            let status = &mut pod.status;
            let lists = [
                &mut status.init_container_statuses,
                &mut status.container_statuses,
                &mut status.ephemeral_container_statuses,
            ];
            for state in lists.into_iter().flatten().flat_map(|it| [&mut it.state, &mut it.last_state]) {
                if let Some(end) = &mut state.terminated {
                    end.message = quoter.quote_end(end);
                }
                if let Some(waiting) = &mut state.waiting {
                    waiting.message = quoter.quote_waiting(waiting);
                }
            }
        }
        Object::Event(event) if event.involved_object.kind == "Pod" => {
            let (pod, namespace) = (event.involved_object.name.clone(), event.involved_object.namespace.clone());
            let quoter = Quoter { output, pod, namespace, ..Quoter::default() };
            event.message = quoter.quote_event(&event.reason, &event.message);
        }
        _ => {}
    }
    object
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::Kind;

    use super::*;
    use crate::known_errors::meaning_of;

    const PASSWORDS: [&str; 6] = ["k9Zq", "4711", "timeout", "correct open table window", "shop!42", "AnyError"];

    fn pod(probe: &Value) -> Value {
        json!({"metadata": {"name": "web", "namespace": "shop"}, "status": {"podIP": "10.0.0.7"},
            "spec": {"containers": [{"name": "app", "command": ["/serve"], "readinessProbe": probe,
                "env": [{"name": "DB_URL", "value": "k9Zq"}], "volumeMounts": [{"mountPath": "/var/data"}]}]}})
    }

    fn quoter(probe: &Value) -> Quoter {
        let cluster = BTreeSet::from(["db", "5432"].map(str::to_owned));
        Quoter::of(&serde_json::from_value(pod(probe)).unwrap()).knowing(Arc::new(cluster))
    }

    fn exec_probe() -> Value {
        json!({"exec": {"command": ["check"]}})
    }

    #[test]
    fn excerpt_has_one_error_and_the_names_beside_it() {
        let names = quoter(&exec_probe()).names;
        for (line, expected) in [
            ("started web with 4 workers", "***"),
            ("error: cannot log in as shop/timeout@db", "*** cannot log in *** shop *** db"),
            ("dial tcp db.shop.svc:5432: connect: connection refused", "*** db.shop.svc:5432 *** connection refused"),
            ("dial tcp db.example.com:6543: connection refused", "*** connection refused"),
            ("2026-01-02T03:04:05Z KeyError: 'DB_URL'", "*** KeyError: DB_URL"),
            ("mkdir /var/data/x: Permission denied", "*** /var/data *** Permission denied"),
            (
                "FATAL: password authentication failed for user \"shop\"",
                "*** password authentication failed for user shop",
            ),
            ("access denied, not found, timed out", "access denied ***"),
            ("k9Zq\nconnection refused\nk9Zq", "connection refused ***"),
            ("ünï «connection refused» ünï", "*** connection refused ***"),
            ("exited with 4711", "***"),
        ] {
            assert_eq!(excerpt(line, &names), expected);
        }
    }

    #[test]
    fn excerpt_of_each_known_error_keeps_its_meaning() {
        let table = squall_api::manifest::parse(include_str!("../known_errors.yaml")).unwrap();
        for error in table["errors"].as_array().unwrap() {
            let excerpt = excerpt(&format!("k9Zq {} k9Zq", error["failing"].as_str().unwrap()), &Names::default());
            assert_eq!(meaning_of(&excerpt), error["meaning"].as_str(), "{excerpt}");
            assert!(!excerpt.contains("k9Zq"), "{excerpt}");
        }
    }

    #[test]
    fn each_source_shows_a_password_only_on_request() {
        let templates =
            ["%", "got %", "cannot log in as shop/%@db", "connection refused\n%", "{\"pin\":\"%\"} not found"];
        for (password, template) in PASSWORDS.into_iter().flat_map(|it| templates.map(|template| (it, template))) {
            let text = template.replace('%', password);
            let mut pod = pod(&exec_probe());
            pod["status"]["containerStatuses"] = json!([{"lastState": {"terminated": {"message": text}}}]);
            let mut hooked = self::pod(&exec_probe());
            hooked["status"]["initContainerStatuses"] =
                json!([{"state": {"waiting": {"reason": "PostStartHookError", "message": text}}}]);
            let events = OUTPUT_EVENTS.into_iter().chain(["Unhealthy"]).map(|reason| {
                let message = format!("Readiness probe failed: {text}");
                (Kind::Event, json!({"involvedObject": {"kind": "Pod"}, "reason": reason, "message": message}))
            });
            for (kind, json) in events.chain([(Kind::Pod, pod), (Kind::Pod, hooked)]) {
                let shown = |output| {
                    let object = with_quoted_output(Object::from_json(kind, json.clone()).unwrap(), output).to_json();
                    format!("{} {}", object["status"], object["message"])
                };
                let hidden = shown(ContainerOutput::Recognized);
                assert!(!hidden.contains(password) && hidden.contains("(see \\\"squall "), "{hidden}");
                assert!(shown(ContainerOutput::Verbatim).contains(password), "{json}");
            }
        }
    }

    #[test]
    fn words_of_the_kubelet_and_the_runtime_are_kept() {
        let http = json!({"httpGet": {"path": "/ready", "port": 80}});
        let grpc = json!({"grpc": {"port": 80}});
        for (probe, reason, message, expected) in [
            (&http, "Unhealthy", "Readiness probe failed: Get \"http://10.0.0.7:80/ready\": EOF", None),
            (&http, "Unhealthy", "Get \"http://10.0.0.7:80/in?as=k9Zq\": EOF", Some("Get ***: EOF")),
            (&http, "Unhealthy", "malformed HTTP response \"k9\\\"Zq", Some("malformed HTTP response ***")),
            (&exec_probe(), "Unhealthy", "Liveness probe failed: HTTP probe failed with statuscode: 500", None),
            (&grpc, "Unhealthy", "Startup probe failed: rpc error: k9Zq", Some("Startup probe failed: ***")),
            (&http, "FailedPreStopHook", "PreStopHook failed", None),
            (&http, "Failed", "Error: exec: \"/serve\": stat /serve: some new error", None),
            (
                &http,
                "Failed",
                "Error: exec: \"k9Zq\": stat k9Zq: some error",
                Some("Error: exec: ***: stat ***: some error"),
            ),
            (&http, "Failed", "Error: invalid variable DB_URL=k9 Zq", Some("Error: invalid variable DB_URL=***")),
            (&http, "Failed", "Failed to pull image \"web:2\": denied by \"registry\"", None),
        ] {
            let expected = expected.map(|text| format!("{text} (see \"squall events --for pod/web -n shop\")"));
            assert_eq!(quoter(probe).quote_event(reason, message), expected.as_deref().unwrap_or(message));
        }
    }
}

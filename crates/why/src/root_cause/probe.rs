//! Diagnoses a container whose probes fail, or whose postStart hook does not return.

use squall_api::core::v1::{Container, ContainerStatus, Pod, Probe};
use squall_api::intstr::IntOrString;
use squall_api::kinds::is_pod_ready;

use super::time_limits::RETRY_SECONDS;
use super::workload::{Controller, Workload, containers};
use super::{change, output};
use crate::finding::Finding;
use crate::log::Log;
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::Snapshot;
use crate::status::{self, container_statuses, is_starting, is_stateless};
use crate::text::{mentions, trimmed};

/// How long an apparently misconfigured probe may fail before its pod counts as stuck.
const MISCONFIGURED_SECONDS: i64 = 60;
/// How long a proposed startup probe gives the app to start.
const STARTUP_SECONDS: i32 = 600;
const PATIENT_TIMEOUT_SECONDS: i32 = 10;
/// These stand in for the message of an event that has expired.
const UNREPORTED_READINESS: &str = "its readiness probe fails";
const UNREPORTED_FAILURE: &str = "the probe fails";

/// Diagnoses a running container that is not ready.
pub fn unready(workload: &Workload<'_>, pod: &Pod, container: &Container, status: &ContainerStatus) -> Finding {
    let is_starting = container.startup_probe.is_some() && status.started != Some(true);
    let (kind, probe) =
        if is_starting { ("Startup", &container.startup_probe) } else { ("Readiness", &container.readiness_probe) };
    let since = status.state.running.as_ref().map(|running| running.started_at).unwrap_or_default().timestamp();
    let delay = i64::from(probe.as_ref().map_or(0, |probe| probe.initial_delay_seconds));
    // Set no time limit for a startup probe. If it fails for too long, the kubelet restarts the container.
    let has_failed_for = |seconds| !is_starting && workload.has_elapsed(pod, since, delay.saturating_add(seconds));
    let is_overdue = has_failed_for(workload.allowed_seconds());
    let event = last_failure(workload, pod, container, kind);
    let (Some(probe), Some(message)) = (probe.as_deref(), event.or(is_overdue.then_some(UNREPORTED_READINESS))) else {
        let delay = if delay > 0 { format!(" (initialDelaySeconds {delay})") } else { String::new() };
        let message =
            format!("is running, but the probes of its container {} have not passed yet{delay}", container.name);
        return Finding::progressing(Reason::Starting, Target::of(pod), message).external();
    };
    let log = status::log(workload.snapshot, pod, status);
    let failure = Failure { workload, container, probe, message, log };
    let is_misconfigured = failure.restore().is_some()
        || mentions(
            message,
            &["statuscode: 401", "statuscode: 403", "executable file not found", "https client", "strconv"],
        );
    let finding = output::held_by_old_pod(workload, pod, log)
        .or_else(|| failure.loopback(pod))
        .or_else(|| Some(output::known_cause(workload, pod, log)?.only_if(has_failed_for(RETRY_SECONDS))))
        .unwrap_or_else(|| {
            Finding::stuck(Reason::Probe, Target::of(pod), format!("is not ready: {}", failure.quote(pod)))
                .remedies(failure.corrections())
                .remedies(replace_odd_pod(workload, pod))
                .advise("correct the probe, or the endpoint that it checks")
                .only_if(is_overdue || (is_misconfigured && has_failed_for(MISCONFIGURED_SECONDS)))
        });
    finding.remedies(workload.rollback()).with_log(log)
}

/// Diagnoses a container that is restarted because its liveness or startup probe fails. Returns `None` if no probe has
/// restarted the container.
pub fn killed(workload: &Workload<'_>, pod: &Pod, container: &Container, log: Option<&Log>) -> Option<Finding> {
    let name = &container.name;
    let events = workload.snapshot.events(&pod.metadata);
    let has_killed = |kind: &str| {
        events.iter().any(|event| event.message.contains(&format!("{name} failed {} probe", kind.to_lowercase())))
    };
    let (kind, probe) = [("Liveness", &container.liveness_probe), ("Startup", &container.startup_probe)]
        .into_iter()
        .find(|(kind, _)| has_killed(kind))?;
    let probe = probe.as_deref()?;
    let message = last_failure(workload, pod, container, kind).unwrap_or(UNREPORTED_FAILURE);
    let allowed =
        probe.initial_delay_seconds.saturating_add(probe.period_seconds.saturating_mul(probe.failure_threshold));
    let seconds = STARTUP_SECONDS.max(allowed.saturating_mul(2));
    let wait = workload.edit_container(name, format!("give the app {seconds}s to start (startupProbe)"), |container| {
        let startup = container.startup_probe.take().or_else(|| container.liveness_probe.clone());
        container.startup_probe =
            startup.map(|probe| Box::new(Probe { failure_threshold: seconds / probe.period_seconds.max(1), ..*probe }));
    });
    let failure = Failure { workload, container, probe, message, log };
    let may_be_slow = failure.correct_port().is_none()
        && !mentions(message, &["statuscode: 4", "not found"])
        && (kind == "Startup" || container.startup_probe.is_none());
    let finding = Finding::stuck(
        Reason::ProbeKills,
        Target::of(pod),
        format!(
            "has a container {name} that is restarted if its probe fails for about {allowed}s: {}",
            failure.quote(pod)
        ),
    )
    .remedies(failure.corrections())
    .remedies(
        wait.filter(|_| may_be_slow).map(|remedy| remedy.but("a container that hangs at startup is restarted later")),
    );
    Some(finding.advise("correct the probe, or the endpoint that it checks"))
}

/// Proposes to recreate a Deployment's stateless pod, if another pod of the newest revision is ready.
fn replace_odd_pod(workload: &Workload<'_>, pod: &Pod) -> Option<Remedy> {
    let others_work = workload.active_pods().any(|other| !workload.is_old(other) && is_pod_ready(other));
    (others_work && matches!(workload.controller, Controller::Deployment(_)) && is_stateless(pod))
        .then(|| change::delete_pods(&[pod]))
}

fn last_failure<'a>(workload: &Workload<'a>, pod: &Pod, container: &Container, kind: &str) -> Option<&'a str> {
    let is_of_container = |path: &str| path.is_empty() || path.ends_with(&format!("{{{}}}", container.name));
    let mut failures = workload.snapshot.events(&pod.metadata).into_iter().filter(|event| event.reason == "Unhealthy");
    failures
        .find(|event| event.message.starts_with(kind) && is_of_container(&event.involved_object.field_path))
        .map(|event| trimmed(&event.message))
}

/// A failing probe with the kubelet's message.
struct Failure<'a> {
    workload: &'a Workload<'a>,
    container: &'a Container,
    probe: &'a Probe,
    message: &'a str,
    log: Option<&'a Log>,
}

impl Failure<'_> {
    /// Returns the corrections for which there is evidence. A probe is never removed, because its failure may show a
    /// real problem.
    fn corrections(&self) -> impl Iterator<Item = Remedy> {
        [self.restore(), self.correct_port(), self.correct_request(), self.extend_timeout()].into_iter().flatten()
    }

    /// Recognizes an app that listens on the probed port, but only on the loopback address.
    fn loopback(&self, pod: &Pod) -> Option<Finding> {
        let port = port_mut(&mut self.probe.clone())?.as_int()?;
        let addresses = [format!("127.0.0.1:{port}"), format!("localhost:{port}")];
        let mut lines =
            self.log?.lines.iter().filter(|line| self.says(&["refused"]) && listening_port(line) == Some(port));
        let address = lines.find_map(|line| addresses.iter().find(|address| line.contains(address.as_str())))?;
        let finding = Finding::stuck(
            Reason::Loopback,
            Target::of(pod),
            format!("listens only on {address}: {}", self.quote(pod)),
        );
        Some(
            finding
                .advise("make the app listen on 0.0.0.0")
                .only_if(self.workload.has_waited(pod, MISCONFIGURED_SECONDS)),
        )
    }

    fn quote(&self, pod: &Pod) -> String {
        match self.message {
            UNREPORTED_READINESS | UNREPORTED_FAILURE => self.message.to_owned(),
            message => self.workload.snapshot.quoter(pod).quote_event("Unhealthy", message),
        }
    }

    fn logs(&self, phrase: &str) -> bool {
        self.log.is_some_and(|log| log.newest_first().any(|line| mentions(line, &[phrase])))
    }

    fn says(&self, phrases: &[&str]) -> bool {
        mentions(self.message, phrases)
    }

    /// Proposes to restore the previous revision's probes, if the failing check is new but the image is unchanged.
    fn restore(&self) -> Option<Remedy> {
        let old =
            self.workload.previous_container(&self.container.name).filter(|old| old.image == self.container.image)?;
        let is_changed = probes(&old).count() == probes(self.container).count()
            && probes(&old).all(|probe| probe.handler != self.probe.handler);
        let remedy = self.workload.edit_container(&old.name, "restore the probes of the previous revision", |new| {
            new.readiness_probe.clone_from(&old.readiness_probe);
            new.liveness_probe.clone_from(&old.liveness_probe);
            new.startup_probe.clone_from(&old.startup_probe);
        });
        remedy.filter(|_| is_changed)
    }

    fn correct_port(&self) -> Option<Remedy> {
        let probed = port_mut(&mut self.probe.clone()).filter(|_| self.says(&["refused", "strconv", "port"]))?.clone();
        let declared = &self.container.ports;
        let number = probed
            .as_int()
            .or_else(|| Some(declared.iter().find(|port| probed.as_str() == Some(&port.name))?.container_port));
        let mut known: Vec<i32> =
            self.log.iter().flat_map(|log| &log.lines).filter_map(|line| listening_port(line)).collect();
        let source = if known.is_empty() { "the container declares" } else { "the log mentions" };
        if known.is_empty() {
            known.extend(declared.iter().map(|port| port.container_port));
        }
        let port = *known.first().filter(|_| number.is_none_or(|number| !known.contains(&number)))?;
        let remedy = self.edit(&format!("probe port {port}, which {source}"), |probe| {
            if let Some(old) = port_mut(probe).filter(|old| **old == probed) {
                *old = IntOrString::int(port);
            }
        })?;
        Some(remedy.but("check that the targetPort of its Service is right too"))
    }

    fn correct_request(&self) -> Option<Remedy> {
        let failing = self.probe.handler.http_get.as_ref()?;
        let mut request = failing.clone();
        let summary = if matches!(request.host.as_str(), "localhost" | "127.0.0.1")
            && !self.workload.template.spec.host_network
        {
            request.host.clear();
            "probe the pod instead of the node's localhost".to_owned()
        } else if self.says(&["http response to https client", "malformed http response"])
            || (request.scheme != "HTTPS" && self.logs("http request to an https server"))
        {
            request.scheme = if request.scheme == "HTTPS" { "HTTP" } else { "HTTPS" }.to_owned();
            format!("probe with {}", request.scheme)
        } else {
            let old = self.workload.previous_container(&self.container.name).unwrap_or_default();
            let mut others =
                probes(&old).chain(probes(self.container)).filter_map(|probe| probe.handler.http_get.as_ref());
            request.path.clone_from(
                &others
                    .find(|other| {
                        self.says(&["statuscode: 404"]) && other.port == failing.port && other.path != failing.path
                    })?
                    .path,
            );
            format!("probe the path {}, like another probe of this container", request.path)
        };
        self.edit(&summary, |probe| {
            if probe.handler.http_get.as_ref() == Some(failing) {
                probe.handler.http_get = Some(request.clone());
            }
        })
        .map(|remedy| remedy.but("first make sure that this endpoint checks what the probe is meant to check"))
    }

    fn extend_timeout(&self) -> Option<Remedy> {
        let remedy = self.edit(&format!("give the probes {PATIENT_TIMEOUT_SECONDS}s to respond"), |probe| {
            probe.timeout_seconds = probe.timeout_seconds.max(PATIENT_TIMEOUT_SECONDS);
        })?;
        self.says(&["deadline exceeded", "timeout", "timed out"]).then(|| remedy.but("a slow pod counts as healthy"))
    }

    /// Edits all probes of the container, because they tend to share a mistake.
    fn edit(&self, summary: &str, edit: impl Fn(&mut Probe)) -> Option<Remedy> {
        self.workload.edit_container(&self.container.name, summary, |container| {
            let all = [&mut container.readiness_probe, &mut container.liveness_probe, &mut container.startup_probe];
            all.into_iter().flatten().for_each(|probe| edit(probe));
        })
    }
}

fn probes(container: &Container) -> impl Iterator<Item = &Probe> {
    [&container.readiness_probe, &container.liveness_probe, &container.startup_probe]
        .into_iter()
        .filter_map(Option::as_deref)
}

fn port_mut(probe: &mut Probe) -> Option<&mut IntOrString> {
    let handler = &mut probe.handler;
    handler
        .http_get
        .as_mut()
        .map(|request| &mut request.port)
        .or(handler.tcp_socket.as_mut().map(|socket| &mut socket.port))
}

/// Returns the port in a line like `Listening on http://0.0.0.0:8080` or `started on port 3000`.
pub fn listening_port(line: &str) -> Option<i32> {
    let line = line.to_lowercase();
    let (_, rest) = ["listening ", "listens ", "running on ", "serving ", "started on "]
        .iter()
        .find_map(|phrase| line.split_once(phrase))?;
    let after_markers = rest.split("port").skip(1).chain(rest.split(':').skip(1));
    let mut numbers = after_markers.filter_map(|text| {
        text.trim_start().split(|character: char| !character.is_ascii_digit() && character != '.').next()
    });
    numbers
        .find_map(|number| number.trim_end_matches('.').parse::<u16>().ok().filter(|port| *port >= 80))
        .map(i32::from)
}

/// Recognizes a container whose postStart hook is still running. The kubelet reports the container as started only
/// after the hook returns.
pub fn post_start_hook(snapshot: &Snapshot, pod: &Pod) -> Option<Finding> {
    let mut hooked =
        containers(&pod.spec).filter(|it| it.lifecycle.as_ref().is_some_and(|all| all.post_start.is_some()));
    let name = hooked.find_map(|it| {
        let status = container_statuses(pod).find(|status| status.name == it.name && !status.ready)?;
        let has_started = || {
            snapshot.events(&pod.metadata).iter().any(|event| {
                event.reason == "Started" && event.involved_object.field_path.ends_with(&format!("{{{}}}", it.name))
            })
        };
        let is_held = match &status.state.waiting {
            Some(waiting) => is_starting(&waiting.reason) && has_started(),
            None => status.state.running.is_some() && status.started == Some(false) && it.startup_probe.is_none(),
        };
        is_held.then_some(&it.name)
    })?;
    let message = format!("is waiting for the postStart hook of its container {name}, which has not returned");
    let advice = "give the hook a time limit, and do not let it wait for a later container or for the pod's readiness";
    Some(Finding::stuck(Reason::Hook, Target::of(pod), message).advise(advice).external())
}

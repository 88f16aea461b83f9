//! The known state of a pod's containers, and how reports from the runtime, probes and hooks update that state.
//! Performs no I/O: the pod worker delivers the reports. Each run of a container is called an attempt.

use jiff::Timestamp;
use squall_api::core::v1::{Container, Pod, Probe};
use squall_api::event_record::EventType;
use squall_api::kinds::is_pod_terminal;
use squall_api::metav1::v1::Time;
use squall_collections::Order;
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;

use super::backoff::{after, pull_wait};
use super::resources::{ResizeFailure, needs_restart};
use super::status::{ID_SCHEME, container_id};
use super::{
    Action, ContainerView, Failure, Image, PodEvent, ProbeKind, Role, StartStep, TerminationStage, Unhealthy,
    all_containers,
};

/// Exit code of a container that was killed with its runtime (128 + SIGKILL).
const KILLED_EXIT_CODE: i32 = 137;

/// The delay before a refused resize is retried, in seconds.
const RESIZE_RETRY_SECONDS: i64 = 10;

/// Whether the readiness of containers follows their probes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadinessRule {
    /// Readiness follows the probe, as in Kubernetes.
    Probed,
    /// Every running container is treated as ready. This deliberately disables a safeguard, to verify that the
    /// fault-injection tests detect the resulting failures.
    Assumed,
}

/// The result of one probe attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeReport {
    /// The container's index.
    pub index: usize,
    /// The ID of the probed container. It identifies a late result from an earlier attempt.
    pub container: String,
    /// The kind of the probe.
    pub kind: ProbeKind,
    /// The result.
    pub outcome: Result<(), HandlerError>,
    /// Whether the probe has succeeded or failed. `None` until enough consecutive results agree.
    pub verdict: Option<bool>,
}

/// The runtime's response to a resize.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResizeReport {
    /// The container's index.
    pub index: usize,
    /// The ID of the resized container.
    pub container: String,
    /// The resources that were requested.
    pub resources: cri::Resources,
    /// The runtime's error, if any.
    pub error: Option<String>,
}

/// The known state of each container of a pod, in the order of [`all_containers`].
#[derive(Debug, Clone)]
pub struct Views {
    all: Vec<ContainerView>,
    rule: ReadinessRule,
    /// The containers that have exited by themselves since the last list.
    unlisted_exits: Vec<cri::Container>,
}

impl Views {
    /// Creates an empty view for each container of a pod.
    #[must_use]
    pub fn new(pod: &Pod, rule: ReadinessRule) -> Self {
        Self { all: vec![ContainerView::default(); all_containers(pod).count()], rule, unlisted_exits: Vec::new() }
    }

    /// Returns the views of all containers.
    #[must_use]
    pub fn all(&self) -> &[ContainerView] {
        &self.all
    }

    /// Records that an action has started.
    pub fn action_started(&mut self, action: &Action) {
        match *action {
            Action::Pull(index) => self.all[index].start_step = StartStep::Pulling,
            Action::Start(index, _) => self.all[index].start_step = StartStep::Starting,
            Action::Terminate(index, termination) => self.all[index].termination = Some(termination),
            Action::Resize(index, _) => self.all[index].is_resizing = true,
            Action::Restart => self.all.iter_mut().for_each(ContainerView::reset),
            Action::Finish => {}
        }
    }

    /// Records a newer version of the pod. A pull failure is cleared when the image changes.
    pub fn pod_changed(&mut self, old: &Pod, new: &Pod) {
        self.all.resize_with(self.all.len().max(all_containers(new).count()), ContainerView::default);
        let images = all_containers(old).zip(all_containers(new));
        for (view, ((_, old), (_, new))) in self.all.iter_mut().zip(images) {
            if old.image != new.image {
                view.image = Image::Unknown;
            }
        }
    }

    /// Records the complete list of the pod's containers in the runtime. A running container that is missing from the
    /// list was killed with the runtime.
    pub fn resync(&mut self, pod: &Pod, mut containers: Vec<cri::Container>, now: Timestamp) {
        self.listed(pod);
        for (view, (role, spec)) in self.all.iter_mut().zip(all_containers(pod)) {
            // Recover an attempt that the runtime no longer has from the pod status. Skip init containers unless the
            // pod has finished: as in Kubernetes, they run again after the pod's sandbox is lost.
            let is_in_runtime = containers.iter().any(|container| container.name == spec.name);
            if view.current.is_none() && !is_in_runtime && (role != Role::Init || is_pod_terminal(pod)) {
                view.current = attempt_from_status(pod, spec);
            }
            if let Some(current) = view.current.as_mut().filter(|current| current.exit.is_none())
                && !containers.iter().any(|container| container.id == current.id)
            {
                let finished_at = i64::try_from(now.as_nanosecond()).unwrap_or(i64::MAX);
                let reason = "ContainerStatusUnknown".to_owned();
                current.exit = Some(cri::Exit { code: KILLED_EXIT_CODE, finished_at, reason, message: String::new() });
                view.image = Image::Unknown;
                view.start_step = StartStep::Idle;
            }
        }
        containers.order_by_key(|container| container.attempt);
        for container in containers {
            self.container_changed(pod, container);
        }
    }

    /// Records an event of the runtime. The kubelet sees an exit at once only if it has stopped the container itself.
    /// Any other exit waits for [`Self::listed`]. Returns the index of the container whose view has changed.
    pub fn container_reported(&mut self, pod: &Pod, container: cri::Container) -> Option<usize> {
        let runs_it = |view: &ContainerView| {
            view.termination.is_none() && view.current.as_ref().is_some_and(|current| current.id == container.id)
        };
        if container.exit.is_some() && self.all.iter().any(runs_it) {
            self.unlisted_exits.push(container);
            return None;
        }
        self.container_changed(pod, container)
    }

    /// Records that the kubelet has listed the containers of its runtime.
    pub fn listed(&mut self, pod: &Pod) {
        for container in std::mem::take(&mut self.unlisted_exits) {
            self.container_changed(pod, container);
        }
        for view in self.all.iter_mut().filter(|view| view.start_step == StartStep::Unlisted) {
            view.start_step = StartStep::Idle;
        }
    }

    /// Records that a container has started or exited. Returns the container's index if it belongs to the pod.
    fn container_changed(&mut self, pod: &Pod, container: cri::Container) -> Option<usize> {
        let named = all_containers(pod).enumerate().find(|(_, (_, spec))| spec.name == container.name);
        let (index, (role, spec)) = named?;
        let view = &mut self.all[index];
        match &view.current {
            Some(current) if current.id == container.id => {
                // The exit may be reported before the start, so never overwrite a recorded exit.
                if current.exit.is_none() {
                    if container.exit.is_some() && view.unhealthy == Some(Unhealthy::PostStart) {
                        view.start_step = StartStep::Idle;
                    }
                    view.current = Some(container);
                }
            }
            Some(current) if current.attempt > container.attempt => {}
            None if view.previous.iter().any(|exited| exited.id == container.id) => {}
            Some(_) | None => self.start_attempt(pod, index, role, spec, container),
        }
        Some(index)
    }

    /// Records a new attempt. A container that was ready before the kubelet restarted stays ready.
    fn start_attempt(&mut self, pod: &Pod, index: usize, role: Role, spec: &Container, container: cri::Container) {
        let before = super::statuses(pod).find(|status| status.container_id == container_id(&container.id));
        let init = role == Role::Init;
        let unprobed = spec.readiness_probe.is_none() || self.rule == ReadinessRule::Assumed;
        let has_hook = spec.lifecycle.as_ref().is_some_and(|lifecycle| lifecycle.post_start.is_some());
        let view = &mut self.all[index];
        // A hook that was running when the kubelet died does not run again.
        view.start_step = match view.start_step {
            StartStep::Starting if has_hook => StartStep::PostStart,
            StartStep::Starting => StartStep::Unlisted,
            StartStep::Idle | StartStep::Pulling | StartStep::PostStart | StartStep::Unlisted => StartStep::Idle,
        };
        view.set_current(container);
        view.ready = init || unprobed || before.is_some_and(|status| status.ready);
        view.started =
            init || spec.startup_probe.is_none() || before.is_some_and(|status| status.started == Some(true));
        if let Some(before) = before {
            view.image_id.clone_from(&before.image_id);
        }
    }

    /// Records the result of a postStart hook. Returns the event to record, if any.
    pub fn post_started(&mut self, index: usize, container: &str, result: Result<(), String>) -> Option<PodEvent> {
        let view = &mut self.all[index];
        let current = view
            .current
            .as_ref()
            .filter(|current| current.id == container && view.start_step == StartStep::PostStart)?;
        view.hook_failure = result.err();
        let problem = view.hook_failure.as_ref();
        if problem.is_some() && current.exit.is_none() {
            // The container must be stopped. As in Kubernetes, it counts as starting until it has exited.
            view.unhealthy = Some(Unhealthy::PostStart);
        } else {
            view.start_step = StartStep::Unlisted;
        }
        // Like Kubernetes, omit the hook's output, because anyone who can read events would see it.
        problem.map(|_| warning(Some(index), "FailedPostStartHook", "PostStartHook failed".to_owned()))
    }

    /// Records whether a fault makes all containers unready.
    pub fn force_unready(&mut self, is_forced: bool) {
        self.all.iter_mut().for_each(|view| view.is_forced_unready = is_forced);
    }

    /// Records that the preStop hook of a container has finished.
    pub fn pre_stopped(&mut self, index: usize, container: &str) {
        let view = &mut self.all[index];
        let is_current = view.current.as_ref().is_some_and(|current| current.id == container);
        if let Some(termination) =
            view.termination.as_mut().filter(|termination| is_current && termination.stage == TerminationStage::PreStop)
        {
            termination.stage = TerminationStage::Waiting;
        }
    }

    /// Returns the probes that should be running for a container. Until the container has started, only the startup
    /// probe runs. Once the pod is deleted, only the readiness probe runs.
    #[must_use]
    pub fn probes<'a>(&self, pod: &'a Pod, index: usize) -> Vec<(ProbeKind, &'a Probe)> {
        let view = &self.all[index];
        let container = all_containers(pod).nth(index).map(|(_, container)| container);
        let Some(container) = container.filter(|_| view.is_running() && !view.is_starting()) else { return Vec::new() };
        let is_deleted = pod.metadata.deletion_timestamp.is_some();
        let candidates = [
            (ProbeKind::Startup, &container.startup_probe, !view.started && !is_deleted),
            (ProbeKind::Readiness, &container.readiness_probe, view.started),
            (ProbeKind::Liveness, &container.liveness_probe, view.started && !is_deleted),
        ];
        let candidates = candidates.into_iter().filter(|(_, _, is_active)| *is_active);
        candidates.filter_map(|(kind, probe, _)| Some((kind, probe.as_deref()?))).collect()
    }

    /// Records a probe result. Returns the event to record, if any. Results from earlier attempts are ignored.
    pub fn probed(&mut self, pod: &Pod, report: ProbeReport) -> Option<PodEvent> {
        let ProbeReport { index, container, kind, outcome, verdict } = report;
        if self.all[index].current.as_ref().is_none_or(|current| current.id != container) {
            return None;
        }
        let event = outcome.err().map(|problem| {
            let message = match problem {
                HandlerError::Failed(problem) => format!("{kind:?} probe failed: {problem}"),
                HandlerError::Error(problem) => {
                    format!("{kind:?} probe errored and resulted in unknown state: {problem}")
                }
            };
            warning(Some(index), "Unhealthy", message)
        });
        let view = &mut self.all[index];
        match (kind, verdict) {
            (ProbeKind::Readiness, Some(ready)) => view.ready = ready || self.rule == ReadinessRule::Assumed,
            (ProbeKind::Startup, Some(true)) => view.started = true,
            (ProbeKind::Liveness | ProbeKind::Startup, Some(false)) => {
                // Kubernetes: the containers of a deleted pod are not restarted.
                if pod.metadata.deletion_timestamp.is_none() {
                    let grace_seconds = grace_seconds(pod, index, kind);
                    view.unhealthy.get_or_insert(Unhealthy::Probe { kind, grace_seconds });
                }
            }
            (ProbeKind::Liveness, Some(true)) | (_, None) => {}
        }
        event
    }

    /// Marks the running containers that must restart to get the resources of `pod`.
    pub fn apply_resize_policies(&mut self, pod: &Pod) {
        for (view, (_, container)) in self.all.iter_mut().zip(all_containers(pod)) {
            let actual = view.current.as_ref().and_then(|current| current.resources);
            if view.is_running() && actual.is_some_and(|actual| needs_restart(pod, container, actual)) {
                view.unhealthy.get_or_insert(Unhealthy::Resized);
            }
        }
    }

    /// Records the result of a resize.
    pub fn resized(&mut self, report: ResizeReport, timing: &Timing, now: Timestamp) {
        let ResizeReport { index, container, resources, error } = report;
        let view = &mut self.all[index];
        view.is_resizing = false;
        let Some(current) = view.current.as_mut().filter(|current| current.id == container) else { return };
        if error.is_none() {
            current.resources = Some(resources);
        }
        let retry_at = after(now, timing.seconds(RESIZE_RETRY_SECONDS));
        view.resize_failure = error.map(|message| ResizeFailure { resources, message, retry_at });
    }

    /// Records the result of a pull.
    pub fn pulled(&mut self, index: usize, result: Result<String, PullFailure>, timing: &Timing, now: Timestamp) {
        let view = &mut self.all[index];
        view.start_step = StartStep::Idle;
        view.image = match result {
            Ok(id) => {
                view.image_id = id;
                Image::Present
            }
            Err(PullFailure { reason, message, volume_image }) => {
                view.failed_volume_image = volume_image;
                let failures = match &view.image {
                    Image::Failed(failure) => failure.failures.saturating_add(1),
                    Image::Unknown | Image::Present => 1,
                };
                Image::Failed(failure(reason, message, failures, timing, now))
            }
        };
    }

    /// Records a failed start. Returns the event to record.
    pub fn start_failed(&mut self, index: usize, problem: StartError, timing: &Timing, now: Timestamp) -> PodEvent {
        let view = &mut self.all[index];
        view.start_step = StartStep::Idle;
        let before = view.start_failure.as_ref().map_or(0, |failure| failure.failures);
        // A start that failed because of a missing object is retried at a constant interval. Only runtime failures back
        // off.
        let (reason, message, failures, event) = match problem {
            StartError::Volume(problem) => {
                ("ContainerCreating", String::new(), 1, warning(None, "FailedMount", problem))
            }
            StartError::Config(problem) => {
                let event = warning(Some(index), "Failed", format!("Error: {problem}"));
                ("CreateContainerConfigError", problem, 1, event)
            }
            StartError::Runtime(problem) => {
                let event = warning(Some(index), "Failed", format!("Error: {problem}"));
                ("RunContainerError", problem, before.saturating_add(1), event)
            }
        };
        view.start_failure = Some(failure(reason, message, failures, timing, now));
        event
    }
}

/// Reconstructs a container's last attempt from the pod status, after a kubelet restart.
fn attempt_from_status(pod: &Pod, spec: &Container) -> Option<cri::Container> {
    let status = super::statuses(pod).find(|status| status.name == spec.name)?;
    let nanos = |time: Time| i64::try_from(time.timestamp().as_nanosecond()).unwrap_or(i64::MAX);
    let (started_at, exit) = match (&status.state.running, &status.state.terminated, &status.last_state.terminated) {
        (Some(running), _, _) => (running.started_at, None),
        (None, Some(exited), _) | (None, None, Some(exited)) => {
            let exit = cri::Exit {
                code: exited.exit_code,
                finished_at: nanos(exited.finished_at),
                reason: exited.reason.clone(),
                message: exited.message.clone(),
            };
            (exited.started_at, Some(exit))
        }
        (None, None, None) => return None,
    };
    Some(cri::Container {
        id: status.container_id.trim_start_matches(ID_SCHEME).to_owned(),
        pod_uid: pod.metadata.uid.clone(),
        pod_namespace: pod.metadata.namespace.clone(),
        pod_name: pod.metadata.name.clone(),
        pod_ip: pod.status.pod_ip.clone(),
        name: spec.name.clone(),
        image: status.image.clone(),
        attempt: status.restart_count,
        started_at: nanos(started_at),
        exit,
        resources: None,
    })
}

/// Returns the termination grace period of a probe, if it has one.
fn grace_seconds(pod: &Pod, index: usize, kind: ProbeKind) -> Option<i64> {
    let (_, container) = all_containers(pod).nth(index)?;
    let probe = match kind {
        ProbeKind::Startup => &container.startup_probe,
        ProbeKind::Liveness | ProbeKind::Readiness => &container.liveness_probe,
    };
    probe.as_ref()?.termination_grace_period_seconds
}

fn warning(container: Option<usize>, reason: &'static str, message: String) -> PodEvent {
    PodEvent { container, event_type: EventType::Warning, reason, message }
}

/// Creates a failure whose retry time depends on the number of consecutive failures.
fn failure(reason: &'static str, message: String, failures: u32, timing: &Timing, since: Timestamp) -> Failure {
    let retry_at = after(since, pull_wait(failures, timing));
    Failure { reason, message, since, retry_at, failures }
}

/// The failure of a probe or a hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HandlerError {
    /// The probe or hook ran and failed.
    Failed(String),
    /// The probe or hook could not be run.
    Error(String),
}

/// A failure to pull an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullFailure {
    /// The reason in the container's waiting state, such as `ErrImagePull`.
    pub reason: &'static str,
    /// The message in the container's waiting state.
    pub message: String,
    /// The image, if it is that of a volume instead of the container's own.
    pub volume_image: Option<String>,
}

/// The failure to start a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StartError {
    /// A volume that the container mounts cannot be prepared.
    Volume(String),
    /// The source of an environment variable does not exist.
    Config(String),
    /// The runtime returned an error.
    Runtime(String),
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::{Kind, Object};
    use squall_server::Timing;

    use super::*;

    fn pod() -> Pod {
        let probe = json!({"httpGet": {"path": "/", "port": 8080}, "terminationGracePeriodSeconds": 7});
        let json = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kubia", "uid": "u"}, "spec": {
            "initContainers": [{"name": "init", "image": "x"}],
            "containers": [{"name": "main", "image": "x", "readinessProbe": probe, "livenessProbe": probe,
                "startupProbe": probe}]}});
        Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap()
    }

    fn attempt(id: &str, number: i32, exit: Option<i32>) -> cri::Container {
        cri::Container {
            id: id.to_owned(),
            name: "main".to_owned(),
            attempt: number,
            exit: exit.map(|code| cri::Exit { code, ..cri::Exit::default() }),
            ..cri::Container::default()
        }
    }

    fn running() -> Views {
        let mut views = Views::new(&pod(), ReadinessRule::Probed);
        assert_eq!(views.container_changed(&pod(), attempt("a", 0, None)), Some(1));
        views
    }

    fn report(container: &str, kind: ProbeKind, passed: bool, has_verdict: bool) -> ProbeReport {
        let outcome = if passed { Ok(()) } else { Err(HandlerError::Failed("HTTP 500".to_owned())) };
        ProbeReport { index: 1, container: container.to_owned(), kind, outcome, verdict: has_verdict.then_some(passed) }
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn exit_waits_for_the_next_list_and_survives_a_runtime_restart() {
        let mut views = running();
        views.container_reported(&pod(), attempt("a", 0, Some(0)));
        assert!(views.all()[1].is_running());
        views.resync(&pod(), Vec::new(), at(1));
        assert_eq!(views.all()[1].current, Some(attempt("a", 0, Some(0))));
    }

    #[test]
    fn out_of_order_container_reports_are_ignored() {
        let mut views = running();
        views.container_changed(&pod(), attempt("b", 1, Some(3)));
        views.container_changed(&pod(), attempt("b", 1, None));
        views.container_changed(&pod(), attempt("a", 0, None));
        let view = &views.all()[1];
        assert_eq!(view.current.as_ref().and_then(|current| current.exit.as_ref()).map(|exit| exit.code), Some(3));
        assert_eq!(view.previous.iter().map(|exited| exited.id.as_str()).collect::<Vec<_>>(), ["a"]);
        assert_eq!(
            views.container_changed(&pod(), cri::Container { name: "other".to_owned(), ..attempt("c", 0, None) }),
            None
        );
    }

    #[test]
    fn container_missing_from_runtime_is_marked_killed() {
        let mut views = running();
        views.action_started(&Action::Start(1, 1));
        views.resync(&pod(), Vec::new(), at(9));
        let view = &views.all()[1];
        let exit = view.current.as_ref().and_then(|current| current.exit.clone()).unwrap();
        assert_eq!((exit.code, exit.reason.as_str(), exit.finished_at), (137, "ContainerStatusUnknown", 9_000_000_000));
        assert_eq!(view.start_step, StartStep::Idle);
    }

    #[test]
    fn restarted_kubelet_recovers_attempts_from_status() {
        let found = |state: serde_json::Value| {
            let mut pod = pod();
            let mut status = json!({"name": "main", "containerID": "squall://a", "restartCount": 2});
            status.as_object_mut().unwrap().extend(state.as_object().unwrap().clone());
            pod.status.container_statuses.push(serde_json::from_value(status).unwrap());
            let mut views = Views::new(&pod, ReadinessRule::Probed);
            views.resync(&pod, Vec::new(), at(9));
            let current = views.all()[1].current.clone()?;
            let exit = current.exit.unwrap_or_default();
            Some((current.id, current.attempt, exit.code, exit.reason))
        };
        let lost = Some(("a".to_owned(), 2, 137, "ContainerStatusUnknown".to_owned()));
        assert_eq!(found(json!({"state": {"running": {"startedAt": "1970-01-01T00:00:05Z"}}})), lost);
        let exited = json!({"terminated": {"exitCode": 3, "reason": "Error"}});
        let known = Some(("a".to_owned(), 2, 3, "Error".to_owned()));
        assert_eq!(found(json!({"state": exited})), known);
        assert_eq!(found(json!({"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": exited})), known);
        assert_eq!(found(json!({"state": {"waiting": {"reason": "ContainerCreating"}}})), None);
    }

    #[test]
    fn readiness_follows_probe_unless_assumed() {
        for (rule, first, then) in [(ReadinessRule::Probed, false, false), (ReadinessRule::Assumed, true, true)] {
            let mut views = Views::new(&pod(), rule);
            views.container_changed(&pod(), attempt("a", 0, None));
            assert_eq!(views.all()[1].ready, first);
            views.probed(&pod(), report("a", ProbeKind::Readiness, true, true));
            assert!(views.all()[1].ready);
            views.probed(&pod(), report("a", ProbeKind::Readiness, false, true));
            assert_eq!(views.all()[1].ready, then);
        }
    }

    #[test]
    fn restarted_kubelet_preserves_readiness() {
        let mut pod = pod();
        let status =
            json!({"name": "main", "containerID": "squall://a", "ready": true, "started": true, "imageID": "i"});
        pod.status.container_statuses.push(serde_json::from_value(status).unwrap());
        let mut views = Views::new(&pod, ReadinessRule::Probed);
        views.container_changed(&pod, attempt("a", 0, None));
        let view = &views.all()[1];
        assert!(view.ready && view.started && view.image_id == "i");
    }

    #[test]
    fn failed_probe_records_event_and_restarts_at_threshold() {
        let mut views = running();
        let event = views.probed(&pod(), report("a", ProbeKind::Liveness, false, false)).unwrap();
        assert_eq!((event.reason, event.message.as_str()), ("Unhealthy", "Liveness probe failed: HTTP 500"));
        assert_eq!(views.all()[1].unhealthy, None);
        views.probed(&pod(), report("a", ProbeKind::Liveness, false, true));
        let unhealthy = Unhealthy::Probe { kind: ProbeKind::Liveness, grace_seconds: Some(7) };
        assert_eq!(views.all()[1].unhealthy, Some(unhealthy));
        assert_eq!(views.probed(&pod(), report("gone", ProbeKind::Liveness, false, true)), None, "another attempt");
    }

    #[test]
    fn failed_liveness_probe_does_not_restart_deleted_pod() {
        let mut views = running();
        let mut pod = pod();
        pod.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
        assert!(views.probed(&pod, report("a", ProbeKind::Liveness, false, true)).is_some());
        assert_eq!(views.all()[1].unhealthy, None);
    }

    #[test]
    fn active_probes_depend_on_startup_and_deletion() {
        let mut pod = pod();
        let mut views = running();
        let kinds = |views: &Views, pod: &Pod| -> Vec<ProbeKind> {
            views.probes(pod, 1).into_iter().map(|(kind, _)| kind).collect()
        };
        assert_eq!(kinds(&views, &pod), [ProbeKind::Startup]);
        views.probed(&pod, report("a", ProbeKind::Startup, true, true));
        assert_eq!(kinds(&views, &pod), [ProbeKind::Readiness, ProbeKind::Liveness]);
        pod.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
        assert_eq!(kinds(&views, &pod), [ProbeKind::Readiness]);
        assert_eq!(kinds(&running(), &pod), []);
        views.container_changed(&pod, attempt("a", 0, Some(0)));
        assert_eq!(kinds(&views, &pod), []);
    }

    #[test]
    fn start_completes_after_post_start_hook() {
        let mut pod = pod();
        let hook = json!({"postStart": {"sleep": {"seconds": 20}}});
        pod.spec.containers[0].lifecycle = Some(serde_json::from_value(hook).unwrap());
        let started = |exit| {
            let mut views = Views::new(&pod, ReadinessRule::Probed);
            views.action_started(&Action::Start(1, 0));
            views.container_changed(&pod, attempt("a", 0, exit));
            assert_eq!((views.all()[1].start_step, views.probes(&pod, 1).len()), (StartStep::PostStart, 0));
            views
        };
        let mut passed = started(None);
        assert_eq!(passed.post_started(1, "another", Ok(())), None);
        assert!(passed.all()[1].is_starting());
        assert_eq!(passed.post_started(1, "a", Ok(())), None);
        assert!(passed.all()[1].is_starting());
        passed.listed(&pod);
        assert_eq!((passed.all()[1].start_step, passed.probes(&pod, 1).len()), (StartStep::Idle, 1));
        let mut failed = started(None);
        let event = failed.post_started(1, "a", Err("no".to_owned())).unwrap();
        assert_eq!((event.reason, event.message.as_str()), ("FailedPostStartHook", "PostStartHook failed"));
        assert_eq!(
            (failed.all()[1].start_step, failed.all()[1].unhealthy),
            (StartStep::PostStart, Some(Unhealthy::PostStart))
        );
        failed.container_changed(&pod, attempt("a", 0, Some(0)));
        assert_eq!(failed.all()[1].start_step, StartStep::Idle);
        let mut crashed = started(Some(1));
        assert!(crashed.post_started(1, "a", Err("no".to_owned())).is_some());
        crashed.listed(&pod);
        assert_eq!((crashed.all()[1].start_step, crashed.all()[1].unhealthy), (StartStep::Idle, None));
        let mut found = Views::new(&pod, ReadinessRule::Probed);
        found.container_changed(&pod, attempt("a", 0, None));
        assert_eq!(found.all()[1].start_step, StartStep::Idle, "a restarted kubelet does not rerun the hook");
    }

    #[test]
    fn pull_backoff_resets_on_image_change() {
        let mut views = running();
        let timing = Timing::KUBERNETES;
        let failed = || Err(PullFailure { reason: "ErrImagePull", message: "no".to_owned(), volume_image: None });
        let mut waits = Vec::new();
        for _ in 0..3 {
            views.pulled(1, failed(), &timing, at(100));
            let Image::Failed(failure) = &views.all()[1].image else { panic!("expected a pull failure") };
            waits.push(failure.retry_at.as_second() - 100);
        }
        assert_eq!(waits, [10, 20, 40]);
        let mut new = pod();
        new.spec.containers[0].image = "y".to_owned();
        views.pod_changed(&pod(), &new);
        assert_eq!(views.all()[1].image, Image::Unknown);
        views.pulled(1, Ok("id".to_owned()), &timing, at(100));
        assert_eq!((&views.all()[1].image, views.all()[1].image_id.as_str()), (&Image::Present, "id"));
    }

    #[test]
    fn start_failures_have_reasons_and_only_runtime_errors_back_off() {
        let timing = Timing::KUBERNETES;
        let problem = || "gone".to_owned();
        for (start_problem, reason, event, about, waits) in [
            (StartError::Volume(problem()), "ContainerCreating", "FailedMount", None, [10, 10]),
            (StartError::Config(problem()), "CreateContainerConfigError", "Failed", Some(1), [10, 10]),
            (StartError::Runtime(problem()), "RunContainerError", "Failed", Some(1), [10, 20]),
        ] {
            let mut views = running();
            for wait in waits {
                let recorded = views.start_failed(1, start_problem.clone(), &timing, at(100));
                assert_eq!((recorded.reason, recorded.container), (event, about));
                let failure = views.all()[1].start_failure.as_ref().unwrap();
                assert_eq!((failure.reason, failure.retry_at.as_second() - 100), (reason, wait), "{start_problem:?}");
            }
        }
    }
}

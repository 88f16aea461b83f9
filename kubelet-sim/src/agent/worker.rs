//! The worker of one pod: plans the next actions, performs them, and reports the pod status.

use std::sync::Arc;
use std::time::Duration;

use squall_api::core::v1::{Container, Pod, PodStatus};
use squall_api::event_record::{EventRecord, ObjectId};
use squall_api::kinds::is_pod_terminal;
use squall_api::timing::later;
use squall_client::{Api, DeleteParams, Reason};
use squall_platform::task::{self, JoinHandle};
use squall_proto::squall::cri::v1 as cri;
use squall_server::faults::mutants::Mutant;
use squall_server::faults::{self, PodEffect};
use tokio::sync::mpsc;

use super::admission::Rejection;
use super::context::WorkerContext;
use super::inbox::{Inbox, Message};
use super::probe_tasks::ProbeTasks;
use super::refresh::next_refresh;
use super::relist::Relist;
use super::status_permits::{StatusPermit, Ticket};
use super::status_write::{self, RETRY_DELAY, StatusWrite, version};
use super::tasks::{ContainerTask, container_reference, refresh};
use crate::catalog::ImageKind;
use crate::lifecycle::{
    Action, Addresses, ContainerView, PodEvent, PodResize, ProbeKind, ReadinessRule, Views, all_containers, decide,
    with_ephemeral, with_reported_resources,
};

/// Maximum number of messages queued for a worker.
const QUEUE_CAPACITY: usize = 256;

/// Starts the worker of a pod. If `rejection` is set, the worker reports the rejection and the pod never runs.
pub fn start(context: WorkerContext, pod: Arc<Pod>, rejection: Option<Rejection>) -> (Inbox, JoinHandle<()>) {
    let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
    let pod = with_ephemeral(pod);
    let mut resize = PodResize::default();
    let pod = resize.pod_changed(&with_reported_resources(&pod), pod);
    context.allocations.lock().add(&pod);
    let relist = Relist::new(&context.timing);
    let mounted_at = later(tokio::time::Instant::now(), relist.mount_time());
    let probe_tasks = all_containers(&pod).map(|_| ProbeTasks::new(mounted_at)).collect();
    let address = Some(pod.status.pod_ip.clone()).filter(|address| !address.is_empty());
    let rule = if Mutant::NoReadiness.is_on() { ReadinessRule::Assumed } else { ReadinessRule::Probed };
    let views = Views::new(&pod, rule);
    let refresh_at = next_refresh(&context.timing, &pod);
    let inbox = sender.clone();
    let recorded = Vec::new();
    let ticket = Ticket::default();
    let worker = Worker {
        context,
        pod,
        resize,
        rejection,
        views,
        probe_tasks,
        relist,
        mounted_at,
        address,
        inbox,
        recorded,
        ticket,
        is_writing: false,
        accepted: None,
        refresh_at,
        finished: false,
    };
    let task = task::spawn(worker.run(receiver));
    (sender, task)
}

/// Waits until `deadline`, or forever if it is `None`.
async fn sleep_until_some(deadline: Option<tokio::time::Instant>) {
    match deadline {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}

struct Worker {
    context: WorkerContext,
    /// The pod, with the resources that the node has allocated to it.
    pod: Arc<Pod>,
    resize: PodResize,
    /// The reason why the node rejects the pod. Cleared once the rejection is reported.
    rejection: Option<Rejection>,
    views: Views,
    probe_tasks: Vec<ProbeTasks>,
    relist: Relist,
    /// No image is pulled before this time.
    mounted_at: tokio::time::Instant,
    address: Option<String>,
    inbox: Inbox,
    /// The events that the last sync has yielded.
    recorded: Vec<PodEvent>,
    ticket: Ticket,
    /// Whether a write of the status is in flight.
    is_writing: bool,
    /// The status that has been written since the last sync.
    accepted: Option<Box<PodStatus>>,
    /// The time of the next volume refresh, or `None` if the pod's volumes cannot change.
    refresh_at: Option<tokio::time::Instant>,
    finished: bool,
}

impl Worker {
    async fn run(mut self, mut receiver: mpsc::Receiver<Box<Message>>) {
        let mut wake: Option<tokio::time::Instant> = None;
        // Do not decide anything until the first `Containers` or `Pod` message has arrived. After a kubelet restart,
        // `Containers` comes first, so running containers are not started again.
        let mut is_initialized = false;
        let mut fault_updates = faults::process().updates();
        loop {
            let refresh_at = self.refresh_at.filter(|_| !self.finished);
            let mut permit = None;
            tokio::select! {
                acquired = self.ticket.acquired() => permit = acquired,
                message = receiver.recv() => match message {
                    Some(message) if self.is_routine_probe(&message) => continue,
                    Some(message) => {
                        is_initialized |= matches!(*message, Message::Containers(_) | Message::Pod(_));
                        self.handle(*message);
                    }
                    None => return,
                },
                () = sleep_until_some(wake.into_iter().chain(self.relist.due()).min()) => {}
                Ok(()) = fault_updates.changed() => {}
                () = sleep_until_some(refresh_at) => {
                    self.refresh();
                    continue;
                }
            }
            while let Ok(message) = receiver.try_recv() {
                self.handle(*message);
            }
            if self.relist.take_due() {
                self.list_containers();
            }
            if is_initialized && !self.finished {
                // Box the future to keep the task small, because most workers are idle most of the time.
                wake = Box::pin(self.sync(permit)).await;
            }
        }
    }

    /// Returns whether a message is a successful probe that changes nothing. These are all that a healthy pod gets.
    fn is_routine_probe(&self, message: &Message) -> bool {
        let Message::Probed(report) = message else { return false };
        report.outcome.is_ok()
            && match report.kind {
                ProbeKind::Liveness => true,
                ProbeKind::Readiness => self.views.all().get(report.index).is_some_and(|view| view.ready),
                ProbeKind::Startup => false,
            }
    }

    fn handle(&mut self, message: Message) {
        let timing = self.context.timing;
        let now = faults::now();
        match message {
            Message::Pod(pod) => self.on_pod_change(pod),
            Message::Containers(containers) => {
                containers.iter().for_each(|container| self.record_address(container));
                self.views.resync(&self.pod, containers, now);
                self.relist.container_changed();
                (0..self.probe_tasks.len()).for_each(|index| self.sync_probes(index));
            }
            Message::Container(container) => self.record_container(container),
            Message::Pulled(index, result) => self.views.pulled(index, result, &timing, now),
            Message::Started(_, Ok(container)) => self.record_container(container),
            Message::Started(index, Err(problem)) => {
                tracing::warn!(pod = self.pod.metadata.name, ?problem, "could not start a container");
                let event = self.views.start_failed(index, problem, &timing, now);
                // As in Kubernetes, a start that was abandoned because the pod is terminating is not reported as a
                // failure.
                if self.pod.metadata.deletion_timestamp.is_none() {
                    self.record(event);
                }
            }
            Message::PostStarted(index, id, result) => {
                let event = self.views.post_started(index, &id, result);
                event.into_iter().for_each(|event| self.record(event));
                self.relist.container_changed();
            }
            Message::PreStopped(index, id) => self.views.pre_stopped(index, &id),
            Message::Resized(report) => self.views.resized(report, &timing, now),
            Message::Probed(report) => {
                let index = report.index;
                let verdicts = |views: &Views| (views.all()[index].started, views.all()[index].ready);
                let before = verdicts(&self.views);
                let event = self.views.probed(&self.pod, report);
                event.into_iter().for_each(|event| self.record(event));
                if verdicts(&self.views) != before {
                    self.relist.verdict_changed();
                }
            }
            Message::StatusWritten(StatusWrite { pod, accepted }) => {
                pod.into_iter().for_each(|pod| self.on_pod_change(pod));
                self.is_writing = false;
                self.accepted = accepted;
            }
        }
    }

    /// Accepts a pod from the apiserver, unless that version is older than the one that the worker already has.
    fn on_pod_change(&mut self, pod: Arc<Pod>) {
        if version(&pod) >= version(&self.pod) {
            let new = &pod.metadata;
            let old = &self.pod.metadata;
            let is_changed = (&new.labels, &new.annotations) != (&old.labels, &old.annotations);
            if self.refresh_at.is_some() && is_changed {
                // As in Kubernetes, a change to the pod refreshes all of its volumes.
                self.refresh_at = Some(tokio::time::Instant::now());
            }
            self.set_pod(pod);
            (0..self.probe_tasks.len()).for_each(|index| self.sync_probes(index));
        }
    }

    /// Switches to another version of the pod, which may have more containers.
    fn set_pod(&mut self, pod: Arc<Pod>) {
        let pod = self.resize.pod_changed(&self.pod, with_ephemeral(pod));
        self.views.pod_changed(&self.pod, &pod);
        self.probe_tasks.resize_with(self.views.all().len(), || ProbeTasks::new(self.mounted_at));
        self.pod = pod;
    }

    /// Allocates the desired resources, if they have changed and fit on the node.
    fn allocate(&mut self) {
        if let Some(event) = self.resize.allocate(&mut self.pod, |pod| self.context.allocations.lock().resize(pod)) {
            self.record(event);
            // A downward API volume may show the resources.
            self.refresh_at = self.refresh_at.map(|_| tokio::time::Instant::now());
        }
        self.views.apply_resize_policies(&self.pod);
    }

    /// Starts a volume refresh and schedules the next one.
    fn refresh(&mut self) {
        self.refresh_at = next_refresh(&self.context.timing, &self.pod);
        if self.views.all().iter().any(ContainerView::is_running) {
            let pod_ip = self.address.clone().unwrap_or_default();
            refresh(&self.inbox, self.context.clone(), self.pod.clone(), pod_ip);
        }
    }

    /// Returns the spec of the container at `index`.
    fn container(&self, index: usize) -> Option<&Container> {
        all_containers(&self.pod).nth(index).map(|(_, container)| container)
    }

    fn record_address(&mut self, container: &cri::Container) {
        self.address.get_or_insert_with(|| container.pod_ip.clone());
    }

    fn record_container(&mut self, container: cri::Container) {
        self.record_address(&container);
        // A start is reported twice: by the runtime's response, and by its event.
        if self.views.all().iter().any(|view| view.current.as_ref() == Some(&container)) {
            return;
        }
        // A pod without probes is ready when its start is noticed. A late list would hide that it does not listen yet.
        let is_probed =
            all_containers(&self.pod).any(|(_, it)| it.readiness_probe.is_some() || it.startup_probe.is_some());
        if self.context.assumes_worst_case && container.exit.is_none() && !is_probed {
            self.relist.list_now();
        } else {
            self.relist.container_changed();
        }
        if let Some(index) = self.views.container_reported(&self.pod, container) {
            self.sync_probes(index);
        }
    }

    /// Starts the probes that a container currently needs, and stops the others.
    fn sync_probes(&mut self, index: usize) {
        let current = self.views.all()[index].current.as_ref();
        let required = self.views.probes(&self.pod, index);
        for (kind, probe) in self.probe_tasks[index].retain(current.map_or("", |current| &current.id), required) {
            if let Some((container, task)) = current.zip(self.task(index)) {
                self.probe_tasks[index].start(kind, probe, container, task);
                // The first result of a readiness probe, which is always "not ready", counts as a change.
                if kind == ProbeKind::Readiness {
                    self.relist.verdict_changed();
                }
            }
        }
    }

    /// Notices the containers that have started or exited, and probes those that are not ready (Kubernetes:
    /// `UpdatePodStatus`).
    fn list_containers(&mut self) {
        self.views.listed(&self.pod);
        for index in 0..self.probe_tasks.len() {
            self.sync_probes(index);
            if !self.views.all()[index].ready {
                self.probe_tasks[index].trigger_readiness();
            }
        }
    }

    fn record(&self, event: PodEvent) {
        let PodEvent { container, event_type, reason, message } = event;
        let object =
            container.map_or_else(|| ObjectId::of(self.pod.as_ref()), |index| container_reference(&self.pod, index));
        self.context.record(EventRecord { object, event_type, reason, message });
    }

    /// Plans and performs the next actions, and reports the status. Returns the time of the next sync.
    async fn sync(&mut self, permit: Option<StatusPermit>) -> Option<tokio::time::Instant> {
        if let Some(rejection) = self.rejection.take() {
            let result = status_write::write(&self.context, &self.pod, rejection.status(&self.pod.status)).await;
            result.pod.into_iter().for_each(|pod| self.on_pod_change(pod));
            if result.accepted.is_some() {
                self.record(rejection.event());
            } else {
                self.rejection = Some(rejection);
            }
            return Some(later(tokio::time::Instant::now(), RETRY_DELAY));
        }
        if self.address.is_none() {
            self.address = self.context.addresses.lock().allocate();
        }
        self.allocate();
        self.views.force_unready(faults::process().strikes(PodEffect::Unready, &self.pod.metadata.uid));
        let now = faults::now();
        let addresses =
            Addresses { pod_ip: self.address.as_deref().unwrap_or_default(), host_ip: &self.context.host_ip };
        let mut decision = decide(&self.pod, self.views.all(), addresses, &self.context.timing, now);
        self.resize.report(&self.pod, self.views.all(), &mut decision, now);
        for action in &decision.actions {
            self.act(action);
        }
        // Events are derived from the stored status, so each sync yields the same events until the new status is
        // written. Record each event only once.
        for event in decision.events.iter().filter(|event| !self.recorded.contains(event)) {
            self.record(event.clone());
        }
        self.recorded = decision.events;
        let wait = decision.wake_at.map(|at| Duration::try_from(at.duration_since(now)).unwrap_or_default());
        let retry = self.resize.is_deferred().then(|| self.context.timing.seconds(1));
        let restart = decision.actions.contains(&Action::Restart).then_some(Duration::ZERO);
        let wait = wait.into_iter().chain(retry).chain(restart).min();
        let wake = wait.map(|wait| later(tokio::time::Instant::now(), wait));
        if !self.report(decision.status, permit) {
            return wake;
        }
        if is_pod_terminal(&self.pod) && !self.views.all().iter().any(ContainerView::is_running) {
            // The pod object may remain for a long time, and other pods may be waiting for its volumes.
            self.context.volumes.attached.release(&self.pod.metadata.uid);
            self.context.allocations.lock().release(&self.pod.metadata.uid);
        }
        if decision.actions.contains(&Action::Finish) {
            self.finished = self.finish().await;
            return (!self.finished).then(|| later(tokio::time::Instant::now(), RETRY_DELAY));
        }
        wake
    }

    /// Returns whether `status` is stored. If not, starts to write it once a permit is free and the last write has ended.
    fn report(&mut self, status: PodStatus, permit: Option<StatusPermit>) -> bool {
        if self.is_writing {
            return false;
        }
        if self.accepted.take().is_some_and(|accepted| *accepted == status) || status == self.pod.status {
            return true;
        }
        if let Some(permit) = permit.or_else(|| self.ticket.try_acquire(&self.context.permits)) {
            status_write::start(&self.inbox, self.context.clone(), permit, self.pod.clone(), status);
            self.is_writing = true;
        }
        false
    }

    fn task(&self, index: usize) -> Option<ContainerTask> {
        Some(ContainerTask {
            context: self.context.clone(),
            inbox: self.inbox.clone(),
            index,
            container: self.container(index)?.clone(),
            object: container_reference(&self.pod, index),
            pod_ip: self.address.clone().unwrap_or_default(),
            has_host_network: self.pod.spec.host_network,
            is_process: ImageKind::of(&self.views.all().get(index)?.image_id) != ImageKind::Simulated,
        })
    }

    fn act(&mut self, action: &Action) {
        self.views.action_started(action);
        match *action {
            Action::Pull(index) => self.task(index).into_iter().for_each(|task| task.pull(&self.pod, self.mounted_at)),
            Action::Start(index, attempt) => {
                self.task(index).into_iter().for_each(|task| task.start(self.pod.clone(), attempt));
            }
            Action::Terminate(index, termination) => {
                let id = self.views.all()[index].current.as_ref().map(|current| current.id.clone());
                if let (Some(task), Some(id)) = (self.task(index), id) {
                    task.terminate(id, termination);
                }
            }
            Action::Resize(index, resources) => {
                if let (Some(task), Some(current)) = (self.task(index), &self.views.all()[index].current) {
                    task.resize(current.id.clone(), resources);
                }
            }
            Action::Restart | Action::Finish => {}
        }
    }

    /// Removes the pod from the runtime and from the cluster. Returns whether that succeeded.
    async fn finish(&self) -> bool {
        let uid = self.pod.metadata.uid.clone();
        if let Err(error) =
            self.context.runtime.clone().remove_pod(cri::RemovePodRequest { pod_uid: uid.clone() }).await
        {
            tracing::debug!(%error, "could not remove a pod");
            return false;
        }
        self.context.volumes.remove(&uid).await;
        let api: Api<Pod> = Api::new(self.context.client.clone(), &self.pod.metadata.namespace);
        let params = DeleteParams { grace_period: Some(0), uid, ..DeleteParams::default() };
        match api.delete(&self.pod.metadata.name, params).await {
            Ok(_) => true,
            Err(error) if error.is_not_found() || error.is(Reason::Conflict) => true,
            Err(error) => {
                tracing::debug!(%error, "could not delete a terminated pod");
                false
            }
        }
    }
}

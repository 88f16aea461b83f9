//! Long-running container actions. Each action runs in its own task and sends its result to the pod worker.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Container, HostAlias, LifecycleHandler, Pod};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_platform::task;
use squall_proto::squall::cri::v1 as cri;
use squall_server::faults::mutants::Mutant;
use tokio::time::{Instant, sleep_until, timeout};

use super::context::WorkerContext;
use super::hooks::Target;
use super::images::Puller;
use super::inbox::{Inbox, Message};
use super::volumes::PodAddresses;
use super::{capacity, commands, config};
use crate::environment::{self, Downward};
use crate::lifecycle::{
    HandlerError, ResizeReport, Role, StartError, Termination, TerminationStage, all_containers, container_resources,
};
use crate::service_links::may_refer_to_links;
use crate::volumes::mounts::image_mounts;
use crate::volumes::sources::mounted_images;

/// One container of a pod, with everything needed to act on it.
pub struct ContainerTask {
    pub context: WorkerContext,
    pub inbox: Inbox,
    /// The index of the container among all containers of the pod.
    pub index: usize,
    pub container: Container,
    /// The object that the container's events refer to.
    pub object: ObjectId,
    pub pod_ip: String,
    pub has_host_network: bool,
    /// Whether the container runs a real program or image.
    pub is_process: bool,
}

impl ContainerTask {
    /// Pulls the images of the container's volumes and then its own image, as far as their pull policies require it.
    pub fn pull(self, pod: &Pod, not_before: Instant) {
        let puller = |image: &String, policy: &String| Puller {
            runtime: self.context.runtime.clone(),
            recorder: self.context.recorder.clone(),
            object: self.object.clone(),
            image: image.clone(),
            policy: policy.clone(),
        };
        let sources: BTreeMap<_, _> =
            mounted_images(pod, &self.container).map(|(mount, source)| (&mount.name, source)).collect();
        let of_volumes = sources.values().map(|source| puller(&source.reference, &source.pull_policy)).collect();
        let own = puller(&self.container.image, &self.container.image_pull_policy);
        spawn(&self.inbox.clone(), async move {
            if Instant::now() < not_before {
                sleep_until(not_before).await;
            }
            let result = own.get_after(of_volumes).await;
            self.notify(Message::Pulled(self.index, result)).await;
        });
    }

    /// Changes the resources of the running container with this ID.
    pub fn resize(self, id: String, resources: cri::Resources) {
        spawn(&self.inbox.clone(), async move {
            let request = cri::ResizeContainerRequest { id: id.clone(), resources: Some(resources) };
            let result = self.context.runtime.clone().resize_container(request).await;
            let error = result.err().map(|status| status.message().to_owned());
            self.notify(Message::Resized(ResizeReport { index: self.index, container: id, resources, error })).await;
        });
    }

    /// Starts the container if the config maps and secrets that it needs exist, and then runs its postStart hook.
    pub fn start(self, pod: Arc<Pod>, attempt: i32) {
        let tcp = self.container.ports.iter().filter(|port| matches!(port.protocol.as_str(), "" | "TCP"));
        let ports = tcp.filter_map(|port| u32::try_from(port.container_port).ok());
        let alias = |alias: &HostAlias| cri::HostAlias { address: alias.ip.clone(), names: alias.hostnames.clone() };
        let request = cri::StartContainerRequest {
            pod_uid: pod.metadata.uid.clone(),
            pod_namespace: pod.metadata.namespace.clone(),
            pod_name: pod.metadata.name.clone(),
            pod_ip: self.pod_ip.clone(),
            name: self.container.name.clone(),
            image: self.container.image.clone(),
            attempt,
            ports: ports.collect(),
            command: Vec::new(),
            args: Vec::new(),
            environment: Vec::new(),
            stdin: self.container.stdin,
            runs_once: commands::runs_once(&pod, self.index),
            hooks: commands::hook_commands(&self.container),
            message_path: self.container.termination_message_path.clone(),
            message_from_log: self.container.termination_message_policy == "FallbackToLogsOnError",
            whole_host_name: environment::fqdn(&pod).unwrap_or_default(),
            host_aliases: pod.spec.host_aliases.iter().map(alias).collect(),
            process: None,
            resources: Some(container_resources(&pod, &self.container)),
            node_ip: self.context.host_ip.clone(),
            host_network_node: if pod.spec.host_network { pod.spec.node_name.clone() } else { String::new() },
            image_mounts: Vec::new(),
            second_nanos: i64::try_from(self.context.timing.seconds(1).as_nanos()).unwrap_or(i64::MAX),
        };
        spawn(&self.inbox.clone(), async move {
            let result = match self.with_environment(request, &pod).await {
                Ok(request) => self.run(request).await,
                Err(problem) => Err(problem),
            };
            let started = result.as_ref().ok().map(|container| container.id.clone());
            if started.is_some() {
                if self.is_process
                    && let Some(message) = commands::ignored_fields(&pod, &self.container)
                {
                    self.record(EventType::Warning, "NotAsInKubernetes", message);
                }
                self.record(EventType::Normal, "Created", format!("Created container: {}", self.container.name));
                self.record(EventType::Normal, "Started", format!("Started container {}", self.container.name));
            }
            self.notify(Message::Started(self.index, result)).await;
            let hook = self.container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.post_start.as_ref());
            if let Some((id, hook)) = started.zip(hook) {
                let target = self.target(&id);
                let result = target.hook(hook).await.map_err(|problem| self.hook_failure_message(hook, problem));
                target.sync_ports().await;
                self.notify(Message::PostStarted(self.index, id, result)).await;
            }
        });
    }

    /// Sets up the container's volumes and environment variables, and expands the variables in its command.
    async fn with_environment(
        &self,
        request: cri::StartContainerRequest,
        pod: &Pod,
    ) -> Result<tonic::Request<cri::StartContainerRequest>, StartError> {
        let client = &self.context.client;
        let container = &self.container;
        let addresses = PodAddresses { pod_ip: &self.pod_ip, host_ip: &self.context.host_ip };
        let volumes = self.context.volumes.set_up(client, pod, addresses).await.map_err(StartError::Volume)?;
        config::check(client, pod, container).await?;
        let mut contents = config::contents(client, &pod.metadata.namespace, container).await?;
        // As in Kubernetes, no container starts until the Service cache has synced.
        self.context.services.wait_for(1).await;
        // Without an address, the runtime rejects the container.
        if !self.pod_ip.is_empty() {
            self.context.network_policies.wait_for_rules(pod).await;
        }
        let mut links = self.context.service_logs.links_of(pod, self.context.services.get("default", "kubernetes"));
        // If possible, leave it to the runtime to compute the variables, and only once a command reads them.
        if !self.context.is_runtime_in_process || self.is_process || may_refer_to_links(container) {
            contents.service_links = std::mem::take(&mut links).variables();
        }
        let downward =
            Downward { pod_ip: &self.pod_ip, host_ip: &self.context.host_ip, node: capacity::cpu_and_memory() };
        let variables = environment::variables(pod, container, &contents, downward);
        // A simulated container can read the service account token only from a command, so skip the token if there is
        // no command.
        if self.is_process || !container.command.is_empty() || !container.args.is_empty() {
            self.context.volumes.set_up_service_account(client, pod).await;
        }
        let process = self.is_process.then(|| commands::process_settings(pod, container, &variables));
        let real = self.is_process.then(|| Box::new(commands::real_settings(pod, container)));
        self.context.volumes.write_bundle(pod, container, &volumes, &variables, real).await?;
        let image_mounts = image_mounts(pod, container, &variables).map_err(StartError::Config)?;
        let expanded = |parts: &[String]| parts.iter().map(|part| environment::expand(part, &variables)).collect();
        let command = expanded(&container.command);
        let args = expanded(&container.args);
        let environment = variables.into_iter().map(|(name, value)| cri::Variable { name, value }).collect();
        let mut request = tonic::Request::new(cri::StartContainerRequest {
            command,
            args,
            environment,
            process,
            image_mounts,
            ..request
        });
        request.extensions_mut().insert(links);
        Ok(request)
    }

    async fn run(&self, request: tonic::Request<cri::StartContainerRequest>) -> Result<cri::Container, StartError> {
        let reply = self.context.runtime.clone().start_container(request).await;
        let reply = reply.map(tonic::Response::into_inner).map_err(|status| match status.code() {
            tonic::Code::FailedPrecondition => StartError::Config(status.message().to_owned()),
            _ => StartError::Runtime(status.message().to_owned()),
        })?;
        // Warn only on the first attempt of a simulated container. For a real program, warn on every attempt, because a
        // restart may find that the sandbox is no longer available.
        let should_warn = self.is_process || reply.container.as_ref().is_some_and(|container| container.attempt == 0);
        for warning in reply.warnings.iter().filter(|_| should_warn) {
            self.record(EventType::Warning, "NotAsInKubernetes", warning.clone());
        }
        reply.container.ok_or_else(|| StartError::Runtime("the runtime returned no container".to_owned()))
    }

    /// Performs the current stage of a container's termination.
    pub fn terminate(self, id: String, termination: Termination) {
        let inbox = self.inbox.clone();
        match termination.stage {
            TerminationStage::PreStop => spawn(&inbox, async move {
                self.pre_stop(&id, termination).await;
                self.notify(Message::PreStopped(self.index, id)).await;
            }),
            TerminationStage::Waiting => {}
            TerminationStage::Signalled => spawn(&inbox, async move { self.stop(id, termination).await }),
        }
    }

    async fn pre_stop(&self, id: &str, termination: Termination) {
        let hook = self.container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.pre_stop.as_ref());
        let Some(hook) = hook.filter(|_| !Mutant::NoDraining.is_on()) else { return };
        let problem = match timeout(termination.grace, self.target(id).hook(hook)).await {
            Ok(Ok(())) => return,
            Ok(Err(problem)) => self.hook_failure_message(hook, problem),
            Err(_) => {
                if self.is_process && self.context.timing.seconds(1) < Duration::from_secs(1) {
                    let text = format!(
                        "The preStop hook runs in real time, but its grace period was scaled to {:.1?}; \
                         use --timing k8s for the full grace period",
                        termination.grace
                    );
                    self.record(EventType::Warning, "NotAsInKubernetes", text);
                }
                "not completed within the grace period".to_owned()
            }
        };
        tracing::warn!(pod = self.object.name, container = self.container.name, problem, "a preStop hook failed");
        self.record(EventType::Warning, "FailedPreStopHook", "PreStopHook failed".to_owned());
    }

    /// Formats a hook failure as Kubernetes does.
    fn hook_failure_message(&self, hook: &LifecycleHandler, problem: HandlerError) -> String {
        let (HandlerError::Failed(problem) | HandlerError::Error(problem)) = problem;
        let kind = match (&hook.exec, &hook.http_get) {
            (Some(exec), _) => format!("Exec lifecycle hook ([{}])", exec.command.join(" ")),
            (_, Some(get)) => format!("HTTP lifecycle hook ({})", get.path),
            _ => return problem,
        };
        let ObjectId { name, namespace, uid, .. } = &self.object;
        let container = &self.container.name;
        format!("{kind} for Container {container:?} in Pod \"{name}_{namespace}({uid})\" failed - error: {problem}")
    }

    /// Signals a container, and kills it when the grace period ends. Both are requests to the runtime, so a container
    /// outlives its grace period while the runtime hangs.
    async fn stop(&self, id: String, termination: Termination) {
        let grace_period = termination.remaining_grace(&self.context.timing, squall_server::faults::now());
        self.request_stop(id.clone(), i64::MAX).await;
        tokio::time::sleep(grace_period).await;
        self.request_stop(id, 0).await;
    }

    async fn request_stop(&self, id: String, grace_period_millis: i64) {
        let request = cri::StopContainerRequest { id, grace_period_millis };
        if let Err(error) = self.context.runtime.clone().stop_container(request).await {
            // The runtime is gone, and so are its containers. The kubelet resyncs when the runtime is back.
            tracing::warn!(%error, "could not stop a container");
        }
    }

    /// Returns the container as the target of probes and hooks.
    pub fn target(&self, id: &str) -> Target {
        Target {
            container: self.container.clone(),
            id: id.to_owned(),
            pod_ip: self.pod_ip.clone(),
            localhost: if self.has_host_network { self.pod_ip.clone() } else { self.context.host_ip.to_string() },
            runtime: self.context.runtime.clone(),
            timing: self.context.timing,
            is_process: self.is_process,
        }
    }

    fn record(&self, event_type: EventType, reason: &'static str, message: String) {
        self.context.record(EventRecord { object: self.object.clone(), event_type, reason, message });
    }

    async fn notify(&self, message: Message) {
        // Ignore the error, because the worker may have stopped.
        drop(self.inbox.send(Box::new(message)).await);
    }
}

/// Refreshes the volumes of a running pod.
pub fn refresh(inbox: &Inbox, context: WorkerContext, pod: Arc<Pod>, pod_ip: String) {
    spawn(inbox, async move {
        let addresses = PodAddresses { pod_ip: &pod_ip, host_ip: &context.host_ip };
        if let Err(message) = context.volumes.set_up(&context.client, &pod, addresses).await {
            // Only report the failure. The existing files are left unchanged.
            let object = ObjectId::of(pod.as_ref());
            let event_type = EventType::Warning;
            let reason = "FailedMount";
            context.recorder.record(EventRecord { object, event_type, reason, message });
        }
    });
}

/// Runs `work` in a task that is cancelled when the worker stops, so a stopped kubelet has no further effects.
pub fn spawn(inbox: &Inbox, work: impl Future<Output = ()> + Send + 'static) {
    // Box the future, or the task would reserve space for it twice.
    let inbox = inbox.clone();
    let work = Box::pin(work);
    task::spawn(async move {
        tokio::select! {
            () = inbox.closed() => {}
            () = work => {}
        }
    });
}

/// Converts nanoseconds since the Unix epoch to a timestamp.
pub fn timestamp_from_nanos(nanos: i64) -> Timestamp {
    Timestamp::from_nanosecond(nanos.into()).unwrap_or_default()
}

/// Returns the object that the events of a pod's container refer to.
pub fn container_reference(pod: &Pod, index: usize) -> ObjectId {
    let found = all_containers(pod).nth(index);
    let part = match found {
        Some((Role::Init | Role::Sidecar, _)) => "initContainers",
        Some((Role::Ephemeral, _)) => "ephemeralContainers",
        Some((Role::Main, _)) | None => "containers",
    };
    let name = found.map_or("", |(_, container)| &container.name);
    ObjectId { field_path: format!("spec.{part}{{{name}}}"), ..ObjectId::of(pod) }
}

//! The containers of a node, by ID. A container is either simulated or runs a real program, and each run of a container
//! is called an attempt.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use squall_collections::Order;
use squall_platform::{task, time};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_sim_shell::network::{PodIdentity, PodNetwork};
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::Instant;
use tonic::Status;
use uuid::Uuid;

use super::backend::Backend;
use super::control::{Control, Exit, KILLED_EXIT_CODE};
use super::image_volumes::ImageVolumes;
use super::images::{PulledImages, Runnable};
use super::log::Log;
use super::network::Network;
use super::process::{self, InvalidUser, Process, ProcessSpec};
use super::simulated::{Simulated, port_warnings};
use super::termination_message::TerminationMessageSource;
use super::usage::Meter;
use super::{RuntimeConfig, memory_volumes};
use crate::service_links::ServiceLinks;

/// The number of unread events that are buffered for a kubelet. A kubelet that falls further behind must resync.
const EVENT_CAPACITY: usize = 256;
/// The maximum number of buffered output chunks of an `exec`.
const MAX_BUFFERED_CHUNKS: usize = 16;
/// The exit of a container whose program could not be started, as containerd reports it.
const NOT_STARTED: Exit = Exit { code: 128, reason: Some("StartError") };

/// The containers and the pulled images of a node. Clones share one state.
#[derive(Clone)]
pub struct Containers {
    inner: Arc<Inner>,
}

struct Inner {
    config: RuntimeConfig,
    state: Mutex<State>,
    images: PulledImages,
    image_volumes: ImageVolumes,
    events: broadcast::Sender<Arc<cri::Container>>,
}

#[derive(Default)]
struct State {
    containers: BTreeMap<String, ContainerEntry>,
}

struct ContainerEntry {
    info: cri::Container,
    control: watch::Sender<Control>,
    log: Arc<Log>,
    meter: Arc<Meter>,
    backend: Backend,
    termination_message: Arc<TerminationMessageSource>,
    task: Option<task::AbortHandle>,
}

/// A container that is about to run.
struct StartedContainer {
    backend: Backend,
    log: Arc<Log>,
    meter: Arc<Meter>,
    warnings: Vec<String>,
    /// Runs the container until it exits.
    run: BoxFuture<'static, Exit>,
}

impl Containers {
    /// Creates a state without containers or pulled images.
    pub fn new(config: &RuntimeConfig) -> Self {
        let inner = Inner {
            config: config.clone(),
            state: Mutex::default(),
            images: PulledImages::default(),
            image_volumes: ImageVolumes::default(),
            events: broadcast::Sender::new(EVENT_CAPACITY),
        };
        Self { inner: Arc::new(inner) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.inner.state.lock()
    }

    /// Returns all containers, including exited ones, and all pulled images.
    pub fn snapshot(&self) -> cri::StateReply {
        let state = self.state();
        cri::StateReply {
            containers: state.containers.values().map(|running| running.info.clone()).collect(),
            images: self.inner.images.names(),
        }
    }

    /// Returns the recent resource usage of the running containers, except those that are too new to have a sample.
    pub fn usage(&self) -> cri::UsageReply {
        let state = self.state();
        let now = Instant::now();
        let running = state.containers.values().filter(|running| running.info.exit.is_none());
        cri::UsageReply { containers: running.filter_map(|entry| entry.meter.usage(&entry.info, now)).collect() }
    }

    /// Subscribes to future container starts and exits.
    pub fn events(&self) -> broadcast::Receiver<Arc<cri::Container>> {
        self.inner.events.subscribe()
    }

    /// Returns the ID of an image and whether it is present.
    pub async fn image_status(&self, name: &str) -> cri::ImageStatusReply {
        self.inner.images.status(&self.inner.config, name).await
    }

    /// Pulls an image, unless it is present.
    pub async fn pull(&self, name: &str) -> Result<cri::PullImageReply, Status> {
        self.inner.images.pull(&self.inner.config, name).await
    }

    /// Runs a command in a container, or attaches to its main process. Stops when the output receiver is dropped.
    pub fn exec(
        &self,
        request: cri::ExecRequest,
        stdin: mpsc::Receiver<Bytes>,
    ) -> Result<mpsc::Receiver<Chunk>, Status> {
        let state = self.state();
        let running = state.containers.get(&request.id).filter(|running| running.info.exit.is_none());
        let running = running.ok_or_else(|| Status::failed_precondition("container not running"))?;
        let backend = running.backend.clone();
        let log = running.log.clone();
        let control = running.control.clone();
        drop(state);
        let (output, chunks) = mpsc::channel(MAX_BUFFERED_CHUNKS);
        task::spawn(async move {
            let mut progress = log.subscribe();
            let is_command = !request.command.is_empty();
            let running = backend.exec(request, stdin, &output, log, control);
            let code = tokio::select! {
                code = running => code,
                _ = progress.wait_for(|count| count.ended), if is_command => KILLED_EXIT_CODE,
                // The client disconnected. An attached shell keeps running.
                () = output.closed() => return,
            };
            drop(output.send(Chunk::ExitCode(code)).await);
        });
        Ok(chunks)
    }

    /// Starts a container, without waiting for it to listen. A repeated request for the same attempt returns the
    /// existing container. `links` adds to the environment variables of the request.
    pub async fn start(
        &self,
        mut request: cri::StartContainerRequest,
        links: ServiceLinks,
    ) -> Result<cri::StartContainerReply, Status> {
        let config = &self.inner.config;
        let runnable = self.inner.images.find(config, &request.image).await?;
        let same = |info: &cri::Container| {
            info.pod_uid == request.pod_uid && info.name == request.name && info.attempt == request.attempt
        };
        if let Some(running) = self.state().containers.values().find(|running| same(&running.info)) {
            return Ok(cri::StartContainerReply { container: Some(running.info.clone()), warnings: Vec::new() });
        }
        // A pod that has run before, and that this runtime does not know, has been through a reboot.
        if request.attempt > 0 && self.state().containers.values().all(|entry| entry.info.pod_uid != request.pod_uid) {
            let (paths, uid) = (config.paths.clone(), request.pod_uid.clone());
            let cleared = task::spawn_blocking(move || memory_volumes::clear(&paths, &uid)).await;
            cleared.map_err(std::io::Error::other).flatten()?;
        }
        let volume_warnings = Box::pin(self.inner.image_volumes.provide(config, &self.inner.images, &request)).await?;
        let no_address = |_| Status::invalid_argument(format!("{:?} is not an address", request.pod_ip));
        let ip = request.pod_ip.parse().map_err(no_address)?;
        let network =
            Network::new(config.services.clone(), config.dialer.clone(), PodIdentity::from_request(&mut request, ip));
        let info = cri::Container {
            id: Uuid::new_v4().simple().to_string(),
            pod_uid: request.pod_uid.clone(),
            pod_namespace: request.pod_namespace.clone(),
            pod_name: request.pod_name.clone(),
            pod_ip: request.pod_ip.clone(),
            name: request.name.clone(),
            image: request.image.clone(),
            attempt: request.attempt,
            started_at: nanos_now(),
            exit: None,
            resources: request.resources,
        };
        let termination_message = Arc::new(TerminationMessageSource {
            path: request.message_path.clone(),
            is_from_log: request.message_from_log,
        });
        let second = Duration::from_nanos(u64::try_from(request.second_nanos).unwrap_or(0));
        let (control, receiver) = watch::channel(Control::Run);
        let paths = config.paths.clone();
        let StartedContainer { backend, log, meter, warnings, run } = match runnable {
            Runnable::Real { program, .. } => {
                request.environment = links.with(request.environment);
                self.release_old_attempts(&info);
                let siblings = self.processes_of_pod(&request.pod_uid);
                let project = config.project.clone();
                let spec = ProcessSpec { request, id: info.id.clone(), program, project, network, paths, siblings };
                Box::pin(self.start_process(spec, info.clone(), second, receiver)).await?
            }
            Runnable::Simulated { image, warning } => {
                let (simulated, program, mut warnings) =
                    Simulated::new(request, links, &info.id, *image, network, paths, second);
                warnings.extend(warning);
                let log = Arc::new(Log::new());
                let meter = simulated.meter.clone();
                let run = simulated.run(program, log.clone(), config.listeners.clone(), receiver);
                StartedContainer { backend: Backend::Simulated(Box::new(simulated)), log, meter, warnings, run }
            }
        };
        let supervised = self.clone().supervise(info.id.clone(), backend.clone(), control.clone(), run);
        let mut state = self.state();
        let task = Some(task::spawn(supervised).abort_handle());
        state.containers.insert(
            info.id.clone(),
            ContainerEntry { info: info.clone(), control, log, meter, backend, termination_message, task },
        );
        self.publish(&info);
        Ok(cri::StartContainerReply { container: Some(info), warnings: [volume_warnings, warnings].concat() })
    }

    /// Runs a container until it exits, and exposes it to faults.
    async fn supervise(
        self,
        id: String,
        backend: Backend,
        control: watch::Sender<Control>,
        run: BoxFuture<'static, Exit>,
    ) {
        let signal =
            |signal| if signal == Control::Kill { self.kill(&id) } else { control.send_modify(|sent| *sent = signal) };
        tokio::select! {
            biased;
            exit = run => self.record_exit(&id, exit),
            never = backend.follow_faults(&id, signal) => match never {},
        }
    }

    /// Releases the files and logs of a real container's old attempts. Clients can request only the current and the
    /// previous attempt, so all earlier ones are released.
    fn release_old_attempts(&self, new: &cri::Container) {
        let is_old = |info: &cri::Container| {
            (&info.pod_uid, &info.name) == (&new.pod_uid, &new.name) && info.attempt < new.attempt.saturating_sub(1)
        };
        for old in self.state().containers.values_mut().filter(|old| is_old(&old.info) && old.info.exit.is_some()) {
            (old.backend, old.log) = (Backend::Gone(String::new()), Arc::new(Log::new()));
            old.log.end();
        }
    }

    /// Returns the real containers of a pod and their names, oldest first.
    fn processes_of_pod(&self, uid: &str) -> Vec<(String, Arc<Process>)> {
        let state = self.state();
        let mut of_pod: Vec<&ContainerEntry> =
            state.containers.values().filter(|entry| entry.info.pod_uid == uid).collect();
        of_pod.order_by_key(|entry| entry.info.started_at);
        let real = |entry: &ContainerEntry| {
            if let Backend::Real(real) = &entry.backend { Some((entry.info.name.clone(), real.clone())) } else { None }
        };
        of_pod.into_iter().filter_map(real).collect()
    }

    async fn start_process(
        &self,
        spec: ProcessSpec,
        info: cri::Container,
        second: Duration,
        control: watch::Receiver<Control>,
    ) -> Result<StartedContainer, Status> {
        let ports: Vec<u16> = spec.request.ports.iter().filter_map(|port| u16::try_from(*port).ok()).collect();
        let mut warnings: Vec<String> = port_warnings(
            spec.network.pod().address,
            &ports,
            "the pod is unreachable on that port while a host process uses it",
        )
        .collect();
        let supervisors = self.inner.config.supervisors.clone();
        let starting = task::spawn_blocking(move || {
            process::start(supervisors.as_deref().ok_or(std::io::ErrorKind::Unsupported)?, &spec)
        });
        let started = starting.await.map_err(std::io::Error::other).flatten();
        let log = Arc::new(Log::for_process());
        let meter = Arc::new(Meter::new(second, Instant::now()));
        let (backend, run) = match started {
            Ok(mut started) => {
                warnings.append(&mut started.warnings);
                let log = log.clone();
                let meter = meter.clone();
                let backend = Backend::Real(started.process.clone());
                let programs = self.inner.config.program_log.clone();
                (
                    backend,
                    async move { started.run(control, &log, &meter, &|line| programs.record(&info, line)).await }
                        .boxed(),
                )
            }
            Err(error) if InvalidUser::is_cause_of(&error) => {
                return Err(Status::failed_precondition(error.to_string()));
            }
            Err(error) => {
                // The host cannot run real programs. This is not the container's fault, so also report it in an event.
                if error.kind() == std::io::ErrorKind::Unsupported {
                    warnings.push(format!("The program was not started: {error}"));
                }
                (Backend::Gone(error.to_string()), std::future::ready(NOT_STARTED).boxed())
            }
        };
        Ok(StartedContainer { backend, log, meter, warnings, run })
    }

    /// Changes the resources of a container. Does nothing if the container has exited.
    pub async fn resize(&self, id: &str, resources: cri::Resources) -> Result<(), Status> {
        let parts = |entry: &ContainerEntry| (entry.backend.clone(), entry.info.name.clone());
        let running = self.state().containers.get(id).filter(|entry| entry.info.exit.is_none()).map(parts);
        let Some((backend, name)) = running else { return Ok(()) };
        backend.resize(name, resources).await.map_err(|error| Status::failed_precondition(error.to_string()))?;
        if let Some(entry) = self.state().containers.get_mut(id) {
            entry.info.resources = Some(resources);
        }
        Ok(())
    }

    /// Waits until the ports on which a container listens are reachable at its pod's address.
    pub async fn sync_ports(&self, id: &str) {
        let backend = self.state().containers.get(id).map(|entry| entry.backend.clone());
        if let Some(Backend::Real(process)) = backend {
            process.sync_ports().await;
        }
    }

    /// Asks a container to terminate, and kills it after the grace period.
    pub fn stop(&self, id: &str, grace: Duration) {
        if grace.is_zero() {
            return self.kill(id);
        }
        let parts = |running: &ContainerEntry| (running.control.clone(), running.log.subscribe());
        let Some((control, mut log)) = self.state().containers.get(id).map(parts) else { return };
        control.send_replace(Control::Terminate);
        // Hold only a weak reference, because the runtime may be dropped before the grace period expires.
        let runtime = Arc::downgrade(&self.inner);
        let id = id.to_owned();
        task::spawn(async move {
            if tokio::time::timeout(grace, log.wait_for(|log| log.ended)).await.is_err()
                && let Some(inner) = runtime.upgrade()
            {
                Self { inner }.kill(&id);
            }
        });
    }

    /// Kills a container. A real container only counts as exited once its processes have exited.
    fn kill(&self, id: &str) {
        let is_process = |running: &&ContainerEntry| matches!(running.backend, Backend::Real(_));
        let signalled = self
            .state()
            .containers
            .get(id)
            .filter(is_process)
            .map(|running| running.control.send_replace(Control::Kill));
        if signalled.is_none() {
            self.abort(id);
        }
    }

    fn abort(&self, id: &str) {
        let task = self.state().containers.get_mut(id).and_then(|running| running.task.take());
        if let Some(task) = task {
            task.abort();
            self.record_exit(id, Exit::from_code(KILLED_EXIT_CODE));
        }
    }

    /// Kills and removes all containers of a pod.
    pub fn remove_pod(&self, uid: &str) {
        let of_pod: Vec<String> = self
            .state()
            .containers
            .values()
            .filter(|running| running.info.pod_uid == uid)
            .map(|running| running.info.id.clone())
            .collect();
        for id in of_pod {
            self.abort(&id);
            self.state().containers.remove(&id);
        }
        self.inner.image_volumes.release(uid);
    }

    /// Kills and removes all containers, and removes all images.
    pub fn kill_all(&self) {
        let mut state = self.state();
        self.inner.images.clear();
        for running in std::mem::take(&mut *state).containers.into_values() {
            running.task.inspect(task::AbortHandle::abort);
            running.log.end();
        }
    }

    fn record_exit(&self, id: &str, Exit { code, reason }: Exit) {
        let reason = reason.unwrap_or(if code == 0 { "Completed" } else { "Error" }).to_owned();
        let finished_at = nanos_now();
        let is_running = |running: &&mut ContainerEntry| running.info.exit.is_none();
        let parts = |running: &mut ContainerEntry| {
            (running.log.clone(), running.backend.clone(), running.termination_message.clone())
        };
        let Some((log, backend, termination_message)) =
            self.state().containers.get_mut(id).filter(is_running).map(parts)
        else {
            return;
        };
        log.end();
        // Read the files without holding the state lock.
        let written = backend.take_message(&termination_message.path);
        let message = termination_message.message(code, &written, &log);
        let exited = self.state().containers.get_mut(id).filter(is_running).map(|running| {
            running.info.exit = Some(cri::Exit { code, finished_at, reason, message });
            running.task = None;
            running.info.clone()
        });
        exited.inspect(|info| self.publish(info));
    }

    /// Returns the log of a container.
    pub fn log(&self, id: &str) -> Result<Arc<Log>, Status> {
        let unknown = || Status::not_found(format!("there is no container {id:?}"));
        self.state().containers.get(id).map(|running| running.log.clone()).ok_or_else(unknown)
    }

    fn publish(&self, info: &cri::Container) {
        // Sending fails if no kubelet is subscribed, which is harmless.
        drop(self.inner.events.send(Arc::new(info.clone())));
    }
}

fn nanos_now() -> i64 {
    i64::try_from(time::now().as_nanosecond()).unwrap_or(i64::MAX)
}

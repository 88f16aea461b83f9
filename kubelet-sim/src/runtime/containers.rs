//! The containers of a node, by ID.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::Instant;
use tonic::Status;
use uuid::Uuid;

use super::Plan;
use super::app::{self, Exit, KILLED, Order};
use super::farewell::Farewell;
use super::log::Log;
use super::network::{Network, PodIdentity};
use super::process::{self, Process, Wanted};
use super::simulated::{Simulated, carried};
use super::usage::Meter;
use crate::catalogue::{Image, Installed, PROCESS};

/// The number of events that a kubelet may lag behind before it must resync.
const EVENTS: usize = 256;
/// The reported size of each image.
const IMAGE_BYTES: i64 = 50_000_000;
/// The maximum number of buffered output chunks of an `exec`.
const PIECES: usize = 16;
/// The exit of a container whose program could not be started, as containerd reports it.
const NOT_STARTED: Exit = Exit { code: 128, reason: Some("StartError") };

/// The containers and the pulled images of a node. Clones share one state.
#[derive(Clone)]
pub struct Containers {
    inner: Arc<Inner>,
}

struct Inner {
    plan: Plan,
    state: Mutex<State>,
    /// Held while an image is pulled.
    pulling: tokio::sync::Mutex<()>,
    events: broadcast::Sender<Arc<cri::Container>>,
}

#[derive(Default)]
struct State {
    containers: BTreeMap<String, Running>,
    images: BTreeSet<String>,
}

struct Running {
    info: cri::Container,
    orders: watch::Sender<Order>,
    log: Arc<Log>,
    meter: Arc<Meter>,
    body: Body,
    farewell: Arc<Farewell>,
    task: Option<tokio::task::AbortHandle>,
}

/// The implementation behind a container.
#[derive(Clone)]
enum Body {
    Simulated(Box<Simulated>),
    Real(Arc<Process>),
    /// A program that could not be started, with the reason, or an old attempt whose resources were released.
    Gone(String),
}

/// A container that is about to run.
struct Begun {
    body: Body,
    log: Arc<Log>,
    meter: Arc<Meter>,
    warnings: Vec<String>,
    /// Runs the container until it exits.
    run: BoxFuture<'static, Exit>,
}

impl Containers {
    /// Creates a state without containers or pulled images.
    pub fn new(plan: &Plan) -> Self {
        let inner = Inner {
            plan: plan.clone(),
            state: Mutex::default(),
            pulling: tokio::sync::Mutex::default(),
            events: broadcast::Sender::new(EVENTS),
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
            images: state.images.iter().cloned().collect(),
        }
    }

    /// Returns the recent resource usage of the running containers, except those that are too new to have a sample.
    pub fn usage(&self) -> cri::UsageReply {
        let (state, now) = (self.state(), Instant::now());
        let running = state.containers.values().filter(|running| running.info.exit.is_none());
        cri::UsageReply { containers: running.filter_map(|one| one.meter.usage(&one.info, now)).collect() }
    }

    /// Subscribes to future container starts and exits.
    pub fn events(&self) -> broadcast::Receiver<Arc<cri::Container>> {
        self.inner.events.subscribe()
    }

    /// Looks up an image, and locates its program if it is a process image.
    fn image(&self, name: &str) -> Result<(Image, Option<Installed>), Status> {
        let plan = &self.inner.plan;
        let missing = |reason: &str| {
            Status::not_found(format!(
                "failed to pull and unpack image {name:?}: failed to resolve reference {name:?}: not found: {reason}"
            ))
        };
        let image = plan.catalogue.find(name).ok_or_else(|| missing("the image catalog does not have it"))?;
        let Some(process) = &image.process else { return Ok((image, None)) };
        let keepers = plan.keepers.as_ref().ok_or_else(|| missing("the cluster has --process-images off"))?;
        let no_program = |reason: String| Status::not_found(format!("no program for image {name:?}: {reason}"));
        let program = process.find(&plan.project.directory).map_err(no_program)?;
        if process.is_from_image_name && keepers.confines_programs() {
            program.files.iter().try_for_each(|file| plan.project.check_program(file)).map_err(no_program)?;
        }
        Ok((image, Some(program)))
    }

    /// Returns the ID of an image and whether it is present. A process image is present if its file exists.
    pub fn image_status(&self, name: &str) -> cri::ImageStatusReply {
        let is_pulled = self.state().images.contains(name);
        match self.image(name) {
            Ok((image, program)) => cri::ImageStatusReply {
                present: is_pulled || program.is_some() && image.pull_time.is_zero(),
                image_id: image_id(name, program.as_ref()),
            },
            Err(_) => cri::ImageStatusReply::default(),
        }
    }

    /// Pulls an image. As in Kubernetes, pulls run one at a time, and an image that is present is not fetched again.
    pub async fn pull(&self, name: &str) -> Result<cri::PullImageReply, Status> {
        let (image, program) = self.image(name)?;
        let _turn = self.inner.pulling.lock().await;
        let start = Instant::now();
        if !self.state().images.contains(name) {
            tokio::time::sleep(image.pull_time).await;
            self.state().images.insert(name.to_owned());
        }
        let pull_nanos = i64::try_from(start.elapsed().as_nanos()).unwrap_or(i64::MAX);
        Ok(cri::PullImageReply { image_id: image_id(name, program.as_ref()), size_bytes: IMAGE_BYTES, pull_nanos })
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
        let (body, log, orders) = (running.body.clone(), running.log.clone(), running.orders.clone());
        drop(state);
        let (output, pieces) = mpsc::channel(PIECES);
        tokio::spawn(async move {
            let (mut news, is_command) = (log.news(), !request.command.is_empty());
            let running = async {
                match body {
                    Body::Simulated(simulated) => simulated.exec(request, (stdin, &output), log, orders).await,
                    Body::Real(process) => process.exec(request, stdin, &output).await,
                    Body::Gone(_) => KILLED,
                }
            };
            let code = tokio::select! {
                code = running => code,
                _ = news.wait_for(|count| count.ended), if is_command => KILLED,
                // The client disconnected. An attached shell keeps running.
                () = output.closed() => return,
            };
            drop(output.send(Chunk::ExitCode(code)).await);
        });
        Ok(pieces)
    }

    /// Starts a container, without waiting for it to listen. A repeated request for the same attempt returns the
    /// existing container.
    pub async fn start(&self, mut request: cri::StartContainerRequest) -> Result<cri::StartContainerReply, Status> {
        let (plan, (image, program)) = (&self.inner.plan, self.image(&request.image)?);
        let same = |info: &cri::Container| {
            info.pod_uid == request.pod_uid && info.name == request.name && info.attempt == request.attempt
        };
        if let Some(running) = self.state().containers.values().find(|running| same(&running.info)) {
            return Ok(cri::StartContainerReply { container: Some(running.info.clone()), warnings: Vec::new() });
        }
        let no_address = |_| Status::invalid_argument(format!("{:?} is not an address", request.pod_ip));
        let ip = request.pod_ip.parse().map_err(no_address)?;
        let network = Network::new(plan.services.clone(), plan.dialer.clone(), PodIdentity::of(&mut request, ip));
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
        };
        let farewell = Arc::new(Farewell { path: request.message_path.clone(), is_from_log: request.message_from_log });
        let second = Duration::from_nanos(u64::try_from(request.second_nanos).unwrap_or(0));
        let (orders, receiver) = watch::channel(Order::Run);
        let places = plan.places.clone();
        let Begun { body, log, meter, warnings, run } = match program {
            Some(program) => {
                self.forget_before(&info);
                let siblings = self.real_ones(&request.pod_uid);
                let project = plan.project.clone();
                let wanted = Wanted { request, id: info.id.clone(), program, project, network, places, siblings };
                Box::pin(self.begin_real(wanted, info.clone(), second, receiver)).await
            }
            None => {
                let (simulated, program, warnings) = Simulated::of(request, &info.id, image, (network, places, second));
                let (place, log) = (simulated.place.clone(), Arc::new(Log::new()));
                let meter = place.meter.clone();
                let container = app::Container { program, place, log: log.clone(), listeners: plan.listeners.clone() };
                Begun {
                    body: Body::Simulated(Box::new(simulated)),
                    log,
                    meter,
                    warnings,
                    run: app::run(container, receiver).boxed(),
                }
            }
        };
        let (containers, id, mut state) = (self.clone(), info.id.clone(), self.state());
        let task = Some(tokio::spawn(async move { containers.ended(&id, run.await) }).abort_handle());
        state
            .containers
            .insert(info.id.clone(), Running { info: info.clone(), orders, log, meter, body, farewell, task });
        self.tell(&info);
        Ok(cri::StartContainerReply { container: Some(info), warnings })
    }

    /// Releases the files and logs of a real container's attempts before the previous one, because no client can
    /// request them.
    fn forget_before(&self, new: &cri::Container) {
        let is_old = |info: &cri::Container| {
            (&info.pod_uid, &info.name) == (&new.pod_uid, &new.name) && info.attempt < new.attempt.saturating_sub(1)
        };
        for old in self.state().containers.values_mut().filter(|old| is_old(&old.info) && old.info.exit.is_some()) {
            (old.body, old.log) = (Body::Gone(String::new()), Arc::new(Log::new()));
            old.log.end();
        }
    }

    /// Returns the real containers of a pod and their names, oldest first.
    fn real_ones(&self, uid: &str) -> Vec<(String, Arc<Process>)> {
        let state = self.state();
        let mut of_pod: Vec<&Running> = state.containers.values().filter(|one| one.info.pod_uid == uid).collect();
        of_pod.sort_by_key(|one| one.info.started_at);
        let real = |one: &Running| {
            if let Body::Real(real) = &one.body { Some((one.info.name.clone(), real.clone())) } else { None }
        };
        of_pod.into_iter().filter_map(real).collect()
    }

    async fn begin_real(
        &self,
        wanted: Wanted,
        info: cri::Container,
        second: Duration,
        orders: watch::Receiver<Order>,
    ) -> Begun {
        let ports: Vec<u16> = wanted.request.ports.iter().filter_map(|port| u16::try_from(*port).ok()).collect();
        let mut warnings: Vec<String> = carried(
            wanted.network.pod().address,
            &ports,
            "the pod is unreachable on that port while a host process uses it",
        )
        .collect();
        let keepers = self.inner.plan.keepers.clone();
        let starting = tokio::task::spawn_blocking(move || {
            process::start(keepers.as_deref().ok_or(std::io::ErrorKind::Unsupported)?, &wanted)
        });
        let started = starting.await.map_err(std::io::Error::other).flatten();
        let (log, meter) = (Arc::new(Log::of_process()), Arc::new(Meter::new(second, Instant::now())));
        let (body, run) = match started {
            Ok(mut started) => {
                warnings.append(&mut started.warnings);
                let (log, meter, body) = (log.clone(), meter.clone(), Body::Real(started.process.clone()));
                let losses = self.inner.plan.dialer.losses.clone();
                (
                    body,
                    async move { started.run(orders, &log, &meter, &|line| losses.quote(&info, line)).await }.boxed(),
                )
            }
            Err(error) => {
                // The cause is the host, not the container, so also report it in an event.
                if error.kind() == std::io::ErrorKind::Unsupported {
                    warnings.push(format!("The program was not started: {error}"));
                }
                (Body::Gone(error.to_string()), std::future::ready(NOT_STARTED).boxed())
            }
        };
        Begun { body, log, meter, warnings, run }
    }

    /// Asks a container to terminate, and kills it after the grace period.
    pub fn stop(&self, id: &str, grace: Duration) {
        if let Some(running) = self.state().containers.get(id) {
            running.orders.send_replace(Order::End);
        }
        // The runtime may be dropped before the grace period expires.
        let (runtime, id) = (Arc::downgrade(&self.inner), id.to_owned());
        tokio::spawn(async move {
            tokio::time::sleep(grace).await;
            if let Some(inner) = runtime.upgrade() {
                Self { inner }.kill(&id);
            }
        });
    }

    /// Kills a container. A real container only counts as exited once its processes have exited.
    fn kill(&self, id: &str) {
        let is_real = |running: &&Running| matches!(running.body, Body::Real(_));
        let told =
            self.state().containers.get(id).filter(is_real).map(|running| running.orders.send_replace(Order::Kill));
        if told.is_none() {
            self.abort(id);
        }
    }

    fn abort(&self, id: &str) {
        let task = self.state().containers.get_mut(id).and_then(|running| running.task.take());
        if let Some(task) = task {
            task.abort();
            self.ended(id, Exit::with(KILLED));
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
    }

    /// Kills and removes all containers.
    pub fn end(&self) {
        for running in std::mem::take(&mut *self.state()).containers.into_values() {
            running.task.inspect(tokio::task::AbortHandle::abort);
            running.log.end();
        }
    }

    fn ended(&self, id: &str, Exit { code, reason }: Exit) {
        let reason = reason.unwrap_or(if code == 0 { "Completed" } else { "Error" }).to_owned();
        let finished_at = nanos_now();
        let runs = |running: &&mut Running| running.info.exit.is_none();
        let parts = |running: &mut Running| (running.log.clone(), running.body.clone(), running.farewell.clone());
        let Some((log, body, farewell)) = self.state().containers.get_mut(id).filter(runs).map(parts) else { return };
        log.end();
        // Read the files without holding the state lock.
        let written = match body {
            Body::Simulated(simulated) => simulated.take_message(&farewell.path),
            Body::Real(process) => process.take_message(),
            Body::Gone(reason) => reason,
        };
        let message = farewell.message(code, &written, &log);
        let exited = self.state().containers.get_mut(id).filter(runs).map(|running| {
            running.info.exit = Some(cri::Exit { code, finished_at, reason, message });
            running.task = None;
            running.info.clone()
        });
        exited.inspect(|info| self.tell(info));
    }

    /// Returns the log of a container.
    pub fn log(&self, id: &str) -> Result<Arc<Log>, Status> {
        let unknown = || Status::not_found(format!("there is no container {id:?}"));
        self.state().containers.get(id).map(|running| running.log.clone()).ok_or_else(unknown)
    }

    fn tell(&self, info: &cri::Container) {
        // Without a kubelet there is no subscriber.
        drop(self.inner.events.send(Arc::new(info.clone())));
    }
}

fn nanos_now() -> i64 {
    i64::try_from(Timestamp::now().as_nanosecond()).unwrap_or(i64::MAX)
}

fn image_id(name: &str, program: Option<&Installed>) -> String {
    if let Some(path) = program.and_then(|program| program.command.first()) {
        return format!("{PROCESS}{path}");
    }
    let repository = name.split(':').next().unwrap_or(name);
    format!("docker.io/{repository}@sha256:{:064x}", fnv(name))
}

/// Hashes a name to a stable number (FNV-1a), which need not be unique.
fn fnv(text: &str) -> u128 {
    text.bytes().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |hash, byte| {
        (hash ^ u128::from(byte)).wrapping_mul(0x0000_0000_0100_0000_0000_0000_0000_013b)
    })
}

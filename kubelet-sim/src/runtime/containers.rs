//! The containers of a node, by id.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use squall_process::carried::{carrier, refused};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Piece;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::Instant;
use tonic::Status;
use uuid::Uuid;

use super::Plan;
use super::app::{self, Exit};
use super::command::{Command, follow};
use super::farewell::Farewell;
use super::files::{Contents, Files};
use super::log::Log;
use super::network::{Network, PodIdentity};
use super::order::Order;
use super::program::{self, Chosen, Program, Read};
use super::site::Site;
use super::surroundings::Surroundings;
use super::usage::Meter;
use crate::catalogue::{Image, Nature};

/// Number of events that a kubelet may lag behind before it has to read the state again.
const EVENTS: usize = 256;
/// The reported size of each image.
const IMAGE_BYTES: i64 = 50_000_000;
/// Number of pieces of output that may wait to be read.
const PIECES: usize = 16;
/// The message about a command that is to end.
const NOT_SIMULATED: &str = "is not simulated: it does nothing, and ends at once with exit code 0";
/// The exit code of a container that was killed.
const KILLED: i32 = 137;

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
    place: Surroundings,
    farewell: Arc<Farewell>,
    /// Whether it is a shell that waits for somebody to type.
    waits: bool,
    task: Option<tokio::task::AbortHandle>,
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

    /// Returns all containers, including ended ones, and all pulled images.
    pub fn snapshot(&self) -> cri::StateReply {
        let state = self.state();
        cri::StateReply {
            containers: state.containers.values().map(|running| running.info.clone()).collect(),
            images: state.images.iter().cloned().collect(),
        }
    }

    /// Returns what the running containers have used lately, but for those that are too young to say.
    pub fn usage(&self) -> cri::UsageReply {
        let (state, now) = (self.state(), Instant::now());
        let running = state.containers.values().filter(|running| running.info.exit.is_none());
        cri::UsageReply { containers: running.filter_map(|one| one.place.meter.usage(&one.info, now)).collect() }
    }

    /// Subscribes to the containers that start or end from now on.
    pub fn events(&self) -> broadcast::Receiver<Arc<cri::Container>> {
        self.inner.events.subscribe()
    }

    fn image(&self, name: &str) -> Result<Image, Status> {
        self.inner.plan.catalogue.find(name).ok_or_else(|| {
            Status::not_found(format!(
                "failed to pull and unpack image {name:?}: failed to resolve reference {name:?}: not found: the image catalogue \
                 does not have it"
            ))
        })
    }

    /// Returns the id of an image, and whether it is present.
    pub fn image_status(&self, name: &str) -> cri::ImageStatusReply {
        cri::ImageStatusReply { present: self.state().images.contains(name), image_id: image_id(name) }
    }

    /// Waits until an image is present. Kubernetes: pulls run one at a time; a present image is not fetched again.
    pub async fn pull(&self, name: &str) -> Result<cri::PullImageReply, Status> {
        let image = self.image(name)?;
        let _turn = self.inner.pulling.lock().await;
        let start = Instant::now();
        if !self.state().images.contains(name) {
            tokio::time::sleep(image.pull_time).await;
            self.state().images.insert(name.to_owned());
        }
        let pull_nanos = i64::try_from(start.elapsed().as_nanos()).unwrap_or(i64::MAX);
        Ok(cri::PullImageReply { image_id: image_id(name), size_bytes: IMAGE_BYTES, pull_nanos })
    }

    /// Runs a command in a container, or attaches to its process. It ends if nobody reads its output.
    pub fn exec(
        &self,
        request: cri::ExecRequest,
        stdin: mpsc::Receiver<Bytes>,
    ) -> Result<mpsc::Receiver<Piece>, Status> {
        let state = self.state();
        let running = state.containers.get(&request.id).filter(|running| running.info.exit.is_none());
        let running = running.ok_or_else(|| Status::failed_precondition("container not running"))?;
        let (place, log, orders) = (running.place.clone(), running.log.clone(), running.orders.clone());
        let leaves = running.waits && request.stdin && request.command.is_empty();
        drop(state);
        let (output, pieces) = mpsc::channel(PIECES);
        let words = if leaves { vec!["sh".to_owned()] } else { request.command };
        tokio::spawn(async move {
            let running = async {
                if words.is_empty() {
                    return follow(&output, stdin, log, request.tty).await;
                }
                let stdin = request.stdin.then_some(stdin);
                let command = Command { words, stdin, tty: request.tty, output: output.clone() };
                let mut news = log.news();
                tokio::select! {
                    code = command.run(&place) => code,
                    _ = news.wait_for(|count| count.ended) => KILLED,
                }
            };
            let code = tokio::select! {
                code = running => code,
                // A shell that somebody merely lost sight of goes on waiting.
                () = output.closed() => return,
            };
            let told = if leaves {
                orders.send_replace(Order::Leave(code));
                // Kubernetes: the exit code is that of the container, and attaching to it has succeeded.
                0
            } else {
                code
            };
            drop(output.send(Piece::ExitCode(told)).await);
        });
        Ok(pieces)
    }

    /// Starts a container. It listens later, after the start time of its image. A repeated request for an attempt returns
    /// the existing container.
    pub fn start(&self, mut request: cri::StartContainerRequest) -> Result<cri::StartContainerReply, Status> {
        // One with a port is a server, whatever its pod says of restarts.
        request.runs_once &= request.ports.is_empty();
        let image = self.image(&request.image)?;
        let same = |info: &cri::Container| {
            info.pod_uid == request.pod_uid && info.name == request.name && info.attempt == request.attempt
        };
        if let Some(running) = self.state().containers.values().find(|running| same(&running.info)) {
            return Ok(cri::StartContainerReply { container: Some(running.info.clone()), warnings: Vec::new() });
        }
        let ip = request
            .pod_ip
            .parse()
            .map_err(|_| Status::invalid_argument(format!("{:?} is not an address", request.pod_ip)))?;
        let id = Uuid::new_v4().simple().to_string();
        let contents = if image.nature == Nature::Server { Contents::Application } else { Contents::System };
        let files = Files::new(self.inner.plan.places.clone(), &request.pod_uid, &request.name, &id, contents);
        let read = |path: &str| files.text(path);
        let chosen = program::choose(&image, &request, &read);
        let warnings = warnings(&chosen, &image, &request, (ip, &read));
        let second = Duration::from_nanos(u64::try_from(request.second_nanos).unwrap_or(0));
        let pod = PodIdentity::of(&mut request, ip);
        let network = Network::new(self.inner.plan.services.clone(), self.inner.plan.dialer.clone(), pod);
        let declared = request.ports.first().and_then(|port| u16::try_from(*port).ok());
        let any_port = image.port.is_none().then(|| declared.unwrap_or(Image::USUAL_PORT));
        let info = cri::Container {
            id,
            pod_uid: request.pod_uid,
            pod_namespace: request.pod_namespace,
            pod_name: request.pod_name,
            pod_ip: request.pod_ip,
            name: request.name,
            image: request.image,
            attempt: request.attempt,
            started_at: nanos_now(),
            exit: None,
        };
        let (orders, receiver) = watch::channel(Order::Run);
        let log = Arc::new(Log::new());
        if matches!(&chosen.program, Program::Server(server) if server.site == Site::Image) {
            // A real one would write whatever it needs. Of agnhost, everything is known.
            files.open_up();
        }
        let place = Surroundings {
            image: Arc::new(image),
            network: network.with_any_port(any_port),
            second,
            environment: request.environment.into(),
            files,
            began: Instant::now(),
            runs_once: request.runs_once,
            meter: Arc::new(Meter::new(second, Instant::now())),
        };
        let waits = chosen.program == Program::Terminal;
        let farewell = Arc::new(Farewell { path: request.message_path, is_from_log: request.message_from_log });
        let running =
            Running { info: info.clone(), orders, log: log.clone(), place: place.clone(), farewell, waits, task: None };
        self.state().containers.insert(info.id.clone(), running);
        let (containers, id) = (self.clone(), info.id.clone());
        let listeners = self.inner.plan.listeners.clone();
        let container = app::Container { program: chosen.program, place, log, listeners };
        let task = tokio::spawn(async move {
            let exit = app::run(container, receiver).await;
            containers.ended(&id, exit);
        });
        if let Some(running) = self.state().containers.get_mut(&info.id) {
            running.task = Some(task.abort_handle());
        }
        self.tell(&info);
        Ok(cri::StartContainerReply { container: Some(info), warnings })
    }

    /// Asks a container to end, and kills it after the grace period.
    pub fn stop(&self, id: &str, grace: Duration) {
        if let Some(running) = self.state().containers.get(id) {
            running.orders.send_replace(Order::End);
        }
        // It may be over before the grace period is.
        let (runtime, id) = (Arc::downgrade(&self.inner), id.to_owned());
        tokio::spawn(async move {
            tokio::time::sleep(grace).await;
            if let Some(inner) = runtime.upgrade() {
                Self { inner }.kill(&id);
            }
        });
    }

    fn kill(&self, id: &str) {
        let task = self.state().containers.get_mut(id).and_then(|running| running.task.take());
        if let Some(task) = task {
            task.abort();
            self.ended(id, Exit { code: KILLED });
        }
    }

    /// Kills the remaining containers of a pod, and forgets the pod.
    pub fn remove_pod(&self, uid: &str) {
        let of_pod: Vec<String> = self
            .state()
            .containers
            .values()
            .filter(|running| running.info.pod_uid == uid)
            .map(|running| running.info.id.clone())
            .collect();
        for id in of_pod {
            self.kill(&id);
            self.state().containers.remove(&id);
        }
    }

    /// Kills all containers and forgets them.
    pub fn end(&self) {
        for running in std::mem::take(&mut *self.state()).containers.into_values() {
            running.task.inspect(tokio::task::AbortHandle::abort);
            running.log.end();
        }
    }

    fn ended(&self, id: &str, Exit { code }: Exit) {
        let reason = if code == 0 { "Completed" } else { "Error" }.to_owned();
        let finished_at = nanos_now();
        let runs = |running: &&mut Running| running.info.exit.is_none();
        let parts =
            |running: &mut Running| (running.log.clone(), running.place.files.clone(), running.farewell.clone());
        let Some((log, files, farewell)) = self.state().containers.get_mut(id).filter(runs).map(parts) else { return };
        log.end();
        // Files are read while nobody waits for the state.
        let message = farewell.message(code, &files, &log);
        let ended = self.state().containers.get_mut(id).filter(runs).map(|running| {
            running.info.exit = Some(cri::Exit { code, finished_at, reason, message });
            running.task = None;
            running.info.clone()
        });
        let Some(info) = ended else { return };
        files.clear();
        self.tell(&info);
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

/// Says what is not as the pod of a container asks for.
fn warnings(
    chosen: &Chosen,
    image: &Image,
    request: &cri::StartContainerRequest,
    (ip, read): (IpAddr, Read<'_>),
) -> Vec<String> {
    let ignored = chosen.ignored.as_ref().map(|command| match chosen.program {
        Program::Command(..) if request.runs_once && !program::is_server(command) => {
            format!("The command {command:?} {NOT_SIMULATED}")
        }
        _ => format!("The command {command:?} has no effect: simulated containers run as their image does"),
    });
    let hooks = request.hooks.iter().filter_map(|hook| program::unsimulated(&hook.command, image, read));
    let hooks = hooks.map(|command| format!("The command {command:?} of a hook {NOT_SIMULATED}"));
    let ports = match &chosen.program {
        Program::Server(server) | Program::Command(_, Some(server)) => server.ports.as_slice(),
        _ => &[],
    };
    let carried = ports.iter().filter_map(|port| {
        let address = SocketAddr::new(ip, *port);
        // Without a listener, the port is free again at once.
        let bound = app::open(address).and_then(|socket| socket.local_addr()).ok()?;
        match carrier(address) {
            _ if bound == address => None,
            Some(carrier) if bound == carrier => Some(refused(address, carrier)),
            _ => Some(format!("Port {port} is taken: another one carries it, which the container's log names")),
        }
    });
    ignored.into_iter().chain(hooks).chain(carried).collect()
}

fn nanos_now() -> i64 {
    i64::try_from(Timestamp::now().as_nanosecond()).unwrap_or(i64::MAX)
}

fn image_id(name: &str) -> String {
    let repository = name.split(':').next().unwrap_or(name);
    format!("docker.io/{repository}@sha256:{:064x}", fnv(name))
}

/// Hashes a name to a stable number; it need not be unique.
fn fnv(text: &str) -> u128 {
    text.bytes().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |hash, byte| {
        (hash ^ u128::from(byte)).wrapping_mul(0x0000_0000_0100_0000_0000_0000_0000_013b)
    })
}

//! The container runtime of a node. It runs simulated and real containers, forwards Service traffic, and serves its API
//! on a Unix socket.
//!
//! There are two backends. `simulated` runs containers whose behavior is described by the image catalog, and `process`
//! runs real programs. Both backends use `network`, and `containers` picks the backend for each container. `service`
//! implements the API. `control`, `freezer`, `limits`, `log`, `usage` and `termination_message` contain code that the
//! backends share. `images` looks up and pulls images, and `image_volumes` provides their files as volumes.
//! `memory_volumes` clears what a reboot would lose. `program_log` keeps the output of real programs for reports.

mod backend;
mod containers;
mod control;
mod freezer;
mod image_volumes;
mod images;
mod limits;
mod log;
mod memory_volumes;
mod network;
#[cfg_attr(any(not(target_os = "linux"), feature = "portable"), path = "process/portable.rs")]
mod process;
mod program_log;
mod service;
mod simulated;
mod termination_message;
mod usage;

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail};
use squall_platform::net::UnixListener;
use squall_proto::squall::cri::v1::runtime_server::RuntimeServer;
use squall_server::flags::ContainerFlags;
use squall_server::{Gateway, grpc};
use squall_sim_shell::volumes::paths::DataPaths;
use tokio::sync::Semaphore;
use tonic::service::Routes;

use crate::catalog::{CatalogSource, Project, UnknownImages};
use network::Services;
use network::dialer::{Dialer, LinkLookup};
use network::proxy::{Proxy, Retries};
use process::LazySupervisor;
use program_log::ProgramLog;
use service::RuntimeService;

pub use process::{SandboxFeature, check_sandbox, run_client, run_isolated, run_proxy};
pub use service::InProcessRuntime;
pub(crate) use service::SharedProxy;
pub use simulated::command::SIMULATED_NOTICE;

/// The configuration and shared state of a runtime.
#[derive(Clone)]
pub struct RuntimeConfig {
    catalog: CatalogSource,
    dialer: Dialer,
    program_log: ProgramLog,
    retries: Retries,
    /// The Services that containers can resolve.
    services: Services,
    /// Limits the number of ports that containers listen on, with one permit per port.
    listeners: Arc<Semaphore>,
    /// The locations of the containers' files.
    paths: DataPaths,
    /// The sandbox supervisor, which starts real programs. `None` if `process:` images are disabled.
    supervisors: Option<Arc<LazySupervisor>>,
    /// The project directory, against which relative program paths are resolved.
    project: Arc<Project>,
}

impl RuntimeConfig {
    /// Creates the configuration from the flags, and loads the image catalog.
    pub fn from_flags(flags: &ContainerFlags, gateway: Gateway) -> anyhow::Result<Self> {
        let retries = if flags.retry_backends { Retries::EachBackend } else { Retries::None };
        let unknown_images = if flags.strict_images { UnknownImages::Reject } else { UnknownImages::Run };
        let catalog = CatalogSource::open(flags.images.as_deref(), unknown_images)?;
        let listeners = Arc::new(Semaphore::new(Semaphore::MAX_PERMITS));
        let (dialer, program_log) = (Dialer::new(gateway), ProgramLog::open(flags.losses.as_deref())?);
        let services = Services::default();
        let paths = DataPaths::for_cluster();
        let supervisors = LazySupervisor::new(flags.process_images).map(Arc::new);
        let project = Arc::new(Project::at(flags.program_dir.as_deref().unwrap_or(Path::new("."))));
        Ok(Self { catalog, dialer, program_log, retries, services, listeners, paths, supervisors, project })
    }

    /// Kills all real programs and waits until they have exited.
    pub fn kill_programs(&self) {
        self.supervisors.iter().for_each(|supervisors| supervisors.shut_down());
    }

    /// Limits the total number of ports that containers listen on. Beyond the limit, containers run without listening.
    pub fn with_max_listeners(self, max: usize) -> Self {
        Self { listeners: Arc::new(Semaphore::new(max)), ..self }
    }

    /// Routes Service connections through the given node links, so that traffic pauses while a node is partitioned.
    pub fn with_node_links(self, links: LinkLookup) -> Self {
        Self { dialer: Dialer { links, ..self.dialer }, ..self }
    }
}

/// Serves the runtime's API on a socket. The kubelet's routes go to `proxy`, and are refused without one.
pub(crate) async fn serve(
    config: &RuntimeConfig,
    socket: &Path,
    proxy: Option<SharedProxy>,
) -> anyhow::Result<Infallible> {
    let listener = UnixListener::bind(socket).with_context(|| format!("listening on {}", socket.display()))?;
    tracing::info!(socket = %socket.display(), "serving");
    let service = RuntimeServer::new(RuntimeService::new(config, proxy));
    let routes = Routes::new(service).add_service(config.dialer.firewall.server());
    tokio::select! {
        never = grpc::serve_direct(socket, routes.clone()) => match never {},
        () = grpc::serve_unix(listener, routes) => bail!("the runtime's server stopped"),
    }
}

/// Creates a proxy whose backends are in this process, and so need no gateway.
pub(crate) fn local_proxy() -> SharedProxy {
    Arc::new(Proxy::new(Dialer::new(Gateway::default()), Retries::None).into())
}

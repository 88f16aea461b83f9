//! The container runtime of a node. It runs simulated and real containers and the Service data plane, and serves its
//! API on a Unix socket.

mod agnhost;
mod app;
mod command;
mod containers;
mod dialer;
mod farewell;
mod files;
mod gate;
mod input;
mod log;
mod network;
mod outlet;
mod process;
mod program;
mod proxy;
mod reviews;
mod service;
mod shell;
mod simulated;
mod site;
mod streams;
mod surroundings;
mod terminal;
mod tools;
mod usage;
mod value;
mod variables;

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use squall_process::flags::{ContainerFlags, RuntimeFlags};
use squall_process::{Gateway, Work};
use squall_proto::squall::cri::v1::runtime_server::RuntimeServer;
use tokio::net::UnixListener;
use tokio::sync::Semaphore;
use tokio_stream::wrappers::UnixListenerStream;

use crate::catalogue::{Catalogue, Others, Project};
use crate::volumes::places::Places;
use dialer::Losses;
use dialer::{Dialer, Lines};
use network::Services;
use process::Keepers;
use proxy::Retries;
use service::RuntimeService;
use tokio_util::sync::CancellationToken;

pub use command::SIMULATED;
pub use service::Local;

/// The configuration and shared state of a runtime.
#[derive(Clone)]
pub struct Plan {
    catalogue: Arc<Catalogue>,
    dialer: Dialer,
    retries: Retries,
    /// The Services that containers can resolve.
    services: Services,
    /// Limits the number of ports that containers listen on, with one permit per port.
    listeners: Arc<Semaphore>,
    /// The locations of the containers' files.
    places: Places,
    /// Starts real programs, or `None` if process images are disabled.
    keepers: Option<Arc<Keepers>>,
    /// The project directory, against which relative program paths are resolved.
    project: Arc<Project>,
}

impl Plan {
    /// Creates the configuration from the flags, and loads the image catalog.
    pub fn of(flags: &ContainerFlags, gateway: Gateway) -> anyhow::Result<Self> {
        let retries = if flags.retry_backends { Retries::EachBackend } else { Retries::None };
        let others = if flags.strict_images { Others::Refuse } else { Others::Run };
        let catalogue = Arc::new(Catalogue::load(flags.images.as_deref())?.with_others(others));
        let listeners = Arc::new(Semaphore::new(Semaphore::MAX_PERMITS));
        let dialer = Dialer { gateway, lines: Arc::new(|_| None), losses: Losses::open(flags.losses.as_deref())? };
        let (services, places) = (Services::default(), Places::of_cluster());
        let keepers = Keepers::of(flags.process_images).map(Arc::new);
        let project = Arc::new(Project::at(flags.program_folder.as_deref().unwrap_or(Path::new("."))));
        Ok(Self { catalogue, dialer, retries, services, listeners, places, keepers, project })
    }

    /// Kills all real programs and waits until they have exited.
    pub fn end_programs(&self) {
        self.keepers.iter().for_each(|keepers| keepers.end());
    }

    /// Limits the total number of ports that containers listen on. Beyond the limit, containers run without listening.
    pub fn with_listeners(self, most: usize) -> Self {
        Self { listeners: Arc::new(Semaphore::new(most)), ..self }
    }

    /// Routes Service connections through the given node links.
    pub fn over(self, lines: Lines) -> Self {
        Self { dialer: Dialer { lines, ..self.dialer }, ..self }
    }
}

/// Serves until `stopping` is cancelled. The containers stop with the runtime.
pub fn run_runtime(flags: RuntimeFlags, stopping: CancellationToken) -> Work {
    Box::pin(work(flags, stopping))
}

async fn work(flags: RuntimeFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    squall_process::faults::begin(&flags.faults)?;
    let plan = Plan::of(&flags.containers, Gateway::new(flags.gateway))?;
    // A runtime that was killed leaves its socket behind.
    match std::fs::remove_file(&flags.socket) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(error).context("removing the old socket");
        }
        _ => {}
    }
    let listener =
        UnixListener::bind(&flags.socket).with_context(|| format!("listening on {}", flags.socket.display()))?;
    tracing::info!(socket = %flags.socket.display(), "serving");
    let server = tonic::transport::Server::builder()
        .add_service(RuntimeServer::new(RuntimeService::new(&plan)))
        .serve_with_incoming(UnixListenerStream::new(listener));
    tokio::select! {
        result = server => result.context("serving"),
        () = stopping.cancelled() => {
            plan.end_programs();
            Ok(())
        }
    }
}

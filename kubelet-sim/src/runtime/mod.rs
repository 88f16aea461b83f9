//! The runtime of a node: containers, simulated or real, and the service data plane, behind a Unix socket.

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

/// How a runtime works.
#[derive(Clone)]
pub struct Plan {
    catalogue: Arc<Catalogue>,
    dialer: Dialer,
    retries: Retries,
    /// The services that containers find.
    services: Services,
    /// One for each port that containers may listen on.
    listeners: Arc<Semaphore>,
    /// The folders with the files of containers.
    places: Places,
    /// Starts real programs; `None` if there are to be none.
    keepers: Option<Arc<Keepers>>,
    /// The directory that their relative paths begin in.
    project: Arc<Project>,
}

impl Plan {
    /// Reads the image catalogue.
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

    /// Ends all real programs, and waits until they are gone.
    pub fn end_programs(&self) {
        self.keepers.iter().for_each(|keepers| keepers.end());
    }

    /// Returns the same plan for containers that may listen on so many ports together. Others run without listening.
    pub fn with_listeners(self, most: usize) -> Self {
        Self { listeners: Arc::new(Semaphore::new(most)), ..self }
    }

    /// Returns the same plan, whose services reach the nodes over these lines.
    pub fn over(self, lines: Lines) -> Self {
        Self { dialer: Dialer { lines, ..self.dialer }, ..self }
    }
}

/// Serves until `stopping` becomes true. Its containers end with it.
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

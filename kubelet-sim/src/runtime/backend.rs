//! The operations that simulated and real containers have in common.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use squall_platform::task;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use tokio::sync::{mpsc, watch};

use super::control::{Control, KILLED_EXIT_CODE};
use super::log::Log;
use super::process::Process;
use super::simulated::Simulated;

/// The implementation behind a container.
#[derive(Clone)]
pub enum Backend {
    Simulated(Box<Simulated>),
    Real(Arc<Process>),
    /// There is no program. Either it could not be started, and the string gives the reason, or this is an old attempt
    /// whose resources were released.
    Gone(String),
}

impl Backend {
    /// Runs a command, or attaches to the container's process. Returns the exit code.
    pub async fn exec(
        self,
        request: cri::ExecRequest,
        stdin: mpsc::Receiver<Bytes>,
        output: &mpsc::Sender<Chunk>,
        log: Arc<Log>,
        control: watch::Sender<Control>,
    ) -> i32 {
        match self {
            Self::Simulated(simulated) => simulated.exec(request, stdin, output, log, control).await,
            Self::Real(process) => process.exec(request, stdin, output).await,
            Self::Gone(_) => KILLED_EXIT_CODE,
        }
    }

    /// Changes the limits of the container called `name`.
    pub async fn resize(self, name: String, resources: cri::Resources) -> io::Result<()> {
        match self {
            Self::Simulated(simulated) => simulated.resize(resources),
            Self::Real(process) => {
                task::spawn_blocking(move || process.resize(&name, resources)).await.map_err(io::Error::other)??;
            }
            Self::Gone(_) => {}
        }
        Ok(())
    }

    /// Returns the termination message at `path`, and removes the container's private files.
    pub fn take_message(self, path: &str) -> String {
        match self {
            Self::Simulated(simulated) => simulated.take_message(path),
            Self::Real(process) => process.take_message(),
            Self::Gone(reason) => reason,
        }
    }
}

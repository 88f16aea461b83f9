//! The operations that simulated and real containers have in common.

use std::convert::Infallible;
use std::io;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use squall_platform::task;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_server::faults::{self, PodEffect};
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
            Self::Simulated(simulated) => {
                simulated.freezer.clone().run(pin!(simulated.exec(request, stdin, output, log, control))).await
            }
            Self::Real(process) => process.freezer().run(pin!(process.exec(request, stdin, output))).await,
            Self::Gone(_) => KILLED_EXIT_CODE,
        }
    }

    /// Freezes and thaws the container with this ID as the faults of this process require, and passes their signals on.
    pub async fn follow_faults(self, id: &str, signal: impl Fn(Control)) -> Infallible {
        let faults = faults::process();
        let mut updates = faults.updates();
        let mut was_frozen = false;
        loop {
            for (effect, control) in [(PodEffect::Terminate, Control::Terminate), (PodEffect::Kill, Control::Kill)] {
                if faults.strikes(effect, id) {
                    signal(control);
                }
            }
            let is_frozen = faults.strikes(PodEffect::Freeze, id);
            match (&self, was_frozen, is_frozen) {
                (Self::Simulated(simulated), false, true) => simulated.freezer.freeze(),
                (Self::Simulated(simulated), true, false) => simulated.freezer.thaw(),
                (Self::Real(process), false, true) => process.freeze(),
                (Self::Real(process), true, false) => process.thaw(),
                (Self::Gone(_), ..) | (_, true, true) | (_, false, false) => {}
            }
            was_frozen = is_frozen;
            // This cannot fail: `faults` holds the sender.
            drop(updates.changed().await);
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

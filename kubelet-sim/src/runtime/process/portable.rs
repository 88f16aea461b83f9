//! The `process` module of a [portable build](squall_platform::linux), which runs no real containers.
//!
//! Every real container needs a [`LazySupervisor`], and here that type has no values. The compiler thus proves that the
//! functions with an empty `match` are never called, and the rest of the runtime needs no conditional code.

mod spec;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use squall_image::{Image, PullPolicy};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_server::flags::{ClientFlags, IsolateFlags, ProcessImages};
use tokio::sync::{mpsc, watch};

use crate::runtime::control::{Control, Exit};
use crate::runtime::log::Log;
use crate::runtime::usage::Meter;
pub use spec::{Fetched, ProcessSpec, Program, SandboxFeature};

pub enum LazySupervisor {}

pub enum Process {}

pub enum InvalidUser {}

pub struct RunningProcess {
    pub process: Arc<Process>,
    pub warnings: Vec<String>,
}

pub struct RealImage {
    pub image: Image,
}

/// Fails, because no feature of the sandbox is available.
pub fn check_sandbox(_: SandboxFeature) -> anyhow::Result<()> {
    Ok(squall_platform::linux::require("running a real container")?)
}

/// Fails, because there is no sandbox.
pub fn run_client(_: &ClientFlags) -> anyhow::Result<u8> {
    squall_platform::linux::require("running a program as a client")?;
    Ok(0)
}

/// Fails, because there is no sandbox.
pub fn run_isolated(_: &IsolateFlags) -> anyhow::Result<()> {
    Ok(squall_platform::linux::require("isolating the network of a program")?)
}

pub use run_isolated as run_proxy;

pub fn start(supervisors: &LazySupervisor, _: &ProcessSpec) -> io::Result<RunningProcess> {
    match *supervisors {}
}

pub async fn fetch(
    supervisors: Arc<LazySupervisor>,
    _: Option<PathBuf>,
    _: String,
    _: PullPolicy,
) -> io::Result<Fetched> {
    match *supervisors {}
}

impl LazySupervisor {
    pub fn new(_: ProcessImages) -> Option<Self> {
        None
    }

    pub fn confines_programs(&self) -> bool {
        match *self {}
    }

    pub fn shut_down(&self) {
        match *self {}
    }
}

impl Process {
    pub async fn exec(&self, _: cri::ExecRequest, _: mpsc::Receiver<Bytes>, _: &mpsc::Sender<Chunk>) -> i32 {
        match *self {}
    }

    pub fn freezer(&self) -> super::freezer::Freezer {
        match *self {}
    }

    pub fn freeze(&self) {
        match *self {}
    }

    pub fn thaw(&self) {
        match *self {}
    }

    pub async fn sync_ports(&self) {
        match *self {}
    }

    pub fn resize(&self, _: &str, _: cri::Resources) -> io::Result<()> {
        match *self {}
    }

    pub fn take_message(&self) -> String {
        match *self {}
    }
}

impl RunningProcess {
    pub async fn run(self, _: watch::Receiver<Control>, _: &Log, _: &Meter, _: &(dyn Fn(&str) + Sync)) -> Exit {
        match *self.process {}
    }
}

impl InvalidUser {
    pub fn is_cause_of(_: &io::Error) -> bool {
        false
    }
}

impl RealImage {
    pub fn new(image: Image) -> Self {
        Self { image }
    }
}

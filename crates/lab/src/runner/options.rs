//! The options of a scenario run.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::{ProcessImages, TimingProfile};
use squall_server::flags::ClientAccess;
use tokio_util::sync::CancellationToken;

use super::driver::Driver;

/// What a scenario's cluster runs on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Backend {
    /// Separate processes, in real time.
    #[default]
    Processes,
    /// One process with a virtual clock. The same seed gives the same run.
    Simulation,
}

impl Backend {
    /// The backend of a scenario unless the user selects one: real processes, if this build can run them.
    pub const PREFERRED: Self = if squall_platform::linux::IS_AVAILABLE { Self::Processes } else { Self::Simulation };
}

/// The options of a scenario run.
#[derive(Debug, Clone)]
pub struct RunOptions {
    /// What the cluster runs on.
    pub backend: Backend,
    /// The seed of a simulation. Separate processes do not use it.
    pub seed: u64,
    /// The timing profile.
    pub timing: TimingProfile,
    /// The mutant to enable. A mutant deliberately disables one safety mechanism in Squall.
    pub mutant: Option<String>,
    /// The directory for the cluster and the scenario's files.
    pub dir: PathBuf,
    /// When cancelled, ends the arms as if their steps had finished.
    pub cancel: CancellationToken,
    /// How to run pods whose images refer to real programs.
    pub process_images: ProcessImages,
    /// The base directory for relative paths of real programs, or `None` for the working directory.
    pub program_directory: Option<PathBuf>,
    /// How to run the programs of `client` steps.
    pub client: ClientOptions,
    /// Runs the step `application`. The simulator sets it.
    pub application_driver: Option<Driver>,
}

/// What the commands and programs of a client get.
#[derive(Debug, Clone, Default)]
pub struct ClientOptions {
    /// What they may use outside their sandbox. The paths are canonical.
    pub access: ClientAccess,
    /// An earlier copy of the scenario's directory, to copy in its place. With it, the programs can join a simulation,
    /// which then does not repeat exactly.
    pub files: Option<PathBuf>,
    /// The working directory of Squall's own commands, if they must read earlier copies of their files.
    pub inputs: Option<PathBuf>,
}

impl RunOptions {
    /// Returns the options for running a scenario to completion in `dir`.
    #[must_use]
    pub fn new(timing: TimingProfile, mutant: Option<String>, dir: PathBuf) -> Self {
        Self {
            backend: Backend::PREFERRED,
            seed: 0,
            timing,
            mutant,
            dir,
            cancel: CancellationToken::new(),
            process_images: ProcessImages::default(),
            program_directory: None,
            client: ClientOptions::default(),
            application_driver: None,
        }
    }
}

/// The factor by which `fast` timing shortens durations.
pub const FAST_TIMING_DIVISOR: u32 = 10;

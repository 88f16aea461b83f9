//! Locates the binaries of the cluster's processes (its members). They are either separate files next to the current
//! binary, or the current binary itself. In the latter case it is a multi-call binary: like busybox, it contains all
//! the programs.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use anyhow::{Context, bail};
use squall_server::flags::IsolateFlags;

/// The separate binaries that every cluster needs.
const REQUIRED_BINARIES: [&str; 3] = ["apiserver", "kubelet-sim", "controller-manager"];
/// The name of the multi-call binary.
const MULTI_CALL_NAME: &str = "squall";
/// The name under which the multi-call binary hosts a simulation.
const SIMULATOR: &str = "simulator";

/// Set if the current binary is the multi-call binary.
static IS_MULTI_CALL: OnceLock<()> = OnceLock::new();
/// The directory of the binaries, if it is not near the current binary.
static DIRECTORY: OnceLock<PathBuf> = OnceLock::new();

/// The location of the members' binaries.
#[derive(Debug, Clone)]
pub enum Programs {
    /// Separate binaries in a directory.
    Folder(PathBuf),
    /// One multi-call binary, which picks the program to run from the name under which it is invoked.
    One(PathBuf),
}

impl Programs {
    /// Declares that the current binary is the multi-call binary, so that members are started by running it again.
    pub fn are_this_one() {
        IS_MULTI_CALL.get_or_init(|| ());
    }

    /// Declares the directory of the binaries, for a test that runs links to one binary.
    #[doc(hidden)]
    pub fn are_in(dir: &Path) {
        DIRECTORY.get_or_init(|| dir.to_owned());
    }

    /// Finds the binaries: the current multi-call binary, or the separate ones in the current binary's directory or its
    /// parent.
    ///
    /// # Errors
    /// Fails if the binaries are missing.
    pub fn find() -> anyhow::Result<Self> {
        if let Some(dir) = DIRECTORY.get() {
            return Ok(Self::Folder(dir.clone()));
        }
        let current = std::env::current_exe().context("finding the current binary")?;
        if IS_MULTI_CALL.get().is_some() {
            return Ok(Self::One(current));
        }
        let has_all = |dir: &Path| REQUIRED_BINARIES.iter().all(|program| dir.join(program).is_file());
        match current.ancestors().skip(1).take(2).find(|dir| has_all(dir)) {
            Some(dir) => Ok(Self::Folder(dir.to_owned())),
            None => bail!(
                "the binaries apiserver, controller-manager and kubelet-sim are not next to {}; build them with \
                 \"cargo build --release\"",
                current.display()
            ),
        }
    }

    /// Returns a command that runs a binary with empty standard input.
    ///
    /// # Errors
    /// Fails if a pipe cannot be created.
    pub fn command(&self, program: &str) -> anyhow::Result<Command> {
        let mut command = match self {
            // `ctl` contains the link proxy, so that the four main binaries are enough for every scenario.
            Self::Folder(dir) if program == "link-proxy" && !dir.join(program).is_file() => {
                return Self::One(dir.join("ctl")).command(program);
            }
            Self::Folder(dir) => Command::new(dir.join(program)),
            Self::One(file) => {
                let mut command = Command::new(file);
                command.arg0(program);
                command
            }
        };
        command.stdin(empty_stdin()?);
        Ok(command)
    }

    /// Returns a command that executes a program in a network of its own. Further arguments go to that program.
    pub(crate) fn isolate(&self, flags: &IsolateFlags) -> anyhow::Result<Command> {
        let mut command = self.command("kubelet-sim")?;
        command.arg("isolate").args(flags.to_args());
        Ok(command)
    }
}

/// Returns the command that hosts a simulation: the `squall` binary under the name `simulator`. This is the current
/// binary if it is the multi-call binary, or else the one in the current binary's directory or its parent.
///
/// # Errors
/// Fails if the `squall` binary is missing.
pub fn simulator_command() -> anyhow::Result<Command> {
    let current = std::env::current_exe().context("finding the current binary")?;
    if IS_MULTI_CALL.get().is_some() {
        return Programs::One(current).command(SIMULATOR);
    }
    let found = current.ancestors().skip(1).take(2).map(|dir| dir.join(MULTI_CALL_NAME)).find(|file| file.is_file());
    let file = found.with_context(|| {
        format!(
            "a simulation needs the binary {MULTI_CALL_NAME}, which is not next to {}; build it with \"cargo build \
             --release\"",
            current.display()
        )
    })?;
    Programs::One(file).command(SIMULATOR)
}

/// Returns an empty standard input. This uses a closed pipe, because `/dev/null` does not exist everywhere.
///
/// # Errors
/// Fails if a pipe cannot be created.
pub fn empty_stdin() -> anyhow::Result<Stdio> {
    let (reader, _) = std::io::pipe().context("opening a pipe")?;
    Ok(reader.into())
}

/// Returns the name by which the user calls this binary: `ctl` or `squall`.
#[must_use]
pub fn own_name() -> &'static str {
    let called = std::env::args_os().next();
    let called = called.as_deref().map(Path::new).and_then(Path::file_name);
    match called.and_then(OsStr::to_str) {
        Some("ctl") => "ctl",
        _ if IS_MULTI_CALL.get().is_some() => MULTI_CALL_NAME,
        _ => "ctl",
    }
}

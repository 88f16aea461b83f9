//! Replacements for the binaries that an envtest suite starts. A suite is the set of tests of a controller that uses
//! controller-runtime's envtest package.
//!
//! The `apiserver` module replaces `kube-apiserver`. The `etcd` module is a stub, because a Squall cluster has its own
//! store. The `flags` module parses the command lines of both binaries.

mod apiserver;
#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "a test suite starts this as a real process")]
mod etcd;
mod flags;

use std::ffi::OsStr;
use std::os::unix::process::parent_id;
use std::path::Path;
use std::process::ExitCode;

use squall_cluster::ended;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::interruption::Interruption;
use squall_ctl_commands::output::{line, report};
use tokio::runtime::Builder;

use flags::Flags;

/// The binary names that a suite looks for. All of them are symlinks to Squall. When invoked as `kubectl`, Squall runs
/// its normal CLI.
pub const BINARY_NAMES: [&str; 3] = ["etcd", "kube-apiserver", "kubectl"];

/// An envtest binary that Squall can act as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EnvtestBinary {
    /// `etcd`.
    Etcd,
    /// `kube-apiserver`.
    Apiserver,
}

impl EnvtestBinary {
    /// Returns the binary to act as, based on the name by which this process was invoked.
    pub fn from_arg0(name: &OsStr) -> Option<Self> {
        match Path::new(name).file_name()?.to_str()? {
            "etcd" => Some(Self::Etcd),
            "kube-apiserver" => Some(Self::Apiserver),
            _ => None,
        }
    }

    /// Parses the command line and runs the binary.
    pub fn main(self) -> ExitCode {
        let flags = Flags::parse(std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned()));
        if flags.has("help") || flags.has("h") {
            line(self.help());
            return ExitCode::SUCCESS;
        }
        if flags.has("version") {
            line(concat!("squall ", env!("CARGO_PKG_VERSION")));
            return ExitCode::SUCCESS;
        }
        let runtime = Builder::new_current_thread().enable_all().build().map_err(Failure::error);
        match runtime.and_then(|runtime| runtime.block_on(self.run(&flags))) {
            Ok(()) => ExitCode::SUCCESS,
            Err(failure) => report(&failure).into(),
        }
    }

    async fn run(self, flags: &Flags) -> Result<(), Failure> {
        let shutdown = Shutdown::listen()?;
        match self {
            Self::Etcd => etcd::serve(flags, shutdown).await,
            Self::Apiserver => apiserver::serve(flags, shutdown).await,
        }
    }

    /// Returns the help text. envtest searches the help to learn which flags a binary supports, but Squall needs none
    /// of those optional flags.
    const fn help(self) -> &'static str {
        match self {
            Self::Etcd => {
                "Squall's replacement for etcd in envtest suites. It only serves health checks.\n\
                 Squall's kube-apiserver has its own store."
            }
            Self::Apiserver => {
                "Squall's replacement for kube-apiserver in envtest suites.\n\
                 SQUALL_ENVTEST=gc adds garbage collection and namespace deletion; SQUALL_ENVTEST=all runs a full \
                 cluster."
            }
        }
    }
}

/// Triggers shutdown when a signal arrives, or when the test suite that started this process exits. Watching the
/// suite's process also covers a suite that is killed before it can clean up.
pub struct Shutdown {
    interruption: Interruption,
    suite_pid: u32,
}

impl Shutdown {
    fn listen() -> Result<Self, Failure> {
        Ok(Self { interruption: Interruption::listen()?, suite_pid: parent_id() })
    }

    /// Waits until shutdown is triggered.
    pub async fn wait(&mut self) {
        tokio::select! {
            _ = self.interruption.wait() => {}
            // Completes immediately if the suite has already exited.
            _ = ended(self.suite_pid) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_is_detected_from_file_name() {
        let parse = |name: &str| EnvtestBinary::from_arg0(OsStr::new(name));
        assert_eq!(parse("/tmp/assets/kube-apiserver"), Some(EnvtestBinary::Apiserver));
        assert_eq!(parse("etcd"), Some(EnvtestBinary::Etcd));
        assert_eq!((parse("squall"), parse("kubectl"), parse("")), (None, None, None));
    }
}

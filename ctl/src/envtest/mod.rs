//! Replacements for the binaries that an envtest suite starts.
//!
//! `apiserver` replaces `kube-apiserver`. `etcd` is a stub, because a Squall cluster has its own store. `flags` parses
//! the command line of both.

mod apiserver;
mod etcd;
mod flags;

use std::ffi::OsStr;
use std::os::unix::process::parent_id;
use std::path::Path;
use std::process::ExitCode;

use squall_cluster::ended;
use tokio::runtime::Builder;

use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, report};
use flags::Flags;

/// The binary names that a suite looks for. Invoked as `kubectl`, this binary is the normal CLI.
pub const PROGRAMS: [&str; 3] = ["etcd", "kube-apiserver", "kubectl"];

/// An envtest binary that this binary can act as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StandIn {
    /// `etcd`.
    Etcd,
    /// `kube-apiserver`.
    Apiserver,
}

impl StandIn {
    /// Returns the binary to act as, based on the name by which this process was invoked.
    pub fn called(name: &OsStr) -> Option<Self> {
        match Path::new(name).file_name()?.to_str()? {
            "etcd" => Some(Self::Etcd),
            "kube-apiserver" => Some(Self::Apiserver),
            _ => None,
        }
    }

    /// Parses the command line and runs the binary.
    pub fn main(self) -> ExitCode {
        let flags = Flags::of(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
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
            Err(failure) => report(&failure),
        }
    }

    async fn run(self, flags: &Flags) -> Result<(), Failure> {
        let end = End::listen()?;
        match self {
            Self::Etcd => etcd::serve(flags, end).await,
            Self::Apiserver => apiserver::serve(flags, end).await,
        }
    }

    /// Returns the help text. envtest searches it for version-specific flags, none of which are needed here.
    const fn help(self) -> &'static str {
        match self {
            Self::Etcd => {
                "Squall's replacement for etcd in envtest suites. It only serves health checks.\n\
                 Squall's kube-apiserver has its own store."
            }
            Self::Apiserver => {
                "Squall's replacement for kube-apiserver in envtest suites.\n\
                 SQUALL_ENVTEST=gc adds garbage collection and namespace deletion; SQUALL_ENVTEST=all runs a full cluster."
            }
        }
    }
}

/// The shutdown trigger: a signal, or the exit of the test suite that started this process, even if the suite was
/// killed.
pub struct End {
    interruption: Interruption,
    suite: u32,
}

impl End {
    fn listen() -> Result<Self, Failure> {
        Ok(Self { interruption: Interruption::listen()?, suite: parent_id() })
    }

    /// Waits until shutdown is triggered.
    pub async fn come(&mut self) {
        tokio::select! {
            _ = self.interruption.wait() => {}
            // Completes immediately if the suite has already exited.
            _ = ended(self.suite) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_known_by_the_name_of_its_file() {
        let called = |name: &str| StandIn::called(OsStr::new(name));
        assert_eq!(called("/tmp/assets/kube-apiserver"), Some(StandIn::Apiserver));
        assert_eq!(called("etcd"), Some(StandIn::Etcd));
        assert_eq!((called("squall"), called("kubectl"), called("")), (None, None, None));
    }
}

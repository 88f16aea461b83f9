//! The state that the operating system keeps for each process. The processes of a simulation share one real process,
//! so each has its own copy of this state.

use std::ffi::OsString;
use std::io::{self, Write};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use crate::sim::{self, Process};

/// A lazily initialized static that has a separate value in each process. Use it for every static that changes.
pub struct ProcessLocal<T> {
    init: fn() -> T,
    value: OnceLock<T>,
}

impl<T> ProcessLocal<T> {
    /// Creates the static. Each process calls `init` on first use.
    pub const fn new(init: fn() -> T) -> Self {
        Self { init, value: OnceLock::new() }
    }
}

impl<T: Send + Sync + 'static> Deref for ProcessLocal<T> {
    type Target = T;

    fn deref(&self) -> &T {
        match sim::current() {
            Some(process) => process.local(std::ptr::from_ref(self).addr(), self.init),
            None => self.value.get_or_init(self.init),
        }
    }
}

/// Returns the value of an environment variable. A simulated process sees only the variables of its
/// [`Command`](sim::Command).
#[must_use]
pub fn var(name: &str) -> Option<OsString> {
    match sim::current() {
        Some(process) => process.command().env.get(name).cloned(),
        None => std::env::var_os(name),
    }
}

/// Returns the command line, starting with the name of the program.
#[must_use]
pub fn args() -> Vec<OsString> {
    match sim::current() {
        Some(process) => {
            let command = process.command();
            std::iter::once(command.program.clone().into()).chain(command.args.iter().cloned()).collect()
        }
        None => std::env::args_os().collect(),
    }
}

/// Returns a path that the file system resolves as it would resolve `path` in the working directory of this process.
#[must_use]
pub fn resolve(path: impl AsRef<Path>) -> PathBuf {
    match sim::current() {
        Some(process) => process.command().dir.join(path),
        None => path.as_ref().to_owned(),
    }
}

/// Returns the standard output of this process.
#[must_use]
pub fn stdout() -> Output {
    Output(sim::current().map_or(Stream::Stdout, Stream::Log))
}

/// Returns the standard error of this process.
#[must_use]
pub fn stderr() -> Output {
    Output(sim::current().map_or(Stream::Stderr, Stream::Log))
}

/// An output stream of a process.
pub struct Output(Stream);

enum Stream {
    Stdout,
    Stderr,
    Log(Process),
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Stream::Stdout => io::stdout().write(bytes),
            Stream::Stderr => io::stderr().write(bytes),
            Stream::Log(process) => match &process.command().log {
                Some(log) => (&*log).write(bytes),
                None => io::stderr().write(bytes),
            },
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &self.0 {
            Stream::Stdout => io::stdout().flush(),
            Stream::Stderr | Stream::Log(_) => Ok(()),
        }
    }
}

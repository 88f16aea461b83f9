//! The multi-call `squall` binary, which contains the CLI and every server.
//!
//! It runs a server if it is invoked by that server's name, for example through a symlink named `apiserver`, or if the
//! name is its first argument, as in `squall apiserver serve`. Otherwise it runs the CLI.

use std::ffi::OsStr;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};

use mimalloc::MiMalloc;
use squall_cluster::Programs;

/// With glibc's allocator, a busy server spent more than a quarter of its time allocating.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

type Main = fn() -> ExitCode;

fn main() -> ExitCode {
    Programs::are_this_one();
    let mut words = std::env::args_os();
    let called = words.next().unwrap_or_default();
    if let Some(main) = program(Path::new(&called).file_name()) {
        return main();
    }
    match words.next() {
        Some(name) if program(Some(&name)).is_some() => become_program(&name, words),
        _ => squall_ctl::main(),
    }
}

/// Returns the entry point of the binary with this name.
fn program(name: Option<&OsStr>) -> Option<Main> {
    match name?.to_str()? {
        "ctl" => Some(squall_ctl::main),
        "apiserver" => Some(squall_apiserver::program::main),
        "controller-manager" => Some(squall_controller_manager::program::main),
        "kubelet-sim" => Some(squall_kubelet_sim::program::main),
        "link-proxy" => Some(squall_cluster::link_proxy::main),
        _ => None,
    }
}

/// Re-executes this binary under another name, so that `ps` and the cluster can identify it. Returns only on failure.
fn become_program(name: &OsStr, words: std::env::ArgsOs) -> ExitCode {
    let failed = match std::env::current_exe() {
        Ok(own) => Command::new(own).arg0(name).args(words).exec(),
        Err(error) => error,
    };
    // If writing fails, there is nowhere else to report it.
    drop(writeln!(std::io::stderr(), "error: starting {}: {failed}", name.display()));
    ExitCode::FAILURE
}

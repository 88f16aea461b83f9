//! The entry point of the multi-call binaries `squall` and `ctl`. Each contains a CLI and every server.
//!
//! The binary runs a server when it is invoked under that server's name, for example through a symlink named
//! `apiserver`. It also runs a server when the first argument is the server's name, as in `squall apiserver serve`.
//! Otherwise it runs the CLI. Under the internal name `simulator`, it hosts a simulation of all these programs.

use std::ffi::OsStr;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};

use mimalloc::MiMalloc;
use squall_cluster::Programs;
use squall_lab::runner::driver::Driver;
use squall_lab::simulator;
use squall_platform::sim;

/// Use mimalloc, because with glibc's allocator a busy server spent more than a quarter of its time allocating.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// What differs between the binaries.
#[derive(Clone, Copy)]
pub struct Build {
    /// Runs the command line.
    pub cli: fn() -> ExitCode,
    /// Runs the step `application` of a simulated scenario.
    pub application_driver: Option<Driver>,
}

/// Runs the program that the command line names.
pub fn main(build: Build) -> ExitCode {
    Programs::are_this_one();
    let mut args = std::env::args_os();
    let arg0 = args.next().unwrap_or_default();
    if let Some(main) = Path::new(&arg0).file_name().and_then(entry_point) {
        return main(build);
    }
    match args.next() {
        Some(name) if name == "ctl" || entry_point(&name).is_some() => exec_as(&name, args),
        _ => (build.cli)(),
    }
}

/// Returns the entry point of the server or simulator with this name.
fn entry_point(name: &OsStr) -> Option<fn(Build) -> ExitCode> {
    match name.to_str()? {
        "apiserver" => Some(|_| squall_apiserver::program::main()),
        "controller-manager" => Some(|_| squall_controller_manager::program::main()),
        "kubelet-sim" => Some(|_| squall_kubelet_sim::program::main()),
        "link-proxy" => Some(|_| squall_cluster::link_proxy::main()),
        "simulator" => Some(host_simulation),
        _ => None,
    }
}

/// Hosts a simulation of a scenario, or of a fix that `squall why` tries.
fn host_simulation(build: Build) -> ExitCode {
    match std::env::args_os().nth(1) {
        Some(argument) if argument == squall_remedy::TRIAL_ARGUMENT => {
            simulator::host(simulated_program, squall_entropy::seed_this_thread, squall_remedy::trial_job)
        }
        _ => simulator::main(simulated_program, squall_entropy::seed_this_thread, build.application_driver),
    }
}

/// Returns the entry point of the simulated program with this name.
fn simulated_program(name: &str) -> Option<sim::Main> {
    match name {
        "ctl" => Some(squall_ctl_commands::simulated),
        "apiserver" => Some(squall_apiserver::program::simulated),
        "controller-manager" => Some(squall_controller_manager::program::simulated),
        "kubelet-sim" => Some(squall_kubelet_sim::program::simulated),
        "link-proxy" => Some(squall_cluster::link_proxy::simulated),
        _ => None,
    }
}

/// Re-executes this binary under another name, so that `ps` and the cluster can identify it. Returns only on failure.
fn exec_as(name: &OsStr, args: std::env::ArgsOs) -> ExitCode {
    let error = match std::env::current_exe() {
        Ok(current_exe) => Command::new(current_exe).arg0(name).args(args).exec(),
        Err(error) => error,
    };
    // If writing fails, there is nowhere else to report it.
    drop(writeln!(std::io::stderr(), "error: starting {}: {error}", name.display()));
    ExitCode::FAILURE
}

//! The code that runs just before each sandboxed program. A child of the sandbox supervisor reads its [`Launch`] spec,
//! enters its sandbox, drops its privileges and executes the program. No Squall code remains in the container after
//! that.

use std::convert::Infallible;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::{Context, anyhow};
use rustix::fs::Mode;
use rustix::process::{Resource, Rlimit, Signal, setrlimit};
use rustix::thread::{ThreadNameSpaceType as Space, move_into_link_name_space, move_into_thread_name_spaces};

use super::wire::{self, Isolation, Launch};
use super::{landlock, namespaces, root};

/// The maximum size of a file that a sandboxed program may write.
const MAX_FILE_SIZE: u64 = 1 << 30;

/// Executes the program requested by the runtime that is connected to standard input. Reports any failure to the
/// runtime.
pub fn enter() -> anyhow::Result<()> {
    rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?;
    io::stdout().write_all(b"\n")?;
    // This descriptor closes on `exec`, which tells the runtime that the program has started.
    let launch_socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let (launch, fds) = wire::receive(&launch_socket)?;
    match launch_program(&launch, fds) {
        Ok(()) => Ok(()),
        Err(error) => Ok(wire::respond::<()>(&launch_socket, Err(error))?),
    }
}

fn launch_program(launch: &Launch, mut streams: Vec<OwnedFd>) -> anyhow::Result<()> {
    let fds = streams.split_off(streams.len().min(3));
    let streams: [OwnedFd; 3] = streams.try_into().map_err(|_| wire::missing_descriptors())?;
    rustix::process::setsid()?;
    if launch.is_terminal {
        rustix::process::ioctl_tiocsctty(&streams[0]).context("setting the controlling terminal")?;
    }
    match &launch.isolation {
        Isolation::Plain => {}
        Isolation::Landlock(access) => {
            landlock::restrict(access, launch.is_terminal.then(|| streams[0].as_fd())).context("applying Landlock")?;
        }
        Isolation::NewContainer(root_spec) => {
            fds.iter()
                .try_for_each(|namespace| move_into_link_name_space(namespace.as_fd(), None))
                .context("entering the pod")?;
            rustix::process::umask(Mode::from_raw_mode(0o022));
            root::build(root_spec, &launch.dir)?;
            // Enter a nested user namespace. From there the program cannot change the mounts or the network, because
            // they belong to the supervisor's user namespace.
            namespaces::become_user(root_spec.user.0, root_spec.user.1)?;
            confine()?;
        }
        Isolation::ExistingContainer => {
            let other = fds.first().context("no container to enter")?.as_fd();
            let shared = Space::NETWORK | Space::HOST_NAME_AND_NIS_DOMAIN_NAME | Space::INTER_PROCESS_COMMUNICATION;
            for namespaces in [shared | Space::MOUNT, Space::USER] {
                move_into_thread_name_spaces(other, namespaces).context("entering the container")?;
            }
            confine()?;
        }
    }
    std::env::set_current_dir(&launch.dir).with_context(|| format!("entering {}", launch.dir.display()))?;
    match launch.args.split_first() {
        Some((program, arguments)) => match execute(program, arguments, launch, streams)? {},
        None => Ok(()),
    }
}

fn confine() -> rustix::io::Result<()> {
    let limits = [(Resource::Nproc, root::MAX_PROCESSES), (Resource::Fsize, MAX_FILE_SIZE), (Resource::Core, 0)];
    for (resource, limit) in limits {
        let limit = Some(rustix::process::getrlimit(resource).maximum.map_or(limit, |allowed| allowed.min(limit)));
        setrlimit(resource, Rlimit { current: limit, maximum: limit })?;
    }
    rustix::thread::set_no_new_privs(true)
}

fn execute(program: &str, arguments: &[String], launch: &Launch, streams: [OwnedFd; 3]) -> anyhow::Result<Infallible> {
    let [input, output, errors] = streams;
    let mut command = Command::new(program);
    command.args(arguments).env_clear().envs(launch.environment.iter().cloned());
    let error = command.stdin(input).stdout(output).stderr(errors).exec();
    Err(match (error.kind(), program.contains('/')) {
        (io::ErrorKind::NotFound, false) => anyhow!("exec: {program:?}: executable file not found in $PATH"),
        (io::ErrorKind::NotFound, true) if let Ok(file) = File::open(program) => {
            anyhow!("exec: {program:?}: {}", missing_interpreter_hint(file))
        }
        (io::ErrorKind::PermissionDenied, _) if matches!(launch.isolation, Isolation::Landlock(_)) => anyhow!(
            "exec: {program:?}: {error}; if it or its interpreter is outside the project and system directories, \
             name that directory in `files` of its image"
        ),
        _ => anyhow!("exec: {program:?}: {error}"),
    })
}

/// Explains why executing an existing file failed with "not found".
fn missing_interpreter_hint(file: File) -> String {
    let mut first = Vec::new();
    // If the first line cannot be read, give the generic hint.
    drop(BufReader::new(file.take(256)).read_until(b'\n', &mut first));
    let first = String::from_utf8_lossy(&first);
    match first.strip_prefix("#!").map(|line| line.trim_end_matches('\n')) {
        Some(line) if line.ends_with('\r') => format!("its first line is {line:?}; save it with Unix line endings"),
        line => format!(
            "its interpreter{} is missing; name that directory in `files` of its image",
            line.map(|line| format!(" {line:?}")).unwrap_or_default()
        ),
    }
}

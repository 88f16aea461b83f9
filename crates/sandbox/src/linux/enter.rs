//! The code that runs just before each sandboxed program. A child of the sandbox supervisor reads its [`Launch`] spec,
//! enters its sandbox, drops its privileges and executes the program. No Squall code remains in the container after
//! that.

use std::convert::Infallible;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, anyhow};
use rustix::process::Signal;
use rustix::thread::{
    CapabilitySet, ThreadNameSpaceType as Space, UnshareFlags, move_into_link_name_space, move_into_thread_name_spaces,
};

use super::id_map::IdMaps;
use super::streams::Streams;
use super::wire::{self, Base, Identity, Isolation, Launch, Network};
use super::{landlock, namespaces, privileges, root, seccomp};

/// The number of symbolic links that Linux follows in one path.
const MAX_LINKS: usize = 40;

/// Executes the program requested by the runtime that is connected to standard input. Reports any failure to the
/// runtime.
pub fn enter() -> anyhow::Result<()> {
    rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?;
    io::stdout().write_all(b"\n")?;
    // This descriptor closes on `exec`, which tells the runtime that the program has started.
    let launch_socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let (launch, fds) = wire::receive(&launch_socket)?;
    match launch_program(&launch, fds, &launch_socket) {
        Ok(()) => Ok(()),
        Err(error) => Ok(wire::respond::<()>(&launch_socket, Err(error))?),
    }
}

fn launch_program(launch: &Launch, fds: Vec<OwnedFd>, launch_socket: &UnixStream) -> anyhow::Result<()> {
    rustix::process::setsid()?;
    reset_signals().context("resetting signals")?;
    let warnings = enter_container(launch, fds)?;
    std::env::set_current_dir(&launch.dir).with_context(|| format!("entering {}", launch.dir.display()))?;
    if let Isolation::NewContainer(_, identity) | Isolation::ExistingContainer(identity) = &launch.isolation {
        // This fails if a link through `/proc` has led to a directory outside the container's root.
        std::env::current_dir().context("checking the working directory")?;
        privileges::drop_to(identity)?;
    }
    let streams = Streams::open(launch).context("opening the standard streams")?;
    if let Isolation::Landlock(access) = &launch.isolation {
        let terminal = launch.is_terminal.then(|| streams.program[0].as_fd());
        landlock::restrict(access, terminal).context("applying Landlock")?;
        seccomp::install(CapabilitySet::empty())?;
    }
    wire::respond(launch_socket, Ok((warnings, streams.runtime.into())))?;
    match launch.args.split_first() {
        Some((program, arguments)) => match execute(program, arguments, launch, streams.program)? {},
        None => Ok(()),
    }
}

/// Makes sure that the program ignores none of the usual stop signals. `nohup`, and `&` in a script, start Squall with
/// some of them ignored. `exec` keeps a signal ignored, but restores the default action of one that has a handler.
pub(crate) fn reset_signals() -> io::Result<()> {
    [Signal::HUP, Signal::INT, Signal::QUIT, Signal::ABORT, Signal::USR1, Signal::USR2, Signal::TERM, Signal::WINCH]
        .into_iter()
        .try_for_each(|signal| signal_hook::flag::register(signal.as_raw(), Arc::default()).map(drop))
}

/// Creates or joins the program's container, if it has one, and closes `fds`. Returns warnings for the user.
fn enter_container(launch: &Launch, fds: Vec<OwnedFd>) -> anyhow::Result<Vec<String>> {
    match &launch.isolation {
        Isolation::Plain | Isolation::Landlock(_) => Ok(Vec::new()),
        Isolation::NewContainer(root_spec, identity) => {
            if fds.len() != namespaces::names(root_spec.network).len() {
                return Err(wire::missing_descriptors().into());
            }
            for namespace in fds {
                move_into_link_name_space(namespace.as_fd(), None).context("entering the pod")?;
            }
            let warnings = root::build(root_spec, identity, &launch.dir)?;
            enter_user_namespace(identity)?;
            if root_spec.network == Network::Host {
                landlock::deny_abstract_sockets().context("applying Landlock")?;
            }
            Ok(warnings)
        }
        Isolation::ExistingContainer(_) => {
            let other = fds.first().context("no container to enter")?.as_fd();
            let shared = Space::NETWORK | Space::HOST_NAME_AND_NIS_DOMAIN_NAME | Space::INTER_PROCESS_COMMUNICATION;
            for namespaces in [shared | Space::MOUNT | Space::CONTROL_GROUP, Space::USER] {
                move_into_thread_name_spaces(other, namespaces).context("entering the container")?;
            }
            rustix::process::umask(root::UMASK);
            Ok(Vec::new())
        }
    }
}

/// Enters a nested user namespace. From there the program cannot change the mounts or the network, because they belong
/// to the supervisor's user namespace.
fn enter_user_namespace(identity: &Identity) -> anyhow::Result<()> {
    namespaces::unshare(UnshareFlags::NEWUSER).context("creating a user namespace")?;
    let supervisor = UnixStream::from(io::stdout().as_fd().try_clone_to_owned()?);
    wire::send(&supervisor, &IdMaps::of(identity), &[])?;
    wire::receive_response::<(), 0>(&supervisor)?;
    Ok(())
}

fn execute(program: &str, arguments: &[String], launch: &Launch, streams: [OwnedFd; 3]) -> anyhow::Result<Infallible> {
    let [input, output, errors] = streams;
    let mut command = Command::new(program);
    command.args(arguments).env_clear().envs(launch.environment.iter().cloned());
    let error = command.stdin(input).stdout(output).stderr(errors).exec();
    Err(match (error.kind(), program.contains('/')) {
        (io::ErrorKind::NotFound, false) => anyhow!("exec: {program:?}: executable file not found in $PATH"),
        (io::ErrorKind::NotFound, true) if let Ok(file) = File::open(program) => {
            anyhow!("exec: {program:?}: {}", missing_interpreter_hint(file, &launch.isolation))
        }
        (io::ErrorKind::NotFound, true) if Path::new(program).is_symlink() => {
            anyhow!("exec: {}", describe_missing(program, &launch.isolation))
        }
        (io::ErrorKind::PermissionDenied, _) if matches!(launch.isolation, Isolation::Landlock(_)) => anyhow!(
            "exec: {program:?}: {error}; if it or its interpreter is outside the project and system directories, \
             name that directory in `files` of its image"
        ),
        _ => anyhow!("exec: {program:?}: {error}"),
    })
}

/// Explains why executing an existing file failed with "not found".
fn missing_interpreter_hint(file: File, isolation: &Isolation) -> String {
    let mut first = Vec::new();
    // If the first line cannot be read, give the generic hint.
    drop(BufReader::new(file.take(256)).read_until(b'\n', &mut first));
    let first = String::from_utf8_lossy(&first);
    match first.strip_prefix("#!").map(|line| line.trim_end_matches('\n')) {
        Some(line) if line.ends_with('\r') => format!("its first line is {line:?}; save it with Unix line endings"),
        line => match line.and_then(|line| line.split_whitespace().next()) {
            Some(interpreter) => format!("its interpreter {}", describe_missing(interpreter, isolation)),
            None => format!("its interpreter is missing{}", advice(isolation)),
        },
    }
}

/// Says that a program is missing. For a symbolic link, such as the Python of a virtual environment, it names the target.
fn describe_missing(program: &str, isolation: &Isolation) -> String {
    let follow = |link: &PathBuf| Some(link.parent()?.join(link.read_link().ok()?));
    match std::iter::successors(follow(&program.into()), follow).take(MAX_LINKS).last() {
        Some(target) => format!("{program:?} links to \"{}\", which is missing{}", target.display(), advice(isolation)),
        None => format!("{program:?} is missing{}", advice(isolation)),
    }
}

/// Returns the end of the sentence that says that a program is missing.
fn advice(isolation: &Isolation) -> &'static str {
    match isolation {
        Isolation::NewContainer(root, _) if matches!(root.base, Base::Image(_)) => " from the image",
        Isolation::ExistingContainer(_) => " from the container",
        Isolation::NewContainer(..) | Isolation::Plain | Isolation::Landlock(_) => {
            "; name the directory of that installation in `files` of its image"
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn missing_interpreter_is_named_by_the_end_of_its_links() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        symlink("/no/such/python3.12", path("python")).unwrap();
        symlink("python", path("python3")).unwrap();
        for (interpreter, expected) in [
            ("python3 -u", r#"python3" links to "/no/such/python3.12", which is missing"#),
            ("ruby", r#"ruby" is missing"#),
        ] {
            std::fs::write(path("script"), format!("#!{}\n", path(interpreter).display())).unwrap();
            let hint = missing_interpreter_hint(File::open(path("script")).unwrap(), &Isolation::Plain);
            assert!(hint.contains(expected), "{hint}");
        }
    }
}

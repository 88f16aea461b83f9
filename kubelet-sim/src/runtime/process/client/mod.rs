//! Runs a user's program, such as a deploy script, as a client of a cluster.
//!
//! This process stands for the whole tree of the program. It passes on the output and the exit code, and the tree ends
//! when it is killed. SIGTERM goes to the program's process group, and SIGINT starts a [`cancel`]. This process is also
//! the program's only way to the cluster, so a kill takes effect at once, and no fault of a node affects the program.
//!
//! A program that must keep the user's files, such as a controller, runs in [`isolated`] instead.

mod cancel;
mod isolated;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow};
use rustix::process::{Pid, Signal, getgid, getuid, kill_process, kill_process_group, test_kill_process_group};
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_sandbox::SYSTEM_DIRECTORIES;
use squall_sandbox::host::namespace_remedy;
use squall_sandbox::wire::{self, Identity, Isolation, Launch, Network, Request, Root, Volume};
use squall_server::flags::ClientFlags;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpSocket, TcpStream, UnixStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::confinement::Confinement;
use super::supervisor::{Launched, Supervisor};
use crate::runtime::control::KILLED_EXIT_CODE;
pub use isolated::{run_isolated, run_proxy};

/// The script of the first process in the sandbox. Linux delivers no unhandled signal to that process, so the program
/// cannot be the first itself. Its exit ends all others, so after SIGTERM it leaves them the time to clean up. It does
/// not wait for daemons, which have a session of their own.
const INIT: &str = r#"trap 'cancelled=1' TERM; "$@"; code=$?
session_of() { read -r line <"$1" && set -- ${line##*) } && session=$4; }
is_anyone_left() {
    session_of /proc/1/stat; own=$session
    for file in /proc/[0-9]*/stat; do
        [ "$file" != /proc/1/stat ] && session_of "$file" && [ "$session" = "$own" ] && return
    done
}
while [ -n "$cancelled" ] && is_anyone_left 2>/dev/null; do sleep 0.1; done; exit $code"#;
/// The home directory in the sandbox. Its path outside differs between the copies of a checkpoint.
const HOME: &str = "/squall-home";
/// How often to check whether a signalled program has left any process.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The variables that every program gets.
const HARMLESS_VARIABLES: [&str; 5] = ["PATH", "LANG", "LC_ALL", "TZ", "USER"];
/// The files that a program needs to resolve host names.
const RESOLVER_FILES: [&str; 3] = ["/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf"];
/// A directory in `PATH` with more programs is left out, because each program is mounted by itself.
const MAX_PROGRAMS: usize = 1_000;
/// The log starts over at this size, because the end of the output has the error.
const MAX_LOG_BYTES: u64 = 8 << 20;
const LISTEN_BACKLOG: u32 = 128;

/// Runs the program, and returns its exit code.
pub fn run_client(flags: &ClientFlags) -> anyhow::Result<u8> {
    rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?;
    squall_server::raise_soft_file_limit().context("raising the limit on open files")?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(run(flags))
}

async fn run(flags: &ClientFlags) -> anyhow::Result<u8> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let (_supervisor, listener, Launched { mut child, streams, .. }) = match flags.access.sandbox.no_sandbox {
        true => start_unconfined(flags)?,
        false => start_confined(flags).map_err(|error| sandbox_failure(&error))?,
    };
    let group = Pid::from_raw(child.pid).context("the program has no PID")?;
    let is_signalled = Cell::new(false);
    let exit = async {
        let code = child.wait().await;
        while is_signalled.get() && test_kill_process_group(group).is_ok() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        code
    };
    let terminations = async {
        while terminate.recv().await.is_some() {
            is_signalled.set(true);
            // This fails only if the program has just exited.
            kill_process_group(group, Signal::TERM).ok();
        }
        std::future::pending().await
    };
    let cancellation = async {
        interrupt.recv().await;
        is_signalled.set(true);
        cancel::cancel(step_shell(flags, group).await?).await
    };
    let (sender, chunks) = mpsc::channel(1);
    let relay = async move { streams.relay(mpsc::channel(1).1, &sender, exit).await };
    tokio::select! {
        (code, logged) = async { tokio::join!(relay, log(chunks)) } => {
            logged.context("writing the output")?;
            Ok(u8::try_from(code).unwrap_or(u8::MAX))
        }
        error = forward(listener, flags) => Err(error).context("accepting a connection"),
        cancelled = cancellation => cancelled.context("cancelling the program").and(Ok(KILLED_EXIT_CODE.try_into()?)),
        never = terminations => never,
    }
}

fn sandbox_failure(error: &anyhow::Error) -> anyhow::Error {
    let remedy = namespace_remedy();
    anyhow!("starting the sandbox: {error:#}\nIf Linux denies namespaces, add --no-sandbox, or {remedy}")
}

/// Returns the shell that a cancellation signals, if the command is one. `first` is the process that was launched.
async fn step_shell(flags: &ClientFlags, first: Pid) -> io::Result<Option<Pid>> {
    let shell = match (flags.args.first().is_some_and(cancel::is_shell), flags.access.sandbox.no_sandbox) {
        (false, _) => return Ok(None),
        (true, true) => first,
        (true, false) => {
            // `INIT` now outlives the shell. This fails only if it has just exited.
            kill_process(first, Signal::TERM).ok();
            cancel::first_child(first).await?
        }
    };
    Ok(Some(shell).filter(|shell| !cancel::has_become_last_command(*shell, &flags.args)))
}

fn start_unconfined(flags: &ClientFlags) -> anyhow::Result<(Supervisor, TcpListener, Launched)> {
    let supervisor = Supervisor::start(Confinement::Unconfined)?;
    let listener = listen(TcpSocket::new_v4()?, flags.listen)?;
    let launched =
        supervisor.launch_in(&launch(flags, flags.args.clone(), &flags.copy, Isolation::Plain), &[], None)?;
    Ok((supervisor, listener, launched))
}

fn start_confined(flags: &ClientFlags) -> anyhow::Result<(Supervisor, TcpListener, Launched)> {
    let supervisor = Supervisor::start(Confinement::Namespaces)?;
    let network = if flags.access.sandbox.allow_network { Network::Host } else { Network::Sandbox };
    let response = supervisor.send_request(&Request::CreateClientSandbox(network), &[])?;
    let (namespaces, socket): (Vec<OwnedFd>, _) = match network {
        Network::Host => (wire::receive_response::<(), 3>(&response)?.1.into(), TcpSocket::new_v4()?),
        Network::Sandbox => {
            let ((), namespaces) = wire::receive_response::<_, 4>(&response)?;
            let response = supervisor.send_request(&Request::Sockets, &[namespaces[0].as_fd()])?;
            let ((), [socket, ..]) = wire::receive_response::<_, { wire::MAX_FDS }>(&response)?;
            (namespaces.into(), TcpSocket::from_std_stream(socket.into()))
        }
    };
    let listener = listen(socket, flags.listen)?;
    let identity = Identity { user: getuid().as_raw(), group: getgid().as_raw(), ..Identity::default() };
    let isolation = Isolation::NewContainer(Box::new(root(flags, network)), identity);
    let args = ["/bin/sh", "-c", INIT, "sh"].map(str::to_owned).into_iter().chain(flags.args.iter().cloned());
    let launched = supervisor.launch_in(&launch(flags, args.collect(), &flags.dir, isolation), &namespaces, None)?;
    Ok((supervisor, listener, launched))
}

fn launch(flags: &ClientFlags, args: Vec<String>, dir: &Path, isolation: Isolation) -> Launch {
    let names = HARMLESS_VARIABLES.into_iter().chain(flags.access.allow_env.iter().map(String::as_str));
    let inherited = names.filter_map(|name| Some((name.to_owned(), std::env::var(name).ok()?)));
    let home = if flags.access.sandbox.no_sandbox { &flags.home } else { Path::new(HOME) };
    let own = [("HOME", home.to_owned()), ("KUBECONFIG", home.join(ClientFlags::KUBECONFIG))];
    // A later value replaces an earlier one.
    let environment = inherited.chain(own.map(|(name, path)| (name.to_owned(), path.display().to_string()))).collect();
    Launch { args, environment, dir: dir.to_owned(), is_terminal: false, has_input: false, isolation }
}

fn root(flags: &ClientFlags, network: Network) -> Root {
    let volume = |dir: &Path, at: &Path| Volume {
        dir: dir.to_owned(),
        mount_path: at.display().to_string(),
        ..Volume::default()
    };
    // Unlike a host path, a volume also shows below the working directory.
    let allowed = flags.access.allow_path.iter().map(|path| Volume {
        sub_path: path.strip_prefix("/").unwrap_or(path).display().to_string(),
        is_read_only: true,
        is_image: true,
        ..volume(Path::new("/"), path)
    });
    let resolver =
        RESOLVER_FILES.into_iter().map(PathBuf::from).filter(|file| network == Network::Host && file.exists());
    let hosts = ("/etc/hosts".to_owned(), "127.0.0.1 localhost\n".to_owned());
    Root {
        volumes: allowed.chain([volume(&flags.copy, &flags.dir), volume(&flags.home, Path::new(HOME))]).collect(),
        host_paths: resolver.chain(programs()).collect(),
        hidden: std::env::home_dir().into_iter().filter(|home| is_system(home)).collect(),
        texts: Vec::from_iter((network == Network::Sandbox).then_some(hosts)),
        network,
        ..Root::default()
    }
}

/// Returns the programs in `PATH` that the system directories lack. The other files beside them may be private.
fn programs() -> BTreeSet<PathBuf> {
    let is_program =
        |path: &PathBuf| path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0);
    let mut programs = BTreeSet::new();
    for dir in std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).filter(|dir| dir.is_absolute()) {
        let entries = dir.read_dir().into_iter().flatten().flatten();
        let paths: Vec<PathBuf> = match is_system(&dir) {
            true => (entries.filter(|entry| entry.file_type().is_ok_and(|it| it.is_symlink())))
                .filter_map(|link| link.path().canonicalize().ok().filter(|target| !is_system(target)))
                .collect(),
            false => entries.map(|entry| entry.path()).collect(),
        };
        if paths.len() <= MAX_PROGRAMS {
            programs.extend(paths.into_iter().filter(is_program));
        }
    }
    programs
}

fn is_system(path: &Path) -> bool {
    SYSTEM_DIRECTORIES.iter().any(|dir| path.starts_with(dir))
}

fn listen(socket: TcpSocket, address: SocketAddr) -> anyhow::Result<TcpListener> {
    let listener =
        socket.set_reuseaddr(true).and_then(|()| socket.bind(address)).and_then(|()| socket.listen(LISTEN_BACKLOG));
    listener.with_context(|| format!("listening on {address}"))
}

/// Forwards each connection to the server, until accepting one fails.
async fn forward(listener: TcpListener, flags: &ClientFlags) -> io::Error {
    loop {
        let mut inbound = match listener.accept().await {
            Ok((inbound, _)) => inbound,
            Err(error) => return error,
        };
        let (server, bridge) = (flags.server, flags.bridge.clone());
        tokio::spawn(async move {
            let relay = async {
                inbound.set_nodelay(true)?;
                if let Some(path) = bridge {
                    return copy_bidirectional(&mut inbound, &mut UnixStream::connect(path).await?).await;
                }
                let mut outbound = TcpStream::connect(server).await?;
                outbound.set_nodelay(true)?;
                copy_bidirectional(&mut inbound, &mut outbound).await
            };
            // The program sees the failure as a closed connection, and reports it itself.
            drop(relay.await);
        });
    }
}

/// Writes both outputs of the program to standard output, which is a file that is open for appending.
async fn log(mut chunks: mpsc::Receiver<Chunk>) -> io::Result<()> {
    let mut file = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    while let Some(chunk) = chunks.recv().await {
        if file.metadata()?.len() > MAX_LOG_BYTES {
            file.set_len(0)?;
        }
        if let Chunk::Stdout(bytes) | Chunk::Stderr(bytes) = chunk {
            file.write_all(&bytes)?;
        }
    }
    Ok(())
}

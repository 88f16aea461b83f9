//! Runs a command of a container in the simulated shell, and decides whether its result can be trusted.
//!
//! The shell does not know the files and programs of an image. So a script's failure is reported only in these cases:
//!
//! - It has a known cause, such as an unreachable Service or a read-only file system.
//! - The container's variables and files are known, and the shell understands the whole script.
//! - The container's variables and files are known, and the old version has the same image and executable.
//!
//! Any other script is assumed to succeed.

use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use squall_sim_shell::environment::{Environment, PredefinedCommands};
use squall_sim_shell::network::{Connection, Lookup, PodIdentity, PodNetwork};
use squall_sim_shell::shell::{self, RunResult};
use squall_sim_shell::streams::{Sink, Streams};
use squall_sim_shell::value::{Provenance, Value};
use squall_workload::fact::Premise;
use squall_workload::knowledge::PROGRAMS;
use squall_workload::program::{Address, Lifetime};
use squall_workload::script::has_phrase;
use tokio::time::{Instant, timeout};

use super::kubectl;
use super::world::{Container, Obstacle};
use crate::plan::PLACEHOLDER;

/// The message of the C library for `EROFS`.
pub const READ_ONLY: &str = "Read-only file system";
/// How long to keep watching a script after it last made progress.
const WATCH_TIME: Duration = Duration::from_secs(3);
/// For this long after a failed connection, lookup or wait, a running script is assumed to be waiting to retry.
const RETRY_TIME: Duration = Duration::from_secs(31);
/// The maximum number of characters to show from an error message.
const MAX_MESSAGE_LEN: usize = 200;

/// One run of a command. It intercepts the shell's connections, and records why they fail.
struct Script {
    container: Arc<Container>,
    /// When and why the script's latest connection, lookup or wait failed.
    obstacle: Arc<Mutex<Option<(Instant, Obstacle)>>>,
}

/// Runs a command until it exits, or until it seems to have become a server. While the command is in a retry loop,
/// `waiting` is called with the reason.
pub async fn run(container: &Arc<Container>, argv: &[String], waiting: impl Fn(Obstacle)) -> Result<(), Obstacle> {
    let script = Arc::new(Script { container: container.clone(), obstacle: Arc::default() });
    let environment = Environment { image: script.clone(), network: script.clone(), ..container.environment.clone() };
    let errors = Arc::new(Mutex::new(Value::default()));
    let streams =
        Streams { input: None, client_input: None, output: Sink::Discard, errors: Sink::Buffer(errors.clone()) };
    let mut running = pin!(shell::run(argv, &environment, streams));
    let outcome = loop {
        let result = timeout(WATCH_TIME, &mut running).await;
        let obstacle = script.obstacle.lock().clone().filter(|(at, _)| at.elapsed() <= RETRY_TIME);
        match (result, obstacle) {
            (Ok(RunResult::Exited(outcome)), Some((_, obstacle))) if outcome.code != 0 => return Err(obstacle),
            (Ok(RunResult::Exited(outcome)), None) if outcome.code != 0 => break outcome,
            (Err(_), Some((_, obstacle))) => waiting(obstacle),
            (Ok(_), _) | (Err(_), None) => return Ok(()),
        }
    };
    let message: String = errors.lock().text.lines().last().unwrap_or_default().chars().take(MAX_MESSAGE_LEN).collect();
    let is_understood = shell::survey(argv, &|_| false, &|path| environment.files.text(path)).unsimulated.is_none();
    let is_about_mounts = [READ_ONLY, "Permission denied"].iter().any(|error| message.ends_with(error));
    let program = container.program;
    let has_inputs =
        program.has_known_inputs && (program.has_real_values || message.ends_with("No such file or directory"));
    let is_trusted = is_about_mounts || (has_inputs && (is_understood || program.is_proven));
    if !is_trusted || outcome.provenance == Provenance::Assumed || message.contains(PLACEHOLDER) {
        return Ok(());
    }
    let text = format!("exits with code {}{}{message}", outcome.code, if message.is_empty() { "" } else { ": " });
    let premise = if is_about_mounts || is_understood {
        Premise::presumed()
    } else {
        Premise::only_if("no program in the script prevents that")
    };
    let obstacle = Obstacle::new("exit", text, "Correct the command, or provide what it needs.");
    container.unless_tolerated(Err(Obstacle { premise, ..obstacle }))
}

impl Script {
    /// Records the result of a connection, a lookup or a wait. Returns whether the script should see a success.
    fn record(&self, result: Result<(), Obstacle>) -> bool {
        let obstacle = self.container.unless_tolerated(result).err();
        *self.obstacle.lock() = obstacle.clone().map(|obstacle| (Instant::now(), obstacle));
        obstacle.is_none()
    }

    /// Saves a failed connection for a later retry, and returns whether it did so. Connections are saved only while the
    /// old version is being installed, because its pods start in any order.
    fn postpones(&self, address: &Address, result: &Result<(), Obstacle>) -> bool {
        let world = self.container.world;
        let is_early = world.is_learning() && result.as_ref().is_err_and(|it| !it.key.starts_with("localhost"));
        world.state.lock().postponed.extend(is_early.then(|| (self.container.clone(), address.clone())));
        is_early
    }
}

impl PodNetwork for Script {
    fn pod(&self) -> &PodIdentity {
        self.container.environment.network.pod()
    }

    fn look_up(&self, host: &str) -> Lookup {
        let address = Address::new(host, None);
        let result = self.container.caller().resolve(&address).map(drop);
        if self.postpones(&address, &result) || self.record(result) { Lookup::Outside } else { Lookup::Missing }
    }

    fn is_lookup_blocked(&self, _: &str) -> bool {
        false
    }

    fn name_of(&self, address: &str) -> Option<String> {
        self.container.environment.network.name_of(address)
    }

    fn has_endpoints(&self, address: IpAddr) -> Option<bool> {
        self.container.environment.network.has_endpoints(address)
    }

    fn destinations(&self, host: &str, port: u16) -> Vec<SocketAddr> {
        self.container.environment.network.destinations(host, port)
    }

    /// The simulation does not know how the real server would respond. A successful connection therefore returns
    /// [`Connection::Outside`]. The shell then assumes that the command succeeds.
    fn connect<'a>(&'a self, host: &'a str, port: u16, _: Duration) -> BoxFuture<'a, Connection> {
        Box::pin(async move {
            let (container, address) = (&self.container, Address::new(host, Some(port)));
            let result = container.caller().connect(&address).await.map(drop);
            // A refused port on localhost may be open in a real pod. The script may start a server, or an unknown
            // program may use undeclared ports.
            let is_own_port = result.as_ref().is_err_and(|obstacle| obstacle.key.starts_with("localhost"))
                && match container.program.lifetime {
                    Lifetime::Server => !container.is_serving() || !container.program.is_proven,
                    Lifetime::Once | Lifetime::Endless(_) => {
                        container.component.programs.iter().all(|it| !it.ports.contains_key(&port))
                    }
                };
            match is_own_port || self.postpones(&address, &result) || self.record(result) {
                true => Connection::Outside,
                false => Connection::Refused(SocketAddr::new(self.pod().address, port)),
            }
        })
    }
}

impl PredefinedCommands for Script {
    fn result(&self, _: &str, _: Duration) -> Option<(i32, &str)> {
        None
    }

    fn intercept<'a>(&'a self, argv: &'a [Value]) -> Option<BoxFuture<'a, bool>> {
        let words: Vec<&str> = argv.iter().map(|word| word.text.as_str()).collect();
        if has_phrase(&words, &PROGRAMS.migration_checks) && !squall_sim_shell::tools::simulates(&words) {
            return Some(async { self.record(self.container.check_migration()) }.boxed());
        }
        let command = kubectl::Command::parse(&words, &self.pod().namespace)?;
        let is_known =
            argv.iter().all(|word| word.provenance == Provenance::Simulated && !word.text.contains(PLACEHOLDER));
        Some(async move { !is_known || self.record(command.run(&self.container).await) }.boxed())
    }
}

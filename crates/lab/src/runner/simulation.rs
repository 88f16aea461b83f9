//! Runs a scenario in the simulator, which is a child process, and passes its reports on.

#![expect(clippy::disallowed_types, reason = "this code runs outside the simulation")]

use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream as BlockingStream;
use std::path::Path;
use std::process::ExitStatus;

use anyhow::{Context, anyhow};
use squall_watchdog::{Guarded, Watchdog};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::process::{Child, Command};

use super::options::RunOptions;
use super::protocol::{BRIDGED_ARGUMENT, Ending, Report, Request, frame};
use super::record::Record;
use super::state::Observer;
use crate::scenario::Scenario;
use crate::wire::decode;

/// The file in the run's directory that receives the simulator's standard error.
const LOG: &str = "simulator.log";
/// How many of the last lines of the log an error shows.
const SHOWN_LOG_LINES: usize = 12;

/// A simulator process. Dropping it kills the process and all of its copies.
pub(super) struct Simulator {
    _watchdog: Watchdog,
    child: Child,
}

/// How the output of a simulator has ended.
pub(super) enum LastReport {
    Finished(Result<Box<Record>, String>),
    Paused,
    /// The simulator has exited without a result.
    None,
}

/// Simulates a scenario. Dropping the future kills the simulator.
pub async fn run(scenario: &Scenario, options: &RunOptions, observer: Observer) -> anyhow::Result<Record> {
    let request = first_request(scenario, options, &observer, Ending::Finish)?;
    std::fs::create_dir_all(&options.dir).with_context(|| format!("creating {}", options.dir.display()))?;
    let (simulator, mut connection) = Simulator::start(options, Ending::Finish)?;
    let last = exchange(&mut connection, &request, options.cancel.cancelled(), &observer).await;
    drop(connection);
    let status = simulator.wait().await.context("waiting for the simulator")?;
    interpret(last, options.seed, &options.dir, &format!(" ({status})"))?.context("the simulator has paused")
}

impl Simulator {
    /// Starts a simulator that logs to the run's directory, and returns the connection to its standard input and output.
    pub fn start(options: &RunOptions, ending: Ending) -> anyhow::Result<(Self, UnixStream)> {
        let log = options.dir.join(LOG);
        let (ours, theirs) = BlockingStream::pair().context("creating a socket for the simulator")?;
        let theirs = OwnedFd::from(theirs);
        let mut watchdog = Watchdog::start(Guarded::Tool).context("starting a watchdog")?;
        let mut command = squall_cluster::simulator_command()?;
        // In its own group, the simulator gets no Ctrl-C. This process decides whether to cancel the run or to abandon it.
        watchdog.prepare(&mut command);
        let child = Command::from(command)
            .args(options.client.files.is_some().then_some(BRIDGED_ARGUMENT))
            .stdin(theirs.try_clone().context("creating a socket for the simulator")?)
            .stdout(theirs)
            .stderr(File::create(&log).with_context(|| format!("creating {}", log.display()))?)
            // Otherwise `RUST_BACKTRACE` would make every failed request capture a backtrace. Panics still print one.
            .env("RUST_LIB_BACKTRACE", "0")
            // A copy would clear two megabytes for each huge page, and use little of it.
            .envs((ending == Ending::Pause).then_some(("MIMALLOC_ALLOW_THP", "0")))
            // A simulation is short, and would soon need the memory again that it returns to the system.
            .env("MIMALLOC_PURGE_DELAY", "-1")
            .spawn()
            .context("starting the simulator")?;
        child.id().into_iter().for_each(|pid| watchdog.watch(pid));
        Ok((Self { _watchdog: watchdog, child }, into_async(ours)?))
    }

    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    pub async fn wait(mut self) -> std::io::Result<ExitStatus> {
        self.child.wait().await
    }
}

pub(super) fn into_async(connection: BlockingStream) -> std::io::Result<UnixStream> {
    connection.set_nonblocking(true)?;
    UnixStream::from_std(connection)
}

/// Returns what a new simulator must read.
pub(super) fn first_request(
    scenario: &Scenario,
    options: &RunOptions,
    observer: &Observer,
    ending: Ending,
) -> anyhow::Result<Vec<u8>> {
    let RunOptions {
        backend: _,
        cancel: _,
        client,
        application_driver: _,
        seed,
        timing,
        mutant,
        dir,
        process_images,
        program_directory,
    } = options;
    let here = std::env::current_dir().context("finding the working directory")?;
    let is_in_run_directory = ending == Ending::Pause && !scenario.dir.is_absolute();
    let files = if is_in_run_directory { scenario.dir.clone() } else { here.join(&scenario.dir) };
    let request = Request {
        scenario: Scenario { dir: files, ..scenario.clone() },
        timing: *timing,
        mutant: mutant.clone(),
        dir: here.join(dir),
        process_images: *process_images,
        program_directory: here.join(program_directory.as_deref().unwrap_or(&here)),
        client: client.clone(),
        wants_views: observer.view.is_some(),
        ending,
    };
    Ok([seed.to_le_bytes().to_vec(), frame(&request)].concat())
}

/// Sends a request, and passes notes and views to the observer until the simulator has done what the request asks for.
pub(super) async fn exchange(
    connection: &mut UnixStream,
    request: &[u8],
    cancelled: impl Future<Output = ()>,
    observer: &Observer,
) -> anyhow::Result<LastReport> {
    let (output, mut input) = connection.split();
    let send = async {
        // Writing fails only if the simulator has exited, which also ends its output.
        drop(input.write_all(request).await);
        cancelled.await;
        drop(input.write_all(&[0]).await);
        std::future::pending().await
    };
    tokio::select! {
        received = receive(output, observer) => received,
        never = send => never,
    }
}

async fn receive(output: impl AsyncRead + Unpin, observer: &Observer) -> anyhow::Result<LastReport> {
    let mut output = BufReader::new(output);
    while let Ok(length) = output.read_u64_le().await {
        anyhow::ensure!(u32::try_from(length).is_ok(), "the output is not a message");
        let mut bytes = Vec::new();
        if ((&mut output).take(length).read_to_end(&mut bytes).await? as u64) < length {
            break;
        }
        match decode(&bytes)? {
            Report::Note(note) => (observer.note)(&note),
            Report::View(view) => {
                if let Some(callback) = &observer.view {
                    callback(view);
                }
            }
            Report::Paused => return Ok(LastReport::Paused),
            Report::Finished(result) => return Ok(LastReport::Finished(result)),
        }
    }
    Ok(LastReport::None)
}

/// Returns the record of a simulator that ran in `directory`, or `None` if it has paused. `status` says how it exited.
pub(super) fn interpret(
    last: anyhow::Result<LastReport>,
    seed: u64,
    directory: &Path,
    status: &str,
) -> anyhow::Result<Option<Record>> {
    match last.with_context(|| format!("reading the output of the simulation with seed {seed}"))? {
        LastReport::Finished(Ok(record)) => Ok(Some(*record)),
        LastReport::Paused => Ok(None),
        LastReport::Finished(Err(error)) => Err(anyhow!("{error} (simulation with seed {seed})")),
        LastReport::None => {
            Err(anyhow!("the simulation with seed {seed} crashed{status}{}", last_lines(&directory.join(LOG))))
        }
    }
}

/// Returns the last lines of a log, each after a line break.
fn last_lines(log: &Path) -> String {
    let bytes = squall_server::files::large_bytes(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let skipped = text.lines().count().saturating_sub(SHOWN_LOG_LINES);
    text.lines().skip(skipped).flat_map(|line| ["\n    ", line]).collect()
}

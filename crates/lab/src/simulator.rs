//! The simulator: a child process that runs one scenario on a virtual clock. [`runner::run`](crate::runner::run) starts
//! it for [`Backend::Simulation`]. With [`host`], it runs another [`Job`] instead.
//!
//! Each simulation needs a new process, because libraries keep counters that would carry over from one run to the next.
//! It also keeps the seeded random numbers away from every real key. For [`Checkpoints`](crate::runner::Checkpoints),
//! that process is a copy of a simulator that has paused.

#![expect(clippy::disallowed_methods, reason = "these threads host the simulation and are not part of it")]

use std::convert::Infallible;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::LocalBoxFuture;
use squall_fork::{Role, Snapshot};
use squall_platform::sim::{self, Programs};
use tokio::io::AsyncWriteExt;
use tokio_util::sync::CancellationToken;

use crate::runner::driver::Driver;
use crate::runner::protocol::{BRIDGED_ARGUMENT, Continuation, Ending, Report, Request, frame};
use crate::runner::{
    Backend, CLUSTER_DIRECTORY, Observer, Record, RunOptions, StartedRun, View, WORKSPACES, copy_except,
};
use crate::scenario::Scenario;
use crate::wire::decode;

/// The stack of the one thread that runs every simulated process. Only the pages that it touches take memory.
const STACK_BYTES: usize = 256 << 20;

/// A simulation is stuck if its clock has not advanced by a second in this many real seconds. They are counted one by
/// one, so that the time in which this process is suspended does not count.
const STUCK_SECONDS: u32 = 120;

/// The directory of a branched run, as seen from the working directory. Each copy has another one, so no simulated
/// process may know its absolute path.
const RUN_DIRECTORY: &str = "..";

/// How far in the past a simulation with real programs starts. That leaves room for the jumps of its clock in the first
/// stage, so each copy can set its date forward to the real one.
const FIRST_STAGE_TRAIL: Duration = Duration::from_mins(20);

/// Set at each virtual second, and cleared at each real second.
static CLOCK_HAS_ADVANCED: AtomicBool = AtomicBool::new(false);
/// Whether the thread that watches the clock has started. Until then, it may hold a lock of the allocator.
static IS_WATCHED: AtomicBool = AtomicBool::new(false);
/// Whether the simulation waits for requests for copies.
static IS_PAUSED: AtomicBool = AtomicBool::new(false);

/// The first process of a simulation.
type Work = LocalBoxFuture<'static, ()>;

/// Decodes a request, and returns the first process of the simulation. The token is cancelled when the parent asks the
/// job to end early.
pub type Job = fn(seed: u64, request: &[u8], CancellationToken) -> anyhow::Result<Work>;

/// Returns whether the program that runs simulations can be found.
#[must_use]
pub fn is_available() -> bool {
    squall_cluster::simulator_command().is_ok()
}

/// Runs the simulator. `programs` finds the entry points of the simulated processes, and `seed_thread` makes all
/// randomness of the calling thread follow from a seed. Any thread may end the process.
#[must_use]
pub fn main(programs: Programs, seed_thread: fn(u64), driver: Option<Driver>) -> ExitCode {
    let seed_thread = if is_bridged() { |_| {} } else { seed_thread };
    exit_after(serve(programs, seed_thread, move |seed, request| scenario_job(seed, request, driver)))
}

/// Returns whether real programs may join the simulation. Their keys must not follow from the seed.
fn is_bridged() -> bool {
    std::env::args_os().nth(1).is_some_and(|argument| argument == BRIDGED_ARGUMENT)
}

/// Like [`main`], but for any job. The parent calls [`run_job`].
#[must_use]
pub fn host(programs: Programs, seed_thread: fn(u64), job: Job) -> ExitCode {
    exit_after(serve(programs, seed_thread, move |seed, request| {
        let cancel = CancellationToken::new();
        watch_input(cancel.clone())?;
        job(seed, request, cancel)
    }))
}

/// Runs the job that `argument` selects in a new simulator, and returns what it prints. Dropping the future kills it.
///
/// # Errors
/// If the simulator cannot be started, or crashes.
pub async fn run_job(argument: &str, seed: u64, request: &[u8]) -> anyhow::Result<Vec<u8>> {
    let mut child = tokio::process::Command::from(squall_cluster::simulator_command()?)
        .arg(argument)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .context("starting the simulator")?;
    // The simulator runs only while its standard input is open.
    let mut input = child.stdin.take().context("the simulator has no standard input")?;
    // Writing fails only if the simulator has exited, which is reported below.
    drop(input.write_all(&[&seed.to_le_bytes(), &(request.len() as u64).to_le_bytes(), request].concat()).await);
    let output = child.wait_with_output().await.context("waiting for the simulator")?;
    let log = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "the simulation crashed ({}): {}", output.status, log.trim());
    Ok(output.stdout)
}

/// Reports a failure, and ends the process. A copy has no main thread to return to.
fn exit_after(Err(error): anyhow::Result<Infallible>) -> ! {
    // If writing fails, there is nowhere else to report it.
    drop(writeln!(io::stderr(), "{error:#}"));
    std::process::exit(1)
}

fn serve(
    programs: Programs,
    seed_thread: fn(u64),
    job: impl FnOnce(u64, &[u8]) -> anyhow::Result<Work> + Send + 'static,
) -> anyhow::Result<Infallible> {
    squall_server::prepare_simulation()?;
    let read = || io::Result::Ok((read_number()?, read_frame()?));
    let (seed, request) = read().context("reading the request from standard input")?;
    thread::Builder::new().name("simulation".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        // Decoding may create hash maps, so it must come after this.
        seed_thread(seed);
        exit_after(job(seed, &request).and_then(|work| simulate(seed, programs, work)))
    })?;
    watch_clock()
}

/// Returns once the simulation is stuck. It takes no lock until then, so the process can be copied meanwhile.
fn watch_clock() -> anyhow::Result<Infallible> {
    IS_WATCHED.store(true, Ordering::Release);
    let mut stalled_seconds = 0;
    while stalled_seconds < STUCK_SECONDS {
        thread::sleep(Duration::from_secs(1));
        let is_healthy = CLOCK_HAS_ADVANCED.swap(false, Ordering::Relaxed) || IS_PAUSED.load(Ordering::Relaxed);
        stalled_seconds = if is_healthy { 0 } else { stalled_seconds + 1 };
    }
    anyhow::bail!("the virtual clock has not advanced for {STUCK_SECONDS} s, which is a bug in Squall")
}

/// Starts a thread that cancels the token at the next byte of the standard input, and ends the process at its end.
fn watch_input(cancel: CancellationToken) -> io::Result<()> {
    let watch = move || {
        while io::stdin().read_exact(&mut [0]).is_ok() {
            cancel.cancel();
        }
        // The parent has exited, has given up, or has its result.
        std::process::exit(1)
    };
    thread::Builder::new().spawn(watch).map(drop)
}

fn read_number() -> io::Result<u64> {
    let mut bytes = [0; 8];
    io::stdin().read_exact(&mut bytes).map(|()| u64::from_le_bytes(bytes))
}

fn read_frame() -> io::Result<Vec<u8>> {
    let length = read_number()?;
    let mut message = Vec::new();
    io::stdin().take(length).read_to_end(&mut message)?;
    Ok(message)
}

/// Runs `work`, and ends the process. Returns only if the simulation cannot start.
fn simulate(seed: u64, programs: Programs, work: Work) -> anyhow::Result<Infallible> {
    let run = async {
        squall_platform::task::spawn(async {
            loop {
                CLOCK_HAS_ADVANCED.store(true, Ordering::Relaxed);
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        });
        work.await;
        // Returning would free every simulated process, which the exit does much faster.
        std::process::exit(0)
    };
    sim::run(seed, programs, run).context("starting the simulation")
}

/// Runs a scenario and reports its result.
fn scenario_job(seed: u64, request: &[u8], application_driver: Option<Driver>) -> anyhow::Result<Work> {
    let Request { scenario, timing, mutant, dir, process_images, program_directory, client, wants_views, ending } =
        decode(request).context("decoding the scenario")?;
    let options = RunOptions {
        backend: Backend::Simulation,
        seed,
        process_images,
        program_directory: Some(program_directory),
        client,
        application_driver,
        ..RunOptions::new(timing, mutant, dir)
    };
    Ok(Box::pin(async move {
        if is_bridged() {
            sim::allow_bridges(FIRST_STAGE_TRAIL);
        }
        let result = match ending {
            Ending::Finish => run_whole(&scenario, &options, wants_views).await,
            Ending::Pause => run_in_stages(scenario, options).await,
        };
        let report = Report::Finished(result.map(Box::new).map_err(|error| format!("{error:#}")));
        send(&report);
        // The process is about to exit, which frees the record much faster.
        std::mem::forget(report);
    }))
}

async fn run_whole(scenario: &Scenario, options: &RunOptions, wants_views: bool) -> anyhow::Result<Record> {
    watch_input(options.cancel.clone())?;
    let mut observer = Observer::for_notes(|note| send(&Report::Note(note.clone())));
    if wants_views {
        observer.view = Some(Box::new(|view: View| send(&Report::View(view))));
    }
    let run = StartedRun::start(scenario, options, observer).await?;
    run.finish(scenario, options).await.map(Record::with_history_hash)
}

/// Runs the first stage, and each further one in a copy of this process.
async fn run_in_stages(first: Scenario, options: RunOptions) -> anyhow::Result<Record> {
    enter(&options.dir)?;
    let options = RunOptions { dir: RUN_DIRECTORY.into(), ..options };
    let located = |stage: Scenario| Scenario { dir: Path::new(RUN_DIRECTORY).join(&stage.dir), ..stage };
    let mut scenario = located(first);
    let mut run = StartedRun::start(&scenario, &options, Observer::for_notes(|_| {})).await?;
    loop {
        run.run_steps(&scenario).await?;
        let next = continue_in_copy()?;
        scenario = located(next.scenario);
        // The runtimes of a simulation follow changes of this file.
        scenario.catalog(&options.dir)?;
        if next.ending == Ending::Finish {
            watch_input(options.cancel.clone())?;
            return run.finish(&scenario, &options).await;
        }
    }
}

/// Pauses the simulation. Returns in each copy that the parent asks for, with what that copy must run. The original
/// exits when the parent needs no more copies.
#[expect(unsafe_code, reason = "only this module knows the threads of the simulator")]
fn continue_in_copy() -> anyhow::Result<Continuation> {
    while !IS_WATCHED.swap(false, Ordering::Acquire) {
        thread::yield_now();
    }
    let workspaces = set_workspaces_aside().context("keeping the files of the client")?;
    // SAFETY: the only other thread is now in `watch_clock`, which just sleeps and uses atomics. `watch_input` starts
    // its thread only after the last copy.
    let files = unsafe { Snapshot::take(Path::new(RUN_DIRECTORY)) }.context("reading the files of a checkpoint")?;
    IS_PAUSED.store(true, Ordering::Relaxed);
    send(&Report::Paused);
    // SAFETY: as above. While the simulation is paused, `watch_clock` does not return.
    if unsafe { squall_fork::serve_copies() }.context("copying the simulator")? == Role::Original {
        std::process::exit(0);
    }
    IS_PAUSED.store(false, Ordering::Relaxed);
    let next: Continuation = decode(&read_frame()?).context("decoding the next stage")?;
    // SAFETY: no simulated process has run since the snapshot, so its files are still open.
    unsafe { files.restore(&next.dir) }
        .with_context(|| format!("writing the files of a checkpoint to {}", next.dir.display()))?;
    enter(&next.dir)?;
    workspaces.iter().try_for_each(|kept| copy_except(kept, Path::new(WORKSPACES), |_| false))?;
    if is_bridged() {
        sim::allow_bridges(Duration::ZERO);
    }
    // The files take less time to leak than to free, which would copy their pages.
    std::mem::forget(files);
    thread::Builder::new().spawn(|| exit_after(watch_clock()))?;
    Ok(next)
}

/// Moves the files of real programs next to the run's directory, and returns their new path. They may be too large for a
/// [`Snapshot`], which is in memory.
fn set_workspaces_aside() -> io::Result<Option<PathBuf>> {
    if !Path::new(WORKSPACES).exists() {
        return Ok(None);
    }
    let kept = Path::new(RUN_DIRECTORY).canonicalize()?.with_extension(WORKSPACES);
    std::fs::rename(WORKSPACES, &kept).map(|()| Some(kept))
}

/// Makes the cluster of the run in `directory` the working directory.
fn enter(directory: &Path) -> anyhow::Result<()> {
    let cluster = directory.join(CLUSTER_DIRECTORY);
    let entered = std::fs::create_dir_all(&cluster).and_then(|()| std::env::set_current_dir(&cluster));
    entered.with_context(|| format!("entering {}", cluster.display()))
}

fn send(report: &Report) {
    let mut output = io::stdout().lock();
    // Writing fails only if the parent is gone, and the end of the standard input then ends this process.
    drop(output.write_all(&frame(report)).and_then(|()| output.flush()));
}

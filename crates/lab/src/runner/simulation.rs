//! Runs a scenario in the simulator, which is a child process, and passes its reports on.

use std::fs::File;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, anyhow};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStdout, Command};

use super::options::RunOptions;
use super::protocol::{Report, Request, frame};
use super::record::Record;
use super::state::Observer;
use crate::scenario::Scenario;
use crate::wire::decode;

/// The file in the run's directory that receives the simulator's standard error.
const LOG: &str = "simulator.log";
/// How many of the last lines of the log an error shows.
const SHOWN_LOG_LINES: usize = 12;

/// Simulates a scenario. Dropping the future kills the simulator.
pub async fn run(scenario: &Scenario, options: &RunOptions, observer: Observer) -> anyhow::Result<Record> {
    let request = request(scenario, options, &observer)?;
    std::fs::create_dir_all(&request.dir).with_context(|| format!("creating {}", request.dir.display()))?;
    let log = request.dir.join(LOG);
    let mut child = Command::from(squall_cluster::simulator_command()?)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(File::create(&log).with_context(|| format!("creating {}", log.display()))?)
        // Ctrl-C must reach only this process, which decides whether to cancel the run or to abandon it.
        .process_group(0)
        .kill_on_drop(true)
        .spawn()
        .context("starting the simulator")?;
    let (mut input, output) = child.stdin.take().zip(child.stdout.take()).context("the simulator has no pipes")?;
    let send = async {
        // Writing fails only if the simulator has exited, which also ends its output.
        drop(input.write_all(&[options.seed.to_le_bytes().to_vec(), frame(&request)].concat()).await);
        options.cancel.cancelled().await;
        drop(input.write_all(&[0]).await);
        std::future::pending().await
    };
    let received = tokio::select! {
        received = receive(output, &observer) => received,
        never = send => never,
    };
    drop(input);
    let status = child.wait().await.context("waiting for the simulator")?;
    let seed = options.seed;
    match received.with_context(|| format!("reading the output of the simulation with seed {seed}"))? {
        Some(Ok(record)) => Ok(*record),
        Some(Err(error)) => Err(anyhow!("{error} (simulation with seed {seed})")),
        None => Err(anyhow!("the simulation with seed {seed} crashed ({status}){}", last_lines(&log))),
    }
}

fn request(scenario: &Scenario, options: &RunOptions, observer: &Observer) -> anyhow::Result<Request> {
    let RunOptions { backend: _, seed: _, cancel: _, timing, mutant, dir, process_images, program_directory } = options;
    let here = std::env::current_dir().context("finding the working directory")?;
    Ok(Request {
        scenario: Scenario { dir: here.join(&scenario.dir), ..scenario.clone() },
        timing: *timing,
        mutant: mutant.clone(),
        dir: here.join(dir),
        process_images: *process_images,
        program_directory: here.join(program_directory.as_deref().unwrap_or(&here)),
        wants_views: observer.view.is_some(),
    })
}

/// Passes notes and views to the observer, and returns the result of the run. Returns `None` if the output ends first.
async fn receive(output: ChildStdout, observer: &Observer) -> anyhow::Result<Option<Result<Box<Record>, String>>> {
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
            Report::Finished(result) => return Ok(Some(result)),
        }
    }
    Ok(None)
}

/// Returns the last lines of a log, each after a line break.
fn last_lines(log: &Path) -> String {
    let bytes = std::fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let skipped = text.lines().count().saturating_sub(SHOWN_LOG_LINES);
    text.lines().skip(skipped).flat_map(|line| ["\n    ", line]).collect()
}

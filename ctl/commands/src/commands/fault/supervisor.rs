//! Starts the supervisor of a fault: the process that waits for its trigger, follows its pods, and heals it in time. The
//! supervisor outlives the command, so that killing the command leaves no timed fault in force.

use std::path::Path;
use std::process::Stdio;

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process};
use squall_api::duration;
use squall_lab::faults::Fault;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::cli::FaultFlags;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error};

/// The line with which a supervisor tells its command not to wait any longer.
pub const DETACHED: &str = "";

/// Starts a supervisor, and prints its output until it exits or detaches. An interruption makes it heal its faults.
pub async fn start(faults: &[Fault], flags: &FaultFlags, dir: &Path, namespace: &str) -> Result<(), Failure> {
    let operation = "starting the process that keeps the fault";
    let mut command = Command::new(std::env::current_exe().context(operation)?);
    // Messages name the program as the user did.
    command.arg0(std::env::args_os().next().unwrap_or_default());
    command.args(["fault", "follow", "--namespace", namespace, "--dir"]).arg(dir);
    command.args(arguments(faults, flags).context(operation)?);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
    command.env_remove(squall_watchdog::VARIABLE);
    let mut interruption = Interruption::listen()?;
    let mut child = command.spawn().context(operation)?;
    let pid = child.id().and_then(|pid| Pid::from_raw(pid.try_into().ok()?)).context(operation)?;
    let mut output = BufReader::new(child.stdout.take().context(operation)?).lines();
    let mut errors = BufReader::new(child.stderr.take().context(operation)?).lines();
    loop {
        tokio::select! {
            biased;
            Ok(Some(text)) = errors.next_line() => line_error(&text),
            text = output.next_line() => match text.context(operation)? {
                Some(text) if text == DETACHED => return Ok(()),
                Some(text) => line(&text),
                None => break,
            },
            _ = interruption.wait(), if !interruption.is_triggered() => {
                kill_process(pid, Signal::TERM).context("ending the fault")?;
            }
        }
    }
    while let Ok(Some(text)) = errors.next_line().await {
        line_error(&text);
    }
    match child.wait().await.context(operation)?.code() {
        Some(0) => Ok(()),
        Some(code) => Err(Failure::silent().with_code(code.try_into().unwrap_or(1))),
        None => {
            Err(Failure::error("the process that keeps the fault was killed; \"fault list\" shows what is in force"))
        }
    }
}

fn arguments(faults: &[Fault], flags: &FaultFlags) -> serde_json::Result<Vec<String>> {
    let FaultFlags { name, duration, after, when, at } = flags;
    let values = [
        ("name", name.clone()),
        ("for", duration.map(duration::format)),
        ("after", after.map(duration::format)),
        ("when", when.as_ref().map(serde_json::to_string).transpose()?),
        ("at", at.as_ref().map(ToString::to_string)),
    ];
    let flags = values.into_iter().filter_map(|(flag, value)| Some(Ok(format!("--{flag}={}", value?))));
    faults.iter().map(serde_json::to_string).chain(flags).collect()
}

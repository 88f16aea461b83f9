//! Runs Helm, kustomize or git, with limits on time and output.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use anyhow::bail;
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, stream};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::Command;

use crate::quoted_input::without_quoted_input;
use crate::target::{Skipped, Target};

/// The timeout for rendering one chart or kustomization.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum size of a program's output.
const MAX_OUTPUT_BYTES: usize = 64 << 20;
/// The number of charts and kustomizations that are rendered at the same time.
const CONCURRENT_JOBS: usize = 4;

/// The result of rendering a chart or a kustomization.
pub enum Rendered {
    /// It was rendered, or has an error of its own.
    Target(Target),
    /// It cannot be rendered here.
    Skipped(Skipped),
    /// The program that renders it is not installed.
    NotInstalled(Skipped),
    /// It is not meant to be deployed.
    Nothing,
}

/// The result of running a program.
pub enum Outcome {
    /// It succeeded, with this standard output.
    Succeeded(String),
    /// It failed, with this error output.
    Failed(String),
    /// It is not on the `PATH`.
    NotInstalled,
    /// The program produced no result, for the given reason.
    Aborted(String),
}

/// Runs a few jobs at a time, and returns their results in order.
pub fn run_concurrently<'a, T: Send + 'a>(jobs: Vec<BoxFuture<'a, T>>) -> BoxFuture<'a, Vec<T>> {
    stream::iter(jobs).buffered(CONCURRENT_JOBS).collect().boxed()
}

/// Runs a program that has to succeed, and returns its standard output. An error has one line.
pub async fn output(command: Command) -> anyhow::Result<String> {
    let program = command.as_std().get_program().to_string_lossy().into_owned();
    match run(command).await {
        Outcome::Succeeded(output) => Ok(output),
        Outcome::Failed(reason) | Outcome::Aborted(reason) => {
            bail!(reason.trim_start_matches("Error: ").replace('\n', " "))
        }
        Outcome::NotInstalled => bail!("{program} is not installed"),
    }
}

/// Runs a program to completion. Dropping the future kills the program.
pub async fn run(mut command: Command) -> Outcome {
    let program = command.as_std().get_program().to_string_lossy().into_owned();
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = match command.spawn() {
        Ok(child) => child,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Outcome::NotInstalled,
        Err(error) => return Outcome::Aborted(format!("{program} cannot be started: {error}")),
    };
    let stdout = child.stdout.take();
    let stderr = child.stderr.take();
    let finished = async { tokio::try_join!(read(stdout), read(stderr), child.wait()) };
    match tokio::time::timeout(TIMEOUT, finished).await {
        Ok(Ok((output, _, status))) if status.success() => Outcome::Succeeded(output),
        Ok(Ok((_, errors, status))) if status.code().is_some() && !errors.trim().is_empty() => {
            Outcome::Failed(without_quoted_input(errors.trim()))
        }
        Ok(Ok((_, _, status))) => Outcome::Aborted(format!("{program} exited with {status}")),
        Ok(Err(error)) => Outcome::Aborted(format!("reading the output of {program}: {error}")),
        Err(_) => Outcome::Aborted(format!("{program} did not finish within {} seconds", TIMEOUT.as_secs())),
    }
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> io::Result<String> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(MAX_OUTPUT_BYTES as u64 + 1).read_to_end(&mut bytes).await?;
    }
    if bytes.len() > MAX_OUTPUT_BYTES {
        return Err(io::Error::other(format!("it is larger than {} MiB", MAX_OUTPUT_BYTES >> 20)));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

//! Runs a tool, such as Helm or git, with limits on time, memory and output.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{anyhow, bail};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, stream};
use squall_watchdog::{Guarded, Watchdog};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::{Child, Command};

use super::environment::{self, Network, Tool};
use super::offline;
use crate::downloads::MAX_DOWNLOAD_BYTES;
use crate::outcomes::Outcome;
use crate::quoted_input::without_quoted_input;

/// The timeout for one run.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum size of a program's output.
const MAX_OUTPUT_BYTES: usize = 64 << 20;
/// The most memory of Helm, kustomize or a download. Helm needs much of it to parse a large index.
const MAX_MEMORY_BYTES: u64 = 3 << 30;
/// How the runtime of Go reports that it gets no more memory.
const OUT_OF_MEMORY: [&str; 3] = [
    "fatal error: out of memory",
    "fatal error: runtime: out of memory",
    "fatal error: runtime: cannot allocate memory",
];
/// How often the size of a download is checked.
const INPUT_CHECK_PERIOD: Duration = Duration::from_millis(20);
/// The number of charts and kustomizations that are rendered at the same time.
const CONCURRENT_JOBS: usize = 4;

/// One run of a tool.
#[derive(Debug)]
#[must_use]
pub struct Invocation {
    tool: Tool,
    network: Network,
    /// The arguments.
    pub arguments: Vec<OsString>,
    variables: Vec<(String, OsString)>,
    directory: Option<PathBuf>,
    is_download: bool,
}

/// Runs a few jobs at a time, and returns their results in order.
pub fn run_concurrently<'a, T: Send + 'a>(jobs: Vec<BoxFuture<'a, T>>) -> BoxFuture<'a, Vec<T>> {
    stream::iter(jobs).buffered(CONCURRENT_JOBS).collect().boxed()
}

impl Invocation {
    /// Creates an invocation without arguments.
    pub const fn new(tool: Tool, network: Network) -> Self {
        Self { tool, network, arguments: Vec::new(), variables: Vec::new(), directory: None, is_download: false }
    }

    /// Creates an invocation that downloads something. On Linux, the kernel limits the size of its files and its memory.
    pub fn download(tool: Tool) -> Self {
        Self { is_download: true, ..Self::new(tool, Network::Allowed) }
    }

    /// Adds an argument.
    pub fn arg(self, argument: impl AsRef<OsStr>) -> Self {
        self.args([argument])
    }

    /// Adds arguments.
    pub fn args(mut self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.arguments.extend(arguments.into_iter().map(|argument| argument.as_ref().to_owned()));
        self
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.variables.push((name.to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Sets the working directory.
    pub fn directory(self, directory: &Path) -> Self {
        Self { directory: Some(directory.to_owned()), ..self }
    }

    /// Runs the tool, and returns its standard output. Any failure becomes an error with a one-line message.
    pub async fn output(self) -> anyhow::Result<String> {
        self.result().await?.map_err(|message| anyhow!(message.trim_start_matches("Error: ").replace('\n', " ")))
    }

    /// Runs the program. The inner error is its own message. The outer error says why it did not run to its end.
    pub async fn result(self) -> anyhow::Result<Result<String, String>> {
        let program = self.tool.name();
        match self.run().await {
            Outcome::Succeeded(output) => Ok(Ok(output)),
            Outcome::Failed(message) => Ok(Err(message)),
            Outcome::Aborted(reason) => bail!(reason),
            Outcome::NotInstalled => bail!("{program} is not installed"),
        }
    }

    /// Runs the tool to completion. Dropping the future kills the tool and its children.
    pub async fn run(self) -> Outcome {
        let (program, is_download) = (self.tool.name(), self.is_download);
        let (mut child, _watchdog) = match self.spawn() {
            Ok(started) => started,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Outcome::NotInstalled,
            Err(error) => return Outcome::Aborted(format!("{program} cannot be started: {error}")),
        };
        let stdout = child.stdout.take();
        let stderr = child.stderr.take();
        let watched = child.id().filter(|_| is_download);
        let finished = async {
            tokio::select! {
                result = async { tokio::try_join!(read(stdout), read(stderr), child.wait()) } => result,
                error = excess_input(watched) => Err(error),
            }
        };
        match tokio::time::timeout(TIMEOUT, finished).await {
            Ok(Ok((output, _, status))) if status.success() => Outcome::Succeeded(output),
            Ok(Ok((_, errors, _)))
                if errors.lines().any(|line| OUT_OF_MEMORY.iter().any(|it| line.starts_with(it))) =>
            {
                Outcome::Aborted(format!(
                    "{program} ran out of memory; it may use up to {} GiB",
                    MAX_MEMORY_BYTES >> 30
                ))
            }
            Ok(Ok((_, errors, status))) if status.code().is_some() && !errors.trim().is_empty() => {
                Outcome::Failed(without_quoted_input(errors.trim()))
            }
            Ok(Ok((_, _, status))) => Outcome::Aborted(format!("{program} exited with {status}")),
            Ok(Err(error)) => Outcome::Aborted(format!("reading the output of {program}: {error}")),
            Err(_) => Outcome::Aborted(format!("{program} did not finish within {} seconds", TIMEOUT.as_secs())),
        }
    }

    fn spawn(self) -> io::Result<(Child, Watchdog)> {
        let mut command = Command::new(self.tool.name());
        command.args(self.arguments).env_clear();
        command.envs(environment::build(self.tool, self.network, std::env::vars_os().collect())).envs(self.variables);
        if let Some(directory) = self.directory {
            command.current_dir(directory);
        }
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut watchdog = Watchdog::start(Guarded::Tool)?;
        watchdog.prepare(command.as_std_mut());
        let child = match self.network {
            Network::Allowed => command.spawn()?,
            Network::Denied => offline::spawn(&mut command)?,
        };
        child.id().into_iter().for_each(|pid| watchdog.watch(pid));
        if self.is_download || matches!(self.tool, Tool::Helm | Tool::Kubectl | Tool::Kustomize) {
            limit(&child, self.is_download.then_some(MAX_DOWNLOAD_BYTES))?;
        }
        Ok((child, watchdog))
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

/// Completes once a process has read more than one download may have. Helm and kustomize keep a whole response in memory, so a
/// limit on files would apply too late. Only Linux has this counter.
async fn excess_input(process: Option<u32>) -> io::Error {
    let bytes_read = || {
        let counters = squall_client::files::text(format!("/proc/{}/io", process?)).ok()?;
        counters.lines().find_map(|line| line.strip_prefix("rchar: ")?.parse::<u64>().ok())
    };
    let mut ticks = tokio::time::interval(INPUT_CHECK_PERIOD);
    while let Some(bytes) = bytes_read() {
        if bytes > MAX_DOWNLOAD_BYTES {
            return io::Error::other(format!("the download is larger than {} MiB", MAX_DOWNLOAD_BYTES >> 20));
        }
        ticks.tick().await;
    }
    std::future::pending().await
}

/// Limits the memory of a process, and optionally the size of its files.
#[cfg(target_os = "linux")]
fn limit(child: &Child, file_bytes: Option<u64>) -> io::Result<()> {
    use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

    let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) else { return Ok(()) };
    let files = file_bytes.map(|bytes| (Resource::Fsize, bytes));
    for (resource, bytes) in files.into_iter().chain([(Resource::Data, MAX_MEMORY_BYTES)]) {
        let inherited = getrlimit(resource);
        let current = Some(inherited.current.map_or(bytes, |limit| limit.min(bytes)));
        match prlimit(Some(pid), resource, Rlimit { current, ..inherited }) {
            // A launcher that is setuid, such as that of a snap, cannot be limited.
            Ok(_) | Err(rustix::io::Errno::PERM) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn limit(_: &Child, _: Option<u64>) -> io::Result<()> {
    Ok(())
}

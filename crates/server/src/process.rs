//! Runs a server process: logging to stderr, a single-threaded runtime by default, and graceful shutdown on a signal.

use std::future::Future;
use std::io::Write;
use std::pin::Pin;
use std::process::ExitCode;
use std::time::Duration;

use crate::flags::ProcessFlags;
use crate::{logging, panics, ports};
use anyhow::Context;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::io::AsyncReadExt;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// The timeout of a graceful shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(4);
/// The number of open files that macOS always grants. Its hard limit is usually infinite, which that of Linux never is.
const MACOS_OPEN_MAX: u64 = 10_240;

/// The main future of a process. It is boxed so that its code is compiled in the library that creates it. A binary that
/// polled the unboxed future would compile all of that code again.
pub type Work = Pin<Box<dyn Future<Output = anyhow::Result<()>>>>;

/// Runs `work` until it returns or a signal arrives. On a signal, the token that `work` receives is cancelled. `work`
/// should then finish its current requests and return.
pub fn run(flags: &ProcessFlags, work: impl FnOnce(CancellationToken) -> Work) -> ExitCode {
    panics::abort_on_panic();
    #[cfg(target_os = "linux")]
    crate::huge_pages::disable();
    if let Err(error) = logging::init(flags) {
        // Logging is not set up, so write to stderr directly.
        drop(writeln!(std::io::stderr(), "{error:#}"));
        return ExitCode::from(2);
    }
    let runtime = match flags.worker_threads {
        Some(threads) if threads > 1 => Builder::new_multi_thread().worker_threads(threads).enable_all().build(),
        _ => Builder::new_current_thread().enable_all().build(),
    };
    let result = runtime.map_err(anyhow::Error::from).and_then(|runtime| {
        let result = runtime.block_on(async {
            let traces = crate::traces::init("squall");
            traces.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
            ignore_sigxfsz()?;
            raise_soft_file_limit()?;
            let _held = match flags.hold {
                Some(anchor) => Some(ports::hold(anchor).await.with_context(|| format!("holding {anchor}"))?),
                None => None,
            };
            #[cfg(target_os = "linux")]
            drop(squall_platform::task::spawn(crate::huge_pages::enable_when_large()));
            let stopping = CancellationToken::new();
            let mut work = work(stopping.clone());
            tokio::select! {
                result = &mut work => {
                    traces.finish().await;
                    return result;
                }
                () = shutdown_requested(flags.end_with_stdin) => tracing::info!("shutting down"),
            }
            let drained = drain(work, &stopping).await;
            traces.finish().await;
            drained
        });
        // A thread that blocks on standard input must not delay the shutdown.
        runtime.shutdown_background();
        result
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Asks `work` to stop, and waits for it for a limited time.
pub(crate) async fn drain(work: Work, stopping: &CancellationToken) -> anyhow::Result<()> {
    stopping.cancel();
    let drained = tokio::time::timeout(SHUTDOWN_TIMEOUT, work).await;
    drained.unwrap_or_else(|_| Err(anyhow::anyhow!("graceful shutdown timed out after {SHUTDOWN_TIMEOUT:?}")))
}

/// Runs several futures until the first completes. Unlike `select!`, this polls only the future that was woken.
pub async fn first_of<T>(all: Vec<BoxFuture<'_, T>>) -> T {
    match FuturesUnordered::from_iter(all).next().await {
        Some(output) => output,
        None => std::future::pending().await,
    }
}

/// Handles SIGXFSZ, so that a write beyond the file size limit (`ulimit -f`) fails like on a full disk instead of
/// killing the process.
fn ignore_sigxfsz() -> anyhow::Result<()> {
    drop(signal(SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw()))?);
    Ok(())
}

/// Raises the soft limit on open files to the hard limit. Each connection needs a descriptor, and the usual soft limit
/// is 1,024 on Linux and 256 on macOS.
pub fn raise_soft_file_limit() -> anyhow::Result<()> {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum.or(limit.current.map(|current| current.max(MACOS_OPEN_MAX)));
    Ok(setrlimit(Resource::Nofile, limit)?)
}

/// Tries to raise the hard limit on open files to `needed`. Returns the resulting limit.
pub fn raise_file_limit(needed: u64) -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let allowed = getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX);
    if allowed >= needed {
        return allowed;
    }
    // Raising the hard limit requires privileges.
    let result = setrlimit(Resource::Nofile, Rlimit { current: Some(needed), maximum: Some(needed) });
    result.map_or(allowed, |()| needed)
}

async fn shutdown_requested(with_stdin: bool) {
    let stdin_closed = async {
        if with_stdin {
            let mut sink = [0; 64];
            while tokio::io::stdin().read(&mut sink).await.is_ok_and(|count| count > 0) {}
        } else {
            std::future::pending::<()>().await;
        }
    };
    let signalled = async {
        match (signal(SignalKind::terminate()), signal(SignalKind::interrupt())) {
            (Ok(mut terminate), Ok(mut interrupt)) => {
                tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
            }
            _ => std::future::pending().await,
        }
    };
    tokio::select! { () = stdin_closed => {}, () = signalled => {} }
}

//! Runs a server as a simulated process. This is the counterpart of the `process` module.

use std::fmt;
use std::io::Write;

use clap::Parser;
use futures_util::future::LocalBoxFuture;
use squall_platform::{process, sim, time};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::prelude::*;

use crate::panics;
use crate::process::{Work, drain};

/// The default log filter. A run can be repeated exactly with a more detailed one.
const DEFAULT_LOG_FILTER: &str = "warn,openraft=error";

/// Prepares the real process that hosts a simulation. Panics then abort it, and each simulated process logs to its own
/// output, as `SQUALL_LOG` selects.
///
/// # Errors
/// If `SQUALL_LOG` is not a valid filter.
pub fn prepare_simulation() -> anyhow::Result<()> {
    panics::abort_on_panic();
    let filter: Targets = std::env::var("SQUALL_LOG").as_deref().unwrap_or(DEFAULT_LOG_FILTER).parse()?;
    let timer: fn(&mut Writer<'_>) -> fmt::Result = |writer| write!(writer, "{:.3}", time::now());
    let lines = tracing_subscriber::fmt::layer().with_writer(process::stderr).with_timer(timer).with_ansi(false);
    tracing_subscriber::registry().with(lines.with_filter(filter)).init();
    Ok(())
}

/// Returns the main future of a simulated server, with its exit code. It parses the command line and runs the work
/// that `start` returns. When the process is asked to exit, the token is cancelled.
pub fn simulate<A: Parser + 'static>(start: fn(A, CancellationToken) -> Work) -> LocalBoxFuture<'static, u8> {
    Box::pin(async move {
        let result = async {
            let process = sim::current().ok_or_else(|| anyhow::anyhow!("this is not a simulation"))?;
            let stopping = CancellationToken::new();
            let mut work = start(A::try_parse_from(process::args())?, stopping.clone());
            tokio::select! {
                result = &mut work => result,
                () = process.terminated() => drain(work, &stopping).await,
            }
        };
        let Err(error) = result.await else { return 0 };
        // If writing fails, there is nowhere else to report it.
        drop(writeln!(process::stderr(), "{error:#}"));
        1
    })
}

//! Runs the step `application` with the [driver](super::driver) that the binary supplies.

use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, ensure};

use super::driver::Observed;
use super::state::Runner;
use crate::scenario::Application;

/// A driver supplies the programs of all containers in this simulator, so only one can run.
static HAS_STARTED: AtomicBool = AtomicBool::new(false);

pub(super) async fn run(runner: &Runner, Application { file }: &Application) -> anyhow::Result<()> {
    ensure!(squall_platform::is_simulated(), "the step `application` needs --backend simulation");
    let driver = runner
        .application_driver
        .context("the step `application` needs the full binary: cargo install --path squall")?;
    ensure!(!HAS_STARTED.swap(true, Ordering::Relaxed), "a scenario can have only one `application` step");
    let content = squall_client::files::bytes(runner.dir.join(file)).with_context(|| format!("reading {file}"))?;
    let Observed { failures, details } = driver(&content, runner.client.clone()).await?;
    runner.application.get_or_init(|| details);
    ensure!(failures.is_empty(), "{}", failures.join("\n    "));
    Ok(())
}

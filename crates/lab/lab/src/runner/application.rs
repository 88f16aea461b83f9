//! Runs the step `application`. The lab knows nothing about manifests, so the binary installs a [`Driver`] for it.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, ensure};
use futures_util::future::LocalBoxFuture;
use squall_client::Client;

use super::state::Runner;
use crate::scenario::Application;

static DRIVER: OnceLock<Driver> = OnceLock::new();
/// A driver supplies the programs of all containers in this simulator, so only one can run.
static HAS_STARTED: AtomicBool = AtomicBool::new(false);

/// Takes the application that a file describes through its events.
pub type Driver = for<'a> fn(file: &'a [u8], Client) -> LocalBoxFuture<'a, anyhow::Result<Observed>>;

/// What a [`Driver`] has seen.
pub struct Observed {
    /// One message for each failure of the application.
    pub failures: Vec<String>,
    /// The value of [`Record::application`](super::Record::application).
    pub details: String,
}

/// Sets the driver of this process.
pub fn install(driver: Driver) {
    DRIVER.get_or_init(|| driver);
}

pub(super) async fn run(runner: &Runner, Application { file }: &Application) -> anyhow::Result<()> {
    ensure!(squall_platform::is_simulated(), "the step `application` needs --backend simulation");
    let driver = DRIVER.get().context("the step `application` needs the full binary: cargo install --path squall")?;
    ensure!(!HAS_STARTED.swap(true, Ordering::Relaxed), "a scenario can have only one `application` step");
    let content = squall_client::files::bytes(runner.dir.join(file)).with_context(|| format!("reading {file}"))?;
    let Observed { failures, details } = driver(&content, runner.client.clone()).await?;
    runner.application.get_or_init(|| details);
    ensure!(failures.is_empty(), "{}", failures.join("\n    "));
    Ok(())
}

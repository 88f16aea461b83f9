//! The tests of one command: a second test follows the edits of `--fix`, and a signal leaves the current one inconclusive.

use std::cell::Cell;
use std::path::{Path, PathBuf};

use squall_ctl_commands::cli::Global;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::interruption::{Interrupted, Interruption, on_own_thread};
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources;

use super::outputs::Outputs;
use super::watch::{self, Inputs};
use super::{fixes, request, test, usage_error};
use crate::cli::{TestArgs, TestBackend};

/// What the tests of one command share.
pub struct Session<'a> {
    pub global: &'a Global,
    pub args: &'a TestArgs,
    pub working_directory: PathBuf,
    pub inputs: Inputs,
    pub stage: Cell<Stage>,
}

/// How far the current test has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// It tests the files as the user has left them.
    Testing,
    /// It tests the files that `--fix` has edited.
    Edited,
    /// It has given its result, which a signal no longer changes.
    Reported,
}

/// Runs the command.
pub async fn run(global: &Global, args: TestArgs) -> Result<(), Failure> {
    if args.backend == TestBackend::Processes {
        squall_ctl_commands::require_linux("test --backend processes")?;
    }
    let mut interruption = Interruption::listen()?;
    let working_directory =
        std::env::current_dir().map_err(|error| usage_error(format!("reading the working directory: {error}")))?;
    let session =
        Session { global, args: &args, working_directory, inputs: Inputs::default(), stage: Cell::new(Stage::Testing) };
    let work = async {
        if !args.watch {
            return session.test().await;
        }
        let boundary = request(&args, &session.working_directory).boundary;
        watch::repeat(&args, &boundary, &session.inputs, async || session.test().await).await
    };
    let stopped = async {
        let signal = interruption.wait().await;
        if session.stage.get() == Stage::Reported && !args.watch {
            std::future::pending::<()>().await;
        }
        Interrupted(signal)
    };
    // Dropping the test stops its clusters and removes its directory.
    let interrupted = tokio::select! {
        biased;
        interrupted = stopped => interrupted,
        result = Box::pin(work) => return result,
    };
    if session.stage.get() == Stage::Reported {
        return Ok(());
    }
    session.report(interrupted)?;
    Err(interrupted.into())
}

impl Session<'_> {
    async fn test(&self) -> Result<(), Failure> {
        let args = self.args;
        self.stage.set(Stage::Testing);
        if args.paths.iter().chain(&args.filename).chain(&args.change.from).any(|path| path == Path::new("-")) {
            // Wait for the input here, where a signal can end the wait. The test reports a failure to read it.
            on_own_thread(|| drop(sources::standard_input())).await?;
        }
        let mut result = Box::pin(test(self)).await;
        if result.is_ok() && self.stage.get() == Stage::Edited {
            fixes::check_repeatable(args)?;
            result = Box::pin(test(self)).await;
        }
        self.stage.set(Stage::Reported);
        result
    }

    /// Writes the result of an interrupted test, unless the command is in a mode that has none.
    fn report(&self, interrupted: Interrupted) -> Result<(), Failure> {
        let TestArgs { init, read_cluster, environments, fetch, explain, export, shard, .. } = self.args;
        if *init || *read_cluster || *environments || *fetch || explain.is_some() || export.is_some() || shard.is_some()
        {
            return Ok(());
        }
        let boundary = request(self.args, &self.working_directory).boundary;
        Outputs::prepare(self.args, &boundary)?
            .write_interrupted(interrupted, &Repository::containing(&self.working_directory))
    }
}

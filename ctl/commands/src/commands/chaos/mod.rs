//! `squall chaos`: runs fault injection scenarios and reports the results.
//!
//! A scenario has one or more arms, which are lists of steps that run in parallel. A mutant is a Squall process with
//! one safety mechanism disabled. Running a scenario against a mutant proves that the scenario can detect a bug.
//!
//! `run` and `random` turn their flags into jobs, which `batch` runs. A `job` is one scenario under one seed, and
//! `shrink` finds the faults that cause its failure. `outputs` writes the results.
//!
//! `sweep` repeats an update with each fault at each step. `sweep_inputs` reads that update and the flags.

mod batch;
mod job;
mod map_outputs;
mod merge;
mod outputs;
mod random;
mod replay;
mod run;
mod shrink;
mod sweep;
mod sweep_inputs;

pub use job::print_note;
pub use replay::REPLAY_START_TIMEOUT;

use std::path::Path;

use serde_json::json;
use squall_client::files;
use squall_cluster::{Cluster, Lifetime};
use squall_lab::runner::{Backend, by_hand};
use squall_lab::scenario::{Scenario, built_in};

use crate::cli::{ChaosCommand, ChaosListArgs, Global, JudgeArgs};
use crate::cluster_selection::local_cluster;
use crate::failure::{EXIT_USAGE, Failure};
use crate::interruption::Interruption;
use crate::output::{line, print_cells};

/// Runs a command.
pub async fn run(global: &Global, command: ChaosCommand) -> Result<(), Failure> {
    match command {
        ChaosCommand::List(args) => list(&args),
        ChaosCommand::Explain { scenario } => explain(&scenario).map_err(usage_error),
        ChaosCommand::Run(args) => run::run(args).await,
        ChaosCommand::Random(args) => random::run(args).await,
        ChaosCommand::Sweep(args) => sweep::run(&args, global).await,
        ChaosCommand::Judge(args) => judge(&args, &local_cluster(global)?.dir).await,
        ChaosCommand::Merge(args) => merge::merge(&args).await,
        ChaosCommand::Replay(args) => replay::replay(args).await,
    }
}

/// Marks a failure as a usage error, detected before anything starts.
fn usage_error(failure: Failure) -> Failure {
    failure.with_code(EXIT_USAGE)
}

/// Finds a scenario by name or path. Built-in scenarios run their commands in `dir`.
fn find(name_or_path: &str, dir: &Path) -> Result<Scenario, Failure> {
    if let Some(found) = built_in::find(name_or_path, dir) {
        return found.map_err(Failure::error);
    }
    let path = Path::new(name_or_path);
    if !path.is_file() {
        let names: Vec<&str> = built_in::names().collect();
        return Err(Failure::error(format!(
            "no built-in scenario or file named {name_or_path:?}; the built-in scenarios are {}",
            names.join(", ")
        )));
    }
    let text = files::text(path).map_err(|error| Failure::error(format!("{name_or_path}: {error}")))?;
    let parent_dir = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let parent_dir = parent_dir.canonicalize().map_err(Failure::error)?;
    Scenario::read(&text, name_or_path, &parent_dir).map_err(Failure::error)
}

fn list(args: &ChaosListArgs) -> Result<(), Failure> {
    let all: Vec<Scenario> = built_in::names().map(|name| find(name, Path::new("."))).collect::<Result<_, _>>()?;
    if args.output.is_some() {
        let all: Vec<_> = all.iter().map(|s| json!({"name": s.name, "title": s.title, "mutant": s.mutant})).collect();
        line(&serde_json::to_string_pretty(&all).map_err(Failure::error)?);
        return Ok(());
    }
    let mut cells = vec![vec!["NAME".to_owned(), "TITLE".to_owned()]];
    cells.extend(all.into_iter().map(|scenario| vec![scenario.name, scenario.title]));
    print_cells(&cells, 3);
    Ok(())
}

fn explain(name_or_path: &str) -> Result<(), Failure> {
    let scenario = find(name_or_path, Path::new("."))?;
    line(&format!("{}: {}\n\n{}\n", scenario.name, scenario.title, scenario.explain));
    line("Faults:");
    for (arm, step) in scenario.faults() {
        line(&format!("  {arm}: {} ({})", step.fault, step.name));
    }
    line("\nExpected at the end, in addition to every invariant:");
    for arm in &scenario.arms {
        for expectation in &arm.expect {
            let stays = squall_api::duration::format(expectation.stays);
            line(&format!("  {}: {}, holding for {stays}", arm.name, expectation.condition));
        }
    }
    if let Some(mutant) = &scenario.mutant {
        line(&format!("\nThe scenario fails with the mutant {mutant}, which disables a safety mechanism."));
    }
    Ok(())
}

async fn judge(args: &JudgeArgs, dir: &Path) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    outputs::check(&args.outputs).map_err(usage_error)?;
    let cluster = Cluster::open(dir, Lifetime::Detached).map_err(|error| usage_error(error.into()))?;
    outputs::withdraw_earlier_results(&args.outputs)?;
    let mut results = outputs::Results::new(&args.outputs, args.output);
    match interruption.run(Box::pin(by_hand::judge(&cluster))).await {
        Ok(Ok(record)) => results.print_and_add(record),
        Ok(Err(error)) => results.add_failure(error.into()),
        Err(interrupted) => results.add_interruption(interrupted, Backend::Processes),
    }
    results.finish()
}

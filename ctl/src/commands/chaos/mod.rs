//! `squall chaos`: runs fault injection scenarios and reports the results.
//!
//! A scenario has one or more arms, which are lists of steps that run in parallel. A mutant is a Squall process with
//! one safety mechanism disabled. Running a scenario against a mutant proves that the scenario can detect a bug.

mod merge;
mod outputs;
mod random;
mod replay;

pub use replay::REPLAY_START_TIMEOUT;

use std::path::Path;

use serde_json::json;
use squall_client::files;
use squall_cluster::{check_images, own_name};
use squall_lab::report::text;
use squall_lab::runner::{self, Note, Observer, Record, RunOptions};
use squall_lab::scenario::{Scenario, built_in};
use squall_referee::verdict::Outcome;
use squall_server::faults::mutants;
use tempfile::TempDir;

use crate::cli::{ChaosCommand, ChaosListArgs, ChaosRunArgs};
use crate::failure::{EXIT_USAGE, Failure};
use crate::interruption::Interruption;
use crate::output::{line, line_error, print_cells, text as print};
use outputs::finish;

/// The `--mutant` value that selects the mutant declared by the scenario.
const OWN_MUTANT: &str = "own";

/// Runs a command.
pub async fn run(command: ChaosCommand) -> Result<(), Failure> {
    match command {
        ChaosCommand::List(args) => list(&args),
        ChaosCommand::Explain { scenario } => explain(&scenario).map_err(usage_error),
        ChaosCommand::Run(args) => run_all(args).await,
        ChaosCommand::Random(args) => random::run(args).await,
        ChaosCommand::Merge(args) => merge::merge(&args),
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

async fn run_all(args: ChaosRunArgs) -> Result<(), Failure> {
    let scenarios: Vec<String> =
        if args.all { built_in::names().map(str::to_owned).collect() } else { args.scenarios.clone() };
    check(&scenarios, &args).map_err(usage_error)?;
    let (records, failures) = run_sequentially(scenarios, async |name_or_path: String| {
        let record = run_one(&name_or_path, &args).await?;
        if args.output.is_none() {
            print(&text::text(&record));
        }
        Ok(record)
    })
    .await?;
    finish(&records, failures, &args.outputs, args.output.is_some())
}

/// Validates all scenarios and flags before the first scenario runs.
fn check(scenarios: &[String], args: &ChaosRunArgs) -> Result<(), Failure> {
    for name_or_path in scenarios {
        let scenario = select_arm(find(name_or_path, Path::new("."))?, name_or_path, args.arm.as_deref())?;
        mutant_of(&scenario, args.mutant.as_deref())?;
        check_images_of(&scenario, name_or_path)?;
    }
    outputs::check(&args.outputs)
}

fn check_images_of(scenario: &Scenario, name_or_path: &str) -> Result<(), Failure> {
    let dir = tempfile::tempdir().map_err(Failure::error)?;
    match scenario.catalog(dir.path())? {
        Some(file) => check_images(&file).map_err(|error| Failure::error(format!("{name_or_path}: images: {error:#}"))),
        None => Ok(()),
    }
}

/// Returns the scenario, reduced to one arm if `arm` is set.
fn select_arm(scenario: Scenario, name_or_path: &str, arm: Option<&str>) -> Result<Scenario, Failure> {
    let Some(arm) = arm else { return Ok(scenario) };
    let names: Vec<String> = scenario.arms.iter().map(|arm| arm.name.clone()).collect();
    let missing = || Failure::error(format!("{name_or_path} has no arm {arm:?}; its arms are {}", names.join(", ")));
    scenario.with_only_arm(arm).ok_or_else(missing)
}

/// Runs the scenarios in order until interrupted. A scenario that cannot run does not stop the others.
async fn run_sequentially<T>(
    items: impl IntoIterator<Item = T>,
    run_item: impl AsyncFn(T) -> Result<Record, Failure>,
) -> Result<(Vec<Record>, Vec<Failure>), Failure> {
    let mut interruption = Interruption::listen()?;
    let mut records = Vec::new();
    let mut failures = Vec::new();
    for item in items {
        let result = tokio::select! {
            result = run_item(item) => result,
            signal = interruption.wait() => Err(Failure::error(format!("interrupted by {signal}"))),
        };
        match result {
            Ok(record) => records.push(record),
            Err(failure) => failures.push(failure),
        }
        if interruption.is_triggered() {
            break;
        }
    }
    Ok((records, failures))
}

/// Resolves the `--mutant` flag. Fails if the mutant does not exist.
fn mutant_of(scenario: &Scenario, requested: Option<&str>) -> Result<Option<String>, Failure> {
    let own = || {
        scenario.mutant.as_deref().ok_or_else(|| Failure::error(format!("{} does not declare a mutant", scenario.name)))
    };
    let Some(name) =
        requested.map(|requested| if requested == OWN_MUTANT { own() } else { Ok(requested) }).transpose()?
    else {
        return Ok(None);
    };
    mutants::find(name).map_err(Failure::error)?;
    Ok(Some(name.to_owned()))
}

async fn run_one(name_or_path: &str, args: &ChaosRunArgs) -> Result<Record, Failure> {
    let dir = tempfile::tempdir().map_err(Failure::error)?;
    let scenario = select_arm(find(name_or_path, dir.path())?, name_or_path, args.arm.as_deref())?;
    built_in::unpack(dir.path())?;
    let mutant = mutant_of(&scenario, args.mutant.as_deref())?;
    let options = RunOptions::new(args.timing, mutant, dir.path().to_owned());
    let keep = if args.keep { KeepPolicy::Always } else { KeepPolicy::OnFailure };
    run_in(dir, &scenario, &options, keep).await
}

/// When to keep a cluster's directory after its scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeepPolicy {
    Always,
    /// Only if the scenario failed, was inconclusive, or could not run.
    OnFailure,
}

/// Runs a scenario in `dir`.
async fn run_in(dir: TempDir, scenario: &Scenario, options: &RunOptions, keep: KeepPolicy) -> Result<Record, Failure> {
    line_error(&format!("{}: {}", scenario.name, scenario.title));
    let mut record = runner::run(scenario, options, Observer::for_notes(print_note)).await;
    let is_success = |record: &Record| matches!(record.verdict.outcome, Outcome::Pass | Outcome::Degraded);
    let should_keep = keep == KeepPolicy::Always || !record.as_ref().is_ok_and(is_success);
    if should_keep {
        let keep = dir.keep().join("cluster");
        let journal = keep.join("data/apiserver-0/journal");
        line_error(&format!("the logs are in {}", keep.join("logs").display()));
        line_error(&format!("inspect any revision with: {} ui {}", own_name(), journal.display()));
        if let Ok(record) = &mut record {
            record.journal = Some(journal);
        }
    }
    Ok(record?)
}

/// Prints a progress note of a run.
pub fn print_note(note: &Note) {
    line_error(&format!("{:6.1} s  {:<20} {}", note.at.as_secs_f64(), note.arm, note.text));
}

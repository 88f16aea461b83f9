//! `squall chaos`: runs fault injection scenarios and reports the results.

mod outputs;
mod random;
mod results;

pub use results::PATIENCE;

use std::path::Path;

use serde_json::json;
use squall_client::files;
use squall_cluster::{check_images, own_name};
use squall_lab::report::text;
use squall_lab::scenario::{Scenario, built_in};
use squall_lab::stage::{self, Audience, Note, Record, RunOptions};
use squall_process::faults::mutants;
use squall_referee::verdict::Outcome;
use tempfile::TempDir;

use crate::cli::{ChaosCommand, ChaosListArgs, ChaosRunArgs};
use crate::failure::{Failure, MISUSED};
use crate::interruption::Interruption;
use crate::output::{line, line_error, print_cells, text as print};
use outputs::finish;

/// The `--mutant` value that selects the mutant declared by the scenario.
const OWN: &str = "own";

/// Runs a command.
pub async fn run(command: ChaosCommand) -> Result<(), Failure> {
    match command {
        ChaosCommand::List(args) => list(&args),
        ChaosCommand::Explain { scenario } => explain(&scenario).map_err(wrong),
        ChaosCommand::Run(args) => play_all(args).await,
        ChaosCommand::Random(args) => random::run(args).await,
        ChaosCommand::Merge(args) => results::merge(&args),
        ChaosCommand::Replay(args) => results::replay(args).await,
    }
}

/// Marks a failure as a usage error, detected before anything starts.
fn wrong(failure: Failure) -> Failure {
    failure.with_code(MISUSED)
}

/// Finds a scenario by name or path. Built-in scenarios run their commands in `dir`.
fn find(word: &str, folder: &Path) -> Result<Scenario, Failure> {
    if let Some(found) = built_in::find(word, folder) {
        return found.map_err(Failure::error);
    }
    let path = Path::new(word);
    if !path.is_file() {
        let names: Vec<&str> = built_in::names().collect();
        return Err(Failure::error(format!(
            "no built-in scenario or file named {word:?}; the built-in scenarios are {}",
            names.join(", ")
        )));
    }
    let text = files::text(path).map_err(|error| Failure::error(format!("{word}: {error}")))?;
    let beside = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let beside = beside.canonicalize().map_err(Failure::error)?;
    Scenario::read(&text, word, &beside).map_err(Failure::error)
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

fn explain(word: &str) -> Result<(), Failure> {
    let scenario = find(word, Path::new("."))?;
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

async fn play_all(args: ChaosRunArgs) -> Result<(), Failure> {
    let words: Vec<String> =
        if args.all { built_in::names().map(str::to_owned).collect() } else { args.scenarios.clone() };
    check(&words, &args).map_err(wrong)?;
    let (records, failures) = one_by_one(words, async |word: String| {
        let record = play(&word, &args).await?;
        if args.output.is_none() {
            print(&text::text(&record));
        }
        Ok(record)
    })
    .await?;
    finish(&records, failures, &args.outputs, args.output.is_some())
}

/// Validates all scenarios and flags before the first scenario runs.
fn check(words: &[String], args: &ChaosRunArgs) -> Result<(), Failure> {
    for word in words {
        let scenario = chosen(find(word, Path::new("."))?, word, args.arm.as_deref())?;
        mutant_of(&scenario, args.mutant.as_deref())?;
        check_images_of(&scenario, word)?;
    }
    outputs::check(&args.outputs)
}

fn check_images_of(scenario: &Scenario, word: &str) -> Result<(), Failure> {
    let folder = tempfile::tempdir().map_err(Failure::error)?;
    match scenario.catalogue(folder.path())? {
        Some(file) => check_images(&file).map_err(|error| Failure::error(format!("{word}: images: {error:#}"))),
        None => Ok(()),
    }
}

/// Returns the scenario, reduced to one arm if `arm` is set.
fn chosen(scenario: Scenario, word: &str, arm: Option<&str>) -> Result<Scenario, Failure> {
    let Some(arm) = arm else { return Ok(scenario) };
    let names: Vec<String> = scenario.arms.iter().map(|arm| arm.name.clone()).collect();
    let missing = || Failure::error(format!("{word} has no arm {arm:?}; its arms are {}", names.join(", ")));
    scenario.only(arm).ok_or_else(missing)
}

/// Runs the scenarios in order until interrupted. A scenario that cannot run does not stop the others.
async fn one_by_one<T>(
    items: impl IntoIterator<Item = T>,
    play: impl AsyncFn(T) -> Result<Record, Failure>,
) -> Result<(Vec<Record>, Vec<Failure>), Failure> {
    let mut interruption = Interruption::listen()?;
    let (mut records, mut failures) = (Vec::new(), Vec::new());
    for item in items {
        let played = tokio::select! {
            played = play(item) => played,
            signal = interruption.wait() => Err(Failure::error(format!("interrupted by {signal}"))),
        };
        match played {
            Ok(record) => records.push(record),
            Err(failure) => failures.push(failure),
        }
        if interruption.has_come() {
            break;
        }
    }
    Ok((records, failures))
}

/// Resolves the `--mutant` flag. Fails if the mutant does not exist.
fn mutant_of(scenario: &Scenario, asked: Option<&str>) -> Result<Option<String>, Failure> {
    let own =
        || scenario.mutant.as_deref().ok_or_else(|| Failure::error(format!("{} does not declare a mutant", scenario.name)));
    let Some(name) = asked.map(|asked| if asked == OWN { own() } else { Ok(asked) }).transpose()? else {
        return Ok(None);
    };
    mutants::find(name).map_err(Failure::error)?;
    Ok(Some(name.to_owned()))
}

async fn play(word: &str, args: &ChaosRunArgs) -> Result<Record, Failure> {
    let folder = tempfile::tempdir().map_err(Failure::error)?;
    let scenario = chosen(find(word, folder.path())?, word, args.arm.as_deref())?;
    built_in::unpack(folder.path())?;
    let mutant = mutant_of(&scenario, args.mutant.as_deref())?;
    let options = RunOptions::to_the_end(args.timing, mutant, folder.path().to_owned());
    let kept = if args.keep { Kept::Always } else { Kept::OfFailures };
    play_in(folder, &scenario, &options, kept).await
}

/// When to keep a cluster's directory after its scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kept {
    Always,
    /// Only if the scenario failed, was inconclusive, or could not run.
    OfFailures,
}

/// Runs a scenario in `dir`.
async fn play_in(folder: TempDir, scenario: &Scenario, options: &RunOptions, kept: Kept) -> Result<Record, Failure> {
    line_error(&format!("{}: {}", scenario.name, scenario.title));
    let mut record = stage::play(scenario, options, Audience::of_notes(report)).await;
    let is_clear = |record: &Record| matches!(record.verdict.outcome, Outcome::Pass | Outcome::Degraded);
    let is_to_be_kept = kept == Kept::Always || !record.as_ref().is_ok_and(is_clear);
    if is_to_be_kept {
        let kept = folder.keep().join("cluster");
        let journal = kept.join("data/apiserver-0/journal");
        line_error(&format!("the logs are in {}", kept.join("logs").display()));
        line_error(&format!("inspect any revision with: {} ui {}", own_name(), journal.display()));
        if let Ok(record) = &mut record {
            record.journal = Some(journal);
        }
    }
    Ok(record?)
}

/// Prints a progress note of a run.
pub fn report(note: &Note) {
    line_error(&format!("{:6.1} s  {:<20} {}", note.at.as_secs_f64(), note.arm, note.text));
}

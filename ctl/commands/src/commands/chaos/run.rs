//! `squall chaos run`: runs built-in scenarios and scenario files, in a simulation under any number of seeds.

use std::path::Path;

use serde_json::json;
use squall_cluster::{TimingProfile, check_images};
use squall_lab::runner::Backend;
use squall_lab::scenario::{Scenario, Step, built_in, command_line};
use squall_server::faults::mutants;

use super::job::{Files, Job};
use super::outputs::{self, Results};
use super::{batch, find, usage_error};
use crate::cli::{ChaosRunArgs, FaultNumber, Seeds};
use crate::failure::Failure;
use crate::full_binary;
use crate::interruption::Interruption;
use crate::output::line_error;

/// The `--mutant` value that selects the mutant declared by the scenario.
const OWN_MUTANT: &str = "own";
/// The seed of a simulation if the command line has none.
pub const DEFAULT_SEED: u64 = 1;

/// A validated scenario from the command line.
struct Selected {
    name_or_path: String,
    scenario: Scenario,
    mutant: Option<String>,
}

/// Runs each scenario under each seed.
pub async fn run(args: ChaosRunArgs) -> Result<(), Failure> {
    let interruption = Interruption::listen()?;
    let scenarios = select(&args).map_err(usage_error)?;
    let seed = args.seed.unwrap_or(DEFAULT_SEED);
    let Seeds { first, last } = args.seeds.unwrap_or(Seeds { first: seed, last: seed });
    let runs = scenarios.iter().flat_map(|selected| (first..=last).map(move |seed| (selected, seed)));
    let runs = batch::select_shard(runs, args.shard).map_err(usage_error)?;
    let jobs = runs.map(|(selected, seed)| job(selected, seed, &args));
    let settings = json!([
        args.arm,
        args.backend,
        first,
        last,
        args.faults.as_deref().map(FaultNumber::indexes),
        args.mutant,
        args.timing.as_str(),
        args.no_link_proxy,
        args.recovery
    ]);
    let inputs = Vec::from_iter(scenarios.iter().map(|it| it.name_or_path.clone()).chain([settings.to_string()]));
    outputs::withdraw_earlier_results(&args.outputs)?;
    let results = Results::new(&args.outputs, args.output).in_shard(args.shard, &inputs);
    batch::run(jobs, args.backend, results, interruption).await
}

/// Reads and validates all scenarios and flags before the first scenario runs.
fn select(args: &ChaosRunArgs) -> Result<Vec<Selected>, Failure> {
    if args.backend == Backend::Processes && (args.seed.is_some() || args.seeds.is_some()) {
        return Err(Failure::error("a seed has no effect on real processes; add --backend simulation"));
    }
    let names = if args.all { built_in::names().map(str::to_owned).collect() } else { args.scenarios.clone() };
    let mut selected = Vec::new();
    for name_or_path in names {
        let scenario = select_arm(find(&name_or_path, Path::new("."))?, &name_or_path, args.arm.as_deref())?;
        let mut scenario = match args.no_link_proxy {
            true => {
                scenario.without_link_proxy().map_err(|problem| Failure::error(format!("{name_or_path}: {problem}")))?
            }
            false => scenario,
        };
        scenario.cluster.recovery = args.recovery.unwrap_or(scenario.cluster.recovery);
        if scenario.arms.iter().flat_map(|arm| arm.all_steps()).any(|step| matches!(step, Step::Application(_))) {
            full_binary::hand_over()?;
        }
        if args.backend == Backend::Simulation
            && let Some(reason) = scenario.needs_processes()
        {
            let problem = format!("{name_or_path} cannot run in a simulation: {reason}");
            if !args.all {
                return Err(Failure::error(format!("{problem}; use --backend processes")));
            }
            line_error(&format!("skipped: {problem}"));
            continue;
        }
        let mutant = mutant_of(&scenario, args.mutant.as_deref())?;
        check_images_of(&scenario, &name_or_path)?;
        check_faults(&scenario, &name_or_path, args.faults.as_deref().unwrap_or_default())?;
        selected.push(Selected { name_or_path, scenario, mutant });
    }
    outputs::check(&args.outputs)?;
    Ok(selected)
}

fn check_faults(scenario: &Scenario, name_or_path: &str, numbers: &[FaultNumber]) -> Result<(), Failure> {
    let count = scenario.faults().count();
    match FaultNumber::indexes(numbers).into_iter().find(|index| *index >= count) {
        Some(index) => {
            Err(Failure::error(format!("{name_or_path} has no fault {index}: it has {count}, numbered from 0")))
        }
        None => Ok(()),
    }
}

fn job(selected: &Selected, seed: u64, args: &ChaosRunArgs) -> Job {
    let Selected { name_or_path, scenario, mutant } = selected;
    let is_simulated = args.backend == Backend::Simulation;
    let mut words = vec!["run".to_owned(), name_or_path.clone(), "--seed".to_owned(), seed.to_string()];
    if let Some(arm) = &args.arm {
        words.extend(["--arm".to_owned(), arm.clone()]);
    }
    if let Some(recovery) = args.recovery {
        words.extend(["--recovery".to_owned(), recovery.as_str().to_owned()]);
    }
    if args.timing != TimingProfile::Fast {
        words.extend(["--timing".to_owned(), args.timing.as_str().to_owned()]);
    }
    Job {
        scenario: scenario.clone(),
        files: if built_in::names().any(|name| name == name_or_path) { Files::BuiltIn } else { Files::BesideScenario },
        faults: args.faults.as_deref().map(FaultNumber::indexes),
        backend: args.backend,
        seed,
        timing: args.timing,
        mutant: mutant.clone(),
        sandbox: args.sandbox,
        keep: args.keep,
        shrink: is_simulated && !args.no_shrink,
        label: if is_simulated { format!("{} (seed {seed})", scenario.name) } else { scenario.name.clone() },
        selection: is_simulated.then(|| command_line::join(&words)),
    }
}

pub fn check_images_of(scenario: &Scenario, name_or_path: &str) -> Result<(), Failure> {
    let dir = tempfile::tempdir().map_err(Failure::error)?;
    match scenario.catalog(dir.path())? {
        Some(file) => check_images(&file).map_err(|error| Failure::error(format!("{name_or_path}: images: {error:#}"))),
        None => Ok(()),
    }
}

/// Returns the scenario, reduced to one arm if `arm` is set.
pub fn select_arm(scenario: Scenario, name_or_path: &str, arm: Option<&str>) -> Result<Scenario, Failure> {
    let Some(arm) = arm else { return Ok(scenario) };
    let names: Vec<String> = scenario.arms.iter().map(|arm| arm.name.clone()).collect();
    let missing = || Failure::error(format!("{name_or_path} has no arm {arm:?}; its arms are {}", names.join(", ")));
    scenario.with_only_arm(arm).ok_or_else(missing)
}

/// Resolves the `--mutant` flag. Fails if the mutant does not exist.
pub fn mutant_of(scenario: &Scenario, requested: Option<&str>) -> Result<Option<String>, Failure> {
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

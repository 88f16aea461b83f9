//! `squall chaos random`: runs scenarios that are generated from a seed.

use serde_json::json;
use squall_cluster::{SandboxFlags, TimingProfile};
use squall_lab::random;
use squall_lab::runner::Backend;
use squall_server::faults::mutants;

use super::job::{Files, Job};
use super::outputs::{self, Results};
use super::{batch, usage_error};
use crate::cli::{ChaosRandomArgs, FaultNumber};
use crate::failure::Failure;
use crate::interruption::Interruption;

/// Runs one scenario for each seed.
pub async fn run(args: ChaosRandomArgs) -> Result<(), Failure> {
    let interruption = Interruption::listen()?;
    check(&args).map_err(usage_error)?;
    let first = args.seed.unwrap_or_else(|| fastrand::u64(..1_000_000));
    let seeds = (0..args.runs).map_while(|index| first.checked_add(index));
    let jobs = batch::select_shard(seeds, args.shard).map_err(usage_error)?.map(|seed| job(seed, &args));
    let faults = args.faults.as_deref().map(FaultNumber::indexes);
    let inputs = [json!([args.seed, args.runs, args.duration, args.backend, faults, args.mutant]).to_string()];
    outputs::withdraw_earlier_results(&args.outputs)?;
    let results = Results::new(&args.outputs, args.output).in_shard(args.shard, &inputs);
    batch::run(jobs, args.backend, results, interruption).await
}

/// Validates the flags before the first scenario runs.
fn check(args: &ChaosRandomArgs) -> Result<(), Failure> {
    if let Some(name) = &args.mutant {
        mutants::find(name).map_err(Failure::error)?;
    }
    outputs::check(&args.outputs)
}

fn job(seed: u64, args: &ChaosRandomArgs) -> Job {
    let scenario = random::scenario(seed, args.duration);
    let scenario = match args.backend {
        Backend::Processes => scenario,
        Backend::Simulation => random::for_simulation(scenario),
    };
    Job {
        label: scenario.name.clone(),
        scenario,
        files: Files::BuiltIn,
        faults: args.faults.as_deref().map(FaultNumber::indexes),
        backend: args.backend,
        seed,
        timing: TimingProfile::Fast,
        mutant: args.mutant.clone(),
        sandbox: SandboxFlags::default(),
        keep: args.keep,
        shrink: !args.no_shrink,
        selection: Some(format!("random --seed {seed} --duration {}", squall_api::duration::format(args.duration))),
    }
}

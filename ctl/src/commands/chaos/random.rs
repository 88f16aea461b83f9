//! `squall chaos random`: runs scenarios generated from a seed, and finds the faults that cause a failure.

use squall_cluster::{TimingProfile, own_name};
use squall_lab::random::{scenario, with_faults};
use squall_lab::report::text;
use squall_lab::runner::{Record, RunOptions};
use squall_lab::scenario::{Scenario, built_in};
use squall_referee::verdict::Outcome;
use squall_server::faults::mutants;

use super::outputs::{self, finish};
use super::{KeepPolicy, run_in, run_sequentially, usage_error};
use crate::cli::{ChaosRandomArgs, Shard};
use crate::failure::Failure;
use crate::output::{line_error, text as print};

/// Runs the scenarios in order. A failed scenario does not stop the others.
pub async fn run(args: ChaosRandomArgs) -> Result<(), Failure> {
    check(&args).map_err(usage_error)?;
    let first = args.seed.unwrap_or_else(|| fastrand::u64(..1_000_000));
    let seeds = (first..first.saturating_add(args.runs)).zip(0..).filter(|(_, index)| is_in_shard(args.shard, *index));
    let (records, failures) = run_sequentially(seeds, async |(seed, _)| run_seed(seed, &args).await).await?;
    finish(&records, failures, &args.outputs, args.output.is_some())
}

/// Returns whether the run with this index belongs to `shard`.
fn is_in_shard(shard: Option<Shard>, index: u64) -> bool {
    shard.is_none_or(|Shard { number, total }| index.checked_rem(total) == number.checked_rem(total))
}

/// Validates the flags before the first scenario runs.
fn check(args: &ChaosRandomArgs) -> Result<(), Failure> {
    if let Some(name) = &args.mutant {
        mutants::find(name).map_err(Failure::error)?;
    }
    if !(0..args.runs).any(|index| is_in_shard(args.shard, index)) {
        return Err(Failure::error("this shard is empty: there are fewer runs than shards"));
    }
    outputs::check(&args.outputs)
}

async fn run_seed(seed: u64, args: &ChaosRandomArgs) -> Result<Record, Failure> {
    let full_scenario = scenario(seed, args.duration);
    let all: Vec<usize> = (0..full_scenario.faults().count()).collect();
    let enabled = args.faults.clone().unwrap_or(all);
    let record = run_scenario(&with_faults(&full_scenario, &enabled), args).await?;
    if args.output.is_none() {
        print(&text::text(&record));
    }
    let needed = match record.verdict.outcome {
        Outcome::Pass => return Ok(record),
        Outcome::Fail if !args.no_shrink => shrink(&full_scenario, enabled, args).await?,
        Outcome::Fail | Outcome::Degraded | Outcome::Inconclusive => enabled,
    };
    line_error(&format!("reproduce with: {}", reproduce_command(seed, args, &needed)));
    Ok(record)
}

/// Removes the faults one at a time, and returns those that are needed to reproduce the failure.
async fn shrink(
    full_scenario: &Scenario,
    mut enabled: Vec<usize>,
    args: &ChaosRandomArgs,
) -> Result<Vec<usize>, Failure> {
    for fault in enabled.clone() {
        let fewer: Vec<usize> = enabled.iter().copied().filter(|other| *other != fault).collect();
        line_error(&format!("trying without fault {fault}: {} left", fewer.len()));
        if run_scenario(&with_faults(full_scenario, &fewer), args).await?.verdict.outcome == Outcome::Fail {
            enabled = fewer;
        }
    }
    Ok(enabled)
}

fn reproduce_command(seed: u64, args: &ChaosRandomArgs, faults: &[usize]) -> String {
    let duration = squall_api::duration::format(args.duration);
    let mutant = args.mutant.as_ref();
    let faults: Vec<String> = faults.iter().map(usize::to_string).collect();
    let mutant = mutant.map(|mutant| format!(" --mutant {mutant}")).unwrap_or_default();
    let name = own_name();
    let faults = faults.join(",");
    format!("{name} chaos random --seed {seed} --duration {duration} --faults {faults}{mutant}")
}

async fn run_scenario(scenario: &Scenario, args: &ChaosRandomArgs) -> Result<Record, Failure> {
    let dir = tempfile::tempdir().map_err(Failure::error)?;
    built_in::unpack(dir.path())?;
    let scenario = Scenario { dir: built_in::scenario_dir(dir.path()), ..scenario.clone() };
    let timing = TimingProfile::Fast;
    let mutant = args.mutant.clone();
    let options = RunOptions::new(timing, mutant, dir.path().to_owned());
    run_in(dir, &scenario, &options, KeepPolicy::OnFailure).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_cover_each_run_once_from_0_or_1() {
        for first in [0, 1] {
            for total in 1..5 {
                let shards = || (first..first + total).map(|number| Some(Shard { number, total }));
                for index in 0..12 {
                    assert_eq!(
                        shards().filter(|shard| is_in_shard(*shard, index)).count(),
                        1,
                        "{first} {total} {index}"
                    );
                }
            }
        }
        assert!(is_in_shard(None, 7));
    }
}

//! `squall chaos random`: runs scenarios generated from a seed, and finds the faults that cause a failure.

use squall_lab::random::{scenario, with_faults};
use squall_lab::report::text;
use squall_lab::scenario::{Scenario, built_in};
use squall_lab::stage::{Record, RunOptions};
use squall_process::faults::mutants;
use squall_referee::verdict::Outcome;

use squall_cluster::{TimingProfile, own_name};

use super::outputs::{self, finish};
use super::{Kept, one_by_one, play_in, wrong};
use crate::cli::{ChaosRandomArgs, Shard};
use crate::failure::Failure;
use crate::output::{line_error, text as print};

/// Runs the scenarios in order. A failed scenario does not stop the others.
pub async fn run(args: ChaosRandomArgs) -> Result<(), Failure> {
    check(&args).map_err(wrong)?;
    let first = args.seed.unwrap_or_else(|| fastrand::u64(..1_000_000));
    let seeds = (first..first.saturating_add(args.runs)).zip(0..).filter(|(_, place)| is_mine(args.shard, *place));
    let (records, failures) = one_by_one(seeds, async |(seed, _)| one(seed, &args).await).await?;
    finish(&records, failures, &args.outputs, args.output.is_some())
}

/// Returns whether the run with this index belongs to `shard`.
fn is_mine(shard: Option<Shard>, place: u64) -> bool {
    shard.is_none_or(|Shard { number, of }| place.checked_rem(of) == number.checked_rem(of))
}

/// Validates the flags before the first scenario runs.
fn check(args: &ChaosRandomArgs) -> Result<(), Failure> {
    if let Some(name) = &args.mutant {
        mutants::find(name).map_err(Failure::error)?;
    }
    if !(0..args.runs).any(|place| is_mine(args.shard, place)) {
        return Err(Failure::error("this shard is empty: there are fewer runs than shards"));
    }
    outputs::check(&args.outputs)
}

async fn one(seed: u64, args: &ChaosRandomArgs) -> Result<Record, Failure> {
    let whole = scenario(seed, args.duration);
    let all: Vec<usize> = (0..whole.faults().count()).collect();
    let kept = args.faults.clone().unwrap_or(all);
    let record = play(&with_faults(&whole, &kept), args).await?;
    if args.output.is_none() {
        print(&text::text(&record));
    }
    let needed = match record.verdict.outcome {
        Outcome::Pass => return Ok(record),
        Outcome::Fail if !args.no_shrink => shrink(&whole, kept, args).await?,
        Outcome::Fail | Outcome::Degraded | Outcome::Inconclusive => kept,
    };
    line_error(&format!("reproduce with: {}", command(seed, args, &needed)));
    Ok(record)
}

/// Removes the faults one at a time, and returns those that are needed to reproduce the failure.
async fn shrink(whole: &Scenario, mut kept: Vec<usize>, args: &ChaosRandomArgs) -> Result<Vec<usize>, Failure> {
    for fault in kept.clone() {
        let fewer: Vec<usize> = kept.iter().copied().filter(|other| *other != fault).collect();
        line_error(&format!("trying without fault {fault}: {} left", fewer.len()));
        if play(&with_faults(whole, &fewer), args).await?.verdict.outcome == Outcome::Fail {
            kept = fewer;
        }
    }
    Ok(kept)
}

fn command(seed: u64, args: &ChaosRandomArgs, faults: &[usize]) -> String {
    let (duration, mutant) = (squall_api::duration::format(args.duration), args.mutant.as_ref());
    let faults: Vec<String> = faults.iter().map(usize::to_string).collect();
    let mutant = mutant.map(|mutant| format!(" --mutant {mutant}")).unwrap_or_default();
    let (name, faults) = (own_name(), faults.join(","));
    format!("{name} chaos random --seed {seed} --duration {duration} --faults {faults}{mutant}")
}

async fn play(scenario: &Scenario, args: &ChaosRandomArgs) -> Result<Record, Failure> {
    let folder = tempfile::tempdir().map_err(Failure::error)?;
    built_in::unpack(folder.path())?;
    let scenario = Scenario { folder: built_in::beside(folder.path()), ..scenario.clone() };
    let (timing, mutant) = (TimingProfile::Fast, args.mutant.clone());
    let options = RunOptions::to_the_end(timing, mutant, folder.path().to_owned());
    play_in(folder, &scenario, &options, Kept::OfFailures).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shards_have_every_run_once_counted_from_0_or_from_1() {
        for first in [0, 1] {
            for of in 1..5 {
                let shards = || (first..first + of).map(|number| Some(Shard { number, of }));
                for place in 0..12 {
                    assert_eq!(shards().filter(|shard| is_mine(*shard, place)).count(), 1, "{first} {of} {place}");
                }
            }
        }
        assert!(is_mine(None, 7));
    }
}

//! What a running test prints to standard error.

use std::time::Duration;

use squall_manifest_test::Progress;
use squall_manifest_test::report::visible;

use crate::output::line_error;

/// Prints an event.
pub fn show(progress: Progress<'_>) {
    line_error(&visible(&match progress {
        Progress::Found { rule, location, message } => format!("{location}: error: {message} [{}]", rule.id()),
        Progress::Advanced { done, total, left } => format!("{done} of {total} targets done, {} left", roughly(left)),
        Progress::NotFromShards(runs) => format!(
            "note: the shards have no result for {runs} of the runs; they need the same binary, files and flags as --merge"
        ),
        Progress::Serving { workload, after } => {
            format!("{workload}: serves requests {:.0} s after deployment to the test cluster", after.as_secs_f64())
        }
        Progress::Observed { workload, check, further_seed, observation } => {
            let seed = further_seed.map(|seed| format!(" with seed {seed}")).unwrap_or_default();
            match observation.requests {
                0 => format!("{workload}: {check}{seed}: done"),
                requests => format!("{workload}: {check}{seed}: {} of {requests} requests lost", observation.lost()),
            }
        }
        Progress::Measuring(workloads) => format!("measuring the real containers of {workloads}"),
        Progress::Replacing(workload) => {
            format!("{workload}: works; replacing its pods to see how they stop and start")
        }
        Progress::MeasuringAgain => "a real container failed; checking whether it fails again".to_owned(),
        Progress::Waiting(time) => format!("still running real containers ({} s)", time.as_secs()),
        Progress::Confirming(check) => format!("repeating the {check} with real containers"),
        Progress::ConfirmingFixes => "trying the fixes for the rollout with real containers".to_owned(),
        Progress::CacheFailed(error) => {
            format!(
                "note: results are not cached: {error:#}; set XDG_CACHE_HOME to another directory, or add --no-cache"
            )
        }
        Progress::Verifying(1) => "verifying 1 fix".to_owned(),
        Progress::Verifying(fixes) => format!("verifying {fixes} fixes"),
    }));
}

/// Formats an estimate no more exactly than it is known.
fn roughly(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..=90 => format!("about {} s", seconds.max(1).next_multiple_of(5)),
        seconds => format!("about {} min", seconds.div_ceil(60)),
    }
}

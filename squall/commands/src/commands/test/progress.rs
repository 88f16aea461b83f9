//! What a running test prints to standard error.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use squall_ctl_commands::output::{line_error, status};
use squall_manifest_test::Progress;
use squall_manifest_test::report::visible;
use squall_platform::process::ProcessLocal;

use crate::cli::TestArgs;

/// The events that stay in the status line while later ones pass.
#[derive(Default)]
struct Pinned {
    first_error: Option<String>,
    estimate: Option<String>,
}

static PINNED: ProcessLocal<Mutex<Pinned>> = ProcessLocal::new(Mutex::default);

/// Returns the function that shows the progress of a new test.
pub fn start(args: &TestArgs) -> fn(Progress<'_>) {
    *PINNED.lock().unwrap_or_else(PoisonError::into_inner) = Pinned::default();
    if args.verbose { print } else { show }
}

/// Prints an event on a line of its own.
pub fn print(progress: Progress<'_>) {
    line_error(&describe(progress));
}

/// Shows an event in the status line. A log has none, and gets only the events that come seconds apart.
fn show(progress: Progress<'_>) {
    let mut pinned = PINNED.lock().unwrap_or_else(PoisonError::into_inner);
    let mut latest = None;
    match progress {
        Progress::NotFromShards(_) | Progress::CacheFailed(_) => return print(progress),
        Progress::Serving { .. } | Progress::Observed { .. } | Progress::Verifying(_) => {
            latest = Some(describe(progress));
        }
        _ if status::columns(std::io::stderr()).is_none() => return print(progress),
        Progress::Found { .. } => {
            pinned.first_error.get_or_insert_with(|| describe(progress));
        }
        Progress::Advanced { .. } => pinned.estimate = Some(describe(progress)),
        Progress::Measuring(_)
        | Progress::Replacing(_)
        | Progress::MeasuringAgain(_)
        | Progress::Waiting(_)
        | Progress::Confirming(_)
        | Progress::ConfirmingFixes => latest = Some(describe(progress)),
    }
    let parts = [&pinned.estimate, &pinned.first_error, &latest].into_iter().flatten();
    status::show(&Vec::from_iter(parts.map(String::as_str)).join("; "));
}

fn describe(progress: Progress<'_>) -> String {
    visible(&match progress {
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
        Progress::MeasuringAgain(failure) => format!("{failure}; checking whether it fails again"),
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
    })
}

/// Formats an estimate no more exactly than it is known.
fn roughly(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..=90 => format!("about {} s", seconds.max(1).next_multiple_of(5)),
        seconds => format!("about {} min", seconds.div_ceil(60)),
    }
}

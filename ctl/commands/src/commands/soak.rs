//! `squall soak`: tests the store under faults, for any length of time.

use squall_cluster::{TimingProfile, own_name};
use squall_lab::runner::{self, Observer, RunOptions};
use squall_lab::soak::{self, Length, Plan, Report};
use squall_referee::verdict::{Outcome, Reason};

use super::chaos::print_note;
use crate::cli::SoakArgs;
use crate::failure::Failure;
use crate::interruption::{Interrupted, Interruption};
use crate::output::{line, line_error, with_thousands_separators};
use crate::topology::DEFAULT_APISERVERS;

/// Runs a soak test on a temporary cluster. If there are violations, the error lists all of them.
///
/// The first signal ends the test early, with a verdict on the work done so far. A second signal aborts the test,
/// which is then inconclusive.
pub async fn run(args: SoakArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let seed = args.seed.unwrap_or_else(|| fastrand::u64(..));
    let length = match args.duration {
        Some(duration) => Length::Time(duration),
        None => Length::Work { writes: args.writes, faults: args.faults },
    };
    let plan = Plan { seed, length, writers: args.writers, readers: args.readers, watchers: args.watchers };
    line_error(&format!("seed {seed}; reproduce with: {}", reproduce_command(&plan)));
    let dir = tempfile::tempdir().map_err(Failure::error)?;
    let options = RunOptions::new(TimingProfile::K8s, None, dir.path().to_owned());
    let scenario = soak::scenario(&plan, DEFAULT_APISERVERS);
    let mut running = runner::run(&scenario, &options, Observer::for_notes(print_note));
    let time_is_up = async {
        match length {
            Length::Time(duration) => tokio::time::sleep(duration).await,
            Length::Work { .. } => std::future::pending().await,
        }
    };
    let record = tokio::select! {
        record = &mut running => record,
        () = time_is_up => {
            options.cancel.cancel();
            interruption.run(&mut running).await?
        }
        signal = interruption.wait() => {
            line_error(&format!("{signal}: finishing the soak test; interrupt again to abort"));
            options.cancel.cancel();
            interruption.run(&mut running).await?
        }
    };
    // Ctrl-C can also end a member that is just starting, and so make the run fail.
    if record.is_err() {
        interruption.run(async {}).await?;
        if interruption.is_triggered() {
            return Err(Interrupted("a signal").into());
        }
    }
    let mut record = record.map_err(Failure::of_unfinished_run)?;
    let has_writes = record.verdict.checked.as_ref().is_some_and(|checked| checked.acknowledged > 0);
    if interruption.is_triggered() && (record.faults.is_empty() || !has_writes) {
        let text = "the soak test was ended before it had tested a write under a fault".to_owned();
        record.verdict.add_reasons(vec![Reason { outcome: Outcome::Inconclusive, text }]);
    }
    let report = Report::from_record(&plan, &record);
    if !report.violations.is_empty() {
        line_error(&format!("the logs of the cluster are in {}", dir.keep().join("cluster/logs").display()));
    }
    if args.output.is_some() {
        line(&serde_json::to_string_pretty(&report).map_err(Failure::error)?);
    } else {
        print(&report, record.verdict.outcome);
    }
    Failure::of_run(record.verdict.outcome, report.violations)
}

fn reproduce_command(plan: &Plan) -> String {
    let Plan { seed, length, writers, readers, watchers } = plan;
    let length = match length {
        Length::Work { writes, faults } => format!("--writes {writes} --faults {faults}"),
        Length::Time(duration) => format!("--duration {}", squall_api::duration::format(*duration)),
    };
    let name = own_name();
    format!("{name} soak --seed {seed} {length} --writers {writers} --readers {readers} --watchers {watchers}")
}

fn print(report: &Report, outcome: Outcome) {
    let faults: u64 = report.faults.iter().map(|(_, count)| count).sum();
    let kinds: Vec<String> = report.faults.iter().map(|(fault, count)| format!("{fault} {count}")).collect();
    let count = |count: u64| with_thousands_separators(usize::try_from(count).unwrap_or(usize::MAX));
    line(match outcome {
        Outcome::Pass | Outcome::Degraded => "HELD",
        Outcome::Inconclusive => "INCONCLUSIVE",
        Outcome::Fail => "BROKEN",
    });
    line(&format!("  {} faults in {:.0} s: {}", faults, report.seconds, kinds.join(", ")));
    line(&format!(
        "  {} writes acknowledged, {} without a response and read back",
        count(report.acknowledged),
        count(report.unknown)
    ));
    line(&format!("  {} reads and {} watch events checked", count(report.reads), count(report.watched)));
    line(&format!("  longest gap between acknowledged writes: {:.1} s", report.longest_silence_seconds));
    line(&format!("  {} violations", report.violations.len()));
}

//! `squall bench scale`: a cluster of thousands of nodes.

use std::cell::RefCell;

use squall_bench::scale::{self, Objective, Progress, Report};
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{Live, line, print_cells, with_thousands_separators};
use squall_ctl_commands::topology::cluster_options;
use squall_platform::time::Instant;

use super::ReportPrinter;
use crate::cli::BenchScaleArgs;

/// The width of the progress bar, in characters.
const BAR_WIDTH: usize = 30;

/// Runs the benchmark, and fails if the cluster misses an SLO.
pub async fn run(args: BenchScaleArgs, printer: &ReportPrinter) -> Result<(), Failure> {
    let capacity = usize::from(args.nodes) * 110;
    if usize::try_from(args.pods).is_ok_and(|pods| pods > capacity - capacity / 20) {
        let message = format!("{} nodes have capacity for {capacity} pods, and 5% of it must stay free", args.nodes);
        return Err(Failure::error(message));
    }
    let dir = tempfile::tempdir().map_err(anyhow::Error::from)?;
    let options = cluster_options(usize::from(args.nodes), args.timing);
    let start = Instant::now();
    let live = RefCell::new(Live::new());
    let on_progress = |progress: &Progress| {
        let stamp = format!("{:6.1} s", start.elapsed().as_secs_f64());
        // Without a terminal, print one line for every 10%.
        let tenth = (progress.done * 10).checked_div(progress.total).unwrap_or(0);
        live.borrow_mut().show(&stamp, &format!("{} {tenth}", progress.step.label()), &[bar(progress)]);
    };
    let report = scale::run(dir.path(), &options, args.pods, on_progress).await?;
    drop(live);
    printer.show(&report, args.output, print)?;
    if report.meets_objectives() {
        return Ok(());
    }
    Err(Failure::error("the cluster missed an SLO"))
}

fn bar(progress: &Progress) -> String {
    let Progress { step, done, total } = progress;
    let done = usize::try_from(*done).unwrap_or(0);
    let total = usize::try_from(*total).unwrap_or(0);
    let full = (done * BAR_WIDTH).checked_div(total).unwrap_or(0).min(BAR_WIDTH);
    let label = step.label();
    format!(
        "{label:<21} [{}{}] {} of {}",
        "#".repeat(full),
        " ".repeat(BAR_WIDTH - full),
        with_thousands_separators(done),
        with_thousands_separators(total)
    )
}

fn print(report: &Report) {
    let mut cells = vec![["STEP", "TIME", "CPU"].map(str::to_owned).to_vec()];
    cells.extend(report.phases.iter().map(|phase| {
        let cpu: f64 = phase.cpu_seconds.values().sum();
        vec![phase.step.label().to_owned(), format!("{:.1} s", phase.seconds), format!("{cpu:.1} s")]
    }));
    print_cells(&cells, 3);
    for objective in report.objectives() {
        let Objective { label, measured_ms, limit_ms, .. } = objective;
        let verdict = if objective.is_met() { "met" } else { "missed" };
        line(&format!("{label}: {measured_ms:.0} ms (SLO of {limit_ms:.0} ms {verdict})"));
    }
    line(&format!("{} of {} writes failed", report.writes.errors, report.writes.errors + report.writes.operations));
    let memory: Vec<String> = report.resident_mib.iter().map(|(role, mib)| format!("{role} {mib:.0} MiB")).collect();
    line(&format!("memory: {}", memory.join(", ")));
    line(&format!("total memory before the leaders were killed: {:.0} MiB", report.filled_mib));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bar_shows_progress() {
        let text = |done, total| bar(&Progress { step: scale::Step::Fill, done, total });
        assert_eq!(text(1_500, 3_000), "Start all pods        [###############               ] 1,500 of 3,000");
        assert!(text(0, 0).contains("[                              ]") && text(9, 3).contains(&"#".repeat(BAR_WIDTH)));
    }
}

//! `squall demo`: runs the demo with a live view and a summary.

use std::path::PathBuf;

use squall_lab::demo::{self, Phase, Summary, View};
use squall_lab::report::updates::side_by_side;
use squall_platform::time::Instant;
use squall_referee::verdict::Outcome;
use tokio::sync::watch;

use crate::cli::{LabArgs, StatusOutput};
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{Live, line, line_error, with_thousands_separators};
use crate::topology::{DEFAULT_APISERVERS, DEFAULT_CONTROLLER_MANAGERS};

/// Runs the demo. If it does not pass, the error lists every reason.
pub async fn run(args: LabArgs) -> Result<(), Failure> {
    if !squall_platform::linux::IS_AVAILABLE {
        line_error("note: real processes need Linux, so the demo runs in a simulation and reports virtual time");
    }
    let mut interruption = Interruption::listen()?;
    let dir = tempfile::Builder::new().prefix("squall-demo-").tempdir().map_err(anyhow::Error::from)?;
    let (sender, views) = watch::channel(View::default());
    let run = async {
        tokio::select! {
            result = demo::run(dir.path(), usize::from(args.nodes), args.timing, sender) => result,
            () = show(views) => Err(anyhow::anyhow!("the demo ended without a result")),
        }
    };
    let result = interruption.run(Box::pin(run)).await?;
    let summary = match result {
        Ok(summary) => summary,
        Err(error) => {
            keep_logs(dir);
            return Err(Failure::of_unfinished_run(error.context("the demo could not be completed")));
        }
    };
    match args.output {
        Some(StatusOutput::Json) => line(&serde_json::to_string_pretty(&summary).map_err(Failure::error)?),
        None => report(&summary, usize::from(args.nodes)),
    }
    if summary.reasons.is_empty() {
        return Ok(());
    }
    keep_logs(dir);
    Failure::of_run(summary.outcome, summary.reasons)
}

fn keep_logs(dir: tempfile::TempDir) {
    let path: PathBuf = dir.keep();
    let logs = [path.clone(), path.join(demo::SECOND_RUN_DIRECTORY)].map(|run| run.join("cluster/logs"));
    for logs in logs.iter().filter(|logs| logs.exists()) {
        line_error(&format!("the logs of the cluster are in {}", logs.display()));
    }
}

/// On a terminal, redraws the view at each update. Without a terminal, prints one line per phase. Never returns.
async fn show(mut views: watch::Receiver<View>) {
    let start = Instant::now();
    let mut live = Live::new();
    loop {
        let (phase, lines) = {
            let view = views.borrow_and_update();
            let lines = if live.is_terminal() { lines_of(&view) } else { vec![view.phase.as_str().to_owned()] };
            (view.phase, lines)
        };
        live.show(&format!("{:5.1} s", start.elapsed().as_secs_f64()), phase.as_str(), &lines);
        if views.changed().await.is_err() {
            // The demo has finished. Wait for the caller to handle its result.
            std::future::pending::<()>().await;
        }
    }
}

fn lines_of(View { phase, runner: status }: &View) -> Vec<String> {
    let leader = |leader: &str| if leader.is_empty() { "none".to_owned() } else { leader.to_owned() };
    let mut lines = vec![phase.as_str().to_owned()];
    if matches!(phase, Phase::UpdatingTwice | Phase::CutOff) {
        return lines;
    }
    let versions = status.pods.keys().chain(status.requests.keys()).collect::<std::collections::BTreeSet<_>>();
    for version in versions {
        let pods = status.pods.get(version).copied().unwrap_or_default();
        let dots = "●".repeat(pods.ready) + &"○".repeat(pods.active - pods.ready);
        let responses = with_thousands_separators(status.requests.get(version).copied().unwrap_or(0));
        lines.push(format!("{version} {dots:<4} {} of {} ready, {responses} responses", pods.ready, pods.active));
    }
    lines.push(format!("Raft: {}; controllers: {}", leader(&status.raft_leader), leader(&status.controller_leader)));
    lines.push(format!("{} requests failed", with_thousands_separators(status.failed)));
    lines
}

fn report(summary: &Summary, nodes: usize) {
    line(match summary.outcome {
        Outcome::Pass => "PASSED",
        Outcome::Inconclusive => "INCONCLUSIVE",
        Outcome::Degraded | Outcome::Fail => "FAILED",
    });
    let row = |label: &str, text: String| line(&format!("  {label:<10}{text}"));
    row(
        "cluster",
        format!(
            "ready after {:.2} s: {DEFAULT_APISERVERS} apiservers, {DEFAULT_CONTROLLER_MANAGERS} \
             controller-managers, {nodes} nodes, timing {}",
            summary.ready_seconds, summary.timing
        ),
    );
    for fault in &summary.faults {
        row(
            "killed",
            format!(
                "{}, the leader of {}; {} took over after {:.2} s",
                fault.killed, fault.led, fault.successor, fault.seconds
            ),
        );
    }
    row("rollout", format!("from v1 to v2 in {:.1} s", summary.rollout_seconds));
    let responses: Vec<String> = summary
        .requests
        .iter()
        .map(|(version, count)| format!("{} by {version}", with_thousands_separators(*count)))
        .collect();
    row(
        "requests",
        format!(
            "{} served, {} failed, the slowest took {:.0} ms",
            responses.join(" and "),
            with_thousands_separators(summary.failed_requests),
            summary.slowest_request_ms
        ),
    );
    let extremes = summary.extremes;
    row(
        "pods",
        format!("never fewer than {} ready, never more than {} at once", extremes.min_ready, extremes.max_active),
    );
    if let Some(verdict) = &summary.verdict {
        let revisions = &verdict.revisions;
        let invariants = verdict.invariants.len();
        row(
            "referee",
            format!(
                "{} changes in revisions {} to {} checked against {invariants} invariants: {} violations",
                with_thousands_separators(verdict.changes),
                revisions.start(),
                revisions.end(),
                verdict.violations.len()
            ),
        );
    }
    row("members", format!("all agree at revision {} on the state {}", summary.agreed.0, summary.agreed.1));
    row("total", format!("{:.1} s", summary.total_seconds));
    line("");
    line("The client's network was cut in the middle of both kinds of update:");
    side_by_side(&summary.updates).iter().for_each(|text| line(text));
}

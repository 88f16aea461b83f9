//! Checks that the failures which depend on timing were caused by their faults, and not by a slow machine or by a timer
//! in the controller.

use std::collections::BTreeMap;

use futures_util::future::FutureExt;
use futures_util::stream::{self, StreamExt};

use super::attempts::run_once;
use super::failure::Failure;
use super::options::Options;
use crate::baseline::Baseline;
use crate::project::Project;
use crate::report::{Outcome, PlanResult};
use crate::run::{FaultRun, Purpose, RunResult};

/// The rules that a slow machine or a timer in the controller can violate.
const TIMED_RULES: [&str; 3] = ["same-end", "destroys", "rests"];
/// How often a plan is repeated to see its failure a second time.
const MAX_REPEATS: usize = 3;

/// The result of a plan, and its failure if it failed.
pub type Attempt = (PlanResult, Option<Failure>);

/// Makes each failed attempt inconclusive if its violation occurs only once, or also occurs without a fault.
/// Returns a note for the report if an interruption left failures unconfirmed.
pub async fn confirm(
    project: &Project,
    baseline: &Baseline,
    options: &Options,
    attempts: &mut [Attempt],
) -> Option<String> {
    let mut groups: BTreeMap<_, Vec<&Failure>> = BTreeMap::new();
    for failure in attempts.iter().filter_map(|(_, failure)| failure.as_ref()) {
        if TIMED_RULES.contains(&failure.violation.rule.as_str()) {
            groups.entry((&failure.violation.rule, &failure.violation.about)).or_default().push(failure);
        }
    }
    let mut checks = Vec::new();
    for group in groups.values() {
        let Some(&first) = group.first() else { continue };
        checks.push((first, occurs_without_fault(project, baseline, options, first).boxed_local()));
        if group.len() == 1 {
            checks.push((first, occurs_only_once(project, baseline, options, first).boxed_local()));
        }
    }
    let doubts =
        stream::iter(checks).map(|(failure, check)| async move { Some((failure.violation.clone(), check.await?)) });
    let doubts: Vec<_> = doubts.buffered(options.parallelism).take_until(options.cancel.cancelled()).collect().await;
    for (violation, doubt) in doubts.into_iter().flatten() {
        for (result, failure) in attempts.iter_mut() {
            if failure.take_if(|failure| failure.is_same_finding(&violation)).is_some() {
                result.outcome = Outcome::Missed;
                result.text = format!("{doubt}: {}", result.text);
            }
        }
    }
    if options.cancel.is_cancelled() { unconfirmed_note(attempts) } else { None }
}

fn unconfirmed_note(attempts: &[Attempt]) -> Option<String> {
    let failures = || attempts.iter().filter_map(|(_, failure)| failure.as_ref());
    let rules: Vec<_> =
        TIMED_RULES.into_iter().filter(|rule| failures().any(|failure| failure.violation.rule == *rule)).collect();
    (!rules.is_empty()).then(|| {
        format!(
            "interrupted before the findings of {} were confirmed; a slow machine or a timer in the controller can \
             cause them too, so run their commands to check them",
            rules.join(", ")
        )
    })
}

/// Returns an explanation if the violation also occurs in a run without faults that waits as long as the failed run.
async fn occurs_without_fault(
    project: &Project,
    baseline: &Baseline,
    options: &Options,
    failure: &Failure,
) -> Option<String> {
    let control = run_once(project, Purpose::Control { baseline, phase: failure.phase }, options).await;
    let text = "the object also differs without a fault; raise --settle-time if the controller changes it later, \
                or use --ignore";
    let (_, violation) = control.ok()?.violation?;
    (violation.about == failure.violation.about).then(|| text.to_owned())
}

/// Returns an explanation if the plan does not fail again.
async fn occurs_only_once(
    project: &Project,
    baseline: &Baseline,
    options: &Options,
    failure: &Failure,
) -> Option<String> {
    let purpose = Purpose::Fault(FaultRun { plan: failure.plan.as_ref()?, baseline });
    for _ in 0..MAX_REPEATS {
        if run_once(project, purpose, options).await.is_ok_and(|result| result.took_effect && shows(&result, failure)) {
            return None;
        }
    }
    Some(format!("failed once, but not in {MAX_REPEATS} more runs (try --repeat)"))
}

fn shows(result: &RunResult, failure: &Failure) -> bool {
    result.violation.as_ref().is_some_and(|(_, violation)| failure.is_same_finding(violation))
}

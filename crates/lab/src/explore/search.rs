//! Drives an exploration: records the baseline runs, runs the fault plans in parallel, and shrinks the plans that fail.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::{Duration, Instant};

use anyhow::Context;
use futures_util::future::{self, LocalBoxFuture};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use squall_api::manifest;
use tokio_util::sync::CancellationToken;

use super::plan::Plan;
use super::reference::Reference;
use super::report::{Finding, Outcome, Report, Tried};
use super::rules::{self, Breach};
use super::run::{self, Ended};
use super::subject::Subject;
use super::trace::{self, Trace};
use crate::scenario::words;
use crate::tap::Position;

/// The number of baseline runs. Comparing them shows which fields differ between any two runs.
const REFERENCES: usize = 3;
/// The maximum number of attempts for a plan whose fault point is not reached.
const ATTEMPTS: usize = 3;
/// The maximum number of findings to shrink, and of steps to try dropping from each.
const SHRUNK: usize = 5;
const DROPPED: usize = 6;

/// Called when an exploration makes progress.
pub type Hearer = fn(News<'_>);

/// The options of an exploration.
#[derive(Debug, Clone)]
pub struct Options {
    /// The number of clusters that run in parallel.
    pub lanes: usize,
    /// The parent directory of the clusters.
    pub folder: PathBuf,
    /// The plans to run. If empty, all plans are run.
    pub plans: Vec<Plan>,
    /// The number of times to run each plan.
    pub repeats: usize,
    /// The shard of the plans that this machine runs.
    pub shard: Option<Shard>,
    /// The maximum number of plans to run.
    pub most: Option<usize>,
    /// The time budget. No plan starts after it has elapsed.
    pub time: Option<Duration>,
    /// Stops the exploration early. The findings so far are still reported.
    pub enough: CancellationToken,
    /// The command line that explores the same project, split at the point where further flags can be inserted.
    pub command: (Vec<String>, Vec<String>),
}

/// One of several equal parts of the plans, such as `2/4`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard(u64, u64);

/// A progress event of an exploration.
#[derive(Debug)]
pub enum News<'a> {
    /// The baseline is recorded. Holds the number of writes in a baseline run and the number of plans to run.
    Learned(usize, usize),
    /// A plan has finished. Holds its result, its number and the total number of plans.
    Tried(&'a Tried, usize, usize),
    /// Shrinking has started. Holds the number of findings to shrink.
    Shrinking(usize),
}

/// A run that violated a rule.
struct Failed {
    plan: Option<Plan>,
    scene: usize,
    breach: Breach,
    log: Vec<String>,
}

/// Explores a project.
///
/// # Errors
/// Returns an error if the project cannot run even without faults.
pub fn explore<'a>(
    subject: &'a Subject,
    options: &'a Options,
    news: Hearer,
) -> LocalBoxFuture<'a, anyhow::Result<Report>> {
    Box::pin(search(subject, options, news))
}

/// Returns an `explore.yaml` for `project`, with comments that list the controller's writes in each phase and the
/// number of plans.
pub fn describe<'a>(subject: &'a Subject, options: &'a Options) -> LocalBoxFuture<'a, anyhow::Result<String>> {
    Box::pin(async move {
        let reference = learn(subject, options).await?.map_err(|failed| anyhow::anyhow!(failed.breach.text))?;
        let watched: Vec<&str> = reference.watched.iter().map(String::as_str).collect();
        let mut notes =
            vec![format!("The controller watches {}.", if watched.is_empty() { "nothing".into() } else { watched.join(", ") })];
        for (trace, scene) in
            reference.traces.iter().take(1).flat_map(|it| it.scenes.iter().map(move |scene| (it, scene)))
        {
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            for write in trace::writes(trace.notes_of(scene)).filter_map(|(note, _)| Position::of(&note.step)) {
                *counts.entry(format!("{} {}", write.method, write.resource)).or_default() += 1;
            }
            let writes: Vec<String> = counts.iter().map(|(write, count)| format!("{count} {write}")).collect();
            let writes = if writes.is_empty() { "no writes".to_owned() } else { writes.join(", ") };
            notes.push(format!("In {}: {writes}.", subject.title(scene.number).replace('\n', " ")));
        }
        notes.push(format!(
            "This gives {} fault plans. To test more, add steps that change the objects that users created.",
            reference.plans.len()
        ));
        let notes: String = notes.iter().map(|note| format!("# {note}\n")).collect();
        Ok(notes + &manifest::to_yaml(&serde_json::to_value(subject)?))
    })
}

async fn search(subject: &Subject, options: &Options, news: Hearer) -> anyhow::Result<Report> {
    let is_played = |plan: &&Plan| subject.scenes().iter().any(|(number, _)| *number == plan.scene);
    if let Some(plan) = options.plans.iter().find(|plan| !is_played(plan)) {
        anyhow::bail!("the plan \"{plan}\" refers to a step that is not run; the final cleanup is step {}", subject.end());
    }
    let began = Instant::now();
    let mut report = Report { program: subject.name(), ..Report::default() };
    let mut failures = Vec::new();
    match learn(subject, options).await? {
        Err(failed) => failures.push(failed),
        Ok(reference) => {
            let left = reference.traces.iter().find_map(|trace| rules::left_over(trace, &reference.likeness));
            failures.extend(left.map(|breach| Failed { plan: None, scene: subject.end(), breach, log: Vec::new() }));
            let plans = chosen(&reference, options);
            let writes = reference.traces.first().map_or(0, |trace| trace::writes(&trace.notes).count());
            let wanted = plans.len().min(options.most.unwrap_or(usize::MAX));
            news(News::Learned(writes, wanted));
            let in_time = |_: &&Plan| future::ready(options.time.is_none_or(|time| began.elapsed() < time));
            let tried = stream::iter(plans.iter().take(wanted)).take_while(in_time);
            let mut tried =
                tried.map(|plan| attempt(subject, plan, &reference, options)).buffer_unordered(options.lanes);
            while let Some(Some((tried, failed))) = options.enough.run_until_cancelled(tried.next()).await {
                news(News::Tried(&tried, report.tried.len() + 1, wanted));
                report.tried.push(tried);
                failures.extend(failed);
            }
            report.unplanned = reference.plans.is_empty() && options.plans.is_empty();
            (report.untried, report.not_compared) = (plans.len() - report.tried.len(), reference.likeness.masked());
        }
    }
    report.findings = findings(subject, options, failures, news).await?;
    report.seconds = began.elapsed().as_secs_f64();
    Ok(report)
}

fn chosen(reference: &Reference, options: &Options) -> Vec<Plan> {
    let plans = if options.plans.is_empty() { &reference.plans } else { &options.plans };
    let own = plans.iter().filter(|plan| options.shard.is_none_or(|shard| shard.has(plan)));
    own.flat_map(|plan| std::iter::repeat_n(plan.clone(), options.repeats)).collect()
}

async fn play(subject: &Subject, plan: Option<(&Plan, &Reference)>, options: &Options) -> anyhow::Result<Ended> {
    let folder = tempfile::tempdir_in(&options.folder).context("creating a directory for a cluster")?;
    Box::pin(run::play(subject, plan, folder.path())).await
}

/// Performs the baseline runs. A rule violation in any of them ends the exploration.
async fn learn(subject: &Subject, options: &Options) -> anyhow::Result<Result<Reference, Failed>> {
    let mut runs = stream::iter(0..REFERENCES).map(|_| play(subject, None, options)).buffer_unordered(options.lanes);
    let mut traces: Vec<Trace> = Vec::new();
    while let Some(ended) = options.enough.run_until_cancelled(runs.next()).await.context("interrupted")? {
        let Ended { trace, breach, log, .. } = ended?;
        if let Some((scene, breach)) = breach {
            return Ok(Err(Failed { plan: None, scene, breach, log }));
        }
        traces.push(trace);
    }
    Ok(Ok(Reference::of(traces, subject)))
}

/// Runs a plan until its fault takes effect, at most [`MAX_ATTEMPTS`] times.
async fn attempt(subject: &Subject, plan: &Plan, reference: &Reference, options: &Options) -> (Tried, Option<Failed>) {
    let began = Instant::now();
    let tried = |outcome, text| Tried { plan: plan.to_string(), outcome, text, seconds: began.elapsed().as_secs_f64() };
    let mut missed = format!("the fault point was not reached in {}", subject.title(plan.scene));
    for _ in 0..ATTEMPTS {
        let ended = match play(subject, Some((plan, reference)), options).await {
            Ok(ended) => ended,
            Err(error) => {
                missed = format!("the plan could not be run: {error:#}");
                continue;
            }
        };
        match (ended.has_struck, ended.breach) {
            (true, None) => return (tried(Outcome::Pass, String::new()), None),
            (true, Some((scene, breach))) => {
                let tried = tried(Outcome::Fail, format!("{}: {}", breach.rule, breach.text));
                return (tried, Some(Failed { plan: Some(plan.clone()), scene, breach, log: ended.log }));
            }
            (false, Some((_, breach))) => missed = format!("the run diverged before the fault: {}", breach.text),
            (false, None) => {}
        }
    }
    (tried(Outcome::Missed, missed), None)
}

/// Groups the failures by rule and object. Each group becomes one finding, based on its simplest failure.
async fn findings(
    subject: &Subject,
    options: &Options,
    mut failures: Vec<Failed>,
    news: Hearer,
) -> anyhow::Result<Vec<Finding>> {
    failures.sort_by_key(|failed| (failed.plan.is_some(), failed.scene, failed.plan.clone()));
    let mut groups: Vec<(Failed, Vec<String>)> = Vec::new();
    for failed in failures {
        match groups.iter_mut().find(|(first, _)| first.is_like(&failed.breach)) {
            Some((_, others)) => others.extend(failed.plan.as_ref().map(Plan::to_string)),
            None => groups.push((failed, Vec::new())),
        }
    }
    // A plan may have been run more than once.
    groups.iter_mut().for_each(|(_, others)| others.dedup());
    let shrunk =
        groups.iter().filter(|(failed, _)| failed.plan.is_some() && options.plans.is_empty()).count().min(SHRUNK);
    if shrunk > 0 {
        news(News::Shrinking(shrunk));
    }
    let findings = groups.into_iter().enumerate().map(|(place, (failed, also))| async move {
        let is_shrunk = place < SHRUNK && options.plans.is_empty();
        let steps = if is_shrunk { shrink(subject, &failed, options).await } else { subject.only.clone() };
        Ok(failed.told(subject, options, steps, also))
    });
    stream::iter(findings).buffered(options.lanes.div_ceil(REFERENCES)).try_collect().await
}

/// Returns the fewest steps with which the plan still violates the same rule, or `None` if all steps are needed.
async fn shrink(subject: &Subject, failed: &Failed, options: &Options) -> Option<Vec<usize>> {
    let Some(plan) = &failed.plan else { return subject.only.clone() };
    let all = subject.scenes().into_iter().map(|(number, _)| number).filter(|it| (1..subject.end()).contains(it));
    // Steps after the violation cannot have caused it.
    let mut kept: Vec<usize> = all.filter(|number| *number <= failed.scene).collect();
    let is_needed = |step: usize| step == plan.scene || plan.sort.spans() && step == failed.scene;
    for step in kept.clone().into_iter().rev().filter(|step| !is_needed(*step)).take(DROPPED) {
        let fewer = Subject { only: Some(kept.iter().copied().filter(|it| *it != step).collect()), ..subject.clone() };
        // Dropping a step that another step depends on causes an error. Keep such a step.
        let Ok(Ok(reference)) = learn(&fewer, options).await else { continue };
        if let Ok(Ended { breach: Some((_, breach)), has_struck: true, .. }) =
            play(&fewer, Some((plan, &reference)), options).await
            && failed.is_like(&breach)
        {
            kept = fewer.only.unwrap_or_default();
        }
    }
    (kept.len() < subject.steps.len()).then_some(kept)
}

impl Failed {
    fn is_like(&self, other: &Breach) -> bool {
        (&self.breach.rule, &self.breach.about) == (&other.rule, &other.about)
    }

    fn told(self, subject: &Subject, options: &Options, steps: Option<Vec<usize>>, also: Vec<String>) -> Finding {
        let (mut command, rest) = options.command.clone();
        if let Some(plan) = &self.plan {
            command.extend(["--plan".to_owned(), plan.to_string()]);
        }
        if let Some(steps) = steps {
            let numbers: Vec<String> = steps.iter().map(usize::to_string).collect();
            command.extend(["--steps".to_owned(), if numbers.is_empty() { "0".to_owned() } else { numbers.join(",") }]);
        }
        command.extend(rest);
        let when = match &self.plan {
            Some(plan) => format!("in {}, {}", subject.title(plan.scene), plan.in_words()),
            None => format!("without any fault, in {}", subject.title(self.scene)),
        };
        let Breach { rule, about, text } = self.breach;
        Finding { rule, about, text, when, also, log: self.log, repeat: words::join(&command) }
    }
}

impl Shard {
    /// Returns whether `plan` belongs to this shard. The result does not depend on the other plans, which may differ
    /// between machines.
    fn has(self, plan: &Plan) -> bool {
        let mut hasher = DefaultHasher::new();
        plan.to_string().hash(&mut hasher);
        hasher.finish() % self.1 + 1 == self.0
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once('/').and_then(|(one, all)| Some(Self(one.parse().ok()?, all.parse().ok()?)));
        numbers.filter(|Self(one, all)| (1..=*all).contains(one)).ok_or_else(|| "expected a shard like 2/4".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_plan_is_in_one_shard() {
        let shards: Vec<Shard> = (1..=3).map(|number| format!("{number}/3").parse().unwrap()).collect();
        for number in 1..50 {
            let plan: Plan = format!("1 500 POST pods #{number}").parse().unwrap();
            assert_eq!(shards.iter().filter(|shard| shard.has(&plan)).count(), 1);
        }
        assert!(["0/3", "4/3", "1/0", "2"].iter().all(|text| text.parse::<Shard>().is_err()));
    }
}

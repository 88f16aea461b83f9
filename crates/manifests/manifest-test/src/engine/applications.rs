//! Simulates all workloads of a target (such as a chart) together, and finds the edit that causes each failure.
//!
//! The change from the old version to the new one is split into *parts*. To find the cause of a failure, a search
//! applies only some of the parts to the old version, and checks whether the failure still occurs.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use squall_application::{Event, Failure, Gap, Outcome, Plan, Response, Surroundings, Versions, cause};
use squall_manifest_files::boundary::Boundary;
use squall_manifest_model::{Model, ProblemKind};
use squall_workload::fact::Evidence;

use crate::application::{self, ApplicationResult, Origin, TracedFailure};
use crate::cause::Cause;
use crate::check::Check;
use crate::finding::Finding;
use crate::observation::Behavior;
use crate::options::Options;
use crate::rules;
use crate::runner::ApplicationRunner;
use crate::upgrade::Transition;

/// The maximum number of trials in one search. A *trial* tests the old version with some parts of the change applied.
const MAX_TRIALS: usize = 48;

/// Tests all workloads of a target together. Returns an error if the test cluster fails.
pub async fn test(
    model: &Model,
    options: &Options,
    runner: &ApplicationRunner<'_>,
) -> anyhow::Result<ApplicationResult> {
    let events = application::events(&options.checks);
    let whole = |reason: &str| Gap { what: "the application as a whole".to_owned(), reason: reason.to_owned() };
    // Skip a release that a cluster would reject, because the rejection is already reported as an error.
    let is_rejected = Transition::of(model).is_some_and(|it| !it.is_version_bump && !it.rejections.is_empty());
    if events.is_empty() || is_rejected {
        return Ok(ApplicationResult::default());
    }
    let surroundings = Surroundings { context: &options.context, neighbors: &options.neighbors, events: &events };
    let old = application::old_version(model);
    let mut result = ApplicationResult::default();
    let versions = match Versions::read(model, old, surroundings) {
        Ok(versions) => versions,
        Err(limit) => return Ok(ApplicationResult { gaps: vec![whole(&limit)], ..result }),
    };
    let plan = Plan::new(&versions, &events);
    result.gaps = versions.gaps(&plan);
    result.callers.extend(plan.components().map(|id| (id.clone(), plan.callers(id))));
    let mut found = rules::evident_failures(&versions, &plan);
    // Real containers are better evidence than the table of images, or than a presumption.
    found.retain(|(_, it)| {
        !model.has_real_containers() || !matches!(it.premise.evidence, Evidence::Presumed | Evidence::KnownImage)
    });
    let evident = Vec::from_iter(found.iter().map(|(_, failure)| failure.clone()));
    // Real containers already run together in every check.
    if !model.has_real_containers()
        && (plan.needs_run() || options.checks.iter().all(|check| check.is_of_application()))
    {
        if rejections(model) > old.map_or(0, rejections) {
            return Ok(ApplicationResult { gaps: vec![whole("some of its objects are invalid")], ..result });
        } else if !squall_lab::simulator::is_available() {
            return Ok(ApplicationResult { gaps: vec![whole("that needs the squall binary")], ..result });
        }
        let (failures, excluded) = match runner.run(&plan).await? {
            Response::Finished { failures, excluded } => (failures, excluded),
            Response::Error(error) => anyhow::bail!(error),
        };
        found.extend(failures.into_iter().filter_map(rules::with_rule));
        result
            .components
            .extend(plan.components().filter(|id| excluded.iter().all(|(other, _)| other != *id)).cloned());
        result.gaps.extend(excluded.into_iter().map(|(id, reason)| Gap {
            what: format!("{id} as a part of the application"),
            reason: format!("in its old version, {reason}"),
        }));
    }
    result.connections = plan.connections(&Vec::from_iter(found.iter().map(|(_, failure)| failure.clone())));
    let mut search = old.map(|old| Search {
        model,
        old,
        boundary: &options.boundary,
        surroundings,
        runner,
        evident: &evident,
        trials: BTreeMap::new(),
    });
    for (rule, failure) in found {
        let origin = match &mut search {
            Some(search) => search.trace(&failure).await?,
            None => Origin::Unknown,
        };
        let is_evident = has(&evident, &failure);
        result.failures.push(TracedFailure { rule, failure, origin, is_evident });
    }
    Ok(result)
}

/// Finds the changed lines that cause each new error, and adds them to the error's details.
///
/// The error's own line is not repeated. Only errors that are evident without a simulation are traced.
pub async fn trace_other_errors(model: &Model, options: &Options, findings: &mut [Finding]) {
    let Some(old) = application::old_version(model).filter(|_| options.checks.contains(&Check::Application)) else {
        return;
    };
    let errors = |model: &Model| -> Vec<_> {
        let all = rules::find(model, &vec![Behavior::default(); model.workloads.len()]);
        all.into_iter().filter(Finding::fails).map(|finding| (finding.rule, finding.object, finding.cause)).collect()
    };
    let (evident, parts) = (errors(model), cause::parts(&old.target, &model.target));
    let mut trials = BTreeMap::new();
    for finding in findings.iter_mut().filter(|finding| finding.fails()) {
        let key = (finding.rule, finding.object.clone(), finding.cause.clone());
        let shows = async |applied: &BTreeSet<usize>| {
            if !trials.contains_key(applied) && trials.len() < MAX_TRIALS {
                let target = cause::partly_applied(&old.target, &model.target, applied);
                trials.insert(applied.clone(), errors(&Model::new(target, &options.context)));
            }
            Ok::<_, Infallible>(trials.get(applied).map(|errors| errors.contains(&key)))
        };
        let Ok(needed) = cause::minimize(if evident.contains(&key) { parts.len() } else { 0 }, shows).await;
        for cause in needed.iter().flatten().map(|index| Cause::of(&parts[*index], model, &options.boundary)) {
            let is_obvious = cause.location == finding.location || cause.site.pointer.is_empty();
            if !is_obvious && !finding.details.contains(&cause.description) {
                finding.details.push(cause.description);
            }
        }
    }
}

struct Search<'a> {
    model: &'a Model,
    old: &'a Model,
    boundary: &'a Boundary,
    surroundings: Surroundings<'a>,
    runner: &'a ApplicationRunner<'a>,
    /// The failures that are evident from the new manifests, without a simulation. Their causes are found without a
    /// simulation too.
    evident: &'a [Failure],
    /// The failures of each trial. The key is a pair: the last simulated event, and the indexes of the applied parts.
    /// The event is `None` if the trial needed no simulation.
    trials: BTreeMap<(Option<Event>, BTreeSet<usize>), Vec<Failure>>,
}

impl Search<'_> {
    async fn trace(&mut self, failure: &Failure) -> anyhow::Result<Origin> {
        if matches!(failure.outcome, Outcome::NeedsNothingNew | Outcome::SurvivesDrain) {
            return Ok(Origin::Change(Vec::new()));
        }
        if has(self.evident, failure) && self.shows(failure, &BTreeSet::new()).await? == Some(true) {
            return Ok(Origin::OldVersion);
        }
        let parts = cause::parts(&self.old.target, &self.model.target);
        // The cause is usually in the failing objects, so search their edits first. That leaves far fewer parts to try.
        let is_near = |index: &usize| {
            [&failure.subject, &failure.site.object]
                .into_iter()
                .chain(&failure.depends_on)
                .any(|id| *id == parts[*index].site.object)
        };
        let mut suspects: Vec<usize> = (0..parts.len()).filter(is_near).collect();
        if suspects.len() < parts.len() && self.shows(failure, &suspects.iter().copied().collect()).await? != Some(true)
        {
            suspects = (0..parts.len()).collect();
        }
        let shows = async |applied: &BTreeSet<usize>| {
            self.shows(failure, &applied.iter().map(|index| suspects[*index]).collect()).await
        };
        let found = cause::minimize(suspects.len(), shows).await?;
        Ok(match found {
            Some(needed) if needed.is_empty() => Origin::OldVersion,
            // The change adds this workload, so there is no old version of it to compare with.
            Some(_) | None
                if failure.outcome == Outcome::AutoscalerWorks
                    && !self.old.target.ids().any(|id| id == failure.subject) =>
            {
                Origin::Unknown
            }
            // Do not show the cause, because the changed value is a password or a key.
            Some(_) if failure.is_about_secret => Origin::Change(Vec::new()),
            needed => Origin::Change(
                needed
                    .iter()
                    .flatten()
                    .map(|index| Cause::of(&parts[suspects[*index]], self.model, self.boundary))
                    .collect(),
            ),
        })
    }

    /// Returns whether `failure` occurs in a trial with the parts in `applied`. Returns `None` if no trials are left.
    async fn shows(&mut self, failure: &Failure, applied: &BTreeSet<usize>) -> anyhow::Result<Option<bool>> {
        // Simulate at least until `Event::Restart`, which replaces all pods. A partial change might leave the old pods
        // running, and they would hide the failure.
        let last = (!has(self.evident, failure)).then_some(failure.event.max(Event::Restart));
        let events = Vec::from_iter(self.surroundings.events.iter().copied().filter(|event| Some(*event) <= last));
        let key = (last, applied.clone());
        let tried = self.trials.keys().filter(|(event, _)| event.is_some() == last.is_some()).count();
        // Always try the unchanged old version, even if the limit of trials has been reached.
        if !self.trials.contains_key(&key) && (tried < MAX_TRIALS || applied.is_empty()) {
            let target = cause::partly_applied(&self.old.target, &self.model.target, applied);
            let model = Model::new(target, self.surroundings.context);
            let mut failures = Vec::new();
            // Skip a partial change that makes objects invalid. Some parts are valid only together with others.
            if rejections(&model) <= rejections(self.old)
                && let Ok(versions) = Versions::read(&model, Some(self.old), self.surroundings)
            {
                let plan = Plan::new(&versions, &events);
                if last.is_none() {
                    failures.extend(rules::evident_failures(&versions, &plan).into_iter().map(|(_, it)| it));
                } else if let Response::Finished { failures: found, .. } = self.runner.run(&plan).await? {
                    failures = found;
                }
            }
            self.trials.insert(key.clone(), failures);
        }
        Ok(self.trials.get(&key).map(|failures| has(failures, failure)))
    }
}

fn has(failures: &[Failure], failure: &Failure) -> bool {
    failures.iter().any(|other| other.is_same(failure))
}

fn rejections(model: &Model) -> usize {
    model.problems.iter().filter(|problem| problem.kind == ProblemKind::Rejected).count()
}

//! Finds the edits that cause a finding.
//!
//! The change from the old version to the new one is split into *parts*. A search applies only some of the parts to the
//! old version, and checks whether the problem still occurs.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use squall_application::{Event, Failure, Outcome, cause};
use squall_manifest_files::target::Target;
use squall_manifest_model::Model;

use super::applications::{Scope, Test};
use crate::application::{self, Origin, TracedFailure};
use crate::cause::Cause;
use crate::check::Check;
use crate::finding::Finding;
use crate::observation::Behavior;
use crate::options::Options;
use crate::rule::Property;
use crate::rules;
use crate::upgrade::{self, Transition};

/// The maximum number of trials in one search. A *trial* tests the old version with some parts of the change applied.
const MAX_TRIALS: usize = 48;

/// Finds the changed lines that cause each new error, and adds them to the error's details.
///
/// The error's own line is not repeated. Only errors that are evident without a simulation are traced.
pub async fn trace_errors(model: &Model, options: &Options, findings: &mut [Finding]) {
    let is_needed = options.checks.contains(&Check::Application) && findings.iter().any(Finding::fails);
    let Some(old) = application::old_version(model).filter(|_| is_needed) else {
        return;
    };
    let errors = |model: &Model| -> Vec<_> {
        let behaviors = vec![Behavior::default(); model.workloads.len()];
        let mut all = rules::find(model, &behaviors);
        all.extend(Transition::of(model).iter().flat_map(|transition| rules::of_transition(transition, &behaviors)));
        all.into_iter().filter(Finding::fails).map(|finding| (finding.rule, finding.object, finding.cause)).collect()
    };
    let (evident, parts) = (errors(model), cause::parts(&old.target, &model.target));
    let mut trials = BTreeMap::new();
    for finding in
        findings.iter_mut().filter(|it| it.fails() && (it.rule.has(Property::BreaksObject) || it.checks.is_empty()))
    {
        let key = (finding.rule, finding.object.clone(), finding.cause.clone());
        let shows = async |applied: &BTreeSet<usize>| {
            if !trials.contains_key(applied) && trials.len() < MAX_TRIALS {
                let target = cause::partly_applied(&old.target, &model.target, applied);
                let mut partial = Model::new(
                    Target { other_version: model.target.other_version.clone(), ..target },
                    &options.context,
                );
                upgrade::attach(&mut partial, &options.context);
                trials.insert(applied.clone(), errors(&partial));
            }
            Ok::<_, Infallible>(trials.get(applied).map(|errors| errors.contains(&key)))
        };
        let Ok(needed) = cause::minimize(if evident.contains(&key) { parts.len() } else { 0 }, shows).await;
        for cause in needed.iter().flatten().map(|index| Cause::of(&parts[*index], model, options)) {
            let is_obvious = cause.location == finding.location || cause.site.pointer.is_empty();
            if !is_obvious && !finding.details.contains(&cause.description) {
                finding.details.push(cause.description);
            }
        }
    }
}

/// Sets the origin of each failure of an application.
pub async fn trace_failures(model: &Model, test: &Test<'_>, failures: &mut [TracedFailure]) -> anyhow::Result<()> {
    let Some(old) = test.old else { return Ok(()) };
    let mut search = Search { model, old, test, trials: BTreeMap::new() };
    for traced in failures {
        // Simulate at least until `Event::Restart`, which replaces all pods. A partial change might leave the old pods
        // running, and they would hide the failure.
        let scope =
            if traced.is_evident { Scope::Manifests } else { Scope::Until(traced.failure.event.max(Event::Restart)) };
        traced.origin = search.trace(&traced.failure, scope).await?;
    }
    Ok(())
}

struct Search<'a> {
    model: &'a Model,
    old: &'a Model,
    test: &'a Test<'a>,
    /// The failures of each trial, by its scope and the indexes of the applied parts.
    trials: BTreeMap<(Scope, BTreeSet<usize>), Vec<Failure>>,
}

impl Search<'_> {
    async fn trace(&mut self, failure: &Failure, scope: Scope) -> anyhow::Result<Origin> {
        if failure.outcome == Outcome::NeedsNothingNew {
            return Ok(Origin::Change(Vec::new()));
        }
        if scope == Scope::Manifests && self.shows(failure, scope, &BTreeSet::new()).await? == Some(true) {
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
        if suspects.len() < parts.len()
            && self.shows(failure, scope, &suspects.iter().copied().collect()).await? != Some(true)
        {
            suspects = (0..parts.len()).collect();
        }
        let shows = async |applied: &BTreeSet<usize>| {
            self.shows(failure, scope, &applied.iter().map(|index| suspects[*index]).collect()).await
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
                    .map(|index| Cause::of(&parts[suspects[*index]], self.model, self.test.options))
                    .collect(),
            ),
        })
    }

    /// Returns whether `failure` occurs in a trial with the parts in `applied`. Returns `None` if the search must give up.
    async fn shows(
        &mut self,
        failure: &Failure,
        scope: Scope,
        applied: &BTreeSet<usize>,
    ) -> anyhow::Result<Option<bool>> {
        let key = (scope, applied.clone());
        let tried = self.trials.keys().filter(|(other, _)| (*other == Scope::Manifests) == (scope == Scope::Manifests));
        // Always try the unchanged old version, even if the limit of trials has been reached.
        if !self.trials.contains_key(&key) && (tried.count() < MAX_TRIALS || applied.is_empty()) {
            let model = Model::new(
                cause::partly_applied(&self.old.target, &self.model.target, applied),
                &self.test.options.context,
            );
            let failures = match self.test.try_out(&model, scope).await {
                // Some parts are valid only together with others.
                Ok(failures) => failures.unwrap_or_default(),
                Err(error) if applied.is_empty() => return Err(error),
                // The failure stands without its exact cause.
                Err(_) => return Ok(None),
            };
            self.trials.insert(key.clone(), failures);
        }
        Ok(self.trials.get(&key).map(|failures| failures.iter().any(|other| other.is_same(failure))))
    }
}

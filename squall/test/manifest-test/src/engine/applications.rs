//! Tests all workloads and Jobs of a target, such as a chart, together.
//!
//! The simulation looks only at what no rule has found broken, so it never finds a problem a second time.

use std::collections::BTreeMap;

use squall_application::{Event, Failure, Gap, Observation, Outcome, Plan, Versions};
use squall_manifest_model::{Model, ProblemKind};
use squall_objects::ObjectId;
use squall_workload::fact::Evidence;

use crate::application::{self, ApplicationResult, Origin, TracedFailure};
use crate::options::Options;
use crate::rule::Rule;
use crate::rules;
use crate::runner::{Purpose, Runner};
use crate::upgrade::Transition;

/// What all runs of one application have in common, whichever edits or fixes they try.
pub struct Test<'a> {
    pub old: Option<&'a Model>,
    pub left_out: &'a BTreeMap<ObjectId, Rule>,
    pub options: &'a Options,
    pub runner: &'a Runner<'a>,
}

/// Which failures a trial looks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Those that need no simulation.
    Manifests,
    /// Also those of a simulation that ends with this event.
    Until(Event),
}

impl Test<'_> {
    /// Tests the manifests as they are. Returns an error if the test cluster fails.
    pub async fn run(&self, model: &Model) -> anyhow::Result<ApplicationResult> {
        let mut result = ApplicationResult::default();
        let whole = |reason: &str| {
            vec![Gap { what: "the application as a whole".to_owned(), reason: reason.to_owned(), subject: None }]
        };
        // Skip a release that a cluster would reject, because the rejection is already reported as an error.
        let is_rejected = || self.old.and_then(|_| Transition::of(model)).is_some_and(|it| !it.rejections.is_empty());
        if application::events(&self.options.checks).is_empty() || is_rejected() {
            return Ok(result);
        }
        let (versions, plan) = match self.plan(model, Scope::Until(Event::Rollback)) {
            Ok(planned) => planned,
            Err(limit) => return Ok(ApplicationResult { gaps: whole(&limit), ..result }),
        };
        result.gaps = versions.gaps(&plan);
        result.callers.extend(plan.components().map(|id| (id.clone(), plan.callers(id))));
        let mut found = rules::evident_failures(&versions, &plan);
        // Real containers are better evidence than the table of images, or than a presumption.
        found.retain(|(_, it)| {
            !model.has_real_containers() || !matches!(it.premise.evidence, Evidence::Presumed | Evidence::KnownImage)
        });
        found.retain(|(_, it)| it.outcome != Outcome::PodsStart || !self.left_out.contains_key(&it.subject));
        let evident = found.len();
        if application::is_simulated(model, &plan, &self.options.checks) {
            if self.is_invalid(model) {
                return Ok(ApplicationResult { gaps: whole("some of its objects are invalid"), ..result });
            } else if !squall_lab::simulator::is_available() {
                return Ok(ApplicationResult { gaps: whole("that needs the squall binary"), ..result });
            }
            let (run, Observation { failures, excluded }) = self.simulate(model, &plan, Purpose::Report).await?;
            result.run = Some(run);
            found.extend(failures.into_iter().filter_map(rules::with_rule));
            result
                .components
                .extend(plan.components().filter(|id| excluded.iter().all(|(other, _)| other != *id)).cloned());
            let stuck = excluded.iter().map(|(id, reason)| (id, format!("in its old version, {reason}")));
            let broken = self.left_out.iter().map(|(id, rule)| (id, format!("the rule {rule} reports it")));
            let gap = |(id, reason): (&ObjectId, _)| Gap {
                what: format!("{id} as a part of the application"),
                reason,
                subject: Some(id.clone()),
            };
            result.gaps.extend(stuck.chain(broken).map(gap));
        }
        let callees = Vec::from_iter(model.target.documents.iter().filter(|it| it.is_callee()).map(|it| it.id("")));
        result.components.retain(|id| !callees.contains(id));
        result.connections = plan.connections(&Vec::from_iter(found.iter().map(|(_, failure)| failure.clone())));
        for (index, (rule, failure)) in found.into_iter().enumerate() {
            result.failures.push(TracedFailure { rule, failure, origin: Origin::Unknown, is_evident: index < evident });
        }
        Ok(result)
    }

    /// Returns the failures of an edited copy of the manifests; `None` if the copy cannot be deployed.
    pub async fn try_out(&self, model: &Model, scope: Scope) -> anyhow::Result<Option<Vec<Failure>>> {
        let (false, Ok((versions, plan))) = (self.is_invalid(model), self.plan(model, scope)) else { return Ok(None) };
        let mut failures = Vec::from_iter(rules::evident_failures(&versions, &plan).into_iter().map(|(_, it)| it));
        if scope != Scope::Manifests {
            failures.extend(self.simulate(model, &plan, Purpose::Verification).await?.1.failures);
        }
        Ok(Some(failures))
    }

    fn plan<'a>(&'a self, model: &'a Model, scope: Scope) -> Result<(Versions<'a>, Plan), String> {
        let versions = Versions::read(model, self.old, &self.options.context, &self.options.neighbors)?;
        let mut events = application::events(&self.options.checks);
        events.retain(|event| Scope::Until(*event) <= scope);
        let mut plan = Plan::new(&versions, &events);
        self.left_out.keys().for_each(|id| plan.leave_out(id, &versions));
        Ok((versions, plan))
    }

    async fn simulate(&self, model: &Model, plan: &Plan, purpose: Purpose) -> anyhow::Result<(usize, Observation)> {
        let (run, result) = self.runner.run_plan(model, crate::plan::Plan::of_application(plan)?, purpose).await;
        let observation = result.application.filter(|_| result.warnings.is_empty());
        Ok((run, observation.ok_or_else(|| anyhow::Error::msg(result.warnings.join("; ")))?))
    }

    fn is_invalid(&self, model: &Model) -> bool {
        let rejections = |model: &Model| model.problems.iter().filter(|it| it.kind == ProblemKind::Rejected).count();
        rejections(model) > self.old.map_or(0, rejections)
    }
}

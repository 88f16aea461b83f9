//! Turns the failures of an application (all workloads, simulated together) into findings.
//!
//! Another rule may already report the same failure. If that rule's finding is at least as severe, this module only
//! adds the failure's cause to it.

use std::collections::BTreeSet;

use squall_application::{Event, Failure, Outcome};
use squall_collections::Order;
use squall_manifest_model::Model;
use squall_objects::ObjectId;
use squall_workload::fact::Evidence;

use super::evidence::decide_severity;
use crate::application::{Origin, TracedFailure, check_of};
use crate::cause::{Cause, locate};
use crate::check::Check;
use crate::finding::{Finding, Severity, Status};
use crate::rule::{Property, Rule};

/// The maximum number of affected callers that a finding lists. The limit also applies to the listed causes.
const MAX_LISTED: usize = 5;

/// Adds the findings for `failures` to `findings`, which holds the findings of the other rules.
pub fn add(rules: &[Rule], model: &Model, failures: &[TracedFailure], findings: &mut Vec<Finding>) {
    let mut own = Vec::new();
    for traced in failures {
        match traced.failure.outcome == Outcome::SurvivesDrain {
            true => add_impact(traced.rule, model, &traced.failure, findings),
            false => own.push((traced, finding(rules, model, traced))),
        }
    }
    own.order_by_key(|(traced, finding)| (finding.severity, traced.is_evident, traced.failure.outcome));
    let mut causes = BTreeSet::new();
    let mut added = Vec::new();
    for (traced, finding) in own {
        let mut lines = Vec::from_iter(parts(traced).iter().map(|part| part.location.clone()));
        // Merge failures that have the same cause, unless that cause is a new image. One new image may trigger several
        // unrelated flaws.
        let is_new_image = parts(traced).iter().all(|part| part.site.pointer.ends_with("/image"));
        let key = if lines.is_empty() || (is_new_image && traced.is_evident) { &*traced.failure.key } else { "" };
        // Ignore the location of a `new-requirement` finding, so that several workloads with the same requirement share
        // one finding.
        lines.extend((traced.failure.outcome != Outcome::NeedsNothingNew).then(|| finding.location.clone()));
        if !causes.insert((lines, key)) {
            continue;
        }
        let is_explanation = |other: &Finding| explains(model, other, &finding, traced);
        match findings.iter_mut().find(|other| is_explanation(other) && other.severity <= finding.severity) {
            Some(other) => {
                let is_elsewhere = other.location != finding.location;
                let details = describe_cause(traced).filter(|_| is_elsewhere).chain(affected(&traced.failure));
                let unknown = Vec::from_iter(details.filter(|detail| !other.details.contains(detail)));
                other.details.extend(unknown);
                other.timeline = finding.timeline;
            }
            None => {
                findings.retain(|other| !is_explanation(other) || other.fix().is_some());
                added.push(finding);
            }
        }
    }
    findings.splice(0..0, added);
}

/// Returns the rule that reports the failures of an outcome in a simulation.
pub fn rule_of(rules: &[Rule], outcome: Outcome) -> Option<Rule> {
    rules.iter().copied().find(|rule| rule.has(Property::Reports(outcome)))
}

/// Returns the names that a sign had when the rule of its outcome reported it.
fn former_names(
    rules: &[Rule],
    TracedFailure { rule, failure, is_evident, .. }: &TracedFailure,
) -> Vec<(Rule, String)> {
    let is_job = failure.subject.is("Job") || failure.subject.is("CronJob");
    let of_job = (*is_evident && is_job && failure.outcome == Outcome::PodsStart).then_some(Outcome::WorkFinishes);
    let of_outcomes = [failure.outcome].into_iter().chain(of_job).filter_map(|outcome| rule_of(rules, outcome));
    let declared = rules.iter().copied().filter(|other| rule.has(Property::Formerly(other.id())));
    of_outcomes.chain(declared).filter(|other| other != rule).map(|other| (other, failure.key.clone())).collect()
}

fn finding(rules: &[Rule], model: &Model, traced: &TracedFailure) -> Finding {
    let TracedFailure { rule, failure, origin, is_evident } = traced;
    // A new image often only triggers an existing flaw, so do not point the finding at the image.
    let (site, location) = match parts(traced).iter().find(|part| !part.site.pointer.ends_with("/image")) {
        Some(part) => (&part.site, part.location.clone()),
        None => (&failure.site, locate(model, &failure.site)),
    };
    let when = match failure.event {
        Event::Restart if failure.outcome == Outcome::PodsStart => "at the next restart, ",
        Event::Drain if failure.outcome != Outcome::WorkFinishes => "when nodes are drained, ",
        Event::ColdStart => "after all pods were down, ",
        Event::NewCluster => "in a new cluster, ",
        Event::Rollback => "after a rollback, ",
        Event::Deploy | Event::Restart | Event::Drain => "",
    };
    let source = if *is_evident { "the manifests" } else { "a simulation of the application" };
    let (is_new, basis) = match origin {
        Origin::Change(_) => (true, format!("{source}, with the old version as the evidence")),
        Origin::Unknown | Origin::OldVersion => (false, source.to_owned()),
    };
    let workload = workload_index(model, &failure.subject);
    let mut finding = Finding {
        workload,
        checks: vec![check_of(failure.event)],
        is_temporary: failure.is_temporary,
        timeline: failure.timeline.clone(),
        details: describe_cause(traced).chain(affected(failure)).collect(),
        status: if matches!(origin, Origin::OldVersion) { Status::Existing } else { Status::New },
        aliases: former_names(rules, traced),
        ..Finding::new(*rule, site.object.to_string(), location, format!("{when}{}", failure.message))
    };
    let waits_for_own_pods = failure.is_stuck && failure.depends_on.contains(&failure.subject);
    if finding.status == Status::Existing && waits_for_own_pods && failure.event == Event::Deploy {
        finding.warn_of_old_blocker();
    }
    let mut premise = failure.premise.clone();
    if premise.evidence == Evidence::Presumed {
        premise.evidence = if is_new { Evidence::OldVersion } else { Evidence::Guessed };
    }
    let basis = if premise.evidence == Evidence::KnownImage {
        format!("{basis}, and what is known about {}", premise.reason)
    } else {
        basis
    };
    let finding = finding.caused_by(&failure.key).with_basis(basis).with_decision(&failure.hint, Vec::new());
    decide_severity(finding.resting_on(&premise, &premise.reason))
}

/// Adds a note that lists the callers affected by a workload's outage. The note is left out if the workload has a
/// finding about a drain, because the report lists the callers under that finding.
fn add_impact(rule: Rule, model: &Model, failure: &Failure, findings: &mut Vec<Finding>) {
    let workload = workload_index(model, &failure.subject);
    let verb = if failure.callers.len() == 1 { "fails" } else { "fail" };
    let text = format!("in a drain, {} {verb} {}", list(&failure.callers), failure.message);
    let is_about_drain =
        |it: &Finding| it.workload == workload && it.severity != Severity::Note && it.checks.contains(&Check::Drain);
    if !findings.iter().any(is_about_drain) && model.old_version().is_none() {
        let note = Finding::new(rule, failure.subject.to_string(), locate(model, &failure.site), text);
        findings.push(Finding { severity: Severity::Note, workload, checks: vec![Check::Application], ..note });
    }
}

/// Whether `other`, which comes from another rule, is about the same failure as `finding`.
fn explains(model: &Model, other: &Finding, finding: &Finding, traced: &TracedFailure) -> bool {
    let failure = &traced.failure;
    let is_listed =
        |property: &Property| matches!(property, Property::ExplainedBy(ids) if ids.contains(&other.rule.id));
    let causes = parts(traced).iter().map(|part| &part.site.object);
    let mut objects = causes.chain([&failure.subject]).chain(&failure.depends_on);
    finding.names().flat_map(|(rule, _)| rule.0.properties).any(is_listed)
        && (other.status != Status::Existing || finding.status == Status::Existing)
        && objects.any(|id| {
            other.object == id.to_string() || (other.workload.is_some() && other.workload == workload_index(model, id))
        })
}

fn parts(traced: &TracedFailure) -> &[Cause] {
    match &traced.origin {
        Origin::Change(parts) => parts,
        Origin::Unknown | Origin::OldVersion => &[],
    }
}

fn describe_cause(traced: &TracedFailure) -> impl Iterator<Item = String> {
    parts(traced).iter().take(MAX_LISTED).map(|part| part.description.clone())
}

fn affected(failure: &Failure) -> Option<String> {
    let spreads = matches!(failure.outcome, Outcome::RequestsSucceed | Outcome::QuorumHolds | Outcome::DataSurvives);
    (spreads && !failure.callers.is_empty())
        .then(|| format!("this also affects its callers: {}", list(&failure.callers)))
}

fn list(names: &[String]) -> String {
    match names {
        _ if names.len() > MAX_LISTED => {
            format!("{} and {} more", names[..MAX_LISTED].join(", "), names.len() - MAX_LISTED)
        }
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

fn workload_index(model: &Model, id: &ObjectId) -> Option<usize> {
    model.workloads.iter().position(|it| {
        it.object.name == id.name && model.document(it.object.document).id(&model.target.namespace) == *id
    })
}

//! Turns the failures of an application (all workloads, simulated together) into findings.

use std::collections::{BTreeMap, BTreeSet};

use squall_application::{Event, Failure, Outcome};
use squall_collections::Order;
use squall_manifest_model::Model;
use squall_objects::ObjectId;
use squall_workload::fact::Evidence;

use super::evidence::decide_severity;
use crate::application::{Origin, TracedFailure, check_of, old_version};
use crate::cause::{Cause, locate};
use crate::finding::{Finding, Severity, Standing, Status, Symptom};
use crate::rule::{Property, Repair, Rule};

/// The maximum number of affected callers that a finding lists. The limit also applies to the listed causes.
const MAX_LISTED: usize = 5;

/// Returns the objects that are known to be broken before the application is simulated, each with the rule that says so.
pub fn broken_objects(model: &Model, findings: &[Finding]) -> BTreeMap<ObjectId, Rule> {
    // Advice must not hide an error. Without an old version, a failed call is only advice too.
    let is_known = |it: &&Finding| {
        it.status != Status::Existing
            && (it.severity == Severity::Error || (it.checks.is_empty() && old_version(model).is_none()))
    };
    let mut broken = BTreeMap::new();
    for finding in findings.iter().filter(|it| it.rule.has(Property::BreaksObject)).filter(is_known) {
        let workload = finding.workload.map(|index| &model.workloads[index]);
        let ids = [model].into_iter().chain(model.old_version()).flat_map(|version| version.target.ids());
        let mut ids = BTreeSet::from_iter(ids.filter(|id| finding.object.split(", ").next() == Some(&id.to_string())));
        if ids.len() > 1 {
            ids.retain(|id| workload.is_some_and(|it| it.object.namespace == id.namespace));
        }
        // What a policy breaks is the way to its pods.
        if let Some(workload) = workload.filter(|_| ids.iter().any(|id| id.is("NetworkPolicy"))) {
            ids = workload.services.iter().map(|index| model.services[*index].object.id()).collect();
        }
        broken.extend(ids.into_iter().map(|id| (id, finding.rule)));
    }
    broken
}

/// Adds the findings for `failures` to `findings`, which holds the findings of the other rules.
pub fn add(rules: &[Rule], model: &Model, failures: &[TracedFailure], findings: &mut Vec<Finding>) {
    let mut own = Vec::from_iter(failures.iter().map(|traced| (traced, finding(rules, model, traced))));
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
        added.extend(causes.insert((lines, key)).then_some(finding));
    }
    findings.splice(0..0, added);
}

/// Returns the rule that reports the failures of an outcome in a simulation.
pub fn rule_of(rules: &[Rule], outcome: Outcome) -> Option<Rule> {
    rules.iter().copied().find(|rule| rule.has(Property::Reports(outcome)))
}

fn finding(rules: &[Rule], model: &Model, traced: &TracedFailure) -> Finding {
    let TracedFailure { rule, failure, origin, is_evident } = traced;
    // A new image often only triggers an existing flaw, so do not point the finding at the image.
    let (site, location) = match parts(traced).iter().find(|part| !part.site.pointer.ends_with("/image")) {
        Some(part) => (&part.site, part.location.clone()),
        None => (&failure.site, locate(model, &failure.site)),
    };
    let source = if *is_evident { "the manifests" } else { "a simulation of the application" };
    let (is_new, basis) = match origin {
        Origin::Change(_) => (true, format!("{source}, with the old version as the evidence")),
        Origin::Unknown | Origin::OldVersion => (false, source.to_owned()),
    };
    let of_upgrade = rules.iter().find(|it| it.has(Property::ReportsInUpgrade(failure.outcome)));
    let rule = of_upgrade.filter(|_| is_new && !is_evident && failure.event == Event::Deploy).unwrap_or(rule);
    let workload = workload_index(model, &failure.subject);
    let mut finding = Finding {
        workload,
        checks: vec![check_of(failure.event)],
        is_temporary: failure.is_temporary,
        failure: Some(failure.clone().into()),
        details: describe_cause(traced).chain(affected(failure)).collect(),
        ..Finding::new(*rule, site.object.to_string(), location, failure.sentence())
    };
    if matches!(origin, Origin::OldVersion) {
        finding.set_standing(Standing::Existing);
    }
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
    let finding = decide_severity(model, finding.resting_on(&premise, &premise.reason));
    // A simulation that rests on a guess cannot verify a fix.
    match (rule.repair)(model, failure).filter(|_| finding.fails()) {
        Some(Repair { changes, trade_off }) => finding.with_fix(changes, Symptom::InApplication, Some(trade_off)),
        None => finding,
    }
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

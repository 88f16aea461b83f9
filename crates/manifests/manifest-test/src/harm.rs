//! What a finding does to users: the kind of harm, when it happens, and how many requests fail.

use std::time::Duration;

use squall_manifest_model::Availability;
use squall_referee::evidence::CauseKind;

use crate::check::{Check, Occasion};
use crate::finding::{Finding, Symptom};
use crate::observation::{Behavior, Observation};
use crate::rule::{Harm, Property};

/// The failed requests that one finding causes in one check. Other findings may cause further failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Loss {
    pub check: Check,
    pub lost: usize,
    pub requests: usize,
    /// The requests per second. It is `None` if `lost` counts the requests of additional clients, such as clients that
    /// keep their connections.
    pub rate: Option<u32>,
    /// The longest time in which every request failed. It is set to zero unless this finding causes more than half of
    /// the check's failed requests.
    pub outage: Duration,
}

/// Returns the harm of a finding. The harm comes from the rule's declaration, or else from the results of the checks.
pub fn harm(finding: &Finding, behavior: Option<&Behavior>) -> Harm {
    let stays_down = observations(finding, behavior).any(|(check, observation)| observation.stays_down(check));
    let lasting = (stays_down || (finding.is_fatal && finding.workload.is_some())).then_some(Harm::LastingOutage);
    let known = finding.rule.harm().filter(|_| !finding.is_temporary).into_iter().chain(lasting).min();
    known.or_else(|| occasion(finding).map(Harm::Downtime)).unwrap_or(Harm::Other)
}

/// Returns whether the only harm of a finding is that requests fail for a limited time.
pub fn is_brief(finding: &Finding, behavior: Option<&Behavior>) -> bool {
    let has_losses = observations(finding, behavior).any(|(_, it)| it.lost() + it.lost_by_clients() > 0);
    matches!(harm(finding, behavior), Harm::Downtime(_))
        && finding.rule.harm().is_none()
        && (has_losses || finding.rule.has(Property::NeedsUsers))
}

/// If the `availability` setting in `squall.yaml` accepts a finding, returns the reason. `stated` is that setting for
/// the finding's workload.
pub fn acceptance(finding: &Finding, behavior: &Behavior, stated: &Availability) -> Option<&'static str> {
    let exceeds_limit = observations(finding, Some(behavior))
        .any(|(check, observation)| check.occasion().limit(stated).is_some_and(|limit| observation.downtime() > limit));
    if exceeds_limit || !is_brief(finding, Some(behavior)) {
        return None;
    }
    match occasion(finding)?.limit(stated) {
        // A limit of zero accepts nothing. Requests may have failed even if the measured downtime is zero, because the
        // measurement leaves out some requests, such as long ones.
        Some(limit) => (!limit.is_zero()).then_some("its downtime is within `maxDowntime`"),
        None => stated.may_be_down.then_some("it may be down briefly"),
    }
}

/// Returns the requests that fail because of `finding`. If requests fail in several checks, uses the check whose event
/// is most common in practice: for example, a rollout rather than a drain. `siblings` are the findings of the same
/// workload.
pub fn loss(finding: &Finding, siblings: &[&Finding], behavior: &Behavior) -> Option<Loss> {
    let losses = observations(finding, Some(behavior)).map(|(check, observation)| {
        let lost = match counted(finding) {
            Some(symptom) => symptom.main_cause().map_or(0, |kind| observation.lost_to(kind)),
            None => {
                observation.causes.iter().filter(|it| is_own(finding, siblings, it.breaker)).map(|it| it.lost).sum()
            }
        };
        let outage = if lost * 2 > observation.lost() { observation.outage } else { Duration::ZERO };
        match counted(finding).filter(|_| lost == 0) {
            Some(symptom) => {
                let clients = observation.clients.values().filter(|client| client.lost() > 0);
                let requests = clients.map(|client| client.requests).sum();
                Loss { check, lost: symptom.measure(observation), requests, rate: None, outage }
            }
            None => Loss { check, lost, requests: observation.requests, rate: Some(observation.rate), outage },
        }
    });
    losses.filter(|loss| loss.lost > 0).min_by_key(|loss| (loss.check.occasion(), loss.check))
}

/// Returns whether failed requests with the cause `kind` are attributed to `finding` rather than to its `siblings`.
pub fn is_own(finding: &Finding, siblings: &[&Finding], kind: CauseKind) -> bool {
    match counted(finding) {
        Some(Symptom::ClientLost(_, own)) => own == kind,
        Some(symptom) => symptom.main_cause() == Some(kind),
        None => siblings.iter().filter_map(|it| counted(it)).all(|it| it.main_cause() != Some(kind)),
    }
}

/// If the finding's [`Symptom`] counts failed requests with a specific cause, returns that symptom.
fn counted(finding: &Finding) -> Option<Symptom> {
    finding.symptom.filter(|it| it.counts_requests() && *it != Symptom::AnyLost)
}

/// Of the events that expose a finding, returns the one that happens most often.
fn occasion(finding: &Finding) -> Option<Occasion> {
    finding.checks.iter().map(|check| check.occasion()).min()
}

fn observations<'a>(
    finding: &'a Finding,
    behavior: Option<&'a Behavior>,
) -> impl Iterator<Item = (Check, &'a Observation)> {
    finding.checks.iter().filter_map(move |check| Some((*check, behavior?.observations.get(check)?)))
}

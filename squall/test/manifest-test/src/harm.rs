//! What a finding does to users: the kind of harm, when it happens, and how many requests fail.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_manifest_model::Availability;
use squall_referee::evidence::CauseKind;

use crate::check::{Check, Occasion};
use crate::finding::{Finding, Symptom};
use crate::observation::{Behavior, Cause, ClientKind, Observation};
use crate::plan::edge_rate;
use crate::rule::{Harm, Property};

/// The accuracy of a predicted time is this, plus a quarter.
const TOLERANCE: Duration = Duration::from_secs(2);

/// The longest downtime in each kind of event that has any, by the `namespace/name` of the workload.
pub type Downtimes = BTreeMap<String, BTreeMap<Occasion, Duration>>;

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
    /// Whether the edge (an ingress controller or a load balancer) keeps these failures from its users.
    pub is_hidden_by_edge: bool,
}

impl Loss {
    /// Returns how long the failures last, or would last if they came in a row.
    pub fn time(self) -> Duration {
        self.outage.max(self.rate.map_or(Duration::ZERO, |rate| Duration::from_secs(self.lost as u64) / rate.max(1)))
    }
}

/// Returns the longest time that cannot be told apart from `time`.
pub fn with_tolerance(time: Duration) -> Duration {
    time + time / 4 + TOLERANCE
}

/// Returns the `maxDowntime`, in seconds, that accepts a measured downtime and no more.
pub fn limit_for(time: Duration) -> u64 {
    with_tolerance(time).as_secs().next_multiple_of(5)
}

/// Returns the harm of a finding. The harm comes from the rule's declaration, or else from the results of the checks.
pub fn harm(finding: &Finding, behavior: Option<&Behavior>) -> Harm {
    let stays_down = observations(finding, behavior).any(|(check, observation)| observation.stays_down(check));
    let lasting = (stays_down || (finding.is_fatal && finding.workload.is_some())).then_some(Harm::LastingOutage);
    let known =
        finding.rule.harm().filter(|_| !finding.is_temporary).into_iter().chain(lasting).chain(finding.harm).min();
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
    let exceeds_limit = observations(finding, Some(behavior)).any(|(check, observation)| {
        check.occasion().limit(stated).is_some_and(|limit| observation.downtime(check) > limit)
    });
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
    losses(finding, siblings, behavior).min_by_key(|loss| (loss.check.occasion(), loss.check))
}

/// Returns the loss in each check that has one.
pub fn losses<'a>(
    finding: &'a Finding,
    siblings: &'a [&'a Finding],
    behavior: &'a Behavior,
) -> impl Iterator<Item = Loss> {
    let all = observations(finding, Some(behavior)).map(|(check, it)| loss_in(finding, siblings, check, it));
    all.filter(|loss| loss.lost > 0)
}

/// Returns how long requests fail because of `finding` in a check; `None` if the check did not run.
pub fn downtime(finding: &Finding, check: Check, behavior: &Behavior) -> Option<Duration> {
    Some(loss_in(finding, &[], check, behavior.observations.get(&check)?).time())
}

/// Measures a loss where requests enter: at the edge if it lost any, and otherwise at the Service.
fn loss_in(finding: &Finding, siblings: &[&Finding], check: Check, observation: &Observation) -> Loss {
    let own = |causes: &[Cause]| -> usize {
        causes.iter().filter(|it| is_own(finding, siblings, it.breaker)).map(|it| it.lost).sum()
    };
    let client = if let Some(Symptom::ClientLost(client, _)) = finding.symptom { Some(client) } else { None };
    let lost = if client.is_some() { 0 } else { own(&observation.causes) };
    let edge = observation.edge();
    let direct = Loss {
        check,
        lost,
        requests: observation.requests,
        rate: Some(observation.rate),
        outage: if lost * 2 > observation.lost() { observation.outage } else { Duration::ZERO },
        is_hidden_by_edge: edge.is_some_and(|edge| edge.lost() == 0),
    };
    let edge = edge.filter(|edge| client.is_none_or(|it| it == ClientKind::Edge) && own(&edge.causes) > 0);
    match (edge, counted(finding)) {
        (Some(edge), _) => {
            let loss =
                Loss { lost: own(&edge.causes), requests: edge.requests, rate: Some(edge_rate(check)), ..direct };
            Loss { outage: if direct.outage.as_secs() > 0 { loss.time() } else { Duration::ZERO }, ..loss }
        }
        (None, Some(symptom)) if lost == 0 => {
            let requests = observation.clients.values().filter(|it| it.lost() > 0).map(|it| it.requests).sum();
            Loss { lost: symptom.measure(observation), requests, rate: None, ..direct }
        }
        (None, _) => direct,
    }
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
pub fn occasion(finding: &Finding) -> Option<Occasion> {
    finding.checks.iter().map(|check| check.occasion()).min()
}

fn observations<'a>(
    finding: &'a Finding,
    behavior: Option<&'a Behavior>,
) -> impl Iterator<Item = (Check, &'a Observation)> {
    finding.checks.iter().filter_map(move |check| Some((*check, behavior?.observations.get(check)?)))
}

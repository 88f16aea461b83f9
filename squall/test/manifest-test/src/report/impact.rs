//! Who is affected by a finding, and for how long.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Serialize, Serializer};

use squall_manifest_model::{Availability, Workload};
use squall_objects::escape::visible;
use squall_referee::evidence::CauseKind;

use crate::check::Occasion;
use crate::engine::TargetOutcome;
use crate::finding::{Finding, Severity, Symptom};
use crate::harm::{self, Loss};
use crate::observation::Behavior;
use crate::phrases::{first_few, rough_seconds};
use crate::plan::ASSUMED_PULL;
use crate::rule::{Harm, Property};

/// What a finding does to users. Reports rank and group findings by it.
#[derive(Debug, Clone, Default)]
pub struct Impact {
    /// The affected workload.
    pub workload: Option<squall_objects::ObjectId>,
    pub harm: Harm,
    pub reach: Reach,
    /// The requests that fail because of this finding.
    pub loss: Option<Loss>,
    /// Why those requests fail.
    pub causes: Vec<CauseKind>,
    /// When the run of the whole application showed the finding.
    pub moment: Option<Moment>,
    /// Who is affected, when, and for how long.
    pub sentence: Option<String>,
    /// The workload's `namespace/name`, if the user can accept the finding by setting `mayBeDown` in `squall.yaml`.
    /// `None` if an `availability` entry there already covers the workload.
    pub acceptable_as: Option<String>,
    /// The workload's longest downtime in each kind of event, from all causes.
    pub downtimes: BTreeMap<Occasion, Duration>,
}

/// A point in the history of a run.
#[derive(Debug, Clone, Copy)]
pub struct Moment {
    /// The number of the run.
    pub run: usize,
    /// The cluster's `resourceVersion`.
    pub revision: u64,
}

/// How much users depend on a workload. Values are compared field by field, so the most important field comes first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reach {
    /// Whether requests from outside the cluster reach the workload, directly or through its callers.
    pub is_public: bool,
    is_replicated: bool,
    /// Whether the workload serves a main site, such as `example.com` or `www.example.com`.
    is_main_site: bool,
    is_exposed: bool,
    callers: usize,
}

impl Impact {
    pub fn of(target: &TargetOutcome, finding: &Finding) -> Self {
        let moment = finding
            .failure
            .as_ref()
            .and_then(|it| Some(Moment { run: target.application.run?, revision: it.revision? }));
        let Some(index) = finding.workload else {
            let harm = harm::harm(finding, None);
            return Self { harm, moment, sentence: without_audience(finding, harm), ..Self::default() };
        };
        let (workload, behavior) = (&target.model.workloads[index], &target.behaviors[index]);
        let is_sibling = |other: &&Finding| {
            other.workload == finding.workload
                && other.checks.iter().any(|check| finding.checks.contains(check))
                && other.severity != Severity::Note
                && !finding.rule.has(Property::CountsAllLosses)
        };
        let siblings = Vec::from_iter(target.findings.iter().filter(is_sibling));
        let loss = harm::loss(finding, &siblings, behavior);
        let observation = loss.and_then(|loss| behavior.observations.get(&loss.check));
        let causes = observation.into_iter().flat_map(|it| it.all_causes()).map(|cause| cause.breaker);
        let harm = harm::harm(finding, Some(behavior));
        let callers = target.callers(workload);
        let audience = audience(workload, &callers, loss);
        let mut downtimes = BTreeMap::new();
        for (check, observation) in &behavior.observations {
            let longest = downtimes.entry(check.occasion()).or_default();
            *longest = observation.downtime(*check).max(*longest);
        }
        let is_acceptable =
            harm::is_brief(finding, Some(behavior)) && Availability::of(&target.model.availability, workload).is_none();
        Self {
            workload: Some(target.model.document(workload.object.document).id(&target.model.target.namespace)),
            harm,
            reach: Reach::of(workload, &callers),
            loss,
            causes: causes.filter(|kind| harm::is_own(finding, &siblings, *kind)).collect(),
            moment,
            sentence: match audience {
                Some(audience) => sentence(&visible(&audience), finding, harm, loss, workload, behavior),
                None => without_audience(finding, harm),
            },
            acceptable_as: is_acceptable.then(|| visible(&workload.qualified_name())),
            downtimes,
        }
    }
}

/// Serializes only the field `sentence`.
impl Serialize for Impact {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.sentence.serialize(serializer)
    }
}

impl Reach {
    fn of(workload: &Workload, callers: &[&Workload]) -> Self {
        Self {
            is_public: workload.is_exposed() || callers.iter().any(|caller| caller.is_exposed()),
            is_replicated: !workload.has_one_pod(),
            is_main_site: host(workload).is_some_and(|host| host.starts_with("www.") || host.split('.').count() == 2),
            is_exposed: workload.is_exposed(),
            callers: callers.len(),
        }
    }
}

fn host(workload: &Workload) -> Option<&str> {
    workload.entry.as_ref().map(|entry| entry.host.as_str()).filter(|host| !host.is_empty())
}

/// Returns a plural noun phrase for the clients of a workload; `None` if it has none.
fn audience(workload: &Workload, callers: &[&Workload], loss: Option<Loss>) -> Option<String> {
    let is_hidden_by_edge = loss.is_some_and(|loss| loss.is_hidden_by_edge);
    let names = first_few(&Vec::from_iter(callers.iter().map(|caller| caller.title.clone())));
    let title = &workload.title;
    Some(match (host(workload).filter(|_| !is_hidden_by_edge), callers) {
        (Some(host), []) => format!("users of {host}"),
        (Some(host), _) => format!("users of {host} and the callers of {title} ({names})"),
        (None, []) if is_hidden_by_edge => format!("clients of {title} inside the cluster"),
        (None, []) => workload.entry.as_ref().map(|_| format!("clients of {title}"))?,
        (None, _) => match callers.iter().find_map(|caller| host(caller)) {
            Some(host) => format!("the callers of {title} ({names}), which serve {host},"),
            None => format!("the callers of {title} ({names})"),
        },
    })
}

fn without_audience(finding: &Finding, harm: Harm) -> Option<String> {
    (harm == Harm::StuckRelease && finding.severity == Severity::Error)
        .then(|| "the release fails or does not finish, until someone intervenes".to_owned())
}

fn sentence(
    audience: &str,
    finding: &Finding,
    harm: Harm,
    loss: Option<Loss>,
    workload: &Workload,
    behavior: &Behavior,
) -> Option<String> {
    let Some(Loss { check, lost, requests, rate, outage, .. }) = loss else {
        return match harm {
            Harm::LostData | Harm::LastingOutage => Some(format!("{audience} are affected until someone intervenes")),
            Harm::StuckRelease => Some(format!("{audience} may not get the new version")),
            Harm::Downtime(_) if matches!(finding.symptom, Some(Symptom::Shrunk | Symptom::Replaced { .. })) => {
                Some(format!("{}, {audience} are left with fewer working pods", finding.checks.first()?.when()))
            }
            Harm::Downtime(_) | Harm::Other => None,
        };
    };
    // A pull lengthens only the time without a ready pod, and hardly matters in a long outage.
    let has_gap = behavior.observations.get(&check)?.all_causes().any(|cause| cause.breaker == CauseKind::Gap);
    let is_assumed = workload.facts.pulls_in.is_none() && !workload.is_real();
    let pull = match is_assumed && has_gap && outage < ASSUMED_PULL * 20 {
        true => format!(" if an image pull takes {} s", ASSUMED_PULL.as_secs()),
        false => String::new(),
    };
    let effect = match rate {
        _ if behavior.observations.get(&check)?.stays_down(check) => "see an outage that does not end".to_owned(),
        // Omit the outage's length. The length only reflects how long the check waits before it undoes the rollout.
        _ if check.has_broken_version() => "lose requests until the rollout is undone".to_owned(),
        _ if outage.as_secs() > 0 => format!("see an outage of {}{pull}", rough_seconds(outage)),
        Some(rate) => format!("lose {} of requests", rough_seconds(Duration::from_secs(lost as u64) / rate.max(1))),
        None => format!("lose {lost} of {requests} requests"),
    };
    Some(format!("{}, {audience} {effect}", check.when()))
}

//! Turns the result of a walk into a [`Diagnosis`].

use std::collections::BTreeMap;
use std::sync::Arc;

use squall_api::{Kind, Object};

use super::{forecast, graph, harm, observation, workload_paths};
use crate::diagnosis::Diagnosis;
use crate::explanation::{Evidence, Explanation};
use crate::finding::{Finding, Outlook};
use crate::known_errors::meaning_of;
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::{Snapshot, as_pod};
use crate::survey::explainable_kinds;
use crate::text::counted;
use crate::walk::Need;

/// Diagnoses an object. The caller fills in the result's fields `snapshot` and `unread`.
pub fn diagnose(snapshot: &Snapshot, object: &Object, need: &Need) -> Diagnosis {
    conclude(snapshot, object, graph::visit(snapshot, object, need))
}

/// Like [`diagnose`], for an object that the user named. If there is no definite cause, it also looks for weaker signs
/// of a problem.
pub fn diagnose_named(snapshot: &Snapshot, object: &Object, need: &Need) -> Diagnosis {
    let mut finding = graph::visit(snapshot, object, need);
    if *need != Need::Completion {
        finding = workload_paths::extend(snapshot, object, finding);
    }
    let finding = graph::examine(snapshot, || observation::extend(snapshot, object, finding.clone()));
    let finding = forecast::without_harmful_remedies(snapshot, object, finding);
    let examined = (finding.outlook == Outlook::Complete).then(|| describe_examined(snapshot, need));
    Diagnosis { examined, ..conclude(snapshot, object, finding) }
}

/// Says what a complete diagnosis rests on, and what it cannot rule out.
fn describe_examined(snapshot: &Snapshot, need: &Need) -> String {
    let mut counts: BTreeMap<Kind, usize> = BTreeMap::new();
    for target in &snapshot.walk().examined {
        *counts.entry(target.kind).or_default() += 1;
    }
    let limits = match (need, counts.contains_key(&Kind::Pod) || counts.contains_key(&Kind::Service)) {
        (Need::Requests(_), true) => {
            "no request was sent, and the objects do not show DNS, TLS, a service mesh or the app's responses"
        }
        (_, true) => "the path of requests was not examined",
        (_, false) => "the objects do not show whether what they report is true",
    };
    let objects = counts
        .into_iter()
        .map(|(kind, count)| format!("{count} {}", if count == 1 { kind.info().singular } else { kind.info().plural }));
    let logs = Some(snapshot.pods_with_logs().len()).filter(|count| *count > 0);
    let parts = Vec::from_iter(objects.chain(logs.map(|count| format!("the logs of {}", counted(count, "pod")))));
    format!("{}; {limits}", parts.join(", "))
}

fn conclude(snapshot: &Snapshot, object: &Object, finding: Finding) -> Diagnosis {
    let finding = harm::review(snapshot, finding);
    let explanation = summarize(object, &finding);
    let finding = with_known_error(finding);
    let log = finding.log.clone().map(|log| {
        let pod = snapshot.known(&Target::new(Kind::Pod, &log.namespace, &log.pod)).and_then(as_pod);
        snapshot.quoter(pod).quote_log(log)
    });
    Diagnosis {
        examined: None,
        loses_requests: finding.loses_requests(),
        object: object.clone(),
        explanation,
        reason: finding.reason,
        chain: finding.chain,
        outlook: finding.outlook,
        other_causes: finding.other_causes,
        changes: finding.changes,
        remedies: finding.remedies,
        advice: [finding.advice, finding.last_resorts].concat(),
        log,
        is_reproducible: finding.is_reproducible,
        unread: Vec::new(),
        snapshot: Arc::default(),
    }
}

/// Looks for a well-known error in `finding`, and inserts its meaning as the first piece of advice. Does nothing if the
/// finding has a remedy other than a rollback.
fn with_known_error(mut finding: Finding) -> Finding {
    use Reason::{BackOff, BackoffLimit, Condition, CrashLoop, Failed, Init, Probe, ProbeKills, Running, Sync};
    // If the root cause is vague, like a crash loop, search all messages and the log. Otherwise search only the root
    // cause's message, because the other errors are just its effects.
    let is_symptom = matches!(
        finding.reason,
        BackOff | BackoffLimit | Condition | CrashLoop | Failed | Init | Probe | ProbeKills | Running | Sync
    ) || finding.outlook == Outlook::Complete;
    let links = finding.chain.iter().chain(&finding.other_causes).map(|link| &link.message);
    let messages = links.chain(finding.log.iter().flat_map(|log| log.lines.iter().rev()));
    let meaning = messages.take(if is_symptom { usize::MAX } else { 1 }).find_map(|message| meaning_of(message));
    if let Some(meaning) = meaning.filter(|_| finding.remedies.iter().all(Remedy::is_rollback)) {
        finding.advice.insert(0, format!("this error usually means that {meaning}"));
    }
    finding
}

/// Joins the root cause and the last two links of the chain into one sentence.
fn summarize(object: &Object, finding: &Finding) -> Explanation {
    let sentence = match finding.chain.as_slice() {
        [] => String::new(),
        [only] => only.message.clone(),
        [root, last] => format!("{}, because {root}", last.message),
        [root, .., blocker, last] => format!("{}: {blocker}, because {root}", last.message),
    };
    let has_own_gates = explainable_kinds().any(|kind| kind == object.kind());
    // A running Job and a StatefulSet that has reached its partition are unfinished, but nothing blocks them.
    let is_unblocked = finding.outlook == Outlook::Complete
        || (has_own_gates && matches!(finding.reason, Reason::Partition | Reason::Running));
    let mut evidence = finding.evidence.clone();
    if !has_own_gates && object.meta().generation > 0 {
        evidence.push(Evidence::new(object.kind(), object.meta(), &format!("generation {}", object.meta().generation)));
    }
    let repair = finding.remedies.iter().find(|remedy| !remedy.is_rollback()).map(|remedy| &remedy.summary);
    Explanation {
        gate: finding.gate.or((!is_unblocked).then_some(finding.reason)),
        message: sentence + finding.countdown.as_deref().unwrap_or_default(),
        remedy: repair.or(finding.advice.first()).filter(|_| !is_unblocked).cloned(),
        missing: finding.missing.clone(),
        countdown: finding.countdown.clone(),
        evidence,
    }
}

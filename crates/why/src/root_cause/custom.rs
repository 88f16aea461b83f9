//! Diagnoses any custom object by its conditions, its observed generation and the objects that it owns.

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::{Kind, Object};

use super::finding::Finding;
use super::{argo, dispatch, termination};
use crate::diagnosis::Outlook;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy};
use crate::snapshot::Snapshot;
use crate::survey::explainable_kinds;
use crate::text::{items, mentions, string, trimmed};

/// Words in the type of a condition that is bad when true, or in a reason or phase that means failure.
const FAILURES: [&str; 15] = [
    "degraded",
    "fail",
    "error",
    "stalled",
    "invalid",
    "unhealthy",
    "unavailable",
    "notready",
    "denied",
    "rejected",
    "conflict",
    "pressure",
    "exceeded",
    "unschedulable",
    "blocked",
];
/// The endings of the types of conditions that are bad unless true. The first four summarize the whole object.
const SUCCESSES: [&str; 14] = [
    "Ready",
    "Available",
    "Healthy",
    "Succeeded",
    "Synced",
    "Reconciled",
    "Accepted",
    "Programmed",
    "ResolvedRefs",
    "Established",
    "Admitted",
    "Valid",
    "Installed",
    "Success",
];
/// Words in a reason or phase that means work in progress.
const ACTIVITIES: [&str; 17] = [
    "missing",
    "unknown",
    "installing",
    "new",
    "suspended",
    "progress",
    "pending",
    "reconciling",
    "creating",
    "updating",
    "upgrading",
    "provisioning",
    "initializing",
    "starting",
    "waiting",
    "issuing",
    "deploying",
];
/// The words of a phase in which an object has reached its goal.
const GOALS: [&str; 16] = [
    "active",
    "applied",
    "available",
    "bound",
    "complete",
    "completed",
    "deployed",
    "done",
    "healthy",
    "installed",
    "provisioned",
    "ready",
    "running",
    "succeeded",
    "success",
    "successful",
];
/// How long a controller may take to notice an object, or to retry after an error.
pub const REACTION_SECONDS: i64 = 120;
/// How long an object may be unready without a reason that tells failure from progress.
const UNREADY_SECONDS: i64 = 600;
/// How many levels of owned objects are followed, and how many unhealthy ones on each. Owners may form cycles.
const MAX_DEPTH: usize = 3;
const MAX_CUSTOM_CHILDREN: usize = 5;

/// Diagnoses a custom object.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Finding {
    diagnose_at_depth(snapshot, object, 0)
}

fn diagnose_at_depth(snapshot: &Snapshot, object: &Object, depth: usize) -> Finding {
    if object.meta().deletion_timestamp.is_some() {
        return termination::of_owner(snapshot, object);
    }
    if object.kind().info().plural_group() == argo::ROLLOUTS {
        return argo::diagnose(snapshot, object);
    }
    let own = own_state(snapshot, object).external();
    let child = (depth < MAX_DEPTH && own.outlook != Outlook::NeedsPerson)
        .then(|| worst_child(snapshot, object, own.outlook, depth));
    match child.flatten() {
        Some(cause) if own.outlook == Outlook::Complete => cause.so(object, "owns this object").external(),
        Some(mut cause) => {
            cause.chain.extend(own.chain);
            cause.external()
        }
        None => own,
    }
}

fn own_state(snapshot: &Snapshot, object: &Object) -> Finding {
    let json = object.to_json();
    let status = &json["status"];
    if let Some(field) = ["suspend", "paused"].into_iter().find(|field| json["spec"][field] == true) {
        let resume = Remedy::new("resume it", [Action::merge(object, json!({"spec": {field: false}}))])
            .but("all changes since the pause take effect");
        return Finding::held(Reason::Paused, object, format!("is paused by spec.{field}")).remedies([resume]);
    }
    if let Some(finding) = unobserved(snapshot, object, status).or_else(|| bad_condition(snapshot, object, status)) {
        return finding;
    }
    let phase = [&status["health"]["status"], &status["phase"], &status["state"]]
        .into_iter()
        .find_map(Value::as_str)
        .unwrap_or_default();
    let in_phase = format!("is {phase}{}", detail(status));
    let summary = conditions(status).find(|condition| is_true_summary(condition));
    match summary {
        _ if mentions(phase, &FAILURES) => {
            Finding::stuck(Reason::Phase, object, in_phase).advise("check the log of its controller")
        }
        Some(condition) => Finding::complete(object, format!("reports {}=True", string(&condition["type"]))),
        None if mentions(phase, &ACTIVITIES) => Finding::progressing(Reason::Phase, object, in_phase),
        // For a task, unlike a server, running is not the goal.
        None if phase == "Running" && !status["startedAt"].is_null() => {
            Finding::progressing(Reason::Unspecified, object, in_phase)
        }
        None if is_goal(phase) => Finding::complete(object, in_phase),
        // An unknown phase is not reported as a problem, but must not let a pipeline continue either.
        None if !phase.is_empty() => Finding::progressing(Reason::Unspecified, object, in_phase),
        None if status.as_object().is_some_and(|fields| !fields.is_empty()) => {
            Finding::complete(object, "reports no problem in its status")
        }
        None if snapshot.custom_kinds().iter().any(|served| served.kind == object.kind() && served.has_status) => {
            // Some kinds declare a status and never get one, so an old object is neither blocked nor complete.
            let is_new = seconds_since_change(snapshot, object) < REACTION_SECONDS;
            Finding::progressing(
                if is_new { Reason::Controller } else { Reason::Unspecified },
                object,
                "has no status from its controller",
            )
        }
        // Many kinds are only configuration.
        None => Finding::complete(object, "has no status, so its state is unknown"),
    }
}

/// Compares whole words, so that `Inactive` and `Not Ready` are not goals.
fn is_goal(phase: &str) -> bool {
    let has_word = |word: &str| phase.split_whitespace().any(|other| other.eq_ignore_ascii_case(word));
    GOALS.into_iter().any(has_word) && !has_word("not")
}

/// Diagnoses an object whose status describes an earlier generation.
pub fn unobserved(snapshot: &Snapshot, object: &Object, status: &Value) -> Option<Finding> {
    let observed_in = |value: &Value| {
        value["observedGeneration"].as_i64().or_else(|| string(&value["observedGeneration"]).parse().ok())
    };
    let generation = object.meta().generation;
    // Some controllers advance the status' own field only after a success, but a condition's field at once.
    let observed =
        conditions(status).chain([status]).filter_map(observed_in).max().filter(|observed| *observed < generation)?;
    let finding = Finding::stuck(
        Reason::Controller,
        object,
        format!("has a change that its controller has not seen (generation {generation}, seen {observed})"),
    );
    Some(
        finding
            .advise("check that its controller is running")
            .only_if(seconds_since_change(snapshot, object) > REACTION_SECONDS)
            .external(),
    )
}

pub fn seconds_since_change(snapshot: &Snapshot, object: &Object) -> i64 {
    let meta = object.meta();
    let times = meta.managed_fields.iter().filter_map(|entry| entry.time).chain([meta.creation_timestamp]);
    times.map(|time| snapshot.seconds_since(time.timestamp())).min().unwrap_or(0)
}

/// Returns the conditions of a status, including those that the Gateway API nests in it.
fn conditions(status: &Value) -> impl Iterator<Item = &Value> {
    let nested = ["parents", "ancestors", "listeners"].into_iter().flat_map(|field| items(&status[field]));
    [status].into_iter().chain(nested).flat_map(|part| items(&part["conditions"]))
}

fn is_true_summary(condition: &Value) -> bool {
    condition["status"] == "True" && SUCCESSES[..4].contains(&string(&condition["type"]))
}

fn bad_condition(snapshot: &Snapshot, object: &Object, status: &Value) -> Option<Finding> {
    let is_ready = conditions(status).any(is_true_summary);
    let judge = |condition: &Value| {
        let (kind, reason) = (string(&condition["type"]), string(&condition["reason"]));
        let state = condition["status"].as_str().unwrap_or("True");
        // `NoErrors` is good when true, but `NotReady` is not.
        let is_negated = kind.strip_prefix("No").is_some_and(|rest| rest.starts_with(char::is_uppercase));
        let is_failure = mentions(kind, &FAILURES) && !is_negated && !kind.contains("Failover");
        let is_activity = kind == "Reconciling" || (mentions(kind, &ACTIVITIES) && !is_ready);
        let is_bad = match state {
            "True" => is_failure || is_activity,
            _ if kind == "Progressing" => mentions(reason, &FAILURES),
            // If the object is ready, a condition like `BackupReady` or `UpdateAvailable` is only information.
            _ => !is_failure && SUCCESSES.iter().any(|ending| kind == *ending || (!is_ready && kind.ends_with(ending))),
        };
        let since = string(&condition["lastTransitionTime"]).parse::<Timestamp>().ok();
        let seconds =
            since.map_or_else(|| seconds_since_change(snapshot, object), |since| snapshot.seconds_since(since));
        let is_lasting = match () {
            () if matches!(kind, "Stalled" | "Failed" | "InvalidSpec") || (kind, state) == ("Succeeded", "False") => {
                true
            }
            () if is_failure || mentions(reason, &FAILURES) => seconds > REACTION_SECONDS,
            () => state == "False" && !mentions(reason, &ACTIVITIES) && seconds > UNREADY_SECONDS,
        };
        is_bad.then(|| {
            Finding::stuck(Reason::Condition, object, format!("reports {kind}={state}{}", detail(condition)))
                .only_if(is_lasting)
        })
    };
    // Among equally bad conditions, the longest says most.
    let worst = conditions(status)
        .filter_map(judge)
        .max_by_key(|found| (found.outlook, found.chain.first().map(|link| link.message.len())))?;
    Some(worst.advise("remove the cause that the condition names, or check the log of its controller"))
}

/// Formats the reason and message of a condition or status, like ` (NotFound): no such service`.
pub fn detail(value: &Value) -> String {
    let field = |name: &str| Some(trimmed(string(&value[name]))).filter(|text| !text.is_empty());
    let reason = field("reason").map(|reason| format!(" ({reason})"));
    reason.into_iter().chain(field("message").map(|message| format!(": {message}"))).collect()
}

/// Diagnoses the owned objects. A healthy owner may keep failed Jobs and pods as history, so only its workloads count.
fn worst_child(snapshot: &Snapshot, owner: &Object, outlook: Outlook, depth: usize) -> Option<Finding> {
    let is_healthy = outlook == Outlook::Complete;
    let owned = |kind| snapshot.owned(kind, owner.meta(), "").unwrap_or_default();
    // Operators hold their workloads with partitions and `OnDelete` to update them safely.
    let worst = |findings: Vec<Finding>| {
        let blocked = findings
            .into_iter()
            .filter(|found| found.outlook != Outlook::Complete && found.outlook != Outlook::NeedsPerson);
        blocked.max_by_key(|found| found.outlook)
    };
    let of_kind = |kind| owned(kind).into_iter().map(|child| dispatch::built_in(snapshot, child).1);
    let kinds = explainable_kinds()
        .filter(|kind| kind.info().is_namespaced() && !matches!(kind, Kind::Pod | Kind::PodDisruptionBudget));
    let mut findings: Vec<Finding> =
        kinds.filter(|kind| !is_healthy || kind.info().group == "apps").flat_map(of_kind).collect();
    if is_healthy {
        return worst(findings);
    }
    // An operator's kinds share a domain, as `cert-manager.io` and `acme.cert-manager.io` do.
    let domain = |kind: Kind| kind.info().group.rsplit('.').take(2).collect::<Vec<_>>();
    let related = snapshot.custom_kinds().iter().map(|served| served.kind).filter(|kind| {
        domain(*kind) == domain(owner.kind()) && (kind.info().is_namespaced() || owner.meta().namespace.is_empty())
    });
    // A child whose state is merely unknown has no reason, and must not hide its owner's problem.
    let unhealthy = related.flat_map(owned).filter(|child| own_state(snapshot, child).reason != Reason::Unspecified);
    findings.extend(unhealthy.take(MAX_CUSTOM_CHILDREN).map(|child| diagnose_at_depth(snapshot, child, depth + 1)));
    // No selector is known, so the pods of the namespace are listed only once everything else has been ruled out.
    let is_last_resort = snapshot.unanswered().is_empty();
    worst(findings).or_else(|| is_last_resort.then(|| worst(of_kind(Kind::Pod).collect())).flatten())
}

//! Judges an object by its own status: its conditions, its phase and its observed generation.

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::Object;

use super::{output, reference};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy};
use crate::snapshot::Snapshot;
use crate::text::{detail, items, mentions, string, trimmed};

/// Words that mean failure in a reason or a phase. If a condition's type has such a word, the status `True` means
/// failure.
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
/// If a condition's type ends with one of these words, only the status `True` means success. The first four words are
/// the condition types that summarize the whole object.
const SUCCESSES: [&str; 18] = [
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
    "QuotaReserved",
    "Drained",
    "ScalingActive",
    "AbleToScale",
];
/// Words that mean work in progress in a reason or a phase.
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
/// How long an object may be unready if its status does not say whether it is failing or progressing.
const UNREADY_SECONDS: i64 = 600;

pub fn own_state(snapshot: &Snapshot, object: &Object) -> Finding {
    let json = object.to_json();
    let status = &json["status"];
    let problems = || unobserved(snapshot, object, status).into_iter().chain(bad_condition(snapshot, object, status));
    if let Some(finding) = paused(object).or_else(|| problems().reduce(|first, next| first.also([next]))) {
        return finding;
    }
    let phase = [&status["health"]["status"], &status["phase"], &status["state"]]
        .into_iter()
        .find_map(Value::as_str)
        .unwrap_or_default();
    let in_phase = format!("is {phase}{}", detail(status));
    let summary = all(status).find(|condition| is_true_summary(condition));
    match summary {
        _ if mentions(phase, &FAILURES) => {
            Finding::stuck(Reason::Phase, object, in_phase).advise("check the log of its controller")
        }
        Some(condition) => Finding::complete(object, format!("reports {}=True", string(&condition["type"]))),
        None if mentions(phase, &ACTIVITIES) => Finding::progressing(Reason::Phase, object, in_phase),
        // `Running` means success for a server, but not for a task. An object with `startedAt` counts as a task.
        None if phase == "Running" && !status["startedAt"].is_null() => {
            Finding::progressing(Reason::Unspecified, object, in_phase)
        }
        None if is_goal(phase) => Finding::complete(object, in_phase),
        // An unknown phase is neither a problem nor a success, so `squall why --wait` should keep waiting.
        None if !phase.is_empty() => Finding::progressing(Reason::Unspecified, object, in_phase),
        None if status.as_object().is_some_and(|fields| !fields.is_empty()) => {
            let flag = ["ready", "readyToUse"].into_iter().find(|flag| status[flag] == false);
            reported_problem(snapshot, object)
                .or_else(|| Some(Finding::progressing(Reason::Phase, object, format!("reports {}: false", flag?))))
                .unwrap_or_else(|| Finding::complete(object, "reports no problem in its status"))
        }
        None if snapshot.custom_kinds().iter().any(|served| served.kind == object.kind() && served.has_status) => {
            // Some kinds declare a status that no controller ever writes. So an old object without a status counts as
            // neither blocked nor complete.
            let is_new = seconds_since_change(snapshot, object) < REACTION_SECONDS;
            Finding::progressing(
                if is_new { Reason::Controller } else { Reason::Unspecified },
                object,
                "has no status from its controller",
            )
            .advise("check that its controller runs, and is configured and allowed to write the status")
        }
        // Many kinds are only configuration.
        None => Finding::complete(object, "has no status, so its state is unknown"),
    }
}

/// Returns the error in an object's status, and diagnoses the objects that the error names. Works for any kind.
pub fn reported_problem(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let status = &object.to_json()["status"];
    let own = bad_condition(snapshot, object, status).or_else(|| {
        let is_deleted = object.meta().deletion_timestamp.is_some();
        let errors = (status.as_object().into_iter().flatten())
            .filter(|(name, _)| *name == "error" || name.ends_with("Error"))
            .map(|(_, error)| if error.is_string() { detail(&json!({"message": error})) } else { detail(error) })
            .find(|it| !it.is_empty());
        let mut others = all(status).filter(|_| is_deleted).chain([status]).map(detail);
        let error = errors.or_else(|| others.find(|text| mentions(text, &output::TROUBLE)))?;
        Some(
            Finding::stuck(Reason::Condition, object, format!("reports a problem{error}"))
                .advise("remove the cause that its status names"),
        )
    })?;
    let cause = reference::in_text(snapshot, &object.meta().namespace, &own.chain.first()?.message);
    Some(own.because(cause).external())
}

/// Recognizes an object that is paused or suspended by its spec or by an annotation.
pub fn paused(object: &Object) -> Option<Finding> {
    let json = object.kind().is_custom().then(|| object.to_json())?;
    if let Some(field) = ["suspend", "paused"].into_iter().find(|field| json["spec"][field] == true) {
        let resume = Remedy::new("resume it", [Action::merge(object, json!({"spec": {field: false}}))])
            .but("all changes since the pause take effect");
        return Some(Finding::held(Reason::Paused, object, format!("is paused by spec.{field}")).remedies([resume]));
    }
    let (key, _) = object.meta().annotations.iter().find(|(key, value)| {
        ["/paused", "/pause-reconciliation", "/skip-reconcile"].iter().any(|it| key.ends_with(it)) && *value != "false"
    })?;
    Some(
        Finding::held(Reason::Paused, object, format!("is paused by its annotation {key}"))
            .advise("remove the annotation"),
    )
}

/// Returns whether a phase has one of the `GOALS` as a whole word. `Inactive` and `Not Ready` do not match.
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
    // Some controllers update `status.observedGeneration` only after a success. They update the `observedGeneration` of
    // each condition immediately. So take the highest value.
    let newest = all(status).chain([status]).filter_map(observed_in).max();
    // A success such as `Ready=True` may describe an earlier generation. So if a condition reports success, take the
    // lower `observedGeneration` of that condition and of the status.
    let succeeded = all(status).find(|it| is_true_summary(it)).into_iter().flat_map(|it| [it, status]);
    let observed = succeeded
        .filter_map(observed_in)
        .filter(|it| *it != 0)
        .min()
        .or(newest)
        .filter(|observed| *observed < generation)?;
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
pub fn all(status: &Value) -> impl Iterator<Item = &Value> {
    let nested = ["parents", "ancestors", "listeners"].into_iter().flat_map(|field| items(&status[field]));
    [status].into_iter().chain(nested).flat_map(|part| items(&part["conditions"]))
}

fn is_true_summary(condition: &Value) -> bool {
    condition["status"] == "True" && SUCCESSES[..4].contains(&string(&condition["type"]))
}

fn bad_condition(snapshot: &Snapshot, object: &Object, status: &Value) -> Option<Finding> {
    let is_ready = all(status).any(is_true_summary);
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
    // Among equally bad conditions, prefer the one with the longest text.
    let worst = all(status)
        .filter_map(judge)
        .max_by_key(|found| (found.outlook, found.chain.first().map(|link| link.message.len())))?;
    let said = worst.chain.first()?.message.split_once(": ").map(|(_, text)| text.to_owned()).unwrap_or_default();
    let others = all(status).filter(|it| !said.contains(trimmed(string(&it["message"])))).filter_map(judge);
    Some(worst.also(others).advise("remove the cause that the condition names, or check the log of its controller"))
}

//! Shared code for the rules about containers. It finds the checks in which requests failed, and computes how long each
//! container has to keep serving. It also builds the changes that delay a container's exit.
//!
//! The *request path* is the containers that a request passes through: the proxies, the app, and the app's back ends in
//! the same pod, such as a database proxy.

use std::time::Duration;

use serde_json::json;
use squall_manifest_files::change::Change;
use squall_manifest_model::{ContainerRole, Member, Position, PreStop, Shutdown};
use squall_referee::evidence::CauseKind;

use super::case::{Case, POD};
use crate::check::Check;
use crate::finding::{Finding, Symptom};

/// Since this minor version of Kubernetes, the `sleep` action is on by default.
pub const SLEEP_ACTION_SINCE: u32 = 30;
/// Since this minor version of Kubernetes, native sidecars are on by default.
pub const NATIVE_SIDECARS_SINCE: u32 = 29;
/// The checks in which healthy pods are deleted.
const STOP_CHECKS: [Check; 7] =
    [Check::Rollout, Check::Drain, Check::Failover, Check::Scale, Check::Undo, Check::Errors, Check::NodeDies];
/// A container should outlive the previous container on the request path by this time. Requests in flight can then
/// finish.
const MARGIN: Duration = Duration::from_secs(1);
/// A `preStop` hook of up to this length leaves the app enough of the default grace period to shut down.
const MAX_HOOK_IN_DEFAULT_GRACE: Duration = Duration::from_secs(10);

/// A measured effect of a problem, such as failed requests, and the checks that showed it.
pub struct Evidence {
    pub symptom: Symptom,
    pub checks: Vec<Check>,
}

/// How long a container on the request path must keep serving. Both times count from the pod's deletion.
pub struct Deadline<'a> {
    pub member: &'a Member,
    /// When the last request may arrive.
    pub last_request: Duration,
    /// The serving time that a fix proposes. It includes a margin.
    pub proposed: Duration,
}

/// Returns the deadline of each container on the request path.
///
/// The fix gives a longer `preStop` hook to a container that stops too soon. The containers behind it must outlive that
/// hook, so their proposed times are longer too.
pub fn deadlines<'a>(case: &Case<'a>) -> Vec<Deadline<'a>> {
    let needed = case.workload.needed_hook();
    let mut next = [needed; 2];
    let deadline = |member: &'a Member| {
        let [last_request, proposed] = next;
        // Back ends do not forward requests to each other. They share one deadline, which depends on how long the app
        // serves.
        if member.role != ContainerRole::Backend {
            let serves_for = member.serves_for();
            let fixed = if serves_for < last_request { proposed } else { serves_for };
            next = [last_request.max(serves_for), fixed.saturating_add(MARGIN)];
        }
        Deadline { member, last_request, proposed }
    };
    case.workload.chain.path.iter().map(deadline).collect()
}

impl Deadline<'_> {
    /// Whether the container is known or assumed to stop accepting requests too soon.
    pub fn is_missed(&self) -> bool {
        let keeps_serving = matches!(self.member.behavior(), Some(Shutdown::Drain | Shutdown::Ignore));
        let is_opaque = matches!(self.member.hook, PreStop::Opaque { .. });
        !keeps_serving && !is_opaque && self.member.serves_for() < self.last_request
    }

    /// Returns how long a hook must sleep so that the container serves for the proposed time.
    pub fn hook(&self) -> Duration {
        self.proposed.saturating_sub(self.member.delay())
    }
}

/// Returns the first of `symptoms` that showed while pods were deleted.
pub fn stop_evidence(case: &Case<'_>, symptoms: &[Symptom]) -> Option<Evidence> {
    // If the workload cannot run a second pod, skip the drain and the node failure. No other pod can take over, so no
    // fix can help.
    let counts = |check: &Check| case.is_server() || !matches!(check, Check::Drain | Check::NodeDies);
    let checks: Vec<Check> = STOP_CHECKS.into_iter().filter(counts).collect();
    evidence(case, symptoms, &checks)
}

/// Returns the first of `symptoms` that showed in one of `checks`.
pub fn evidence(case: &Case<'_>, symptoms: &[Symptom], checks: &[Check]) -> Option<Evidence> {
    let mut symptoms = symptoms.iter().copied().filter(|_| case.overlaps_during_rollout());
    symptoms.find_map(|symptom| Some(Evidence { symptom, checks: case.checks_showing(symptom, checks)? }))
}

/// Whether the container `member` made a request fail in the way that `kind` names, such as by exiting early.
pub fn is_blamed(case: &Case<'_>, member: &Member, kind: CauseKind) -> bool {
    let trials = case.behavior.observations.keys().flat_map(|check| case.behavior.trials(*check));
    let mut causes = trials.flat_map(|trial| trial.all_causes());
    causes.any(|cause| cause.breaker == kind && cause.container.as_ref() == Some(&member.name))
}

/// Returns the JSON pointer of a field of a container.
pub fn pointer(member: &Member, field: &str) -> String {
    match member.position {
        Position::Ordinary(index) => format!("{POD}/containers/{index}{field}"),
        Position::Sidecar(index) => format!("{POD}/initContainers/{index}{field}"),
    }
}

/// Describes the guess that `member` is on the request path, and how the user can correct the guess. Returns `None` if
/// the container's role is known.
pub fn path_basis(case: &Case<'_>, member: &Member) -> Option<String> {
    let is_stated = case.workload.facts.containers.get(&member.name).is_some_and(|facts| facts.role.is_some());
    (!member.is_main && !is_stated)
        .then(|| format!("requests need container {}{}", member.name, otherwise(case, member, "role: bystander")))
}

/// Returns a clause that tells the user how to state `fact` for the container `member` in `squall.yaml`.
pub fn otherwise(case: &Case<'_>, member: &Member, fact: &str) -> String {
    let (app, container) = (&case.workload.object.name, &member.name);
    format!("; otherwise set `apps: {{{app}: {{containers: {{{container}: {{{fact}}}}}}}}}` in squall.yaml")
}

/// Joins the assumptions of a finding into the text that reports show after `basis:`.
pub fn assumes(clauses: &[String]) -> String {
    format!("assumes that {}", clauses.join(". It also assumes that "))
}

/// Returns a duration in whole seconds, rounded up.
pub fn seconds(time: Duration) -> u32 {
    let seconds = time.as_secs().saturating_add((time.subsec_nanos() > 0).into());
    u32::try_from(seconds).unwrap_or(u32::MAX).min(i32::MAX.unsigned_abs() / 2)
}

/// Returns the change that makes a container's `preStop` hook sleep for `time`; `None` if no change is safe.
pub fn hook_change(case: &Case<'_>, member: &Member, time: Duration) -> Option<Change> {
    let hook = pointer(member, "/lifecycle/preStop");
    let seconds = seconds(time);
    match &member.hook {
        PreStop::None if case.has_kubernetes(SLEEP_ACTION_SINCE) => {
            Some(case.set(&hook, json!({"sleep": {"seconds": seconds}})))
        }
        PreStop::None if member.has_shell == Some(true) => {
            Some(case.set(&hook, json!({"exec": {"command": ["sleep", seconds.to_string()]}})))
        }
        PreStop::Sleep { argument: None, .. } => Some(case.set(&format!("{hook}/sleep/seconds"), seconds)),
        PreStop::Sleep { argument: Some((index, number)), .. } => {
            let pointer = format!("{hook}/exec/command");
            let mut command = case.declared_field(&pointer)?.clone();
            let word = command.get_mut(*index)?;
            let (before, after) = word.as_str()?.rsplit_once(number.as_str())?;
            *word = format!("{before}{seconds}{after}").into();
            Some(case.set(&pointer, command))
        }
        PreStop::None | PreStop::Brief { .. } | PreStop::Opaque { .. } => None,
    }
}

/// Returns the change that extends the grace period for longer hooks. The hooks grow by `added`, and `longest` is the
/// new duration of the longest hook. Hooks count against the grace period, so a longer hook would leave the containers
/// less time to shut down.
pub fn grace_change(case: &Case<'_>, added: Duration, longest: Duration) -> Option<Change> {
    let pointer = format!("{POD}/terminationGracePeriodSeconds");
    let grace = case.workload.grace_seconds();
    let is_needed = case.declares(&pointer) || longest > MAX_HOOK_IN_DEFAULT_GRACE;
    let extended = grace.saturating_add(seconds(added).into()).max(i64::from(seconds(longest)) + 1);
    (is_needed && extended > grace).then(|| case.set(&pointer, extended))
}

/// Records that `finding` holds only if the container `member` is on the request path.
pub fn resting_on_path(case: &Case<'_>, member: &Member, finding: Finding) -> Finding {
    match case.workload.profile.container(&member.name).filter(|_| !member.is_main) {
        Some(profile) => finding.resting_on(&profile.role, format!("requests need container {}", member.name)),
        None => finding,
    }
}

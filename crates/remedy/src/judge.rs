//! Decides what a trial (the simulation of a fix) proves about the real cluster.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use squall_api::{Kind, Object};
use squall_why::{Effect, Reason, Target};

use crate::candidate::{Candidate, Finding};
use crate::copy::ClusterCopy;
use crate::operation::Operation;
use crate::trial::{Cost, Outcome, Progress};

/// The maximum number of steps in a combined fix. Each step removes one blocker.
const MAX_STEPS: usize = 3;

/// What is known about a fix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(tag = "status", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Verdict {
    /// The commands unblocked a simulated copy that was stuck for the same reason as the real cluster, and nothing in
    /// the objects then makes a request to the workload fail.
    Verified {
        /// Whether the rollout completed. False means that a DaemonSet was updated only on the nodes that are ready.
        complete: bool,
        /// What happened to the pods in the simulation.
        cost: Cost,
        /// What the simulation took for granted, such as that a new image starts.
        assumptions: Vec<String>,
    },
    /// The fix was not tried, or the simulation cannot tell whether it works.
    Unverified {
        /// Why the fix is not verified.
        reason: String,
    },
    /// The copy stayed stuck or the fix did harm, so the fix is not recommended.
    Failed {
        /// What still blocked the rollout, or the harm.
        reason: String,
    },
}

/// Returns how the baseline (the trial without a fix) differs from the real cluster. Returns `None` if both are stuck
/// for the same reason.
pub fn mismatch(operation: Operation, real: &Finding, baseline: &Outcome) -> Option<String> {
    // In a rollout, a started pod proves that the copy is not stuck. In a Helm release or a drain, however, one
    // workload may start pods while another is stuck.
    let is_rollout = operation == Operation::Rollout;
    if baseline.progress == Progress::Complete || (is_rollout && baseline.started_pods > 0) {
        return Some(
            "the simulated copy proceeds without a fix, so the cause is temporary or is not simulated".to_owned(),
        );
    }
    let cause = &baseline.finding.cause;
    let has_same_root = !is_rollout && real.root == baseline.finding.root;
    (!has_same_root && !real.has_same_cause(&baseline.finding)).then(|| match real.reason == baseline.finding.reason {
        true => "the simulated copy is stuck in the same way, but on other objects, so the fix does not apply to it"
            .to_owned(),
        false => format!("the simulated copy is stuck for another reason: {cause}"),
    })
}

/// Judges the trial of a proposed fix. Call this only if [`mismatch`] has returned `None` for the baseline.
pub fn verdict(copy: &ClusterCopy, candidate: &Candidate, baseline: &Outcome, outcome: &Outcome) -> Verdict {
    let unverified = |reason| Verdict::Unverified { reason };
    if let Some(missing) = candidate.targets.iter().find(|key| !copy.has_original(key)) {
        return unverified(format!("{missing} could not be copied"));
    }
    if let Some(error) = &outcome.command_error {
        return Verdict::Failed { reason: format!("a command failed: {error}") };
    }
    let next = &outcome.finding;
    let has_new_blocker = next.reason != Reason::Unspecified && next.reason != baseline.finding.reason;
    // Like kubectl, treat a StatefulSet's rollout as complete once it has reached the partition.
    let progress = if has_new_blocker && copy.operation == Operation::Rollout && next.reason == Reason::Partition {
        Progress::Complete
    } else {
        outcome.progress
    };
    if progress > baseline.progress {
        if let Some(verdict) = harm(copy, candidate, outcome.cost) {
            return verdict;
        }
        if candidate.writes_configuration || candidate.replaces_configuration {
            return unverified("only the app can tell whether this configuration is right".to_owned());
        }
        let doubt = outcome.objects.iter().filter_map(decode).find_map(|object| copy.doubt_about(&object));
        let complete = progress == Progress::Complete;
        let verified = || Verdict::Verified { complete, cost: outcome.cost, assumptions: outcome.assumptions.clone() };
        return doubt.map_or_else(verified, unverified);
    }
    if let Some(pod) = &outcome.fails_like {
        return unverified(format!(
            "the new pods may fail as pod/{pod} does, and the simulation does not run containers"
        ));
    }
    if copy.operation == Operation::Drain && matches!(next.reason, Reason::Deadlock | Reason::Cordoned) {
        return Verdict::Failed { reason: format!("a new pod has no node, because {}; add a node first", next.cause) };
    }
    // A fix may remove its blocker and uncover a second one. If no trial can verify a fix for the second blocker, the
    // first fix counts as unverified, not as failed.
    let is_first_step =
        has_new_blocker && (!next.is_reproducible || next.repairs().all(|repair| repair.writes_configuration));
    let is_one_of_several = copy.operation != Operation::Rollout && copy.other_roots.contains(&next.root);
    if (is_first_step || is_one_of_several) && outcome.cost.ready_after >= outcome.cost.ready_before {
        return unverified(format!("it removes this blocker, but then {}", next.cause));
    }
    Verdict::Failed { reason: next.cause.clone() }
}

/// Judges a fix that has ended the stall by its effect on requests. Returns `None` if it stays verified.
pub fn objection(operation: Operation, effect: Effect) -> Option<Verdict> {
    match effect {
        Effect::Served => None,
        // A drain is not meant to repair the workloads that it moves.
        Effect::StillFailing(_) if operation == Operation::Drain => None,
        Effect::StillFailing(cause) | Effect::Unknown(cause) => {
            Some(Verdict::Unverified { reason: format!("{}, but {cause}", operation.success()) })
        }
        Effect::Worse(harm) => Some(Verdict::Failed { reason: format!("{}, but {harm}", operation.success()) }),
    }
}

/// Returns the verdict on a fix that ends the stall, but damages something else.
fn harm(copy: &ClusterCopy, candidate: &Candidate, cost: Cost) -> Option<Verdict> {
    // A deleted volume is not damage if the user is waiting for the deletion of that volume or its claim.
    let is_requested =
        copy.operation == Operation::Deletion && cost.deleted_volumes == 1 && copy.subjects.iter().any(is_storage);
    if cost.deleted_volumes > 0 && !is_requested {
        let reason = "it deletes a volume, whose data is lost".to_owned();
        let is_intended = candidate.targets.iter().any(is_storage);
        return Some(if is_intended { Verdict::Unverified { reason } } else { Verdict::Failed { reason } });
    }
    let is_side_effect =
        copy.operation != Operation::Drain && candidate.targets.iter().all(|key| copy.subjects.contains(key));
    let reason = "it evicts pods of other workloads, which may find no other node".to_owned();
    (cost.disrupts_other_pods && is_side_effect).then_some(Verdict::Unverified { reason })
}

fn is_storage(key: &Target) -> bool {
    key.kind.info().singular.starts_with("persistentvolume")
}

fn decode(json: &Value) -> Option<Object> {
    let kind = Kind::of_manifest(json.get("apiVersion")?.as_str()?, json.get("kind")?.as_str()?)?;
    Object::from_json(kind, json.clone()).ok()
}

/// Extends a proposed fix whose trial has uncovered another blocker. Each result is `candidate`, followed by one fix
/// for that blocker. Rollbacks are not added.
pub fn combinations(copy: &ClusterCopy, candidate: &Candidate, outcome: &Outcome) -> Vec<Candidate> {
    if candidate.steps.len() >= MAX_STEPS || !outcome.finding.is_reproducible {
        return Vec::new();
    }
    // A fix may name only copied objects. The simulation's new objects would get different names in the real cluster.
    let is_usable = |next: &&Candidate| {
        // Reject a step that defeats what the user is waiting for. In a Helm release, creating an object by hand makes
        // Helm fail. In a drain, uncordoning the node cancels the drain.
        let defeats_goal = match copy.operation {
            Operation::Release => next.commands.iter().any(|command| command.input.is_some()),
            Operation::Drain => next.targets.iter().any(|key| key.kind == Kind::Node),
            Operation::Rollout | Operation::Deletion => false,
        };
        !defeats_goal
            && !candidate.includes(next)
            && !next.writes_configuration
            && next.targets.iter().all(|key| copy.has_original(key))
    };
    outcome.finding.repairs().filter(is_usable).map(|next| candidate.followed_by(next)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::candidate::Command;

    fn candidate(word: &str) -> Candidate {
        let commands =
            vec![Command { form: crate::candidate::Form::Kubectl, input: None, arguments: vec![word.to_owned()] }];
        Candidate { steps: vec![word.to_owned()], commands, ..Candidate::default() }
    }

    fn stuck(reason: Reason, repairs: &[&str]) -> Outcome {
        let candidates = repairs.iter().copied().map(candidate).collect();
        let finding = Finding { reason, candidates, is_reproducible: true, ..Finding::default() };
        Outcome { finding, ..Outcome::default() }
    }

    #[test]
    fn baseline_must_be_stuck_for_the_same_reason() {
        let real = stuck(Reason::Scheduling, &["uncordon", "shrink"]);
        assert_eq!(mismatch(Operation::Rollout, &real.finding, &stuck(Reason::Scheduling, &["shrink"])), None);
        for baseline in [
            stuck(Reason::Scheduling, &["tolerate"]),
            stuck(Reason::Volumes, &["shrink"]),
            Outcome { progress: Progress::Complete, ..real.clone() },
            Outcome { started_pods: 1, ..real.clone() },
        ] {
            assert!(mismatch(Operation::Rollout, &real.finding, &baseline).is_some(), "{baseline:?}");
        }
    }

    #[test]
    fn fix_is_verified_only_if_it_gets_further_than_the_baseline() {
        let blocked = stuck(Reason::Scheduling, &["shrink"]);
        let partial = Outcome { progress: Progress::CompleteOnReadyNodes, ..blocked.clone() };
        let outage = Cost { ready_before: 3, ..Cost::default() };
        let complete = |cost| Outcome { progress: Progress::Complete, cost, ..Outcome::default() };
        for (baseline, outcome, expected) in [
            (&blocked, complete(Cost { deleted_volumes: 1, ..outage }), "failed"),
            (&blocked, complete(Cost { disrupts_other_pods: true, ..outage }), "unverified"),
            (&blocked, Outcome { progress: Progress::Complete, ..Outcome::default() }, "verified"),
            (&blocked, stuck(Reason::Partition, &["lower"]), "verified"),
            (&blocked, partial.clone(), "verified"),
            (&partial, partial.clone(), "failed"),
            (&blocked, blocked.clone(), "failed"),
            (&blocked, Outcome { command_error: Some("invalid".to_owned()), ..Outcome::default() }, "failed"),
            (&blocked, Outcome { fails_like: Some("web-1".to_owned()), ..blocked.clone() }, "unverified"),
            (&blocked, stuck(Reason::Config, &[]), "unverified"),
            (&blocked, Outcome { cost: outage, ..stuck(Reason::Config, &[]) }, "failed"),
        ] {
            let verdict = serde_json::json!(verdict(&ClusterCopy::default(), &candidate("shrink"), baseline, &outcome));
            assert_eq!(verdict["status"], expected, "{outcome:?}");
        }
    }

    #[test]
    fn fix_stays_verified_only_if_requests_succeed() {
        for (operation, effect, expected) in [
            (Operation::Rollout, Effect::Served, None),
            (Operation::Rollout, Effect::StillFailing(String::new()), Some("unverified")),
            (Operation::Drain, Effect::StillFailing(String::new()), None),
            (Operation::Drain, Effect::Unknown(String::new()), Some("unverified")),
            (Operation::Release, Effect::Worse(String::new()), Some("failed")),
        ] {
            let verdict = serde_json::json!(objection(operation, effect.clone()));
            assert_eq!(verdict["status"].as_str(), expected, "{operation:?} {effect:?}");
        }
    }

    #[test]
    fn combinations_repeat_no_command_and_name_only_real_objects() {
        let mut outcome = stuck(Reason::Scheduling, &["resume", "shrink", "delete"]);
        outcome.finding.candidates[2].targets.push(Target::new(Kind::Pod, "shop", "simulated"));
        let combined = combinations(&ClusterCopy::default(), &candidate("resume"), &outcome);
        assert_eq!(combined, [candidate("resume").followed_by(&candidate("shrink"))]);
    }
}

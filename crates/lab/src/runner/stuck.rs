//! Judges the rollouts that are left when the arms have ended. A rollout gets the time to finish first, because a pod that
//! is starting or recovering may have a warning too.

use squall_checkers::StateReader;
use squall_referee::evidence::ArmRecord;
use squall_referee::history::{Subject, World};
use squall_referee::verdict::{Reason, Unfinished, unfinished_rollouts};

use crate::scenario::{Arm, Scenario};

/// Waits until the rollouts that must finish have done so, for at most the scenario's `settle`.
pub async fn wait_for_rollouts(reader: &StateReader, scenario: &Scenario, records: &[ArmRecord]) {
    if scenario.arms.iter().all(|arm| arm.rollouts_may_be_stuck) || has_failed(records) {
        return;
    }
    let changes = reader.subscribe(|update| !matches!(update.object, Subject::Event(_)));
    let is_pending =
        |world: &World| unfinished_rollouts(world).iter().any(|rollout| must_finish(&scenario.arms, rollout));
    let all_finished = async {
        while reader.with_state(is_pending) {
            changes.changed().await;
        }
    };
    drop(tokio::time::timeout(scenario.settle, all_finished).await);
}

/// Returns a reason for each stuck rollout that the scenario does not expect.
pub fn reasons(scenario: &Scenario, records: &[ArmRecord], unfinished: &[Unfinished]) -> Vec<Reason> {
    if has_failed(records) {
        return Vec::new();
    }
    let stuck = unfinished.iter().filter(|rollout| rollout.obstacle.is_some());
    stuck.filter(|rollout| must_finish(&scenario.arms, rollout)).map(Reason::from).collect()
}

/// Returns whether a step or an expectation has failed, which decides the verdict and explains what is left.
fn has_failed(records: &[ArmRecord]) -> bool {
    records.iter().any(|arm| arm.stopped.is_some() || arm.expected.iter().any(|expected| expected.instead.is_some()))
}

/// Returns whether no arm expects the rollout to be stuck. Any arm may have created a namespace that is no arm's own.
fn must_finish(arms: &[Arm], rollout: &Unfinished) -> bool {
    let is_owner = |arm: &Arm| arm.namespace() == rollout.namespace;
    let has_owner = arms.iter().any(is_owner);
    !arms.iter().any(|arm| arm.rollouts_may_be_stuck && (is_owner(arm) || !has_owner))
}

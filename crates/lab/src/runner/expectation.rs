//! Checks an expectation after an arm's steps have run, and explains why it was not met.

use squall_platform::time::Instant;
use squall_referee::evidence::{DecidedBy, ExpectationResult};

use super::arm_state::{ArmState, MAX_RECORDING_LAG, Unmet, UserActivity};
use super::diagnosis::diagnose;
use crate::scenario::{Condition, Expectation, Prospect};

/// Waits until an expectation holds, and checks that it stays true.
pub async fn check(
    state: &ArmState,
    Expectation { condition, within, stays }: &Expectation,
    user_activity: UserActivity,
) -> ExpectationResult {
    let describe = |Unmet { actual, prospect }| match prospect {
        Prospect::Open => (format!("did not hold within {within:?}: {actual}"), DecidedBy::Time(*within)),
        Prospect::NeedsChange => {
            (format!("no remaining step can make this true: {actual}"), DecidedBy::Time(MAX_RECORDING_LAG))
        }
        Prospect::Impossible => (format!("can no longer hold: {actual}"), failure_basis(condition)),
    };
    let start = Instant::now();
    let held = loop {
        let reached = tokio::select! {
            biased;
            reached = state.wait_until(condition, within.saturating_sub(start.elapsed()), user_activity) => reached.map_err(describe),
            failure = state.wait_for_program_failure() => Err((failure, DecidedBy::History)),
        };
        if reached.is_err() {
            break reached;
        }
        let stayed = state.check_stays_true(condition, *stays).await.map_err(|text| (text, DecidedBy::Time(*stays)));
        // Workloads that move again had not settled yet, as when a healed node reports its dead containers.
        if stayed.is_ok() || !condition.is_settled() || start.elapsed() >= *within {
            break stayed;
        }
    };
    let text = condition.to_string();
    match held {
        Ok(()) => ExpectationResult { text, ..ExpectationResult::default() },
        Err((instead, decided_by)) => {
            ExpectationResult { text, instead: Some(instead), why: diagnose(state, condition).await, decided_by }
        }
    }
}

/// Returns the evidence that shows that `condition` can no longer hold: the failed requests, or the recorded history of
/// the store.
fn failure_basis(condition: &Condition) -> DecidedBy {
    if condition.counts_failed_requests() { DecidedBy::FailedRequests } else { DecidedBy::History }
}

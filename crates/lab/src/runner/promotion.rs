//! Ends the pauses of an Argo Rollout while a step waits for it, as a user would.

use std::convert::Infallible;

use serde_json::json;
use squall_client::ResourceRef;
use squall_referee::history::{ArgoRollout, Subject};

use super::arm_state::ArmState;
use super::options::FAST_TIMING_DIVISOR;
use crate::argo::PROMOTE_AFTER;
use crate::scenario::Condition;

/// Identifies one pause of a Rollout.
#[derive(PartialEq, Eq)]
struct Pause {
    namespace: String,
    name: String,
    reason: String,
    hash: String,
    step_index: Option<i64>,
}

/// Promotes each pause that has lasted for [`PROMOTE_AFTER`], if the condition asks for that.
pub async fn promote_pauses(state: &ArmState, condition: &Condition) -> Infallible {
    let (only, kind) = match (condition, ArgoRollout::kind()) {
        (Condition::ArgoRollout(condition), Some(kind)) if condition.promote => (Some(condition), kind),
        (Condition::AllSettled { promote: true }, Some(kind)) => (None, kind),
        _ => return std::future::pending().await,
    };
    let reader = &state.runner.state_reader;
    let changes = reader.subscribe(|update| matches!(update.object, Subject::ArgoRollout(_)));
    let current = || {
        reader.with_state(|world| {
            let rollout = match only {
                Some(condition) => condition.find(world, &state.namespace)?,
                None => world.argo_rollouts().find(|rollout| rollout.pause_reason.is_some())?,
            };
            Some(Pause {
                namespace: rollout.metadata.namespace.clone(),
                name: rollout.metadata.name.clone(),
                reason: rollout.pause_reason.clone()?,
                hash: rollout.current_hash.clone(),
                step_index: rollout.step_index,
            })
        })
    };
    loop {
        let pause = current();
        let changed = async {
            while current() == pause {
                changes.changed().await;
            }
        };
        let Some(Pause { namespace, name, .. }) = &pause else {
            changed.await;
            continue;
        };
        if tokio::time::timeout(state.runner.scaled(PROMOTE_AFTER / FAST_TIMING_DIVISOR), changed).await.is_err() {
            let status = ResourceRef::object(kind, namespace, name).subresource("status");
            let patch = json!({"status": {"pauseConditions": null}});
            match state.runner.client.patch(&status, &patch, Default::default()).await {
                Ok(_) => state.note(format!("promoted: rollout {name}")),
                Err(error) => state.note(format!("failed to promote rollout {name}, will retry: {error}")),
            }
        }
    }
}

//! Explains why a condition does not hold, using the diagnosis of `squall why`.

use std::time::Duration;

use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::{Kind, Object};
use squall_client::ResourceRef;

use super::arm_state::ArmState;
use crate::scenario::Condition;

/// The timeout for a request to the control plane, which may be unavailable.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of pods to explain.
const MAX_PODS: usize = 3;

/// Returns an explanation for each object that a condition refers to: first the workload, then the unready pods.
pub async fn diagnose(state: &ArmState, condition: &Condition) -> Vec<String> {
    let mut objects = condition.referenced_objects();
    let unready = state.runner.state_reader.with_state(|world| {
        let pods = world.pods().filter(|pod| pod.metadata.namespace == state.namespace);
        let unready = pods.filter(|pod| is_pod_active(pod) && !is_pod_ready(pod));
        unready.map(|pod| (Kind::Pod, pod.metadata.name.clone())).take(MAX_PODS).collect::<Vec<_>>()
    });
    if condition.is_about_pods() {
        objects.extend(unready);
    }
    let mut explanations = Vec::new();
    for (kind, name) in objects {
        let named = format!("{}/{name}", kind.info().singular_group());
        match explain(state, kind, &name).await {
            Ok(explanation) => explanations.extend(explanation.map(|explanation| format!("{named} {explanation}"))),
            Err(error) => explanations.push(format!("{named} could not be explained: {error}")),
        }
    }
    explanations
}

/// Returns the explanation for an object, or `None` for a kind that `squall why` does not support.
async fn explain(state: &ArmState, kind: Kind, name: &str) -> Result<Option<String>, squall_client::Error> {
    let client = state.runner.client.with_deadline(REQUEST_TIMEOUT);
    let object = Object::from_any(&client.get(&ResourceRef::object(kind, &state.namespace, name), "").await?)?;
    Ok(squall_why::explain(&client, &object).await?.map(|diagnosis| diagnosis.to_string()))
}

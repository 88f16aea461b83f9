//! The condition on a `Rollout` of Argo Rollouts.

use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::apps::v1::ReplicaSet;
use squall_referee::history::{ArgoRollout, World};

use super::observation::{Observation, first_image, has_name, require};

/// A condition on an Argo Rollout.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ArgoRolloutCondition {
    /// The Rollout's name.
    pub name: String,
    /// The expected image of the newest version. By default, any image is accepted.
    pub image: Option<String>,
    /// The expected state.
    #[serde(default)]
    pub is: ArgoState,
    /// Whether an `await` step for this condition ends each pause after 1 s, or after 10 s with `k8s` timing.
    #[serde(default)]
    pub promote: bool,
}

/// The state of an Argo Rollout.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ArgoState {
    /// The newest version is stable and fully available, and all others are scaled to 0.
    #[default]
    Healthy,
    /// The update waits at a pause.
    Paused,
    /// The update is aborted, and the stable version is fully available.
    Aborted,
}

impl ArgoRolloutCondition {
    /// Returns the Rollout, if it exists.
    #[must_use]
    pub fn find<'a>(&self, world: &'a World, namespace: &str) -> Option<&'a ArgoRollout> {
        world.argo_rollouts().find(|rollout| has_name(&rollout.metadata, namespace, &self.name))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, observed: &Observation<'_>) -> Result<(), String> {
        let name = &self.name;
        let rollout =
            self.find(observed.world, observed.namespace).ok_or_else(|| format!("there is no Rollout {name}"))?;
        let unobserved = || format!("no controller has observed the newest spec of {name}");
        require(rollout.observed_generation >= rollout.metadata.generation, unobserved)?;

        let sets: Vec<&ReplicaSet> = observed.world.sets_of(&rollout.metadata.uid).collect();
        let version = |hash| sets.iter().find(|set| set.metadata.labels.get(ArgoRollout::HASH_LABEL) == Some(hash));
        let stable_pods = version(&rollout.stable_hash).map_or(0, |set| i64::from(set.status.available_replicas));
        let pods: i64 = sets.iter().map(|set| i64::from(set.status.replicas)).sum();
        let has_state = match self.is {
            ArgoState::Healthy => rollout.phase == "Healthy" && [pods, stable_pods] == [rollout.replicas; 2],
            ArgoState::Paused => rollout.pause_reason.is_some(),
            ArgoState::Aborted => rollout.is_aborted && stable_pods >= rollout.replicas,
        };
        require(has_state, || match rollout.message.as_str() {
            "" => format!("{name} is {} with {pods} of {} pods", rollout.phase, rollout.replicas),
            message => format!("{name} is {}: {message}", rollout.phase),
        })?;

        if let Some(deployment) = &rollout.deployment {
            let generation = observed.deployment(deployment)?.metadata.generation;
            require(rollout.workload_observed_generation >= generation, unobserved)?;
        }
        let actual = version(&rollout.current_hash).map_or("", |set| first_image(&set.spec.template.spec.containers));
        let expected = self.image.as_deref().unwrap_or(actual);
        require(actual == expected, || format!("{name} has the image {actual}, not {expected}"))
    }
}

impl Display for ArgoRolloutCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rollout {} is {}", self.name, format!("{:?}", self.is).to_lowercase())?;
        self.image.as_ref().map_or(Ok(()), |image| write!(f, " with {image}"))
    }
}

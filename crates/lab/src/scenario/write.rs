//! Writes a scenario in the YAML format that [`Scenario::read`] accepts.

use serde_json::{Value, json};
use squall_api::manifest::remove_nulls;
use squall_api::{duration, manifest};

use super::{Arm, Scenario};

impl Scenario {
    /// Returns the scenario as YAML.
    #[must_use]
    pub fn to_yaml(&self) -> String {
        let mut file = json!({
            "name": self.name,
            "title": self.title,
            "explain": self.explain,
            "cluster": self.cluster,
            "limit": duration::format(self.limit),
            "settle": duration::format(self.settle),
            "mutant": self.mutant,
            "faultsMayMiss": self.faults_may_miss.then_some(true),
            "images": self.images,
            "arms": self.arms.iter().map(arm).collect::<Vec<_>>(),
        });
        remove_nulls(&mut file);
        manifest::to_yaml(&file)
    }
}

fn arm(arm: &Arm) -> Value {
    json!({
        "name": arm.name,
        "namespace": arm.namespace,
        "steps": arm.steps,
        "expect": (!arm.expect.is_empty()).then_some(&arm.expect),
        "clientsMayFail": arm.clients_may_fail.then_some(true),
        "rolloutsMayBeStuck": arm.rollouts_may_be_stuck.then_some(true),
        "neverFewer": (!arm.never_fewer.is_empty()).then_some(&arm.never_fewer),
    })
}

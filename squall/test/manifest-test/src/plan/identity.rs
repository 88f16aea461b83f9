//! Encodes a plan, for the keys under which results are stored.

use super::scenario::Plan;

impl Plan {
    /// Returns an encoding of everything in the plan.
    pub(crate) fn identity(&self) -> Vec<u8> {
        let Self { scenario, check, setup, runs_images, rate, files, real_secrets, workloads, clients, namespace_arms } =
            self;
        let rest = serde_json::json!([
            check.name(),
            setup,
            runs_images,
            rate,
            files,
            real_secrets,
            workloads,
            clients,
            namespace_arms
        ]);
        [squall_lab::wire::encode(scenario), rest.to_string().into_bytes()].concat()
    }
}

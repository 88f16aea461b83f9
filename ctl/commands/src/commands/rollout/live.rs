//! A rollout on a terminal: a bar for each ReplicaSet that has pods, redrawn at each change.

use std::collections::BTreeMap;

use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::revision;
use squall_platform::time::Instant;

use crate::output::Live;

/// Maximum width of a bar.
const MAX_BAR_WIDTH: i32 = 30;

/// The live view of a rollout.
pub struct View {
    live: Live,
    start: Instant,
    deployment: Deployment,
    /// The Deployment's ReplicaSets, by revision.
    sets: BTreeMap<i64, ReplicaSet>,
    status_line: String,
}

impl View {
    /// Creates a view, without drawing it yet.
    pub fn new(deployment: &Deployment) -> Self {
        Self {
            live: Live::new(),
            start: Instant::now(),
            deployment: deployment.clone(),
            sets: BTreeMap::new(),
            status_line: String::new(),
        }
    }

    /// Updates the Deployment.
    pub fn set_deployment(&mut self, deployment: &Deployment) {
        self.deployment = deployment.clone();
    }

    /// Updates a ReplicaSet, if the Deployment owns it.
    pub fn update_replica_set(&mut self, set: ReplicaSet) {
        if let Some(number) = owned_revision(&set, &self.deployment) {
            self.sets.retain(|_, known| known.metadata.uid != set.metadata.uid);
            self.sets.insert(number, set);
        }
    }

    /// Sets the text of the last line.
    pub fn set_status_line(&mut self, text: &str) {
        text.clone_into(&mut self.status_line);
    }

    /// Draws the current state.
    pub fn show(&mut self) {
        let desired = self.deployment.spec.replicas.unwrap_or(1).max(1);
        let mut lines = vec![format!("deployment.apps/{}", self.deployment.metadata.name)];
        let alive = |set: &&ReplicaSet| set.status.replicas > 0 || set.spec.replicas.unwrap_or(1) > 0;
        lines.extend(
            self.sets.iter().rev().filter(|(_, set)| alive(set)).map(|(number, set)| bar(*number, set, desired)),
        );
        lines.extend(Some(self.status_line.clone()).filter(|line| !line.is_empty()));
        self.live.show(&format!("{:>6.1}s", self.start.elapsed().as_secs_f64()), &self.status_line, &lines);
    }

    /// Stops drawing, and leaves the last state on the screen.
    pub fn finish(&mut self) {
        self.live = Live::new();
    }
}

/// Formats a line like `#2  ████▒▒░░  3 of 3, 2 available  luksa/kubia:v2`.
fn bar(number: i64, set: &ReplicaSet, desired: i32) -> String {
    let status = &set.status;
    let width = i64::from(MAX_BAR_WIDTH).min(i64::from(desired) * 5);
    let cells = |count: i32| usize::try_from((i64::from(count) * width).div_euclid(i64::from(desired))).unwrap_or(0);
    let available = status.available_replicas;
    let ready = status.ready_replicas;
    let all = status.replicas;
    let filled = format!(
        "{}{}{}",
        "█".repeat(cells(available)),
        "▒".repeat(cells(ready).saturating_sub(cells(available))),
        "░".repeat(cells(all).saturating_sub(cells(ready.max(available))))
    );
    let images: Vec<&str> =
        set.spec.template.spec.containers.iter().map(|container| container.image.as_str()).collect();
    let desired_replicas = set.spec.replicas.unwrap_or(1);
    format!("#{number:<3} {filled:<36} {all} of {desired_replicas}, {available} available  {}", images.join(","))
}

/// Returns the revision of a ReplicaSet, if the Deployment owns it.
fn owned_revision(set: &ReplicaSet, deployment: &Deployment) -> Option<i64> {
    revision::is_owned(set, deployment).then(|| revision::revision(set))
}

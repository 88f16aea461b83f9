//! A top-level workload of any kind, together with its pods.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use super::{ClusterView, Deployment, Pod, PodState, Rollout, Set, WorkloadPhase, tag};

/// A workload that no other workload owns, with its pods.
#[derive(Debug)]
pub struct App<'a> {
    /// The workload's store key.
    pub key: &'a str,
    pub kind: &'static str,
    pub namespace: &'a str,
    pub name: &'a str,
    pub uid: &'a str,
    /// The name of the workload's first container. `image` is that container's image.
    pub container: &'a str,
    pub image: &'a str,
    pub phase: WorkloadPhase,
    /// The desired number of pods.
    pub desired: i32,
    /// The number of ready pods with the newest template. For a Job, the number of succeeded pods.
    pub done: i32,
    /// Whether it still has pods with an earlier template.
    pub is_rolling: bool,
    /// The final number of pods, if a `rolling-update` command is scaling this workload up.
    pub update_target: Option<i32>,
    pub deployment: Option<&'a Deployment>,
    pub rollout: Option<&'a Rollout>,
    pub pods: Vec<&'a Pod>,
}

type ByOwner<'a, T> = HashMap<&'a str, Vec<&'a T>>;

impl ClusterView {
    /// Returns every top-level workload, Deployments first.
    pub(crate) fn apps(&self) -> Vec<App<'_>> {
        let pods = by_owner(self.pods.values(), |pod| &pod.owner);
        let sets = by_owner(self.sets.values(), |set| &set.owner);
        let pods_of = |uid: &str| {
            let owners = sets.get(uid).into_iter().flatten().map(|set| set.uid.as_str()).chain([uid]);
            owners.filter_map(|owner| pods.get(owner)).flatten().copied().collect()
        };
        let deployments = self.deployments.iter().map(|(key, one)| {
            let newest = sets.get(one.uid.as_str()).and_then(|sets| sets.iter().max_by_key(|set| set.revision));
            let newest = newest.filter(|set| set.image == one.image).map_or("", |set| &set.uid);
            App::of_deployment(key, one, newest, pods_of(&one.uid))
        });
        let top_level: std::collections::HashSet<&str> = self.top_level_sets().map(|set| set.uid.as_str()).collect();
        let others = self.sets.iter().filter(|(_, set)| top_level.contains(set.uid.as_str()));
        let others = others.map(|(key, set)| {
            let app = App::of_set(key, set, pods_of(&set.uid));
            match &set.rollout {
                Some(rollout) => app.with_rollout(rollout, sets.get(set.uid.as_str()).map_or(&[], Vec::as_slice)),
                None => app,
            }
        });
        deployments.chain(others).collect()
    }
}

fn by_owner<'a, T>(all: impl Iterator<Item = &'a T>, owner: impl Fn(&'a T) -> &'a String) -> ByOwner<'a, T> {
    let mut found = ByOwner::new();
    for one in all {
        found.entry(owner(one)).or_default().push(one);
    }
    found
}

fn count(pods: &[&Pod], is_counted: impl Fn(&Pod) -> bool) -> i32 {
    pods.iter().filter(|pod| is_counted(pod)).count().try_into().unwrap_or(i32::MAX)
}

/// Corrects `phase` using the actual pods. The workload's status goes stale while no controller runs, so it may say
/// "complete" although too few pods are ready.
fn corrected_phase(phase: WorkloadPhase, pods: &[&Pod], desired: i32) -> WorkloadPhase {
    let is_short = count(pods, |pod| pod.state == PodState::Ready) < desired;
    if phase == WorkloadPhase::Complete && is_short { WorkloadPhase::InProgress } else { phase }
}

impl<'a> App<'a> {
    fn of_deployment(key: &'a str, one: &'a Deployment, newest: &str, pods: Vec<&'a Pod>) -> Self {
        Self {
            key,
            kind: "Deployment",
            namespace: &one.namespace,
            name: &one.name,
            uid: &one.uid,
            container: &one.container,
            image: &one.image,
            phase: corrected_phase(one.phase(), &pods, one.limits.desired),
            desired: one.limits.desired,
            done: count(&pods, |pod| pod.owner == newest && pod.state == PodState::Ready),
            is_rolling: pods.iter().any(|pod| pod.owner != newest && pod.state != PodState::Finished),
            update_target: None,
            deployment: Some(one),
            rollout: None,
            pods,
        }
    }

    fn of_set(key: &'a str, set: &'a Set, pods: Vec<&'a Pod>) -> Self {
        let desired = set.desired.unwrap_or(0);
        let ready = count(&pods, |pod| pod.state == PodState::Ready);
        let (done, is_rolling) = match set.kind {
            "Job" | "CronJob" => (set.done, false),
            "StatefulSet" | "DaemonSet" => {
                let new = count(&pods, |pod| pod.state == PodState::Ready && pod.version == set.version());
                // The status lags behind the pods, so it may not count a pod that was just created.
                (new.min(set.done), ready > set.done || pods.iter().any(|pod| pod.version != set.version()))
            }
            _ => (ready, false),
        };
        let phase = set.phase.unwrap_or(WorkloadPhase::Complete);
        Self {
            key,
            kind: set.kind,
            namespace: &set.namespace,
            name: &set.name,
            uid: &set.uid,
            container: &set.container,
            image: &set.image,
            phase: if set.kind == "Job" { phase } else { corrected_phase(phase, &pods, desired) },
            desired,
            done,
            is_rolling,
            update_target: set.update_target,
            deployment: None,
            rollout: None,
            pods,
        }
    }

    fn with_rollout(self, rollout: &'a Rollout, replica_sets: &[&'a Set]) -> Self {
        // With `workloadRef`, the Rollout has no template of its own.
        let newest = replica_sets.iter().find(|set| set.name.ends_with(&rollout.current_hash));
        Self {
            image: newest.map_or(self.image, |set| &set.image),
            done: count(&self.pods, |pod| rollout.is_current(pod) && pod.state == PodState::Ready),
            is_rolling: rollout.is_updating(),
            rollout: Some(rollout),
            ..self
        }
    }

    /// Returns the tag of its first image.
    pub fn version(&self) -> &'a str {
        tag(self.image)
    }

    /// Returns a hash of the workload's template, size and pod readiness. An explanation stays valid while the hash is
    /// unchanged.
    pub fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (self.image, self.desired, self.phase.as_str()).hash(&mut hasher);
        self.pods.iter().for_each(|pod| (&pod.name, pod.state == PodState::Ready).hash(&mut hasher));
        hasher.finish()
    }
}

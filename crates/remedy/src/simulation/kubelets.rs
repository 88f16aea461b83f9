//! Stands in for the kubelets of all nodes. This module only writes objects. It never interprets a command, a probe or
//! an image.
//!
//! A pod on a ready node starts once its configuration and volumes are available. A pod never starts if [`Behavior`]
//! predicts that it fails. Nothing happens on a node that is not ready.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::try_join_all;
use serde_json::{Value, json};
use squall_api::attachment::attached_name;
use squall_api::config_source::{ConfigSource, config_sources};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Container, Node, PersistentVolumeClaim, Pod, PodCondition};
use squall_api::kinds::{OneKind, is_pod_ready, is_pod_terminal, set_pod_condition};
use squall_api::meta::controller_of;
use squall_api::metav1::v1::Time;
use squall_api::{Kind, Object};
use squall_client::{Api, Cache, Client, DeleteParams, Error, Reason};
use squall_platform::time::now;
use squall_why::Target;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::behavior::Behavior;
use crate::copy::NODE_LEASE_NAMESPACE;
use crate::objects::{built_in, claims, containers, field, get, is_node_ready, ready_status};

/// How long a pod takes to start or stop. This delay gives the controllers time to react to a starting or terminating
/// pod.
const POD_LATENCY: Duration = Duration::from_millis(100);
/// How often a waiting pod checks for its configuration and volumes.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The node controller counts a node as healthy for 25 s after a heartbeat.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(24);

pub struct Kubelets {
    client: Client,
    pods: Cache<Pod>,
    nodes: Cache<Node>,
    knows_secrets: bool,
    behavior: Behavior,
    /// The UIDs of the pods whose status is never updated: broken pods, and the pods of other workloads.
    frozen: BTreeSet<String>,
    /// The UIDs of the pods that are stuck terminating in the real cluster, past their deletion deadline.
    overdue: BTreeSet<String>,
    pub assumptions: RefCell<BTreeSet<String>>,
}

/// Why a pod cannot start yet.
enum Obstacle {
    /// A ConfigMap, a Secret or a key is missing. The string is the error message.
    Configuration(String),
    DetachedVolume,
}

impl Kubelets {
    /// Classifies the pods that match `is_involved` as working or broken. Call this before any controller changes the
    /// pods.
    pub async fn new(
        client: Client,
        pods: Cache<Pod>,
        nodes: Cache<Node>,
        knows_secrets: bool,
        is_involved: impl Fn(&Pod) -> bool,
    ) -> anyhow::Result<Self> {
        let mut kubelets = Self {
            client,
            pods,
            nodes,
            knows_secrets,
            behavior: Behavior::default(),
            frozen: BTreeSet::new(),
            overdue: BTreeSet::new(),
            assumptions: RefCell::default(),
        };
        for pod in kubelets.pods.all() {
            if let Some(deadline) = pod.metadata.deletion_timestamp {
                kubelets.overdue.extend((deadline.timestamp() < now()).then(|| pod.metadata.uid.clone()));
            } else if !is_involved(&pod) {
                // This pod belongs to another workload. Its configuration and volumes were not copied from the real
                // cluster, so it cannot be classified.
                kubelets.frozen.insert(pod.metadata.uid.clone());
            } else if is_pod_ready(&pod) || pod.status.phase == "Succeeded" {
                kubelets.behavior.add_working(&pod);
            } else if kubelets.is_broken(&pod).await? {
                kubelets.frozen.insert(pod.metadata.uid.clone());
                kubelets.behavior.add_broken(&pod);
            }
        }
        Ok(kubelets)
    }

    /// Returns whether a real pod is unready because of its own containers. A pod that only waits for its node,
    /// configuration or volumes is not broken.
    async fn is_broken(&self, pod: &Pod) -> anyhow::Result<bool> {
        Ok(match pod.status.phase.as_str() {
            // With `restartPolicy: Always`, a pod fails only if its node evicts or rejects it. Its containers are then
            // not to blame.
            "Failed" => pod.spec.restart_policy != "Always",
            "Pending" => self.has_kubelet(pod) && self.obstacle(pod).await?.is_none(),
            _ => self.has_kubelet(pod),
        })
    }

    /// If `pod` does not start because it resembles a broken real pod, returns the name of that real pod.
    pub fn fails_like(&self, pod: &Pod) -> Option<String> {
        let is_held = self.has_kubelet(pod) && !is_pod_ready(pod) && !self.frozen.contains(&pod.metadata.uid);
        self.behavior.fails_like(pod).filter(|_| is_held).cloned()
    }

    /// Runs until a request fails. `changed` is notified when a pod changes.
    pub async fn run(&self, changed: &Notify) -> anyhow::Result<Infallible> {
        let sync_pods = async {
            loop {
                let pods = self.pods.all();
                sleep(POD_LATENCY).await;
                try_join_all(pods.iter().filter(|pod| self.has_work(pod)).map(|pod| self.sync(pod))).await?;
                timeout(RETRY_INTERVAL, changed.notified()).await.ok();
            }
        };
        tokio::select! {
            result = sync_pods => result,
            result = self.send_heartbeats() => result,
        }
    }

    async fn send_heartbeats(&self) -> anyhow::Result<Infallible> {
        let leases = Api::<Lease>::new(self.client.clone(), NODE_LEASE_NAMESPACE);
        loop {
            sleep(HEARTBEAT_INTERVAL).await;
            let renewal = json!({"spec": {"renewTime": format!("{:.6}", now())}});
            let nodes = self.nodes.all();
            let alive = nodes.iter().filter(|node| ready_status(node) != "Unknown");
            try_join_all(alive.map(|node| leases.patch(&node.metadata.name, &renewal))).await?;
        }
    }

    fn has_kubelet(&self, pod: &Pod) -> bool {
        self.nodes.get("", &pod.spec.node_name).is_some_and(|node| is_node_ready(&node))
    }

    fn has_work(&self, pod: &Pod) -> bool {
        let meta = &pod.metadata;
        let is_due = match meta.deletion_timestamp {
            Some(_) => meta.deletion_grace_period_seconds != Some(0) && !self.overdue.contains(&meta.uid),
            None => pod.status.phase == "Pending" && !self.frozen.contains(&meta.uid),
        };
        is_due && self.has_kubelet(pod)
    }

    async fn sync(&self, pod: &Pod) -> anyhow::Result<()> {
        let pods = Api::<Pod>::new(self.client.clone(), &pod.metadata.namespace);
        if pod.metadata.deletion_timestamp.is_some() {
            if !is_pod_terminal(pod) && !pod.metadata.finalizers.is_empty() {
                let killed = json!({"terminated": {"exitCode": 143, "reason": "Error"}});
                return ignore_race(pods.update_status(with_state(pod, "Failed", &killed)?).await);
            }
            let at_once =
                DeleteParams { grace_period: Some(0), uid: pod.metadata.uid.clone(), ..DeleteParams::default() };
            return ignore_race(pods.delete(&pod.metadata.name, at_once).await);
        }
        let updated = match self.obstacle(pod).await? {
            // Keep the status that the real kubelet reported.
            Some(_) if !pod.status.container_statuses.is_empty() => return Ok(()),
            Some(Obstacle::Configuration(message)) => with_state(
                pod,
                "Pending",
                &json!({"waiting": {"reason": "CreateContainerConfigError", "message": message}}),
            )?,
            Some(Obstacle::DetachedVolume) => {
                with_state(pod, "Pending", &json!({"waiting": {"reason": "ContainerCreating"}}))?
            }
            None if self.behavior.fails_like(pod).is_some() => return Ok(()),
            None => self.started(pod)?,
        };
        ignore_race(pods.update_status(updated).await)
    }

    fn started(&self, pod: &Pod) -> anyhow::Result<Pod> {
        let mut assumptions = self.assumptions.borrow_mut();
        if let Some(assumption) = self.behavior.assumption(pod) {
            assumptions.insert(assumption);
            let unknown = required_sources(pod)
                .filter(|source| source.is_secret && !(self.knows_secrets && source.key.is_empty()));
            assumptions.extend(unknown.map(|secret| format!("the Secret {} has what the pods need", secret.name)));
        }
        if controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "Job") {
            assumptions.insert("the pods of the Job succeed".to_owned());
            return with_state(pod, "Succeeded", &json!({"terminated": {"exitCode": 0, "reason": "Completed"}}));
        }
        with_state(pod, "Running", &json!({"running": {"startedAt": Time::from_timestamp(now())}}))
    }

    async fn obstacle(&self, pod: &Pod) -> anyhow::Result<Option<Obstacle>> {
        let namespace = &pod.metadata.namespace;
        let node = self.nodes.get("", &pod.spec.node_name).unwrap_or_default();
        for claim in claims(pod) {
            if let Some(claim) =
                get(&self.client, &Target::new(PersistentVolumeClaim::kind(), namespace, &claim)).await?
                && let Some(volume) = field::<String>(&claim, "/spec/volumeName")
                && let Some(Object::Kept(volume)) =
                    get(&self.client, &Target::new(built_in("persistentvolumes")?, "", &volume)).await?
                && let Some(name) = attached_name(&volume)
                && !node.status.volumes_attached.iter().any(|attached| attached.name == name)
            {
                return Ok(Some(Obstacle::DetachedVolume));
            }
        }
        for ConfigSource { is_secret, name, key, .. } in
            required_sources(pod).filter(|source| self.knows_secrets || !source.is_secret)
        {
            let kind = if is_secret { Kind::Secret } else { Kind::ConfigMap };
            let message = match get(&self.client, &Target::new(kind, namespace, name)).await? {
                None => format!("{} {name:?} not found", kind.info().singular),
                Some(Object::ConfigMap(map))
                    if !key.is_empty() && !map.data.contains_key(key) && !map.binary_data.contains_key(key) =>
                {
                    format!("couldn't find key {key} in ConfigMap {namespace}/{name}")
                }
                Some(_) => continue,
            };
            return Ok(Some(Obstacle::Configuration(message)));
        }
        Ok(None)
    }
}

fn required_sources(pod: &Pod) -> impl Iterator<Item = ConfigSource<'_>> {
    containers(&pod.spec).flat_map(|container| config_sources(pod, container)).filter(|source| !source.is_optional)
}

/// Ignores the error that occurs if a pod has changed since it was read. The change causes another sync.
fn ignore_race(result: Result<Pod, Error>) -> anyhow::Result<()> {
    match result {
        Err(error) if !error.is(Reason::Conflict) && !error.is_not_found() => Err(error.into()),
        _ => Ok(()),
    }
}

/// Returns a copy of `pod` with the given `phase`, and with every container in `state`. A running pod is ready.
fn with_state(pod: &Pod, phase: &str, state: &Value) -> anyhow::Result<Pod> {
    let is_ready = phase == "Running";
    let stored = &pod.status.container_statuses;
    let status = |container: &Container| {
        // The apiserver lets a finished container run again only if `lastState` records how it terminated.
        let exit = stored.iter().find(|old| old.name == container.name).and_then(|old| old.state.terminated.as_ref());
        json!({"name": container.name, "image": container.image, "ready": is_ready, "state": state,
            "lastState": {"terminated": exit}})
    };
    let mut pod = pod.clone();
    phase.clone_into(&mut pod.status.phase);
    pod.status.init_container_statuses.clear();
    pod.status.container_statuses = serde_json::from_value(pod.spec.containers.iter().map(status).collect())?;
    for (name, holds) in [("Initialized", true), ("ContainersReady", is_ready), ("Ready", is_ready)] {
        let status = if holds { "True" } else { "False" }.to_owned();
        set_pod_condition(&mut pod, PodCondition { r#type: name.to_owned(), status, ..PodCondition::default() }, now());
    }
    Ok(pod)
}

#[cfg(test)]
mod tests {
    use squall_api::field::Errors;

    use super::*;

    #[test]
    fn pod_with_a_finished_container_gets_a_valid_status() {
        let pod: Pod = serde_json::from_value(json!({
            "spec": {"restartPolicy": "Never", "containers": [{"name": "done"}, {"name": "waiting"}]},
            "status": {"containerStatuses": [{"name": "done", "state": {"terminated": {"exitCode": 0}}}]},
        }))
        .unwrap();
        let running = with_state(&pod, "Running", &json!({"running": {}})).unwrap();
        let mut errors = Errors::default();
        Object::from(running).validate_subresource_update(&pod.into(), &mut errors);
        assert!(errors.is_empty(), "{errors:?}");
    }
}

//! Writes objects to the simulated cluster, and follows its pods.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;
use squall_client::{Cache, DeleteRequest, Encoding, Reason, ResourceRef, WriteOptions};
use squall_manifest_model::node_name;
use squall_workload::release::ComponentKind;
use tokio::time::{Instant, sleep};

use super::process::CLIENT_IMAGE;
use super::world::{World, reference};
use crate::plan::{COMPONENT_LABEL, Component, Membership, NODES, STORAGE_CLASS};

/// The pod annotation that changes with each rollout.
const ROLLOUT_ANNOTATION: &str = "squall.test/rollout";
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long nodes may take to learn of a changed Service or policy. It is also the time that a program without a probe
/// gets to start.
pub const PROPAGATION_TIME: Duration = Duration::from_secs(4);
/// The longest wait for pods that keep changing.
const MAX_WAIT: Duration = Duration::from_secs(5 * 60 * 60);

pub struct Cluster {
    pub world: &'static World,
    pub pods: Cache<Pod>,
    /// How often each [`Component`] (a workload, Job or CronJob) has been restarted, by its label.
    restarts: RefCell<BTreeMap<&'static str, usize>>,
}

impl Cluster {
    pub fn new(world: &'static World) -> Self {
        let pods = Cache::grouped(|pod: &Pod| pod.metadata.labels.get(COMPONENT_LABEL).map_or("", String::as_str));
        Self { world, pods, restarts: RefCell::default() }
    }

    /// Creates the namespaces, the storage class, and the client pod that sends the test's requests.
    pub async fn prepare(&self) -> anyhow::Result<()> {
        let versions = self.world.plan.old.iter().chain([&self.world.plan.new]);
        let manifests = versions.flat_map(|it| it.manifests());
        let namespaces = std::collections::BTreeSet::from_iter(manifests.map(|manifest| &manifest.id.namespace));
        for name in namespaces.into_iter().filter(|name| !name.is_empty()) {
            self.write(json!({"kind": "Namespace", "metadata": {"name": name}})).await?;
        }
        self.write(
            json!({"kind": "StorageClass", "metadata": {"name": STORAGE_CLASS}, "provisioner": "nfs.csi.k8s.io"}),
        )
        .await?;
        self.patch_node(NODES - 1, &json!({"spec": {"unschedulable": true}})).await?;
        let containers = json!([{"name": "client", "image": CLIENT_IMAGE}]);
        let spec =
            json!({"nodeName": node_name(NODES - 1), "automountServiceAccountToken": false, "containers": containers});
        self.write(
            json!({"kind": "Pod", "metadata": {"name": "squall-test-client", "namespace": "default"}, "spec": spec}),
        )
        .await
    }

    pub async fn patch_node(&self, index: usize, patch: &Value) -> anyhow::Result<()> {
        let node = ResourceRef::object(Kind::Node, "", &node_name(index));
        Ok(self.world.client.patch(&node, patch, WriteOptions::default()).await.map(drop)?)
    }

    /// Creates or replaces an object. If the apiserver rejects the update as invalid, deletes and recreates the object.
    /// Another of Squall's checks reports invalid updates.
    pub async fn write(&self, mut object: Value) -> anyhow::Result<()> {
        let (client, target) = (&self.world.client, reference(&object)?);
        object["apiVersion"] = json!(target.kind.info().api_version());
        // Without `managedFields`, each later write of the object is cheaper.
        object["metadata"]["managedFields"] = json!([{}]);
        let body =
            || squall_client::Manifest { encoding: Some(Encoding::Json(object.to_string().into_bytes().into())) };
        let collection = ResourceRef::collection(target.kind, &target.namespace);
        let create = || client.create(&collection, body(), WriteOptions::default());
        let result = match create().await {
            Err(error) if error.is(Reason::AlreadyExists) && object["kind"] == "PersistentVolumeClaim" => return Ok(()),
            Err(error) if error.is(Reason::AlreadyExists) => {
                match client.update(&target, body(), WriteOptions::default()).await {
                    Err(error) if error.is(Reason::Invalid) => {
                        self.delete(&object).await?;
                        create().await
                    }
                    result => result,
                }
            }
            result => result,
        };
        result.map(drop).with_context(|| format!("applying {} {}", target.kind.info().kind, target.name))
    }

    pub async fn delete(&self, object: &Value) -> anyhow::Result<()> {
        let request = DeleteRequest { propagation_policy: "Background".to_owned(), ..DeleteRequest::default() };
        match self.world.client.delete(&reference(object)?, request).await {
            Err(error) if !error.is_not_found() => Err(error.into()),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Applies a workload. Its pods are replaced only if the workload has changed.
    pub async fn apply(&self, component: &Component) -> anyhow::Result<()> {
        let mut object = component.manifest.json.clone();
        object["spec"]["template"]["metadata"]["annotations"][ROLLOUT_ANNOTATION] = self.rollout(component).into();
        self.write(object).await
    }

    /// Replaces the pods of a workload, or runs a Job anew.
    pub async fn restart(&self, component: &'static Component) -> anyhow::Result<()> {
        *self.restarts.borrow_mut().entry(&component.label).or_default() += 1;
        if component.kind != ComponentKind::Workload {
            self.delete(&component.manifest.json).await?;
        }
        self.apply(component).await
    }

    fn rollout(&self, component: &Component) -> String {
        format!("{}-{}", component.revision, self.restarts.borrow().get(&*component.label).unwrap_or(&0))
    }

    /// Returns the pods of a component's latest rollout, except those that are being deleted.
    pub fn current_pods(&self, component: &Component) -> Vec<Arc<Pod>> {
        let (mut pods, rollout) = (self.pods.group(&component.label), self.rollout(component));
        pods.retain(|pod| {
            pod.metadata.annotations.get(ROLLOUT_ANNOTATION) == Some(&rollout)
                && pod.metadata.deletion_timestamp.is_none()
        });
        pods
    }

    /// Returns whether a component has settled. A Job has settled when it has completed. A workload has settled when
    /// all its pods are up to date and working.
    pub fn is_settled(&self, component: &Component) -> bool {
        let pods = self.current_pods(component);
        if component.kind != ComponentKind::Workload {
            return pods.iter().any(|pod| pod.status.phase == "Succeeded");
        }
        let needed = if matches!(component.membership, Some(Membership::Leader(_))) { 1 } else { component.pods };
        pods.len() == component.pods
            && self.pods.group(&component.label).len() == component.pods
            && pods.iter().filter(|pod| is_pod_ready(pod)).count() >= needed
            && self.world.containers(component.id()).iter().all(|container| container.is_serving())
            && (component.membership.is_none() || self.world.members(component.id()).len() == component.pods)
    }

    /// Returns the settled workloads.
    pub fn working(&self) -> impl Iterator<Item = &'static Component> {
        self.world.version().of_kind(ComponentKind::Workload).filter(|component| self.is_settled(component))
    }

    /// Returns whether all workloads have settled, apart from the excluded ones.
    pub fn is_healthy(&self) -> bool {
        self.world
            .version()
            .of_kind(ComponentKind::Workload)
            .all(|it| self.is_settled(it) || self.world.is_excluded(it.id()))
    }

    /// Waits until `components` have settled, or make no more progress. Returns those that have not settled.
    pub async fn settle(&self, components: impl IntoIterator<Item = &'static Component>) -> Vec<&'static Component> {
        let mut open = Vec::from_iter(components.into_iter().filter(|it| !self.world.is_excluded(it.id())));
        let patience = self.world.version().components.iter().map(|it| it.patience).max().unwrap_or_default();
        let (start, mut changed_at, mut last) = (Instant::now(), Instant::now(), Vec::new());
        while !open.is_empty() && changed_at.elapsed() < patience && start.elapsed() < MAX_WAIT {
            sleep(POLL_INTERVAL.max(start.elapsed() / 50)).await;
            open.retain(|component| !self.is_settled(component));
            let pods = Vec::from_iter(open.iter().flat_map(|component| self.pods.group(&component.label)));
            let progress = Vec::from_iter(pods.iter().map(|pod| {
                let statuses = pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses);
                (pod.metadata.uid.clone(), statuses.filter(|status| status.ready).count())
            }));
            if progress != last || pods.iter().any(|pod| pod.metadata.deletion_timestamp.is_some()) {
                (changed_at, last) = (Instant::now(), progress);
            }
        }
        open
    }
}

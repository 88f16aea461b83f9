//! The events that replace an application's pods. Each returns a failure for every workload that does not recover.

use std::time::Duration;

use serde_json::json;
use squall_api::core::v1::Pod;
use squall_api::{Kind, duration};
use squall_client::{DeleteRequest, ResourceRef};
use squall_manifest_model::node_name;
use squall_workload::release::ComponentKind;
use tokio::time::{sleep, timeout};

use super::cluster::{Cluster, POLL_INTERVAL};
use crate::failure::{Failure, Outcome};
use crate::plan::{COMPONENT_LABEL, Component, Membership, NODES};

/// How long the drain of a node may take. Another check reports a PodDisruptionBudget that blocks a drain.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(150);

impl Cluster {
    /// Restarts each workload whose restart may reveal a failure that the deploy did not show.
    pub async fn restart_all(&self) -> anyhow::Result<Vec<Failure>> {
        let world = self.world;
        let may_differ = |it: &&Component| {
            let is_untouched =
                |old: &crate::plan::Version| old.components.iter().any(|old| old.revision == it.revision);
            it.has_state()
                || it.programs.iter().any(|program| program.task.is_some())
                || world.plan.old.as_ref().is_some_and(is_untouched)
        };
        let workloads = Vec::from_iter(self.working().filter(may_differ));
        for workload in &workloads {
            self.restart(workload).await?;
        }
        let failures = self.unsettled(workloads.iter().copied()).await?;
        for workload in workloads {
            let killed = world.state.lock().killed_tasks.remove(workload.id());
            let Some((killed, task)) = killed.zip(workload.programs.iter().find_map(|it| it.task.as_ref())) else {
                continue;
            };
            let [length, grace] = [task.length, task.grace].map(duration::format);
            let (reason, hint) = match task.misses_signal {
                true => {
                    ("a shell keeps SIGTERM from the worker".to_owned(), "Start the worker with `exec`.".to_owned())
                }
                false => (
                    format!("a task takes up to {length}, but the grace period is {grace}"),
                    format!("Raise `terminationGracePeriodSeconds` above {}.", task.length.as_secs()),
                ),
            };
            let message = format!("a rollout kills the tasks of {killed} of {} tested pods: {reason}", workload.pods);
            let site = workload.site.join("/terminationGracePeriodSeconds");
            world.report(
                Failure::new(Outcome::WorkFinishes, site, "tasks", message, &hint).resting_on(task.premise.clone()),
            );
        }
        Ok(failures)
    }

    /// Drains each node in turn. Evicts only the pods of workloads [with state](Component::has_state), because the check
    /// `drain` covers the others.
    pub async fn drain_all(&self) -> anyhow::Result<Vec<Failure>> {
        let workloads = Vec::from_iter(self.working().filter(|it| it.has_state()));
        if !workloads.is_empty() {
            self.drain_nodes(&workloads).await?;
        }
        self.unsettled(workloads.into_iter()).await
    }

    async fn drain_nodes(&self, components: &[&Component]) -> anyhow::Result<()> {
        for component in components.iter().filter(|it| matches!(it.membership, Some(Membership::Quorum { .. }))) {
            let selector = json!({"matchLabels": {COMPONENT_LABEL: component.label}});
            let spec = json!({"maxUnavailable": component.budget.map_or(json!("100%"), |pods| json!(pods)), "selector": selector});
            let metadata = json!({"name": component.label, "namespace": component.id().namespace});
            self.write(json!({"kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec})).await?;
        }
        // Evict each pod only once. This imitates a cluster in which new nodes replace the old ones.
        let pods = Vec::from_iter(components.iter().flat_map(|component| self.current_pods(component)));
        for node in 0..NODES - 1 {
            self.patch_node(node, &json!({"spec": {"unschedulable": true}})).await?;
            let evictions = pods.iter().filter(|pod| pod.spec.node_name == node_name(node)).map(|pod| async move {
                self.world.client.evict_when_allowed(&pod_reference(pod), POLL_INTERVAL * 2).await?;
                self.wait_until_gone(pod).await;
                anyhow::Ok(())
            });
            if let Ok(result) = timeout(DRAIN_TIMEOUT, futures_util::future::try_join_all(evictions)).await {
                result?;
            }
            self.patch_node(node, &json!({"spec": {"unschedulable": false}})).await?;
        }
        Ok(())
    }

    /// Removes all pods at once, as if the whole cluster had failed. Does nothing unless pods wait for each other or
    /// keep state, because a restart covers the other cases.
    pub async fn start_from_zero(&self) -> anyhow::Result<Vec<Failure>> {
        let has_state = self.world.version().of_kind(ComponentKind::Workload).any(Component::has_state);
        if self.is_healthy() && has_state { self.replace_all_pods().await } else { Ok(Vec::new()) }
    }

    /// Deletes the objects that were removed from the manifests but not from the cluster. Then replaces all pods.
    pub async fn start_without_leftovers(&self) -> anyhow::Result<Vec<Failure>> {
        for leftover in self.world.plan.leftovers() {
            self.delete(&leftover.json).await?;
        }
        self.replace_all_pods().await
    }

    async fn replace_all_pods(&self) -> anyhow::Result<Vec<Failure>> {
        let workloads = || self.world.version().of_kind(ComponentKind::Workload);
        let pods = Vec::from_iter(workloads().flat_map(|workload| self.current_pods(workload)));
        let set_nodes = async |patch| {
            futures_util::future::try_join_all((0..NODES - 1).map(|node| self.patch_node(node, &patch))).await
        };
        set_nodes(json!({"spec": {"unschedulable": true}})).await?;
        for pod in &pods {
            let request = DeleteRequest { grace_period_seconds: Some(1), ..DeleteRequest::default() };
            self.world.client.delete(&pod_reference(pod), request).await?;
        }
        futures_util::future::join_all(pods.iter().map(|pod| self.wait_until_gone(pod))).await;
        sleep(super::cluster::PROPAGATION_TIME).await;
        set_nodes(json!({"spec": {"unschedulable": false}})).await?;
        self.unsettled(workloads()).await
    }

    async fn wait_until_gone(&self, pod: &Pod) {
        let meta = &pod.metadata;
        while self.pods.get(&meta.namespace, &meta.name).is_some_and(|now| now.metadata.uid == meta.uid) {
            sleep(POLL_INTERVAL).await;
        }
    }
}

fn pod_reference(pod: &Pod) -> ResourceRef {
    ResourceRef::object(Kind::Pod, &pod.metadata.namespace, &pod.metadata.name)
}

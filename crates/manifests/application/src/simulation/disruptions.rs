//! The events that replace an application's pods. Each returns a failure for every workload that does not recover.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;
use squall_api::core::v1::Pod;
use squall_api::{Kind, duration};
use squall_client::{DeleteRequest, ResourceRef};
use squall_manifest_model::node_name;
use squall_workload::fact::Premise;
use squall_workload::release::ComponentKind;
use squall_workload::site::Site;
use tokio::time::{sleep, timeout};

use super::cluster::{Cluster, POLL_INTERVAL};
use super::deploy::MAIN_STEP;
use crate::failure::{Failure, Outcome};
use crate::plan::{COMPONENT_LABEL, Component, Entry, Membership, NODES};

/// How long the drain of a node may take. Another check reports a PodDisruptionBudget that blocks a drain.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(150);
const REQUEST_INTERVAL: Duration = Duration::from_millis(250);

impl Cluster {
    /// Restarts each workload whose restart may reveal a failure that the deploy did not show.
    pub async fn restart_all(&self) -> anyhow::Result<Vec<Failure>> {
        let (world, version) = (self.world, self.world.version());
        let watched = Vec::from_iter(version.entries.iter().filter(|entry| entry.unwatched.is_some()));
        let may_differ = |it: &&Component| {
            let is_untouched =
                |old: &crate::plan::Version| old.components.iter().any(|old| old.revision == it.revision);
            it.has_state()
                || it.programs.iter().any(|program| program.task.is_some())
                || world.plan.old.as_ref().is_some_and(is_untouched)
                || watched.iter().flat_map(|entry| &entry.unwatched).any(|(_, site)| site.object == *it.id())
        };
        let workloads = Vec::from_iter(self.working(ComponentKind::Workload).filter(may_differ));
        for workload in &workloads {
            self.restart(workload).await?;
        }
        let (failures, outages) = self.under_requests(&watched, self.unsettled(workloads.iter().copied())).await?;
        for (index, time) in outages.into_iter().filter(|_| failures.is_empty()) {
            let Entry { address, unwatched: Some((container, site)), .. } = watched[index] else { continue };
            let seconds = time.as_secs().max(1);
            let message = format!(
                "requests to {address} fail for {seconds} s in a rollout, while container {container} starts or stops"
            );
            let hint =
                "Give this container a readiness probe and a `preStop` hook that sleeps, like the main container.";
            let failure =
                Failure::new(Outcome::RequestsSucceed, site.clone(), format!("rollout {container}"), message, hint);
            let premise = Premise::only_if("it stops accepting connections on its stop signal");
            world.report(Failure { premise, is_temporary: true, ..failure });
        }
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

    /// Drains each node in turn, while the Jobs run. Evicts only the pods of Jobs, of workloads
    /// [with state](Component::has_state), and of single-pod workloads that other workloads call.
    pub async fn drain_all(&self) -> anyhow::Result<Vec<Failure>> {
        let (world, version) = (self.world, self.world.version());
        let is_needed_alone = |it: &Component| it.pods == 1 && !world.plan.callers(it.id()).is_empty();
        let workloads =
            Vec::from_iter(self.working(ComponentKind::Workload).filter(|it| it.has_state() || is_needed_alone(it)));
        // Leave out Helm and Argo CD hooks. They run only during a deploy, where someone would notice a failure.
        let plain_jobs = self.working(ComponentKind::Job).filter(|job| job.manifest.upgrade == Some(MAIN_STEP));
        let jobs = Vec::from_iter(self.working(ComponentKind::CronJob).chain(plain_jobs));
        let own_entry = |workload: &'static Component| {
            let is_own = |entry: &&Entry| {
                let service = version.services.get(&format!("{}.{}", entry.address.host, entry.site.object.namespace));
                entry.site.object.is("Service") && service.is_some_and(|it| it.workloads.iter().eq([workload.id()]))
            };
            Some((workload, version.entries.iter().find(is_own).filter(|_| is_needed_alone(workload))?))
        };
        let (singles, watched): (Vec<_>, Vec<_>) = workloads.iter().copied().filter_map(own_entry).unzip();
        world.state.lock().holds_jobs = true;
        for job in &jobs {
            self.restart(job).await?;
        }
        sleep(POLL_INTERVAL).await;
        let drained = async {
            self.drain_nodes(&[&workloads[..], &jobs].concat()).await?;
            world.state.lock().holds_jobs = false;
            self.unsettled(workloads.iter().copied()).await
        };
        let (failures, outages) = self.under_requests(&watched, drained).await?;
        for (index, time) in outages.into_iter().filter(|_| failures.is_empty()) {
            let id = singles[index].id();
            let message = format!("for {} s, because the only pod of {} is replaced", time.as_secs().max(1), id.name);
            let failure =
                Failure::new(Outcome::SurvivesDrain, Site::new(id, "/spec/replicas"), "only pod", message, "");
            world.report(failure);
        }
        for job in self.settle(jobs).await.into_iter().filter(|_| failures.is_empty()) {
            let message = format!("a run of {} fails for good if its node is drained", job.id());
            let hint =
                "Raise `backoffLimit`, or add a `podFailurePolicy` that ignores the condition `DisruptionTarget`.";
            let template = if job.kind == ComponentKind::CronJob { "/spec/jobTemplate" } else { "" };
            let failure = Failure::new(
                Outcome::WorkFinishes,
                Site::new(job.id(), format!("{template}/spec/backoffLimit")),
                "drain",
                message,
                hint,
            );
            world.report(failure.resting_on(Premise::only_if("the work cannot wait for the next run")));
        }
        Ok(failures)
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

    /// Sends requests to the addresses in `entries` while `work` runs. Returns the result of `work`, and how long
    /// requests failed for each index in `entries`.
    async fn under_requests<T>(
        &self,
        entries: &[&Entry],
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<(T, BTreeMap<usize, Duration>)> {
        let mut outages = BTreeMap::new();
        let requests = async {
            while !entries.is_empty() {
                for (index, entry) in entries.iter().enumerate() {
                    if self.request(entry).await?.is_err() {
                        *outages.entry(index).or_default() += REQUEST_INTERVAL;
                    }
                }
                sleep(REQUEST_INTERVAL).await;
            }
            std::future::pending().await
        };
        let result = tokio::select! {
            result = work => result,
            error = requests => error,
        };
        Ok((result?, outages))
    }
}

fn pod_reference(pod: &Pod) -> ResourceRef {
    ResourceRef::object(Kind::Pod, &pod.metadata.namespace, &pod.metadata.name)
}

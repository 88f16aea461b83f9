//! Checks the connections and permissions of an application once its components (workloads and Jobs) have settled.
//! Also explains why a component does not settle.
//!
//! A workload has *settled* when it is ready. A Job has settled when it has completed.

use std::collections::BTreeMap;

use anyhow::Context;
use squall_api::Object;
use squall_api::labels::Selector;
use squall_objects::ObjectId;
use squall_workload::release::ComponentKind;

use super::cluster::Cluster;
use super::kubectl;
use super::network::Caller;
use super::world::{Obstacle, reference};
use crate::failure::{Failure, Outcome};
use crate::plan::{Component, Entry};

impl Cluster {
    /// Waits for `components` to settle, and returns a failure for each one that does not.
    pub async fn unsettled(
        &self,
        components: impl Iterator<Item = &'static Component>,
    ) -> anyhow::Result<Vec<Failure>> {
        let mut failures = Vec::new();
        for component in self.settle(components).await {
            failures.push(self.explain(component).await?);
        }
        Ok(failures)
    }

    /// Returns why a component has not settled. If no container reports a reason, uses the diagnosis of `squall why`.
    pub async fn explain(&self, component: &Component) -> anyhow::Result<Failure> {
        let (outcome, symptom) = match component.kind {
            ComponentKind::Workload => {
                (Outcome::PodsStart, format!("the pods of {} do not start", component.id().name))
            }
            ComponentKind::Job | ComponentKind::CronJob => {
                (Outcome::WorkFinishes, format!("{} never completes", component.id()))
            }
        };
        let containers = self.world.containers(component.id());
        let mut found =
            containers.iter().rev().find_map(|it| Some((it, it.status.lock().obstacle.clone()?, String::new())));
        for (container, name) in containers.iter().rev().flat_map(|it| [(it, "startupProbe"), (it, "readinessProbe")]) {
            if found.is_none() {
                found = container.probe(name).await.err().map(|obstacle| (container, obstacle, format!("/{name}")));
            }
        }
        if let Some((container, obstacle, field)) = found {
            let subject = format!("{symptom}: container {}", container.program.name);
            return Ok(obstacle.into_failure(outcome, container.program.site.join(&field), &subject));
        }
        let client = &self.world.client;
        let object = Object::from_any(&client.get(&reference(&component.manifest.json)?, "").await?)?;
        let diagnosis = squall_why::diagnose(client, &object, squall_platform::time::now()).await?;
        let reason = diagnosis.chain.first().map_or(diagnosis.explanation.message, |link| link.to_string());
        let hint = "Correct the reference, or provide what the pods need.";
        Ok(Failure::new(outcome, component.site.clone(), "pods", format!("{symptom}: {reason}"), hint))
    }

    /// Lets each program call its dependencies, and sends a request to each Service port and route.
    pub async fn verify(&self) -> anyhow::Result<()> {
        let world = self.world;
        for component in world.version().of_kind(ComponentKind::Workload) {
            let (name, containers) = (&component.id().name, world.containers(component.id()));
            for program in &component.programs {
                let mut own =
                    containers.iter().filter(|it| it.component.revision == component.revision && it.is_serving());
                let Some(container) = own.rfind(|it| it.program.name == program.name) else { continue };
                for call in &program.calls {
                    if let Some(failure) = container.failure_of(call).await {
                        world.report(failure);
                    }
                }
                if let Err(obstacle) = container.probe("livenessProbe").await {
                    let subject = format!("the pods of {name} restart again and again: container {}", program.name);
                    let failure =
                        obstacle.into_failure(Outcome::PodsStart, program.site.join("/livenessProbe"), &subject);
                    world.report(Failure { container: Some(program.name.clone()), ..failure });
                }
            }
        }
        for entry in &world.version().entries {
            if let Err(obstacle) = self.request(entry).await? {
                let subject =
                    if entry.site.object.is("Service") { "a client".to_owned() } else { entry.site.object.to_string() };
                world.report(obstacle.into_failure(Outcome::RequestsSucceed, entry.site.clone(), &subject));
            }
        }
        Ok(())
    }

    /// Sends one request from the client pod that the test adds to the cluster.
    pub async fn request(&self, entry: &Entry) -> anyhow::Result<Result<(), Obstacle>> {
        let world = self.world;
        let network = world.state.lock().client_network.clone().context("the test's client has not started")?;
        let is_internal = world.plan.old.iter().flat_map(|old| &old.entries).any(|old| old.site == entry.site);
        let caller =
            Caller { world, network: &*network, component: None, site: &entry.site, is_internal, is_shared: false };
        let is_turned_off = |id: &ObjectId| world.version().components.iter().any(|it| it.id() == id && it.pods == 0);
        let reached = match caller.connect(&entry.address).await {
            Ok(reached) if !reached.is_empty() && !entry.subset.is_empty() => reached,
            Err(obstacle) if obstacle.depends_on.is_empty() || !obstacle.depends_on.iter().all(is_turned_off) => {
                return Ok(Err(obstacle));
            }
            Ok(_) | Err(_) => return Ok(Ok(())),
        };
        let (selector, pods) = (Selector::from_map(&entry.subset), self.pods.all());
        let mut members = pods.iter().filter(|pod| selector.matches(&pod.metadata.labels));
        if members.any(|pod| reached.iter().any(|address| address.ip().to_string() == pod.status.pod_ip)) {
            return Ok(Ok(()));
        }
        let text = format!("cannot reach {}: no pod of the Service is in the subset {selector}", entry.address);
        Ok(Err(Obstacle::new(selector.to_string(), text, "Give the pods the labels of the subset.")))
    }

    /// Asks the apiserver whether each component still has the permissions of its old version.
    pub async fn verify_permissions(&self) -> anyhow::Result<()> {
        for component in self.world.version().components.iter().filter(|component| component.pods > 0) {
            let mut rules = BTreeMap::new();
            for (permission, premise) in &component.permissions {
                if !rules.contains_key(&permission.namespace) {
                    rules.insert(
                        &permission.namespace,
                        kubectl::rules(self.world, component, &permission.namespace).await?,
                    );
                }
                if !kubectl::allows(&rules[&permission.namespace], permission) {
                    let (site, name) = (component.site.join("/serviceAccountName"), &component.id().name);
                    let failure =
                        kubectl::forbidden(component, permission).into_failure(Outcome::RequestsSucceed, site, name);
                    self.world.report(failure.resting_on(premise.clone()));
                    break;
                }
            }
        }
        Ok(())
    }
}

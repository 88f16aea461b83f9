//! Compares how client-driven updates and Deployments ended, from the recorded state of the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::names::image::NameParts;
use squall_referee::evidence::ArmRecord;
use squall_referee::history::{History, Subject, World};

use crate::runner::{NoteKind, Record};

/// What drives an update.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Method {
    /// The client scales two ReplicationControllers.
    RollingUpdate,
    /// The controller-manager scales two ReplicaSets.
    Deployment,
}

/// The course of the update in one arm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Update {
    /// What drove the update.
    pub method: Method,
    /// The name of the arm.
    pub arm: String,
    /// The description of the arm's first fault.
    pub fault: String,
    /// The pods by version when that fault was injected.
    pub pods_at_fault: BTreeMap<String, usize>,
    /// The pods by version at the end of the run.
    pub pods_at_end: BTreeMap<String, usize>,
    /// Whether only the new version is left, with all its pods ready.
    pub finished: bool,
}

/// Returns the updates that met a fault, if the scenario is about `rolling-update`.
#[must_use]
pub fn updates(record: &Record) -> Vec<Update> {
    let is_rolling_update = |args: &[String]| args.iter().any(|word| word == "rolling-update");
    let notes = record
        .notes
        .iter()
        .filter(|note| matches!(&note.kind, NoteKind::CommandStarted { args } if is_rolling_update(args)));
    let client_driven: Vec<&String> = notes.map(|note| &note.arm).collect();
    if client_driven.is_empty() {
        return Vec::new();
    }
    let end = record.history.state_at(Duration::MAX);
    let update = |arm: &ArmRecord| {
        let fault = record.faults.iter().find(|fault| fault.arm == arm.name && fault.receipt.took_effect)?;
        let method = if client_driven.contains(&&arm.name) { Method::RollingUpdate } else { Method::Deployment };
        Some(Update {
            method,
            arm: arm.name.clone(),
            fault: fault.text.clone(),
            pods_at_fault: pods_by_version(&record.history.state_at(fault.from), arm.namespace()),
            pods_at_end: pods_by_version(&end, arm.namespace()),
            finished: is_converged(method, &end, arm.namespace())?
                && has_replaced_pods(&record.history, &end, arm.namespace()),
        })
    };
    record.arms.iter().filter_map(update).collect()
}

/// Returns `None` if the namespace has nothing that this method could have updated.
fn is_converged(method: Method, world: &World, namespace: &str) -> Option<bool> {
    let pods = || world.active_pods().filter(|pod| pod.metadata.namespace == namespace);
    pods().next()?;
    let is_converged = match method {
        Method::RollingUpdate => {
            let mut controllers = world.controllers().filter(|controller| controller.metadata.namespace == namespace);
            // The command's first write puts this annotation on the old controller, and its last write deletes that one.
            match (controllers.next(), controllers.next()) {
                (Some(only), None) => {
                    !only.metadata.annotations.contains_key("kubectl.kubernetes.io/next-controller-id")
                }
                _ => false,
            }
        }
        Method::Deployment => {
            let deployment = world.deployments().find(|deployment| deployment.metadata.namespace == namespace)?;
            let status = &deployment.status;
            status.observed_generation >= deployment.metadata.generation
                && [status.replicas, status.updated_replicas] == [deployment.spec.replicas.unwrap_or(1); 2]
        }
    };
    Some(is_converged && pods().all(is_pod_ready))
}

/// Returns whether the first pod of a namespace is no longer active. An update that never began has converged too.
fn has_replaced_pods(history: &History, end: &World, namespace: &str) -> bool {
    let mut objects = history.changes.iter().map(|change| &change.object);
    let first = objects.find(|object| matches!(object, Subject::Pod(_)) && object.meta().namespace == namespace);
    first.is_some_and(|first| end.active_pods().all(|pod| pod.metadata.uid != first.meta().uid))
}

fn pods_by_version(world: &World, namespace: &str) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for pod in world.pods().filter(|pod| pod.metadata.namespace == namespace && is_pod_active(pod)) {
        let image = pod.spec.containers.first().map_or("", |container| container.image.as_str());
        *counts.entry(NameParts::split(image).version().to_owned()).or_default() += 1;
    }
    counts
}

/// Formats updates as tables, with a `rolling-update` beside a Deployment where there are both. Each table follows an
/// empty line.
#[must_use]
pub fn side_by_side(updates: &[Update]) -> Vec<String> {
    const LABELS: [&str; 6] = ["", "driven by", "fault", "pods at the fault", "pods at the end", "result"];
    let [mut left, mut right] = [Method::RollingUpdate, Method::Deployment]
        .map(|method| updates.iter().filter(move |update| update.method == method).map(column));
    let mut lines = Vec::new();
    loop {
        let columns: Vec<[String; 6]> = left.next().into_iter().chain(right.next()).collect();
        let Some(width) = columns.iter().flatten().map(|cell| cell.chars().count()).max() else { return lines };
        lines.push(String::new());
        for (row, label) in LABELS.iter().enumerate() {
            let cells: Vec<String> = columns.iter().map(|column| format!("{:width$}", column[row])).collect();
            lines.push(format!("  {label:20}{}", cells.join("   ")).trim_end().to_owned());
        }
    }
}

fn column(update: &Update) -> [String; 6] {
    let (name, driver) = match update.method {
        Method::RollingUpdate => ("rolling-update", "the client"),
        Method::Deployment => ("Deployment", "the controller-manager"),
    };
    let result = match (update.finished, update.pods_at_end.len()) {
        (true, _) => "finished",
        (false, 0 | 1) => "not finished",
        (false, _) => "left half done",
    };
    let pods = |counts: &BTreeMap<String, usize>| {
        let parts: Vec<String> = counts.iter().map(|(version, count)| format!("{count} on {version}")).collect();
        if parts.is_empty() { "none".to_owned() } else { parts.join(", ") }
    };
    [
        if update.arm.eq_ignore_ascii_case(name) { name.to_owned() } else { format!("{name} ({})", update.arm) },
        driver.to_owned(),
        update.fault.clone(),
        pods(&update.pods_at_fault),
        pods(&update.pods_at_end),
        result.to_owned(),
    ]
}

//! Predicts what a fix does to requests. It replaces the pods of the fixed workloads with those of their final state,
//! and diagnoses each path to them before and after. Everything else on the paths stays as it is in the cluster.
//!
//! The final state comes from a simulation of the fix. Without one, it is assumed that the fix completes the rollout.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::{Pod, PodCondition, PodTemplateSpec};
use squall_api::kinds::is_pod_ready;
use squall_api::metav1::v1::OwnerReference;
use squall_api::patch::Patch;
use squall_api::{Kind, Object};
use squall_workload::service_ports::running_containers;

use super::route_table;
use super::workload::{Workload, containers, top_workload};
use super::workload_paths::{Paths, is_server};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{ASSUMED_UID, Changes, Snapshot};

/// Shares that differ by less than this are equal, but for rounding errors.
const TOLERANCE: f64 = 1e-6;

/// A workload as a fix leaves it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FinalState {
    pub workload: Target,
    /// Its spec, or `None` if it is gone.
    pub spec: Option<Value>,
    /// Its active pods.
    pub pods: Vec<Pod>,
}

/// What a fix does to requests. Later variants are worse. Each text is a clause that names the path and the cause.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// Nothing in the objects makes a request fail after the fix.
    Served,
    /// Requests fail after the fix, but no more than before.
    StillFailing(String),
    /// The fix may make requests fail, or a path could not be examined.
    Unknown(String),
    /// More requests fail after the fix.
    Worse(String),
}

/// Replaces each remedy that would make more requests fail with a warning against it.
pub fn without_harmful_remedies(snapshot: &Snapshot, object: &Object, mut finding: Finding) -> Finding {
    if !snapshot.is_settled() {
        return finding;
    }
    for remedy in std::mem::take(&mut finding.remedies) {
        match assume_success(snapshot, object, &remedy).map(|end| effect(snapshot, &[end])) {
            Some(Effect::Worse(harm)) => finding = finding.advise(format!("do not {} yet: {harm}", remedy.summary)),
            _ => finding.remedies.push(remedy),
        }
    }
    finding
}

/// Returns the worst effect on any path to the workloads in `ends`.
pub fn effect(snapshot: &Snapshot, ends: &[FinalState]) -> Effect {
    let (mut changes, mut paths) = (Changes::new(), Vec::new());
    for end in ends.iter().filter(|end| is_server(end.workload.kind)) {
        let Some(workload) = snapshot.known(&end.workload).and_then(|object| Workload::of(snapshot, object)) else {
            return Effect::Unknown(format!("{} or its pods could not be read", end.workload));
        };
        let found = Paths::to(&workload, &Vec::from_iter(end.pods.iter().map(|pod| &pod.metadata.labels)));
        let mut kinds = vec![Kind::Service];
        if !found.entries.is_empty() {
            kinds.extend(route_table::kinds(snapshot).chain(Kind::from_user_name("networkpolicies")));
            changes.extend(changes_of(&workload, end));
            paths.push(found);
        }
        if let Some(unread) = kinds.into_iter().find_map(|it| snapshot.require_list(it, &end.workload.namespace).err())
        {
            return Effect::Unknown(format!(
                "its effect on requests depends on {}, which could not be read",
                unread.what
            ));
        }
    }
    if paths.is_empty() {
        return Effect::Served;
    }
    let entries = || paths.iter().flat_map(|paths| paths.entries.iter().map(move |entry| (paths, entry)));
    let follow = |state: &Snapshot| Vec::from_iter(entries().map(|(paths, entry)| paths.follow(state, entry)));
    // The present is an assumed state too, so that both diagnoses rest on the same kinds of evidence.
    let (before, after) = (snapshot.assuming(&Changes::new(), follow), snapshot.assuming(&changes, follow));
    let effects =
        entries().zip(before.iter().zip(&after)).map(|((_, entry), (before, after))| compare(entry, before, after));
    effects.max().unwrap_or(Effect::Served)
}

fn compare(entry: &Object, before: &Finding, after: &Finding) -> Effect {
    let entry = Target::from(entry);
    let cause = after.chain.first().map(ToString::to_string).unwrap_or_default();
    if after.loss.certain > before.loss.certain + TOLERANCE {
        let [before, after] = [before, after].map(|it| it.loss.certain * 100.0);
        Effect::Worse(format!(
            "{after:.0}% of the requests to {entry} would fail instead of {before:.0}%, because {cause}"
        ))
    } else if after.reason == Reason::Unreadable {
        Effect::Unknown(cause)
    } else if after.loses_requests() {
        Effect::StillFailing(format!("requests to {entry} would still fail, because {cause}"))
    } else if before.loss.certain < 1.0 && after.loss.doubtful > before.loss.doubtful + TOLERANCE {
        let new = after.other_causes.iter().find(|link| !before.other_causes.contains(link));
        Effect::Unknown(format!("requests to {entry} may then fail: {}", new.map_or(cause, ToString::to_string)))
    } else {
        Effect::Served
    }
}

/// Returns the state of a workload whose rollout `remedy` has completed. Each pod is replaced on its own node.
fn assume_success(snapshot: &Snapshot, diagnosed: &Object, remedy: &Remedy) -> Option<FinalState> {
    let has_template = |kind: Kind| is_server(kind) && kind != Kind::Pod;
    let mut targets = remedy.actions.iter().filter_map(Action::target).filter(|target| has_template(target.kind));
    let object = match targets.next() {
        Some(target) => top_workload(snapshot, snapshot.known(target)?),
        None => Some(diagnosed).filter(|it| has_template(it.kind()) && it.meta().deletion_timestamp.is_none())?,
    };
    let workload = Workload::of(snapshot, object)?;
    let mut json = workload.json.clone();
    for action in remedy.actions.iter().filter(|action| action.target() == Some(&workload.target())) {
        match action {
            Action::Patch { patch_type, patch, .. } => {
                Patch::parse(*patch_type, patch.to_string().as_bytes()).ok()?.apply(&mut json, None).ok()?;
            }
            Action::Undo { .. } => json["spec"]["template"] = json!(workload.previous()?.template),
            Action::Delete { .. } => return None,
            _ => {}
        }
    }
    // The outcome of a command of another tool is unknown, and so is that of a change to a Service.
    let is_foreign = |action: &Action| action.target().is_none_or(|target| target.kind == Kind::Service);
    if remedy.actions.iter().any(is_foreign) {
        return None;
    }
    let template: PodTemplateSpec = serde_json::from_value(json["spec"]["template"].clone()).ok()?;
    let pods = workload.active_pods().enumerate().map(|(index, replaced)| {
        let mut pod = Pod { metadata: template.metadata.clone(), spec: template.spec.clone(), ..Pod::default() };
        pod.metadata.name = format!("{}-new-{index}", workload.meta().name);
        pod.metadata.namespace.clone_from(&workload.meta().namespace);
        pod.spec.node_name.clone_from(&replaced.spec.node_name);
        let ready = PodCondition { r#type: "Ready".to_owned(), status: "True".to_owned(), ..PodCondition::default() };
        pod.status.conditions.push(ready);
        pod
    });
    Some(FinalState { workload: workload.target(), pods: pods.collect(), spec: Some(json["spec"].take()) })
}

/// Returns how the objects of a workload differ in its final state.
fn changes_of(workload: &Workload<'_>, end: &FinalState) -> Changes {
    let real: Vec<&Pod> = workload.active_pods().collect();
    let mut changes: Changes = workload.pods().map(|pod| (Target::of(pod), None)).collect();
    let mut json = workload.json.clone();
    json["spec"] = end.spec.clone().unwrap_or_default();
    changes.insert(workload.target(), end.spec.as_ref().and_then(|_| Object::from_json(end.workload.kind, json).ok()));
    let preceding = workload.preceding().map(|revision| revision.template);
    let templates = Vec::from_iter(preceding.iter().chain([&workload.template]));
    let by_name: BTreeMap<&str, &Pod> = real.iter().map(|it| (&*it.metadata.name, *it)).collect();
    for (index, pod) in end.pods.iter().enumerate() {
        let namesake = by_name.get(pod.metadata.name.as_str()).copied();
        let pod = match namesake.filter(|real| real.metadata.uid == pod.metadata.uid && is_pod_ready(real)) {
            Some(untouched) => untouched.clone(),
            None => assumed_pod(workload, pod, namesake.or(real.get(index).or(real.last()).copied()), &templates),
        };
        changes.insert(Target::of(&pod), Some(pod.into()));
    }
    changes
}

/// Completes a pod that does not run yet. Controllers and webhooks add labels and containers to a pod, so it gets those
/// that the real pod `model` has beyond the `templates` of its workload.
fn assumed_pod(workload: &Workload<'_>, pod: &Pod, model: Option<&Pod>, templates: &[&PodTemplateSpec]) -> Pod {
    let mut pod = pod.clone();
    pod.metadata.uid = format!("{ASSUMED_UID}{}", pod.metadata.name);
    "unknown".clone_into(&mut pod.status.pod_ip);
    if workload.object.kind() != Kind::Pod {
        let (info, meta) = (workload.object.kind().info(), workload.meta());
        pod.metadata.owner_references = vec![OwnerReference {
            api_version: info.api_version(),
            kind: info.kind.to_owned(),
            name: meta.name.clone(),
            uid: meta.uid.clone(),
            controller: Some(true),
            ..OwnerReference::default()
        }];
    }
    let Some(model) = model else { return pod };
    for (key, value) in model.metadata.labels.iter().filter(|(key, _)| *key != REVISION_LABEL) {
        if templates.iter().all(|template| !template.metadata.labels.contains_key(key)) {
            pod.metadata.labels.entry(key.clone()).or_insert_with(|| value.clone());
        }
    }
    for container in running_containers(&model.spec) {
        let specs = templates.iter().map(|template| &template.spec).chain([&pod.spec]);
        if specs.flat_map(containers).all(|own| own.name != container.name) {
            pod.spec.containers.push(container.clone());
        }
    }
    pod
}

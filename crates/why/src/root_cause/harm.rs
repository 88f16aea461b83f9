//! Checks every proposed remedy for what it would cost the user, such as data or capacity.

use serde_json::Value;
use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::is_pod_ready;
use squall_api::{Kind, Object};

use super::workload::{Controller, Workload};
use super::{node, release, termination, volume};
use crate::finding::Finding;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod, typed};
use crate::status::{claims_of, is_working};
use crate::text::mentions;

/// Words that are common in the names of scratch volumes. A new pod recreates the files of such a volume.
const SCRATCH_WORDS: [&str; 11] =
    ["tmp", "temp", "cache", "scratch", "logs", "shm", "sock", "conf", "cert", "istio", "linkerd"];
/// A patch that mentions one of these fields may remove a protection. The names are in lower case.
const PROTECTIONS: [&str; 7] =
    ["readinessgates", "schedulinggates", "affinity", "whenunsatisfiable", "/requests", "partition", "/taints"];

/// What a write would lose. Later variants are worse.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    /// The user can undo the write. The remedy is listed after the harmless remedies, with a warning.
    Reversible(&'static str),
    /// Only the user can tell whether the write is safe. The remedy is only described as a last resort, without a
    /// command.
    Grave(String),
}

/// Orders the remedies of a finding, and withholds the commands that are not safe to paste.
pub fn review(snapshot: &Snapshot, mut finding: Finding) -> Finding {
    let mut costly: Vec<Remedy> = Vec::new();
    for remedy in std::mem::take(&mut finding.remedies) {
        match remedy.actions.iter().filter_map(|action| loss(snapshot, action)).max() {
            Some(Loss::Grave(risk)) => {
                finding = finding.last_resort(format!("as a last resort, {}; {risk}", remedy.summary));
            }
            _ if remedy.actions.iter().any(Action::shows_environment) => {
                finding = finding.advise(format!("{}; the command would show environment values", remedy.summary));
            }
            Some(Loss::Reversible(risk)) if remedy.trade_off.is_none() => costly.push(remedy.but(risk)),
            Some(Loss::Reversible(_)) => costly.push(remedy),
            None => finding.remedies.push(remedy),
        }
    }
    finding.remedies(costly)
}

fn loss(snapshot: &Snapshot, action: &Action) -> Option<Loss> {
    let find = |target: &Target| snapshot.known(target);
    match action {
        Action::Delete { target } => of_deletion(snapshot, find(target)?),
        Action::ForceDelete { target } => Some(of_forced_deletion(snapshot, find(target).and_then(as_pod))),
        Action::Patch { target, patch, .. } => of_patch(snapshot, find(target)?, patch),
        Action::Scale { target, replicas } => of_scaling(&Workload::of(snapshot, find(target)?)?, *replicas),
        Action::Undo { target, .. } => {
            let workload = Workload::of(snapshot, find(target)?)?;
            let has_written = |pod: &Pod| !workload.is_old(pod) && is_pod_ready(pod) && claims_of(pod).next().is_some();
            let has_new_data = workload.pods().any(has_written);
            has_new_data
                .then(downgrade)
                .or_else(|| replaced_data(&workload))
                .or(Some(Loss::Reversible("the new revision is not deployed")))
        }
        Action::HelmRollback { target, .. } => of_helm_rollback(snapshot, target),
        Action::Uncordon { target } => {
            let taints = &snapshot.node(&target.name)?.spec.taints;
            let is_leaving = taints.iter().any(|it| mentions(&it.key, &["tobedeleted", "disrupt", "termination"]));
            is_leaving.then(|| Loss::Grave(format!("{target} is being removed, and its new pods would be lost")))
        }
        Action::Create { .. }
        | Action::Resume { .. }
        | Action::Recreate { .. }
        | Action::Run { .. }
        | Action::Untaint { .. }
        | Action::AwaitRollout { .. }
        | Action::AwaitUpdated { .. } => None,
    }
}

fn of_deletion(snapshot: &Snapshot, object: &Object) -> Option<Loss> {
    match object {
        Object::Pod(pod) => local_data(pod).or_else(|| {
            let workload = is_pod_ready(pod).then(|| Workload::controlling(snapshot, object))??;
            let is_degraded = workload.active_pods().any(|other| !is_pod_ready(other));
            Some(match workload.controller {
                Controller::StatefulSet(_) if is_degraded => Loss::Grave(format!(
                    "{} is ready while other members are not, so the app may lose its quorum or its last pod",
                    pod.metadata.name
                )),
                _ => Loss::Reversible("a ready pod stops"),
            })
        }),
        Object::Node(_) => Some(Loss::Grave(termination::ONLY_IF_OFF.to_owned())),
        Object::Secret(_) => running_operation(snapshot, object).or(Some(Loss::Reversible("Helm forgets a revision"))),
        _ => {
            let volume = volume::volume_of(snapshot, &typed::<PersistentVolumeClaim>(object)?)?;
            let is_lost = volume.to_json()["spec"]["persistentVolumeReclaimPolicy"] != "Retain";
            is_lost.then(|| Loss::Grave(format!("the data in {} may be deleted", Target::from(volume))))
        }
    }
}

fn of_forced_deletion(snapshot: &Snapshot, pod: Option<&Pod>) -> Loss {
    let is_replaceable = |pod: &Pod| {
        node::is_lost(snapshot, &pod.spec.node_name)
            && claims_of(pod).next().is_none()
            && local_data(pod).is_none()
            && pod.metadata.owner_references.iter().all(|owner| matches!(&*owner.kind, "ReplicaSet" | "DaemonSet"))
    };
    if pod.is_some_and(is_replaceable) {
        return Loss::Reversible(termination::ONLY_IF_OFF);
    }
    let risk = "first make sure that its containers have stopped or its machine is off, or else two copies of the pod \
                may write the same data";
    Loss::Grave(risk.to_owned())
}

fn of_patch(snapshot: &Snapshot, object: &Object, patch: &Value) -> Option<Loss> {
    if patch.pointer("/metadata/finalizers").is_some() {
        return Some(Loss::Grave("that skips the cleanup, which can leave data or cloud resources behind".to_owned()));
    }
    if let Object::PodDisruptionBudget(budget) = object {
        return Some(match patch.pointer("/spec/maxUnavailable") {
            Some(_) if budget.status.current_healthy <= 1 => {
                Loss::Grave("the only ready pod is then evicted, and the app is down until it is replaced".to_owned())
            }
            _ => Loss::Reversible("the budget protects fewer pods"),
        });
    }
    let text = patch.to_string();
    let lowered = mentions(&text, &PROTECTIONS).then_some(Loss::Reversible("a protection no longer applies"));
    let is_workload = object.kind().info().group == "apps" && object.kind() != Kind::ReplicaSet;
    let Some(workload) = is_workload.then(|| Workload::of(snapshot, object)).flatten() else { return lowered };
    let strategy = &patch["spec"]["strategy"];
    let stops_all = strategy["type"] == "Recreate"
        || strategy["rollingUpdate"]["maxUnavailable"].as_i64() >= Some(workload.desired.into())
        || patch.pointer("/spec/updateStrategy/type").is_some();
    let data = replaced_data(&workload).filter(|_| text.contains("template"));
    data.or(stops_all.then_some(Loss::Reversible("the last ready pod may stop"))).or(lowered)
}

/// Finds the local data that a change of the template would lose.
///
/// Old pods are ignored, because the user's own rollout replaces them anyway. An unready pod is assumed to have data
/// only in a StatefulSet.
fn replaced_data(workload: &Workload<'_>) -> Option<Loss> {
    let is_set = matches!(workload.controller, Controller::StatefulSet(_));
    workload.active_pods().filter(|pod| !workload.is_old(pod) && (is_set || is_pod_ready(pod))).find_map(local_data)
}

fn of_scaling(workload: &Workload<'_>, replicas: i32) -> Option<Loss> {
    if workload.desired == 1 && replicas > 1 && workload.json["spec"]["strategy"]["type"] == "Recreate" {
        return Some(Loss::Grave("its strategy Recreate suggests that two pods must never run together".to_owned()));
    }
    (replicas < workload.desired).then_some(Loss::Reversible("the workload has less capacity"))
}

fn of_helm_rollback(snapshot: &Snapshot, target: &Target) -> Option<Loss> {
    let record = crate::helm::records(snapshot, &target.namespace)?.remove(target.name.as_str())?;
    let mut stores = ["statefulsets", "pvc"].into_iter().flat_map(|kind| snapshot.all(kind, &target.namespace));
    let has_data = stores.any(|it| crate::helm::release_of(it) == Some(target.name.as_str()));
    (has_data.then(downgrade))
        .or_else(|| running_operation(snapshot, record.secret))
        .or(Some(Loss::Reversible("the earlier version runs again")))
}

fn running_operation(snapshot: &Snapshot, record: &Object) -> Option<Loss> {
    let risk = "first make sure that Helm no longer runs, because its default timeout has not expired yet";
    (snapshot.age(record) <= release::TIMEOUT_SECONDS).then(|| Loss::Grave(risk.to_owned()))
}

fn downgrade() -> Loss {
    Loss::Grave(
        "the new version may have converted the data, which the earlier one can damage, so make a backup".into(),
    )
}

fn local_data(pod: &Pod) -> Option<Loss> {
    let mut local =
        pod.spec.volumes.iter().filter(|it| {
            is_working(pod) && (it.volume_source.empty_dir.is_some() || it.volume_source.ephemeral.is_some())
        });
    let volume = &local.find(|volume| !mentions(&volume.name, &SCRATCH_WORDS))?.name;
    Some(Loss::Grave(format!("{} then loses its local volume {volume}, so save that data first", pod.metadata.name)))
}

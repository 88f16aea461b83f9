//! Explains what a PersistentVolumeClaim is waiting for, and which claim blocks a pod.

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::{KeptObject, is_pod_terminal};

use crate::facts::Facts;
use crate::pod::trimmed;
use crate::storage::{Storage, claims_of, uses};
use crate::{Answer, Evidence};

/// The legacy annotation for a claim's storage class, from before the field existed.
const CLASS: &str = "volume.beta.kubernetes.io/storage-class";
/// The finalizer that keeps a claim while a pod uses it.
const PROTECTION: &str = "kubernetes.io/pvc-protection";

/// Explains what a claim waits for.
pub fn of(claim: &PersistentVolumeClaim, facts: &Facts) -> Answer {
    let phase = match claim.status.phase.as_str() {
        "" => "Pending",
        phase => phase,
    };
    let own = Evidence::of(claim.clone(), format!("phase {phase}"));
    let users = || facts.pods.iter().filter(|pod| !is_pod_terminal(pod) && uses(pod, &claim.metadata.name));
    if claim.metadata.deletion_timestamp.is_some() {
        let user = users().next().filter(|_| claim.metadata.finalizers.iter().any(|one| one == PROTECTION));
        let answer = match user {
            Some(pod) => {
                let says = format!("cannot be deleted while the pod {} uses it", pod.metadata.name);
                Answer::held("InUse", says).with([Evidence::of(pod.clone(), "uses it")])
            }
            None => Answer::held("Finalizers", "is being deleted, and is waiting for its finalizers"),
        };
        return answer.with([own]);
    }
    let answer = match phase {
        "Bound" => Answer::free(format!("is bound to the volume {}", claim.spec.volume_name)),
        "Lost" => Answer::held("Lost", format!("has lost its volume {}, which no longer exists", claim.spec.volume_name)),
        _ => pending(claim, &facts.storage, users().next(), facts),
    };
    answer.with([own])
}

/// Explains an unbound claim. `user` is a pod that already uses the claim, if any.
fn pending(claim: &PersistentVolumeClaim, storage: &Storage, user: Option<&Pod>, facts: &Facts) -> Answer {
    let size = claim.spec.resources.requests.get("storage").map(|size| size.string.as_str()).unwrap_or_default();
    let wanted = format!("{size} with {}", claim.spec.access_modes.join(" and "));
    let named = &claim.spec.volume_name;
    if !named.is_empty() {
        let is_there = storage.volumes.iter().flatten().any(|volume| volume.metadata.name == *named);
        let how = if is_there || storage.volumes.is_none() { "is not available to it" } else { "does not exist" };
        return Answer::held("Volume", format!("is waiting for the volume {named}, which {how}"));
    }
    let class = claim.spec.storage_class_name.as_ref().or_else(|| claim.metadata.annotations.get(CLASS));
    let Some(name) = class.filter(|name| !name.is_empty()) else {
        let why = if class.is_some() { "its class is empty" } else { "it has no class, and there is no default class" };
        return Answer::held("Volume", format!("is waiting for a volume of {wanted}: {why}, so none will be provisioned"));
    };
    let Some(classes) = &storage.classes else {
        return Answer::held("Volume", format!("is waiting for a volume of {wanted} of the class {name}"));
    };
    let Some(class) = classes.iter().find(|class| class.metadata.name == *name) else {
        // A manually created volume may name a class that does not exist.
        let others = match others(classes) {
            Some(others) => format!("; available classes: {others}"),
            None => String::new(),
        };
        return Answer::held("Class", format!("is waiting for the class {name}, which does not exist{others}"));
    };
    let text = |field: &str| class.at(field).and_then(|value| value.as_str()).unwrap_or_default();
    if text("volumeBindingMode") == "WaitForFirstConsumer" && user.is_none_or(|pod| pod.spec.node_name.is_empty()) {
        return match user {
            None => Answer::held("Consumer", "is waiting for its first consumer: no pod uses it yet"),
            Some(pod) => {
                let says = format!("is waiting for its first consumer: the pod {} has no node yet", pod.metadata.name);
                Answer::held("Consumer", says).with([Evidence::of(pod.clone(), "no nodeName")])
            }
        };
    }
    let failed = facts.last_event(&claim.metadata.uid, &["ProvisioningFailed", "FailedBinding"]);
    if let Some(event) = failed {
        return Answer::held("Volume", format!("is waiting for a volume of {wanted}: {}", trimmed(&event.message)))
            .with([Evidence::of(event.clone(), format!("event {}", event.reason))]);
    }
    let provisioner = text("provisioner");
    let says = match provisioner {
        "kubernetes.io/no-provisioner" => format!(
            "is waiting for a volume of {wanted} of the class {name}: no available volume fits, and this class has no provisioner"
        ),
        _ => format!("is waiting for {provisioner} to provision its volume of {wanted} (class {name})"),
    };
    Answer::held(if provisioner == "kubernetes.io/no-provisioner" { "Volume" } else { "Provisioner" }, says)
        .with([Evidence::of(class.clone(), format!("provisioner {provisioner}"))])
}

/// Lists the existing classes, starting with the default class.
fn others(classes: &[KeptObject]) -> Option<String> {
    let mut names: Vec<(bool, &str)> =
        classes.iter().map(|class| (!class.is_default_class(), class.metadata.name.as_str())).collect();
    names.sort_unstable();
    let names: Vec<&str> = names.into_iter().map(|(_, name)| name).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

/// Explains an unscheduled pod by the first claim that blocks it. Returns `None` if no claim does. A claim that is
/// waiting for its first consumer does not count, because it is waiting for this pod.
pub fn of_pod(pod: &Pod, facts: &Facts) -> Option<Answer> {
    let claims = facts.storage.claims.as_ref()?;
    claims_of(pod).find_map(|name| {
        let is_meant = |claim: &&PersistentVolumeClaim| {
            claim.metadata.name == name && claim.metadata.namespace == pod.metadata.namespace
        };
        let Some(claim) = claims.iter().find(is_meant) else {
            return Some(Answer::held("Claim", format!("is waiting for its claim {name}, which does not exist")));
        };
        let answer = of(claim, facts);
        let gate = answer.gate.filter(|gate| *gate != "Consumer")?;
        let says = format!("is waiting for its claim {name}, which {}", answer.says);
        Some(Answer { gate: Some(gate), says, ..answer })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::{Kind, Object};

    use super::*;

    fn class(name: &str, mode: &str, provisioner: &str) -> KeptObject {
        let kind = Kind::of_manifest("storage.k8s.io/v1", "StorageClass").unwrap();
        let json = json!({"metadata": {"name": name}, "volumeBindingMode": mode, "provisioner": provisioner});
        let Object::Kept(class) = Object::from_json(kind, json).unwrap() else { unreachable!("StorageClass is schema-defined") };
        *class
    }

    fn claim(mut spec: Value, phase: &str) -> PersistentVolumeClaim {
        spec["accessModes"] = json!(["ReadWriteOnce"]);
        spec["resources"] = json!({"requests": {"storage": "1Gi"}});
        let json = json!({"metadata": {"name": "data", "uid": "c"}, "spec": spec, "status": {"phase": phase}});
        serde_json::from_value(json).unwrap()
    }

    fn pod(node: &str) -> Pod {
        let volumes = json!([{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]);
        let json = json!({"metadata": {"name": "db-0"}, "spec": {"nodeName": node, "volumes": volumes}});
        serde_json::from_value(json).unwrap()
    }

    fn facts(pods: Vec<Pod>) -> Facts {
        let classes = vec![
            class("fast", "Immediate", "csi.example.com"),
            class("local", "WaitForFirstConsumer", "squall.dev/files"),
            class("manual", "Immediate", "kubernetes.io/no-provisioner"),
        ];
        let storage = Storage { claims: Some(Vec::new()), classes: Some(classes), volumes: Some(Vec::new()) };
        Facts { pods, storage: storage.into(), ..Facts::default() }
    }

    #[test]
    fn a_claim_says_what_it_waits_for() {
        let told = |spec: Value, phase: &str, pods: Vec<Pod>| {
            let answer = of(&claim(spec, phase), &facts(pods));
            (answer.gate, answer.says)
        };
        let of_class = |name: &str| json!({"storageClassName": name});
        for (spec, pods, gate, says) in [
            (json!({"volumeName": "disk"}), vec![], "Volume", "is waiting for the volume disk, which does not exist"),
            (
                json!({}),
                vec![],
                "Volume",
                "is waiting for a volume of 1Gi with ReadWriteOnce: it has no class, and there is no default class, so none will be provisioned",
            ),
            (
                of_class("slow"),
                vec![],
                "Class",
                "is waiting for the class slow, which does not exist; available classes: fast, local, manual",
            ),
            (of_class("local"), vec![], "Consumer", "is waiting for its first consumer: no pod uses it yet"),
            (
                of_class("local"),
                vec![pod("")],
                "Consumer",
                "is waiting for its first consumer: the pod db-0 has no node yet",
            ),
            (
                of_class("local"),
                vec![pod("node-0")],
                "Provisioner",
                "is waiting for squall.dev/files to provision its volume of 1Gi with ReadWriteOnce (class local)",
            ),
            (
                of_class("manual"),
                vec![],
                "Volume",
                "is waiting for a volume of 1Gi with ReadWriteOnce of the class manual: no available volume fits, and this class has no provisioner",
            ),
        ] {
            assert_eq!(told(spec.clone(), "Pending", pods), (Some(gate), says.to_owned()), "{spec}");
        }
        let bound = told(json!({"volumeName": "disk"}), "Bound", vec![]);
        assert_eq!(bound, (None, "is bound to the volume disk".to_owned()));
    }

    #[test]
    fn a_claim_that_is_deleted_waits_for_its_pods() {
        let mut going = claim(json!({}), "Bound");
        going.metadata.deletion_timestamp = Some(squall_api::metav1::v1::Time::default());
        going.metadata.finalizers.push(PROTECTION.to_owned());
        let answer = of(&going, &facts(vec![pod("node-0")]));
        assert_eq!(answer.says, "cannot be deleted while the pod db-0 uses it");
        assert_eq!(of(&going, &facts(vec![])).gate, Some("Finalizers"));
    }

    #[test]
    fn a_pod_waits_for_its_claim_but_not_for_one_that_waits_for_it() {
        let with = |claims: Vec<PersistentVolumeClaim>| {
            let mut facts = facts(vec![pod("")]);
            let storage = Storage { claims: Some(claims), ..Storage::clone(&facts.storage) };
            facts.storage = storage.into();
            of_pod(&pod(""), &facts).map(|answer| answer.says)
        };
        assert_eq!(with(vec![]).unwrap(), "is waiting for its claim data, which does not exist");
        let slow = with(vec![claim(json!({"storageClassName": "slow"}), "Pending")]).unwrap();
        assert!(slow.starts_with("is waiting for its claim data, which is waiting for the class slow"), "{slow}");
        assert_eq!(with(vec![claim(json!({"storageClassName": "local"}), "Pending")]), None);
        assert_eq!(with(vec![claim(json!({}), "Bound")]), None);
    }
}

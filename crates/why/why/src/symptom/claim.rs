//! Explains what a PersistentVolumeClaim is waiting for, and which claim blocks a pod.

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::{SchemaDefinedObject, is_pod_terminal};

use super::facts::Facts;
use super::storage::{Storage, claims_of, uses};
use crate::cause::Cause;
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::text::trimmed;

/// The legacy annotation for a claim's storage class, which predates `spec.storageClassName`.
const CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";
/// The finalizer that keeps a claim while a pod uses it.
const PROTECTION_FINALIZER: &str = "kubernetes.io/pvc-protection";

/// Explains what a claim waits for.
pub fn explain_claim(claim: &PersistentVolumeClaim, facts: &Facts) -> Explanation {
    let phase = match claim.status.phase.as_str() {
        "" => "Pending",
        phase => phase,
    };
    let evidence = Evidence::about(claim.clone(), format!("phase {phase}"));
    let users = || facts.pods.iter().filter(|pod| !is_pod_terminal(pod) && uses(pod, &claim.metadata.name));
    if claim.metadata.deletion_timestamp.is_some() {
        let user = users()
            .next()
            .filter(|_| claim.metadata.finalizers.iter().any(|finalizer| finalizer == PROTECTION_FINALIZER));
        let explanation = match user {
            Some(pod) => {
                let message = format!("cannot be deleted while the pod {} uses it", pod.metadata.name);
                Explanation::blocked(Reason::InUse, message).with_evidence([Evidence::about(pod.clone(), "uses it")])
            }
            None => Explanation::blocked(Reason::Finalizers, "is being deleted, and is waiting for its finalizers"),
        };
        return explanation.with_evidence([evidence]);
    }
    let explanation = match phase {
        "Bound" if claim.status.conditions.iter().any(|condition| condition.r#type == "FileSystemResizePending") => {
            Explanation::unblocked(format!(
                "is bound to the volume {}, whose file system grows once a pod mounts it",
                claim.spec.volume_name
            ))
        }
        "Bound" => Explanation::unblocked(format!("is bound to the volume {}", claim.spec.volume_name)),
        "Lost" => Explanation::blocked(
            Reason::Lost,
            format!("has lost its volume {}, which no longer exists", claim.spec.volume_name),
        ),
        _ => pending(claim, &facts.storage, users().next(), facts),
    };
    explanation.with_evidence([evidence])
}

/// Returns the storage class of a claim. As in Kubernetes, the legacy annotation takes precedence over the field.
pub fn class_of(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.metadata.annotations.get(CLASS_ANNOTATION).or(claim.spec.storage_class_name.as_ref()).map(String::as_str)
}

/// Explains an unbound claim. `user` is a pod that already uses the claim, if any.
fn pending(claim: &PersistentVolumeClaim, storage: &Storage, user: Option<&Pod>, facts: &Facts) -> Explanation {
    let size = claim.spec.resources.requests.get("storage").map(|size| size.string.as_str()).unwrap_or_default();
    let request = format!("{size} with {}", claim.spec.access_modes.join(" and "));
    let volume_name = &claim.spec.volume_name;
    if !volume_name.is_empty() {
        let exists = storage.volumes.iter().flatten().any(|volume| volume.metadata.name == *volume_name);
        let problem = if exists || storage.volumes.is_none() { "is not available to it" } else { "does not exist" };
        return Explanation::blocked(
            Reason::Volume,
            format!("is waiting for the volume {volume_name}, which {problem}"),
        );
    }
    let class = class_of(claim);
    let Some(name) = class.filter(|name| !name.is_empty()) else {
        let reason =
            if class.is_some() { "its class is empty" } else { "it has no class, and there is no default class" };
        return Explanation::blocked(
            Reason::Volume,
            format!("is waiting for a volume of {request}: {reason}, so none will be provisioned"),
        );
    };
    let Some(classes) = &storage.classes else {
        return Explanation::blocked(
            Reason::Volume,
            format!("is waiting for a volume of {request} of the class {name}"),
        );
    };
    let Some(class) = classes.iter().find(|class| class.metadata.name == name) else {
        // A missing class does not make the claim invalid, because it can still bind to a manually created volume with
        // that class name.
        let class_names = match class_names(classes) {
            Some(class_names) => format!("; available classes: {class_names}"),
            None => String::new(),
        };
        return Explanation::blocked(
            Reason::Class,
            format!("is waiting for the class {name}, which does not exist{class_names}"),
        );
    };
    let text = |field: &str| class.at(field).and_then(|value| value.as_str()).unwrap_or_default();
    if text("volumeBindingMode") == "WaitForFirstConsumer" && user.is_none_or(|pod| pod.spec.node_name.is_empty()) {
        return match user {
            None => Explanation::blocked(Reason::Consumer, "is waiting for its first consumer: no pod uses it yet"),
            Some(pod) => {
                let message =
                    format!("is waiting for its first consumer: the pod {} has no node yet", pod.metadata.name);
                Explanation::blocked(Reason::Consumer, message)
                    .with_evidence([Evidence::about(pod.clone(), "no nodeName")])
            }
        };
    }
    let failed = facts.last_event(&claim.metadata.uid, &["ProvisioningFailed", "FailedBinding"]);
    if let Some(event) = failed {
        return Explanation::blocked(
            Reason::Volume,
            format!("is waiting for a volume of {request}: {}", trimmed(&event.message)),
        )
        .caused_by(Cause::Reported(trimmed(&event.message).to_owned()))
        .with_evidence([Evidence::about(event.clone(), format!("event {}", event.reason))]);
    }
    let provisioner = text("provisioner");
    let message = match provisioner {
        "kubernetes.io/no-provisioner" => format!(
            "is waiting for a volume of {request} of the class {name}: no available volume fits, and this class has \
             no provisioner"
        ),
        _ => format!("is waiting for {provisioner} to provision its volume of {request} (class {name})"),
    };
    Explanation::blocked(
        if provisioner == "kubernetes.io/no-provisioner" { Reason::Volume } else { Reason::Provisioner },
        message,
    )
    .with_evidence([Evidence::about(class.clone(), format!("provisioner {provisioner}"))])
}

/// Lists the existing classes, starting with the default class.
fn class_names(classes: &[SchemaDefinedObject]) -> Option<String> {
    let mut names: Vec<(bool, &str)> =
        classes.iter().map(|class| (!class.is_default_class(), class.metadata.name.as_str())).collect();
    names.sort_unstable();
    let names: Vec<&str> = names.into_iter().map(|(_, name)| name).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

/// Explains an unscheduled pod by the first claim that blocks it. Returns `None` if no claim does. A claim that is
/// waiting for its first consumer does not block the pod, because the pod is that consumer.
pub fn explain_blocking_claim(pod: &Pod, facts: &Facts) -> Option<Explanation> {
    let claims = facts.storage.claims.as_ref()?;
    claims_of(pod).find_map(|name| {
        let is_match = |claim: &&PersistentVolumeClaim| {
            claim.metadata.name == name && claim.metadata.namespace == pod.metadata.namespace
        };
        let Some(claim) = claims.iter().find(is_match) else {
            let message = format!("is waiting for its claim {name}, which does not exist");
            return Some(Explanation::blocked(Reason::Claim, message).caused_by(Cause::MissingClaim(name)));
        };
        let explanation = explain_claim(claim, facts);
        let gate = explanation.gate.filter(|gate| *gate != Reason::Consumer)?;
        let message = format!("is waiting for its claim {name}, which {}", explanation.message);
        Some(Explanation { gate: Some(gate), message, ..explanation })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::{Kind, Object};

    use super::*;

    fn class(name: &str, mode: &str, provisioner: &str) -> SchemaDefinedObject {
        let kind = Kind::of_manifest("storage.k8s.io/v1", "StorageClass").unwrap();
        let json = json!({"metadata": {"name": name}, "volumeBindingMode": mode, "provisioner": provisioner});
        let Object::Kept(class) = Object::from_json(kind, json).unwrap() else {
            unreachable!("StorageClass is schema-defined")
        };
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
    fn legacy_annotation_takes_precedence_over_the_class_field() {
        let mut claim = claim(json!({"storageClassName": "local"}), "Pending");
        claim.metadata.annotations.insert(CLASS_ANNOTATION.to_owned(), "retired".to_owned());
        assert_eq!(explain_claim(&claim, &facts(Vec::new())).gate, Some(Reason::Class));
    }

    #[test]
    fn pending_claim_reports_what_it_waits_for() {
        let explain = |spec: Value, phase: &str, pods: Vec<Pod>| {
            let explanation = explain_claim(&claim(spec, phase), &facts(pods));
            (explanation.gate, explanation.message)
        };
        let of_class = |name: &str| json!({"storageClassName": name});
        for (spec, pods, gate, message) in [
            (
                json!({"volumeName": "disk"}),
                vec![],
                Reason::Volume,
                "is waiting for the volume disk, which does not exist",
            ),
            (
                json!({}),
                vec![],
                Reason::Volume,
                "is waiting for a volume of 1Gi with ReadWriteOnce: it has no class, and there is no default class, \
                 so none will be provisioned",
            ),
            (
                of_class("slow"),
                vec![],
                Reason::Class,
                "is waiting for the class slow, which does not exist; available classes: fast, local, manual",
            ),
            (of_class("local"), vec![], Reason::Consumer, "is waiting for its first consumer: no pod uses it yet"),
            (
                of_class("local"),
                vec![pod("")],
                Reason::Consumer,
                "is waiting for its first consumer: the pod db-0 has no node yet",
            ),
            (
                of_class("local"),
                vec![pod("node-0")],
                Reason::Provisioner,
                "is waiting for squall.dev/files to provision its volume of 1Gi with ReadWriteOnce (class local)",
            ),
            (
                of_class("manual"),
                vec![],
                Reason::Volume,
                "is waiting for a volume of 1Gi with ReadWriteOnce of the class manual: no available volume fits, and \
                 this class has no provisioner",
            ),
        ] {
            assert_eq!(explain(spec.clone(), "Pending", pods), (Some(gate), message.to_owned()), "{spec}");
        }
        let bound = explain(json!({"volumeName": "disk"}), "Bound", vec![]);
        assert_eq!(bound, (None, "is bound to the volume disk".to_owned()));
    }

    #[test]
    fn terminating_claim_waits_for_pods() {
        let mut terminating = claim(json!({}), "Bound");
        terminating.metadata.deletion_timestamp = Some(squall_api::metav1::v1::Time::default());
        terminating.metadata.finalizers.push(PROTECTION_FINALIZER.to_owned());
        let explanation = explain_claim(&terminating, &facts(vec![pod("node-0")]));
        assert_eq!(explanation.message, "cannot be deleted while the pod db-0 uses it");
        assert_eq!(explain_claim(&terminating, &facts(vec![])).gate, Some(Reason::Finalizers));
    }

    #[test]
    fn pod_is_blocked_by_claim_unless_claim_waits_for_consumer() {
        let with = |claims: Vec<PersistentVolumeClaim>| {
            let mut facts = facts(vec![pod("")]);
            let storage = Storage { claims: Some(claims), ..Storage::clone(&facts.storage) };
            facts.storage = storage.into();
            explain_blocking_claim(&pod(""), &facts).map(|explanation| explanation.message)
        };
        assert_eq!(with(vec![]).unwrap(), "is waiting for its claim data, which does not exist");
        let slow = with(vec![claim(json!({"storageClassName": "slow"}), "Pending")]).unwrap();
        assert!(slow.starts_with("is waiting for its claim data, which is waiting for the class slow"), "{slow}");
        assert_eq!(with(vec![claim(json!({"storageClassName": "local"}), "Pending")]), None);
        assert_eq!(with(vec![claim(json!({}), "Bound")]), None);
    }
}

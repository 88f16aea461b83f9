//! Diagnoses an object that is stuck in deletion. The object waits for its finalizers, and each finalizer waits for
//! other objects or for its controller.

use squall_api::core::v1::{Namespace, PersistentVolumeClaim};
use squall_api::kinds::{NAMESPACE_CONTENT, OneKind, is_pod_terminal};
use squall_api::{Kind, Object};
use squall_collections::Order;

use super::finding::Finding;
use super::graph::{self, MAX_FOLLOWED};
use super::webhook::{self, Write};
use super::workload::top_workload;
use super::{claim, custom, drain, extension, flux, gitops, operator, reference, release};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, typed};
use crate::text::{mentions, string, trimmed};

/// How long a controller may take to clean up.
const CLEANUP_SECONDS: i64 = 120;
/// The built-in kinds that commonly have an owner.
const DEPENDENTS: [&str; 9] =
    ["deployments", "statefulsets", "daemonsets", "replicasets", "jobs", "pods", "pvc", "services", "configmaps"];

/// Diagnoses an object that is being deleted.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Finding {
    let meta = object.meta();
    let mut finalizers: Vec<&str> = meta.finalizers.iter().map(String::as_str).collect();
    let mut blockers = Vec::new();
    if let Object::Namespace(namespace) = object {
        blockers.extend(of_namespace(snapshot, namespace).or_else(|| finalizer_in_spec(snapshot, object, namespace)));
    }
    finalizers.truncate(MAX_FOLLOWED);
    blockers.extend(finalizers.iter().filter_map(|name| awaited_objects(snapshot, object, name)));
    let is_overdue = snapshot.seconds_since(meta.deletion_timestamp.unwrap_or_default().timestamp()) > CLEANUP_SECONDS;
    // If another object blocks one finalizer, the other finalizers often wait for that object too. So examine their
    // controllers only if no blocking object was found.
    let finding = graph::worst(blockers).or_else(|| {
        let unhandled = finalizers.iter().map(|name| unhandled(snapshot, object, name));
        Some(graph::worst(unhandled)?.only_if(is_overdue).external())
    });
    finding.unwrap_or_else(|| match is_overdue {
        true => Finding::stuck(Reason::Controller, object, "waits for nothing, but has not been removed")
            .advise("check that the controller-manager runs, and delete the object again"),
        false => Finding::progressing(Reason::Content, object, "is about to be removed"),
    })
}

/// Diagnoses an entry in the `spec.finalizers` of a namespace. Kubernetes removes only the entry `kubernetes`.
fn finalizer_in_spec(snapshot: &Snapshot, object: &Object, namespace: &Namespace) -> Option<Finding> {
    let name = namespace.spec.finalizers.iter().find(|it| *it != NAMESPACE_CONTENT)?;
    let (controller, cause) = match is_built_in(name) {
        true => {
            ("Kubernetes handles that finalizer only in metadata.finalizers, so nothing removes it".to_owned(), None)
        }
        false => (operator::describe(snapshot, object, name), operator::blocker(snapshot, object, name)),
    };
    let controller = if cause.is_none() { format!("; {controller}") } else { String::new() };
    let finding = Finding::stuck(
        Reason::Finalizers,
        object,
        format!("is being deleted, but has {name} in spec.finalizers{controller}"),
    );
    Some(finding.because(cause).external().last_resort(format!(
        "if no controller handles {name}, remove only that entry with \"kubectl replace --raw \
         /api/v1/namespaces/{}/finalize -f FILE\", because edit and patch ignore this field; its cleanup is skipped",
        namespace.metadata.name
    )))
}

/// Diagnoses an object that still exists, and so blocks the deletion of another object.
pub fn remaining(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    if object.meta().deletion_timestamp.is_some() {
        return graph::blocker(snapshot, object);
    }
    let cause = webhook::blocking(snapshot, object, Write::Delete)
        .or_else(|| webhook::judging(snapshot, object, Write::Delete))?;
    Some(cause.so(object, "has not been deleted"))
}

fn worst_remaining(snapshot: &Snapshot, mut objects: Vec<&Object>) -> Option<Finding> {
    objects.order_by_key(|object| object.meta().finalizers.is_empty());
    graph::worst(objects.into_iter().take(MAX_FOLLOWED).filter_map(|object| remaining(snapshot, object)))
}

/// Diagnoses the objects that a finalizer waits for.
fn awaited_objects(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Option<Finding> {
    let cause = match (finalizer, object) {
        ("kubernetes.io/pvc-protection", _) => users_of_claim(snapshot, &typed(object)?),
        ("kubernetes.io/pv-protection", _) => claim_of_volume(snapshot, object),
        ("foregroundDeletion", _) => worst_remaining(snapshot, graph::dependents(snapshot, object, &DEPENDENTS)),
        (_, Object::CustomResourceDefinition(_)) => extension::of_definition(snapshot, object)
            .or_else(|| worst_remaining(snapshot, snapshot.all(&object.meta().name, ""))),
        (_, Object::Node(node)) => drain::blocker(snapshot, node),
        (_, Object::Custom(_)) => {
            let mut objects = graph::dependents(snapshot, object, &DEPENDENTS);
            objects.extend(reference::objects(snapshot, object));
            objects.extend(flux::inventory(snapshot, object));
            // A controller may clean up with a Job.
            let deleted = object.meta().deletion_timestamp.unwrap_or_default().seconds;
            let is_cleanup = |it: &Object| {
                it.kind().info().kind == "Job"
                    && (it.meta().creation_timestamp.seconds >= deleted
                        || mentions(&it.meta().name, &["clean", "delet", "uninstall"]))
            };
            objects.retain(|it| it.meta().deletion_timestamp.is_some() || it.kind() == Kind::Node || is_cleanup(it));
            let found = objects.into_iter().take(MAX_FOLLOWED).filter_map(|it| graph::related(snapshot, it));
            let operations = flux::uninstallation(snapshot, object).or_else(|| gitops::deletion(snapshot, object));
            graph::worst(found.chain(operations)).map(Finding::external)
        }
        _ if object.kind().info().kind == "PersistentVolume" => {
            attachment(snapshot, "/spec/source/persistentVolumeName", &object.meta().name)
        }
        _ => None,
    };
    Some(cause?.so(object, format!("is being deleted, and its finalizer {finalizer} waits for that")))
}

/// Finds what keeps a finalizer's controller from removing the finalizer.
pub fn blocked_controller(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Option<Finding> {
    let rejection = webhook::blocking(snapshot, object, Write::Update);
    let rejection = rejection.or_else(|| extension::failed_conversion(snapshot, object.kind()));
    let controller = match finalizer {
        "foregroundDeletion" | "orphan" => extension::blocked_collector(snapshot),
        _ if is_built_in(finalizer) => webhook::judging(snapshot, object, Write::Update),
        _ => operator::blocker(snapshot, object, finalizer),
    };
    rejection.or(controller)
}

/// Returns a clause that names the controller responsible for a finalizer.
pub fn describe_controller(snapshot: &Snapshot, object: &Object, finalizer: &str) -> String {
    match finalizer {
        "service.kubernetes.io/load-balancer-cleanup" => {
            "the cloud controller has not deleted its load balancer".into()
        }
        "foregroundDeletion" => {
            "no dependent is known to block it, so the garbage collector should remove that finalizer".to_owned()
        }
        _ if finalizer.starts_with("resources-finalizer.argocd")
            && !matches!(object.kind().info().kind, "Application" | "AppProject") =>
        {
            "Argo CD may not handle that finalizer on this kind".to_owned()
        }
        _ if is_built_in(finalizer) => "the controller-manager should remove that finalizer".to_owned(),
        _ => operator::describe(snapshot, object, finalizer),
    }
}

fn is_built_in(finalizer: &str) -> bool {
    let domain = finalizer.split('/').next().unwrap_or_default();
    matches!(domain, "foregroundDeletion" | "orphan" | "kubernetes.io" | "batch.kubernetes.io")
}

fn unhandled(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Finding {
    let reported =
        [custom::paused(object), custom::reported_problem(snapshot, object), reference::last_warning(snapshot, object)];
    let causes = blocked_controller(snapshot, object, finalizer).into_iter().chain(reported.into_iter().flatten());
    let user = reference::user(snapshot, object, finalizer);
    let is_protection = mentions(finalizer, &["protect", "in-use", "inuse", "exists"]);
    // The spec may refer to a missing object. Blame that object only if the finalizer's controller exists, because a
    // missing controller is the more likely cause.
    let has_controller = operator::find(snapshot, object, finalizer).is_some();
    let missing = reference::missing(snapshot, object);
    let cause = graph::worst(causes)
        .or_else(|| user.clone().filter(|_| is_protection || has_controller))
        .or_else(|| missing.clone().filter(|_| has_controller));
    let mut message = format!("is being deleted, and is waiting for its finalizer {finalizer}");
    if cause.as_ref().is_none_or(|cause| cause.chain.len() == 1) {
        message = format!("{message}; {}", describe_controller(snapshot, object, finalizer));
    }
    let mut finding = Finding::stuck(Reason::Finalizers, object, message)
        .advise("reinstall or repair the controller of this finalizer, and keep it until the object is gone");
    if cause.is_none() {
        let dependents = if matches!(object, Object::Custom(_)) || finalizer == "foregroundDeletion" {
            graph::dependents(snapshot, object, &DEPENDENTS)
        } else {
            Vec::new()
        };
        let dependent = dependents.into_iter().max_by_key(|it| it.meta().creation_timestamp.seconds).map(|dependent| {
            let is_new = object
                .meta()
                .deletion_timestamp
                .is_some_and(|at| at.seconds <= dependent.meta().creation_timestamp.seconds);
            let state = if is_new {
                "was created again during the deletion of its owner"
            } else {
                "still exists and is not being deleted"
            };
            Finding::stuck(Reason::Content, dependent, format!("{state}, so the finalizer may wait for it"))
        });
        finding = finding.also(webhook::judging(snapshot, object, Write::Update)).also(dependent);
    }
    let is_needed = user.is_some() || cause.as_ref().is_some_and(|cause| !cause.remedies.is_empty());
    let finding = finding.because(cause).also(user).also(missing);
    if is_needed {
        return finding;
    }
    finding.last_resort(format!(
        "only if its controller cannot finish, remove the finalizer {finalizer} from {}; its cleanup is then skipped, \
         which can leave data or cloud resources behind",
        Target::from(object)
    ))
}

fn of_namespace(snapshot: &Snapshot, namespace: &Namespace) -> Option<Finding> {
    let name = &namespace.metadata.name;
    let conditions = namespace.status.conditions.iter().filter(|condition| condition.status == "True");
    let messages: Vec<&str> = conditions.clone().map(|condition| trimmed(&condition.message)).collect();
    let found = conditions.clone().filter_map(|condition| match condition.r#type.as_str() {
        "NamespaceDeletionDiscoveryFailure" => extension::unavailable_api(snapshot),
        // An example is "Some resources are remaining: pods. has 2 resource instances, jobs.batch has 1 ...".
        "NamespaceContentRemaining" => {
            let kinds = condition.message.split(" has ").filter_map(|part| part.rsplit(' ').next());
            let objects =
                kinds.filter(|kind| kind.contains('.')).map(|it| snapshot.all(it.trim_end_matches('.'), name));
            worst_remaining(snapshot, objects.flatten().collect())
        }
        _ => reference::in_text(snapshot, name, &condition.message),
    });
    let cause = graph::worst(found).or_else(|| {
        namespace.spec.finalizers.iter().find(|it| *it == NAMESPACE_CONTENT && snapshot.unanswered().is_empty())?;
        let custom = snapshot.custom_kinds().iter().map(|served| served.kind).filter(|it| it.info().is_namespaced());
        let kinds = DEPENDENTS.into_iter().filter_map(Kind::from_user_name).chain(custom);
        let found = kinds.filter_map(|kind| match snapshot.list(kind, name) {
            Some(objects) => worst_remaining(snapshot, objects),
            None if snapshot.require_list(kind, name).is_err() => extension::failed_conversion(snapshot, kind),
            None => None,
        });
        graph::worst(found).or_else(|| extension::unavailable_api(snapshot))
    });
    let message = format!("is being deleted, and cannot be emptied: {}", messages.join("; "));
    (cause.is_some() || !messages.is_empty()).then(|| {
        let has_finalizers = conditions.clone().any(|it| it.r#type == "NamespaceFinalizersRemaining");
        let reason = if has_finalizers { Reason::Finalizers } else { Reason::Content };
        Finding::stuck(reason, Target::of(namespace), message.trim_end_matches([':', ' ']))
            .only_if(conditions.clone().any(|it| it.r#type != "NamespaceContentRemaining"))
            .advise("remove the cause that the message names, or restore the controllers of the finalizers in it")
            .because(cause)
    })
}

fn users_of_claim(snapshot: &Snapshot, claim: &PersistentVolumeClaim) -> Option<Finding> {
    let is_retained = claim::volume_of(snapshot, claim)
        .is_some_and(|volume| volume.to_json()["spec"]["persistentVolumeReclaimPolicy"] == "Retain");
    let risk = match is_retained {
        true => "the claim is then deleted, and its volume is retained",
        false => "the claim is then deleted with its data, unless its volume has the reclaim policy Retain",
    };
    graph::worst(claim::users(snapshot, claim).into_iter().take(MAX_FOLLOWED).map(|pod| {
        let object = Object::from(pod.clone());
        let uses = format!("still uses the claim {}", claim.metadata.name);
        if pod.metadata.deletion_timestamp.is_some() {
            return graph::visit(snapshot, &object).so(&object, uses);
        }
        if is_pod_terminal(pod) {
            let delete = Remedy::new("delete the finished pod", [Action::Delete { target: Target::of(pod) }]);
            return Finding::stuck(Reason::InUse, &object, format!("has ended ({}), but {uses}", pod.status.phase))
                .remedies([delete.but(risk)]);
        }
        let workload = Target::from(top_workload(snapshot, &object));
        let hook = if claim.metadata.annotations.contains_key(release::HOOK) {
            ", which Helm deletes because it is a hook"
        } else {
            ""
        };
        let advice = (!is_retained).then(|| {
            format!(
                "to keep the data, set the reclaim policy of the volume {} to Retain before this pod stops",
                claim.spec.volume_name
            )
        });
        advice
            .into_iter()
            .fold(Finding::stuck(Reason::InUse, &object, uses + hook), Finding::advise)
            .last_resort(format!("if the claim is meant to go, stop {workload} or remove the volume from it; {risk}"))
    }))
}

fn claim_of_volume(snapshot: &Snapshot, volume: &Object) -> Option<Finding> {
    let reference = &volume.to_json()["spec"]["claimRef"];
    let namespace = string(&reference["namespace"]);
    let claim = snapshot.get(PersistentVolumeClaim::kind(), namespace, string(&reference["name"]))?;
    (claim.to_json()["spec"]["volumeName"] == volume.meta().name).then(|| {
        Finding::stuck(Reason::InUse, claim, format!("(in namespace {namespace}) is still bound to the volume"))
            .last_resort("delete the claim only if its data is no longer needed")
            .because(claim.meta().deletion_timestamp.and_then(|_| graph::blocker(snapshot, claim)))
    })
}

/// Diagnoses the leftover VolumeAttachments of a node or a volume. `pointer` is the attachment's field that must equal
/// `name`, like `/spec/nodeName`.
pub fn attachment(snapshot: &Snapshot, pointer: &str, name: &str) -> Option<Finding> {
    graph::worst(snapshot.all("volumeattachments", "").into_iter().filter_map(|attachment| {
        let json = attachment.to_json();
        json.pointer(pointer).filter(|value| *value == name)?;
        let node = Target::new(Kind::Node, "", string(&json["spec"]["nodeName"]));
        let gone = if snapshot.find(&node) == Some(None) { ", which no longer exists" } else { "" };
        let volume = string(&json["spec"]["source"]["persistentVolumeName"]);
        let finding =
            Finding::progressing(Reason::VolumeInUse, attachment, format!("attaches {volume} to {node}{gone}"))
                .advise(format!("if this lasts, check the CSI driver {}", string(&json["spec"]["attacher"])));
        Some(finding.because(graph::related(snapshot, attachment)).external())
    }))
}

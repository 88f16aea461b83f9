//! Diagnoses an object that is stuck in deletion. The object waits for its finalizers, and each finalizer waits for
//! other objects or for its controller.

use squall_api::core::v1::{Namespace, PersistentVolumeClaim};
use squall_api::kinds::{NAMESPACE_CONTENT, OneKind, is_pod_terminal};
use squall_api::{Kind, Object};
use squall_collections::Order;

use super::wait::{self, MAX_FOLLOWED};
use super::webhook;
use super::webhook_match::Write;
use super::workload::top_workload;
use super::{attachment, claim, conditions, drain, extension, finalizer, flux, gitops, operator, reference, volume};
use crate::finding::Finding;
use crate::helm::HOOK;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, typed};
use crate::text::{mentions, string, trimmed};
use crate::walk::Need;

/// How long a controller may take to clean up.
const CLEANUP_SECONDS: i64 = 120;
/// The built-in kinds that commonly have an owner.
const DEPENDENTS: [&str; 9] =
    ["deployments", "statefulsets", "daemonsets", "replicasets", "jobs", "pods", "pvc", "services", "configmaps"];

/// Diagnoses an object that is being deleted.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Finding {
    let mut finding = find_cause(snapshot, object);
    if let Some(claim) = typed(object) {
        return claim::with_phase(finding.at(claim::deletion_gate(snapshot, &claim)), &claim);
    }
    let Some(namespace) = typed::<Namespace>(object) else { return finding };
    let conditions = || namespace.status.conditions.iter().filter(|condition| condition.status == "True");
    for condition in conditions() {
        finding = finding.citing(&namespace, format!("condition {} is True: {}", condition.r#type, condition.message));
    }
    let has = |kind: &str| conditions().any(|condition| condition.r#type == kind);
    let mut own = namespace.metadata.finalizers.iter().chain(&namespace.spec.finalizers);
    let has_finalizers = has("NamespaceFinalizersRemaining")
        || (!has("NamespaceContentRemaining") && own.any(|name| name != NAMESPACE_CONTENT));
    finding.at(if has_finalizers { Reason::Finalizers } else { Reason::Content })
}

fn find_cause(snapshot: &Snapshot, object: &Object) -> Finding {
    let meta = object.meta();
    let finalizers: Vec<&str> =
        snapshot.at_most(MAX_FOLLOWED, "finalizers", &meta.finalizers).map(String::as_str).collect();
    let mut blockers = Vec::new();
    if let Object::Namespace(namespace) = object {
        blockers.extend(of_namespace(snapshot, namespace).or_else(|| finalizer_in_spec(snapshot, object, namespace)));
    }
    blockers.extend(finalizers.iter().filter_map(|name| awaited_objects(snapshot, object, name)));
    let is_overdue = snapshot.seconds_since(meta.deletion_timestamp.unwrap_or_default().timestamp()) > CLEANUP_SECONDS;
    // If another object blocks one finalizer, the other finalizers often wait for that object too. So examine their
    // controllers only if no blocking object was found.
    let finding = wait::worst(blockers).or_else(|| {
        let unhandled = finalizers.iter().map(|name| unhandled(snapshot, object, name));
        Some(wait::worst(unhandled)?.only_if(is_overdue).external())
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
    let (controller, cause) = match finalizer::is_built_in(name) {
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

fn worst_remaining(snapshot: &Snapshot, mut objects: Vec<&Object>) -> Option<Finding> {
    objects.order_by_key(|object| object.meta().finalizers.is_empty());
    wait::worst(
        snapshot
            .at_most(MAX_FOLLOWED, "remaining objects", objects)
            .filter_map(|object| finalizer::remaining(snapshot, object)),
    )
}

/// Diagnoses the objects that a finalizer waits for.
fn awaited_objects(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Option<Finding> {
    let cause = match (finalizer, object) {
        ("kubernetes.io/pvc-protection", _) => users_of_claim(snapshot, &typed(object)?),
        ("kubernetes.io/pv-protection", _) => claim_of_volume(snapshot, object),
        ("foregroundDeletion", _) => worst_remaining(snapshot, wait::dependents(snapshot, object, &DEPENDENTS)),
        (_, Object::CustomResourceDefinition(_)) => extension::of_definition(snapshot, object)
            .or_else(|| worst_remaining(snapshot, snapshot.all(&object.meta().name, ""))),
        (_, Object::Node(node)) => drain::blocker(snapshot, node),
        (_, Object::Custom(_)) => {
            let mut objects = wait::dependents(snapshot, object, &DEPENDENTS);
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
            let found = snapshot
                .at_most(MAX_FOLLOWED, "remaining objects", objects)
                .filter_map(|it| wait::related(snapshot, it));
            let operations = flux::uninstallation(snapshot, object).or_else(|| gitops::deletion(snapshot, object));
            wait::worst(found.chain(operations)).map(Finding::external)
        }
        _ if object.kind().info().kind == "PersistentVolume" => {
            attachment::leftover(snapshot, "/spec/source/persistentVolumeName", &object.meta().name)
        }
        _ => None,
    };
    Some(cause?.so(object, format!("is being deleted, and its finalizer {finalizer} waits for that")))
}

fn unhandled(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Finding {
    let reported = [
        conditions::paused(object),
        conditions::reported_problem(snapshot, object),
        reference::last_warning(snapshot, object),
    ];
    let causes =
        finalizer::blocked_controller(snapshot, object, finalizer).into_iter().chain(reported.into_iter().flatten());
    let user = reference::user(snapshot, object, finalizer);
    let is_protection = mentions(finalizer, &["protect", "in-use", "inuse", "exists"]);
    // The spec may refer to a missing object. Blame that object only if the finalizer's controller exists, because a
    // missing controller is the more likely cause.
    let has_controller = operator::find(snapshot, object, finalizer).is_some();
    let missing = reference::missing(snapshot, object);
    let cause = wait::worst(causes)
        .or_else(|| user.clone().filter(|_| is_protection || has_controller))
        .or_else(|| missing.clone().filter(|_| has_controller));
    let mut message = format!("is being deleted, and is waiting for its finalizer {finalizer}");
    if cause.as_ref().is_none_or(|cause| cause.chain.len() == 1) {
        message = format!("{message}; {}", finalizer::describe_controller(snapshot, object, finalizer));
    }
    let mut finding = Finding::stuck(Reason::Finalizers, object, message)
        .advise("reinstall or repair the controller of this finalizer, and keep it until the object is gone");
    if cause.is_none() {
        let dependents = if matches!(object, Object::Custom(_)) || finalizer == "foregroundDeletion" {
            wait::dependents(snapshot, object, &DEPENDENTS)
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
        finding = finding.also(webhook::judging(snapshot, object, Write::Finalize(finalizer))).also(dependent);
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
    let cause = wait::worst(found).or_else(|| {
        namespace.spec.finalizers.iter().find(|it| *it == NAMESPACE_CONTENT && snapshot.is_settled())?;
        let custom = snapshot.custom_kinds().iter().map(|served| served.kind).filter(|it| it.info().is_namespaced());
        let kinds = DEPENDENTS.into_iter().filter_map(Kind::from_user_name).chain(custom);
        let found = kinds.filter_map(|kind| match snapshot.list(kind, name) {
            Some(objects) => worst_remaining(snapshot, objects),
            None if snapshot.require_list(kind, name).is_err() => extension::failed_conversion(snapshot, kind),
            None => None,
        });
        wait::worst(found).or_else(|| extension::unavailable_api(snapshot))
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
    let is_retained = volume::volume_of(snapshot, claim)
        .is_some_and(|volume| volume.to_json()["spec"]["persistentVolumeReclaimPolicy"] == "Retain");
    let risk = match is_retained {
        true => "the claim is then deleted, and its volume is retained",
        false => "the claim is then deleted with its data, unless its volume has the reclaim policy Retain",
    };
    let users = snapshot.at_most(MAX_FOLLOWED, "pods that use a claim", volume::users(snapshot, claim));
    wait::worst(users.map(|pod| {
        let object = Object::from(pod.clone());
        let uses = format!("still uses the claim {}", claim.metadata.name);
        if pod.metadata.deletion_timestamp.is_some() {
            return wait::on(snapshot, &object, Need::Completion).so(&object, uses);
        }
        if is_pod_terminal(pod) {
            let delete = Remedy::new("delete the finished pod", [Action::Delete { target: Target::of(pod) }]);
            return Finding::stuck(Reason::InUse, &object, format!("has ended ({}), but {uses}", pod.status.phase))
                .remedies([delete.but(risk)]);
        }
        let workload = Target::from(top_workload(snapshot, &object));
        let hook = if claim.metadata.annotations.contains_key(HOOK) {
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
            .because(claim.meta().deletion_timestamp.and_then(|_| wait::blocker(snapshot, claim)))
    })
}

//! Finds what keeps a controller from deleting an object, or from removing its finalizer.

use squall_api::Object;

use super::webhook_match::Write;
use super::{extension, operator, wait, webhook};
use crate::finding::Finding;
use crate::snapshot::Snapshot;

/// Diagnoses an object that still exists, and so blocks the deletion of another object.
pub fn remaining(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    if object.meta().deletion_timestamp.is_some() {
        return wait::blocker(snapshot, object);
    }
    let cause = webhook::blocking(snapshot, object, Write::Delete)
        .or_else(|| webhook::judging(snapshot, object, Write::Delete))?;
    Some(cause.so(object, "has not been deleted"))
}

/// Finds what keeps a finalizer's controller from removing the finalizer.
pub fn blocked_controller(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Option<Finding> {
    let rejection = webhook::blocking(snapshot, object, Write::Finalize(finalizer));
    let rejection = rejection.or_else(|| extension::failed_conversion(snapshot, object.kind()));
    let controller = match finalizer {
        "foregroundDeletion" | "orphan" => extension::blocked_collector(snapshot),
        _ if is_built_in(finalizer) => webhook::judging(snapshot, object, Write::Finalize(finalizer)),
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

pub fn is_built_in(finalizer: &str) -> bool {
    let domain = finalizer.split('/').next().unwrap_or_default();
    matches!(domain, "foregroundDeletion" | "orphan" | "kubernetes.io" | "batch.kubernetes.io")
}

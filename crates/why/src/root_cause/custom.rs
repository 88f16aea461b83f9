//! Diagnoses any custom object from its conditions, its observed generation and the objects that it owns or refers to.

use squall_api::{Kind, Object};

use super::reference::{self, is_remote};
use super::wait::{self, MAX_FOLLOWED};
use super::{argo, conditions, extension, flux, gitops, operator, staleness};
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::snapshot::Snapshot;

const WORKLOADS: [&str; 4] = ["deployments", "statefulsets", "daemonsets", "replicasets"];

/// Diagnoses a custom object.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Finding {
    let kind = object.kind().info().plural_group();
    if kind == argo::ROLLOUTS {
        return argo::diagnose(snapshot, object);
    }
    let own = conditions::own_state(snapshot, object);
    match own.outlook {
        _ if kind == gitops::APPLICATIONS => gitops::application(snapshot, object, own),
        Outlook::NeedsPerson => own,
        // A healthy owner may keep failed Jobs and pods as history, so check only its long-running workloads.
        Outlook::Complete => {
            let kinds = WORKLOADS.into_iter().filter_map(Kind::from_user_name);
            let owned = kinds.filter_map(|kind| snapshot.owned(kind, object.meta(), "")).flatten().collect();
            worst_child(snapshot, owned).map_or(own, |cause| cause.so(object, "owns this object"))
        }
        Outlook::Progressing | Outlook::Stuck => {
            // Also check whether the object's controller is down, because the status is then stale.
            let cause = blocker(snapshot, object, &own);
            let cause = match operator::outage(snapshot, object, object.kind().info().group) {
                Some(outage)
                    if own.reason == Reason::Controller
                        || cause.as_ref().is_none_or(|it| it.reason == Reason::Controller) =>
                {
                    Some(outage.also(cause))
                }
                outage => cause.map(|cause| cause.also(outage)),
            };
            if flux::is_flux(object) { flux::with_advice(object, own.because(cause)) } else { own.because(cause) }
        }
    }
    .external()
}

/// Finds what an unready object waits for. Explicit dependencies are tried before inferred ones.
fn blocker(snapshot: &Snapshot, object: &Object, own: &Finding) -> Option<Finding> {
    let message = &own.chain.first()?.message;
    let kinds = [WORKLOADS.as_slice(), &["jobs", "cronjobs", "rc", "pvc"]].concat();
    flux::dependency(snapshot, object)
        .or_else(|| {
            (!is_remote(&object.to_json())).then(|| reference::in_text(snapshot, &object.meta().namespace, message))?
        })
        .or_else(|| flux::helm_release(snapshot, object))
        .or_else(|| flux::applied(snapshot, object, message))
        .or_else(|| worst_child(snapshot, wait::dependents(snapshot, object, &kinds)))
        .or_else(|| {
            wait::worst(reference::objects(snapshot, object).into_iter().filter_map(|it| wait::related(snapshot, it)))
        })
        .or_else(|| reference::missing(snapshot, object))
        .or_else(|| {
            // Finding the object's pods means listing all pods of the namespace, because their labels are unknown. So
            // look for them only as a last resort.
            let is_last_resort = snapshot.is_settled();
            worst_child(snapshot, is_last_resort.then(|| snapshot.owned(Kind::Pod, object.meta(), ""))??)
        })
        .or_else(|| {
            let is_examined = own.reason != Reason::Unspecified || snapshot.is_named(object);
            let found = is_examined.then(|| operator::blocker(snapshot, object, object.kind().info().group))??;
            // A logged error may clear on the controller's next attempt, so it does not prove that the object is stuck.
            let is_lasting = own.outlook == Outlook::Stuck || found.reason != Reason::Controller;
            Some(found.only_if(is_lasting))
        })
        .or_else(|| staleness::of_custom(snapshot, object, message))
        .or_else(|| extension::failed_conversion(snapshot, object.kind()))
        .or_else(|| {
            let is_news = |found: &Finding| {
                found
                    .chain
                    .last()
                    .and_then(|link| link.message.split_once(": "))
                    .is_some_and(|(_, text)| !message.contains(text))
            };
            Some(reference::last_warning(snapshot, object).filter(is_news)?.only_if(own.outlook == Outlook::Stuck))
        })
}

/// Returns the worst diagnosis among `children`. Ignores a child whose rollout is held on purpose, because operators
/// use partitions and `OnDelete` to update their workloads safely.
fn worst_child(snapshot: &Snapshot, children: Vec<&Object>) -> Option<Finding> {
    let related = children.into_iter().filter_map(|child| wait::related(snapshot, child));
    let blocked = related.filter(|found| found.outlook != Outlook::NeedsPerson);
    wait::worst(snapshot.at_most(MAX_FOLLOWED, "blocked objects of an owner", blocked))
}

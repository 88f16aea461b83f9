//! Decides what a delete does: remove the object, mark it for deletion (grace period, finalizers), or nothing.

use jiff::Timestamp;
use squall_api::field::{Errors, Path};
use squall_api::kinds::{CUSTOM_RESOURCE_CLEANUP, condition, is_pod_terminal, set_condition};
use squall_api::metav1::v1::Time;
use squall_api::timing::shifted;
use squall_api::{Error, Kind, Object, metav1};

/// Namespaces that Kubernetes' NamespaceLifecycle admission protects from deletion.
const PROTECTED_NAMESPACES: [&str; 3] = ["default", "kube-system", "kube-public"];
const FOREGROUND: &str = "foregroundDeletion";
const ORPHAN: &str = "orphan";

/// The options of a delete request.
#[derive(Debug, Clone, Default)]
pub struct DeleteOptions {
    /// The grace period in seconds. `None` uses the object's own grace period.
    pub grace_period: Option<i64>,
    /// Propagation policy: "Background", "Foreground" or "Orphan"; empty for the default.
    pub propagation: String,
    /// The uid that the object must have. An empty string matches any uid.
    pub uid: String,
}

/// The outcome of a delete request.
#[derive(Debug, Clone, PartialEq)]
pub enum Deletion {
    /// Remove the object.
    Remove,
    /// Store the object in this form. It is removed later.
    Mark(Box<Object>),
    /// Change nothing: the object is already being deleted.
    Nothing,
}

/// Validates the options of a delete or an eviction, as the client sent them.
pub fn validate_delete_options(options: &metav1::v1::DeleteOptions, errors: &mut Errors) {
    if let Some(policy) = &options.propagation_policy {
        let path = Path::new("propagationPolicy");
        if options.orphan_dependents.is_some() {
            errors.invalid(&path, policy, "orphanDependents and deletionPropagation cannot be both set");
        }
        errors.one_of(&path, policy, &["Foreground", "Background", "Orphan"]);
    }
    if options.dry_run.iter().any(|value| value != "All") {
        errors.not_supported(&Path::new("dryRun"), &options.dry_run, &["All"]);
    }
}

/// Decides what a delete request does to the object. `now` is the time of the request.
pub fn delete(object: &Object, options: &DeleteOptions, now: Timestamp) -> Result<Deletion, Error> {
    let kind = object.kind();
    let meta = object.meta();
    if kind == Kind::Namespace && PROTECTED_NAMESPACES.contains(&meta.name.as_str()) {
        return Err(Error::forbidden(kind, &meta.name, "this namespace may not be deleted"));
    }
    if !options.uid.is_empty() && options.uid != meta.uid {
        let detail = format!(
            "the UID in the precondition ({}) does not match the UID in record ({}). The object might have been \
             deleted and then recreated",
            options.uid, meta.uid
        );
        return Err(Error::conflict(kind, &meta.name, &detail));
    }
    let mut marked = object.clone();
    set_propagation(&mut marked, &options.propagation)?;
    if let Object::CustomResourceDefinition(definition) = &mut marked
        && meta.deletion_timestamp.is_none()
        && !definition.metadata.finalizers.iter().any(|finalizer| finalizer == CUSTOM_RESOURCE_CLEANUP)
    {
        // Add the finalizer on the first delete, so that the CRD's objects are deleted before the CRD.
        definition.metadata.finalizers.push(CUSTOM_RESOURCE_CLEANUP.to_owned());
    }
    let grace = grace_period(object, options);
    let first_time = meta.deletion_timestamp.is_none();
    if grace == 0 && !has_finalizers(&marked) {
        return Ok(Deletion::Remove);
    }
    let requested = request_time(object).unwrap_or(now);
    let deadline = shifted(requested, grace);
    // Kubernetes: if the deadline has passed, the grace period is one second, unless zero was requested.
    let grace = if deadline < now { grace.min(1) } else { grace };
    // A later request may only shorten the grace period. It may do so even after the deadline has passed, because the
    // grace period must reach zero before the removal of the last finalizer can remove the object.
    let shortens = options.grace_period.is_some() && meta.deletion_grace_period_seconds.is_some_and(|old| grace < old);
    // While a pod or a namespace terminates, another request does not change its propagation policy.
    let is_terminating = kind == Kind::Namespace || meta.deletion_grace_period_seconds.is_some_and(|old| old > 0);
    if !first_time && !shortens && is_terminating {
        return Ok(Deletion::Nothing);
    }
    if first_time || shortens {
        let new = marked.meta_mut();
        new.deletion_timestamp = Some(Time::from_timestamp(deadline.max(now)));
        new.deletion_grace_period_seconds =
            Some(grace).filter(|_| !matches!(kind, Kind::Namespace | Kind::CustomResourceDefinition));
        if first_time && new.generation > 0 && new.deletion_grace_period_seconds.is_some() {
            new.generation = new.generation.saturating_add(1);
        }
    }
    match &mut marked {
        Object::Namespace(namespace) => "Terminating".clone_into(&mut namespace.status.phase),
        Object::CustomResourceDefinition(definition) if !first_time => {
            definition.metadata.deletion_grace_period_seconds = Some(0);
        }
        Object::CustomResourceDefinition(definition) => set_condition(
            definition,
            condition(
                "Terminating",
                "True",
                "InstanceDeletionPending",
                "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon",
            ),
            now,
        ),
        _ => {}
    }
    if marked == *object { Ok(Deletion::Nothing) } else { Ok(Deletion::Mark(Box::new(marked))) }
}

/// Returns the pod marked for deletion with a zero grace period, to be stored just before it is removed. Returns `None`
/// if the delete does not remove the pod immediately, or if the pod is already marked.
///
/// Kubernetes: watchers see a pod's `deletionTimestamp` before its removal, even if the pod is unscheduled.
pub fn mark_before_removal(object: &Object, options: &DeleteOptions, now: Timestamp) -> Result<Option<Object>, Error> {
    let is_marked = object.meta().deletion_timestamp.is_some();
    if is_marked || object.kind() != Kind::Pod || delete(object, options, now)? != Deletion::Remove {
        return Ok(None);
    }
    let mut marked = object.clone();
    let meta = marked.meta_mut();
    meta.deletion_timestamp = Some(Time::from_timestamp(now));
    meta.deletion_grace_period_seconds = Some(0);
    meta.generation = meta.generation.saturating_add(i64::from(meta.generation > 0));
    Ok(Some(marked))
}

/// Returns whether finalizers block the object's removal. A namespace also has finalizers in its spec.
#[must_use]
pub fn has_finalizers(object: &Object) -> bool {
    let has_spec_finalizers = matches!(object, Object::Namespace(namespace) if !namespace.spec.finalizers.is_empty());
    has_spec_finalizers || !object.meta().finalizers.is_empty()
}

/// Returns the grace period in seconds. It is 0 unless the object is a non-terminal pod that is bound to a node.
fn grace_period(object: &Object, options: &DeleteOptions) -> i64 {
    let Object::Pod(pod) = object else { return 0 };
    if pod.spec.node_name.is_empty() || is_pod_terminal(pod) {
        return 0;
    }
    match options.grace_period.or(pod.spec.termination_grace_period_seconds).unwrap_or(30) {
        ..0 => 1,
        seconds => seconds,
    }
}

/// Returns the time of the first delete request, if there was one.
fn request_time(object: &Object) -> Option<Timestamp> {
    let meta = object.meta();
    let deadline = meta.deletion_timestamp?.timestamp();
    Some(shifted(deadline, meta.deletion_grace_period_seconds.unwrap_or(0).saturating_neg()))
}

/// Returns the warning for a delete of a Job that leaves its pods behind without asking for that.
#[must_use]
pub fn orphan_warning(kind: Kind, options: &DeleteOptions) -> Option<String> {
    let warning = "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to \
                   remove them or set propagationPolicy=Orphan to suppress this warning";
    (is_job(kind) && options.propagation.is_empty()).then(|| warning.to_owned())
}

/// Kubernetes: the oldest workload kinds keep their pods unless the request names a policy.
fn orphans_by_default(kind: Kind) -> bool {
    kind == Kind::ReplicationController || is_job(kind)
}

fn is_job(kind: Kind) -> bool {
    kind.info().message == "batch.v1.Job"
}

fn set_propagation(object: &mut Object, propagation: &str) -> Result<(), Error> {
    let kind = object.kind();
    let finalizers = &mut object.meta_mut().finalizers;
    let desired = match propagation {
        // The garbage collector does not watch events, so it would never remove the finalizer.
        _ if kind == Kind::Event => return Ok(()),
        "" if finalizers.iter().any(|f| f == FOREGROUND || f == ORPHAN) => return Ok(()),
        "" if orphans_by_default(kind) => Some(ORPHAN),
        "" | "Background" => None,
        "Foreground" => Some(FOREGROUND),
        "Orphan" => Some(ORPHAN),
        other => {
            return Err(Error::bad_request(format!(
                "invalid propagation policy {other:?}: must be one of Background, Foreground, Orphan"
            )));
        }
    };
    finalizers.retain(|finalizer| finalizer != FOREGROUND && finalizer != ORPHAN);
    finalizers.extend(desired.map(str::to_owned));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::{ConfigMap, Namespace, Pod, ReplicationController};

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn running_pod() -> Object {
        let mut pod = Pod::default();
        pod.metadata.uid = "u".to_owned();
        pod.spec.node_name = "node-0".to_owned();
        pod.spec.termination_grace_period_seconds = Some(30);
        pod.into()
    }

    fn grace(seconds: i64) -> DeleteOptions {
        DeleteOptions { grace_period: Some(seconds), ..DeleteOptions::default() }
    }

    fn marked(object: &Object, options: &DeleteOptions, now: i64) -> Object {
        match delete(object, options, at(now)).unwrap() {
            Deletion::Mark(object) => *object,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn unscheduled_pod_is_marked_before_removal() {
        let mut pod = Pod::default();
        pod.metadata.generation = 1;
        let marked = mark_before_removal(&pod.into(), &DeleteOptions::default(), at(5)).unwrap().unwrap();
        let meta = marked.meta();
        assert_eq!((meta.deletion_grace_period_seconds, meta.generation), (Some(0), 2));
        assert_eq!(delete(&marked, &DeleteOptions::default(), at(5)).unwrap(), Deletion::Remove);
        for other in [marked, running_pod(), ConfigMap::default().into()] {
            assert_eq!(mark_before_removal(&other, &DeleteOptions::default(), at(5)).unwrap(), None, "{other:?}");
        }
    }

    #[test]
    fn running_pod_grace_period_can_only_be_shortened() {
        let pod = marked(&running_pod(), &DeleteOptions::default(), 100);
        assert_eq!(pod.meta().deletion_timestamp.map(|t| t.seconds), Some(130));
        assert_eq!(delete(&pod, &DeleteOptions::default(), at(110)).unwrap(), Deletion::Nothing);
        let orphan = DeleteOptions { propagation: "Orphan".to_owned(), ..DeleteOptions::default() };
        assert_eq!(delete(&pod, &orphan, at(110)).unwrap(), Deletion::Nothing);
        assert_eq!(delete(&pod, &grace(60), at(110)).unwrap(), Deletion::Nothing);
        assert_eq!(marked(&pod, &grace(20), 110).meta().deletion_timestamp.map(|t| t.seconds), Some(120));
        assert_eq!(delete(&pod, &grace(0), at(110)).unwrap(), Deletion::Remove);
    }

    /// The kubelet sends the final delete when the grace period is over. Finalizers may be removed after that.
    #[test]
    fn zero_grace_period_is_recorded_while_finalizers_remain() {
        let Object::Pod(mut pod) = running_pod() else { panic!("expected a pod") };
        pod.metadata.finalizers.push("mine/x".to_owned());
        let terminating = marked(&Object::Pod(pod), &DeleteOptions::default(), 100);
        for now in [110, 130, 200] {
            let terminated = marked(&terminating, &grace(0), now);
            assert_eq!(terminated.meta().deletion_grace_period_seconds, Some(0), "at {now}");
            assert_eq!(terminated.meta().deletion_timestamp.map(|time| time.seconds), Some(now));
        }
        let longer = marked(&running_pod(), &grace(60), 100);
        assert_eq!(
            delete(&longer, &DeleteOptions::default(), at(110)).unwrap(),
            Deletion::Nothing,
            "the request has no grace period"
        );
    }

    /// Regression test: an overflowing grace period must not panic the apiserver.
    #[test]
    fn extreme_grace_period_does_not_overflow() {
        for seconds in [i64::MIN, -1, i64::MAX - 1, i64::MAX] {
            let Object::Pod(mut pod) = running_pod() else { panic!("expected a pod") };
            pod.spec.termination_grace_period_seconds = Some(seconds);
            for options in [DeleteOptions::default(), grace(seconds)] {
                let once = marked(&Object::Pod(pod.clone()), &options, 100);
                assert!(once.meta().deletion_timestamp.unwrap().timestamp() > at(100));
                for next in [grace(seconds), grace(20), grace(i64::MAX)] {
                    assert!(delete(&once, &next, at(110)).is_ok());
                }
            }
        }
    }

    #[test]
    fn unscheduled_pod_is_removed_immediately() {
        assert_eq!(delete(&Pod::default().into(), &DeleteOptions::default(), at(0)).unwrap(), Deletion::Remove);
    }

    #[test]
    fn finalizers_block_removal() {
        let rc: Object = ReplicationController::default().into();
        assert_eq!(marked(&rc, &DeleteOptions::default(), 5).meta().finalizers, [ORPHAN]);
        let background = DeleteOptions { propagation: "Background".to_owned(), ..DeleteOptions::default() };
        assert_eq!(delete(&rc, &background, at(5)).unwrap(), Deletion::Remove);
        let mut held = ConfigMap::default();
        held.metadata.finalizers.push("mine/x".to_owned());
        let held = marked(&held.into(), &DeleteOptions::default(), 5);
        assert_eq!(delete(&held, &DeleteOptions::default(), at(9)).unwrap(), Deletion::Nothing);
    }

    #[test]
    fn system_namespaces_cannot_be_deleted() {
        let named = |name: &str| {
            let mut namespace = Namespace::default();
            name.clone_into(&mut namespace.metadata.name);
            delete(&namespace.into(), &DeleteOptions::default(), at(0)).map_err(|error| error.to_string())
        };
        for name in PROTECTED_NAMESPACES {
            assert_eq!(
                named(name),
                Err(format!("namespaces \"{name}\" is forbidden: this namespace may not be deleted"))
            );
        }
        assert_eq!(named("mine"), Ok(Deletion::Remove));
    }

    #[test]
    fn uid_precondition_mismatch_is_rejected() {
        let options = DeleteOptions { uid: "other".to_owned(), ..DeleteOptions::default() };
        assert!(
            delete(&running_pod(), &options, at(0))
                .unwrap_err()
                .to_string()
                .contains("the UID in the precondition (other)")
        );
    }

    #[test]
    fn job_orphans_its_pods_by_default() {
        let job = Object::from(squall_api::batch::v1::Job::default());
        assert_eq!(marked(&job, &DeleteOptions::default(), 5).meta().finalizers, [ORPHAN]);
        assert!(orphan_warning(job.kind(), &DeleteOptions::default()).is_some());
    }
}

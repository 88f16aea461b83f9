//! The namespace controller, which deletes the contents of terminating namespaces and reports what blocks their
//! deletion.

mod conditions;

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::Namespace;
use squall_api::kinds::NAMESPACE_CONTENT;
use squall_api::meta::parse_resource_version;
use squall_api::{Kind, Object};

use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Earlier versions of Squall stored this finalizer in a namespace's `metadata.finalizers`, instead of the `kubernetes`
/// finalizer in `spec.finalizers`.
const LEGACY_FINALIZER: &str = "squall.dev/namespace-content";
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Each look at a namespace costs in proportion to its objects, so a large namespace is looked at less often.
const RETRY_INTERVAL_PER_OBJECT: Duration = Duration::from_micros(200);

/// Deletes the contents of terminating namespaces.
pub struct NamespaceController;

/// A namespace and the objects in it.
pub struct Observed {
    namespace: Arc<Namespace>,
    content: Vec<Object>,
    /// The namespaced custom resource kinds.
    custom_kinds: Vec<Kind>,
    /// Whether the caches of all kinds have reached the revision at which the namespace was deleted.
    caches_synced: bool,
}

impl Controller for NamespaceController {
    type Observed = Observed;
    const NAME: &'static str = "namespace-controller";

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        let new = change.new.as_ref().filter(|_| change.kind == CachedKind::Namespace);
        new.map(|meta| Key::new("", &meta.name)).into_iter().collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.namespaces.all().iter().map(|namespace| Key::new("", &namespace.metadata.name)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let namespace = caches.namespaces.get("", &key.name)?;
        let is_terminating = namespace.metadata.deletion_timestamp.is_some();
        let all: Vec<CachedKind> = caches.kinds().into_iter().filter(|kind| kind.info().is_namespaced()).collect();
        let kinds = all.iter().filter(|_| is_terminating);
        let objects = kinds.flat_map(|kind| caches.objects_in(*kind, &key.name));
        let deleted = parse_resource_version(&namespace.metadata.resource_version).ok().filter(|_| is_terminating);
        // Wait for the CRD cache too: a kind that was defined before the deletion may have objects in this namespace.
        let needed = all.iter().chain([&CachedKind::CustomResourceDefinition]);
        // Ask every cache, so that they all catch up at the same time.
        let caches_synced = deleted.is_some_and(|at| {
            needed.filter(|kind| !caches.has_reached(**kind, at)).count() == 0 && caches.has_asked_backends_since(at)
        });
        let stored = all.iter().filter(|kind| !matches!(kind, CachedKind::Aggregated(_)));
        let custom_kinds = stored.map(|kind| kind.kind()).filter(|kind| kind.is_custom());
        Some(Observed { content: objects.collect(), custom_kinds: custom_kinds.collect(), caches_synced, namespace })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan(&observed, now)
    }
}

fn plan(observed: &Observed, now: Timestamp) -> Plan {
    let namespace = observed.namespace.as_ref();
    let has_finalizer = namespace.spec.finalizers.iter().any(|name| name == NAMESPACE_CONTENT);
    let has_legacy_finalizer = namespace.metadata.finalizers.iter().any(|name| name == LEGACY_FINALIZER);
    if namespace.metadata.deletion_timestamp.is_none() {
        if has_finalizer {
            return Plan::default();
        }
        // The namespace was stored by an earlier version, without the finalizer.
        let mut changed = namespace.clone();
        changed.spec.finalizers.push(NAMESPACE_CONTENT.to_owned());
        return Plan::of(vec![Action::Finalize(Box::new(changed.into()))]);
    }
    if !has_finalizer && !has_legacy_finalizer {
        return Plan::default();
    }
    if !observed.content.is_empty() {
        return delete_content(observed, now);
    }
    if !observed.caches_synced {
        return Plan { requeue_after: Some(RETRY_INTERVAL), ..Plan::default() };
    }
    // Two groups of kinds are deleted last, in bulk. Kinds that no controller reads are not cached, so they are deleted
    // now that no new objects can be added. Custom resources are deleted last because their controllers may need the
    // other objects.
    let uncached = Kind::all_stored().filter(|kind| kind.info().is_namespaced() && CachedKind::of(*kind).is_none());
    let uncached = observed.custom_kinds.iter().copied().chain(uncached);
    let name = &namespace.metadata.name;
    let mut actions: Vec<Action> = uncached.map(|kind| Action::DeleteAll { kind, namespace: name.clone() }).collect();
    let mut changed = namespace.clone();
    if has_legacy_finalizer {
        changed.metadata.finalizers.retain(|name| name != LEGACY_FINALIZER);
        actions.push(Action::Update(Box::new(changed.into())));
    } else {
        changed.spec.finalizers.retain(|name| name != NAMESPACE_CONTENT);
        actions.push(Action::Finalize(Box::new(changed.into())));
    }
    Plan::of(actions)
}

/// Deletes the namespace's contents, and reports the objects that are still terminating.
fn delete_content(observed: &Observed, now: Timestamp) -> Plan {
    let (terminating, active): (Vec<&Object>, Vec<&Object>) =
        observed.content.iter().partition(|object| object.meta().deletion_timestamp.is_some());
    // As in Kubernetes, delete pods first, so that no running pod loses an object that it depends on.
    let is_pod = |object: &Object| object.kind() == Kind::Pod;
    let has_pods = observed.content.iter().any(is_pod);
    let mut actions: Vec<Action> = active
        .iter()
        .filter(|object| !has_pods || is_pod(object))
        .map(|object| Action::Delete {
            kind: object.kind(),
            namespace: object.meta().namespace.clone(),
            name: object.meta().name.clone(),
            uid: object.meta().uid.clone(),
            propagation: "Background",
        })
        .collect();
    if !terminating.is_empty() {
        let mut changed = observed.namespace.as_ref().clone();
        changed.status.conditions = conditions::conditions(&changed.status.conditions, &terminating, now);
        if changed.status != observed.namespace.status {
            actions.push(Action::UpdateStatus(Box::new(changed.into())));
        }
    }
    let interval = RETRY_INTERVAL_PER_OBJECT.saturating_mul(observed.content.len().try_into().unwrap_or(u32::MAX));
    Plan { requeue_after: Some(interval.max(RETRY_INTERVAL)), ..Plan::of(actions) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::{ConfigMap, Pod};
    use squall_api::metav1::v1::Time;

    const DELETED_AT: Option<Time> = Some(Time { seconds: 1, nanos: 0 });

    fn actions(namespace: &Namespace, content: &[&ConfigMap]) -> Vec<Action> {
        let content = content.iter().map(|map| Object::from((*map).clone())).collect();
        plan(
            &Observed {
                namespace: Arc::new(namespace.clone()),
                content,
                custom_kinds: Vec::new(),
                caches_synced: true,
            },
            Timestamp::UNIX_EPOCH,
        )
        .actions
    }

    fn stored(action: Option<&Action>) -> Namespace {
        let Some(Action::Finalize(object) | Action::Update(object) | Action::UpdateStatus(object)) = action else {
            panic!("{action:?}");
        };
        Namespace::try_from((**object).clone()).unwrap()
    }

    fn with_finalizer() -> Namespace {
        let mut namespace = Namespace::default();
        namespace.spec.finalizers.push(NAMESPACE_CONTENT.to_owned());
        namespace
    }

    #[test]
    fn namespace_is_finalized_when_empty() {
        let mut namespace = with_finalizer();
        assert!(actions(&namespace, &[]).is_empty());
        namespace.metadata.deletion_timestamp = DELETED_AT;
        let mut map = ConfigMap::default();
        assert!(matches!(&actions(&namespace, &[&map])[..], [Action::Delete { .. }]));
        map.metadata.deletion_timestamp = DELETED_AT;
        let reported = stored(actions(&namespace, &[&map]).first());
        assert_eq!(reported.status.conditions.len(), 5);
        assert!(actions(&reported, &[&map]).is_empty(), "reported once");
        let final_actions = actions(&namespace, &[]);
        assert!(matches!(final_actions[..], [Action::DeleteAll { kind: Kind::Event, .. }, Action::Finalize(_)]));
        assert!(stored(final_actions.last()).spec.finalizers.is_empty());
        namespace.spec.finalizers = vec!["other".to_owned()];
        assert!(actions(&namespace, &[]).is_empty(), "another controller's finalizer is left alone");
    }

    #[test]
    fn pods_are_deleted_before_other_content() {
        let mut namespace = with_finalizer();
        namespace.metadata.deletion_timestamp = DELETED_AT;
        let kinds = |content: Vec<Object>| -> Vec<Kind> {
            let observed = Observed {
                namespace: Arc::new(namespace.clone()),
                content,
                custom_kinds: Vec::new(),
                caches_synced: true,
            };
            let actions = plan(&observed, Timestamp::UNIX_EPOCH).actions;
            let kind = |action: &Action| match action {
                Action::Delete { kind, .. } => Some(*kind),
                _ => None,
            };
            actions.iter().filter_map(kind).collect()
        };
        let mut pod = Pod::default();
        let map = ConfigMap::default();
        assert_eq!(kinds(vec![map.clone().into(), pod.clone().into()]), [Kind::Pod]);
        pod.metadata.deletion_timestamp = DELETED_AT;
        assert_eq!(kinds(vec![map.clone().into(), pod.into()]), []);
        assert_eq!(kinds(vec![map.into()]), [Kind::ConfigMap]);
    }

    #[test]
    fn namespace_from_earlier_version_is_finalized() {
        let mut namespace = Namespace::default();
        assert_eq!(stored(actions(&namespace, &[]).first()).spec.finalizers, [NAMESPACE_CONTENT]);
        namespace.metadata.finalizers.push(LEGACY_FINALIZER.to_owned());
        namespace.metadata.deletion_timestamp = DELETED_AT;
        assert!(stored(actions(&namespace, &[]).last()).metadata.finalizers.is_empty());
    }
}

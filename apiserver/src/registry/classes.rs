//! Looks up the classes (such as PriorityClass and StorageClass) and the LimitRanges that affect an object. The pure
//! functions in `admission` apply them.

use serde_json::Value;
use squall_api::core::v1::Pod;
use squall_api::kinds::{SchemaDefinedObject, add_default_tolerations};
use squall_api::{Error, Kind, Object, Resource};
use squall_server::identity::Caller;

use super::schema_defined::{GroupResource, list_schema_defined};
use super::{Freshness, Registry, decode_stored};
use crate::admission::expansion::STORAGE_CLASS_ANNOTATION;
use crate::admission::{
    Limits, claim_violations, default_class, pod_violations, set_default_resources, set_priority, set_runtime,
    taint_as_not_ready,
};
use crate::keys;

pub(super) const PRIORITIES: GroupResource<'static> =
    GroupResource { group: "scheduling.k8s.io", plural: "priorityclasses" };
const RUNTIMES: GroupResource<'static> = GroupResource { group: "node.k8s.io", plural: "runtimeclasses" };
const LIMIT_RANGES: GroupResource<'static> = GroupResource { group: "", plural: "limitranges" };
pub(super) const STORAGE: GroupResource<'static> = GroupResource { group: "storage.k8s.io", plural: "storageclasses" };
const INGRESSES: GroupResource<'static> = GroupResource { group: "networking.k8s.io", plural: "ingressclasses" };
/// The legacy annotation with which an Ingress names its class.
const INGRESS_CLASS_ANNOTATION: &str = "kubernetes.io/ingress.class";
/// The finalizers that protect storage objects while they are in use (Kubernetes: the StorageObjectInUseProtection
/// admission plugin). Controllers remove them.
const PROTECTION_FINALIZERS: [(&str, &str); 3] = [
    ("PersistentVolume", "kubernetes.io/pv-protection"),
    ("PersistentVolumeClaim", "kubernetes.io/pvc-protection"),
    ("VolumeAttributesClass", "kubernetes.io/vac-protection"),
];

impl Registry {
    /// Applies the classes and limits of the cluster to a new object.
    pub(super) async fn apply_classes(&self, object: &mut Object, caller: &Caller) -> Result<(), Error> {
        match object {
            Object::Pod(pod) => {
                // As in Kubernetes, LimitRanges are applied after defaulting.
                pod.set_defaults();
                self.apply_to_pod(pod).await
            }
            Object::Kept(schema_defined) => self.set_cluster_defaults(schema_defined, caller),
            // Squall's kubelets are ready when they register, and their cluster may have no node controller.
            Object::Node(node) if caller.node().is_none() => {
                taint_as_not_ready(node);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Returns a new object as mutating webhooks see it in Kubernetes, where the built-in plugins run first. An object
    /// that the plugins reject stays unchanged: a webhook may still correct it, and they run again afterwards.
    pub(crate) async fn before_webhooks(&self, object: &Object, caller: &Caller) -> Object {
        let mut changed = object.clone();
        if let Object::Pod(pod) = &mut changed {
            add_default_tolerations(&mut pod.spec.tolerations);
        }
        self.apply_classes(&mut changed, caller).await.map_or_else(|_| object.clone(), |()| changed)
    }

    async fn apply_to_pod(&self, pod: &mut Pod) -> Result<(), Error> {
        if !pod.spec.node_name.is_empty() {
            self.add_topology_labels(&pod.spec.node_name, &mut pod.metadata.labels)?;
        }
        let name = pod.metadata.name.clone();
        let forbidden = |detail: String| Error::forbidden(Kind::Pod, &name, &detail);
        let limits = self.limits(&pod.metadata.namespace)?;
        limits.iter().for_each(|range_limits| set_default_resources(pod, range_limits));
        for range_limits in &limits {
            ensure_no_problems(&pod_violations(pod, range_limits)).map_err(forbidden)?;
        }
        let class = match pod.spec.priority_class_name.as_str() {
            "" => self.default_priority()?,
            name => {
                let found = self.class(PRIORITIES, name).await?;
                Some(found.ok_or_else(|| forbidden(format!("no PriorityClass with name {name} was found")))?)
            }
        };
        set_priority(pod, class.as_ref()).map_err(forbidden)?;
        let runtime = match &pod.spec.runtime_class_name {
            None => None,
            Some(name) => {
                let found = self.class(RUNTIMES, name).await?;
                Some(found.ok_or_else(|| forbidden(format!("pod rejected: RuntimeClass {name:?} not found")))?)
            }
        };
        set_runtime(pod, runtime.as_ref()).map_err(forbidden)
    }

    /// Fills in the fields of a new object that depend on the cluster or on the caller.
    fn set_cluster_defaults(&self, object: &mut SchemaDefinedObject, caller: &Caller) -> Result<(), Error> {
        let protection = PROTECTION_FINALIZERS.iter().find(|(kind, _)| *kind == object.kind().name());
        let finalizers = &mut object.metadata.finalizers;
        if let Some((_, protection)) = protection
            && !finalizers.iter().any(|finalizer| finalizer == protection)
        {
            finalizers.push((*protection).to_owned());
        }
        let state = self.member().view().state();
        let annotations = &object.metadata.annotations;
        let (field, classes, legacy_annotation) = match object.kind().name() {
            "PersistentVolumeClaim" => ("storageClassName", STORAGE, STORAGE_CLASS_ANNOTATION),
            "Ingress" => ("ingressClassName", INGRESSES, INGRESS_CLASS_ANNOTATION),
            "CertificateSigningRequest" => {
                object.set_in_spec("username", caller.user().into());
                object.set_in_spec("uid", if caller.uid().is_empty() { Value::Null } else { caller.uid().into() });
                object.set_in_spec("groups", caller.groups().to_vec().into());
                object.set_in_spec("extra", Value::Null);
                return Ok(());
            }
            _ => return Ok(()),
        };
        let is_named = object.at(&format!("spec.{field}")).is_some_and(|class| !class.is_null());
        if !is_named
            && !annotations.contains_key(legacy_annotation)
            && let Some(class) = default_class(list_schema_defined(&state, classes, "")?)
        {
            object.set_in_spec(field, class.into());
        }
        Ok(())
    }

    /// Rejects a PersistentVolumeClaim that violates a LimitRange, and a second default PriorityClass. Pods are not
    /// checked here, because they are only checked on creation.
    pub(super) fn check_classes(&self, object: &Object) -> Result<(), Error> {
        let Object::Kept(schema_defined) = object else { return Ok(()) };
        let forbidden = |detail: String| Error::forbidden(object.kind(), &object.meta().name, &detail);
        match schema_defined.kind().name() {
            "PersistentVolumeClaim" => {
                for range_limits in self.limits(&schema_defined.metadata.namespace)? {
                    ensure_no_problems(&claim_violations(schema_defined, &range_limits)).map_err(forbidden)?;
                }
            }
            "PriorityClass" if is_default(schema_defined) => {
                let other = self.default_priority()?.map(|other| other.metadata.name);
                if let Some(other) = other.filter(|other| *other != schema_defined.metadata.name) {
                    let text =
                        format!("PriorityClass {other} is already marked as default. Only one default can exist");
                    return Err(forbidden(text));
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the limits of a namespace, grouped by LimitRange.
    pub(super) fn limits(&self, namespace: &str) -> Result<Vec<Vec<Limits>>, Error> {
        Ok(list_schema_defined(&self.member().view().state(), LIMIT_RANGES, namespace)?
            .iter()
            .map(Limits::from_limit_range)
            .collect())
    }

    /// Returns the default PriorityClass. If there are several, the one with the lowest value wins.
    fn default_priority(&self) -> Result<Option<SchemaDefinedObject>, Error> {
        // Most clusters have none, and every new pod asks.
        if !self.parsed::<bool>(PRIORITIES, "globalDefault")?.values().any(|is_default| *is_default) {
            return Ok(None);
        }
        let classes = list_schema_defined(&self.member().view().state(), PRIORITIES, "")?;
        Ok(classes.into_iter().filter(is_default).min_by_key(|class| class.at("value").and_then(Value::as_i64)))
    }

    async fn class(&self, resource: GroupResource<'_>, name: &str) -> Result<Option<SchemaDefinedObject>, Error> {
        let Some(kind) = resource.kind() else { return Ok(None) };
        let key = keys::object(kind, "", name);
        let mut state = self.member().view().state();
        if state.get(&key).is_none() {
            state = self.state(Freshness::MostRecent).await?;
        }
        match state.get(&key).map(|entry| decode_stored(kind, entry)).transpose()? {
            Some(Object::Kept(class)) => Ok(Some(*class)),
            _ => Ok(None),
        }
    }
}

fn is_default(class: &SchemaDefinedObject) -> bool {
    class.at("globalDefault") == Some(&Value::Bool(true))
}

/// Fails with all problems joined into one message, if there are any.
pub(super) fn ensure_no_problems(problems: &[String]) -> Result<(), String> {
    match problems {
        [] => Ok(()),
        [one] => Err(one.clone()),
        many => Err(format!("[{}]", many.join(", "))),
    }
}

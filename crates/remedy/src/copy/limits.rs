//! Finds the components that the simulated copy of a cluster lacks, such as operators and autoscalers. If one of them
//! affects a fix, success in the simulation does not verify that fix.

use serde_json::Value;
use squall_api::core::v1::{Pod, PodSpec};
use squall_api::meta::controller_of;
use squall_api::{Kind, Object};
use squall_why::Target;

use super::other_pods::AGGREGATE_NAMESPACE;
use super::reduce::{ABSENT_OWNER, ClusterCopy};
use crate::objects::{containers, described_pod, field, is_workload, selector};

impl ClusterCopy {
    /// Returns whether the object exists both in the copy and in the real cluster.
    pub fn has_original(&self, key: &Target) -> bool {
        key.namespace != AGGREGATE_NAMESPACE && self.objects.contains_key(key)
    }

    /// Returns why a fix that worked in the simulation may not work in the real cluster.
    ///
    /// `changed` is an object at the end of the simulation. Either the fix has changed that object, or the simulation
    /// has waited for its rollout.
    pub fn doubt_about(&self, changed: &Object) -> Option<String> {
        let key = Target::from(changed);
        let original = self.objects.get(&key)?;
        let differs = |pointer| field::<Value>(original, pointer) != field::<Value>(changed, pointer);
        // An owner that was not copied may be an operator that undoes the fix. A CronJob is harmless, because it never
        // changes a Job that it has created.
        let operator =
            controller_of(original.meta()).filter(|owner| owner.api_version == ABSENT_OWNER && owner.kind != "CronJob");
        if let Some(owner) = operator.filter(|_| is_workload(changed.kind()) && differs("/spec")) {
            return Some(format!("{} {} manages {key}, and may undo the change", owner.kind, owner.name));
        }
        if self.autoscaled.contains(&key) && differs("/spec/replicas") {
            return Some(format!("a HorizontalPodAutoscaler scales {key}, and may undo the change"));
        }
        let Pod { metadata, spec, .. } = described_pod(changed)?;
        if !spec.resource_claims.is_empty() {
            return Some("the simulation does not allocate devices for resource claims".to_owned());
        }
        let selector = selector(original)?;
        let pods: Vec<&Pod> =
            self.pods_in(&key.namespace).filter(|pod| selector.matches(&pod.metadata.labels)).collect();
        if let Some(standard) = self.pod_security.get(&key.namespace) {
            if !standard.check(&metadata, &spec).is_empty() {
                return Some(format!("the pods violate the Pod Security level {standard} of the namespace"));
            }
            let original = described_pod(original)?;
            let mut known = pods.iter().copied().chain([&original]);
            if !known.any(|pod| has_same_privileges(&spec, &pod.spec)) {
                return Some(
                    "the namespace admits the pods, but none has run with this security context yet".to_owned(),
                );
            }
        }
        let injected = pods.iter().find_map(|pod| self.injected_container(pod))?;
        let has_quota = self.objects.values().any(|object| object.kind() == Kind::ResourceQuota);
        (has_quota || pods.iter().any(|pod| pod.spec.node_name.is_empty()))
            .then(|| format!("a webhook adds the container {injected}, whose requests the simulated pods lack"))
    }

    fn pods_in<'a>(&'a self, namespace: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.objects.values().filter_map(move |object| match object {
            Object::Pod(pod) if pod.metadata.namespace == namespace => Some(pod.as_ref()),
            _ => None,
        })
    }

    /// Returns the name of an injected container with resource requests. A container counts as injected if the pod's
    /// template lacks it.
    fn injected_container<'a>(&self, pod: &'a Pod) -> Option<&'a str> {
        let owner = controller_of(&pod.metadata)?;
        let key =
            Target::new(Kind::of_manifest(&owner.api_version, &owner.kind)?, &pod.metadata.namespace, &owner.name);
        let template = described_pod(self.objects.get(&key)?)?;
        let requesting = containers(&pod.spec).filter(|container| !container.resources.requests.is_empty());
        requesting
            .map(|container| container.name.as_str())
            .find(|name| containers(&template.spec).all(|own| own.name != *name))
    }
}

/// Returns whether `pod` has the same security contexts as `template`. The pod may have further containers.
fn has_same_privileges(template: &PodSpec, pod: &PodSpec) -> bool {
    template.security_context.clone().unwrap_or_default() == pod.security_context.clone().unwrap_or_default()
        && containers(template).all(|own| containers(pod).any(|other| other.security_context == own.security_context))
}

//! Turns the objects of a real cluster into the initial state of a simulation. Names, UIDs, timestamps, hashes and
//! status stay as they are, so the simulated controllers continue where the real ones stopped.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::apps::v1::ControllerRevision;
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Node, Pod, Secret};
use squall_api::kinds::pod_spec::set_spec_defaults;
use squall_api::meta::controller_of;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::pod_security::{ENFORCE_LABEL, Level, Policy, Standard};
use squall_api::{Kind, Object, controller_revision, timing};
use squall_why::Target;

use super::other_pods;
use super::read::Originals;
use crate::objects::{field, is_node_ready, is_workload};
use crate::operation::Operation;

pub const NODE_LEASE_NAMESPACE: &str = "kube-node-lease";
/// A made-up API version for owner references. It marks the owners that were not copied. The garbage collector does not
/// know this version, and so does not delete the dependents of those owners.
pub const ABSENT_OWNER: &str = "absent.squall.dev/v1";
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The reduced copy of a cluster, from which every simulation starts.
#[derive(Debug, Default)]
pub struct ClusterCopy {
    pub operation: Operation,
    /// The objects, besides the root cause, that block the operation in the real cluster.
    pub other_roots: Vec<String>,
    pub objects: BTreeMap<Target, Object>,
    /// The objects whose rollout must complete.
    pub subjects: Vec<Target>,
    /// The workloads that a HorizontalPodAutoscaler scales. The autoscalers are not copied, because they need metrics.
    pub autoscaled: BTreeSet<Target>,
    /// Whether the Secrets could be listed. If so, a Secret that is missing from the copy is also missing from the
    /// cluster.
    pub knows_secrets: bool,
    /// The Pod Security standards that the real cluster enforces, by namespace.
    pub pod_security: BTreeMap<String, Standard>,
}

impl ClusterCopy {
    /// Builds the copy from the real cluster's objects. An event is kept only if it is about a scheduled pod of a
    /// copied workload.
    pub fn new<'a>(originals: Originals, events: impl Iterator<Item = &'a Event>) -> Self {
        let Originals { operation, subjects, mut involved, pods, mut environment, knows_secrets } = originals;
        let owners: BTreeSet<String> = involved.iter().map(|object| object.meta().uid.clone()).collect();
        let (own, others): (Vec<Pod>, Vec<Pod>) = pods.into_iter().partition(|pod| {
            owners.contains(&pod.metadata.uid)
                || controller_of(&pod.metadata).is_some_and(|owner| owners.contains(&owner.uid))
        });
        let scheduled: BTreeSet<&str> =
            own.iter().filter(|pod| !pod.spec.node_name.is_empty()).map(|pod| pod.metadata.uid.as_str()).collect();
        let events = events.filter(|event| scheduled.contains(event.involved_object.uid.as_str()));
        environment.extend(events.cloned().map(Object::from));
        involved.extend(own.into_iter().map(Object::from));
        let others = other_pods::reduce(others, &involved, &mut environment);
        involved.extend(others.into_iter().map(Object::from));

        let namespaces: BTreeSet<String> = involved.iter().map(|object| object.meta().namespace.clone()).collect();
        let claims: BTreeSet<String> = environment.iter().map(|object| object.meta().uid.clone()).collect();
        let autoscaled = environment.iter().filter_map(scale_target).collect();
        environment.retain(|object| match object.kind().info().kind {
            "HorizontalPodAutoscaler" => false,
            "Namespace" => namespaces.contains(&object.meta().name),
            // Drop a bound volume whose claim was not copied, because the simulation would release it.
            "PersistentVolume" if field::<String>(object, "/status/phase").is_some_and(|phase| phase == "Bound") => {
                field::<String>(object, "/spec/claimRef/uid").is_some_and(|uid| claims.contains(&uid))
            }
            _ => true,
        });
        let pod_security = environment.iter().filter_map(enforced_standard).collect();
        let leases: Vec<Object> = environment.iter().filter(|node| node.kind() == Kind::Node).map(lease).collect();
        let all: Vec<Object> = involved.into_iter().chain(environment).chain(leases).collect();
        let uids: BTreeSet<String> = all.iter().map(|object| object.meta().uid.clone()).collect();
        let objects = all.into_iter().map(|object| (Target::from(&object), prepare(object, &uids))).collect();
        Self { operation, other_roots: Vec::new(), objects, subjects, autoscaled, knows_secrets, pod_security }
    }

    /// Stops enforcing Pod Security in the simulation. Exemptions or webhooks may let the real cluster admit pods whose
    /// template violates the standard. The copy has no exemptions or webhooks, and would reject those pods.
    pub fn lift_pod_security(&mut self) {
        for namespace in self.objects.values_mut().filter(|object| object.kind() == Kind::Namespace) {
            namespace.meta_mut().labels.remove(ENFORCE_LABEL);
        }
    }
}

fn enforced_standard(object: &Object) -> Option<(String, Standard)> {
    let Object::Namespace(namespace) = object else { return None };
    let standard = Policy::from_labels(&namespace.metadata.labels).enforce;
    (standard.level != Level::Privileged).then(|| (namespace.metadata.name.clone(), standard))
}

fn scale_target(autoscaler: &Object) -> Option<Target> {
    let Object::Kept(autoscaler) = autoscaler else { return None };
    let text = |name: &str| autoscaler.at("spec.scaleTargetRef")?.get(name)?.as_str();
    Some(Target::new(
        Kind::from_user_name(&text("kind")?.to_lowercase())?,
        &autoscaler.metadata.namespace,
        text("name")?,
    ))
}

fn lease(node: &Object) -> Object {
    let name = node.meta().name.clone();
    let uid = format!("lease-{name}");
    let metadata = ObjectMeta { name, uid, namespace: NODE_LEASE_NAMESPACE.to_owned(), ..ObjectMeta::default() };
    Lease { metadata, ..Lease::default() }.into()
}

/// Removes what the simulation does not need. `uids` holds the UID of every copied object.
fn prepare(mut object: Object, uids: &BTreeSet<String>) -> Object {
    let meta = object.meta_mut();
    meta.managed_fields.clear();
    meta.annotations.remove(LAST_APPLIED);
    for owner in meta.owner_references.iter_mut().filter(|owner| !uids.contains(&owner.uid)) {
        ABSENT_OWNER.clone_into(&mut owner.api_version);
    }
    match &mut object {
        Object::Node(node) => prepare_node(node),
        Object::ConfigMap(map) => {
            map.data.values_mut().for_each(String::clear);
            map.binary_data.values_mut().for_each(|value| value.clear());
        }
        Object::Secret(secret) => {
            let ObjectMeta { name, namespace, .. } = secret.metadata.clone();
            let uid = format!("secret-{namespace}-{name}");
            **secret =
                Secret { metadata: ObjectMeta { name, namespace, uid, ..ObjectMeta::default() }, ..Secret::default() };
        }
        // The real cluster may run a Kubernetes version with other defaults. Add the missing defaults now. Otherwise
        // the first patch of a fix would add them, and so start a new revision.
        workload if is_workload(workload.kind()) => workload.set_defaults(),
        Object::Kept(_) => return reencode_revision(&object).unwrap_or(object),
        _ => {}
    }
    object
}

fn prepare_node(node: &mut Node) {
    node.status.images.clear();
    // The nodes of a Squall cluster may run with shortened timings. The simulation always uses Kubernetes' timings.
    node.metadata.annotations.remove(timing::DIVISOR);
    // A live kubelet unmounts unused volumes, but a dead kubelet never does. So only a ready node's volumes are marked
    // as unused.
    if is_node_ready(node) {
        node.status.volumes_in_use.clear();
    }
}

/// Encodes the template of a ControllerRevision as the simulated controllers do, so that they recognize it.
fn reencode_revision(object: &Object) -> Option<Object> {
    let mut revision = ControllerRevision::try_from(object.clone()).ok()?;
    let mut template = controller_revision::template_of(&revision)?;
    set_spec_defaults(&mut template.spec);
    revision.data = controller_revision::data_of(&template);
    Some(revision.into())
}

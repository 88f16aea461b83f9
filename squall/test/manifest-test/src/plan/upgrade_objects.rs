//! The objects of the old and the new version of the manifests, adapted for the test cluster.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use squall_api::labels::Selector;
use squall_collections::Order;
use squall_manifest_model::{Model, Shutdown, Workload, text};
use squall_objects::ObjectId;

use super::batch::Batch;
use super::objects::{adapted_workload, supporting_objects};
use super::references::AUTOMATIC;
use super::secrets::NeededSecrets;
use super::{images, network, placement};
use crate::check::Check;
use crate::upgrade::{Item, Release, Transition};

/// The suffix of the names of the old version's simulated images.
const OLD_SUFFIX: &str = "-old";

/// An object for the test cluster.
#[derive(Debug, Clone)]
pub struct Adapted {
    pub json: Value,
    /// The original object in the manifests. If the original is a workload of a custom kind, `json` has a different
    /// kind.
    pub origin: ObjectId,
}

/// The objects and the images of both versions.
pub struct Versions {
    pub old: Vec<Adapted>,
    pub new: Vec<Adapted>,
    /// The deployed workloads of the old version.
    pub old_batch: Batch,
    pub images: Vec<Map<String, Value>>,
    /// The Secrets that have their real values.
    pub real_secrets: BTreeSet<String>,
}

impl Adapted {
    /// Returns the object's identity in the test cluster.
    pub fn key(&self) -> ObjectId {
        ObjectId::of(&self.json, "")
    }

    /// Returns the image of a workload's main container.
    pub fn image(&self) -> String {
        text(&self.json, "/spec/template/spec/containers/0/image").to_owned()
    }
}

impl Versions {
    /// Adapts the new workloads in `batch`, which share a test cluster. Also adapts their predecessors in the old
    /// version.
    pub fn new(transition: &Transition<'_>, batch: &Batch, check: Check) -> Self {
        let predecessors = |new: &BTreeSet<usize>| -> BTreeSet<usize> {
            new.iter().filter_map(|index| transition.predecessors.get(index).copied()).collect()
        };
        let mut old_batch = Batch::of(transition.old.model, predecessors(&batch.observed));
        old_batch.deployed.extend(predecessors(&batch.deployed));
        let mut images = images::catalog(transition.new.model, batch, check, Shutdown::ASSUMED);
        for mut entry in images::catalog(transition.old.model, &old_batch, check, Shutdown::ASSUMED) {
            entry.get_mut("name").into_iter().for_each(mark_as_old);
            if !images.contains(&entry) {
                images.push(entry);
            }
        }
        let mut old = adapt(&transition.old, &old_batch, check);
        old.iter_mut().for_each(|object| container_images(&mut object.json).for_each(mark_as_old));
        let mut new = adapt(&transition.new, batch, check);
        let secrets = NeededSecrets::of(&[transition.old.model, transition.new.model]);
        for object in &mut old {
            let successor = new.iter().find(|new| new.origin == object.origin);
            secrets.redact(&mut object.json, successor.map(|new| &new.json));
        }
        new.iter_mut().for_each(|object| secrets.redact(&mut object.json, None));
        let real_secrets = secrets.among(old.iter().chain(&new).map(|object| &object.json));
        let mut versions = Self { old, new, old_batch, images, real_secrets };
        for (_, old, new) in transition.pairs().filter(|(index, ..)| batch.deployed.contains(index)) {
            if !keeps_address(transition, batch, old) {
                versions.let_clients_follow(transition, old, new);
            }
            if !transition.replaces_pods(old, new) {
                versions.keep_pods(&transition.new.of(new).key);
            }
        }
        versions.add_emptied_services(transition);
        versions.keep_immutable_fields();
        versions
    }

    /// Makes the old pods reachable at the new version's Service address. The test sends all requests to that one
    /// address. This models clients that follow a new name or port at once, as an Ingress does.
    fn let_clients_follow(&mut self, transition: &Transition<'_>, old: &Workload, new: &Workload) {
        let Some((before, after)) = old.entry.as_ref().zip(new.entry.as_ref()) else { return };
        let old_service = &transition.old.model.services[before.service];
        let new_service = &transition.new.model.services[after.service];
        if old_service.object.name == new_service.object.name && before.port.port == after.port.port {
            return;
        }
        let mut json = network::adapted_service(new_service);
        json["spec"]["selector"] = json!(old_service.spec.selector);
        json["spec"]["ports"][after.port_index]["targetPort"] = json!(before.port.target_port);
        let origin = ObjectId::of(&json, "");
        self.old.retain(|object| object.origin != origin);
        self.old.push(Adapted { json, origin });
    }

    /// Adds the Services that select nothing in the new version. These Services would otherwise be missing, because
    /// they belong to no new workload.
    fn add_emptied_services(&mut self, transition: &Transition<'_>) {
        for Adapted { origin, .. } in &self.old {
            let is_missing = self.new.iter().all(|new| new.origin != *origin);
            let service = transition.new.service(origin).filter(|service| is_missing && service.workloads.is_empty());
            self.new.extend(
                service.map(|service| Adapted { json: network::adapted_service(service), origin: origin.clone() }),
            );
        }
    }

    /// Gives a workload the same simulated pods in both versions, so that the upgrade restarts no pod.
    fn keep_pods(&mut self, key: &ObjectId) {
        let new = self.new.iter().find(|object| object.origin == *key);
        if let Some((old, new)) = self.old.iter_mut().find(|object| object.origin == *key).zip(new) {
            old.json["spec"]["template"] = new.json["spec"]["template"].clone();
        }
    }

    /// Copies immutable fields from the old version. Adapting the objects can make such a field differ between the
    /// versions, although it is equal in the manifests.
    fn keep_immutable_fields(&mut self) {
        for new in &mut self.new {
            let Some(old) = self.old.iter().find(|old| old.origin == new.origin) else { continue };
            match new.origin.kind.as_str() {
                "PersistentVolumeClaim" => new.json.clone_from(&old.json),
                "StatefulSet" if old.json["spec"]["volumeClaimTemplates"].is_array() => {
                    new.json["spec"]["volumeClaimTemplates"] = old.json["spec"]["volumeClaimTemplates"].clone();
                }
                _ => {}
            }
        }
    }
}

/// Whether the new version keeps the Service port through which users reach `old`. Returns `false` if that Service
/// selects a workload outside `batch`.
pub fn keeps_address(transition: &Transition<'_>, batch: &Batch, old: &Workload) -> bool {
    old.entry.as_ref().is_some_and(|entry| {
        let key = &transition.old.item(transition.old.model.services[entry.service].object.document).key;
        transition.new.service(key).is_some_and(|service| {
            service.spec.ports.iter().any(|port| port.port == entry.port.port)
                && service.workloads.iter().all(|index| batch.deployed.contains(index))
                && (service.selects_nothing || !service.workloads.is_empty())
        })
    })
}

/// Returns the objects of one version: first Squall's own objects, and then the user's objects in document order.
fn adapt(release: &Release<'_>, batch: &Batch, check: Check) -> Vec<Adapted> {
    let model = release.model;
    let workloads: Vec<Value> =
        batch.workloads(model).map(|workload| rolled_workload(model, workload, check)).collect();
    let mut others = supporting_objects(model, batch, &workloads, placement::storage_objects(model, batch, check));
    others.extend(network::objects(model, batch, check));
    let mut objects: Vec<Adapted> =
        others.into_iter().map(|json| Adapted { origin: ObjectId::of(&json, ""), json }).collect();
    objects.retain(|object| !AUTOMATIC.contains(&[&object.origin.kind, &object.origin.name]));
    for object in objects.iter_mut().filter(|object| object.origin.is("Secret") || object.origin.is("ConfigMap")) {
        // If one version lacks this object, Squall may have made up a placeholder for it. Remove `type` and
        // `immutable`, so that the placeholder and the real object can replace each other.
        object
            .json
            .as_object_mut()
            .into_iter()
            .for_each(|fields| fields.retain(|name, _| name != "type" && name != "immutable"));
    }
    let origins = batch.workloads(model).map(|workload| release.of(workload).key.clone());
    objects.extend(workloads.into_iter().zip(origins).map(|(json, origin)| Adapted { json, origin }));
    objects.order_by_key(|object| release.get(&object.origin).map(|item| item.index));
    objects
}

/// Returns the adapted workload with a new image. The test cluster has to pull and start that image.
fn rolled_workload(model: &Model, workload: &Workload, check: Check) -> Value {
    let mut object = adapted_workload(model, workload, check);
    let current = images::name(workload, images::CURRENT);
    for image in container_images(&mut object).filter(|image| **image == current) {
        *image = images::for_check(workload, check).into();
    }
    object
}

fn container_images(object: &mut Value) -> impl Iterator<Item = &mut Value> {
    let fields = object.pointer_mut("/spec/template/spec").and_then(Value::as_object_mut).into_iter().flatten();
    let lists = fields.filter(|(name, _)| ["containers", "initContainers"].contains(&name.as_str()));
    lists.filter_map(|(_, list)| list.as_array_mut()).flatten().filter_map(|container| container.get_mut("image"))
}

fn mark_as_old(image: &mut Value) {
    if let Value::String(name) = image
        && name.starts_with("squall.test/")
    {
        name.push_str(OLD_SUFFIX);
    }
}

/// Returns a pod that imitates a running hook of the deploy tool, such as a Helm hook. The pod refuses all requests.
/// Returns `None` if no Service would send requests to the hook.
pub fn hook_pod(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Value> {
    let labels = hook.pod_labels()?;
    let mut services = transition.old.model.services.iter().chain(&transition.new.model.services);
    let is_selected = services.any(|service| Selector::from_map(&service.spec.selector).matches(labels));
    let is_probed = hook.pods()?.template.spec.containers.iter().any(|one| one.readiness_probe.is_some());
    let container = json!({"name": "hook", "image": images::SIDECAR, "ports": [{"containerPort": network::JOB_PORT}]});
    (is_selected && !is_probed).then(|| {
        let name = format!("squall-test-hook-{}", hook.index);
        let metadata = json!({"name": name, "namespace": hook.key.namespace, "labels": labels});
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}})
    })
}

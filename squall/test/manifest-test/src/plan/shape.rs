//! A *shape* describes what the test cluster would run for one workload in one check. It omits the details that cannot
//! affect a simulated container. Workloads with the same shape behave alike, so only one of them is simulated.
//!
//! A shape is built from the objects, steps and images that the check would use for the workload. This module lists the
//! fields to remove, and keeps all others. Workloads that differ in a kept field get different shapes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use serde::Deserialize;
use serde_json::{Value, json};
use squall_lab::runner::Backend;
use squall_lab::scenario::Step;
use squall_manifest_model::{Amounts, Model, Shutdown, Workload, items};
use squall_objects::ObjectId;

use super::arms::Parts;
use super::batch::Batch;
use super::images;
use super::neighbors::{matches, may_avoid_each_other};
use super::objects::{self, CONFIGURATION_KINDS, ClusterManifests};
use super::placement::room_resource;
use super::rates::rate;
use super::references::references_of;
use super::setup::Setup;
use crate::check::Check;

/// A workload name of up to this length cannot affect a run. A longer name may not fit in the labels that controllers
/// derive from it.
const MAX_NAME_BYTES: usize = 50;
/// The pod fields that have no effect on a simulated container.
const POD_INPUTS: [&str; 8] = [
    "dnsConfig",
    "dnsPolicy",
    "enableServiceLinks",
    "hostAliases",
    "hostPID",
    "imagePullSecrets",
    "serviceAccount",
    "serviceAccountName",
];
/// The container fields that have no effect on a simulated container.
const CONTAINER_INPUTS: [&str; 7] =
    ["name", "ports", "env", "envFrom", "terminationMessagePath", "terminationMessagePolicy", "workingDir"];
/// The fields to remove from steps and images. Each is either a name, or a request detail that a simulated app ignores.
const NAMES_AND_REQUESTS: [&str; 14] = [
    "name",
    "deployment",
    "statefulSet",
    "daemonSet",
    "image",
    "container",
    "barrier",
    "service",
    "port",
    "host",
    "path",
    "method",
    "headers",
    "body",
];

/// Returns whether workloads of the same shape can share a result in `check`. They cannot if the result depends on
/// other workloads, or on objects that a shape leaves out.
pub const fn has_shapes(check: Check, setup: Setup) -> bool {
    matches!(setup.backend, Backend::Simulation)
        && !check.has_two_versions()
        && !matches!(check, Check::BackEnd | Check::Webhook | Check::Quota | Check::Autoscaler)
}

/// Derives the shapes of the workloads of one model.
pub struct ShapeFinder<'a> {
    model: &'a Model,
    /// The cached description of the deployed objects, by workload and check. This part of a shape is the slowest to
    /// compute, and is the same for most checks.
    objects: Mutex<BTreeMap<(usize, Check), Option<String>>>,
}

impl<'a> ShapeFinder<'a> {
    pub fn new(model: &'a Model) -> Self {
        Self { model, objects: Mutex::default() }
    }

    /// Returns the shape of a workload as text; `None` if the workload has to be simulated itself. `neighbors` are the
    /// workloads on its cluster.
    pub fn shape(&self, index: usize, neighbors: &BTreeSet<usize>, check: Check, setup: Setup) -> Option<String> {
        let (model, workload) = (self.model, &self.model.workloads[index]);
        if !has_shapes(check, setup) || depends_on_names(workload) || model.has_real_containers() {
            return None;
        }
        let batch = Batch::without_idle_dependencies(model, [index].into());
        let mut others = neighbors.iter().filter(|other| **other != index).map(|other| &model.workloads[*other]);
        let is_alone = batch.deployed.len() == 1
            && !competes_for_nodes(model, workload)
            && !others.any(|other| may_avoid_each_other(workload, other));
        if !is_alone {
            return None;
        }
        let objects = self.objects(index, &batch, objects::deploys_like(check))?;
        let namespaces = [workload.object.namespace.clone()].into();
        let deployment = ClusterManifests { namespaces, ..Default::default() };
        let parts = Parts::with_manifests(model, &batch, check, setup, rate(model, check), deployment);
        let arms: Value = parts.arms.iter().map(|arm| arm.steps.iter().map(step_shape).collect::<Value>()).collect();
        let images = without_names(parts.images.into());
        let shape =
            format!("{objects} {arms} {images} {check} {setup:?} {} {:?}", workload.has_one_pod(), model.cluster);
        Some(shape.replace(&room_resource(workload), "room"))
    }

    fn objects(&self, index: usize, batch: &Batch, check: Check) -> Option<String> {
        let known = || self.objects.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(shape) = known().get(&(index, check)) {
            return shape.clone();
        }
        let catalog = images::catalog(self.model, batch, check, Shutdown::ASSUMED);
        let images: Vec<&str> = catalog.iter().filter_map(|image| image.get("name")?.as_str()).collect();
        let objects = objects::all(self.model, batch, check, Backend::Simulation);
        let shape = objects_shape(&self.model.workloads[index], objects, &images).map(|shape| shape.to_string());
        known().insert((index, check), shape.clone());
        shape
    }
}

/// Whether the pods need a host port or node capacity that other pods may have taken.
fn competes_for_nodes(model: &Model, workload: &Workload) -> bool {
    workload.host_port().is_some() || (model.cluster.is_stated() && workload.placement.requests != Amounts::default())
}

/// Whether the workload's names or environment variables may affect its result or the report's text. A shape leaves out
/// names and variables, so such a workload must be simulated itself.
fn depends_on_names(workload: &Workload) -> bool {
    let pod = workload.pod();
    let mut mounts = pod.containers.iter().chain(&pod.init_containers).flat_map(|container| &container.volume_mounts);
    workload.object.name.len() > MAX_NAME_BYTES
        || mounts.any(|mount| !mount.sub_path_expr.is_empty())
        || workload.rollout().is_some()
        // If a rollout hangs, the report has a diagnosis that names the workload's objects.
        || workload.hang().is_some()
}

fn objects_shape(workload: &Workload, mut objects: Vec<Value>, images: &[&str]) -> Option<Value> {
    let mut own = objects.pop()?;
    if !has_configuration(&own, &objects) {
        return None;
    }
    let listeners = Listeners::of(&own["spec"]["template"]["spec"])?;
    let entry = workload.entry.as_ref();
    let mut shapes = vec![json!(entry.map(|entry| listeners.find(&json!(entry.port.target_port))))];
    for mut object in objects {
        let kind = object["kind"].as_str()?.to_owned();
        remove(&mut object, &["metadata"]);
        match kind.as_str() {
            "Namespace" => continue,
            kind if CONFIGURATION_KINDS.contains(&kind) => continue,
            "Service" => remove(&mut object["spec"], &["selector", "ports"]),
            "PodDisruptionBudget" => remove(&mut object["spec"], &["selector"]),
            "PersistentVolumeClaim" => remove(&mut object["spec"], &["resources"]),
            "StorageClass" | "LimitRange" => {}
            _ => return None,
        }
        // Requests go to only one Service, and a shape does not record which. If the Services have different settings,
        // the workload therefore gets no shape.
        if kind != "Service" || (entry.is_some() && !shapes.contains(&object)) {
            shapes.push(object);
        }
    }
    if shapes.iter().filter(|shape| shape["kind"] == "Service").count() > 1 {
        return None;
    }
    remove(&mut own, &["metadata"]);
    remove(&mut own["spec"], &["selector", "serviceName"]);
    remove(&mut own["spec"]["template"]["metadata"], &["name", "namespace", "labels", "annotations"]);
    reduce_pod(&mut own["spec"]["template"]["spec"], workload, &listeners, images)?;
    shapes.push(own);
    Some(shapes.into())
}

/// Returns whether `objects` contain every ConfigMap key and Secret key that the workload's pods require.
fn has_configuration(workload: &Value, objects: &[Value]) -> bool {
    let by_id: BTreeMap<ObjectId, &Value> = objects.iter().map(|object| (ObjectId::of(object, ""), object)).collect();
    references_of([workload]).iter().all(|(id, keys)| {
        let has_key = |key: &String| {
            by_id.get(id).is_some_and(|object| ["data", "stringData"].iter().any(|field| !object[field][key].is_null()))
        };
        keys.iter().all(has_key)
    })
}

fn reduce_pod(pod: &mut Value, workload: &Workload, listeners: &Listeners, images: &[&str]) -> Option<()> {
    remove(pod, &POD_INPUTS);
    // Only a mounted PersistentVolumeClaim can keep a pod waiting, so ignore all other volumes.
    let claims = items(pod, "/volumes").filter(|volume| volume.get("persistentVolumeClaim").is_some());
    let templates = workload.fields.claim_templates.iter().map(|claim| json!(claim.name));
    let claims: Vec<Value> = claims.map(|volume| volume["name"].clone()).chain(templates).collect();
    pod["volumes"] = claims.len().into();
    for list in ["containers", "initContainers"] {
        for container in pod.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten() {
            let is_mounted = |claim: &Value| items(container, "/volumeMounts").any(|mount| mount["name"] == *claim);
            container["volumeMounts"] = claims.iter().map(is_mounted).collect();
            reduce_container(container, listeners, images);
        }
    }
    for field in ["affinity", "topologySpreadConstraints"] {
        pod.get_mut(field).into_iter().try_for_each(|constraints| evaluate_selectors(constraints, workload))?;
    }
    Some(())
}

fn reduce_container(container: &mut Value, listeners: &Listeners, images: &[&str]) {
    for probe in ["readinessProbe", "livenessProbe", "startupProbe"] {
        for handler in ["httpGet", "tcpSocket"] {
            let pointer = format!("/{probe}/{handler}/port");
            let Some(port) = container.pointer(&pointer).cloned() else { continue };
            // A probe cannot use a port name from another container.
            let is_foreign = port.is_string() && items(container, "/ports").all(|own| own["name"] != port);
            let listener = listeners.find(&port).filter(|_| !is_foreign);
            container.pointer_mut(&pointer).into_iter().for_each(|port| *port = json!(listener));
        }
    }
    container["image"] = json!(images.iter().position(|image| container["image"] == *image));
    remove(container, &CONTAINER_INPUTS);
    // Drop each limit whose request is zero, because such a limit matters only to a real program.
    let requests = container.pointer("/resources/requests").and_then(Value::as_object).into_iter().flatten();
    let unrequested: Vec<String> =
        requests.filter(|(_, amount)| *amount == "0").map(|(name, _)| name.clone()).collect();
    for part in ["requests", "limits"] {
        let mut amounts = container["resources"][part].as_object().cloned().unwrap_or_default();
        amounts.retain(|name, _| !unrequested.contains(name));
        container["resources"][part] = amounts.into();
    }
}

/// Replaces each pod selector by a boolean: whether the selector matches the workload's own pods. Returns `None` if the
/// answer depends on the labels of a namespace.
fn evaluate_selectors(value: &mut Value, workload: &Workload) -> Option<()> {
    let labels = &workload.template.metadata.labels;
    match value {
        Value::Array(items) => items.iter_mut().try_for_each(|item| evaluate_selectors(item, workload))?,
        Value::Object(fields) => {
            for (name, field) in fields {
                let texts = || Vec::<String>::deserialize(&*field).unwrap_or_default();
                match name.as_str() {
                    "labelSelector" => *field = matches(field, workload).into(),
                    "namespaces" => *field = texts().contains(&workload.object.namespace).into(),
                    "matchLabelKeys" | "mismatchLabelKeys" => {
                        *field = texts().iter().map(|key| json!([key, labels.contains_key(key)])).collect();
                    }
                    "namespaceSelector" if *field != json!({}) => return None,
                    _ => evaluate_selectors(field, workload)?,
                }
            }
        }
        _ => {}
    }
    Some(())
}

/// The TCP ports of a pod, each with the position of its container.
struct Listeners(Vec<(usize, Value)>);

impl Listeners {
    /// Returns `None` if two containers have the same port, because only one of them could listen on it.
    fn of(pod: &Value) -> Option<Self> {
        let containers = items(pod, "/containers").chain(items(pod, "/initContainers")).enumerate();
        let ports = containers.flat_map(|(index, container)| items(container, "/ports").map(move |port| (index, port)));
        let ports: Vec<_> =
            ports.filter(|(_, port)| port["protocol"] == "TCP").map(|(at, port)| (at, port.clone())).collect();
        let numbers: BTreeSet<_> = ports.iter().map(|(_, port)| port["containerPort"].as_i64()).collect();
        (numbers.len() == ports.len()).then_some(Self(ports))
    }

    /// Returns the position of the container that listens on the port with this number or name.
    fn find(&self, port: &Value) -> Option<usize> {
        self.0.iter().find(|(_, own)| own["containerPort"] == *port || own["name"] == *port).map(|(index, _)| *index)
    }
}

fn step_shape(step: &Step) -> Value {
    match step {
        Step::Ctl(command) => {
            let flags = command.args.iter().filter(|argument| argument.starts_with("--"));
            command.args.iter().take(1).chain(flags).map(String::as_str).collect()
        }
        // This step applies only nodes. Keep their names, which are the same in every test cluster.
        Step::Apply(_) => json!(step),
        _ => without_names(json!(step)),
    }
}

fn without_names(mut value: Value) -> Value {
    remove(&mut value, &NAMES_AND_REQUESTS);
    match value {
        Value::Array(items) => items.into_iter().map(without_names).collect(),
        Value::Object(fields) => fields.into_iter().map(|(name, field)| (name, without_names(field))).collect(),
        other => other,
    }
}

fn remove(value: &mut Value, fields: &[&str]) {
    if let Some(object) = value.as_object_mut() {
        object.retain(|name, _| !fields.contains(&name.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{GOOD, edited, model};

    /// Returns the shapes of the first workload in the checks that have shapes.
    fn shapes(text: &str) -> Vec<Option<String>> {
        let model = model(text);
        let checks = Check::ALL.iter().filter(|check| has_shapes(**check, Setup::default()));
        let applicable = checks.filter(|check| check.applies(&model, &model.workloads[0]));
        applicable
            .map(|check| {
                ShapeFinder::new(&model).shape(0, &(0..model.workloads.len()).collect(), *check, Setup::default())
            })
            .collect()
    }

    #[test]
    fn names_ports_and_inputs_do_not_change_a_shape() {
        let original = shapes(GOOD);
        assert!(original.len() >= 10 && original.iter().all(Option::is_some));
        let with = |field: &str| edited(&[["        image:", &format!("        {field}\n        image:")]]);
        for text in [
            GOOD.replace("web", "cart"),
            GOOD.replace("8080", "3000"),
            with("envFrom: [{secretRef: {name: settings}}]"),
            with("env: [{name: A, valueFrom: {configMapKeyRef: {name: settings, key: a}}}]"),
            with("workingDir: /app"),
        ] {
            assert_ne!(text, GOOD);
            assert_eq!(shapes(&text), original, "{text}");
        }
    }

    #[test]
    fn whatever_a_check_can_notice_changes_a_shape() {
        let pod = |field: &str| format!("      {field}\n      containers:");
        let [grace, init] =
            ["terminationGracePeriodSeconds: 20", "initContainers: [{name: i, image: shop/i}]"].map(pod);
        for edit in [
            ["replicas: 3", "replicas: 2"],
            ["replicas: 3", "replicas: 3\n  strategy: {type: Recreate}"],
            ["minReadySeconds: 10", "minReadySeconds: 9"],
            ["      containers:", &grace],
            ["      containers:", &init],
            ["metadata: {labels:", "metadata: {annotations: {squall.dev/on-sigterm: ignore}, labels:"],
            ["seconds: 5", "seconds: 4"],
            ["readinessProbe: {", "readinessProbe: {periodSeconds: 3, "],
            ["metadata: {labels:", "metadata: {finalizers: [example.com/keep], labels:"],
            ["{maxSkew: 1, ", "{maxSkew: 1, labelSelector: {matchLabels: {app: web}}, "],
            ["targetPort: 8080", "targetPort: missing"],
            ["spec: {selector: {app: web}, ", "spec: {clusterIP: None, selector: {app: web}, "],
            ["maxUnavailable: 1", "maxUnavailable: 2"],
            [
                "+",
                "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, \
                   spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}",
            ],
        ] {
            assert_ne!(shapes(&edited(&[edit])), shapes(GOOD), "{edit:?}");
        }
    }

    #[test]
    fn workload_has_no_shape_if_its_names_or_its_neighbors_matter() {
        let with = |field: &str| edited(&[["        image:", &format!("        {field}\n        image:")]]);
        let map = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {b: x}\n";
        let logs = with("volumeMounts: [{name: logs, mountPath: /logs, subPathExpr: $(POD)}]");
        let counting = edited(&[["{maxSkew: 1, ", "{maxSkew: 1, labelSelector: {matchLabels: {version: v1}}, "]]);
        for text in [
            with("env: [{name: A, valueFrom: {configMapKeyRef: {name: settings, key: a}}}]") + map,
            logs.replace("      containers:", "      volumes: [{name: logs, emptyDir: {}}]\n      containers:"),
            edited(&[["{containerPort: 8080}", "{containerPort: 8080, hostPort: 8080}"]]),
            GOOD.replace("web", &"w".repeat(MAX_NAME_BYTES + 1)),
            format!("{counting}---\n{}", GOOD.replace("web", "cart")),
            format!("{GOOD}---\n{}", counting.replace("web", "cart")),
        ] {
            let shapes = shapes(&text);
            assert!(!shapes.is_empty() && shapes.iter().all(Option::is_none), "{text}");
        }
    }
}

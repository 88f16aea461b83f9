//! An app: a workload that rolls, and where users reach it.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::back_ends;
use super::behaviour::{PROCESS, PROCESS_IMAGE, behaviour};
use super::question::autoscaler;
use super::stack::{Part, Stack};
use crate::scenario::Rolled;

/// A workload with rollouts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct App {
    /// Its name among all apps, by which reports and arms know it: `web`, or `web-shop-3` if others
    /// have its name.
    pub title: String,
    /// The workload's name.
    pub name: String,
    /// The workload's namespace.
    pub namespace: String,
    /// The workload's kind.
    pub kind: Rolled,
    /// The number of its object in the stack.
    pub part: usize,
    /// The desired number of pods; at least as many as its autoscaler keeps.
    pub replicas: i64,
    /// The labels of its pods.
    pub labels: BTreeMap<String, String>,
    /// The place of the container that gets new versions, among all of the pod.
    pub container: usize,
    /// The name of that container.
    pub container_name: String,
    /// Its image.
    pub image: String,
    /// What its annotations say of that, as fields of an image.
    pub behaviour: Map<String, Value>,
    /// Where its users reach it; `None` for a workload without a service.
    pub front: Option<Front>,
    /// The titles of the apps that it connects to and that need no other one: its databases, queues and caches.
    pub needs: Vec<String>,
    /// Whether it is such a database of others, whose versions nobody here makes.
    pub is_back_end: bool,
}

/// Where users reach an app.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Front {
    /// The service.
    pub service: String,
    /// The number of the service in the stack.
    pub part: usize,
    /// The port of the service.
    pub port: u16,
    /// The host name of the Ingress before it; empty without one.
    pub host: String,
    /// The path that requests ask for.
    pub path: String,
}

/// Words in the names of images that store data. Two pods of such an image do not have the same data.
const STORES: [&str; 16] = [
    "cassandra",
    "clickhouse",
    "cockroach",
    "elasticsearch",
    "etcd",
    "influxdb",
    "kafka",
    "mariadb",
    "mongo",
    "mssql",
    "mysql",
    "opensearch",
    "postgres",
    "rabbitmq",
    "redis",
    "zookeeper",
];

/// The JSON pointer of a workload's pod template.
pub const TEMPLATE: &str = "/spec/template";

/// The place of the tolerations in a workload.
pub const TOLERATIONS: &str = "/spec/template/spec/tolerations";
/// The taint of a node that does not answer.
pub const UNREACHABLE: &str = "node.kubernetes.io/unreachable";

/// Whether a toleration keeps a pod on a node with this taint.
pub fn tolerates(toleration: &Value, taint: &str) -> bool {
    let text = |field| toleration.get(field).and_then(Value::as_str).unwrap_or_default();
    ["", taint].contains(&text("key")) && ["", "NoExecute"].contains(&text("effect"))
}

impl App {
    /// Returns the apps of a stack, in the order of their objects.
    #[must_use]
    pub fn all(stack: &Stack) -> Vec<Self> {
        let parts = stack.parts.iter().enumerate();
        let mut apps: Vec<Self> = parts.filter_map(|(number, part)| Self::of(stack, number, part)).collect();
        let mut names: BTreeMap<String, usize> = BTreeMap::new();
        apps.iter().for_each(|app| *names.entry(app.name.clone()).or_default() += 1);
        for (number, app) in apps.iter_mut().enumerate() {
            if names.get(&app.name).is_some_and(|count| *count > 1) {
                app.title = format!("{}-{}-{number}", app.name, app.namespace);
            }
        }
        let needs = back_ends::of_all(stack, &apps);
        for app in &mut apps {
            let least =
                autoscaler(stack, app).and_then(|number| stack.parts.get(number)?.json.pointer("/spec/minReplicas"));
            // An autoscaler leaves alone what has no pods.
            if let Some(least) = least.and_then(Value::as_i64).filter(|_| app.replicas > 0) {
                app.replicas = app.replicas.max(least);
            }
            let is_needed = needs.iter().flatten().any(|title| *title == app.title);
            app.is_back_end = app.is_store() || app.kind == Rolled::StatefulSet && is_needed;
        }
        apps.iter_mut().zip(needs).for_each(|(app, needs)| app.needs = needs);
        apps
    }

    fn of(stack: &Stack, number: usize, part: &Part) -> Option<Self> {
        let kind = match part.text("/kind") {
            "Deployment" => Rolled::Deployment,
            "StatefulSet" => Rolled::StatefulSet,
            "DaemonSet" => Rolled::DaemonSet,
            _ => return None,
        };
        let containers = part.json.pointer("/spec/template/spec/containers")?.as_array()?;
        let front = front(stack, part);
        let container = front.as_ref().and_then(|(_, target)| serving(containers, target)).unwrap_or(0);
        let text = |field: &str| containers.get(container)?.get(field)?.as_str().map(str::to_owned);
        Some(Self {
            title: part.name().to_owned(),
            name: part.name().to_owned(),
            namespace: part.namespace().to_owned(),
            kind,
            part: number,
            labels: labels(part),
            replicas: part.json.pointer("/spec/replicas").and_then(Value::as_i64).unwrap_or(1),
            container,
            container_name: text("name")?,
            image: text("image")?,
            behaviour: behaviour(part).unwrap_or_default(),
            front: front.map(|(front, _)| front),
            needs: Vec::new(),
            is_back_end: false,
        })
    }

    /// Returns the JSON pointer of the container that gets new versions.
    #[must_use]
    pub fn container_pointer(&self) -> String {
        format!("{TEMPLATE}/spec/containers/{}", self.container)
    }

    /// Whether its image is known to keep data.
    fn is_store(&self) -> bool {
        let name = self.repository().rsplit('/').next().unwrap_or_default();
        STORES.iter().any(|store| name.contains(store))
    }

    /// Whether it has one pod that cannot have another beside it: it has data or a name of its own.
    #[must_use]
    pub fn is_alone(&self, stack: &Stack) -> bool {
        let volumes = self.field(stack, "/spec/template/spec/volumes").and_then(Value::as_array);
        let has_disk = volumes.into_iter().flatten().any(|volume| volume.get("persistentVolumeClaim").is_some());
        self.replicas == 1 && (self.kind == Rolled::StatefulSet || has_disk || self.is_store())
    }

    /// Returns for how many seconds its pods stay on a dead node, if they say so and others could take their place.
    #[must_use]
    pub fn patience(&self, stack: &Stack) -> Option<u64> {
        let tolerations = self.field(stack, TOLERATIONS)?.as_array()?;
        // Kubernetes: the first one that matches a taint counts.
        let first = tolerations.iter().find(|toleration| tolerates(toleration, UNREACHABLE))?;
        let seconds =
            first.get("tolerationSeconds").and_then(Value::as_i64).map(|seconds| seconds.max(0).unsigned_abs());
        (self.kind == Rolled::Deployment && !self.is_alone(stack)).then(|| seconds.unwrap_or(u64::MAX))
    }

    /// Whether one of its containers declares a port that a service leads to.
    #[must_use]
    pub fn listens_for(&self, stack: &Stack, service: &Part) -> bool {
        let containers = self.field(stack, "/spec/template/spec/containers").and_then(Value::as_array);
        let ports = service.json.pointer("/spec/ports").and_then(Value::as_array).into_iter().flatten();
        let mut targets = ports.filter_map(|port| port.get("targetPort").or_else(|| port.get("port")));
        containers.is_some_and(|containers| targets.any(|target| serving(containers, target).is_some()))
    }

    /// Returns its image without the tag.
    #[must_use]
    pub fn repository(&self) -> &str {
        let folder = self
            .image
            .rfind('/')
            .map_or(if self.image.starts_with(PROCESS_IMAGE) { PROCESS_IMAGE.len() } else { 0 }, |slash| slash + 1);
        let tag = self.image.get(folder..).and_then(|last| last.find([':', '@']));
        tag.and_then(|tag| self.image.get(..folder + tag)).unwrap_or(&self.image)
    }

    /// Whether its image is a real program.
    #[must_use]
    pub fn is_real(&self) -> bool {
        self.image.starts_with(PROCESS_IMAGE) || self.behaviour.contains_key(PROCESS)
    }

    /// Returns a field of its workload.
    #[must_use]
    pub fn field<'a>(&self, stack: &'a Stack, pointer: &str) -> Option<&'a Value> {
        stack.parts.get(self.part)?.json.pointer(pointer)
    }

    /// Returns a field of the container that gets new versions.
    #[must_use]
    pub fn container_field<'a>(&self, stack: &'a Stack, pointer: &str) -> Option<&'a Value> {
        self.field(stack, &format!("{}{pointer}", self.container_pointer()))
    }
}

/// Returns the labels of a workload's pods.
fn labels(workload: &Part) -> BTreeMap<String, String> {
    let labels = workload.json.pointer("/spec/template/metadata/labels").and_then(Value::as_object);
    labels.into_iter().flatten().filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect()
}

/// Returns the services that lead to a workload, with their numbers.
pub fn services<'a>(stack: &'a Stack, workload: &'a Part) -> impl Iterator<Item = (usize, &'a Part)> {
    stack.of_kind("Service").filter(move |(_, service)| service.selects(workload))
}

/// Returns where users reach a workload, and the port of its pods. A service with an Ingress comes first, one without an address
/// last.
fn front(stack: &Stack, workload: &Part) -> Option<(Front, Value)> {
    let fronts = services(stack, workload).filter_map(|(number, part)| {
        let ports = part.json.pointer("/spec/ports")?.as_array()?;
        let port = ports.iter().find(|port| port.get("protocol").is_none_or(|protocol| protocol == "TCP"))?;
        let own = port.get("port").cloned()?;
        let target = port.get("targetPort").cloned().unwrap_or_else(|| own.clone());
        let (host, path) = way(stack, part).unwrap_or_default();
        let rank = (host.is_empty() && path.is_empty(), part.text("/spec/clusterIP") == "None");
        let path = if path.is_empty() { "/".to_owned() } else { path };
        let port = u16::try_from(own.as_u64()?).ok()?;
        Some((rank, (Front { service: part.name().to_owned(), part: number, port, host, path }, target)))
    });
    fronts.min_by_key(|(rank, _)| *rank).map(|(_, front)| front)
}

/// Returns the host and the path by which the first Ingress leads to a service.
fn way(stack: &Stack, service: &Part) -> Option<(String, String)> {
    let ingresses = stack.of_kind("Ingress").filter(|(_, part)| part.namespace() == service.namespace());
    let mut rules =
        ingresses.flat_map(|(_, part)| part.json.pointer("/spec/rules").and_then(Value::as_array)).flatten();
    rules.find_map(|rule| {
        let paths = rule.pointer("/http/paths")?.as_array()?;
        let path = paths
            .iter()
            .find(|path| path.pointer("/backend/service/name").and_then(Value::as_str) == Some(service.name()))?;
        let text = |value: Option<&Value>| value.and_then(Value::as_str).unwrap_or_default().to_owned();
        // A path may be an expression for some controllers.
        let path =
            Some(text(path.get("path"))).filter(|path| path.starts_with('/') && !path.contains(['(', '*', ' ', '#']));
        Some((text(rule.get("host")), path.unwrap_or_else(|| "/".to_owned())))
    })
}

/// Returns the container that declares the port which a service leads to.
fn serving(containers: &[Value], target: &Value) -> Option<usize> {
    let declares = |container: &Value| {
        let ports = container.get("ports").and_then(Value::as_array).into_iter().flatten();
        ports.into_iter().any(|port| port.get("containerPort") == Some(target) || port.get("name") == Some(target))
    };
    containers.iter().position(declares)
}

#[cfg(test)]
mod tests {
    use super::super::stack::fixtures::{SHOP, stack};
    use super::*;

    #[test]
    fn an_app_is_a_workload_with_what_users_reach_of_it() {
        let stack = stack(SHOP);
        assert!(stack.refused.is_empty(), "{:?}", stack.refused);
        let apps = App::all(&stack);
        let [web, db] = apps.as_slice() else { panic!("{apps:?}") };
        let front = web.front.as_ref().unwrap();
        let way = (front.service.as_str(), front.port, front.host.as_str(), front.path.as_str());
        assert_eq!(way, ("web", 80, "shop.example.com", "/cart"));
        assert_eq!(
            (web.container_name.as_str(), web.repository(), web.replicas),
            ("app", "example.com:5000/shop/web", 3)
        );
        assert_eq!((db.repository(), db.replicas, &db.front), ("postgres", 1, &None));
    }

    #[test]
    fn an_app_has_as_many_pods_as_its_autoscaler_keeps() {
        let scaled = stack(
            "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {selector: {matchLabels: {a: b}}, \
             template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}\n---\n\
             {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: a}, spec: {minReplicas: 2, \
             maxReplicas: 4, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}}",
        );
        assert_eq!(App::all(&scaled)[0].replicas, 2);
    }

    #[test]
    fn a_single_database_is_not_scaled() {
        let (shop, all) = (stack(SHOP), super::super::question::questions().unwrap());
        let scale = all.iter().find(|question| question.name == "scale").unwrap();
        assert_eq!(App::all(&shop).iter().map(|app| scale.concerns(&shop, app)).collect::<Vec<_>>(), [true, false]);
    }
}

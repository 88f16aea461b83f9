//! Expands a case of `cases.yaml` into the objects of a cluster. That file documents the format of a case.

use serde_json::{Value, json};
use squall_api::kinds::CustomName;
use squall_api::{Kind, Object, manifest};

use crate::query::{LogSpan, Query};
use crate::root_cause::{endpoints, service};
use crate::snapshot::{Response, ServedKind, Snapshot, as_pod, as_service};
use crate::text::{items, string};
use crate::walk::{Need, Requests};
use crate::{ContainerOutput, Diagnosis, Log, Target, Unread, Url};

const START: &str = "2026-01-01T00:00:00Z";

pub struct Case {
    json: Value,
    /// The first object is the one to diagnose.
    pub objects: Vec<Object>,
    pub output: ContainerOutput,
}

impl Case {
    pub fn all() -> Vec<Self> {
        let cases = manifest::parse(include_str!("cases.yaml")).unwrap();
        items(&cases["cases"]).iter().map(Self::new).collect()
    }

    pub fn new(case: &Value) -> Self {
        let mut objects: Vec<Value> = case.get("custom").into_iter().cloned().collect();
        objects.extend(workload(case));
        for name in ["a", "b"] {
            let node = json!({"kind": "Node",
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "disk": "fast"}},
                "status": {"allocatable": {"cpu": "2", "memory": "4Gi", "pods": "10"},
                    "conditions": [{"type": "Ready", "status": "True"}]}});
            objects.push(merged(node, &case["nodes"][name]));
        }
        for (reason, message) in case["events"].as_object().into_iter().flatten() {
            let uid = if reason == "FailedCreate" { "web" } else { "web-1" };
            objects.push(json!({"kind": "Event", "metadata": {"name": reason}, "involvedObject": {"uid": uid},
                "reason": reason, "lastTimestamp": START, "message": message}));
        }
        objects.extend_from_slice(items(&case["objects"]));
        for (index, pod) in objects.iter_mut().enumerate().filter(|(_, object)| object["kind"] == "Pod") {
            *pod = merged(json!({"status": {"podIP": format!("10.9.0.{index}")}}), pod);
        }
        let mut objects: Vec<Object> = objects.iter().map(object).collect();
        if objects.iter().all(|object| object.kind() != Kind::EndpointSlice) {
            objects.extend(slices(&objects));
        }
        Self { json: case.clone(), objects, output: ContainerOutput::Recognized }
    }

    /// Returns this case with pods that write `value` into logs, termination messages and events.
    /// Each text ends with `last_line`, in which `%` stands for the value.
    pub fn leaking(&self, value: &str, last_line: &str) -> Self {
        let with_value = |text: &Value| {
            let lines = string(text).lines().map(|line| format!("{line} {value}\n"));
            Value::from(String::from_iter(lines) + &last_line.replace('%', value))
        };
        let leak = |object: &Object| {
            let mut json = object.to_json();
            let quoting = ["Unhealthy", "FailedPostStartHook", "FailedPreStopHook"];
            if quoting.contains(&string(&json["reason"])) {
                json["message"] = with_value(&json["message"]);
            }
            if object.kind() == Kind::Pod {
                let sidecar = json!({"name": "leak", "readinessProbe": {"exec": {"command": ["true"]}}});
                json["spec"]["initContainers"] = [items(&json["spec"]["initContainers"]), &[sidecar]].concat().into();
                for state in ["state", "lastState"] {
                    if let Some(end) = json.pointer_mut(&format!("/status/containerStatuses/0/{state}/terminated"))
                        && end["reason"] != "StartError"
                    {
                        end["message"] = with_value(&end["message"]);
                    }
                }
            }
            Object::from_json(object.kind(), json).unwrap()
        };
        let mut json = self.json.clone();
        match &mut json["log"] {
            Value::Object(logs) => logs.values_mut().for_each(|log| *log = with_value(log)),
            log => *log = with_value(log),
        }
        Self { json, objects: self.objects.iter().map(leak).collect(), output: self.output }
    }

    pub fn name(&self) -> &str {
        string(&self.json["name"])
    }

    /// Returns the diagnosis, and the queries that it needed.
    pub fn diagnose(&self) -> (Diagnosis, Vec<Query>) {
        self.analyze(|snapshot| {
            let url = Url::parse(string(&self.json["url"]));
            let route = url.as_ref().and_then(|url| crate::root_cause::route_serving(snapshot, "shop", url).ok());
            let requests = url.map_or(Requests::All, Requests::For);
            let need = if self.json["wait"] == true { Need::Completion } else { Need::Requests(requests) };
            let diagnosis = crate::root_cause::diagnose_named(snapshot, route.unwrap_or(&self.objects[0]), &need);
            Diagnosis { unread: snapshot.unread(), ..diagnosis }
        })
    }

    /// Repeats an analysis until it has all its objects. Returns its result, and the queries that it needed.
    pub fn analyze<T>(&self, analyze: impl Fn(&Snapshot) -> T) -> (T, Vec<Query>) {
        let now = squall_api::timing::shifted(START.parse().unwrap(), self.json["age"].as_i64().unwrap_or(700));
        let mut snapshot = Snapshot::of(&self.objects[0], now);
        snapshot.container_output = self.output;
        let mut sent = Vec::new();
        loop {
            let result = analyze(&snapshot);
            let queries = std::mem::take(&mut *snapshot.unanswered());
            if queries.is_empty() {
                return (result, sent);
            }
            for query in queries {
                snapshot.insert(query.clone(), self.answer(&query));
                sent.push(query);
            }
        }
    }

    fn answer(&self, query: &Query) -> Response {
        let all = self.objects.iter().cloned();
        match query {
            Query::List { kind, .. } | Query::Get(Target { kind, .. })
                if self.json["forbidden"] == kind.info().plural =>
            {
                Response::Failed(Unread { what: kind.info().plural_group(), reason: "forbidden".to_owned() })
            }
            Query::Get(_) | Query::List { .. } => Response::objects(all.filter(|it| query.selects(it)).collect()),
            Query::Log { pod, container, span } => {
                let later = self.json.get("laterLog").filter(|_| matches!(span, LogSpan::LastSeconds(_)));
                let log = later.unwrap_or(&self.json["log"]);
                let lines = string(log.get(&pod.name).unwrap_or(log)).lines().map(str::to_owned).collect();
                Response::Log(Log {
                    namespace: pod.namespace.clone(),
                    pod: pod.name.clone(),
                    container: container.clone(),
                    is_previous: *span == LogSpan::Previous,
                    lines,
                    earlier: Vec::new(),
                    is_verbatim: true,
                })
            }
            Query::CustomKinds => {
                let kinds = all.map(|object| object.kind()).filter(|kind| kind.info().version == "v1alpha1");
                Response::CustomKinds(kinds.map(|kind| ServedKind { kind, has_status: true }).collect())
            }
        }
    }
}

/// Returns the workload, its two revisions and its pods.
fn workload(case: &Value) -> Vec<Value> {
    let kind = case["kind"].as_str().unwrap_or("Deployment");
    let has_sets = matches!(kind, "Deployment" | "Rollout");
    let labels = |revision: &str| {
        json!({"app": "web", "controller-revision-hash": revision,
            "rollouts-pod-template-hash": revision})
    };
    let owned = |name: &str, revision: &str, kind: &str, owner: &str| {
        json!({"name": name, "labels": labels(revision), "ownerReferences": [
            {"apiVersion": "apps/v1", "kind": kind, "name": owner, "uid": owner, "controller": true}]})
    };
    let template = |revision: &str| {
        let spec = json!({"container": {"name": "app", "image": format!("shop/web:{revision}")}});
        let mut spec = merged(merged(spec, &case["both"]), &case[revision]);
        spec["containers"] = json!([spec.as_object_mut().unwrap().remove("container")]);
        json!({"metadata": {"labels": {"app": "web"}}, "spec": spec})
    };
    let pod = |name: &str, revision: &str, node: &str, status: Value| {
        let metadata =
            if has_sets { owned(name, revision, "ReplicaSet", revision) } else { owned(name, revision, kind, "web") };
        merged(
            template(revision),
            &json!({"kind": "Pod", "metadata": metadata, "spec": {"nodeName": node}, "status": status}),
        )
    };
    let ready = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
    let status = json!({"observedGeneration": 2, "replicas": 2, "availableReplicas": 1, "updatedReplicas": 1,
        "currentRevision": "old", "updateRevision": "new",
        "desiredNumberScheduled": 2, "currentNumberScheduled": 2, "numberAvailable": 1});
    let spec = json!({"replicas": if has_sets { 1 } else { 2 }, "selector": {"matchLabels": {"app": "web"}},
        "template": template("new")});
    let workload = json!({"kind": kind, "metadata": {"name": "web", "generation": 2}, "spec": spec, "status": status});
    let mut objects =
        vec![merged(workload, &case["workload"]), merged(pod("web-0", "old", "a", ready), &case["oldPod"])];
    for (number, revision) in [(1, "old"), (2, "new")] {
        let mut metadata = owned(revision, revision, kind, "web");
        metadata["annotations"] = json!({"deployment.kubernetes.io/revision": number.to_string()});
        let spec = json!({"template": template(revision)});
        let failure = case
            .get("rejection")
            .map(|message| json!({"type": "ReplicaFailure", "status": "True", "message": message}));
        let status = if revision == "old" {
            json!({"replicas": 1, "readyReplicas": 1})
        } else {
            json!({"conditions": failure.as_slice()})
        };
        objects.push(match has_sets {
            true => json!({"kind": "ReplicaSet", "metadata": metadata, "spec": spec, "status": status}),
            false => {
                json!({"kind": "ControllerRevision", "metadata": metadata, "revision": number, "data": {"spec": spec}})
            }
        });
    }
    let revision = case["revision"].as_str().unwrap_or("new");
    let unscheduled = case.get("unscheduled").map(|message| {
        pod(
            "web-1",
            revision,
            "",
            json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": message}]}),
        )
    });
    let scheduled = case.get("container").map(|status| {
        pod(
            "web-1",
            revision,
            "b",
            json!({"phase": "Running", "containerStatuses": [merged(json!({"name": "app"}), status)]}),
        )
    });
    objects.extend(unscheduled.or(scheduled).map(|pod| merged(pod, &case["pod"])));
    objects
}

/// Returns the EndpointSlices that a working controller writes for the Services among `objects`.
fn slices(objects: &[Object]) -> Vec<Object> {
    let mut slices = Vec::new();
    for service in objects.iter().filter_map(as_service) {
        let pods = objects.iter().filter_map(as_pod).filter(|pod| service::selects(service, &pod.metadata.labels));
        for (index, mut slice) in endpoints::expected_slices(service, &Vec::from_iter(pods)).into_iter().enumerate() {
            slice.metadata.name = format!("{}-{index}", service.metadata.name);
            slice.metadata.namespace.clone_from(&service.metadata.namespace);
            slice.metadata.labels.insert(squall_endpoints::SERVICE_NAME_LABEL.into(), service.metadata.name.clone());
            slices.push(slice.into());
        }
    }
    slices
}

fn object(json: &Value) -> Object {
    let name = string(&json["kind"]);
    if name == "Release" {
        return crate::release("shop", string(&json["metadata"]["name"])).unwrap();
    }
    let custom = CustomName {
        group: string(&json["apiVersion"]).strip_suffix("/v1alpha1").unwrap_or("argoproj.io").to_owned(),
        version: "v1alpha1".to_owned(),
        kind: name.to_owned(),
        plural: format!("{}s", name.to_lowercase()),
        singular: name.to_lowercase(),
        is_namespaced: true,
    };
    let kind = Kind::from_user_name(&custom.singular).or_else(|| Kind::of_custom(&custom)).unwrap();
    let namespace = if kind.info().is_namespaced() { "shop" } else { "" };
    let metadata = json!({"uid": json["metadata"]["name"], "namespace": namespace, "creationTimestamp": START});
    let mut object =
        Object::from_json(kind, merged(json!({"apiVersion": kind.info().api_version(), "metadata": metadata}), json))
            .unwrap();
    object.set_defaults();
    object
}

fn merged(mut base: Value, patch: &Value) -> Value {
    for (key, value) in patch.as_object().into_iter().flatten() {
        base[key] =
            if value.is_object() && base[key].is_object() { merged(base[key].take(), value) } else { value.clone() };
    }
    base
}

//! Runs the plans of one Rollout in memory, with the actions and the trace format of `tests/compare/run argo`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, from_value, json};
use squall_api::Object;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::kinds::{CustomKind, CustomName, CustomObject};
use squall_api::metav1::v1::Time;
use squall_collections::Order;
use squall_server::Timing;
use squall_server::flags::TimingProfile;

use super::observed::Observed;
use super::plan::plan;
use super::revision::{hash_in, hash_of, size_of};
use crate::runtime::Action;

/// The Rollout `web`, with the Services `main` and `next`. The image of a version is its name, such as `v1`.
pub struct Simulation {
    pub observed: Observed,
    /// The messages of all events.
    pub events: Vec<String>,
    now: Timestamp,
    requeue_after: Option<Duration>,
    latest: BTreeMap<String, String>,
    sequences: BTreeMap<String, Vec<String>>,
}

pub fn custom(kind: &str, spec: &Value) -> CustomObject {
    let [group, version, kind, plural, singular] = ["example.com", "v1", kind, "all", "one"].map(str::to_owned);
    let kind = CustomKind::of(&CustomName { group, version, kind, plural, singular, is_namespaced: true }).unwrap();
    let metadata = json!({"name": "web", "namespace": "shop", "uid": "web"});
    CustomObject::from_json(kind, json!({"metadata": metadata, "spec": spec})).unwrap()
}

fn template(version: &str) -> Value {
    json!({"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": version}]}})
}

fn version_of(set: &ReplicaSet) -> &str {
    &set.spec.template.spec.containers[0].image
}

impl Simulation {
    pub fn new(spec: &Value) -> Self {
        let mut full = json!({"selector": {"matchLabels": {"app": "web"}}, "template": template("v1")});
        let workload = spec.get("workloadRef").map(|_| {
            from_value::<Deployment>(json!({"spec": std::mem::replace(&mut full, json!({}))})).unwrap().into()
        });
        full.as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
        let service = |name| json!({"metadata": {"name": name}, "spec": {"selector": {"app": "web"}}});
        let services = ["main", "next"].map(|name| Arc::new(from_value(service(name)).unwrap())).into();
        let rollout = Some(custom("Rollout", &full));
        Self {
            observed: Observed { name: "web".to_owned(), rollout, workload, services, ..Observed::default() },
            events: Vec::new(),
            now: Timestamp::UNIX_EPOCH,
            requeue_after: None,
            latest: BTreeMap::new(),
            sequences: BTreeMap::new(),
        }
    }

    /// Returns the `spec` or the `status`.
    pub fn field(&mut self, name: &str) -> &mut Value {
        self.observed.rollout.as_mut().unwrap().fields_mut().entry(name).or_insert(json!({}))
    }

    /// Performs an action, and returns the changes that follow.
    pub fn act(&mut self, action: &str) -> String {
        self.now += Duration::from_secs(1);
        match action.split(' ').collect::<Vec<_>>()[..] {
            ["create", ..] => {}
            ["image", version, ..] => match &mut self.observed.workload {
                Some(Object::Deployment(found)) => found.spec.template = from_value(template(version)).unwrap(),
                _ => self.field("spec")["template"] = template(version),
            },
            ["scale", replicas, ..] => self.field("spec")["replicas"] = replicas.parse().unwrap(),
            ["pause" | "resume"] => self.field("spec")["paused"] = json!(action == "pause"),
            ["wait", ..] => self.now += self.requeue_after.unwrap(),
            ["promote"] => self.field("status")["pauseConditions"] = json!([]),
            ["promote-full"] => self.field("status")["promoteFull"] = json!(true),
            ["abort" | "retry"] => self.field("status")["abort"] = json!(action == "abort"),
            _ => panic!("unknown action {action}"),
        }
        self.settle();
        while !action.ends_with("unready") && self.make_one_pod_ready() {
            self.settle();
        }
        let sequences = std::mem::take(&mut self.sequences);
        let mut columns = vec![action.to_owned()];
        columns.extend(sequences.iter().map(|(column, values)| format!("{column} {}", values.join(" "))));
        columns.extend(self.field("status")["message"].as_str().map(str::to_owned));
        let sets = self.observed.replica_sets.iter();
        sets.fold(columns.join(" | "), |line, set| line.replace(hash_of(set), version_of(set)))
    }

    /// Reconciles until a plan writes nothing.
    pub fn settle(&mut self) {
        for _ in 0..200 {
            let plan = plan(&self.observed, &Timing::of(TimingProfile::K8s), self.now);
            self.requeue_after = plan.requeue_after;
            let is_settled = plan.actions.iter().all(|action| matches!(action, Action::Record(_)));
            plan.actions.into_iter().for_each(|action| self.perform(action));
            if is_settled {
                return;
            }
        }
        panic!("the controller keeps writing: {:?}", self.sequences);
    }

    fn make_one_pod_ready(&mut self) -> bool {
        let mut sets = self.observed.replica_sets.iter_mut();
        let Some(set) = sets.find(|set| set.status.available_replicas < size_of(set)) else { return false };
        let status = &mut Arc::make_mut(set).status;
        status.available_replicas += 1;
        status.ready_replicas += 1;
        true
    }

    fn perform(&mut self, action: Action) {
        match action {
            Action::WithEvent { action, .. } => self.perform(*action),
            Action::Record(event) => self.events.push(event.message),
            Action::Create(mut object) => {
                object.meta_mut().creation_timestamp = Time::from_timestamp(self.now);
                self.store(*object);
            }
            Action::Update(object) | Action::UpdateStatus(object) => self.store(*object),
            Action::Scale { mut object, replicas } => {
                *object.replicas_mut().unwrap() = Some(replicas);
                self.note("deployment", &json!(replicas));
                self.observed.workload = Some(*object);
            }
            Action::DeleteUnchanged { object, .. } => {
                self.observed.replica_sets.retain(|set| set.metadata.name != object.meta().name);
            }
            other => panic!("unexpected action {other:?}"),
        }
        let sizes: Vec<String> = self.observed.replica_sets.iter().map(|set| size_of(set).to_string()).collect();
        self.note("sizes", &json!(sizes.join("/")));
    }

    fn store(&mut self, object: Object) {
        let name = object.meta().name.clone();
        match &object {
            Object::ReplicaSet(set) => {
                let mut set = ReplicaSet::clone(set);
                set.status.replicas = size_of(&set);
                set.status.available_replicas = set.status.available_replicas.min(size_of(&set));
                set.status.ready_replicas = set.status.available_replicas;
                let sets = &mut self.observed.replica_sets;
                sets.retain(|other| other.metadata.name != name);
                sets.push(Arc::new(set));
                sets.order_by_key(|set| version_of(set).to_owned());
            }
            Object::Service(service) => {
                self.note(&name, &json!(hash_in(&service.spec.selector)));
                self.observed.services.retain(|other| other.metadata.name != name);
                self.observed.services.push(Arc::new(object.try_into().unwrap()));
            }
            Object::Custom(rollout) if rollout.kind().info().kind == "Rollout" => {
                let status = rollout.field("status").unwrap_or(&Value::Null);
                self.note("step", &status["currentStepIndex"]);
                self.note("phase", &status["phase"]);
                self.note("stable", &status["stableRS"]);
                self.note("weight", &status["canary"]["weights"]["canary"]["weight"]);
                self.observed.rollout = Some(CustomObject::clone(rollout));
            }
            Object::Custom(route) => self.observed.routes = vec![Ok(CustomObject::clone(route))],
            other => panic!("unexpected object {other:?}"),
        }
    }

    fn note(&mut self, column: &str, value: &Value) {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if !value.is_null() && !text.is_empty() && self.latest.get(column) != Some(&text) {
            self.latest.insert(column.to_owned(), text.clone());
            self.sequences.entry(column.to_owned()).or_default().push(text);
        }
    }
}

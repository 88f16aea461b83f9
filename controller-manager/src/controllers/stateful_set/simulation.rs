//! Test simulation of a StatefulSet, with a kubelet that starts and removes pods immediately.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::json;
use squall_api::Object;
use squall_api::apps::v1::{ControllerRevision, StatefulSet};
use squall_api::core::v1::{PersistentVolumeClaim, Pod, PodCondition};
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::Time;
use squall_server::Timing;

use super::{Observed, plan};
use crate::runtime::{Action, Plan};

/// A simulation of one StatefulSet.
pub struct Simulation {
    pub set: StatefulSet,
    pub pods: Vec<Pod>,
    pub revisions: Vec<ControllerRevision>,
    pub claims: BTreeMap<String, PersistentVolumeClaim>,
    pub seconds: i64,
    /// The pods that were created (`+0`) and deleted (`-0`).
    pub trace: Vec<String>,
    /// The reasons and messages of the events.
    pub events: Vec<String>,
    /// The total number of objects created.
    objects_created: i64,
}

impl Simulation {
    pub fn new(replicas: i32) -> Self {
        let labels = json!({"app": "db"});
        let json = json!({"metadata": {"name": "db", "namespace": "default", "uid": "set", "generation": 1},
            "spec": {"replicas": replicas, "serviceName": "db", "selector": {"matchLabels": labels},
                "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "db", "image": "v1"}]}}}});
        let mut object = Object::from_json(StatefulSet::kind(), json).unwrap();
        object.set_defaults();
        Self {
            set: StatefulSet::try_from(object).unwrap(),
            pods: Vec::new(),
            revisions: Vec::new(),
            claims: BTreeMap::new(),
            seconds: 0,
            trace: Vec::new(),
            events: Vec::new(),
            objects_created: 0,
        }
    }

    pub fn set_image(&mut self, image: &str) {
        image.clone_into(&mut self.set.spec.template.spec.containers[0].image);
        self.set.metadata.generation += 1;
    }

    pub fn set_partition(&mut self, partition: i32) {
        self.set.spec.update_strategy.rolling_update.get_or_insert_default().partition = Some(partition);
    }

    pub fn plan(&self) -> Plan {
        let observed = Observed {
            set: self.set.clone(),
            pods: self.pods.iter().cloned().map(Arc::new).collect(),
            ready_for: Default::default(),
            revisions: self.revisions.clone(),
            claims: self.claims.clone(),
        };
        plan::plan(&observed, &Timing::KUBERNETES, Timestamp::from_second(self.seconds).unwrap())
    }

    /// Reconciles once. Returns `true` if the plan had any action.
    pub fn step(&mut self) -> bool {
        let actions = self.plan().actions;
        let acted = !actions.is_empty();
        actions.into_iter().for_each(|action| self.apply(action));
        acted
    }

    /// Runs until nothing changes, and returns the trace. Only pods that `may_run` accepts are started.
    pub fn settle(&mut self, may_run: impl Fn(&Pod) -> bool) -> String {
        self.trace.clear();
        for _ in 0..200 {
            self.seconds += 1;
            if !self.step() && !self.run_pods(&may_run) {
                return self.trace.join(" ");
            }
        }
        unreachable!("the StatefulSet did not settle: {:?}", self.trace);
    }

    /// Removes terminating pods, and starts the pending pods that `may_run` accepts. Returns `true` if any pod changed.
    fn run_pods(&mut self, may_run: impl Fn(&Pod) -> bool) -> bool {
        let count = self.pods.len();
        self.pods.retain(|pod| pod.metadata.deletion_timestamp.is_none());
        let mut has_changed = self.pods.len() < count;
        let now = Time { seconds: self.seconds, nanos: 0 };
        for pod in self.pods.iter_mut().filter(|pod| pod.status.phase == "Pending" && may_run(pod)) {
            has_changed = true;
            "Running".clone_into(&mut pod.status.phase);
            pod.status.conditions = vec![PodCondition {
                r#type: "Ready".to_owned(),
                status: "True".to_owned(),
                last_transition_time: now,
                ..PodCondition::default()
            }];
        }
        has_changed
    }

    fn apply(&mut self, action: Action) {
        match action {
            Action::SlowStart(actions) | Action::Sequential(actions) => {
                actions.into_iter().for_each(|action| self.apply(action));
            }
            Action::WithEvent { action, done, .. } => {
                self.apply(*action);
                self.events.push(format!("{}: {}", done.reason, done.message));
            }
            Action::Record(event) => self.events.push(format!("{}: {}", event.reason, event.message)),
            Action::Create(object) => self.create(*object),
            Action::Update(object) if object.kind() == ControllerRevision::kind() => {
                let changed = ControllerRevision::try_from(*object).unwrap();
                let same = |old: &ControllerRevision| old.metadata.name == changed.metadata.name;
                let index = self.revisions.iter().position(same).unwrap();
                self.revisions[index] = changed;
            }
            Action::UpdateStatus(object) => self.set.status = StatefulSet::try_from(*object).unwrap().status,
            Action::SetOwners { object, owners } => {
                let claim =
                    self.claims.get_mut(&object.meta().name).expect("only claims change owners in this simulation");
                claim.metadata.owner_references = owners;
            }
            Action::Delete { name, uid, .. } => {
                self.revisions.retain(|revision| revision.metadata.uid != uid);
                if let Some(pod) = self.pods.iter_mut().find(|pod| pod.metadata.uid == uid) {
                    pod.metadata.deletion_timestamp = Some(Time { seconds: self.seconds, nanos: 0 });
                    self.trace.push(name.replace("db-", "-"));
                }
            }
            other => unreachable!("{other:?}"),
        }
    }

    fn create(&mut self, mut object: Object) {
        self.objects_created += 1;
        let name = object.meta().name.clone();
        object.meta_mut().uid = format!("{name} {}", self.objects_created);
        object.meta_mut().creation_timestamp.seconds = self.seconds;
        match object.kind() {
            squall_api::Kind::Pod => {
                let mut pod = Pod::try_from(object).unwrap();
                assert!(self.pods.iter().all(|other| other.metadata.name != name), "{name} already exists");
                "Pending".clone_into(&mut pod.status.phase);
                self.pods.push(pod);
                self.trace.push(name.replace("db-", "+"));
            }
            kind if kind == ControllerRevision::kind() => self.revisions.push(object.try_into().unwrap()),
            _ => drop(self.claims.insert(name, object.try_into().unwrap())),
        }
    }
}

//! Test simulation of a Deployment whose ReplicaSets resize immediately.

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::Object;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::intstr::IntOrString;
use squall_api::kinds::Resource;
use squall_server::Timing;

use super::{Observed, plan};
use crate::runtime::Action;

/// A simulation of one Deployment whose ReplicaSets become available one replica at a time.
pub struct Simulation {
    pub deployment: Deployment,
    /// The ReplicaSets, oldest first.
    pub sets: Vec<ReplicaSet>,
    pub seconds: i64,
    /// The sizes of all ReplicaSets after each change.
    pub trace: Vec<String>,
}

impl Simulation {
    pub fn new(replicas: i32, surge: &str, unavailable: &str) -> Self {
        let amount = |text: &str| text.parse().map_or_else(|_| IntOrString::string(text), IntOrString::int);
        let text = include_str!("../../../../examples/chapter/kubia-deployment-v1.yaml");
        let manifest = squall_api::manifest::documents(text).unwrap().remove(0);
        let object = Object::from_json(squall_api::Kind::Deployment, manifest).unwrap();
        let mut deployment = Deployment::try_from(object).unwrap();
        deployment.metadata.uid = "d".to_owned();
        deployment.metadata.generation = 1;
        deployment.spec.replicas = Some(replicas);
        deployment.set_defaults();
        let rolling = deployment.spec.strategy.rolling_update.as_mut().unwrap();
        rolling.max_surge = Some(amount(surge));
        rolling.max_unavailable = Some(amount(unavailable));
        Self { deployment, sets: Vec::new(), seconds: 0, trace: Vec::new() }
    }

    pub fn set_image(&mut self, image: &str) {
        self.deployment.spec.template.spec.containers[0].image = image.to_owned();
        self.deployment.metadata.generation += 1;
    }

    /// Runs until nothing changes and every ReplicaSet that `may_become_available` accepts is fully available.
    pub fn settle(&mut self, may_become_available: impl Fn(&ReplicaSet) -> bool) {
        for _ in 0..200 {
            self.seconds += 1;
            if !self.step() && !self.make_one_available(&may_become_available) {
                return;
            }
        }
        unreachable!("the Deployment did not settle: {:?}", self.trace);
    }

    /// Reconciles once. Returns `true` if the plan had any action.
    pub fn step(&mut self) -> bool {
        let observed = Observed {
            deployment: Arc::new(self.deployment.clone()),
            replica_sets: self.sets.iter().cloned().map(Arc::new).collect(),
            taken_names: Vec::new(),
            pod_counts: vec![0; self.sets.len()],
            failure: None,
        };
        let now = Timestamp::from_second(self.seconds).unwrap();
        let plan = plan::plan(&observed, &Timing::KUBERNETES, now);
        let acted = !plan.actions.is_empty();
        for action in plan.actions {
            match action {
                Action::Create(object) => {
                    let mut set = ReplicaSet::try_from(*object).unwrap();
                    set.metadata.uid.clone_from(&set.metadata.name);
                    set.metadata.creation_timestamp.seconds = self.seconds;
                    self.sets.push(set);
                }
                Action::Update(object) => {
                    let set = ReplicaSet::try_from(*object).unwrap();
                    let uid = set.metadata.uid.clone();
                    *self.sets.iter_mut().find(|old| old.metadata.uid == uid).unwrap() = set;
                }
                Action::UpdateStatus(object) => {
                    self.deployment = Deployment::try_from(*object).unwrap();
                    continue;
                }
                Action::Delete { uid, .. } => self.sets.retain(|set| set.metadata.uid != uid),
                _ => continue,
            }
            self.record_trace();
        }
        for set in &mut self.sets {
            let size = set.spec.replicas.unwrap();
            set.status.replicas = size;
            set.status.available_replicas = set.status.available_replicas.min(size);
            set.status.ready_replicas = set.status.available_replicas;
            set.status.observed_generation = set.metadata.generation;
        }
        acted
    }

    /// Makes one more replica available in the oldest ReplicaSet that has an unavailable replica and that
    /// `may_become_available` accepts. Returns `false` if there is no such ReplicaSet.
    pub fn make_one_available(&mut self, may_become_available: impl Fn(&ReplicaSet) -> bool) -> bool {
        let waiting =
            |set: &&mut ReplicaSet| set.status.available_replicas < set.status.replicas && may_become_available(set);
        let Some(set) = self.sets.iter_mut().find(waiting) else { return false };
        set.status.available_replicas += 1;
        set.status.ready_replicas += 1;
        true
    }

    fn record_trace(&mut self) {
        let sizes: Vec<String> = self.sets.iter().map(|set| set.spec.replicas.unwrap().to_string()).collect();
        let sizes = sizes.join(",");
        if self.trace.last() != Some(&sizes) {
            self.trace.push(sizes);
        }
    }

    /// Sets the available replicas of the newest ReplicaSet to each of `counts` in turn, and settles after each.
    pub fn set_available(&mut self, counts: &[i32]) {
        for count in counts {
            let newest = self.sets.last_mut().unwrap();
            newest.status.available_replicas = *count;
            newest.status.ready_replicas = *count;
            self.settle(|_| false);
        }
    }
}

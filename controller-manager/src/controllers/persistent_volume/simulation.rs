//! Test simulation of a store of claims and volumes. The binder (the PersistentVolume controller) can be stopped after
//! any write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::Object;
use squall_api::core::v1::{Node, PersistentVolumeClaim};

use super::annotations::{BIND_COMPLETED, SELECTED_NODE};
use super::class::{StorageClass, class_of};
use super::volume::Volume;
use super::{claims, provision, volumes};
use crate::runtime::Action;

/// The result of performing an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActionResult {
    /// The write succeeded.
    Done,
    /// The action recorded an event and wrote nothing.
    EventRecorded,
    /// The object has changed since it was read.
    Conflict,
}

/// The claim or volume to reconcile, by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    Claim(String),
    Volume(String),
}

/// The simulated store.
#[derive(Clone)]
pub struct Simulation {
    pub claims: BTreeMap<String, PersistentVolumeClaim>,
    pub volumes: BTreeMap<String, Volume>,
    pub classes: Vec<StorageClass>,
    pub nodes: Vec<Arc<Node>>,
    /// The state after each write.
    pub trace: Vec<String>,
    /// The reasons of the recorded events.
    pub events: Vec<&'static str>,
    version: u64,
}

impl Simulation {
    pub fn new(classes: Vec<StorageClass>) -> Self {
        let claims = BTreeMap::new();
        let volumes = BTreeMap::new();
        Self { claims, volumes, classes, nodes: Vec::new(), trace: Vec::new(), events: Vec::new(), version: 0 }
    }

    fn next_version(&mut self) -> String {
        self.version += 1;
        self.version.to_string()
    }

    /// Adds a claim for 1 GiB, with its name as its UID.
    pub fn claim(mut self, name: &str, spec: Value) -> Self {
        let mut json = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        json.as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
        let json = json!({"metadata": {"name": name, "namespace": "n", "uid": name, "resourceVersion": self.next_version()},
            "spec": json, "status": {"phase": "Pending"}});
        self.claims.insert(name.to_owned(), serde_json::from_value(json).unwrap());
        self
    }

    /// Adds a volume of 1 GiB.
    pub fn volume(mut self, name: &str, spec: Value) -> Self {
        let mut json = json!({"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"},
            "hostPath": {"path": "/data"}, "persistentVolumeReclaimPolicy": "Retain"});
        json.as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
        let json = json!({"metadata": {"name": name, "resourceVersion": self.next_version()}, "spec": json,
            "status": {"phase": "Pending"}});
        self.put(&Object::from_json(Volume::kind().unwrap(), json).unwrap());
        self
    }

    fn put(&mut self, volume: &Object) {
        self.volumes.insert(volume.meta().name.clone(), Volume::read(volume).unwrap());
    }

    pub fn targets(&self) -> Vec<Target> {
        let claims = self.claims.keys().cloned().map(Target::Claim);
        claims.chain(self.volumes.keys().cloned().map(Target::Volume)).collect()
    }

    /// Returns the actions that the binder and the provisioner plan for `target`.
    pub fn plan(&self, target: &Target) -> Vec<Action> {
        let now = Timestamp::from_second(1).unwrap();
        match target {
            Target::Claim(name) => {
                let Some(claim) = self.claims.get(name).cloned() else { return Vec::new() };
                let class = self.classes.iter().find(|class| class.name == class_of(&claim)).cloned();
                let is_delayed = class.as_ref().is_some_and(|class| class.waits_for_consumer);
                let selected = claim.metadata.annotations.get(SELECTED_NODE);
                let is_candidate = |node: &&Arc<Node>| selected.map_or(!is_delayed, |name| *name == node.metadata.name);
                let observed = claims::Observed {
                    class,
                    default_class: None,
                    named_volume: self.volumes.get(&claim.spec.volume_name).cloned(),
                    volumes: self.volumes.values().cloned().collect(),
                    cache_synced: true,
                    waiting_pods: Vec::new(),
                    nodes: self.nodes.iter().filter(is_candidate).cloned().collect(),
                    claim,
                };
                let binder = claims::plan(&observed, now).actions;
                binder.into_iter().chain(provision::provision(&observed).actions).collect()
            }
            Target::Volume(name) => {
                let Some(volume) = self.volumes.get(name).cloned() else { return Vec::new() };
                let claim = volume.claim.as_ref().and_then(|claim| self.claims.get(&claim.name)).cloned();
                let deleted = provision::delete(&volume).actions;
                let observed = volumes::Observed { volume, claim, cache_synced: true, resync: Duration::ZERO };
                volumes::plan(&observed, now).actions.into_iter().chain(deleted).collect()
            }
        }
    }

    /// Runs the binder until it has nothing to do or has made `max_writes` writes.
    pub fn run(&mut self, max_writes: usize) {
        let mut writes = 0;
        loop {
            let before = writes;
            for target in self.targets() {
                for action in self.plan(&target) {
                    if writes == max_writes {
                        return;
                    }
                    match self.perform(action) {
                        ActionResult::Done => writes += 1,
                        ActionResult::EventRecorded => {}
                        ActionResult::Conflict => break,
                    }
                }
            }
            if writes == before {
                return;
            }
            assert!(writes < 50, "the binder did not settle: {:?}", self.trace);
        }
    }

    /// Performs an action as the apiserver does.
    pub fn perform(&mut self, action: Action) -> ActionResult {
        let result = match action {
            Action::Record(event) => {
                self.events.push(event.reason);
                return ActionResult::EventRecorded;
            }
            Action::WithEvent { action, done, .. } => {
                let result = self.perform(*action);
                if result == ActionResult::Done {
                    self.events.push(done.reason);
                }
                return result;
            }
            Action::Create(volume) => {
                let mut volume = Volume::read(&volume).unwrap().patched(json!({"status": {"phase": "Pending"}}));
                volume.meta_mut().resource_version = self.next_version();
                self.put(&volume);
                ActionResult::Done
            }
            Action::Delete { name, .. } => {
                self.volumes.remove(&name);
                ActionResult::Done
            }
            Action::Update(new) => self.store(*new, "spec"),
            Action::UpdateStatus(new) => self.store(*new, "status"),
            other => unreachable!("{other:?}"),
        };
        if result == ActionResult::Done {
            self.trace.push(self.state());
            self.check();
        }
        result
    }

    /// Checks that no volume is bound to two claims.
    fn check(&self) {
        let bound = self.claims.values().filter(|claim| claim.metadata.annotations.contains_key(BIND_COMPLETED));
        let mut volumes = BTreeSet::new();
        for claim in bound {
            assert!(
                volumes.insert(&claim.spec.volume_name),
                "two claims are bound to the same volume: {:?}",
                self.trace
            );
        }
    }

    /// Stores the spec or the status of an object, unless the object has changed since it was read.
    fn store(&mut self, mut new: Object, part: &str) -> ActionResult {
        let name = new.meta().name.clone();
        let old: Object = match self.claims.get(&name) {
            Some(claim) if !new.meta().namespace.is_empty() => claim.clone().into(),
            _ => self.volumes[&name].object().clone(),
        };
        if old.meta().resource_version != new.meta().resource_version {
            return ActionResult::Conflict;
        }
        new.meta_mut().resource_version = self.next_version();
        let mut json = new.to_json();
        let old = old.to_json();
        let other = if part == "spec" { "status" } else { "spec" };
        json[other] = old[other].clone();
        let stored = Object::from_json(new.kind(), json).unwrap();
        match PersistentVolumeClaim::try_from(stored.clone()) {
            Ok(claim) => drop(self.claims.insert(name, claim)),
            Err(_) => self.put(&stored),
        }
        ActionResult::Done
    }

    /// Formats each object's phase and binding, for example `c=Bound:v v=Bound:c`.
    pub fn state(&self) -> String {
        let bound = |name: &str| if name.is_empty() { String::new() } else { format!(":{name}") };
        let claims = self
            .claims
            .iter()
            .map(|(name, claim)| format!("{name}={}{}", claim.status.phase, bound(&claim.spec.volume_name)));
        let volumes = self.volumes.iter().map(|(name, volume)| {
            let claim = volume.claim.as_ref().map_or("", |claim| &claim.name);
            format!("{name}={}{}", volume.phase, bound(claim))
        });
        claims.chain(volumes).collect::<Vec<String>>().join(" ")
    }
}

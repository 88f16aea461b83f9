//! Turns the steps for a StatefulSet's pods into actions, with events that use Kubernetes' wording.

use std::collections::BTreeMap;

use squall_api::Kind;
use squall_api::apps::v1::StatefulSet;
use squall_api::core::v1::{PersistentVolumeClaim, Pod, PodTemplateSpec};
use squall_api::happening::{EventType, Happening, ObjectId};

use super::claims::{self, Owners, Place};
use super::identity::{self, claim_name};
use super::order::{Step, Wanted};
use super::status::Replica;
use crate::runtime::Action;

/// A pod operation and its event reasons.
struct Act {
    verb: &'static str,
    done: &'static str,
    failed: &'static str,
}

const CREATE: Act = Act { verb: "Create", done: "SuccessfulCreate", failed: "FailedCreate" };
const UPDATE: Act = Act { verb: "Update", done: "SuccessfulUpdate", failed: "FailedUpdate" };
const DELETE: Act = Act { verb: "Delete", done: "SuccessfulDelete", failed: "FailedDelete" };

/// The state needed to build actions.
pub struct Actions<'a> {
    pub set: &'a StatefulSet,
    pub wanted: Wanted,
    /// The pods of the StatefulSet, sorted by ordinal.
    pub replicas: &'a [Replica<'a>],
    /// The existing claims, by name.
    pub claims: &'a BTreeMap<String, PersistentVolumeClaim>,
    /// The name and template of the current revision.
    pub current: (&'a str, &'a PodTemplateSpec),
    /// The name and template of the update revision.
    pub newest: (&'a str, &'a PodTemplateSpec),
}

impl Actions<'_> {
    /// Returns the actions for consecutive batches of steps.
    pub fn of(&self, steps: &[Vec<Step>]) -> Vec<Action> {
        let actions = steps.iter().map(|steps| steps.iter().flat_map(|step| self.act(*step)).collect::<Vec<Action>>());
        let any = actions.filter(|actions| !actions.is_empty());
        any.map(|actions| if self.wanted.is_parallel { Action::Together(actions) } else { Action::InOrder(actions) })
            .collect()
    }

    fn act(&self, step: Step) -> Option<Action> {
        let pod = |ordinal: i32| {
            let place = self.replicas.binary_search_by_key(&ordinal, |replica| replica.ordinal).ok()?;
            self.replicas.get(place).map(|replica| replica.pod)
        };
        match step {
            Step::Create(ordinal) => self.create(ordinal),
            Step::Delete(ordinal) => Some(self.delete(pod(ordinal)?)),
            Step::AddClaims(ordinal) => in_order(self.add_claims(pod(ordinal)?, ordinal)),
            Step::Correct(ordinal) => self.correct(pod(ordinal)?, ordinal),
            Step::EntrustClaims(ordinal) => {
                in_order(self.entrust_claims(&Owners::of(self.set, pod(ordinal)?, Place::Surplus), ordinal))
            }
        }
    }

    /// Creates the claims of a pod, and then the pod.
    fn create(&self, ordinal: i32) -> Option<Action> {
        let (revision, template) = if self.wanted.is_current(ordinal) { self.current } else { self.newest };
        let pod = identity::build(self.set, template, revision, ordinal);
        let owners = Owners::of(self.set, &pod, Place::Kept);
        if self.existing(ordinal).any(|claim| owners.is_leaving(claim)) {
            return None;
        }
        if let Some(going) = self.existing(ordinal).find(|claim| claim.metadata.deletion_timestamp.is_some()) {
            let message = format!("{}pvc {} is being deleted", self.failure(&CREATE, &pod), going.metadata.name);
            return Some(Action::Record(self.event(EventType::Warning, CREATE.failed, message)));
        }
        let mut actions = self.missing_claims(&pod, &owners, ordinal);
        actions.push(Action::Create(Box::new(pod.clone().into())));
        Some(self.with_events(&CREATE, &pod, actions))
    }

    fn delete(&self, pod: &Pod) -> Action {
        let action = Action::Delete {
            kind: Kind::Pod,
            namespace: pod.metadata.namespace.clone(),
            name: pod.metadata.name.clone(),
            uid: pod.metadata.uid.clone(),
            propagation: "",
        };
        self.with_events(&DELETE, pod, vec![action])
    }

    /// Creates a pod's missing claims, and corrects the owners of its existing claims.
    fn add_claims(&self, pod: &Pod, ordinal: i32) -> Vec<Action> {
        let owners = Owners::of(self.set, pod, Place::Kept);
        let mut actions = self.missing_claims(pod, &owners, ordinal);
        let foreign = self.existing(ordinal).filter(|claim| owners.is_foreign(claim));
        actions.extend(foreign.map(|claim| {
            let message = format!(
                "PersistentVolumeClaim {} has a conflicting OwnerReference that acts as a manging controller, the retention \
                 policy is ignored for this claim",
                claim.metadata.name
            );
            Action::Record(self.event(EventType::Warning, "ConflictingController", message))
        }));
        actions.extend(self.entrust_claims(&owners, ordinal));
        actions
    }

    /// Corrects a pod's labels and volumes, and the owners of its claims.
    fn correct(&self, pod: &Pod, ordinal: i32) -> Option<Action> {
        let mut actions = self.entrust_claims(&Owners::of(self.set, pod, Place::Kept), ordinal);
        if let Some(corrected) = identity::corrected(self.set, pod, ordinal) {
            actions.push(Action::Update(Box::new(corrected.into())));
        }
        (!actions.is_empty()).then(|| self.with_events(&UPDATE, pod, actions))
    }

    /// Corrects the owner references of a pod's existing claims.
    fn entrust_claims(&self, owners: &Owners, ordinal: i32) -> Vec<Action> {
        let corrected = self.existing(ordinal).filter_map(|claim| Some((claim, owners.corrected(claim)?)));
        corrected.map(|(claim, owners)| Action::SetOwners { object: Box::new(claim.clone().into()), owners }).collect()
    }

    fn missing_claims(&self, pod: &Pod, owners: &Owners, ordinal: i32) -> Vec<Action> {
        let claims =
            self.set.spec.volume_claim_templates.iter().map(|template| claims::build(self.set, template, ordinal));
        let missing = claims.filter(|claim| !self.claims.contains_key(&claim.metadata.name));
        missing
            .map(|mut claim| {
                if let Some(owners) = owners.corrected(&claim) {
                    claim.metadata.owner_references = owners;
                }
                let (claimed, pod, set) = (&claim.metadata.name, &pod.metadata.name, &self.set.metadata.name);
                let done = format!("Create Claim {claimed} Pod {pod} in StatefulSet {set} success");
                let failed = format!("Create Claim {claimed} for Pod {pod} in StatefulSet {set} failed error: ");
                Action::WithEvent {
                    done: self.event(EventType::Normal, CREATE.done, done),
                    failed: Some(self.event(EventType::Warning, CREATE.failed, failed)),
                    action: Box::new(Action::Create(Box::new(claim.into()))),
                }
            })
            .collect()
    }

    /// Returns the existing claims of the pod with this ordinal.
    fn existing(&self, ordinal: i32) -> impl Iterator<Item = &PersistentVolumeClaim> {
        let (set, templates) = (&self.set.metadata.name, &self.set.spec.volume_claim_templates);
        let name = move |template: &PersistentVolumeClaim| claim_name(&template.metadata.name, set, ordinal);
        templates.iter().filter_map(move |template| self.claims.get(&name(template)))
    }

    fn event(&self, event_type: EventType, reason: &'static str, message: String) -> Happening {
        Happening { object: ObjectId::of(self.set), event_type, reason, message }
    }

    fn failure(&self, act: &Act, pod: &Pod) -> String {
        format!("{} Pod {} in StatefulSet {} failed error: ", act.verb, pod.metadata.name, self.set.metadata.name)
    }

    /// Runs a pod's actions in order, and records an event for the result.
    fn with_events(&self, act: &Act, pod: &Pod, actions: Vec<Action>) -> Action {
        let (pod_name, set) = (&pod.metadata.name, &self.set.metadata.name);
        let done = format!("{} Pod {pod_name} in StatefulSet {set} successful", act.verb);
        Action::WithEvent {
            action: Box::new(Action::InOrder(actions)),
            done: self.event(EventType::Normal, act.done, done),
            failed: Some(self.event(EventType::Warning, act.failed, self.failure(act, pod))),
        }
    }
}

fn in_order(actions: Vec<Action>) -> Option<Action> {
    (!actions.is_empty()).then_some(Action::InOrder(actions))
}

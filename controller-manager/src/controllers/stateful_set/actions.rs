//! Turns the steps for a StatefulSet's pods into actions, with events that use Kubernetes' wording.

use std::collections::BTreeMap;

use squall_api::Kind;
use squall_api::apps::v1::StatefulSet;
use squall_api::core::v1::{PersistentVolumeClaim, Pod, PodTemplateSpec};
use squall_api::event_record::{EventRecord, EventType, ObjectId};

use super::claims::{self, ClaimOwners, Membership};
use super::identity::{self, claim_name};
use super::order::{DesiredState, Step};
use super::status::Replica;
use crate::runtime::Action;

/// A pod operation and its event reasons.
struct Operation {
    verb: &'static str,
    done: &'static str,
    failed: &'static str,
}

const CREATE: Operation = Operation { verb: "Create", done: "SuccessfulCreate", failed: "FailedCreate" };
const UPDATE: Operation = Operation { verb: "Update", done: "SuccessfulUpdate", failed: "FailedUpdate" };
const DELETE: Operation = Operation { verb: "Delete", done: "SuccessfulDelete", failed: "FailedDelete" };

/// The state needed to build actions.
pub struct ActionBuilder<'a> {
    pub set: &'a StatefulSet,
    pub desired: DesiredState,
    /// The pods of the StatefulSet, sorted by ordinal.
    pub replicas: &'a [Replica<'a>],
    /// The existing claims, by name.
    pub claims: &'a BTreeMap<String, PersistentVolumeClaim>,
    /// The revision in `status.currentRevision`, which the pods used before the update began.
    pub current: PodRevision<'a>,
    /// The revision in `status.updateRevision`, which has the latest template.
    pub newest: PodRevision<'a>,
}

/// A revision from which pods are created.
#[derive(Clone, Copy)]
pub struct PodRevision<'a> {
    pub name: &'a str,
    pub template: &'a PodTemplateSpec,
}

impl ActionBuilder<'_> {
    /// Returns the actions for consecutive batches of steps.
    pub fn build(&self, steps: &[Vec<Step>]) -> Vec<Action> {
        let actions =
            steps.iter().map(|steps| steps.iter().flat_map(|step| self.step_action(*step)).collect::<Vec<Action>>());
        let non_empty = actions.filter(|actions| !actions.is_empty());
        non_empty
            .map(
                |actions| {
                    if self.desired.is_parallel { Action::SlowStart(actions) } else { Action::Sequential(actions) }
                },
            )
            .collect()
    }

    fn step_action(&self, step: Step) -> Option<Action> {
        let pod = |ordinal: i32| {
            let index = self.replicas.binary_search_by_key(&ordinal, |replica| replica.ordinal).ok()?;
            self.replicas.get(index).map(|replica| replica.pod)
        };
        match step {
            Step::Create(ordinal) => self.create(ordinal),
            Step::Delete(ordinal) => Some(self.delete(pod(ordinal)?)),
            Step::AddClaims(ordinal) => in_order(self.add_claims(pod(ordinal)?, ordinal)),
            Step::Correct(ordinal) => self.correct(pod(ordinal)?, ordinal),
            Step::UpdateClaimOwners(ordinal) => in_order(
                self.update_claim_owners(&ClaimOwners::of(self.set, pod(ordinal)?, Membership::Surplus), ordinal),
            ),
        }
    }

    /// Creates the claims of a pod, and then the pod.
    fn create(&self, ordinal: i32) -> Option<Action> {
        let PodRevision { name: revision, template } =
            if self.desired.is_current(ordinal) { self.current } else { self.newest };
        let pod = identity::build(self.set, template, revision, ordinal);
        let owners = ClaimOwners::of(self.set, &pod, Membership::Desired);
        if self.existing_claims(ordinal).any(|claim| owners.is_pending_deletion(claim)) {
            return None;
        }
        if let Some(terminating) =
            self.existing_claims(ordinal).find(|claim| claim.metadata.deletion_timestamp.is_some())
        {
            let message =
                format!("{}pvc {} is being deleted", self.failure_prefix(&CREATE, &pod), terminating.metadata.name);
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
        let owners = ClaimOwners::of(self.set, pod, Membership::Desired);
        let mut actions = self.missing_claims(pod, &owners, ordinal);
        let foreign = self.existing_claims(ordinal).filter(|claim| owners.has_other_controller(claim));
        actions.extend(foreign.map(|claim| {
            let message = format!(
                "PersistentVolumeClaim {} has a conflicting OwnerReference that acts as a manging controller, the \
                 retention policy is ignored for this claim",
                claim.metadata.name
            );
            Action::Record(self.event(EventType::Warning, "ConflictingController", message))
        }));
        actions.extend(self.update_claim_owners(&owners, ordinal));
        actions
    }

    /// Corrects a pod's labels and volumes, and the owners of its claims.
    fn correct(&self, pod: &Pod, ordinal: i32) -> Option<Action> {
        let mut actions = self.update_claim_owners(&ClaimOwners::of(self.set, pod, Membership::Desired), ordinal);
        if let Some(corrected) = identity::corrected(self.set, pod, ordinal) {
            actions.push(Action::Update(Box::new(corrected.into())));
        }
        (!actions.is_empty()).then(|| self.with_events(&UPDATE, pod, actions))
    }

    /// Corrects the owner references of a pod's existing claims.
    fn update_claim_owners(&self, owners: &ClaimOwners, ordinal: i32) -> Vec<Action> {
        let corrected = self.existing_claims(ordinal).filter_map(|claim| Some((claim, owners.corrected(claim)?)));
        corrected.map(|(claim, owners)| Action::SetOwners { object: Box::new(claim.clone().into()), owners }).collect()
    }

    fn missing_claims(&self, pod: &Pod, owners: &ClaimOwners, ordinal: i32) -> Vec<Action> {
        let claims =
            self.set.spec.volume_claim_templates.iter().map(|template| claims::build(self.set, template, ordinal));
        let missing = claims.filter(|claim| !self.claims.contains_key(&claim.metadata.name));
        missing
            .map(|mut claim| {
                if let Some(owners) = owners.corrected(&claim) {
                    claim.metadata.owner_references = owners;
                }
                let claim_name = &claim.metadata.name;
                let pod = &pod.metadata.name;
                let set = &self.set.metadata.name;
                let done = format!("Create Claim {claim_name} Pod {pod} in StatefulSet {set} success");
                let failed = format!("Create Claim {claim_name} for Pod {pod} in StatefulSet {set} failed error: ");
                Action::WithEvent {
                    done: self.event(EventType::Normal, CREATE.done, done),
                    failed: Some(self.event(EventType::Warning, CREATE.failed, failed)),
                    action: Box::new(Action::Create(Box::new(claim.into()))),
                }
            })
            .collect()
    }

    /// Returns the existing claims of the pod with this ordinal.
    fn existing_claims(&self, ordinal: i32) -> impl Iterator<Item = &PersistentVolumeClaim> {
        let set = &self.set.metadata.name;
        let templates = &self.set.spec.volume_claim_templates;
        let name = move |template: &PersistentVolumeClaim| claim_name(&template.metadata.name, set, ordinal);
        templates.iter().filter_map(move |template| self.claims.get(&name(template)))
    }

    fn event(&self, event_type: EventType, reason: &'static str, message: String) -> EventRecord {
        EventRecord { object: ObjectId::of(self.set), event_type, reason, message }
    }

    fn failure_prefix(&self, operation: &Operation, pod: &Pod) -> String {
        format!("{} Pod {} in StatefulSet {} failed error: ", operation.verb, pod.metadata.name, self.set.metadata.name)
    }

    /// Runs a pod's actions in order, and records an event for the result.
    fn with_events(&self, operation: &Operation, pod: &Pod, actions: Vec<Action>) -> Action {
        let pod_name = &pod.metadata.name;
        let set = &self.set.metadata.name;
        let done = format!("{} Pod {pod_name} in StatefulSet {set} successful", operation.verb);
        Action::WithEvent {
            action: Box::new(Action::Sequential(actions)),
            done: self.event(EventType::Normal, operation.done, done),
            failed: Some(self.event(EventType::Warning, operation.failed, self.failure_prefix(operation, pod))),
        }
    }
}

fn in_order(actions: Vec<Action>) -> Option<Action> {
    (!actions.is_empty()).then_some(Action::Sequential(actions))
}

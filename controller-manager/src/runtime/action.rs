//! The effects that a controller can request.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::metav1::v1::OwnerReference;
use squall_api::{Kind, Object};

/// One effect, performed by the executor.
#[derive(Debug, Clone, PartialEq)]
pub enum Action {
    /// Create the object.
    Create(Box<Object>),
    /// Create an object whose name the server generates, and record an event.
    CreateWithGeneratedName {
        /// The object, with `generateName`.
        object: Box<Object>,
        /// The event to record on success; the name is appended to its message.
        created: EventRecord,
    },
    /// Update the object. Conflicts if it has changed since it was read.
    Update(Box<Object>),
    /// Update the object's status. Conflicts if the object has changed since it was read.
    UpdateStatus(Box<Object>),
    /// Apply a merge patch to the object, regardless of other changes.
    Patch {
        /// The object as it was read.
        object: Box<Object>,
        /// The JSON merge patch.
        patch: serde_json::Value,
    },
    /// Set the replica count through the scale subresource. Conflicts if the object has changed since it was read.
    Scale {
        /// The object as it was read.
        object: Box<Object>,
        /// The new replica count.
        replicas: i32,
    },
    /// Update a namespace's `spec.finalizers`. Conflicts if the namespace has changed since it was read.
    Finalize(Box<Object>),
    /// Delete the object with this UID. Succeeds if it is already deleted.
    Delete {
        /// Kind of the object.
        kind: Kind,
        /// Empty for cluster-scoped objects.
        namespace: String,
        /// Name of the object.
        name: String,
        /// A precondition, so that a different object with the same name is not deleted.
        uid: String,
        /// The propagation policy: "Background", "Foreground", "Orphan" or empty.
        propagation: &'static str,
    },
    /// Delete the object unless it has changed since it was read. Succeeds if it is already deleted.
    DeleteUnchanged {
        /// The object as it was read.
        object: Box<Object>,
        /// The propagation policy: "Background", "Foreground" or "Orphan".
        propagation: &'static str,
    },
    /// Force-delete the pod with this UID, without waiting for its kubelet. Succeeds if it is already deleted.
    ForceDelete {
        /// Namespace of the pod.
        namespace: String,
        /// Name of the pod.
        name: String,
        /// A precondition, so that a different pod with the same name is not deleted.
        uid: String,
    },
    /// Remove a finalizer from the object with this UID, regardless of other changes. Succeeds if the object is already
    /// deleted.
    DropFinalizer {
        /// Kind of the object.
        kind: Kind,
        /// Empty for cluster-scoped objects.
        namespace: String,
        /// Name of the object.
        name: String,
        /// A precondition, so that a different object with the same name keeps its finalizers.
        uid: String,
        /// The finalizer to remove.
        finalizer: &'static str,
    },
    /// Delete all objects of a kind in a namespace. Fails if finalizers keep some of the objects.
    DeleteAll {
        /// A namespaced kind.
        kind: Kind,
        /// The namespace to delete the objects from.
        namespace: String,
    },
    /// Bind a pod to a node.
    Bind {
        /// Namespace of the pod.
        namespace: String,
        /// Name of the pod.
        name: String,
        /// Name of the node.
        node: String,
    },
    /// Replace the object's owner references. Conflicts if the object has changed since it was read.
    SetOwners {
        /// The object as it was read.
        object: Box<Object>,
        /// The complete new list.
        owners: Vec<OwnerReference>,
    },
    /// Perform the actions in batches that double in size (Kubernetes: slow start). Stops after a batch with an error.
    SlowStart(Vec<Action>),
    /// Perform the actions sequentially. Stops at the first error.
    Sequential(Vec<Action>),
    /// Perform all actions concurrently, even if some fail. Fails with the first error.
    Concurrent(Vec<Action>),
    /// Perform an action, and record an event about it.
    WithEvent {
        /// The action to perform.
        action: Box<Action>,
        /// The event to record on success.
        done: EventRecord,
        /// The event to record on failure; the error is appended to its message.
        failed: Option<EventRecord>,
    },
    /// Record an event.
    Record(EventRecord),
}

impl Action {
    /// Returns the action that deletes a pod and records the usual events on the pod's owner.
    #[must_use]
    pub fn delete_pod(owner: &ObjectId, pod: &Pod) -> Self {
        let event = |event_type, reason, message| EventRecord { object: owner.clone(), event_type, reason, message };
        Self::WithEvent {
            action: Box::new(Self::Delete {
                kind: Kind::Pod,
                namespace: pod.metadata.namespace.clone(),
                name: pod.metadata.name.clone(),
                uid: pod.metadata.uid.clone(),
                propagation: "",
            }),
            done: event(EventType::Normal, "SuccessfulDelete", format!("Deleted pod: {}", pod.metadata.name)),
            failed: Some(event(EventType::Warning, "FailedDelete", "Error deleting: ".to_owned())),
        }
    }

    /// Adds the kinds that the action writes to `kinds`.
    pub fn collect_kinds(&self, kinds: &mut BTreeSet<Kind>) {
        match self {
            Self::Create(object) | Self::Update(object) | Self::UpdateStatus(object) | Self::Finalize(object) => {
                kinds.insert(object.kind());
            }
            Self::CreateWithGeneratedName { object, .. }
            | Self::Patch { object, .. }
            | Self::Scale { object, .. }
            | Self::SetOwners { object, .. }
            | Self::DeleteUnchanged { object, .. } => {
                kinds.insert(object.kind());
            }
            Self::Delete { kind, .. } | Self::DropFinalizer { kind, .. } | Self::DeleteAll { kind, .. } => {
                kinds.insert(*kind);
            }
            Self::ForceDelete { .. } | Self::Bind { .. } => {
                kinds.insert(Kind::Pod);
            }
            Self::SlowStart(actions) | Self::Sequential(actions) | Self::Concurrent(actions) => {
                actions.iter().for_each(|action| action.collect_kinds(kinds));
            }
            Self::WithEvent { action, .. } => action.collect_kinds(kinds),
            Self::Record(_) => {}
        }
    }
}

/// The actions to perform, and when to reconcile again.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Plan {
    /// The actions, in execution order. If an action fails, the remaining actions are skipped.
    pub actions: Vec<Action>,
    /// The requeue delay. A change can trigger the next reconciliation sooner.
    pub requeue_after: Option<Duration>,
    /// Minimum time until the next reconciliation, so that an expensive reconciliation handles several changes at once.
    pub cooldown: Duration,
    /// What the actions scale, for the log.
    pub scaling: Option<Scaling>,
}

/// A change of the number of pods.
#[derive(Debug, Clone, PartialEq)]
pub struct Scaling {
    /// What changes, such as `created 2 pods`.
    pub what: String,
    /// The state that calls for the change.
    pub why: String,
}

impl Plan {
    /// Creates a plan with these actions and no requeue.
    #[must_use]
    pub fn of(actions: Vec<Action>) -> Self {
        Self { actions, ..Self::default() }
    }

    /// Returns the cooldown of a plan that has visited this many pods or nodes: 2 ms for each full hundred, up to 200 ms.
    /// Among many objects some are always changing, and each change would otherwise cost a visit to all.
    #[must_use]
    pub fn scaling_cooldown(visited: usize) -> Duration {
        Duration::from_millis(2).saturating_mul(u32::try_from(visited / 100).unwrap_or(u32::MAX).min(100))
    }

    /// Returns the longer cooldown of a controller that only reports on pods, because no rollout waits for it.
    #[must_use]
    pub fn reporting_cooldown(visited: usize) -> Duration {
        Self::scaling_cooldown(visited).saturating_mul(4)
    }

    /// Requests a reconciliation after this delay, unless an earlier one is already requested.
    pub fn requeue(&mut self, after: Duration) {
        self.requeue_after = Some(self.requeue_after.map_or(after, |earlier| earlier.min(after)));
    }
}

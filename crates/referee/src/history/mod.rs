//! The complete history of a run, in store order. It contains every change to workloads, pods, Events and related
//! objects such as Services and nodes. It also contains every leader election in `kube-system`.
//!
//! [`World`] is the state at one revision.

mod argo_rollout;
mod index;
mod world;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use squall_api::apps::v1::{DaemonSet, Deployment, ReplicaSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Namespace, Node, PersistentVolumeClaim, Pod, ReplicationController, Service};
use squall_api::discovery::v1::EndpointSlice;
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};

pub use argo_rollout::ArgoRollout;
pub(crate) use index::claims_of;
pub use squall_api::author::Author;
pub use world::{PodCounts, Root, World};

/// Generates [`Subject`] from the recorded kinds.
macro_rules! subjects {
    ($($kind:ident),* $(,)?) => {
        /// An object of one of the recorded kinds. Cloning it is cheap.
        #[derive(Debug, Clone, PartialEq)]
        #[expect(missing_docs, reason = "the variants are named after Kubernetes kinds")]
        pub enum Subject {
            $($kind(Arc<$kind>),)*
            ArgoRollout(Arc<ArgoRollout>),
        }

        impl Subject {
            /// Returns the kinds that the history contains.
            #[must_use]
            pub fn kinds() -> Vec<Kind> {
                [$(<$kind as OneKind>::kind()),*].into_iter().chain(ArgoRollout::kind()).collect()
            }

            /// Converts an object. Returns `None` for a kind that is not recorded.
            #[must_use]
            pub fn of(object: Object) -> Option<Self> {
                let kind = object.kind();
                $(if kind == <$kind as OneKind>::kind() {
                    return $kind::try_from(object).ok().map(|object| Self::$kind(Arc::new(object)));
                })*
                let Object::Custom(object) = object else { return None };
                (Some(kind) == ArgoRollout::kind()).then(|| Self::ArgoRollout(Arc::new(ArgoRollout::of(&object))))
            }

            /// Returns the object's metadata.
            #[must_use]
            pub fn meta(&self) -> &ObjectMeta {
                match self {
                    $(Self::$kind(object) => &object.metadata,)*
                    Self::ArgoRollout(object) => &object.metadata,
                }
            }
        }
    };
}

subjects! {
    Deployment, ReplicaSet, Pod, ReplicationController, Service, EndpointSlice, Event, Lease, StatefulSet, DaemonSet, Job,
    CronJob, PersistentVolumeClaim, Node, Namespace,
}

/// Whether an object exists after a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeType {
    /// The object was created or changed.
    Stored,
    /// The object was removed.
    Removed,
}

/// A change to an object.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// The revision of the change.
    pub revision: u64,
    /// The object after the change, or its last state if it was removed.
    pub object: Subject,
    /// Whether the object still exists.
    pub change_type: ChangeType,
    /// When the recorder received the change, relative to the start of the recording.
    pub at: Duration,
}

/// A change with the states before and after it.
pub struct Transition<'a> {
    /// The change itself.
    pub change: &'a Change,
    /// The object before the change, or `None` if it was created.
    pub previous: Option<Subject>,
    /// The whole state after the change.
    pub world: &'a World,
}

/// All changes between two revisions.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// The state before the first change.
    pub start: World,
    /// The changes, by ascending revision.
    pub changes: Vec<Change>,
    /// The factor by which the cluster shortens durations such as `minReadySeconds`. It is 10 for the `fast` timing
    /// profile.
    pub time_divisor: u32,
    /// Timestamped samples of the Raft leader's store revision, in order.
    pub revision_samples: Vec<RevisionSample>,
    /// Who made each write, by revision. This covers all recorded changes, and also the writes of an elected controller
    /// to kinds that are not recorded.
    pub authors: BTreeMap<u64, Author>,
}

/// A revision that the leading apiserver reported, with the times of the query.
#[derive(Debug, Clone, Copy)]
pub struct RevisionSample {
    /// When the query was sent.
    pub requested_at: Duration,
    /// When the response arrived.
    pub responded_at: Duration,
    /// The reported revision.
    pub revision: u64,
}

impl History {
    /// Returns when the recorder received `revision`. For an unrecorded revision, uses the previous recorded one.
    #[must_use]
    pub fn time_of(&self, revision: u64) -> Duration {
        let index = self.changes.partition_point(|change| change.revision <= revision);
        index.checked_sub(1).map_or(Duration::ZERO, |index| self.changes[index].at)
    }

    /// Returns a lower bound for the time at which `revision` was written.
    #[must_use]
    pub fn not_before(&self, revision: u64) -> Duration {
        let index = self.revision_samples.partition_point(|sample| sample.revision < revision);
        // A deposed leader may report an old revision, so the samples are not always sorted.
        let earlier = self.revision_samples[..index].iter().rfind(|sample| sample.revision < revision);
        earlier.map_or(Duration::ZERO, |sample| sample.requested_at)
    }

    /// Returns an upper bound for the time at which `revision` was written.
    #[must_use]
    pub fn not_after(&self, revision: u64) -> Duration {
        let index = self.revision_samples.partition_point(|sample| sample.revision < revision);
        let later = self.revision_samples[index..].iter().find(|sample| sample.revision >= revision);
        later.map_or(Duration::MAX, |sample| sample.responded_at).min(self.time_of(revision))
    }

    /// Returns the state after the last change that was recorded by the time `at`.
    #[must_use]
    pub fn state_at(&self, at: Duration) -> World {
        let mut world = self.start.clone();
        self.changes.iter().take_while(|change| change.at <= at).for_each(|change| drop(world.apply(change)));
        world
    }

    /// Visits all changes in order.
    pub fn walk(&self, visit: impl FnMut(Transition<'_>)) {
        self.walk_where(|_| true, visit);
    }

    /// Visits the changes to the objects that `is_selected` accepts. All other objects keep their initial state.
    pub fn walk_where(&self, is_selected: impl Fn(&Subject) -> bool, mut visit: impl FnMut(Transition<'_>)) {
        let mut world = self.start.clone();
        for change in self.changes.iter().filter(|change| is_selected(&change.object)) {
            let previous = world.apply(change);
            visit(Transition { change, previous, world: &world });
        }
    }
}

impl Subject {
    /// Returns whether this is an EndpointSlice of a Service.
    #[must_use]
    pub fn is_slice_of(&self, namespace: &str, service: &str) -> bool {
        matches!(self, Self::EndpointSlice(slice) if world::is_slice_of(slice, namespace, service))
    }
}

//! The words of the binder, the scheduler and the provisioner: annotations for each other, and events for users.

use squall_api::happening::{EventType, Happening, ObjectId};

use crate::runtime::Action;

/// The binding of a claim was complete once.
pub const BIND_COMPLETED: &str = "pv.kubernetes.io/bind-completed";
/// The controller has bound the object, and not a user.
pub const BOUND_BY_CONTROLLER: &str = "pv.kubernetes.io/bound-by-controller";
/// The provisioner that made a volume.
pub const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
/// The node of the first pod that uses a claim.
pub const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
/// The provisioner that is to make a volume for a claim. Some provisioners look for the older name.
pub const PROVISIONERS: [&str; 2] =
    ["volume.beta.kubernetes.io/storage-provisioner", "volume.kubernetes.io/storage-provisioner"];
/// The older way to name the class of a claim or a volume. It comes first.
pub const CLASS: &str = "volume.beta.kubernetes.io/storage-class";
/// The value of an annotation that only has to be there.
pub const YES: &str = "yes";

/// Says that something is as it should be.
pub fn normal(object: ObjectId, reason: &'static str, message: impl Into<String>) -> Happening {
    Happening { object, event_type: EventType::Normal, reason, message: message.into() }
}

/// Records a problem.
pub fn warn(object: ObjectId, reason: &'static str, message: impl Into<String>) -> Action {
    Action::Record(Happening { event_type: EventType::Warning, ..normal(object, reason, message) })
}

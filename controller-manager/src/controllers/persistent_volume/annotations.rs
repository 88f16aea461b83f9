//! The annotations through which the binder (the PersistentVolume controller), the scheduler and the provisioner
//! communicate.

/// Marks a claim whose binding has completed at least once.
pub const BIND_COMPLETED: &str = "pv.kubernetes.io/bind-completed";
/// Marks an object that was bound by the controller rather than by a user.
pub const BOUND_BY_CONTROLLER: &str = "pv.kubernetes.io/bound-by-controller";
/// Names the provisioner that created a volume.
pub const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
/// Names the node selected for the first pod that uses a claim.
pub const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
/// Name the provisioner that must create a claim's volume. Both keys are set, because some provisioners still read the
/// beta annotation.
pub const STORAGE_PROVISIONER_KEYS: [&str; 2] =
    ["volume.beta.kubernetes.io/storage-provisioner", "volume.kubernetes.io/storage-provisioner"];
/// The legacy way to set the StorageClass of a claim or volume. It takes precedence over the spec.
pub const BETA_STORAGE_CLASS: &str = "volume.beta.kubernetes.io/storage-class";
/// The value of a marker annotation.
pub const YES: &str = "yes";

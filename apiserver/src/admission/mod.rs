//! Admission: defaults, validates and mutates an object before it is stored. All functions are pure.

mod apply;
mod binding;
mod classes;
mod create;
mod definition;
mod delete;
mod limits;
mod node;
mod patch;
mod quota;
mod services;
mod update;

pub use apply::{apply, apply_to_nothing, config_of_scale};
pub use binding::{bound, check_binding};
pub use classes::{default_class, set_priority, set_runtime};
pub use create::{Birth, create};
pub use definition::{awaits_objects, is_settled, settle};
pub use delete::{DeleteOptions, Deletion, delete, has_finalizers, marked_first};
pub use limits::{Limits, claim_problems, fill_resources, pod_problems};
pub use node::{
    belongs_to_pods, claim_of, is_volume, no_relationship, reads_from, restrict_node, restrict_node_change,
    restrict_node_get, restrict_node_list,
};
pub use patch::{patch, patch_scale, read_patch};
pub use quota::{charge, may_count, recount};
pub use services::{Claim, Range, choose_addresses, claims};
pub use update::{add_ephemeral, approve, finalize, missing_replicas, scale_of, set_scale, update, update_status};

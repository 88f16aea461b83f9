//! Admission: sets the defaults of an object, validates it and mutates it before it is stored. All functions are pure.

mod apply;
mod binding;
pub mod certificates;
mod classes;
mod create;
mod definition;
mod delete;
pub mod expansion;
pub mod field_support;
mod limits;
mod metadata;
mod node;
mod patch;
pub mod pod_security;
mod quota;
mod resize;
mod review;
mod scale;
mod services;
mod update;

pub use apply::{apply, apply_create, config_from_scale};
pub use binding::{apply_binding, check_binding};
pub use classes::{default_class, set_priority, set_runtime, taint_as_not_ready};
pub use create::{CreateContext, clear_server_fields, create};
pub use definition::{awaits_objects, is_reconciled, reconcile_definition};
pub use delete::{
    DeleteOptions, Deletion, delete, has_finalizers, mark_before_removal, orphan_warning, validate_delete_options,
};
pub use limits::{Limits, claim_violations, pod_violations, set_default_resources};
pub use metadata::{clean_metadata, is_unconditional, require_version};
pub use node::{
    MIRROR_ANNOTATION, claim_of, is_volume, no_relationship, pod_references, requires_pod_reference, restrict_node,
    restrict_node_change, restrict_node_get, restrict_node_list,
};
pub use patch::{patch, patch_scale, read_patch};
pub use quota::{charge, may_count, recount};
pub use resize::{check_resize_fits, resize};
pub use review::check_access_review;
pub use scale::{check_scale, missing_replicas, scale_of, set_scale};
pub use services::{Claim, Range, allocate_addresses, check_health_port, claims};
pub use update::{add_ephemeral, approve, finalize, update, update_status};

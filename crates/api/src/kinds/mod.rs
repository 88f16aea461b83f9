//! The API kinds. There are three sorts:
//!
//! - A typed kind has a Rust type, a file with its rules, and an entry in the `kinds!` list in `object.rs`. The
//!   compiler reports anything that is missing for a kind in that list.
//! - A schema-defined kind is built in but has no Rust type. Its objects are held as JSON.
//! - A custom kind is defined by a `CustomResourceDefinition`.

mod amount;
mod autoscaler;
mod config_map;
mod conversion_rules;
mod converted;
mod custom_kind;
mod custom_object;
mod custom_resource_definition;
mod data;
mod definition;
mod definition_label;
mod definition_rules;
mod definition_subresources;
mod deployment;
mod disruption_budget;
mod endpoint_slice;
mod endpoints;
mod endpoints_rules;
mod event;
mod event_rules;
mod find;
mod info;
mod label_selector;
mod lease;
mod namespace;
mod node;
mod node_rules;
mod object;
mod pod;
pub mod pod_spec;
mod pod_state;
mod pod_status;
pub mod pod_summary;
mod pod_warnings;
mod ratchet;
mod replica_set;
mod replication_controller;
mod resource;
mod resource_list;
mod resource_quota;
mod role;
mod role_binding;
mod schema_defined;
mod schema_defined_kinds;
mod secret;
mod service;
mod service_account;
mod service_addresses;
mod service_rules;
mod service_type;
mod status_rules;
#[cfg(test)]
mod strategy_tests;
mod subresource;
mod workload;

pub use custom_kind::{CustomKind, CustomName};
pub use custom_object::CustomObject;
pub use custom_resource_definition::{CUSTOM_RESOURCE_CLEANUP, condition, has_condition, set_condition};
pub use definition::{Definition, PrinterColumn, Rank, Version, version_rank};
pub use event::{interval, last_seen};
pub use event_rules::validate_strict_event;
pub use info::{KindInfo, Scope};
pub use namespace::NAMESPACE_CONTENT;
pub use node::{covers, node_roles};
pub use object::{Kind, Object, Typed, with_type};
pub use pod::{add_default_tolerations, resize_pod};
pub use pod_state::{is_pod_active, is_pod_ready, is_pod_terminal, pod_condition, set_pod_condition};
pub use resource::{Meta, OneKind, Resource, StatusUpdate};
pub(crate) use schema_defined::STATUS_ONLY_KINDS;
pub use schema_defined::{SchemaDefinedKind, SchemaDefinedObject};
pub use subresource::Subresource;

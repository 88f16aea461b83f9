//! Schema-defined kinds: kinds that the apiserver stores, validates and prints from a declarative description instead
//! of a Rust type. Squall's controllers use some of them through typed views (`typed.rs`). The others are stored for
//! third-party controllers.
//!
//! A file in `proto/proto/squall_proto/kept` describes each kind's fields, defaults, subresources and columns. This module has the
//! rules that cannot be expressed as data, organized by API group.

mod approval;
mod cells;
mod defaults;
mod device_id;
mod field_ref;
mod go_form;
mod kind;
mod object;
mod prepare;
pub mod rules;
mod status_times;
mod summaries;
mod typed;
mod value_text;
mod warnings;

pub use kind::SchemaDefinedKind;
pub use object::SchemaDefinedObject;
pub use prepare::STATUS_ONLY_KINDS;

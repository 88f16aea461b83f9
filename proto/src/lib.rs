//! The wire contract: Kubernetes' API messages with Kubernetes' field numbers and JSON, and Squall's own services.
//!
//! The code is generated from `proto/proto/`, and the [`json`] module derives the JSON from the schema. The semantics
//! of objects are in `squall-api`.
//!
//! # Example
//!
//! Each message converts to and from both Kubernetes JSON and protobuf:
//!
//! ```
//! use prost::Message;
//! use serde_json::json;
//! use squall_proto::core::v1::ConfigMap;
//!
//! let json = json!({"metadata": {"name": "settings"}, "data": {"mode": "fast"}});
//! let config_map: ConfigMap = serde_json::from_value(json)?;
//! assert_eq!(config_map.metadata.name, "settings");
//!
//! let decoded = ConfigMap::decode(config_map.encode_to_vec().as_slice())?;
//! assert_eq!(serde_json::to_value(&decoded)?["data"], json!({"mode": "fast"}));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![warn(missing_docs)]
// This crate reads untrusted numbers, so unchecked arithmetic is not allowed.
#![warn(clippy::arithmetic_side_effects)]

pub mod definitions;
pub mod described;
pub mod json;
mod quantity;
mod scalars;
pub mod schema;
mod text;

pub use quantity::canonical;
pub use text::{format_rfc3339_micros, format_rfc3339_seconds};

// This is `allow` instead of `expect`, because the lints that the generated code violates change from version to
// version.
#[allow(
    missing_docs,
    unused_qualifications,
    clippy::all,
    clippy::allow_attributes,
    clippy::too_many_lines,
    clippy::cognitive_complexity,
    clippy::semicolon_if_nothing_returned,
    reason = "generated code"
)]
mod generated {
    include!("generated/modules.rs");
}

pub use generated::*;

/// The prefix of the message name in the type URL of an `Any`, as in `type.squall.dev/apps.v1.Deployment`.
pub const TYPE_PREFIX: &str = "type.squall.dev/";

//! The API objects: kinds, defaults, validation, selectors, patches, errors and table columns.
//!
//! This crate has no I/O, async code or clock: times and random sources are arguments. The apiserver and the CLI share
//! this crate, so that both apply the same rules.
//!
//! # Example
//!
//! Parse a manifest, decode it as an [`Object`], and apply the defaults of its [`Kind`]:
//!
//! ```
//! use squall_api::decode::{self, FieldValidation};
//! use squall_api::{Kind, manifest};
//!
//! let yaml = "
//! apiVersion: v1
//! kind: Service
//! metadata:
//!   name: web
//! spec:
//!   ports:
//!   - port: 80
//! ";
//! let mut service = decode::from_json(Kind::Service, manifest::parse(yaml)?, FieldValidation::Strict)?.object;
//! service.set_defaults();
//!
//! assert_eq!(service.meta().name, "web");
//! assert_eq!(service.to_json()["spec"]["ports"][0]["protocol"], "TCP");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![warn(missing_docs)]
// This crate reads untrusted numbers, so unchecked arithmetic is allowed only in tests.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

pub mod access;
pub mod addresses;
pub mod age;
mod annotations;
pub mod apply;
pub mod attachment;
pub mod author;
pub mod config_source;
pub mod controller_revision;
pub mod counts;
pub mod decode;
pub mod describe;
pub mod difference;
pub mod disruption;
pub mod duplicates;
pub mod duration;
pub mod encoding;
pub mod error;
pub mod event_record;
pub mod field;
pub mod field_selector;
#[doc(hidden)]
pub mod finalizers;
pub mod hash;
pub mod jsonpath;
pub mod kinds;
pub mod labels;
pub mod limits;
pub mod location;
pub mod manifest;
pub mod meta;
pub mod metrics;
pub mod node_affinity;
pub mod openapi;
pub mod patch;
pub mod pod_security;
pub mod policy_expressions;
pub mod quantity;
pub mod revision;
pub mod schedule;
pub mod spelling;
pub mod structural;
pub mod table;
pub mod timing;
pub mod token_volume;
pub mod url;
pub mod warnings;
mod yaml;

pub use error::Error;
pub use kinds::{Kind, KindInfo, Object, Resource, Scope};
pub use squall_cel as cel;
pub use squall_names as names;
pub use squall_proto::described::Described;
pub use squall_proto::{
    apiextensions, apiregistration, apps, authentication, authorization, autoscaling, batch, coordination, core,
    discovery, intstr, meta as metav1, policy, rbac, resource, runtime, schema,
};

//! Reads the JSON of the documents. The rest of the model sees only the types that these modules return.
//!
//! `validation`, `custom_validation` and `rollout_validation` decide which objects a cluster accepts.
//! [`squall_workload::content`] reads each document once. `stand_in` and
//! `pod_template` turn an object of a custom kind into a built-in workload.

pub mod custom_validation;
mod legacy_addresses;
pub mod rollout_validation;
pub mod validation;

pub mod autoscalers;
pub mod edge;
pub mod mesh;
pub mod package;
pub mod rollout;

pub(super) mod documents;
pub mod pod_template;
pub mod stand_in;

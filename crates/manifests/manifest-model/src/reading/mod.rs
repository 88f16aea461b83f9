//! Reads the JSON of the documents. The rest of the model sees only the types that these modules return.
//!
//! `validation`, `api_versions`, `custom_validation` and `rollout_validation` decide which objects a cluster accepts.
//! `content` reads each document once. It uses a separate module for each family of kinds. `stand_in` and
//! `pod_template` turn an object of a custom kind into a built-in workload.

pub mod api_versions;
pub mod custom_validation;
pub mod rollout_validation;
pub mod validation;

pub mod autoscalers;
pub mod content;
pub mod data;
pub mod definition;
pub mod edge;
pub mod json;
pub mod mesh;
pub mod network_policy;
pub mod package;
pub mod pods;
pub mod rollout;
pub mod routes;
pub mod storage;
pub mod webhooks;
pub mod workload;

pub mod pod_template;
pub mod stand_in;

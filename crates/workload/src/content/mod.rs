//! Reads the JSON of an object into typed [`Content`](details::Content).

pub mod data;
pub mod definition;
pub mod details;
pub mod json;
pub mod network_policy;
pub mod pods;
pub mod routes;
pub mod storage;
pub mod webhooks;
pub mod workload;

//! API aggregation: an APIService assigns a version of an API group to a *backend*, an extension apiserver in a pod.
//!
//! - `routing` decides who serves a group version.
//! - `attributes` reads from a URL what must be authorized, and `backend` forwards the request.
//! - `availability` computes the `Available` condition, and `monitor` keeps it up to date.
//! - `resources` converts the discovery document of a backend.
//!
//! The registry maintains the *local* APIServices, which stand for the groups that the apiserver serves itself.

mod attributes;
mod availability;
mod backend;
mod monitor;
mod resources;
mod routing;

pub(crate) use attributes::Attributes;
pub(crate) use backend::Backend;
pub use monitor::monitor_availability;
pub(crate) use resources::aggregated_resources;
pub(crate) use routing::{Route, available_services, route};

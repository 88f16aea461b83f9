//! Turns the old and the new manifests into a [`Plan`](crate::Plan), the input of the simulation.
//!
//! - `versions` assembles the plan, and decides whether it is worth simulating.
//! - `objects` and `pods` adapt the manifests to the test cluster.
//! - `environment` provides the objects that the manifests refer to but do not define. If only the new version needs
//!   such an object, `environment` reports it.
//! - `rendered` builds the workload model of each version, and `membership` finds its quorums.
//! - `entries` lists the requests to Services and routes, and `permissions` lists what a ServiceAccount may do.
//! - `callbacks` finds the calls of the apiserver, and `cilium` translates the policies of Cilium.

pub mod callbacks;
pub mod cilium;
mod entries;
mod environment;
mod istio;
mod membership;
mod objects;
mod permissions;
mod pods;
mod rendered;
mod versions;

pub use environment::Neighbors;
pub use objects::policy_premise;
pub use rendered::Rendered;
pub use versions::{MAX_ROUTE_RULES, Versions};

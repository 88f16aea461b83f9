//! Turns the old and the new manifests into a [`Plan`](crate::Plan), the input of the simulation.
//!
//! - `versions` assembles the plan, and decides whether it is worth simulating.
//! - `objects` and `pods` adapt the manifests to the test cluster.
//! - `environment` provides the objects that the manifests refer to but do not define. If only the new version needs
//!   such an object, `environment` reports it.
//! - `demands` reports new requirements for nodes, classes (such as a StorageClass), gateways and images.
//! - `entries` lists the requests to Services and routes, and `permissions` lists what a ServiceAccount may do.
//! - `autoscalers` checks that each metric can be computed.

mod autoscalers;
mod demands;
mod entries;
mod environment;
mod objects;
mod permissions;
mod pods;
mod versions;

pub use environment::Neighbors;
pub use versions::Surroundings;

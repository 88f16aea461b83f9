//! Copies just enough of a cluster to simulate one rollout.
//!
//! `read` fetches the objects. `reduce` turns them into a [`ClusterCopy`], and `other_pods` shrinks the pods of other
//! workloads. `limits` says what the copy cannot show.

mod limits;
mod other_pods;
mod read;
mod reduce;
#[cfg(test)]
mod tests;

pub use read::read;
pub use reduce::{ABSENT_OWNER, ClusterCopy, NODE_LEASE_NAMESPACE};

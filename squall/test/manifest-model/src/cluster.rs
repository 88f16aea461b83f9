//! The user's cluster, and what it means for each workload: where the pods can run, and whether a rollout has room for
//! a surge pod.
//!
//! These are predictions from the manifests and the cluster's *shape*: its nodes and storage classes. The predictions
//! decide which checks are worth running. They also name the cause when a check finds a stuck rollout.
//!
//! - `shape` is the `cluster` block of the project file, `squall.yaml`. `survey` derives the shape from a real cluster,
//!   and `block` writes the shape to that file.
//! - `test_nodes` chooses the nodes of the test cluster.
//! - `volumes` finds out which nodes can use the volume of a claim.
//! - `constraints` reads what a manifest says about nodes, and `placement` applies those constraints to the cluster.

pub(super) mod block;
pub(super) mod constraints;
pub(super) mod placement;
pub(super) mod shape;
mod survey;
pub(super) mod test_nodes;
#[cfg(test)]
mod tests;
pub(super) mod volumes;

//! Explains in one sentence what a built-in object is directly waiting for. The `root_cause` module goes further.
//!
//! The `facts` and `storage` modules collect the related objects, and `dispatch` selects a module by kind.

mod budget;
mod claim;
mod cron_job;
mod daemon_set;
mod dispatch;
mod facts;
mod init;
mod job;
mod namespace;
mod node;
mod pod;
mod rollout;
mod stateful_set;
mod storage;

pub use claim::class_of;
pub use dispatch::explain;
pub use facts::Children;
pub use node::{is_draining, is_node_ready};
pub use pod::{container_statuses, missing_pull_secrets, urgency, without_preemption};
pub use stateful_set::ordinal;
pub use storage::{claims_of, uses};

//! The time limits that several modules share.

/// How long a dependency, such as a ConfigMap, may be missing. It is sometimes applied just after its workload.
pub const APPLY_SECONDS: i64 = 20;
/// How long an operation that is retried, such as a mount, may keep failing before it counts as stuck.
pub const RETRY_SECONDS: i64 = 180;
/// How long a warning or a restart counts as recent.
pub const RECENT_SECONDS: i64 = 600;

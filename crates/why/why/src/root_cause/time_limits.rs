//! The time limits that several modules share.

/// How long a missing dependency, such as a ConfigMap, is tolerated. It may be applied just after its workload.
pub const APPLY_SECONDS: i64 = 20;
/// How long an error is tolerated while the kubelet retries. An example is a failed mount.
pub const RETRY_SECONDS: i64 = 180;
/// How long a warning or a restart counts as recent.
pub const RECENT_SECONDS: i64 = 600;

//! The one-word names for what blocks an object.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// A one-word name for a problem. It names either an object's direct blocker (its [gate](crate::Explanation::gate)) or
/// the [root cause](crate::Diagnosis::reason).
///
/// Do not rename the variants, because their names appear in the JSON output.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// Nothing is known to block the object. This variant is displayed as an empty string.
    #[default]
    Unspecified,

    // Controllers and rollout settings.
    Available,
    Controller,
    EarlierTemplate,
    MinReadySeconds,
    NameConflict,
    NewTemplate,
    OnDelete,
    OverlappingSelector,
    Partition,
    Paused,
    PodsFailing,
    RollingUpdate,
    Surge,
    Unreadable,

    // The creation of a pod.
    LimitRange,
    PodSecurity,
    PriorityClass,
    Quota,
    ReplicaFailure,
    Retry,
    RuntimeClass,
    ServiceAccount,
    Webhook,

    // The choice of a node.
    Affinity,
    AntiAffinity,
    Autoscaler,
    Capacity,
    HostPort,
    NodeLabels,
    Preemption,
    Scheduler,
    Scheduling,
    SchedulingGates,
    Spread,
    Taints,

    // Claims and volumes.
    Claim,
    Class,
    Consumer,
    InUse,
    Lost,
    Provisioner,
    ReleasedVolume,
    Volume,
    VolumeInUse,
    VolumeZone,
    Volumes,

    // The start of a pod.
    Config,
    Container,
    Image,
    Init,
    RunAsNonRoot,
    Setup,
    StartError,
    Starting,
    Unbegun,

    // A running container.
    CrashLoop,
    Lock,
    Loopback,
    OutOfMemory,
    OwnService,
    Permission,
    Probe,
    ProbeKills,
    ReadinessGate,

    // Deletion and disruption budgets.
    Budget,
    Content,
    Eviction,
    Finalizers,
    Terminating,
    Unhealthy,

    // Nodes.
    Cordoned,
    DeadNode,
    MissingNode,
    Node,
    Silent,
    Tainted,

    // Jobs and CronJobs.
    BackOff,
    BackoffLimit,
    Concurrency,
    Deadline,
    Failed,
    FailedIndexes,
    FailurePolicy,
    Missed,
    Running,
    Schedule,
    Sidecar,
    Suspended,
    TimeZone,

    // One object that waits for another.
    Address,
    Api,
    Deadlock,
    NetworkPolicy,
    NotFound,
    Route,
    ScaledToZero,
    Service,

    // Releases.
    Hook,
    NoRelease,
    Release,
    Sync,

    // Custom resources, including Argo Rollouts.
    Aborted,
    Condition,
    Degraded,
    Inconclusive,
    InvalidSpec,
    Phase,
    Promotion,
    Step,
}

impl Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::Unspecified { Ok(()) } else { write!(f, "{self:?}") }
    }
}

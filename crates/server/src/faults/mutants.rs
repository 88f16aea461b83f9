//! A mutant is a process with one safety mechanism disabled. Mutants verify the tests: a scenario must fail when the
//! mechanism that it tests is missing. Only debug builds can run as mutants.

use std::sync::OnceLock;

use squall_platform::process::ProcessLocal;

/// A safety mechanism that can be disabled. Each variant describes how the process behaves without the mechanism.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// A controller acts again before its cache contains its own last write.
    StaleReads,
    /// The apiserver accepts the writes of a deposed leader.
    NoFencing,
    /// The apiserver accepts a conditional write regardless of the current version.
    NoConflicts,
    /// A pod gets requests before it is ready, and still gets them when it is no longer ready.
    NoReadiness,
    /// A pod that is asked to terminate stops immediately: it runs no preStop hook and does not drain.
    NoDraining,
    /// A write is acknowledged before it is on disk.
    NoSync,
    /// An apiserver serves reads from its local state without checking that the state is up to date.
    LocalReads,
    /// An apiserver decides on its local state alone that a write changes nothing or must be refused.
    LocalRefusals,
    /// An apiserver replies to a write with the latest version of the object, even if another client wrote it.
    LatestReplies,
    /// An apiserver with an empty directory takes part in Raft, although it may have lost its disk.
    EmptyVotes,
    /// A kubelet does not remove the containers of deleted pods.
    KeepZombies,
    /// A controller trusts the timestamps in a pod's status to tell how long the pod has been ready.
    TrustClocks,
    /// A Deployment's new ReplicaSet is ignored until the status has observed the new generation.
    TrustStatus,
    /// Old pods are removed without waiting for new ones.
    NoFloor,
    /// A connection to a service is not retried on another pod when the first one refuses it.
    OneBackend,
    /// A StatefulSet force-deletes a pod on an unreachable node, and replaces it immediately.
    ForceAway,
    /// A StatefulSet keeps replacing outdated pods, regardless of how many pods are already missing.
    NoLimit,
    /// A StatefulSet creates each pod without waiting for those before it.
    NoOrder,
    /// A Job counts a finished pod again, although its status has already recorded that pod.
    CountAgain,
    /// A Job removes its finalizer from pods before its status has recorded them.
    LetGo,
    /// A CronJob starts a Job for its latest scheduled time, even if it has already started one for that time.
    ForgetTimes,
    /// A DaemonSet creates a pod on a node before the old one is gone.
    TwoDaemons,
    /// A DaemonSet ignores nodes that are added later.
    ForgetNodes,
    /// A volume is used on any node, regardless of its access modes.
    ShareVolumes,
}

impl Mutant {
    /// Every mutant.
    pub const ALL: [Self; 24] = [
        Self::StaleReads,
        Self::NoFencing,
        Self::NoConflicts,
        Self::NoReadiness,
        Self::NoDraining,
        Self::NoSync,
        Self::LocalReads,
        Self::LocalRefusals,
        Self::LatestReplies,
        Self::EmptyVotes,
        Self::KeepZombies,
        Self::TrustClocks,
        Self::TrustStatus,
        Self::NoFloor,
        Self::OneBackend,
        Self::ForceAway,
        Self::NoLimit,
        Self::NoOrder,
        Self::CountAgain,
        Self::LetGo,
        Self::ForgetTimes,
        Self::TwoDaemons,
        Self::ForgetNodes,
        Self::ShareVolumes,
    ];

    /// Returns the name on the command line, such as `stale-reads`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::StaleReads => "stale-reads",
            Self::NoFencing => "no-fencing",
            Self::NoConflicts => "no-conflicts",
            Self::NoReadiness => "no-readiness",
            Self::NoDraining => "no-draining",
            Self::NoSync => "no-sync",
            Self::LocalReads => "local-reads",
            Self::LocalRefusals => "local-refusals",
            Self::LatestReplies => "latest-replies",
            Self::EmptyVotes => "empty-votes",
            Self::KeepZombies => "keep-zombies",
            Self::TrustClocks => "trust-clocks",
            Self::TrustStatus => "trust-status",
            Self::NoFloor => "no-floor",
            Self::OneBackend => "one-backend",
            Self::ForceAway => "force-away",
            Self::NoLimit => "no-limit",
            Self::NoOrder => "no-order",
            Self::CountAgain => "count-again",
            Self::LetGo => "let-go",
            Self::ForgetTimes => "forget-times",
            Self::TwoDaemons => "two-daemons",
            Self::ForgetNodes => "forget-nodes",
            Self::ShareVolumes => "share-volumes",
        }
    }

    /// Returns the mutant with this name.
    #[must_use]
    pub fn of(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mutant| mutant.as_str() == name)
    }

    /// Returns whether this process runs as this mutant. Always `false` in a release build.
    #[must_use]
    pub fn is_on(self) -> bool {
        cfg!(debug_assertions) && ACTIVE.get() == Some(&self)
    }
}

/// The mutant that this process runs, if any.
static ACTIVE: ProcessLocal<OnceLock<Mutant>> = ProcessLocal::new(OnceLock::new);

/// Returns the mutant with this name. Fails for an unknown name, and in a release build.
pub fn find(name: &str) -> Result<Mutant, String> {
    let known = || Mutant::ALL.map(Mutant::as_str).join(", ");
    let mutant = Mutant::of(name).ok_or_else(|| format!("unknown mutant {name:?}; known mutants: {}", known()))?;
    match cfg!(debug_assertions) {
        true => Ok(mutant),
        false => Err("a release build cannot run a mutant; build without --release".to_owned()),
    }
}

/// Turns this process into a mutant. Fails like [`find`], or if it is a mutant already.
pub fn choose(name: &str) -> Result<(), String> {
    let mutant = find(name)?;
    tracing::warn!(mutant = name, "running with a protection disabled");
    ACTIVE.set(mutant).map_err(|_| "this process is already a mutant".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip_and_unknown_name_is_rejected() {
        for mutant in Mutant::ALL {
            assert_eq!(Mutant::of(mutant.as_str()), Some(mutant));
            assert!(!mutant.is_on());
        }
        assert!(choose("no-sleep").unwrap_err().contains("stale-reads"));
    }
}

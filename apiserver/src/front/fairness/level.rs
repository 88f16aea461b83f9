//! The priority levels of callers, and their limits. A seat is the right to have one request in progress.

use squall_server::identity::Caller;

/// A class of callers that share seats and a byte budget (Kubernetes: a priority level).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    /// Administrators, controllers and nodes.
    System,
    /// Other users.
    Users,
    /// Callers that are not authenticated.
    Anonymous,
}

/// The limits of a level, or of one caller in the level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limit {
    /// The maximum number of requests whose responses have not been fully read.
    pub seats: usize,
    /// The maximum number of unread response bytes.
    pub bytes: usize,
}

impl Level {
    /// All levels.
    pub const ALL: [Self; 3] = [Self::System, Self::Users, Self::Anonymous];

    /// Returns the level of a caller. Returns `None` if the caller is another apiserver of the Raft group. Such a
    /// caller is never throttled, because replication depends on its requests.
    pub fn for_caller(caller: &Caller) -> Option<Self> {
        if caller.is_member() {
            return None;
        }
        let is_node = caller.node().is_some() || caller.is_multi_node();
        let is_system = caller.is_master() || is_node || caller.is_in("system:controllers");
        Some(match caller.is_authenticated() {
            _ if is_system => Self::System,
            true => Self::Users,
            false => Self::Anonymous,
        })
    }

    /// Returns the limits for one caller of this level.
    pub const fn per_caller(self) -> Limit {
        match self {
            Self::System => Limit { seats: 16_384, bytes: 96 << 20 },
            Self::Users => Limit { seats: 1_024, bytes: 32 << 20 },
            Self::Anonymous => Limit { seats: 64, bytes: 4 << 20 },
        }
    }

    /// Returns the combined limits for all callers of this level.
    pub const fn total(self) -> Limit {
        match self {
            Self::System => Limit { seats: 32_768, bytes: 128 << 20 },
            Self::Users => Limit { seats: 4_096, bytes: 64 << 20 },
            Self::Anonymous => self.per_caller(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callers_are_classified_into_levels() {
        for (user, groups, level) in [
            ("kube-apiserver", &["system:masters"][..], None),
            ("admin", &["system:masters"], Some(Level::System)),
            ("system:node:node-0", &["system:nodes"], Some(Level::System)),
            ("system:kube-controller-manager", &["system:controllers"], Some(Level::System)),
            ("kube-apiserver", &[], Some(Level::Users)),
            ("ann", &["viewers"], Some(Level::Users)),
        ] {
            assert_eq!(Level::for_caller(&Caller::new(user, groups)), level, "{user}");
        }
        assert_eq!(Level::for_caller(&Caller::anonymous()), Some(Level::Anonymous));
        for level in Level::ALL {
            assert!(level.per_caller().seats <= level.total().seats && level.per_caller().bytes <= level.total().bytes);
        }
    }
}

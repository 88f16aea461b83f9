//! The invariants that every write must satisfy under any fault. Each invariant has one file and one entry in [`ALL`].
//!
//! A controller reads from a cache that may be stale. A write is therefore accepted if it is correct for any state that
//! the controller may have observed. That state cannot be older than the controller's last write or status report,
//! because those show what it had already seen. A user's write violates no invariant.
//!
//! - `views` computes these states for the controllers that manage pods, and `pod_states` stores them.
//! - [`limits`], [`stateful_set_limits`], `placement` and `tally` read the limits and counts of objects.

mod availability;
pub mod daemon_nodes;
mod daemon_surge;
mod daemon_unavailable;
pub mod deposed;
mod identity;
pub mod limits;
pub mod min_ready;
mod order;
pub mod owners;
mod placement;
mod pod_states;
mod replicas;
mod revisions;
mod runs;
mod schedule;
pub mod stateful_set_limits;
mod successes;
mod surge;
mod tally;
mod unavailable;
mod views;
mod volumes;

#[cfg(test)]
mod fixtures;

use std::fmt::Display;
use std::time::Duration;

use crate::history::{Author, Change, ChangeType, Subject, World};

/// The description of an invariant.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    /// The rule, stated as a sentence.
    pub name: &'static str,
    /// The controller whose writes the rule constrains.
    pub writer: &'static str,
    /// The part of a history that the rule checks.
    pub scope: Scope,
}

/// The part of a history that a rule checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Each individual write.
    EveryWrite,
    /// The state after the last write.
    FinalState,
}

/// An invariant: a rule, and the constructor of its checker.
pub struct Invariant {
    /// The rule's name, writer and scope.
    pub rule: Rule,
    /// Returns a checker for the changes that follow a state.
    pub checker: fn(&World) -> Box<dyn Checker<String>>,
}

/// A change, with everything that is known about it.
pub struct Write<'a> {
    /// The change itself.
    pub change: &'a Change,
    /// The object before the change, or `None` if it was created.
    pub previous: Option<&'a Subject>,
    /// The whole state after the change.
    pub world: &'a World,
    /// Who made the change.
    pub author: Option<&'a Author>,
    /// A lower bound for the time of the write.
    pub not_before: Duration,
    /// An upper bound for the time of the write.
    pub not_after: Duration,
    /// How long a second of `minReadySeconds` lasts.
    pub second: Duration,
}

impl Write<'_> {
    /// Returns whether the object was removed.
    #[must_use]
    pub fn is_removal(&self) -> bool {
        self.change.change_type == ChangeType::Removed
    }

    /// Returns whether the write is known to come from neither a controller-manager nor a kubelet. Kubernetes' own
    /// controller-manager names no election, but it names itself as the field manager.
    #[must_use]
    pub fn is_by_user(&self) -> bool {
        const CONTROLLER_MANAGER: &str = "kube-controller-manager";
        self.author.is_some_and(|Author { elected, user, manager, .. }| {
            let component =
                user.strip_prefix("system:").is_some_and(|name| name == CONTROLLER_MANAGER || name.starts_with("node"));
            elected.is_none() && !user.is_empty() && !component && manager != CONTROLLER_MANAGER
        })
    }
}

/// Finds the violations of one rule in a single pass. Its memory depends on the live objects, not on the length of the
/// history. A function of a [`Write`] is a checker.
pub trait Checker<V> {
    /// Checks the author of a write, even if the kind of its object is not recorded.
    fn check_author(&mut self, _revision: u64, _author: &Author) -> Option<V> {
        None
    }

    /// Checks the next change.
    fn check_write(&mut self, write: &Write<'_>) -> Vec<V>;

    /// Checks the state after the last change.
    fn check_end(&self, _world: &World) -> Vec<V> {
        Vec::new()
    }
}

impl<V, I: IntoIterator<Item = V>, F: FnMut(&Write<'_>) -> I> Checker<V> for F {
    fn check_write(&mut self, write: &Write<'_>) -> Vec<V> {
        self(write).into_iter().collect()
    }
}

/// The checker of a rule about the final state.
struct FinalState<V>(fn(&World) -> Vec<V>);

impl<V> Checker<V> for FinalState<V> {
    fn check_write(&mut self, _: &Write<'_>) -> Vec<V> {
        Vec::new()
    }

    fn check_end(&self, world: &World) -> Vec<V> {
        (self.0)(world)
    }
}

/// A checker that reports violations as text.
struct Described<V>(Box<dyn Checker<V>>);

impl<V: Display> Checker<String> for Described<V> {
    fn check_author(&mut self, revision: u64, author: &Author) -> Option<String> {
        self.0.check_author(revision, author).as_ref().map(V::to_string)
    }

    fn check_write(&mut self, write: &Write<'_>) -> Vec<String> {
        self.0.check_write(write).iter().map(V::to_string).collect()
    }

    fn check_end(&self, world: &World) -> Vec<String> {
        self.0.check_end(world).iter().map(V::to_string).collect()
    }
}

/// Generates [`ALL`] from the modules above. Each module defines `RULE`, `Violation` and `checker`.
macro_rules! invariants {
    ($($module:ident),* $(,)?) => {
        /// Every invariant.
        pub const ALL: &[Invariant] = &[
            $(Invariant { rule: $module::RULE, checker: |start| Box::new(Described(Box::new($module::checker(start)))) },)*
        ];
    };
}

invariants! {
    surge,
    availability,
    replicas,
    revisions,
    min_ready,
    deposed,
    identity,
    unavailable,
    order,
    daemon_surge,
    daemon_unavailable,
    daemon_nodes,
    runs,
    successes,
    schedule,
    volumes,
    owners,
}

//! The condition of one direction of a link (a proxied connection within the cluster): the combined effect of all
//! faults on that direction.

use std::time::Duration;

use squall_server::faults::{LinkFault, Passage};

use super::direction::{Direction, End};
use crate::member::{MemberName, Role};

/// The condition of one direction of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Condition {
    pub passage: Passage,
    pub delay: Duration,
    pub jitter: Duration,
    /// The bandwidth limit, or 0 for none.
    pub bytes_per_second: u64,
}

impl Condition {
    /// The condition without any faults.
    pub const HEALTHY: Self =
        Self { passage: Passage::Open, delay: Duration::ZERO, jitter: Duration::ZERO, bytes_per_second: 0 };

    /// Adds the effects of a fault, keeping the worse value for each field.
    pub fn and(self, fault: &LinkFault) -> Self {
        let limits = [self.bytes_per_second, fault.bytes_per_second];
        Self {
            passage: if fault.passage > self.passage as i32 { fault.passage() } else { self.passage },
            delay: self.delay.max(Duration::from_millis(fault.delay_ms)),
            jitter: self.jitter.max(Duration::from_millis(fault.jitter_ms)),
            bytes_per_second: limits.into_iter().filter(|limit| *limit > 0).min().unwrap_or(0),
        }
    }
}

/// The ends that a fault names. `None` matches any end.
#[derive(Clone, Copy)]
pub struct FaultEnds {
    pub from: Option<End>,
    pub to: Option<End>,
}

/// Parses the ends that a fault names. The error identifies the invalid end.
pub fn ends(fault: &LinkFault) -> Result<FaultEnds, String> {
    let end = |text: &str| if text.is_empty() { Ok(None) } else { text.parse().map(Some) };
    Ok(FaultEnds { from: end(&fault.from)?, to: end(&fault.to)? })
}

/// Whether a fault affects a direction.
pub fn affects(fault: &LinkFault, ends: FaultEnds, direction: Direction) -> bool {
    let is = |expected: Option<End>, end: End| expected.is_none_or(|expected| expected == end);
    let along = |direction: Direction| is(ends.from, direction.from) && is(ends.to, direction.to);
    along(direction) || (!fault.one_way && along(direction.reversed()))
}

/// Returns whether a link exists between two ends: one of them is an API server, or both are nodes.
pub fn is_link(direction: Direction) -> bool {
    let is_of = |end, expected| matches!(end, End::Member(MemberName { role, .. }) if role == expected);
    let one_is = |role| is_of(direction.from, role) || is_of(direction.to, role);
    let both_are = |role| is_of(direction.from, role) && is_of(direction.to, role);
    direction.from != direction.to && (one_is(Role::Apiserver) || both_are(Role::Kubelet))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn direction(from: &str, to: &str) -> Direction {
        Direction { from: from.parse().unwrap(), to: to.parse().unwrap() }
    }

    #[test]
    fn fault_affects_named_ends_in_one_or_both_directions() {
        let mut fault = LinkFault { from: "apiserver-0".to_owned(), ..LinkFault::default() };
        let affects = |fault: &LinkFault, direction| affects(fault, ends(fault).unwrap(), direction);
        assert!(
            affects(&fault, direction("apiserver-0", "kubelet-1"))
                && affects(&fault, direction("kubelet-1", "apiserver-0"))
        );
        assert!(!affects(&fault, direction("apiserver-1", "kubelet-1")));
        fault.one_way = true;
        assert!(
            affects(&fault, direction("apiserver-0", "kubelet-1"))
                && !affects(&fault, direction("kubelet-1", "apiserver-0"))
        );
        assert!(ends(&LinkFault { to: "moon".to_owned(), ..LinkFault::default() }).is_err());
    }

    #[test]
    fn combined_faults_use_worst_values() {
        let slow = LinkFault { delay_ms: 20, bytes_per_second: 5, ..LinkFault::default() };
        let cut =
            LinkFault { passage: Passage::Reset as i32, delay_ms: 10, bytes_per_second: 9, ..LinkFault::default() };
        let both = Condition::HEALTHY.and(&slow).and(&cut);
        assert_eq!((both.passage, both.delay.as_millis(), both.bytes_per_second), (Passage::Reset, 20, 5));
        assert_eq!(Condition::HEALTHY.and(&cut).and(&slow), both);
    }
}

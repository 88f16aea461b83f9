//! The condition of one direction of a link: the combined effect of all faults on that direction.

use std::time::Duration;

use squall_proto::squall::faults::v1::{LinkFault, Passage};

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

/// Returns whether a fault affects the traffic that `from` sends to `to`.
pub fn affects(fault: &LinkFault, from: &str, to: &str) -> bool {
    let is = |expected: &str, end: &str| expected.is_empty() || expected.split(',').any(|listed| listed == end);
    let along = |from, to| is(&fault.from, from) && is(&fault.to, to);
    from != to && (along(from, to) || (!fault.one_way && along(to, from)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_affects_named_ends_in_one_or_both_directions() {
        let mut fault = LinkFault { from: "apiserver-0".to_owned(), ..LinkFault::default() };
        assert!(affects(&fault, "apiserver-0", "kubelet-1") && affects(&fault, "kubelet-1", "apiserver-0"));
        assert!(!affects(&fault, "apiserver-1", "kubelet-1"));
        fault.one_way = true;
        assert!(affects(&fault, "apiserver-0", "kubelet-1") && !affects(&fault, "kubelet-1", "apiserver-0"));
        assert!(!affects(&fault, "apiserver-0", "apiserver-0"));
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

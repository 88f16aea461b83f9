//! Pod IP address ranges and allocation.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use squall_server::flags::Ipv4Net;

/// The address range of one node. The first host address belongs to the node itself, and the others are for its pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PodRange {
    base: u32,
    size: u32,
}

impl PodRange {
    /// Creates a range from a CIDR block, which must contain 8 to 65,536 addresses.
    pub fn from_cidr(cidr: Ipv4Net) -> Result<Self, String> {
        match cidr.prefix_len() {
            16..=29 => Ok(Self { base: cidr.network().to_bits(), size: cidr.hostmask().to_bits().saturating_add(1) }),
            _ => Err(format!("the address range {cidr} is too large or too small; use a prefix of 16 to 29")),
        }
    }

    /// Returns the node's own address.
    #[must_use]
    pub fn node(&self) -> Ipv4Addr {
        Ipv4Addr::from(self.base.saturating_add(1))
    }

    /// Returns the range of the same size that starts `count` ranges after this one.
    #[must_use]
    pub fn offset_by(&self, count: usize) -> Self {
        let offset = u32::try_from(count).unwrap_or(u32::MAX).saturating_mul(self.size);
        Self { base: self.base.saturating_add(offset), ..*self }
    }

    /// Returns the index of the range that contains `address`. This range has index 0, and ranges of the same size
    /// follow it. Returns `None` if the address is below this range.
    #[must_use]
    pub fn index_of(&self, address: Ipv4Addr) -> Option<usize> {
        usize::try_from(u32::from(address).checked_sub(self.base)?.checked_div(self.size)?).ok()
    }

    /// Returns whether `address` is in this range.
    #[must_use]
    pub fn contains(&self, address: &str) -> bool {
        let address = address.parse::<Ipv4Addr>().map(u32::from);
        address.is_ok_and(|address| address.checked_sub(self.base).is_some_and(|offset| offset < self.size))
    }
}

/// Allocates the pod addresses of a node in round-robin order, so that a freed address is reused as late as possible.
#[derive(Debug)]
pub struct AddressPool {
    range: PodRange,
    used: BTreeSet<Ipv4Addr>,
    last_offset: u32,
}

impl AddressPool {
    /// Creates a pool in which all addresses are free.
    #[must_use]
    pub fn new(range: PodRange) -> Self {
        Self { range, used: BTreeSet::new(), last_offset: 1 }
    }

    /// Marks an address as used, for a pod that already has it.
    pub fn reserve(&mut self, address: &str) {
        self.used.extend(address.parse::<Ipv4Addr>().ok());
    }

    /// Allocates an address, or returns `None` if the pool is exhausted.
    pub fn allocate(&mut self) -> Option<String> {
        let pods = 2..self.range.size.saturating_sub(1);
        let count = pods.len();
        for _ in 0..count {
            let next = self.last_offset.saturating_add(1);
            self.last_offset = if pods.contains(&next) { next } else { pods.start };
            let address = Ipv4Addr::from(self.range.base.saturating_add(self.last_offset));
            if self.used.insert(address) {
                return Some(address.to_string());
            }
        }
        None
    }

    /// Frees an address.
    pub fn free(&mut self, address: &str) {
        if let Ok(address) = address.parse::<Ipv4Addr>() {
            self.used.remove(&address);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pool_allocates_round_robin_and_skips_reserved() {
        let range = PodRange::from_cidr("127.64.64.0/29".parse().unwrap()).unwrap();
        assert_eq!(range.node().to_string(), "127.64.64.1");
        assert_eq!(range.offset_by(3).node().to_string(), "127.64.64.25");
        let index = |address: &str| range.index_of(address.parse().unwrap());
        assert_eq!((index("127.64.64.7"), index("127.64.64.25"), index("127.64.63.255")), (Some(0), Some(3), None));
        let mut pool = AddressPool::new(range);
        pool.reserve("127.64.64.3");
        let allocated: Vec<String> = std::iter::from_fn(|| pool.allocate()).collect();
        assert_eq!(allocated, ["127.64.64.2", "127.64.64.4", "127.64.64.5", "127.64.64.6"]);
        pool.free("127.64.64.4");
        assert_eq!(pool.allocate().as_deref(), Some("127.64.64.4"));
        assert!(PodRange::from_cidr("127.64.64.0/8".parse().unwrap()).is_err());
    }
}

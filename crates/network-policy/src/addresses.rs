//! Ranges of IP addresses.

use std::net::{IpAddr, Ipv4Addr};

use ipnet::{IpNet, Ipv4Net, Ipv6Net};

/// An address range with holes, as in `ipBlock`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Block {
    /// The range.
    pub network: IpNet,
    /// The ranges that are left out.
    pub except: Vec<IpNet>,
}

impl Block {
    /// Parses a range and its holes. Returns `None` if any of them is invalid. As in Kubernetes, the bits after a
    /// prefix are ignored.
    #[must_use]
    pub fn parse<'a>(network: &str, except: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        Some(Self {
            network: network.parse().ok()?,
            except: except.into_iter().map(|hole| hole.parse().ok()).collect::<Option<_>>()?,
        })
    }

    /// Returns whether the address is in the range, and in none of the holes.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.network.contains(&address) && !self.except.iter().any(|hole| hole.contains(&address))
    }

    /// Returns whether all addresses of the range are loopback addresses.
    pub(crate) fn is_loopback(&self) -> bool {
        self.network.network().is_loopback() && self.network.broadcast().is_loopback()
    }

    /// Returns an IPv4 address of the block: its first, or the first after a hole.
    pub(crate) fn example(&self) -> Option<IpAddr> {
        let bounds = |range: &IpNet| {
            let IpNet::V4(range) = range else { return None };
            Some((range.network().to_bits(), range.broadcast().to_bits()))
        };
        let after_holes = self.except.iter().filter_map(|hole| bounds(hole)?.1.checked_add(1));
        let candidates = [bounds(&self.network)?.0].into_iter().chain(after_holes);
        candidates.map(|bits| Ipv4Addr::from_bits(bits).into()).find(|address| self.contains(*address))
    }

    /// Returns the block that consists of one address.
    pub(crate) fn host(address: IpAddr) -> Self {
        Self { network: address.into(), except: Vec::new() }
    }

    /// Returns the blocks that together contain every address.
    pub(crate) fn everything() -> Vec<Self> {
        let all = |network| Self { network, except: Vec::new() };
        vec![all(Ipv4Net::default().into()), all(Ipv6Net::default().into())]
    }
}

//! Ranges of IP addresses.

use std::fmt::{self, Display};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// An address range such as `10.0.0.0/8`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cidr {
    address: IpAddr,
    /// The prefix length in bits.
    length: u32,
}

/// An address range with holes, as in `ipBlock`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Block {
    /// The range.
    pub network: Cidr,
    /// The ranges that are left out.
    pub except: Vec<Cidr>,
}

impl Cidr {
    /// Parses `10.0.0.0/8`. As in Kubernetes, the bits after the prefix are ignored.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (address, length) = text.split_once('/')?;
        let host = Self::host(address.parse().ok()?);
        Some(Self { length: length.parse().ok().filter(|length| *length <= host.length)?, ..host })
    }

    /// Returns the range that consists of one address.
    #[must_use]
    pub const fn host(address: IpAddr) -> Self {
        Self { address, length: if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS } }
    }

    /// Returns whether the address is in the range.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        let common_bits = match (self.address, address) {
            (IpAddr::V4(own), IpAddr::V4(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            _ => return false,
        };
        common_bits >= self.length
    }

    /// Returns whether all addresses of the range are loopback addresses.
    pub(crate) fn is_loopback(&self) -> bool {
        self.address.is_loopback() && self.length >= if self.address.is_ipv4() { 8 } else { Ipv6Addr::BITS }
    }
}

impl Display for Cidr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.length)
    }
}

impl Block {
    /// Parses a range and its holes. Returns `None` if any of them is invalid.
    #[must_use]
    pub fn parse<'a>(network: &str, except: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        Some(Self {
            network: Cidr::parse(network)?,
            except: except.into_iter().map(Cidr::parse).collect::<Option<_>>()?,
        })
    }

    /// Returns whether the address is in the range, and in none of the holes.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.network.contains(address) && !self.except.iter().any(|hole| hole.contains(address))
    }

    /// Returns an IPv4 address of the block: its first, or the first after a hole.
    pub(crate) fn example(&self) -> Option<IpAddr> {
        let bounds = |range: &Cidr| {
            let IpAddr::V4(address) = range.address else { return None };
            let hosts = u32::MAX.checked_shr(range.length).unwrap_or(0);
            Some((address.to_bits() & !hosts, address.to_bits() | hosts))
        };
        let after_holes = self.except.iter().filter_map(|hole| bounds(hole)?.1.checked_add(1));
        let candidates = [bounds(&self.network)?.0].into_iter().chain(after_holes);
        candidates.map(|bits| Ipv4Addr::from_bits(bits).into()).find(|address| self.contains(*address))
    }

    /// Returns the block that consists of one address.
    pub(crate) const fn host(address: IpAddr) -> Self {
        Self { network: Cidr::host(address), except: Vec::new() }
    }

    /// Returns the blocks that together contain every address.
    pub(crate) fn everything() -> Vec<Self> {
        let all = |address| Self { network: Cidr { address, length: 0 }, except: Vec::new() };
        vec![all(Ipv4Addr::UNSPECIFIED.into()), all(Ipv6Addr::UNSPECIFIED.into())]
    }
}

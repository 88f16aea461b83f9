//! The Service and pod addresses of a multi-host cluster: a /16 with the same layout as in a local cluster.

use std::fmt::{self, Display};
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use squall_server::flags::Ipv4Net;

/// The third byte of the first node's addresses.
const FIRST_NODE: usize = 64;
/// The maximum number of nodes over the lifetime of a cluster.
pub const MAX_NODES: usize = 256 - FIRST_NODE;

/// A /16 network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Network([u8; 2]);

impl Default for Network {
    fn default() -> Self {
        Self([10, 77])
    }
}

impl Network {
    /// Returns whether the network contains `address`.
    pub fn has(self, address: Ipv4Addr) -> bool {
        address.octets()[..2] == self.0
    }

    fn at(self, third: usize, last: u8) -> Ipv4Addr {
        let [first, second] = self.0;
        Ipv4Addr::new(first, second, u8::try_from(third).unwrap_or(u8::MAX), last)
    }

    /// Returns the addresses of services.
    pub fn services(self) -> String {
        format!("{}/20", self.at(0, 0))
    }

    /// Returns the range of Service addresses, including external ones. Each host proxies connections to them locally.
    pub fn frontends(self) -> String {
        format!("{}/19", self.at(0, 0))
    }

    /// Returns the address of the `kubernetes` service.
    pub fn kubernetes_service(self) -> Ipv4Addr {
        self.at(0, 1)
    }

    /// Returns the addresses of a node and its pods.
    pub fn node(self, number: usize) -> String {
        format!("{}/24", self.at(FIRST_NODE + number, 0))
    }

    /// Returns the address of a node itself.
    pub fn node_address(self, number: usize) -> Ipv4Addr {
        self.at(FIRST_NODE + number, 1)
    }
}

impl Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/16", self.at(0, 0))
    }
}

impl From<Network> for String {
    fn from(network: Network) -> Self {
        network.to_string()
    }
}

impl TryFrom<String> for Network {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let invalid = || format!("the network {text} must be a /16, like 10.77.0.0/16");
        let range: Ipv4Net = text.parse().map_err(|_| invalid())?;
        let [first, second, ..] = range.network().octets();
        if range.prefix_len() != 16 || range.network().is_multicast() || first == 0 {
            return Err(invalid());
        }
        Ok(Self([first, second]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_must_be_a_slash_16() {
        let network = Network::try_from("10.9.0.0/16".to_owned()).unwrap();
        assert_eq!((network.node(3), network.services()), ("10.9.67.0/24".to_owned(), "10.9.0.0/20".to_owned()));
        assert_eq!(Network::try_from(String::from(network)), Ok(network));
        assert!(network.has([10, 9, 200, 1].into()) && !network.has([10, 8, 0, 1].into()));
        for wrong in ["10.0.0.0/8", "10.0.0.0/20", "x", "224.1.0.0/16", "0.0.0.0/16"] {
            assert!(Network::try_from(wrong.to_owned()).is_err(), "{wrong}");
        }
    }
}

//! The addresses that an edge may connect to.
//!
//! Anybody who can write an EndpointSlice chooses its addresses, and the edge runs outside the sandbox of pods. Without
//! this limit, a pod could reach the host through the edge, or make the edge connect to itself.

use std::net::{IpAddr, Ipv4Addr};
use std::ops::RangeInclusive;

/// The addresses of a cluster's nodes and pods. The default contains no address.
#[derive(Debug, Clone, Default)]
pub struct PodNetwork(Vec<RangeInclusive<Ipv4Addr>>);

impl PodNetwork {
    /// Returns the network of the cluster that `address` belongs to. `squall_cluster` defines the layout.
    pub fn of_cluster_with(address: IpAddr) -> Option<Self> {
        /// The second byte of each wide cluster, and the second bytes of its extra node addresses.
        const WIDE: [(u8, RangeInclusive<u8>); 4] =
            [(64, 128..=159), (80, 160..=191), (96, 192..=223), (112, 224..=255)];
        let IpAddr::V4(address) = address else { return None };
        let [127, second @ 64..=255, _, _] = address.octets() else { return None };
        let wide = WIDE.into_iter().find(|(cluster, extra)| *cluster == second || extra.contains(&second));
        let cluster = wide.as_ref().map_or(second, |(cluster, _)| *cluster);
        let mut ranges = vec![Ipv4Addr::new(127, cluster, 64, 0)..=Ipv4Addr::new(127, cluster, 255, 255)];
        if let Some((_, extra)) = wide {
            ranges.push(Ipv4Addr::new(127, *extra.start(), 0, 0)..=Ipv4Addr::new(127, *extra.end(), 255, 255));
        }
        Some(Self(ranges))
    }

    /// Returns a network whose only address is `127.0.0.1`.
    #[cfg(test)]
    pub fn localhost() -> Self {
        Self(vec![Ipv4Addr::LOCALHOST..=Ipv4Addr::LOCALHOST])
    }

    pub fn contains(&self, address: IpAddr) -> bool {
        matches!(address, IpAddr::V4(address) if self.0.iter().any(|range| range.contains(&address)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contains_only_nodes_and_pods_of_own_cluster() {
        for (member, address, expected) in [
            ("127.91.32.1", "127.91.64.2", true),
            ("127.91.32.1", "127.91.32.1", false),
            ("127.91.32.1", "127.91.48.1", false),
            ("127.91.32.1", "127.90.64.2", false),
            ("127.91.32.1", "127.160.0.2", false),
            ("127.91.32.1", "127.0.0.1", false),
            ("127.91.32.1", "10.0.0.5", false),
            ("127.91.32.1", "::ffff:127.0.0.1", false),
            ("127.80.32.1", "127.160.0.2", true),
            ("127.128.0.1", "127.159.63.2", true),
            ("127.128.0.1", "127.160.0.2", false),
            ("127.0.0.1", "127.0.64.2", false),
        ] {
            let network = PodNetwork::of_cluster_with(member.parse().unwrap()).unwrap_or_default();
            assert_eq!(network.contains(address.parse().unwrap()), expected, "{address} from {member}");
        }
    }
}

//! The addresses of Service backends, and their order for a client with affinity.

use std::net::{IpAddr, SocketAddr};

use squall_proto::squall::cri::v1 as cri;

/// Returns the socket address of an endpoint, if it is valid.
pub fn socket_address(endpoint: &cri::Endpoint) -> Option<SocketAddr> {
    Some(SocketAddr::new(endpoint.address.parse().ok()?, u16::try_from(endpoint.port).ok()?))
}

/// Returns the rank of a backend for a client with affinity. The client uses the backend with the highest rank.
pub fn rank(client: IpAddr, backend: SocketAddr) -> u64 {
    // FNV-1a with a final mix, so that neighbouring addresses are far apart.
    let text = format!("{client} {backend}");
    let hash = text
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    (hash ^ (hash >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9).rotate_left(31)
}

//! Parses and builds IPv4 packets that carry TCP or UDP. Performs no I/O.

use std::net::{Ipv4Addr, SocketAddrV4};

use squall_sandbox::netlink::{Transport, field};

const SYN: u8 = 0x02;
const RESET: u8 = 0x04;
const ACK: u8 = 0x10;
/// The length of an IPv4 header without options, and the length of the two port fields.
const IP_HEADER_LEN: usize = 20;
const PORTS_LEN: usize = 4;

/// A TCP or UDP packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet<'a> {
    /// The transport protocol.
    pub transport: Transport,
    /// The source address.
    pub from: SocketAddrV4,
    /// The destination address.
    pub to: SocketAddrV4,
    /// The bytes after the port fields.
    rest: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Parses a packet. Returns `None` for other protocols and for fragments.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let first = *bytes.first()?;
        let is_unfragmented = u16::from_be_bytes(field(bytes, 6)?) & 0x3fff == 0;
        let transport = [Transport::Tcp, Transport::Udp].into_iter().find(|one| bytes.get(9) == Some(&one.number()))?;
        let body =
            bytes.get(usize::from(first & 0xf).checked_mul(4)?..).filter(|_| first >> 4 == 4 && is_unfragmented)?;
        let endpoint = |address, port| {
            Some(SocketAddrV4::new(Ipv4Addr::from(field::<4>(bytes, address)?), u16::from_be_bytes(field(body, port)?)))
        };
        Some(Self { transport, from: endpoint(12, 0)?, to: endpoint(16, 2)?, rest: body.get(PORTS_LEN..)? })
    }

    /// Returns whether the packet is a SYN that opens a connection.
    pub fn is_syn(&self) -> bool {
        self.rest.get(9).is_some_and(|flags| flags & (SYN | ACK) == SYN)
    }

    /// Returns the payload of a UDP datagram.
    pub fn data(&self) -> &'a [u8] {
        self.rest.get(4..).unwrap_or_default()
    }

    /// Returns the packet's bytes with other source and destination addresses.
    pub fn readdressed(&self, from: SocketAddrV4, to: SocketAddrV4) -> Vec<u8> {
        Self { from, to, ..*self }.write()
    }

    /// Returns the RST packet that refuses this SYN.
    pub fn reset(&self) -> Vec<u8> {
        let next = field(self.rest, 0).map_or(0, u32::from_be_bytes).wrapping_add(1);
        let rest = [[0; 4], next.to_be_bytes(), [5 << 4, RESET | ACK, 0, 0], [0; 4]].concat();
        Packet { transport: Transport::Tcp, from: self.to, to: self.from, rest: &rest }.write()
    }

    /// Serializes the packet. Linux fills in the length and checksum of the IP header.
    fn write(&self) -> Vec<u8> {
        let number = self.transport.number();
        let addresses = [self.from.ip().octets(), self.to.ip().octets()].concat();
        let ports = [self.from.port(), self.to.port()].map(u16::to_be_bytes).concat();
        let mut bytes = [&[0x45, 0, 0, 0, 0, 0, 0x40, 0, 64, number, 0, 0], &addresses[..], &ports, self.rest].concat();
        let at = if self.transport == Transport::Tcp { IP_HEADER_LEN + 16 } else { IP_HEADER_LEN + 6 };
        let set = |bytes: &mut [u8], sum: u16| {
            bytes.iter_mut().skip(at).zip(sum.to_be_bytes()).for_each(|(byte, value)| *byte = value);
        };
        set(&mut bytes, 0);
        // For UDP, a checksum of 0 means no checksum.
        if self.transport == Transport::Tcp {
            let length = u16::try_from(self.rest.len().saturating_add(PORTS_LEN)).unwrap_or(u16::MAX);
            let sum = checksum(&[&[0, number], &length.to_be_bytes(), bytes.get(12..).unwrap_or_default()]);
            set(&mut bytes, sum);
        }
        bytes
    }
}

/// Builds a UDP packet.
pub fn datagram(from: SocketAddrV4, to: SocketAddrV4, data: &[u8]) -> Vec<u8> {
    let length = u16::try_from(data.len().saturating_add(8)).unwrap_or(u16::MAX);
    Packet { transport: Transport::Udp, from, to, rest: &[&length.to_be_bytes()[..], &[0; 2], data].concat() }.write()
}

/// Computes the Internet checksum (RFC 1071). Only the last part may have an odd length.
fn checksum(parts: &[&[u8]]) -> u16 {
    let mut sum = 0_u64;
    for part in parts {
        let (pairs, last) = part.as_chunks();
        let last = last.first().map(|byte| [*byte, 0]);
        sum = pairs.iter().chain(&last).fold(sum, |sum, pair| sum.wrapping_add(u16::from_be_bytes(*pair).into()));
    }
    loop {
        match u16::try_from(sum) {
            Ok(sum) => return !sum,
            Err(_) => sum = (sum & 0xffff).wrapping_add(sum >> 16),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses() -> (SocketAddrV4, SocketAddrV4) {
        ("127.64.64.2:40000".parse().unwrap(), "127.64.0.9:80".parse().unwrap())
    }

    #[test]
    fn checksum_matches_rfc_1071() {
        assert_eq!(checksum(&[&[0x00, 0x01, 0xf2, 0x03], &[0xf4, 0xf5, 0xf6, 0xf7]]), !0xddf2);
        assert_eq!(checksum(&[&[0xff, 0xff, 0x01]]), !0x0100);
    }

    #[test]
    fn reset_is_addressed_to_sender_and_acknowledges_syn() {
        let (from, to) = addresses();
        let rest = [0, 0, 1, 255, 0, 0, 0, 0, 0x50, SYN, 0, 0, 0, 0, 0, 0];
        let request = Packet { transport: Transport::Tcp, from, to, rest: &rest };
        let bytes = request.reset();
        let reset = Packet::read(&bytes).unwrap();
        assert_eq!((request.is_syn(), reset.is_syn(), reset.from, reset.to), (true, false, to, from));
        assert_eq!(reset.rest[4..10], [0, 0, 2, 0, 0x50, RESET | ACK]);
        assert_eq!(checksum(&[&[0, 6, 0, 20], &bytes[12..]]), 0);
    }

    #[test]
    fn datagram_round_trips_and_truncation_is_handled() {
        let (from, to) = addresses();
        let bytes = datagram(from, to, b"odd");
        let read = Packet::read(&bytes).unwrap();
        assert_eq!((read.transport, read.from, read.to, read.data()), (Transport::Udp, from, to, &b"odd"[..]));
        for length in 0..bytes.len() {
            let cut = Packet::read(&bytes[..length]).map(|packet| (packet.reset(), packet.readdressed(to, from)));
            assert_eq!(cut.is_some(), length >= IP_HEADER_LEN + PORTS_LEN);
        }
        let mut fragment = bytes;
        fragment[6] |= 0x20;
        assert_eq!(Packet::read(&fragment), None);
    }
}

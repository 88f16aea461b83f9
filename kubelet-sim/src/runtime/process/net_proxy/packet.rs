//! Parses and builds IPv4 packets that carry TCP or UDP. Performs no I/O.
//!
//! The packets that are captured from a sandbox are whole, starting at the IP header. Their checksums are not verified:
//! Linux leaves TCP and UDP checksums to the network device, so the checksums are incomplete at that point. Linux does
//! verify injected packets, so every packet built here has complete checksums.

use std::net::SocketAddrV4;

use etherparse::{IpNumber, Ipv4Slice, PacketBuilder, TcpHeader, TcpSlice, UdpSlice};

const TIME_TO_LIVE: u8 = 64;

/// A packet that a sandbox has sent.
pub enum Packet<'a> {
    Tcp(Segment<'a>),
    Udp(Datagram<'a>),
}

/// A TCP segment.
pub struct Segment<'a> {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    tcp: TcpSlice<'a>,
}

/// A UDP datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Datagram<'a> {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    pub data: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Parses a packet. Returns `None` for other protocols, fragments, and truncated or malformed packets.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let ip = Ipv4Slice::from_slice(bytes).ok().filter(|ip| !ip.is_payload_fragmented())?;
        let from = |port| SocketAddrV4::new(ip.header().source_addr(), port);
        let to = |port| SocketAddrV4::new(ip.header().destination_addr(), port);
        match ip.header().protocol() {
            IpNumber::TCP => {
                let tcp = TcpSlice::from_slice(ip.payload().payload).ok()?;
                Some(Self::Tcp(Segment { from: from(tcp.source_port()), to: to(tcp.destination_port()), tcp }))
            }
            IpNumber::UDP => {
                let udp = UdpSlice::from_slice(ip.payload().payload).ok()?;
                let data = udp.payload();
                Some(Self::Udp(Datagram { from: from(udp.source_port()), to: to(udp.destination_port()), data }))
            }
            _ => None,
        }
    }
}

impl Segment<'_> {
    /// Returns whether the segment is a SYN that opens a connection.
    pub fn is_syn(&self) -> bool {
        self.tcp.syn() && !self.tcp.ack()
    }

    /// Builds a packet with this segment's flags, options and payload, but with other addresses.
    pub fn readdressed(&self, from: SocketAddrV4, to: SocketAddrV4) -> Option<Vec<u8>> {
        tcp_packet(from, to, self.tcp.to_header(), self.tcp.payload())
    }

    /// Builds the RST packet that refuses this SYN.
    pub fn reset(&self) -> Option<Vec<u8>> {
        let acknowledgment_number = self.tcp.sequence_number().wrapping_add(1);
        let header = TcpHeader { rst: true, ack: true, acknowledgment_number, ..TcpHeader::default() };
        tcp_packet(self.to, self.from, header, &[])
    }
}

impl Datagram<'_> {
    /// Builds the packet. Returns `None` if the data does not fit into a single packet.
    pub fn to_packet(self) -> Option<Vec<u8>> {
        let builder = PacketBuilder::ipv4(self.from.ip().octets(), self.to.ip().octets(), TIME_TO_LIVE)
            .udp(self.from.port(), self.to.port());
        let mut bytes = Vec::with_capacity(builder.size(self.data.len()));
        builder.write_to_vec(&mut bytes, self.data).ok()?;
        Some(bytes)
    }
}

/// Builds a TCP packet. Returns `None` if the payload does not fit into a single packet.
fn tcp_packet(from: SocketAddrV4, to: SocketAddrV4, header: TcpHeader, payload: &[u8]) -> Option<Vec<u8>> {
    let header = TcpHeader { source_port: from.port(), destination_port: to.port(), ..header };
    let builder = PacketBuilder::ipv4(from.ip().octets(), to.ip().octets(), TIME_TO_LIVE).tcp_header(header);
    let mut bytes = Vec::with_capacity(builder.size(payload.len()));
    builder.write_to_vec(&mut bytes, payload).ok()?;
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(127, 64, 64, 2), 40_000);
    const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(127, 64, 0, 9), 80);

    /// A SYN from `CLIENT` to `SERVER` with sequence number 511, an MSS option, a payload and invalid checksums.
    fn syn() -> Vec<u8> {
        let ip = [0x45, 0, 0, 47, 0, 0, 0x40, 0, 64, 6, 0, 0, 127, 64, 64, 2, 127, 64, 0, 9];
        let tcp = [0x9c, 0x40, 0, 80, 0, 0, 1, 255, 0, 0, 0, 0, 0x60, 0x02, 0xff, 0xff, 0, 0, 0, 0, 2, 4, 5, 180];
        [&ip[..], &tcp, b"odd"].concat()
    }

    fn read_segment(bytes: &[u8]) -> Segment<'_> {
        let Some(Packet::Tcp(segment)) = Packet::read(bytes) else { panic!("not a TCP packet: {bytes:?}") };
        segment
    }

    fn read_datagram(bytes: &[u8]) -> Datagram<'_> {
        let Some(Packet::Udp(datagram)) = Packet::read(bytes) else { panic!("not a UDP packet: {bytes:?}") };
        datagram
    }

    /// Verifies the TCP or UDP checksum (RFC 1071) of a packet without IP options.
    fn has_valid_checksum(packet: &[u8]) -> bool {
        let word = |pair: &[u8]| usize::from(pair[0]) * 256 + usize::from(pair.get(1).copied().unwrap_or(0));
        let sum = usize::from(packet[9]) + (packet.len() - 20) + packet[12..].chunks(2).map(word).sum::<usize>();
        sum.is_multiple_of(0xffff)
    }

    #[test]
    fn reset_is_addressed_to_sender_and_acknowledges_syn() {
        let syn = syn();
        let request = read_segment(&syn);
        let bytes = request.reset().unwrap();
        let reset = read_segment(&bytes);
        assert_eq!((request.is_syn(), reset.is_syn(), reset.from, reset.to), (true, false, SERVER, CLIENT));
        assert_eq!(bytes[24..34], [0, 0, 0, 0, 0, 0, 2, 0, 0x50, 0x14]);
        assert!(has_valid_checksum(&bytes));
    }

    #[test]
    fn readdressing_keeps_options_and_payload_and_completes_checksum() {
        let syn = syn();
        let bytes = read_segment(&syn).readdressed(SERVER, CLIENT).unwrap();
        let segment = read_segment(&bytes);
        assert_eq!((segment.from, segment.to), (SERVER, CLIENT));
        assert_eq!((&bytes[..10], &bytes[24..36], &bytes[38..]), (&syn[..10], &syn[24..36], &syn[38..]));
        assert_eq!((has_valid_checksum(&syn), has_valid_checksum(&bytes)), (false, true));
    }

    #[test]
    fn datagram_round_trips_up_to_maximum_size() {
        for len in [0, 3, 65_507] {
            let datagram = Datagram { from: CLIENT, to: SERVER, data: &vec![7; len] };
            let bytes = datagram.to_packet().unwrap();
            assert_eq!(read_datagram(&bytes), datagram);
            assert!(has_valid_checksum(&bytes));
        }
        assert_eq!(Datagram { from: CLIENT, to: SERVER, data: &vec![7; 65_508] }.to_packet(), None);
    }

    #[test]
    fn truncated_packets_and_fragments_are_dropped() {
        for mut bytes in [syn(), Datagram { from: CLIENT, to: SERVER, data: b"odd" }.to_packet().unwrap()] {
            assert!((0..bytes.len()).all(|len| Packet::read(&bytes[..len]).is_none()));
            bytes[6] |= 0x20;
            assert!(Packet::read(&bytes).is_none());
        }
    }

    #[test]
    fn arbitrary_and_mutated_bytes_never_panic() {
        let valid = [syn(), Datagram { from: CLIENT, to: SERVER, data: b"odd" }.to_packet().unwrap()];
        let mut rng = fastrand::Rng::with_seed(1);
        let mut segments = 0;
        let mut datagrams = 0;
        for _ in 0..20_000 {
            let mut bytes = valid.get(rng.usize(..3)).cloned().unwrap_or_default();
            bytes.extend((0..rng.usize(1..64)).map(|_| rng.u8(..)));
            for _ in 0..rng.usize(1..5) {
                let index = rng.usize(..bytes.len());
                bytes[index] = rng.u8(..);
            }
            match Packet::read(&bytes) {
                Some(Packet::Tcp(segment)) => {
                    segments += 1;
                    let rebuilt = segment.readdressed(SERVER, CLIENT).unwrap();
                    assert_eq!(read_segment(&rebuilt).tcp.payload(), segment.tcp.payload(), "{bytes:?}");
                    assert!(has_valid_checksum(&rebuilt) && has_valid_checksum(&segment.reset().unwrap()), "{bytes:?}");
                }
                Some(Packet::Udp(datagram)) => {
                    datagrams += 1;
                    assert_eq!(read_datagram(&datagram.to_packet().unwrap()), datagram, "{bytes:?}");
                }
                None => {}
            }
        }
        assert!(segments > 1_000 && datagrams > 1_000, "only {segments} segments and {datagrams} datagrams parsed");
    }
}

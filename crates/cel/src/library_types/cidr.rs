//! CIDR ranges, parsed as Go and Kubernetes parse them.

use std::fmt;
use std::net::IpAddr;

use crate::go::quoted;
use crate::library_types::address;

/// A CIDR range, such as `10.0.0.1/8`. Host bits are preserved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cidr {
    /// The address, as it was written.
    pub address: IpAddr,
    /// The prefix length in bits.
    pub length: u8,
}

impl fmt::Display for Cidr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.length)
    }
}

impl Cidr {
    /// Parses a CIDR range. As in Kubernetes, IPv4-mapped IPv6 addresses are rejected.
    pub fn parse(text: &str) -> Result<Self, String> {
        const FAILED: &str = "network address parse error during conversion from string";
        let found = parse_prefix(text)
            .map_err(|reason| format!("{FAILED}: {FAILED}: netip.ParsePrefix({}): {reason}", quoted(text)))?;
        match found.address {
            IpAddr::V6(address) if address.to_ipv4_mapped().is_some() => {
                Err(format!("{FAILED}: IPv4-mapped IPv6 address {} is not allowed", quoted(text)))
            }
            _ => Ok(found),
        }
    }

    /// Returns the range with its host bits cleared.
    pub fn masked(self) -> Self {
        self.truncate(self.length)
    }

    /// Returns whether the range contains an address.
    pub fn contains(self, address: IpAddr) -> bool {
        self.covers(Self { address, length: width(address) })
    }

    /// Returns whether this range contains another range.
    pub fn covers(self, part: Self) -> bool {
        self.address.is_ipv4() == part.address.is_ipv4()
            && self.length <= part.length
            && self.truncate(self.length) == part.truncate(self.length)
    }

    /// Returns the range with only the first `length` bits of the address kept.
    fn truncate(self, length: u8) -> Self {
        let cleared = u32::from(width(self.address).saturating_sub(length));
        let address = match self.address {
            IpAddr::V4(ip) => IpAddr::V4((ip.to_bits() & u32::MAX.checked_shl(cleared).unwrap_or(0)).into()),
            IpAddr::V6(ip) => IpAddr::V6((ip.to_bits() & u128::MAX.checked_shl(cleared).unwrap_or(0)).into()),
        };
        Self { address, length }
    }
}

fn parse_prefix(text: &str) -> Result<Cidr, String> {
    let (address, bits) = text.rsplit_once('/').ok_or("no '/'")?;
    let (address, has_zone) = address::parse(address)?;
    if has_zone {
        return Err("IPv6 zones cannot be present in a prefix".to_owned());
    }
    let is_plain = bits.bytes().all(|digit| digit.is_ascii_digit()) && (bits.len() == 1 || !bits.starts_with('0'));
    let length = bits.parse::<u64>().ok().filter(|_| is_plain);
    let length = length.ok_or_else(|| format!("bad bits after slash: {}", quoted(bits)))?;
    match u8::try_from(length) {
        Ok(length) if length <= width(address) => Ok(Cidr { address, length }),
        _ => Err("prefix length out of range".to_owned()),
    }
}

const fn width(address: IpAddr) -> u8 {
    if address.is_ipv4() { 32 } else { 128 }
}

#[cfg(test)]
mod tests {
    use crate::library_types::cidr::*;

    #[test]
    fn parsing_matches_go() {
        for (text, reason) in [
            ("10.0.0.0", "no '/'"),
            ("10.0.0/8", r#"ParseAddr("10.0.0"): IPv4 address too short"#),
            ("fe80::1%a/64", "IPv6 zones cannot be present in a prefix"),
            ("10.0.0.0/08", r#"bad bits after slash: "08""#),
            ("10.0.0.0/", r#"bad bits after slash: """#),
            ("10.0.0.0/+8", r#"bad bits after slash: "+8""#),
            ("10.0.0.0/33", "prefix length out of range"),
            ("::/129", "prefix length out of range"),
        ] {
            assert_eq!(parse_prefix(text).unwrap_err(), reason, "{text}");
        }
        for text in ["10.0.0.0/0", "10.0.0.1/8", "::1/128"] {
            assert_eq!(parse_prefix(text).unwrap().to_string(), text);
        }
        assert!(Cidr::parse("::ffff:1.2.3.4/128").unwrap_err().ends_with("is not allowed"));
    }

    #[test]
    fn cidr_contains_itself_and_subnets() {
        for (whole, part, expected) in [
            ("10.0.0.0/8", "10.1.0.0/16", true),
            ("10.9.0.0/8", "10.0.0.0/8", true),
            ("10.0.0.0/8", "10.0.0.0/7", false),
            ("10.0.0.0/8", "11.0.0.0/16", false),
            ("0.0.0.0/0", "1.2.3.4/32", true),
            ("::/0", "1.2.3.4/32", false),
            ("2001:db8::/32", "2001:db8:1::/48", true),
            ("2001:db8::/33", "2001:db8:8000::/48", false),
        ] {
            let whole = Cidr::parse(whole).unwrap();
            let part = Cidr::parse(part).unwrap();
            assert_eq!(whole.covers(part), expected, "{whole} {part}");
            assert!(!expected || whole.contains(part.address), "{whole} {part}");
        }
        assert_eq!(Cidr::parse("10.1.2.3/9").unwrap().masked().to_string(), "10.0.0.0/9");
    }
}

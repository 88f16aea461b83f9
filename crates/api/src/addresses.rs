//! Validates IP addresses and CIDR ranges, with the same messages as Kubernetes.

use std::net::IpAddr;

use serde::Serialize;

use crate::field::{Errors, Path};

/// Validates an IP address.
pub fn validate(text: &str, path: &Path, errors: &mut Errors) -> Option<IpAddr> {
    match text.parse::<IpAddr>() {
        Err(_) if has_leading_zeros(text) => errors.invalid(path, &text, "must not have leading 0s"),
        Err(_) => errors.invalid(path, &text, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"),
        Ok(IpAddr::V6(address)) if address.to_ipv4_mapped().is_some() => {
            errors.invalid(path, &text, "must not be an IPv4-mapped IPv6 address");
        }
        Ok(address) => return Some(address),
    }
    None
}

/// Returns whether `text` would be a valid IPv4 address without its leading zeros.
fn has_leading_zeros(text: &str) -> bool {
    let parts: Vec<Option<u32>> = text.split('.').map(|part| part.parse().ok()).collect();
    parts.len() == 4 && parts.iter().all(|part| part.is_some_and(|part| part < 256))
}

/// Validates an endpoint address. Unlike Kubernetes, this allows loopback addresses, because Squall's pods use them.
pub fn validate_endpoint(text: &str, path: &Path, errors: &mut Errors) {
    let Ok(address) = text.parse::<IpAddr>() else {
        errors.invalid(path, &text, "must be a valid IP address");
        return;
    };
    let (is_link_local, is_link_local_multicast) = match address {
        IpAddr::V4(address) => (address.is_link_local(), address.octets().starts_with(&[224, 0, 0])),
        IpAddr::V6(address) => (address.is_unicast_link_local(), address.segments()[0] & 0xff0f == 0xff02),
    };
    if address.is_unspecified() {
        errors.invalid(path, &text, &format!("may not be unspecified ({text})"));
    }
    if is_link_local {
        errors.invalid(path, &text, "may not be in the link-local range (169.254.0.0/16, fe80::/10)");
    }
    if is_link_local_multicast {
        errors.invalid(path, &text, "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)");
    }
}

/// A CIDR range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Range {
    first: IpAddr,
    /// The prefix length in bits.
    length: u32,
}

impl Range {
    /// Parses `10.0.0.0/8`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (first, length) = text.split_once('/')?;
        let first: IpAddr = first.parse().ok()?;
        let length = length.parse().ok().filter(|length| *length <= if first.is_ipv4() { 32 } else { 128 })?;
        Some(Self { first, length })
    }

    /// Returns whether `other` is a strictly smaller range within this one.
    #[must_use]
    pub fn strictly_contains(&self, other: &Self) -> bool {
        let common_bits = match (self.first, other.first) {
            (IpAddr::V4(one), IpAddr::V4(other)) => (one.to_bits() ^ other.to_bits()).leading_zeros(),
            (IpAddr::V6(one), IpAddr::V6(other)) => (one.to_bits() ^ other.to_bits()).leading_zeros(),
            _ => return false,
        };
        common_bits >= self.length && self.length < other.length
    }
}

/// Validates a CIDR range such as `10.0.0.0/8`. Returns whether it is IPv6, or `None` if it cannot be parsed.
pub fn validate_range(text: &str, path: &Path, errors: &mut Errors) -> Option<bool> {
    let Some(Range { first: address, length }) = Range::parse(text) else {
        errors.invalid(path, &text, "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)");
        return None;
    };
    let has_host_bits = match address {
        IpAddr::V4(address) => address.to_bits() & u32::MAX.checked_shr(length).unwrap_or(0) != 0,
        IpAddr::V6(address) => address.to_bits() & u128::MAX.checked_shr(length).unwrap_or(0) != 0,
    };
    if has_host_bits {
        errors.invalid(path, &text, "must not have bits set beyond the prefix length");
    }
    Some(address.is_ipv6())
}

/// Validates that a list has at most one address or range of each IP family. `is_ipv6` has the family of each entry,
/// or `None` for an entry that cannot be parsed. `noun` names an entry in the message.
pub(crate) fn validate_dual_stack(
    is_ipv6: &[Option<bool>],
    list: &impl Serialize,
    noun: &str,
    path: &Path,
    errors: &mut Errors,
) {
    if is_ipv6.len() < 2 {
        return;
    }
    if is_ipv6.contains(&None) {
        errors.internal(path, &format!("failed to check for dual stack: invalid {noun}"));
    }
    if !matches!(is_ipv6, [Some(first), Some(second)] if first != second) {
        errors.invalid(path, list, &format!("may specify no more than one {noun} for each IP family"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strictly_contains_requires_smaller_range() {
        let contains =
            |whole: &str, part: &str| Range::parse(whole).unwrap().strictly_contains(&Range::parse(part).unwrap());
        assert!(contains("10.0.0.0/8", "10.1.0.0/16") && contains("0.0.0.0/0", "1.2.3.4/32"));
        assert!(!contains("10.0.0.0/8", "10.0.0.0/8") && !contains("10.0.0.0/8", "11.0.0.0/16"));
        assert!(!contains("::/0", "10.0.0.0/8"));
    }

    #[test]
    fn range_with_host_bits_is_invalid() {
        let problems = |text: &str| {
            let mut errors = Errors::default();
            validate_range(text, &Path::new("a"), &mut errors);
            errors.iter().count()
        };
        for good in ["0.0.0.0/0", "10.0.0.0/8", "10.1.2.3/32", "::/0", "fe80::/10", "::1/128"] {
            assert_eq!(problems(good), 0, "{good}");
        }
        for bad in ["10.0.0.1/8", "10.0.0.0", "10.0.0.0/33", "::1/64", "/8", "1.2.3.4/"] {
            assert_eq!(problems(bad), 1, "{bad}");
        }
    }
}

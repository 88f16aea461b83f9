//! Parses IP addresses like Go's `net/netip`, with the same error messages.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::go::quoted;

/// A parse error and the offending part of the input, which can be empty.
type ParseError<'a> = (&'static str, &'a str);

/// The number of 16-bit groups in an IPv6 address.
const GROUPS: usize = 8;

/// Parses an IP address. As in Kubernetes, zones and IPv4-mapped IPv6 addresses are rejected.
pub fn ip(text: &str) -> Result<IpAddr, String> {
    let name = quoted(text);
    let (address, has_zone) = parse(text)
        .map_err(|reason| format!("IP Address {name} parse error during conversion from string: {reason}"))?;
    match address {
        _ if has_zone => Err(format!("IP address {name} with zone value is not allowed")),
        IpAddr::V6(address) if address.to_ipv4_mapped().is_some() => {
            Err(format!("IPv4-mapped IPv6 address {name} is not allowed"))
        }
        address => Ok(address),
    }
}

/// Parses an IP address. Also returns whether it has a zone such as `%eth0`.
pub fn parse(text: &str) -> Result<(IpAddr, bool), String> {
    let found = match text.chars().find(|c| matches!(c, '.' | ':' | '%')) {
        Some('.') => octets(text).map(|octets| (Ipv4Addr::from(octets).into(), false)),
        Some(':') => with_zone(text),
        Some(_) => Err(("missing IPv6 address", "")),
        None => Err(("unable to parse IP", "")),
    };
    found.map_err(|(reason, at)| {
        let at = if at.is_empty() { String::new() } else { format!(" (at {})", quoted(at)) };
        format!("ParseAddr({}): {reason}{at}", quoted(text))
    })
}

fn octets(text: &str) -> Result<[u8; 4], ParseError<'_>> {
    let mut before = Vec::with_capacity(3);
    let mut octet: Option<u8> = None;
    for (at, c) in text.char_indices() {
        let rest = text.get(at..).unwrap_or_default();
        match (c.to_digit(10), octet) {
            (Some(_), Some(0)) => return Err(("IPv4 field has octet with leading zero", "")),
            (Some(digit), _) => {
                let value = octet.unwrap_or(0).checked_mul(10).zip(u8::try_from(digit).ok());
                octet = value.and_then(|(tens, digit)| tens.checked_add(digit));
                if octet.is_none() {
                    return Err(("IPv4 field has value >255", ""));
                }
            }
            (None, _) if c != '.' => return Err(("unexpected character", rest)),
            (None, Some(octet)) if rest != "." => before.push(octet),
            (None, _) => return Err(("IPv4 field must have at least one digit", rest)),
        }
        if c == '.' {
            if before.len() > 3 {
                return Err(("IPv4 address too long", ""));
            }
            octet = None;
        }
    }
    match before.as_slice() {
        [one, two, three] => Ok([*one, *two, *three, octet.unwrap_or(0)]),
        _ => Err(("IPv4 address too short", "")),
    }
}

fn with_zone(text: &str) -> Result<(IpAddr, bool), ParseError<'_>> {
    let (address, zone) = text.split_once('%').map_or((text, None), |(address, zone)| (address, Some(zone)));
    if zone == Some("") {
        return Err(("zone must be a non-empty string", ""));
    }
    Ok((groups(address)?.into(), zone.is_some()))
}

fn groups(text: &str) -> Result<Ipv6Addr, ParseError<'_>> {
    let mut groups: Vec<u16> = Vec::with_capacity(GROUPS);
    // The position of `::`, which expands to the missing zero groups.
    let mut gap = text.starts_with("::").then_some(0);
    let mut rest = text.strip_prefix("::").unwrap_or(text);
    while groups.len() < GROUPS && !(rest.is_empty() && gap == Some(groups.len())) {
        let (group, after) = group(rest)?;
        if after.starts_with('.') {
            let [one, two, three, four] = embedded(rest, groups.len(), gap.is_some())?;
            groups.extend([u16::from_be_bytes([one, two]), u16::from_be_bytes([three, four])]);
            rest = "";
            break;
        }
        groups.push(group);
        rest = after;
        if rest.is_empty() {
            break;
        }
        rest = after_colon(rest)?;
        if let Some(after) = rest.strip_prefix(':') {
            if gap.replace(groups.len()).is_some() {
                return Err(("multiple :: in address", rest));
            }
            rest = after;
        }
    }
    if !rest.is_empty() {
        return Err(("trailing garbage after address", rest));
    }
    expand_gap(groups, gap)
}

/// Parses the leading hexadecimal digits. Returns their value and the remaining text.
fn group(text: &str) -> Result<(u16, &str), ParseError<'_>> {
    let after = text.trim_start_matches(|c: char| c.is_ascii_hexdigit());
    let digits = text.strip_suffix(after).unwrap_or_default();
    match u16::from_str_radix(digits, 16) {
        _ if digits.is_empty() => Err(("each colon-separated field must have at least one digit", text)),
        Ok(group) if digits.len() <= 4 => Ok((group, after)),
        _ => Err(("each group must have 4 or less digits", text)),
    }
}

/// Parses an IPv4 address that is embedded at the end of an IPv6 address.
fn embedded(text: &str, groups: usize, has_gap: bool) -> Result<[u8; 4], ParseError<'_>> {
    match groups {
        6 => octets(text),
        _ if !has_gap => Err(("embedded IPv4 address must replace the final 2 fields of the address", text)),
        7.. => Err(("too many hex fields to fit an embedded IPv4 at the end of the address", text)),
        _ => octets(text),
    }
}

fn after_colon(text: &str) -> Result<&str, ParseError<'_>> {
    match text.strip_prefix(':') {
        Some("") => Err(("colon must be followed by more characters", text)),
        Some(after) => Ok(after),
        None => Err(("unexpected character, want colon", text)),
    }
}

fn expand_gap(mut groups: Vec<u16>, gap: Option<usize>) -> Result<Ipv6Addr, ParseError<'static>> {
    match (GROUPS.saturating_sub(groups.len()), gap) {
        (0, None) => {}
        (0, Some(_)) => return Err(("the :: must expand to at least one field of zeros", "")),
        (_, None) => return Err(("address string too short", "")),
        (missing, Some(gap)) => {
            groups.splice(gap..gap, std::iter::repeat_n(0, missing));
        }
    }
    <[u16; GROUPS]>::try_from(groups).map(Ipv6Addr::from).map_err(|_| ("address string too short", ""))
}

#[cfg(test)]
mod tests {
    use crate::library_types::address::*;

    #[test]
    fn parsing_matches_standard_library() {
        for text in [
            "1.2.3.4",
            "255.255.255.255",
            "256.1.1.1",
            "01.2.3.4",
            "1.2.3",
            "1.2.3.4.5",
            "1..3.4",
            "1.2.3.",
            "::",
            "::1",
            "1::",
            "1:2:3:4:5:6:7:8",
            "1:2:3:4:5:6:7::",
            "::2:3:4:5:6:7:8",
            "1::2:3:4:5:6:7:8",
            "1:2:3:4:5:6:7:8:9",
            "1:2:3",
            "1::2::3",
            "::1.2.3.4",
            "1:2:3:4:5:6:1.2.3.4",
            "1:2:3:4:5:6:7:1.2.3.4",
            "1:2:3:4:5:1.2.3.4",
            "::12345",
            ":1",
            "1:",
            ":",
            "",
            "x",
            "fe80::1:ffff:0:0",
            "::ffff:1.2.3.4",
            "1:2:3:4:5:6:7:8::",
            "::1:2:3:4:5:6:7:8",
            "g::",
            "1.2.3.a",
            "1:2:3:4::5:1.2.3.4",
        ] {
            assert_eq!(parse(text).ok().map(|(address, _)| address), text.parse().ok(), "{text}");
        }
    }

    #[test]
    fn parse_error_points_to_invalid_part() {
        for (text, reason) in [
            ("abc", r#"ParseAddr("abc"): unable to parse IP"#),
            ("%eth0", r#"ParseAddr("%eth0"): missing IPv6 address"#),
            ("1.2.3.256", r#"ParseAddr("1.2.3.256"): IPv4 field has value >255"#),
            ("1.2.3.04", r#"ParseAddr("1.2.3.04"): IPv4 field has octet with leading zero"#),
            ("1..3.4", r#"ParseAddr("1..3.4"): IPv4 field must have at least one digit (at ".3.4")"#),
            ("1.2.3.4.5", r#"ParseAddr("1.2.3.4.5"): IPv4 address too long"#),
            ("1.2.3.x", r#"ParseAddr("1.2.3.x"): unexpected character (at "x")"#),
            (":::1", r#"ParseAddr(":::1"): each colon-separated field must have at least one digit (at ":1")"#),
            ("::1%", r#"ParseAddr("::1%"): zone must be a non-empty string"#),
            ("1::2::3", r#"ParseAddr("1::2::3"): multiple :: in address (at ":3")"#),
            ("1:2", r#"ParseAddr("1:2"): address string too short"#),
            ("1:2:3:4:5:6:7:8:9", r#"ParseAddr("1:2:3:4:5:6:7:8:9"): trailing garbage after address (at "9")"#),
        ] {
            assert_eq!(parse(text).unwrap_err(), reason);
        }
        assert_eq!(parse("fe80::1%eth0"), Ok(("fe80::1".parse().unwrap(), true)));
    }
}

//! The `ip` and `cidr` functions.

use std::net::IpAddr;

use crate::NO_OVERLOAD;
use crate::library::Outcome;
use crate::library_types::{Cidr, LibraryValue, ip};
use crate::value::Value;

/// Calls a function that parses an IP address or CIDR, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let [Value::String(text)] = args else { return None };
    Some(match function {
        "isIP" => Ok(Value::Bool(ip(text).is_ok())),
        "isCIDR" => Ok(Value::Bool(Cidr::parse(text).is_ok())),
        "ip" => ip(text).map(|ip| Value::Library(LibraryValue::Ip(ip))),
        "ip.isCanonical" => ip(text).map(|ip| Value::Bool(ip.to_string() == **text)),
        "cidr" => Cidr::parse(text).map(|range| Value::Library(LibraryValue::Cidr(range))),
        _ => return None,
    })
}

/// Calls a method of an IP address.
pub fn call_ip_method(ip: IpAddr, function: &str) -> Option<Outcome> {
    let (is_link_local, is_link_local_multicast, is_broadcast) = match ip {
        IpAddr::V4(ip) => (ip.is_link_local(), ip.octets().starts_with(&[224, 0, 0]), ip.is_broadcast()),
        IpAddr::V6(ip) => (ip.is_unicast_link_local(), ip.segments()[0] & 0xff0f == 0xff02, false),
    };
    let is_special = ip.is_unspecified() || ip.is_loopback() || ip.is_multicast() || is_link_local || is_broadcast;
    Some(Ok(match function {
        "string" => Value::from(ip.to_string().as_str()),
        "family" => Value::Int(if ip.is_ipv4() { 4 } else { 6 }),
        "isUnspecified" => Value::Bool(ip.is_unspecified()),
        "isLoopback" => Value::Bool(ip.is_loopback()),
        "isLinkLocalMulticast" => Value::Bool(is_link_local_multicast),
        "isLinkLocalUnicast" => Value::Bool(is_link_local),
        "isGlobalUnicast" => Value::Bool(!is_special),
        _ => return None,
    }))
}

/// Calls a method of a CIDR.
pub fn call_cidr_method(range: Cidr, function: &str, args: &[Value]) -> Option<Outcome> {
    Some(match (function, args) {
        ("string", []) => Ok(Value::from(range.to_string().as_str())),
        ("ip", []) => Ok(Value::Library(LibraryValue::Ip(range.address))),
        ("prefixLength", []) => Ok(Value::Int(range.length.into())),
        ("masked", []) => Ok(Value::Library(LibraryValue::Cidr(range.masked()))),
        ("containsIP", [Value::Library(LibraryValue::Ip(ip))]) => Ok(Value::Bool(range.contains(*ip))),
        // As in Kubernetes, an invalid address is reported as a missing overload instead of a parse error.
        ("containsIP", [Value::String(text)]) => match ip(text) {
            Ok(ip) => Ok(Value::Bool(range.contains(ip))),
            Err(_) => Err(NO_OVERLOAD.to_owned()),
        },
        ("containsCIDR", [Value::Library(LibraryValue::Cidr(part))]) => Ok(Value::Bool(range.covers(*part))),
        ("containsCIDR", [Value::String(text)]) => Cidr::parse(text).map(|part| Value::Bool(range.covers(part))),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::library;
    use crate::library::network::*;
    use crate::types::Type;

    fn call(function: &str, args: &[Value]) -> Outcome {
        library::call(function, &Type::Dyn, args)
    }

    fn call_on_ip(function: &str, text: &str) -> Value {
        let ip = call("ip", &[Value::from(text)]).unwrap();
        call(function, &[ip]).unwrap()
    }

    #[test]
    fn address_classification_matches_kubernetes() {
        // Columns: unspecified, loopback, link-local multicast, link-local unicast, global unicast.
        for (text, groups) in [
            ("0.0.0.0", "u...."),
            ("127.8.0.1", ".l..."),
            ("224.0.0.9", "..m.."),
            ("224.0.1.9", "....."),
            ("169.254.1.1", "...k."),
            ("255.255.255.255", "....."),
            ("10.0.0.1", "....g"),
            ("::", "u...."),
            ("::1", ".l..."),
            ("ff02::1", "..m.."),
            ("ff12::1", "..m.."),
            ("ff01::1", "....."),
            ("fe80::1", "...k."),
            ("febf::1", "...k."),
            ("fd00::1", "....g"),
        ] {
            let functions =
                ["isUnspecified", "isLoopback", "isLinkLocalMulticast", "isLinkLocalUnicast", "isGlobalUnicast"];
            for (function, expected) in functions.into_iter().zip(groups.chars()) {
                assert_eq!(call_on_ip(function, text), Value::Bool(expected != '.'), "{text} {function}");
            }
        }
        assert_eq!((call_on_ip("family", "1.2.3.4"), call_on_ip("family", "::1")), (Value::Int(4), Value::Int(6)));
        assert_eq!(call_on_ip("string", "2001:DB8::0:1"), Value::from("2001:db8::1"));
    }

    #[test]
    fn invalid_addresses_are_rejected_with_reason() {
        for (text, expected) in [
            (
                "1.2.3",
                r#"IP Address "1.2.3" parse error during conversion from string: ParseAddr("1.2.3"): IPv4 address too short"#,
            ),
            ("fe80::1%eth0", r#"IP address "fe80::1%eth0" with zone value is not allowed"#),
            ("::ffff:1.2.3.4", r#"IPv4-mapped IPv6 address "::ffff:1.2.3.4" is not allowed"#),
        ] {
            assert_eq!(call("ip", &[Value::from(text)]), Err(expected.to_owned()));
            assert_eq!(call("isIP", &[Value::from(text)]), Ok(Value::Bool(false)));
            assert_eq!(call("ip.isCanonical", &[Value::from(text)]), Err(expected.to_owned()));
        }
        for (text, is_canonical) in [("::1", true), ("2001:DB8::1", false), ("::0:1", false), ("1.2.3.4", true)] {
            assert_eq!(call("ip.isCanonical", &[Value::from(text)]), Ok(Value::Bool(is_canonical)), "{text}");
        }
    }
}

//! Reads IP addresses and CIDR ranges as leniently as older versions of Kubernetes do.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde_json::Value;

/// The minor version in which `StrictIPCIDRValidation` is on by default (kubernetes/kubernetes pull request 137053).
pub const STRICT_SINCE: u32 = 36;

/// Returns a copy of an object in which the addresses have their strict form. Returns `None` if the version is strict, or if
/// nothing changes.
pub fn as_accepted(object: &Value, kubernetes_minor: Option<u32>) -> Option<Value> {
    let mut copy = kubernetes_minor.filter(|minor| *minor < STRICT_SINCE).map(|_| object.clone())?;
    let mut pending = vec![&mut copy];
    while let Some(value) = pending.pop() {
        match value {
            Value::Object(fields) => pending.extend(fields.values_mut()),
            Value::Array(items) => pending.extend(items),
            Value::String(text) => strict_form(text).into_iter().for_each(|strict| *text = strict),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
    (copy != *object).then_some(copy)
}

/// Removes leading zeros, the IPv4-mapped form, and the bits beyond a prefix.
fn strict_form(text: &str) -> Option<String> {
    let (address, length) = text.split_once('/').map_or((text, None), |(address, length)| (address, Some(length)));
    let octets: Option<Vec<u8>> = address.splitn(4, '.').map(|part| part.parse().ok()).collect();
    let address =
        octets.and_then(|it| <[u8; 4]>::try_from(it).ok()).map(IpAddr::from).or_else(|| address.parse().ok())?;
    let Some(length) = length else { return Some(address.to_canonical().to_string()) };
    let length: u32 = length.parse().ok()?;
    let first: IpAddr = match address {
        IpAddr::V4(it) => Ipv4Addr::from_bits(it.to_bits() & !u32::MAX.checked_shr(length).unwrap_or(0)).into(),
        IpAddr::V6(it) => Ipv6Addr::from_bits(it.to_bits() & !u128::MAX.checked_shr(length).unwrap_or(0)).into(),
    };
    Some(format!("{first}/{length}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_older_versions_accept_lenient_forms() {
        let lenient = json!(["192.0.2.7/24", "010.0.0.1", "::ffff:10.0.0.1", "2001:db8::1/64", "1.2.3", "a/b"]);
        let strict = json!(["192.0.2.0/24", "10.0.0.1", "10.0.0.1", "2001:db8::/64", "1.2.3", "a/b"]);
        assert_eq!(as_accepted(&strict, Some(35)), None);
        assert_eq!([Some(35), Some(36), None].map(|it| as_accepted(&lenient, it)), [Some(strict), None, None]);
    }
}

//! Removes the headers that a proxy must not forward. Pure functions.

use http::header::{
    AUTHORIZATION, CONNECTION, COOKIE, HOST, PROXY_AUTHORIZATION, SEC_WEBSOCKET_PROTOCOL, TE, TRAILER,
    TRANSFER_ENCODING, UPGRADE,
};
use http::{HeaderMap, HeaderName, HeaderValue};

/// Headers that are not forwarded to a pod.
static STRIPPED_HEADERS: [HeaderName; 9] =
    [HOST, CONNECTION, TRANSFER_ENCODING, TE, TRAILER, UPGRADE, AUTHORIZATION, PROXY_AUTHORIZATION, COOKIE];
/// The prefixes of the headers that claim an identity.
const IDENTITY_PREFIXES: [&str; 2] = ["impersonate-", "x-remote-"];
/// The prefix of the WebSocket protocol in which a browser sends its token.
const TOKEN_PROTOCOL: &str = "base64url.bearer.authorization.k8s.io.";

/// Removes the caller's credentials, every header that claims an identity, and the hop-by-hop headers except a request
/// to upgrade the connection.
pub fn strip_private_headers(headers: &mut HeaderMap) {
    let named: Vec<HeaderName> = list(headers, CONNECTION).filter_map(|name| name.parse().ok()).collect();
    let upgrade = headers.get(UPGRADE).filter(|protocol| named.contains(&UPGRADE) && is_stream(protocol)).cloned();
    let identities: Vec<HeaderName> = headers.keys().filter(|name| claims_identity(name)).cloned().collect();
    let protocols = list(headers, SEC_WEBSOCKET_PROTOCOL).filter(|name| !name.starts_with(TOKEN_PROTOCOL));
    let protocols = HeaderValue::try_from(protocols.collect::<Vec<_>>().join(", ")).ok();
    for name in STRIPPED_HEADERS.iter().chain(&named).chain(&identities) {
        headers.remove(name);
    }
    match protocols.filter(|protocols| !protocols.is_empty()) {
        Some(protocols) => headers.insert(SEC_WEBSOCKET_PROTOCOL, protocols),
        None => headers.remove(SEC_WEBSOCKET_PROTOCOL),
    };
    if let Some(protocol) = upgrade {
        headers.insert(CONNECTION, HeaderValue::from_static("Upgrade"));
        headers.insert(UPGRADE, protocol);
    }
}

fn list(headers: &HeaderMap, name: HeaderName) -> impl Iterator<Item = &str> {
    let values = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(str::trim)
}

/// Some servers treat an underscore in a header name like a hyphen.
fn claims_identity(name: &HeaderName) -> bool {
    let name = name.as_str().replace('_', "-");
    IDENTITY_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether an upgrade is allowed. After an upgrade to HTTP/2, the client could send requests with any headers.
fn is_stream(protocol: &HeaderValue) -> bool {
    ["websocket", "SPDY/3.1"].iter().any(|known| protocol.as_bytes().eq_ignore_ascii_case(known.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_identities_and_hop_by_hop_headers_are_stripped() {
        for (sent, expected) in [
            ("authorization=x;cookie=x;host=x;x-app=x", "x-app=x"),
            ("impersonate-user=x;impersonate-extra-a=x", ""),
            ("X-Remote-User=x;x-remote-group=a;x-remote-group=b;x-remote-extra-a=x;x_remote_uid=x", ""),
            ("connection=close, X-Hop;x-hop=x", ""),
            ("connection=upgrade, x-remote-user;upgrade=WebSocket", "connection=Upgrade;upgrade=WebSocket"),
            ("connection=upgrade;upgrade=h2c", ""),
            ("upgrade=websocket", ""),
            ("sec-websocket-protocol=a, base64url.bearer.authorization.k8s.io.eA", "sec-websocket-protocol=a"),
        ] {
            let parse = |text: &str| -> HeaderMap {
                let pairs = text.split(';').filter_map(|pair| pair.split_once('='));
                pairs.map(|(name, value)| (name.parse::<HeaderName>().unwrap(), value.parse().unwrap())).collect()
            };
            let mut headers = parse(sent);
            strip_private_headers(&mut headers);
            assert_eq!(headers, parse(expected), "{sent}");
        }
    }
}

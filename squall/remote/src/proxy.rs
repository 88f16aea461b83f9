//! Chooses the proxy for a server by the rules of Go (`golang.org/x/net/http/httpproxy`), which kubectl follows.

use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use url::Url;

/// Returns the proxy for `server`. `configured` is the kubeconfig's `proxy-url`, to which `NO_PROXY` does not apply.
pub fn find(server: &Url, configured: Option<&str>) -> anyhow::Result<Option<Url>> {
    let proxy = configured.map(str::to_owned).or_else(|| from_environment(server, |name| std::env::var(name).ok()));
    let Some(proxy) = proxy else { return Ok(None) };
    // The errors do not repeat the URL, because it may contain a password.
    let proxy = Url::parse(&proxy).context("invalid proxy URL")?;
    ensure!(
        ["http", "https", "socks5", "socks5h"].contains(&proxy.scheme()) && proxy.has_host(),
        "invalid proxy URL: it must start with http://, https:// or socks5://"
    );
    Ok(Some(proxy))
}

/// Returns the URL of a proxy without its credentials, and with its port.
pub fn address(proxy: &Url) -> String {
    const SOCKS_PORT: u16 = 1080;
    let port = proxy.port_or_known_default().unwrap_or(SOCKS_PORT);
    format!("{}://{}:{port}", proxy.scheme(), proxy.host_str().unwrap_or_default())
}

fn from_environment(server: &Url, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let either_case = |name: &str| {
        [name.to_uppercase(), name.to_owned()].iter().filter_map(|name| variable(name)).find(|value| !value.is_empty())
    };
    let proxy = either_case(&format!("{}_proxy", server.scheme()))?;
    let host = server.host_str()?.trim_matches(['[', ']']);
    let port = server.port_or_known_default()?;
    let is_loopback = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
    let exceptions = either_case("no_proxy").unwrap_or_default().to_lowercase();
    if is_loopback || exceptions.split(',').any(|pattern| matches(pattern.trim(), host, port)) {
        return None;
    }
    Some(if proxy.contains("://") { proxy } else { format!("http://{proxy}") })
}

/// Returns whether an entry of `NO_PROXY` matches a server.
fn matches(pattern: &str, host: &str, port: u16) -> bool {
    if pattern == "*" {
        return true;
    }
    let address = host.parse::<IpAddr>().ok();
    if let Ok(network) = pattern.parse::<IpNet>() {
        return address.is_some_and(|address| network.contains(&address));
    }
    let name = match pattern.rsplit_once(':').filter(|_| pattern.parse::<IpAddr>().is_err()) {
        Some((name, only_port)) if only_port.parse() == Ok(port) => name.trim_matches(['[', ']']),
        Some(_) => return false,
        None => pattern,
    };
    if address.is_some() {
        return name.parse().ok() == address;
    }
    let domain = name.strip_prefix("*.").or_else(|| name.strip_prefix('.')).unwrap_or(name);
    !domain.is_empty() && (host == name || host.ends_with(&format!(".{domain}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_follows_the_rules_of_go() {
        for (server, no_proxy, is_proxied) in [
            ("https://api.example.com", "", true),
            ("http://api.example.com", "", false),
            ("https://localhost:6443", "", false),
            ("https://[::1]:6443", "", false),
            ("https://api.example.com", "*", false),
            ("https://api.example.com", "a, EXAMPLE.com ,", false),
            ("https://api.example.com", "ample.com", true),
            ("https://api.example.com", "*.example.com", false),
            ("https://example.com", ".example.com", true),
            ("https://example.com", "example.com:443", false),
            ("https://example.com:6443", "example.com:443", true),
            ("https://10.1.2.3", "<local>,10.0.0.0/99,10.0.0.0/8", false),
            ("https://10.1.2.3", "2.3,10.2.0.0/16", true),
            ("https://[fd00::1]", "fd00:0::1", false),
            ("https://[fd00::1]:6443", "[fd00::1]:6443", false),
        ] {
            let variable = |name: &str| match name {
                "https_proxy" => Some("proxy:3128".to_owned()),
                "NO_PROXY" => Some(no_proxy.to_owned()),
                _ => None,
            };
            let found = from_environment(&server.parse().unwrap(), variable);
            assert_eq!(found.as_deref(), is_proxied.then_some("http://proxy:3128"), "{server} with {no_proxy}");
        }
    }
}

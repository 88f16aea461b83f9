//! The URL of a request that the user asks about. No request is ever sent to it.

use std::fmt::{self, Display};

use crate::text::printable;

/// The parts of an HTTP or HTTPS URL that routes match.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Url {
    pub(crate) is_tls: bool,
    /// The port in the URL, or else the default of its scheme.
    pub(crate) port: u16,
    /// In lower case, and without a port.
    pub(crate) host: String,
    /// The path, with the query if there is one.
    pub(crate) target: String,
}

impl Url {
    /// Returns `None` unless `text` is an HTTP or HTTPS URL with a host.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = text.split('#').next()?.split_once("://")?;
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let address = authority.rsplit('@').next()?;
        let (host, port) = address.rsplit_once(':').filter(|_| !address.ends_with(']')).unwrap_or((address, ""));
        let is_tls = scheme.eq_ignore_ascii_case("https");
        ((is_tls || scheme.eq_ignore_ascii_case("http")) && !host.is_empty()).then(|| Self {
            is_tls,
            port: port.parse().unwrap_or(if is_tls { 443 } else { 80 }),
            host: host.trim_end_matches('.').to_ascii_lowercase(),
            target: format!("/{}", target.strip_prefix('/').unwrap_or(target)),
        })
    }
}

impl Display for Url {
    /// Leaves out the query, which may hold a credential.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", printable(&self.host), printable(self.target.split('?').next().unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_is_reduced_to_its_host_and_path() {
        for (text, expected) in [
            ("https://shop.example/cart", Some("shop.example/cart")),
            ("HTTP://me:word@Shop.Example.:8080?token=a#top", Some("shop.example/")),
            ("http://[::1]", Some("[::1]/")),
            ("https:///cart", None),
            ("ftp://shop.example", None),
            ("deployment/web", None),
        ] {
            assert_eq!(Url::parse(text).map(|url| url.to_string()).as_deref(), expected, "{text}");
        }
    }
}

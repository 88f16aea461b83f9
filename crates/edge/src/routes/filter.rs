//! The changes that a rule makes to requests and responses.

use hyper::HeaderMap;
use hyper::header::{HeaderName, HeaderValue};

use super::pattern::Pattern;

#[derive(Debug, Clone)]
pub enum Filter {
    RequestHeaders(Vec<HeaderEdit>),
    ResponseHeaders(Vec<HeaderEdit>),
    Rewrite {
        host: Option<String>,
        path: Option<PathEdit>,
    },
    /// The edge responds with a redirect instead of forwarding the request.
    Redirect(Redirect),
    /// The edge responds with this text instead of forwarding the request.
    Respond {
        status: u16,
        body: String,
    },
}

#[derive(Debug, Clone)]
pub enum HeaderEdit {
    Set(HeaderName, HeaderValue),
    Add(HeaderName, HeaderValue),
    Remove(HeaderName),
}

#[derive(Debug, Clone)]
pub enum PathEdit {
    /// Replaces the whole path.
    Full(String),
    /// Replaces the prefix that the rule matched.
    Prefix(String),
    /// Replaces the whole path with a template that refers to the groups of the rule's regular expression.
    Template(String),
}

/// A redirect. The parts that are `None` are taken from the request.
#[derive(Debug, Clone)]
pub struct Redirect {
    pub status: u16,
    pub scheme: Option<String>,
    pub host: Option<String>,
    pub port: Option<u16>,
    pub path: Option<PathEdit>,
}

impl HeaderEdit {
    pub fn apply(&self, headers: &mut HeaderMap) {
        // An edit that does not fit into the map is skipped.
        match self {
            Self::Set(name, value) => drop(headers.try_insert(name, value.clone())),
            Self::Add(name, value) => drop(headers.try_append(name, value.clone())),
            Self::Remove(name) => drop(headers.remove(name)),
        }
    }
}

impl PathEdit {
    /// Returns the new path for a `path` that `pattern` matched.
    pub fn apply(&self, pattern: &Pattern, path: &str) -> String {
        let edited = match self {
            Self::Full(full) => full.clone(),
            Self::Prefix(prefix) => {
                format!("{}{}", prefix.trim_end_matches('/'), path.strip_prefix(pattern.source()).unwrap_or_default())
            }
            Self::Template(template) => pattern.expand(path, template),
        };
        if edited.starts_with('/') { edited } else { format!("/{edited}") }
    }
}

impl Redirect {
    /// Returns the URL to redirect to, without the query. `authority` is the request's host with its port, if any.
    pub fn location(&self, pattern: &Pattern, authority: &str, path: &str) -> String {
        let (own_host, own_port) = authority.split_once(':').unwrap_or((authority, ""));
        let scheme = self.scheme.as_deref().unwrap_or("http");
        let port = self.port.or_else(|| own_port.parse().ok().filter(|_| self.scheme.is_none()));
        let port = port.filter(|port| !matches!((scheme, port), ("http", 80) | ("https", 443)));
        let port = port.map(|port| format!(":{port}")).unwrap_or_default();
        let path = self.path.as_ref().map_or_else(|| path.to_owned(), |edit| edit.apply(pattern, path));
        format!("{scheme}://{}{port}{path}", self.host.as_deref().unwrap_or(own_host))
    }
}

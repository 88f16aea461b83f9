//! One rule of a route: which requests it matches, and where they go.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use hyper::HeaderMap;
use hyper::header::HeaderName;
use squall_api::core::v1::{Service, ServicePort};

use super::filter::Filter;
use super::pattern::Pattern;
use crate::profile::ProfileName;

/// The kind of object that a rule comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RouteKind {
    Ingress,
    Http,
    Grpc,
}

/// One combination of a host and a match, with its backends.
#[derive(Debug, Clone)]
pub struct Rule {
    pub kind: RouteKind,
    /// A host name, a wildcard such as `*.example.com`, or empty for every host.
    pub host: String,
    /// A path that matches, with a query if the rule needs one. `None` if no matching request could be derived.
    pub sample_path: Option<String>,
    /// The headers that a request needs to match.
    pub sample_headers: BTreeMap<String, String>,
    /// The method that a request needs to match.
    pub sample_method: Option<String>,
    /// The route's own limit on a request.
    pub timeout: Option<Duration>,
    /// The JSON pointer of the field that sets the timeout. It is also present if that field disables the timeout.
    pub timeout_pointer: Option<String>,
    /// The Services that share the requests. A rule that only redirects has none.
    pub backends: Vec<Backend>,
    /// Set if the rule only takes a share of the requests of another Ingress.
    pub canary: Option<Canary>,
    /// Whether this is the default backend of an Ingress, which applies only if no other rule matches.
    pub is_default: bool,
    pub(crate) path: Pattern,
    pub(crate) headers: Vec<(String, Pattern)>,
    pub(crate) query: Vec<(String, Pattern)>,
    pub(crate) filters: Vec<Filter>,
    /// How often a request is tried, if the route says so.
    pub(crate) tries: Option<u32>,
    /// The response statuses that cause another try.
    pub(crate) retry_statuses: Vec<u16>,
}

/// A reference to a port of a Service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backend {
    pub namespace: String,
    pub service: String,
    pub port: BackendPort,
    /// The share of the requests, relative to the rule's other backends.
    pub weight: u32,
    /// The JSON pointer of the reference in its route.
    pub pointer: String,
}

/// How a [`Backend`] names its port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackendPort {
    Number(u16),
    Name(String),
    Unset,
}

/// The share of a canary Ingress of ingress-nginx: `weight` of every `total` requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Canary {
    pub weight: u32,
    pub total: u32,
}

/// The parts of a request that rules look at.
pub struct Request<'a> {
    /// In lower case, and without a port.
    pub host: &'a str,
    pub method: &'a str,
    pub path: &'a str,
    pub query: &'a str,
    pub headers: &'a HeaderMap,
}

/// How specific a rule is. Of the rules that match, the greatest wins. The fields are in the order that Gateway API
/// prescribes, which agrees with that of Ingress.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Precedence {
    is_explicit: bool,
    has_exact_host: bool,
    host_length: usize,
    has_exact_path: bool,
    path_length: usize,
    has_method: bool,
    headers: usize,
    query_parameters: usize,
}

impl BackendPort {
    /// Returns the TCP port of a Service that this reference means. ingress-nginx also accepts the port's `targetPort`.
    #[must_use]
    pub fn find<'a>(&self, service: &'a Service, profile: ProfileName) -> Option<&'a ServicePort> {
        let is_meant = |number: Option<i32>, name: Option<&str>| match self {
            Self::Number(wanted) => number == Some(i32::from(*wanted)),
            Self::Name(wanted) => name == Some(wanted),
            Self::Unset => true,
        };
        let ports = || service.spec.ports.iter().filter(|port| ["", "TCP"].contains(&port.protocol.as_str()));
        let by_target = || ports().find(|port| is_meant(port.target_port.as_int(), port.target_port.as_str()));
        ports()
            .find(|port| is_meant(Some(port.port), Some(&port.name)))
            .or_else(|| by_target().filter(|_| profile == ProfileName::IngressNginx))
    }
}

impl Rule {
    pub(super) fn new(kind: RouteKind, host: &str, path: Pattern, backends: Vec<Backend>) -> Self {
        Self {
            kind,
            host: host.to_ascii_lowercase(),
            sample_path: None,
            sample_headers: BTreeMap::new(),
            sample_method: None,
            timeout: None,
            timeout_pointer: None,
            backends,
            canary: None,
            is_default: false,
            path,
            headers: Vec::new(),
            query: Vec::new(),
            filters: Vec::new(),
            tries: None,
            retry_statuses: Vec::new(),
        }
    }

    /// Derives the sample request from the patterns.
    pub(super) fn with_samples(self) -> Self {
        let samples = |patterns: &[(String, Pattern)]| -> Option<BTreeMap<String, String>> {
            patterns.iter().map(|(name, pattern)| Some((name.clone(), pattern.sample()?))).collect()
        };
        let path = self.path.sample().filter(|path| path.starts_with('/'));
        let (Some(mut path), Some(sample_headers), Some(query)) = (path, samples(&self.headers), samples(&self.query))
        else {
            return self;
        };
        for (index, (name, value)) in query.iter().enumerate() {
            path.extend([if index == 0 { "?" } else { "&" }, name, "=", value]);
        }
        Self { sample_path: Some(path), sample_headers, ..self }
    }

    /// Returns a host name that matches.
    #[must_use]
    pub fn sample_host(&self) -> String {
        match self.host.strip_prefix('*') {
            Some(domain) => format!("any{domain}"),
            None if self.host.is_empty() => "any.example".to_owned(),
            None => self.host.clone(),
        }
    }

    /// Returns the index of the rule in `table` that gets the sample request of this rule. Of equally specific rules,
    /// the first one wins.
    pub fn route_sample<'a>(&self, table: impl Iterator<Item = &'a Self>) -> Option<usize> {
        let target = self.sample_path.as_deref()?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut headers = HeaderMap::new();
        for (name, value) in &self.sample_headers {
            headers.insert(name.parse::<HeaderName>().ok()?, value.parse().ok()?);
        }
        let (host, method) = (self.sample_host(), self.sample_method.as_deref().unwrap_or("GET"));
        let request = Request { host: &host, method, path, query, headers: &headers };
        let matching = table.enumerate().filter(|(_, rule)| rule.matches_host(&host) && rule.matches_rest(&request));
        matching.min_by_key(|(_, rule)| Reverse(rule.precedence())).map(|(index, _)| index)
    }

    /// Returns the rule's regular expression if its syntax is not supported. Such a rule matches no request.
    #[must_use]
    pub fn unsupported_path(&self) -> Option<&str> {
        matches!(self.path, Pattern::Regex { compiled: None, .. }).then(|| self.path.source())
    }

    /// Returns whether two rules have the same host and path, and equally many other conditions.
    #[must_use]
    pub fn ties_with(&self, other: &Self) -> bool {
        self.host == other.host && self.path.source() == other.path.source() && self.precedence() == other.precedence()
    }

    /// Returns whether a request matches in everything but its host.
    pub(crate) fn matches_rest(&self, request: &Request<'_>) -> bool {
        let has_header = |(name, pattern): &(String, Pattern)| {
            let mut values = request.headers.get_all(name.as_str()).into_iter();
            values.any(|value| value.to_str().is_ok_and(|value| pattern.matches(value)))
        };
        let has_parameter = |(name, pattern): &(String, Pattern)| {
            let mut pairs = request.query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
            pairs.find(|(key, _)| key == name).is_some_and(|(_, value)| pattern.matches(value))
        };
        self.path.matches(request.path)
            && self.sample_method.as_ref().is_none_or(|method| method == request.method)
            && self.headers.iter().all(has_header)
            && self.query.iter().all(has_parameter)
    }

    /// A wildcard stands for one DNS label in an Ingress, and for one or more in Gateway API.
    pub(crate) fn matches_host(&self, host: &str) -> bool {
        match self.host.strip_prefix('*') {
            Some(domain) => host
                .strip_suffix(domain)
                .is_some_and(|labels| !labels.is_empty() && (self.kind != RouteKind::Ingress || !labels.contains('.'))),
            None => self.host.is_empty() || self.host == host,
        }
    }

    pub(crate) fn precedence(&self) -> Precedence {
        Precedence {
            is_explicit: !self.is_default,
            has_exact_host: !self.host.is_empty() && !self.host.starts_with('*'),
            host_length: self.host.len(),
            has_exact_path: matches!(self.path, Pattern::Exact(_)),
            path_length: self.path.source().len(),
            has_method: self.sample_method.is_some(),
            headers: self.headers.len(),
            query_parameters: self.query.len(),
        }
    }
}

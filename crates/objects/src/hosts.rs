//! Decides which host names mean a Service, and which Services something else may provide.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The length from which the last label of a name is more likely a namespace than a top-level domain.
const MIN_NAMESPACE_LEN: usize = 4;
/// The longer top-level domains that are in common use.
const LONG_DOMAINS: [&str; 14] = [
    "cloud",
    "corp",
    "example",
    "home",
    "info",
    "internal",
    "local",
    "localhost",
    "online",
    "site",
    "space",
    "store",
    "tech",
    "test",
];

/// The names in all versions of an application.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Hosts {
    /// The Services, as `NAME.NAMESPACE`.
    pub services: BTreeSet<String>,
    pub namespaces: BTreeSet<String>,
    /// The namespaces whose Namespace object belongs to the application.
    pub own_namespaces: BTreeSet<String>,
    /// The Services of other targets, as `NAME.NAMESPACE`.
    pub neighbors: BTreeSet<String>,
}

/// The name of a Service, or of one of its pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServiceName<'a> {
    pub pod: Option<&'a str>,
    pub name: &'a str,
    pub namespace: &'a str,
}

impl Hosts {
    /// Interprets a host as a pod in `namespace` does. Returns `None` for one outside the cluster.
    pub fn parse<'a>(&self, host: &'a str, namespace: &'a str) -> Option<ServiceName<'a>> {
        let labels: Vec<&str> = host.splitn(5, '.').collect();

        let may_be_namespace = |label: &str| label.len() >= MIN_NAMESPACE_LEN && !LONG_DOMAINS.contains(&label);
        let (pod, name, namespace) = match labels[..] {
            _ if is_local(host) || !host.starts_with(|c: char| c.is_ascii_alphabetic()) => return None,
            [name] => (None, name, namespace),
            [name, other, "svc", ..] | [name, other, "cluster", "local"] => (None, name, other),
            [pod, name, other, "svc", ..] => (Some(pod), name, other),
            [name, other] if self.services.contains(host) => (None, name, other),
            [pod, name]
                if self.has_name(name)
                    && !self.namespaces.contains(name)
                    && pod.ends_with(|c: char| c.is_ascii_digit()) =>
            {
                (Some(pod), name, namespace)
            }
            [name, other] if self.namespaces.contains(other) || (self.has_name(name) && may_be_namespace(other)) => {
                (None, name, other)
            }
            [pod, name, other] if self.services.contains(&format!("{name}.{other}")) => (Some(pod), name, other),
            _ => return None,
        };
        Some(ServiceName { pod, name, namespace })
    }

    /// Returns the Service of the application that a host means.
    pub fn find(&self, host: &str, namespace: &str) -> Option<String> {
        Some(self.parse(host, namespace)?.key()).filter(|key| self.services.contains(key))
    }

    /// Returns whether Kubernetes or another target provides a Service.
    pub fn is_provided(&self, service: ServiceName<'_>) -> bool {
        service.name == "kubernetes" || service.namespace == "kube-system" || self.neighbors.contains(&service.key())
    }

    /// Returns the Service of the application that was probably meant.
    pub fn similar(&self, service: ServiceName<'_>) -> Option<&str> {
        let is_similar = |key: &&String| {
            key.split_once('.').is_some_and(|(name, namespace)| match namespace == service.namespace {
                true => is_misspelling(name, service.name) || name.starts_with(&format!("{}-", service.name)),
                false => name == service.name,
            })
        };
        self.services.iter().find(is_similar).map(String::as_str)
    }

    fn has_name(&self, name: &str) -> bool {
        let prefix = format!("{name}.");
        self.services.range(prefix.clone()..).next().is_some_and(|key| key.starts_with(&prefix))
    }
}

impl ServiceName<'_> {
    /// Returns `NAME.NAMESPACE`.
    pub fn key(self) -> String {
        format!("{}.{}", self.name, self.namespace)
    }

    /// Returns the fully qualified name in the test cluster.
    pub fn qualified(self) -> String {
        format!("{}{}.svc.cluster.local", self.pod.map(|pod| format!("{pod}.")).unwrap_or_default(), self.key())
    }
}

/// Returns whether a host in the cluster has a domain that no cluster has.
pub fn has_wrong_domain(host: &str) -> bool {
    match host.split_once(".svc.") {
        Some((_, domain)) => is_misspelling(domain, "cluster.local"),
        None => host.ends_with(".cluster.local"),
    }
}

/// Returns whether a host is the pod itself.
pub fn is_local(host: &str) -> bool {
    ["localhost", "127.0.0.1", "0.0.0.0"].contains(&host)
}

/// Returns whether two names differ by one slip of the hand. Another number is taken to be deliberate.
pub fn is_misspelling(one: &str, other: &str) -> bool {
    let letters = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "");
    one.len().abs_diff(other.len()) <= 1 && strsim::osa_distance(one, other) == 1 && letters(one) != letters(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_mean_services_as_in_a_pod() {
        let hosts =
            Hosts { services: ["db.shop".into()].into(), namespaces: ["shop".into()].into(), ..Hosts::default() };
        for (host, expected) in [
            ("db", "db.shop"),
            ("other", "other.shop"),
            ("db.shop", "db.shop"),
            ("db.staging", "db.staging"),
            ("db.any.svc.corp.example", "db.any"),
            ("db-0.db", "db-0.db.shop"),
            ("db-0.db.shop", "db-0.db.shop"),
            ("db-0.db.shop.svc.cluster.local", "db-0.db.shop"),
            ("db.com", ""),
            ("db.internal", ""),
            ("data.db", ""),
            ("www.example.shop", ""),
            ("10.0.0.1", ""),
            ("localhost", ""),
            ("", ""),
        ] {
            let found = hosts.parse(host, "shop").map(ServiceName::qualified).unwrap_or_default();
            assert_eq!(found.trim_end_matches(".svc.cluster.local"), expected, "{host}");
        }
    }
}

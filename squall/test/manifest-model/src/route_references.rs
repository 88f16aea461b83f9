//! Resolves the backends of Ingresses, HTTPRoutes and GRPCRoutes to Services, and finds the broken backends.
//!
//! The *target* is the set of manifests under test. A backend whose Service is not in the target is *dangling*. That
//! Service may be defined elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use squall_edge::routes::{Backend, BackendPort, RouteKind, Rule};
use squall_edge::{Refusal, Settings};
use squall_manifest_files::target::Document;
use squall_workload::content::details::Details;
use squall_workload::content::routes::ReferenceGrant;
use squall_workload::selection::name_stem;
use squall_workload::service_ports::{self, is_named};

use super::links::{Links, Service};
use super::manifests::Manifests;

/// The maximum number of unknown Service names to examine.
const MAX_UNKNOWN_NAMES: usize = 100;
/// The minimum length of a word in which a one-letter difference counts as a typo. Shorter words often differ by one
/// letter on purpose, as `api` and `app` do.
const MIN_TYPO_WORD_LEN: usize = 4;

/// How traffic from outside reaches the Services.
#[derive(Debug, Default)]
pub struct Routes {
    /// The backends of Ingresses, HTTPRoutes and GRPCRoutes, by the index of their Service.
    references: BTreeMap<usize, Vec<Reference>>,
    /// The dangling backends, one for each Service name.
    pub dangling: Vec<DanglingBackend>,
    /// The Services that may get requests from the apiserver or through vendor-specific routes. Each entry is a
    /// namespace and a name.
    pub mentioned: BTreeSet<[String; 2]>,
}

/// A route backend that refers to a Service of the target. The backend may have a mistake, such as a misspelled name.
#[derive(Debug, Clone)]
pub struct Reference {
    /// The index of the document with the route.
    pub document: usize,
    /// The rule that has the backend.
    pub rule: Rc<Rule>,
    /// The backend as it is written.
    pub backend: Backend,
    /// The index of the Service.
    pub service: usize,
    /// The index of the Service port that the backend names or evidently means.
    pub port_index: Option<usize>,
    /// What is wrong with the backend.
    pub fault: Option<FaultKind>,
}

/// A route backend that names a Service outside the target.
#[derive(Debug, Clone)]
pub struct DanglingBackend {
    /// The index of the document with the route.
    pub document: usize,
    /// The backend as it is written.
    pub backend: Backend,
    /// The index of the Service that the author may have meant. No route refers to that Service, and its name differs
    /// from the written name only by a prefix or a suffix.
    pub similar: Option<usize>,
}

/// A mistake in a route.
#[derive(Debug, Clone, PartialEq)]
pub struct RouteFault {
    /// The index of the document with the route.
    pub document: usize,
    /// The JSON pointer of the backend or of the timeout.
    pub pointer: String,
    /// The index of the Service.
    pub service: usize,
    /// The index of the Service port that the route evidently means.
    pub port_index: Option<usize>,
    /// The host name and the path of each kind of request that meets the mistake.
    pub requests: Vec<String>,
    /// The kind of mistake.
    pub kind: FaultKind,
    /// Whether requests fail for certain. If not, the outcome depends on the controller or on objects outside the
    /// target.
    pub is_certain: bool,
    /// Whether the route's controller is unknown, and the route would work if the controller is ingress-nginx.
    pub may_be_nginx: bool,
}

/// The kinds of [`RouteFault`].
#[derive(Debug, Clone, PartialEq)]
pub enum FaultKind {
    /// The Service does not have the port.
    Port {
        /// The number or the name in the route; `None` if the route has neither.
        written: Option<String>,
        /// Whether `written` is the `targetPort` of a Service port.
        is_target_port: bool,
    },
    /// No Service has the name in the route, but a Service has a very similar name.
    Name {
        /// The name in the route.
        written: String,
        /// Whether the names are one letter apart. Otherwise they differ by a suffix such as `-svc`.
        is_typo: bool,
    },
    /// The Service is in another namespace, and no ReferenceGrant of the target allows the reference.
    Grant {
        /// Whether the target defines the Service's namespace, or any grant in that namespace. If so, the missing grant
        /// is unlikely to be defined elsewhere.
        has_all_grants: bool,
    },
    /// The controller of the Ingress does not serve the backend.
    Refused(Refusal),
    /// The ingress controller or gateway times out before the app responds.
    Timeout {
        /// The timeout of the controller or gateway.
        timeout: Duration,
        /// How long a request takes, according to the user.
        needed: Duration,
    },
}

impl Reference {
    /// Returns the host name and the path of a sample request for the rule. The host name is empty if the rule matches
    /// any host.
    #[must_use]
    pub fn request(&self) -> (String, String) {
        let path = self.rule.sample_path.as_deref().filter(|path| path.starts_with('/'));
        (self.rule.host.replace('*', "www"), path.unwrap_or("/").to_owned())
    }

    /// Returns the timeout and the retries of a Gateway API rule. For an Ingress, returns the defaults. An Ingress has
    /// these settings only in controller-specific annotations.
    #[must_use]
    pub fn own_settings(&self, manifests: &Manifests) -> Settings {
        if self.rule.kind == RouteKind::Ingress {
            return Settings::default();
        }
        let rule = self.backend.pointer.split("/backendRefs").next().unwrap_or_default();
        let retries = manifests.content(self.document).route().and_then(|route| route.retries.get(rule));
        Settings {
            request_timeout: self.rule.timeout_pointer.as_ref().map(|_| self.rule.timeout.unwrap_or_default()),
            tries: retries.map(|retries| retries.saturating_add(1)),
            ..Settings::default()
        }
    }
}

impl Routes {
    /// Returns the backends that refer to a Service, or were evidently meant to, in document order.
    pub fn backends(&self, service: usize) -> std::slice::Iter<'_, Reference> {
        self.references.get(&service).map_or(&[][..], Vec::as_slice).iter()
    }
}

/// Resolves the backends of all routes.
#[must_use]
pub fn routes(manifests: &Manifests, links: &Links) -> Routes {
    let services: BTreeMap<[&str; 2], usize> = (links.services.iter().enumerate())
        .map(|(index, service)| ([&*service.object.namespace, &service.object.name], index))
        .collect();
    let rules = rules(manifests);
    let backends =
        rules.iter().flat_map(|(document, rule)| rule.backends.iter().map(move |one| (*document, rule, one)));
    let routed: BTreeSet<usize> = backends.clone().filter_map(|(.., one)| services.get(&key(one)).copied()).collect();
    // Unlike `services`, `defined` includes invalid Services and Services without a selector.
    let mut defined: BTreeSet<[&str; 2]> =
        (manifests.target.documents.iter().filter(|document| document.kind() == "Service"))
            .map(|document| [document.namespace_or(&manifests.target.namespace), document.name()])
            .collect();
    let unknown: BTreeSet<[&str; 2]> =
        backends.clone().map(|(.., one)| key(one)).filter(|key| !defined.contains(key)).collect();
    let similar: BTreeMap<[&str; 2], usize> = (unknown.into_iter().take(MAX_UNKNOWN_NAMES))
        .filter_map(|key| Some((key, similar_service(links, key, &routed)?)))
        .collect();
    let grants = Grants::new(manifests);
    let resolve = |(document, rule, backend): (usize, &Rc<Rule>, &Backend)| {
        let named = services.get(&key(backend));
        let index = *named.or_else(|| similar.get(&key(backend)))?;
        let service = &links.services[index];
        let port_index = service.spec.ports.iter().position(|port| is_named(port, &backend.port));
        let (port_index, fault) = match (named, port_index) {
            (None, None) => return None,
            (None, Some(_)) => {
                let is_typo = is_typo(&backend.service, &service.object.name);
                (port_index, Some(FaultKind::Name { written: backend.service.clone(), is_typo }))
            }
            (Some(_), None) if service.spec.ports.is_empty() => return None,
            (Some(_), None) => (intended_port(links, service, &backend.port), Some(port_fault(service, &backend.port))),
            (Some(_), Some(_)) => (port_index, grants.fault(manifests.document(document), backend)),
        };
        // A backend with weight 0 gets no requests, so its mistakes do no harm.
        let reference =
            Reference { document, rule: Rc::clone(rule), backend: backend.clone(), service: index, port_index, fault };
        (backend.weight > 0 || reference.fault.is_none()).then_some(reference)
    };
    let mut routes = Routes::default();
    for (document, rule, backend) in backends.clone() {
        let Some(reference) = resolve((document, rule, backend)) else { continue };
        defined.insert(key(backend));
        routes.references.entry(reference.service).or_default().push(reference);
    }
    for (document, _, backend) in backends {
        // With the AWS Load Balancer Controller, this port name marks a backend as an action instead of a Service.
        let is_action = matches!(&backend.port, BackendPort::Name(name) if name == "use-annotation");
        if backend.weight > 0 && !is_action && routes.dangling.len() < MAX_UNKNOWN_NAMES && defined.insert(key(backend))
        {
            let similar = service_with_affix(links, backend, &routes);
            routes.dangling.push(DanglingBackend { document, backend: backend.clone(), similar });
        }
    }
    routes.mentioned.extend(manifests.apiserver_callees().map(|callee| callee.map(str::to_owned)));
    routes.mentioned.extend(manifests.accepted().flat_map(|index| manifests.content(index).mentioned_services.clone()));
    routes
}

/// Finds the Service for [`DanglingBackend::similar`].
fn service_with_affix(links: &Links, backend: &Backend, routes: &Routes) -> Option<usize> {
    let extends =
        |long: &str, short: &str| long.ends_with(&format!("-{short}")) || long.starts_with(&format!("{short}-"));
    links.services.iter().enumerate().position(|(index, service)| {
        let (name, written) = (&service.object.name, &backend.service);
        service.object.namespace == backend.namespace
            && !routes.references.contains_key(&index)
            && (extends(name, written) || extends(written, name))
    })
}

fn key(backend: &Backend) -> [&str; 2] {
    [&backend.namespace, &backend.service]
}

/// Returns the rules of all routes, each with the index of its document.
fn rules(manifests: &Manifests) -> Vec<(usize, Rc<Rule>)> {
    let routes = manifests.accepted().filter_map(|index| Some((index, manifests.content(index).route()?)));
    routes.flat_map(|(index, route)| route.rules.iter().map(move |rule| (index, Rc::new(rule.clone())))).collect()
}

fn port_fault(service: &Service, named: &BackendPort) -> FaultKind {
    let written = match named {
        BackendPort::Number(number) => Some(number.to_string()),
        BackendPort::Name(name) => Some(name.clone()),
        BackendPort::Unset => None,
    };
    let is_target_port = service.spec.ports.iter().any(|port| Some(port.target_port.to_string()) == written);
    FaultKind::Port { written, is_target_port }
}

fn intended_port(links: &Links, service: &Service, named: &BackendPort) -> Option<usize> {
    service_ports::intended(links.workloads[*service.workloads.first()?].pod(), &service.spec, named)
}

/// Guesses which Service the unknown `name` means. The Service must be the only one with a very similar name, and no
/// route may already refer to it.
fn similar_service(links: &Links, [namespace, name]: [&str; 2], routed: &BTreeSet<usize>) -> Option<usize> {
    let mut candidates = links.services.iter().enumerate().filter(|(_, service)| {
        let own = &service.object.name;
        service.object.namespace == namespace && (name_stem(own) == name_stem(name) || is_typo(name, own))
    });
    let (index, _) = candidates.next().filter(|_| candidates.next().is_none())?;
    (!routed.contains(&index)).then_some(index)
}

/// Whether two names are one letter apart. Names such as `web-1` and `web-2`, or `web-a` and `web-b`, are not typos.
fn is_typo(written: &str, name: &str) -> bool {
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
    let differing = written.split('-').zip(name.split('-')).find(|(one, other)| one != other);
    written.len().abs_diff(name.len()) <= 1
        && differing.is_some_and(|(one, other)| one.len().max(other.len()) >= MIN_TYPO_WORD_LEN)
        && digits(written) == digits(name)
        && strsim::damerau_levenshtein(written, name) == 1
}

/// The ReferenceGrants by namespace. A namespace has an entry if the target defines the namespace or a grant in it.
struct Grants<'a>(BTreeMap<&'a str, Vec<&'a ReferenceGrant>>);

impl<'a> Grants<'a> {
    fn new(manifests: &'a Manifests) -> Self {
        let mut grants: BTreeMap<&str, Vec<&ReferenceGrant>> =
            manifests.objects_of("Namespace").map(|namespace| (&*namespace.name, Vec::new())).collect();
        for index in &manifests.custom {
            if let Details::Grant(grant) = &manifests.content(*index).details {
                grants
                    .entry(manifests.document(*index).namespace_or(&manifests.target.namespace))
                    .or_default()
                    .push(grant);
            }
        }
        Self(grants)
    }

    fn fault(&self, route: &Document, backend: &Backend) -> Option<FaultKind> {
        // If the route names no namespace, assume that it is deployed in the backend's namespace.
        let namespace = route.namespace_or(&backend.namespace);
        if namespace == backend.namespace {
            return None;
        }
        let allows = |grant: &&ReferenceGrant| grant.allows(route.kind(), namespace, &backend.service);
        let grants = self.0.get(backend.namespace.as_str());
        let is_allowed = grants.is_some_and(|grants| grants.iter().any(allows));
        (!is_allowed).then_some(FaultKind::Grant { has_all_grants: grants.is_some() })
    }
}

//! Resolves the backends in a [`RuleTable`] to ports of Services, and so gives the destination of each request.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use squall_api::core::v1::Service;
use squall_collections::Order;

use crate::detect::detect;
use crate::json::{self, list, text};
use crate::profile::{Layer, Profile, ProfileName};
use crate::routes::{Backend, Request, Rule};
use crate::rule_table::{self, Entry, RuleTable};
use crate::settings::Settings;

/// What the owner of an edge decides, as opposed to the cluster's objects.
#[derive(Debug, Clone, Default)]
pub struct Overrides {
    pub settings: Settings,
    pub default_backend: Option<Backend>,
}

/// A port of a Service, and how the edge treats it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Destination {
    pub namespace: String,
    pub service: String,
    /// The name of the Service's port, which is also its name in EndpointSlices.
    pub port_name: String,
    /// Whether `appProtocol` asks for HTTP/2.
    pub is_http2: bool,
    pub profile: Profile,
}

/// A rule whose backends are resolved.
#[derive(Debug, Clone, Copy)]
pub struct Route<'a> {
    pub rule: &'a Rule,
    shares: &'a [Share],
}

#[derive(Debug, Clone, Copy)]
struct Share {
    weight: u64,
    /// An index into [`Table::destinations`], or `None` if the reference is invalid.
    destination: Option<usize>,
}

#[derive(Debug, Default)]
pub struct Table {
    rules: RuleTable,
    /// The shares of each entry of `rules`.
    shares: Vec<Vec<Share>>,
    pub destinations: Vec<Destination>,
    /// The index of the destination for requests that match no route, and for connections.
    pub fallback: Option<usize>,
    /// Whether the edge forwards connections instead of requests.
    pub is_tcp: bool,
}

/// Finds a Service by namespace and name.
pub type ServiceLookup<'a> = &'a dyn Fn(&str, &str) -> Option<Arc<Service>>;

struct Builder<'a> {
    overrides: &'a Overrides,
    services: ServiceLookup<'a>,
    related: Vec<&'a Value>,
    indexes: BTreeMap<Destination, usize>,
}

impl Table {
    pub fn build(objects: &[Value], services: ServiceLookup<'_>, overrides: &Overrides) -> Self {
        let related = objects.iter().filter(|object| !rule_table::is_route(object)).collect();
        let mut builder = Builder { overrides, services, related, indexes: BTreeMap::new() };
        let rules = RuleTable::new(objects);
        let shares = rules.entries().iter().map(|entry| builder.shares(entry, objects)).collect();

        let default_backend = overrides.default_backend.as_ref();
        let routed = default_backend.and_then(|backend| {
            let mut known = builder.indexes.keys();
            known.find(|known| known.namespace == backend.namespace && known.service == backend.service).cloned()
        });
        let fallback = default_backend.and_then(|backend| {
            let own = builder.destination(None, backend)?;
            Some(Destination { profile: routed.map_or(own.profile, |routed| routed.profile), ..own })
        });
        let is_tcp = fallback.as_ref().is_some_and(|fallback| fallback.profile.layer == Layer::Tcp);
        let fallback = fallback.map(|fallback| builder.index(fallback));
        let mut destinations: Vec<(Destination, usize)> = builder.indexes.into_iter().collect();
        destinations.order_by_key(|(_, index)| *index);
        let destinations = destinations.into_iter().map(|(destination, _)| destination).collect();
        Self { rules, shares, destinations, fallback, is_tcp }
    }

    pub fn find(&self, request: &Request<'_>) -> Option<Route<'_>> {
        let (index, entry) = self.rules.matching(request).next()?;
        Some(Route { rule: &entry.rule, shares: self.shares.get(index)? })
    }
}

impl Route<'_> {
    /// Returns the index of a destination. Each is chosen by a share of all `random` numbers that equals its weight.
    pub fn choose(&self, random: u64) -> Option<usize> {
        let mut rest = random.checked_rem(self.total_weight())?;
        for share in self.shares {
            match rest.checked_sub(share.weight) {
                Some(less) => rest = less,
                None => return share.destination,
            }
        }
        None
    }

    fn total_weight(&self) -> u64 {
        self.shares.iter().fold(0, |total, share| total.saturating_add(share.weight))
    }
}

impl Builder<'_> {
    fn shares(&mut self, entry: &Entry, objects: &[Value]) -> Vec<Share> {
        let resolved = entry.shares.iter().filter_map(|it| Some(self.share(objects.get(it.route)?, &it.backend)));
        let mut shares: Vec<Share> = resolved.collect();
        // An edge that is started for one Service may run in a cluster that lacks the other Services.
        if self.overrides.default_backend.is_some() {
            shares.retain(|share| share.destination.is_some());
        }
        shares
    }

    fn share(&mut self, route: &Value, backend: &Backend) -> Share {
        let destination = self.destination(Some(route), backend).filter(|_| self.may_refer(route, backend));
        Share { weight: backend.weight.into(), destination: destination.map(|destination| self.index(destination)) }
    }

    /// A reference to another namespace needs a ReferenceGrant there, unless it is to the edge's default backend.
    fn may_refer(&self, route: &Value, backend: &Backend) -> bool {
        let allows = |grant: &Value| {
            let is_route = |from: &Value| {
                text(from, "/kind") == json::kind(route) && text(from, "/namespace") == json::namespace(route)
            };
            let is_service =
                |to: &Value| text(to, "/kind") == "Service" && ["", &backend.service].contains(&text(to, "/name"));
            list(grant, "/spec/from").iter().any(is_route) && list(grant, "/spec/to").iter().any(is_service)
        };
        let is_backend = |other: &Backend| other.namespace == backend.namespace && other.service == backend.service;
        ["", &backend.namespace].contains(&json::namespace(route))
            || self.overrides.default_backend.as_ref().is_some_and(is_backend)
            || json::of_kind(&self.related, "ReferenceGrant", &backend.namespace).into_iter().any(allows)
    }

    fn destination(&self, route: Option<&Value>, backend: &Backend) -> Option<Destination> {
        let service = (self.services)(&backend.namespace, &backend.service)?;
        let service_json = serde_json::to_value(&*service).unwrap_or_default();
        let stated = &self.overrides.settings;
        let detected = detect(route, &service_json, &self.related)
            .filter(|detected| stated.profile.is_none() || stated.profile == detected.profile);
        // A route needs an edge that understands HTTP, even if its class is unknown.
        let assumed = route.map(|_| Settings::of(ProfileName::IngressNginx));
        let profile = stated.clone().or(detected.or(assumed).unwrap_or_default()).resolve();
        let port = backend.port.find(&service, profile.name)?;
        Some(Destination {
            namespace: backend.namespace.clone(),
            service: backend.service.clone(),
            port_name: port.name.clone(),
            is_http2: matches!(port.app_protocol.as_deref(), Some("kubernetes.io/h2c" | "h2c" | "http2" | "grpc")),
            profile,
        })
    }

    fn index(&mut self, destination: Destination) -> usize {
        let next = self.indexes.len();
        *self.indexes.entry(destination).or_insert(next)
    }
}

#[cfg(test)]
mod tests {
    use hyper::HeaderMap;
    use serde_json::json;

    use super::*;
    use crate::routes::{self, BackendPort, MAX_RULES};

    fn table(objects: &[Value], overrides: &Overrides) -> Table {
        let service = |_: &str, name: &str| {
            let service = serde_json::from_value(json!({"spec": {"ports": [{"port": 80}]}})).unwrap();
            (name != "missing").then(|| Arc::new(service))
        };
        Table::build(objects, &service, overrides)
    }

    /// Returns the Service for a request such as `GET host /path?query header`, or "" if there is none.
    fn service<'a>(table: &'a Table, request: &str, random: u64) -> &'a str {
        let words: Vec<&str> = request.split(' ').collect();
        let (path, query) = words[2].split_once('?').unwrap_or((words[2], ""));
        let headers: HeaderMap =
            words[3..].iter().map(|name| (name.parse().unwrap(), "always".parse().unwrap())).collect();
        let route = table.find(&Request { method: words[0], host: words[1], path, query, headers: &headers });
        route.and_then(|route| route.choose(random)).map_or("", |index| &table.destinations[index].service)
    }

    fn ingress(host: &str, path: &str, path_type: &str, service: &str) -> Value {
        let backend = json!({"service": {"name": service, "port": {"number": 80}}});
        let paths = json!([{"path": path, "pathType": path_type, "backend": backend}]);
        json!({"kind": "Ingress", "spec": {"rules": [{"host": host, "http": {"paths": paths}}]}})
    }

    #[test]
    fn most_specific_ingress_rule_wins() {
        let default = json!({"kind": "Ingress", "spec": {"defaultBackend": {"service": {"name": "default"}}}});
        let objects = [
            default,
            ingress("*.example", "/", "Prefix", "wildcard"),
            ingress("a.example", "/", "Prefix", "root"),
            ingress("a.example", "/cart", "Prefix", "prefix"),
            ingress("a.example", "/cart", "Exact", "exact"),
            ingress("a.example", "/broken", "Prefix", "missing"),
        ];
        let table = table(&objects, &Overrides::default());
        for (request, expected) in [
            ("GET a.example /cart", "exact"),
            ("GET a.example /cart/1", "prefix"),
            ("GET a.example /carts", "root"),
            ("GET a.example /broken", ""),
            ("GET b.example /cart", "wildcard"),
            ("GET c.b.example /", "default"),
        ] {
            assert_eq!(service(&table, request, 0), expected, "{request}");
        }
    }

    #[test]
    fn each_host_of_ingress_nginx_is_its_own_server() {
        let mut objects = [
            ingress("*.example", "/", "Prefix", "wildcard"),
            ingress("a.example", "/cart", "Prefix", "cart"),
            ingress("b.example", "/help", "Prefix", "help"),
            ingress("b.example", "/v[12]", "ImplementationSpecific", "api"),
        ];
        objects.iter_mut().for_each(|object| object["spec"]["ingressClassName"] = json!("nginx"));
        objects[1]["metadata"]["annotations"]["nginx.ingress.kubernetes.io/server-alias"] = json!("a.test, b.example");
        objects[2]["metadata"]["annotations"]["nginx.ingress.kubernetes.io/use-regex"] = json!("true");
        objects[2]["spec"]["defaultBackend"] = json!({"service": {"name": "default"}});
        let table = table(&objects, &Overrides::default());
        for (request, expected) in [
            ("GET c.example /other", "wildcard"),
            ("GET a.example /other", ""),
            ("GET a.test /cart", "cart"),
            ("GET b.example /v2", "api"),
            ("GET b.example /cart", "default"),
            ("GET unknown.test /", ""),
        ] {
            assert_eq!(service(&table, request, 0), expected, "{request}");
        }
    }

    #[test]
    fn http_route_precedence_is_path_method_header_query() {
        let rule = |matcher: Value, name: &str| json!({"matches": [matcher], "backendRefs": [{"name": name}]});
        let rules = [
            rule(json!({}), "any"),
            rule(json!({"queryParams": [{"name": "q", "value": "1"}]}), "query"),
            rule(json!({"headers": [{"name": "Beta", "value": "always"}]}), "header"),
            rule(json!({"method": "POST"}), "method"),
            rule(json!({"path": {"value": "/p"}}), "path"),
        ];
        let gateway =
            json!({"kind": "Gateway", "metadata": {"name": "g"}, "spec": {"listeners": [{"hostname": "*.x"}]}});
        let route = json!({"kind": "HTTPRoute", "spec": {"parentRefs": [{"name": "g"}], "rules": rules}});
        let table = table(&[gateway, route], &Overrides::default());
        for (request, expected) in [
            ("POST a.b.x /p?q=1 beta", "path"),
            ("POST a.x /?q=1 beta", "method"),
            ("GET a.x /?q=1 beta", "header"),
            ("GET a.x /?q=1", "query"),
            ("GET a.x /?q=2", "any"),
            ("GET a.y /", ""),
        ] {
            assert_eq!(service(&table, request, 0), expected, "{request}");
        }
    }

    #[test]
    fn listeners_do_not_multiply_rules_beyond_the_limit() {
        let listeners = vec![json!({"hostname": "a"}); 64];
        let gateway = json!({"kind": "Gateway", "metadata": {"name": "g"}, "spec": {"listeners": listeners}});
        let route = json!({"kind": "HTTPRoute", "spec": {"parentRefs": [{"name": "g"}], "rules": vec![json!({}); 65]}});
        assert_eq!(table(&[gateway, route], &Overrides::default()).rules.entries().len(), MAX_RULES);
    }

    #[test]
    fn canary_takes_its_weight_and_its_header() {
        let mut canary = ingress("a", "/", "Prefix", "new");
        canary["metadata"] = json!({"annotations": {
            "nginx.ingress.kubernetes.io/canary": "true",
            "nginx.ingress.kubernetes.io/canary-weight": "20",
            "nginx.ingress.kubernetes.io/canary-by-header": "Beta",
        }});
        let table = table(&[canary, ingress("a", "/", "Prefix", "old")], &Overrides::default());
        let count = |request| (0..100).filter(|random| service(&table, request, *random) == "new").count();
        assert_eq!((count("GET a /"), count("GET a / beta")), (20, 100));
    }

    #[test]
    fn only_ingress_nginx_accepts_a_target_port() {
        let service = serde_json::from_value(json!({"spec": {"ports": [{"port": 80, "targetPort": 8080}]}})).unwrap();
        let is_found = |profile| BackendPort::Number(8080).find(&service, profile).is_some();
        assert!(is_found(ProfileName::IngressNginx) && !is_found(ProfileName::Envoy));
    }

    #[test]
    fn other_namespace_needs_a_grant() {
        let rules = json!([{"backendRefs": [{"name": "web", "namespace": "b"}]}]);
        let route = json!({"kind": "HTTPRoute", "metadata": {"namespace": "a"}, "spec": {"rules": rules}});
        let spec = json!({"from": [{"kind": "HTTPRoute", "namespace": "a"}], "to": [{"kind": "Service"}]});
        let grant = json!({"kind": "ReferenceGrant", "metadata": {"namespace": "b"}, "spec": spec});
        let objects = [route, grant];
        assert_eq!(service(&table(&objects[..1], &Overrides::default()), "GET a /", 0), "");
        assert_eq!(service(&table(&objects, &Overrides::default()), "GET a /", 0), "web");
    }

    #[test]
    fn default_backend_is_reached_by_tcp_unless_routed() {
        let objects = [ingress("a", "/", "Prefix", "web")];
        let default_backend = routes::parse(&objects[0], "default")[0].backends.first().cloned();
        let is_tcp = |objects: &[Value], settings| {
            table(objects, &Overrides { settings, default_backend: default_backend.clone() }).is_tcp
        };
        assert!(is_tcp(&[], Settings::default()) && !is_tcp(&objects, Settings::default()));
        assert!(is_tcp(&objects, Settings::of(ProfileName::AwsNlb)) && !is_tcp(&[], Settings::of(ProfileName::Gce)));
    }
}

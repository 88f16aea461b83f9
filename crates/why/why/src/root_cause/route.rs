//! Follows requests from an Ingress, an HTTPRoute or a GRPCRoute to its Services. The `entrance` module examines what
//! lies before the route, and `backend` what lies behind each Service.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use squall_api::core::v1::Service;
use squall_api::kinds::is_pod_ready;
use squall_api::{Kind, Object, spelling};
use squall_collections::Order;
use squall_edge::routes::{self, Backend, BackendPort, Rule};
use squall_edge::{ProfileName, Refusal};
use squall_workload::content::routes::{GATEWAY_GROUP, ReferenceGrant};
use squall_workload::listeners::{entry_points, ingress_class, shadows};
use squall_workload::service_ports;

use super::typo::similar_object;
use super::{edge, entrance, gateway, literal_path, logged_errors, reference, service, wait};
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_service};
use crate::text::{items, listed, printable};
use crate::url::Url;
use crate::walk::{Edge, Need};

pub fn is_route(kind: Kind) -> bool {
    matches!(
        (kind.info().group, kind.info().kind),
        ("networking.k8s.io", "Ingress") | (GATEWAY_GROUP, "HTTPRoute" | "GRPCRoute")
    )
}

/// Returns the routes of a namespace, or of all namespaces if `namespace` is empty.
pub fn all<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    kinds(snapshot).filter_map(|kind| snapshot.list(kind, namespace)).flatten().collect()
}

fn kinds(snapshot: &Snapshot) -> impl Iterator<Item = Kind> {
    let custom = snapshot.custom_kinds().iter().map(|served| served.kind);
    Kind::from_user_name("ingresses").into_iter().chain(custom.filter(|kind| is_route(*kind)))
}

/// Returns the route that gets a request for `url`. Searches all namespaces, or `namespace` if the user may read no
/// others. The error says what comes closest.
pub fn serving<'a>(snapshot: &'a Snapshot, namespace: &str, url: &Url) -> Result<&'a Object, String> {
    let mut routes: Vec<&Object> = kinds(snapshot).flat_map(|kind| snapshot.labeled(kind, namespace, "")).collect();
    // Of two equally specific rules, the older wins.
    routes.order_by_key(|route| route.meta().creation_timestamp.seconds);
    let table = routes.into_iter().flat_map(|route| rules(snapshot, route).into_iter().map(move |rule| (route, rule)));
    let table: Vec<(&Object, Rule)> = table.filter(|(_, rule)| rule.canary.is_none()).collect();
    if let Some(index) = Rule::route_get(table.iter().map(|(_, rule)| rule), &url.host, &url.target) {
        return Ok(table[index].0);
    }
    let of_host = table.iter().filter(|(_, rule)| rule.host == url.host);
    let paths: Vec<String> = of_host
        .filter_map(|(route, rule)| Some(format!("{} ({})", rule.sample_path.as_ref()?, Target::from(*route))))
        .collect();
    let hint = match spelling::nearest(&url.host, table.iter().map(|(_, rule)| rule.host.as_str())) {
        _ if !paths.is_empty() => format!("; this host has rules for {}", paths.join(", ")),
        Some(host) => format!("; did you mean {host}?"),
        None => String::new(),
    };
    Err(printable(&format!("no Ingress, HTTPRoute or GRPCRoute matches {url}{hint}")))
}

/// Returns the rules of a route. A route without host names has those of its Gateways' listeners.
pub fn rules(snapshot: &Snapshot, route: &Object) -> Vec<Rule> {
    let rules = routes::parse(&route.to_json(), &route.meta().namespace);
    let inherits_hosts = rules.iter().all(|rule| rule.host.is_empty());
    let hosts = if inherits_hosts { gateway::listener_hosts(snapshot, route) } else { BTreeSet::new() };
    if hosts.is_empty() {
        return rules;
    }
    let mut inherited = Vec::new();
    for mut rule in rules {
        for host in &hosts {
            rule.host.clone_from(host);
            inherited.push(rule.clone());
        }
    }
    inherited
}

/// Diagnoses the requests of a route, or only those for `url`. `own` is the diagnosis from the route's status.
pub fn diagnose(snapshot: &Snapshot, object: &Object, url: Option<&Url>, own: Option<Finding>) -> Finding {
    let route = Route { snapshot, object, json: object.to_json(), classes: entrance::classes(snapshot, object) };
    let mut rules = rules(snapshot, object);
    if let Some(index) = url.and_then(|url| Rule::route_get(rules.iter(), &url.host, &url.target)) {
        rules = vec![rules.swap_remove(index)];
    }
    let edge = edge::of_route(snapshot, object, route.profile());
    let mut hosts: BTreeSet<&str> = rules.iter().map(|rule| url.map_or(&*rule.host, |url| &url.host)).collect();
    hosts.extend(rules.is_empty().then_some(""));
    let mut problems = Vec::from_iter(entrance::blocker(snapshot, object, &hosts, &edge));
    problems.extend(literal_path::find(snapshot, object, &route.classes, &rules));
    let (mut services, mut doubts, mut seen) = (BTreeSet::new(), Vec::new(), BTreeSet::new());
    for (rule, backend) in rules.iter().flat_map(|rule| rule.backends.iter().map(move |backend| (rule, backend))) {
        // With the AWS Load Balancer Controller, this port name marks an action instead of a Service.
        let is_action = matches!(&backend.port, BackendPort::Name(name) if name == "use-annotation");
        if backend.weight == 0 || is_action || !seen.insert(&backend.pointer) {
            continue;
        }
        let found = route.follow(backend, &edge);
        if found.outlook == Outlook::Complete {
            if services.insert(Target::new(Kind::Service, &backend.namespace, &backend.service)) {
                doubts.extend(found.other_causes);
            }
        } else {
            let sample = || format!("{}{}", rule.host, rule.sample_path.as_deref().unwrap_or_default());
            problems.push(found.so(object, format!("needs that to serve {}", url.map_or_else(sample, Url::to_string))));
        }
    }
    let mut own = own.and_then(Finding::unless_complete);
    let unpublished = own.take_if(|own| own.reason == Reason::Address && route.may_work_without_address(&edge));
    let finding = wait::worst(problems.into_iter().chain(own).chain(entrance::unhealthy_backends(object)))
        .unwrap_or_else(|| route.unblocked(&edge, &hosts, &services));
    let mut finding =
        finding.also(entrance::missing_class(snapshot, object)).also(unpublished).also(route.rival(&rules));
    finding.other_causes.extend(doubts);
    finding.also(entrance::missing_certificate(snapshot, object)).external()
}

struct Route<'a> {
    snapshot: &'a Snapshot,
    object: &'a Object,
    json: Value,
    /// The objects that identify the route's controller.
    classes: Vec<Value>,
}

impl Route<'_> {
    fn profile(&self) -> Option<ProfileName> {
        squall_edge::detect(Some(&self.json), &Value::Null, &Vec::from_iter(&self.classes))?.profile
    }

    /// Controllers without a load balancer often publish no address.
    fn may_work_without_address(&self, edge: &Edge) -> bool {
        !ingress_class(&self.json).is_empty()
            && edge::pods(self.snapshot, edge).into_iter().any(is_pod_ready)
            && reference::last_warning(self.snapshot, self.object).is_none()
    }

    /// Describes a route whose objects are in order. Its controller may still log that requests fail.
    fn unblocked(&self, edge: &Edge, hosts: &BTreeSet<&str>, services: &BTreeSet<Target>) -> Finding {
        let snapshot = self.snapshot;
        let complete = |unexamined: &str| {
            let names = if services.is_empty() { "no Service".to_owned() } else { listed(services, ", ") };
            let limits = format!("{unexamined}DNS, TLS and the app's responses were not examined");
            Finding::complete(self.object, format!("leads to {names}, and no object blocks that path; {limits}"))
        };
        if snapshot.is_survey() {
            return complete("");
        }
        let has_no_class =
            edge.labels.is_empty() && !self.object.kind().is_custom() && ingress_class(&self.json).is_empty();
        let controllers = edge::pods(snapshot, &if has_no_class { edge::of_any_class() } else { edge.clone() });
        if controllers.is_empty() {
            return complete("no pod of its controller was found, so its health checks and timeouts, ");
        }
        let mut names: BTreeSet<String> = hosts.iter().map(ToString::to_string).collect();
        for service in services.iter().filter_map(|it| as_service(snapshot.find(it)??)) {
            let pods = service::endpoints(snapshot, service).unwrap_or_default();
            names.extend(pods.iter().filter(|pod| !pod.spec.host_network).map(|pod| pod.status.pod_ip.clone()));
            // This is how the access log of ingress-nginx names a backend.
            let ports = service.spec.ports.iter().flat_map(|port| [port.port.to_string(), port.name.clone()]);
            names.extend(ports.map(|port| format!("{}-{}-{port}", service.metadata.namespace, service.metadata.name)));
        }
        let errors = logged_errors::of_controller(snapshot, &controllers, self.object, &names);
        errors.cause.unwrap_or_else(|| complete("no request was sent, so ")).also(errors.doubt)
    }

    /// Finds another route that sends the same requests to another Service.
    fn rival(&self, own: &[Rule]) -> Option<Finding> {
        let (snapshot, meta) = (self.snapshot, self.object.meta());
        let routes = (!snapshot.is_survey()).then(|| snapshot.labeled(self.object.kind(), &meta.namespace, ""))?;
        let entries = entry_points(&self.json, &meta.namespace);
        let mut others = routes
            .iter()
            .filter(|it| it.meta().uid != meta.uid && entry_points(&it.to_json(), &it.meta().namespace) == entries);
        others.find_map(|other| {
            let rule = rules(snapshot, other).into_iter().find(|rule| {
                rule.canary.is_none() && own.iter().any(|own| own.canary.is_none() && shadows(rule, own))
            })?;
            let (namespace, path) = (&other.meta().namespace, rule.sample_path.unwrap_or_default());
            let message = format!("in namespace {namespace} also matches {}{path}, and sends it elsewhere", rule.host);
            Some(Finding::progressing(Reason::Route, other, message))
        })
    }

    fn follow(&self, backend: &Backend, edge: &Edge) -> Finding {
        let target = Target::new(Kind::Service, &backend.namespace, &backend.service);
        let (object, service) = match self.snapshot.find(&target) {
            Some(Some(object @ Object::Service(service))) => (object, service),
            Some(_) => return self.missing_service(backend, target),
            None => return Finding::progressing(Reason::Unreadable, target, "could not be read"),
        };
        if let Some(finding) = self.missing_grant(backend, object).or_else(|| self.refusal(backend, object)) {
            return finding;
        }
        let written = match &backend.port {
            BackendPort::Number(number) => number.to_string(),
            BackendPort::Name(name) => name.clone(),
            BackendPort::Unset => "that the route names".to_owned(),
        };
        // ingress-nginx also accepts the `targetPort` of a Service port.
        let may_be_nginx =
            !self.object.kind().is_custom() && self.profile().is_none_or(|it| it == ProfileName::IngressNginx);
        let ports = &service.spec.ports;
        let by_target = || ports.iter().find(|port| may_be_nginx && port.target_port.to_string() == written);
        match ports.iter().find(|port| service_ports::is_named(port, &backend.port)).or_else(by_target) {
            Some(port) => wait::on(self.snapshot, object, Need::Backend(port.port, edge.clone())),
            None if service.spec.r#type == "ExternalName" || ports.is_empty() => {
                wait::on(self.snapshot, object, Need::Requests(None))
            }
            None => Finding { reason: Reason::Route, ..service::missing_port(service, &written) }
                .remedies(self.correct_port(backend, service)),
        }
    }

    fn missing_service(&self, backend: &Backend, target: Target) -> Finding {
        let correct = similar_object(self.snapshot, &target)
            .and_then(|name| self.set(backend, "name", &json!(name), &format!("route to the Service {name}")));
        let advice = format!("create this Service in namespace {}, or correct its name in the route", target.namespace);
        Finding::missing(Reason::Route, target).remedies(correct).advise(advice)
    }

    fn correct_port(&self, backend: &Backend, service: &Service) -> Option<Remedy> {
        let pod = *service::pods(self.snapshot, service)?.first()?;
        let number = service.spec.ports.get(service_ports::intended(&pod.spec, &service.spec, &backend.port)?)?.port;
        let value = if self.object.kind().is_custom() { json!(number) } else { json!({"number": number}) };
        self.set(backend, "port", &value, &format!("route to port {number} of the Service"))
    }

    /// Sets a field of a backend. Returns `None` for a backend that is part of an annotation.
    fn set(&self, backend: &Backend, field: &str, value: &Value, summary: &str) -> Option<Remedy> {
        let is_nested = self.json.pointer(&backend.pointer)?.as_object()?.contains_key("service");
        let path = format!("{}{}/{field}", backend.pointer, if is_nested { "/service" } else { "" });
        let patch = Action::json_patch(self.object, json!([{"op": "add", "path": path, "value": value}]));
        Some(Remedy::new(summary, [patch]).but("first make sure that the route's clients are meant to reach it"))
    }

    fn missing_grant(&self, backend: &Backend, service: &Object) -> Option<Finding> {
        let (kind, home) = (self.object.kind().info().kind, &self.object.meta().namespace);
        let grants =
            (backend.namespace != *home).then(|| self.snapshot.kind(&format!("ReferenceGrant.{GATEWAY_GROUP}")))??;
        let grants = self.snapshot.list(grants, &backend.namespace)?.into_iter();
        let mut grants =
            grants.filter_map(|it| serde_json::from_value::<ReferenceGrant>(it.to_json()["spec"].take()).ok());
        (!grants.any(|grant| grant.allows(kind, home, &backend.service))).then(|| {
            let message =
                format!("is in namespace {}, where no ReferenceGrant lets routes of {home} use it", backend.namespace);
            Finding::stuck(Reason::Route, service, message)
                .advise(format!("if {home} may expose this Service, add a ReferenceGrant beside the Service"))
        })
    }

    fn refusal(&self, backend: &Backend, service: &Object) -> Option<Finding> {
        // A published address shows that the controller has accepted the Ingress.
        if !items(&self.json["status"]["loadBalancer"]["ingress"]).is_empty() {
            return None;
        }
        match squall_edge::refusal(&self.json, &backend.pointer, &service.to_json(), &Vec::from_iter(&self.classes))? {
            Refusal::ClassField(class) => Some(
                Finding::stuck(Reason::Route, self.object, "has no class annotation, and GKE ignores ingressClassName")
                    .advise(format!("set the annotation kubernetes.io/ingress.class to {class}")),
            ),
            Refusal::NoNodePort => Some(
                Finding::stuck(
                    Reason::Route,
                    service,
                    "has no node port for the instance targets of an AWS load balancer",
                )
                .advise("use the target type ip, or make it a NodePort Service"),
            ),
            // The webhook that refuses such a path has admitted this Ingress.
            Refusal::PathType(_) => None,
        }
    }
}

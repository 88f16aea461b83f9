//! Follows requests from an Ingress, an HTTPRoute or a GRPCRoute to its Services. The `entrance` module examines what
//! lies before the route, and `backend` what lies behind each Service.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use squall_api::core::v1::Service;
use squall_api::kinds::is_pod_ready;
use squall_api::{Kind, Object};
use squall_edge::routes::{Backend, BackendPort, Rule};
use squall_edge::rule_table::Entry;
use squall_edge::{ProfileName, Refusal};
use squall_workload::content::routes::{GATEWAY_GROUP, ReferenceGrant};
use squall_workload::listeners::{entry_points, ingress_class, shadows};
use squall_workload::service_ports;

use super::endpoints::Endpoints;
use super::route_table::Routes;
use super::typo::similar_object;
use super::{edge, entrance, gateway, literal_path, logged_errors, reference, service, wait};
use crate::finding::{Finding, Link, Loss, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_service};
use crate::text::{items, listed};
use crate::walk::{Edge, Need, Requests};

/// The index of the diagnosed route among its [`Routes`].
const OWN: usize = 0;

/// Diagnoses some or all `requests` of a route. `own` is the diagnosis from the route's status.
pub fn diagnose(snapshot: &Snapshot, object: &Object, requests: &Requests, own: Option<Finding>) -> Finding {
    let route = Route::new(snapshot, object);
    // Other routes can take a share of the requests. Reading them for each of many routes would take quadratic time.
    let is_alone = snapshot.is_survey() || matches!(requests, Requests::To(_));
    let others = if is_alone { &[] } else { snapshot.labeled(object.kind(), &object.meta().namespace, "") };
    let others = others.iter().filter(|other| other.meta().uid != object.meta().uid);
    let routes = Routes::new(snapshot, [object].into_iter().chain(others).collect());
    let url = if let Requests::For(url) = requests { Some(url) } else { None };
    let mut matching = url.into_iter().flat_map(|url| routes.table.matching_get(&url.host, &url.target));
    let entries: Vec<&Entry> = match matching.find(|entry| entry.route == OWN) {
        Some(entry) => vec![entry],
        None => routes.table.entries().iter().filter(|entry| entry.route == OWN).collect(),
    };
    let rules: Vec<Rule> = entries.iter().map(|entry| entry.rule.clone()).collect();
    let edge = edge::of_route(snapshot, object, route.profile());
    let mut hosts: BTreeSet<&str> = rules.iter().map(|rule| url.map_or(&*rule.host, |url| &url.host)).collect();
    hosts.extend(rules.is_empty().then_some(""));

    let blocker = entrance::blocker(snapshot, object, &hosts, &edge);
    let mut problems = Vec::from_iter(blocker.or_else(|| gateway::other_listener(snapshot, object, url?)));
    problems.extend(literal_path::find(snapshot, object, &route.classes, &rules));
    let mut backends = Backends::default();
    for entry in &entries {
        let loss = backends.follow(&route, &routes, entry, requests, &edge);
        backends.loss = backends.loss.plus(loss.times(1.0 / entries.len() as f64));
    }
    let mut own = own.and_then(Finding::unless_complete);
    let unpublished = own.take_if(|own| own.reason == Reason::Address && route.may_work_without_address(&edge));
    // The health checks of a load balancer cover all Services of the route.
    let unhealthy = entrance::unhealthy_backends(object).filter(|_| !matches!(requests, Requests::To(_)));
    let loss = unhealthy.iter().fold(backends.loss, |loss, unhealthy| loss.plus(unhealthy.loss));
    let finding = wait::worst(problems.into_iter().chain(backends.problems).chain(own).chain(unhealthy))
        .unwrap_or_else(|| route.unblocked(&edge, &hosts, &backends.working));
    let mut finding =
        finding.also(entrance::missing_class(snapshot, object)).also(unpublished).also(route.rival(&routes, &rules));
    finding.other_causes.extend(backends.doubts);
    Finding { loss, ..finding.also(entrance::missing_certificate(snapshot, object)).external() }
}

/// What was found behind the rules of a route.
#[derive(Default)]
struct Backends {
    problems: Vec<Finding>,
    doubts: Vec<Link>,
    /// The Services without a problem.
    working: BTreeSet<Target>,
    /// The average loss of the rules.
    loss: Loss,
    /// The references that have been reported, each as the index of its route and its JSON pointer.
    seen: BTreeSet<(usize, String)>,
}

impl Backends {
    /// Follows the backends of one rule, and returns the loss of that rule.
    fn follow(
        &mut self,
        own: &Route<'_>,
        routes: &Routes<'_>,
        entry: &Entry,
        requests: &Requests,
        edge: &Edge,
    ) -> Loss {
        let path = match requests {
            Requests::For(url) => url.to_string(),
            Requests::All | Requests::To(_) => {
                format!("{}{}", entry.rule.host, entry.rule.sample_path.as_deref().unwrap_or_default())
            }
        };
        let total: f64 = entry.shares.iter().map(|share| f64::from(share.backend.weight)).sum();
        if total == 0.0 && !entry.shares.is_empty() {
            let message = format!("gives every backend for {path} the weight 0");
            self.problems.push(Finding::stuck(Reason::Route, own.object, message).advise("raise one of the weights"));
        }
        let mut loss = Loss::default();
        for share in entry.shares.iter().filter(|share| share.backend.weight > 0) {
            let backend = &share.backend;
            let service = Target::new(Kind::Service, &backend.namespace, &backend.service);
            if matches!(requests, Requests::To(services) if !services.contains(&service)) {
                continue;
            }
            let canary = (share.route != OWN).then(|| Route::new(own.snapshot, routes.objects[share.route]));
            let found = canary.as_ref().unwrap_or(own).follow(backend, edge);
            let fraction = f64::from(backend.weight) / total;
            loss = loss.plus(found.loss.times(fraction));
            if !self.seen.insert((share.route, backend.pointer.clone())) {
                continue;
            }
            if found.outlook != Outlook::Complete {
                let part = if fraction < 1.0 { format!("{:.0}% of ", fraction * 100.0) } else { String::new() };
                let by = canary.map(|it| format!(", which {} diverts", Target::from(it.object))).unwrap_or_default();
                self.problems.push(found.so(own.object, format!("needs that to serve {part}{path}{by}")));
            } else if self.working.insert(service) {
                self.doubts.extend(found.other_causes);
            }
        }
        loss
    }
}

struct Route<'a> {
    snapshot: &'a Snapshot,
    object: &'a Object,
    json: Value,
    /// The objects that identify the route's controller.
    classes: Vec<Value>,
}

impl<'a> Route<'a> {
    fn new(snapshot: &'a Snapshot, object: &'a Object) -> Self {
        Self { snapshot, object, json: object.to_json(), classes: entrance::classes(snapshot, object) }
    }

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
            Finding::complete(self.object, format!("leads to {names}, and no object blocks that path{unexamined}"))
        };
        if snapshot.is_survey() {
            return complete("");
        }
        let has_no_class =
            edge.labels.is_empty() && !self.object.kind().is_custom() && ingress_class(&self.json).is_empty();
        let controllers = edge::pods(snapshot, &if has_no_class { edge::of_any_class() } else { edge.clone() });
        if controllers.is_empty() {
            return complete("; its controller was not examined, because no pod of it was found");
        }
        let mut names: BTreeSet<String> = hosts.iter().map(ToString::to_string).collect();
        let mut path = vec![self.object.meta()];
        for service in services.iter().filter_map(|it| as_service(snapshot.find(it)??)) {
            let pods = Endpoints::of(snapshot, service).map(|endpoints| endpoints.pods()).unwrap_or_default();
            names.extend(pods.iter().filter(|pod| !pod.spec.host_network).map(|pod| pod.status.pod_ip.clone()));
            path.extend(pods.iter().map(|pod| &pod.metadata).chain([&service.metadata]));
            // This is how the access log of ingress-nginx names a backend.
            let ports = service.spec.ports.iter().flat_map(|port| [port.port.to_string(), port.name.clone()]);
            names.extend(ports.map(|port| format!("{}-{}-{port}", service.metadata.namespace, service.metadata.name)));
        }
        let errors = logged_errors::of_controller(snapshot, &controllers, self.object, &names, &path);
        errors.cause.unwrap_or_else(|| complete("")).also(errors.doubt)
    }

    /// Finds another route that sends the same requests to another Service.
    fn rival(&self, routes: &Routes<'_>, own: &[Rule]) -> Option<Finding> {
        let entry_points_of_own = entry_points(&self.json, &self.object.meta().namespace);
        let others = routes.table.entries().iter().filter(|it| it.route != OWN && it.rule.canary.is_none());
        let mut rivals = others.filter(|it| own.iter().any(|own| own.canary.is_none() && shadows(&it.rule, own)));
        rivals.find_map(|Entry { route, rule, .. }| {
            let other = routes.objects[*route];
            let (namespace, path) = (&other.meta().namespace, rule.sample_path.as_deref().unwrap_or_default());
            let message = format!("in namespace {namespace} also matches {}{path}, and sends it elsewhere", rule.host);
            (entry_points(&other.to_json(), namespace) == entry_points_of_own)
                .then(|| Finding::progressing(Reason::Route, other, message))
        })
    }

    fn follow(&self, backend: &Backend, edge: &Edge) -> Finding {
        let target = Target::new(Kind::Service, &backend.namespace, &backend.service);
        let (object, service) = match self.snapshot.find(&target) {
            Some(Some(object @ Object::Service(service))) => (object, service),
            Some(_) => return self.missing_service(backend, target).failing(1.0),
            None => return Finding::progressing(Reason::Unreadable, target, "could not be read"),
        };
        if let Some(finding) = self.missing_grant(backend, object).or_else(|| self.refusal(backend, object)) {
            return finding.failing(1.0);
        }
        let written = match &backend.port {
            BackendPort::Number(number) => number.to_string(),
            BackendPort::Name(name) => name.clone(),
            BackendPort::Unset => "that the route names".to_owned(),
        };
        // If the controller is unknown, assume the most lenient one for the kind of route.
        let assumed = if self.object.kind().is_custom() { ProfileName::Envoy } else { ProfileName::IngressNginx };
        let port = backend.port.find(service, self.profile().unwrap_or(assumed));
        match port.filter(|_| backend.port != BackendPort::Unset) {
            Some(port) => wait::on(self.snapshot, object, Need::Backend(port.port, edge.clone())),
            None if service.spec.r#type == "ExternalName" || service.spec.ports.is_empty() => {
                wait::on(self.snapshot, object, Need::Requests(Requests::All))
            }
            None => Finding { reason: Reason::Route, ..service::missing_port(service, &written) }
                .remedies(self.correct_port(backend, service))
                .failing(1.0),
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

//! Checks that requests reach the intended backend. For each routing rule, it matches a sample request against the
//! routes of the new version.
//!
//! The samples come from the rules of both versions. The simulation connects directly to each backend, so it cannot see
//! a request that is routed elsewhere or nowhere.

use squall_collections::Order;
use squall_edge::routes::{Backend, Rule};
use squall_manifest_files::target::Document;
use squall_manifest_model::{items, text};
use squall_objects::ObjectId;
use squall_workload::content::routes::GATEWAY_GROUP;
use squall_workload::fact::Premise;
use squall_workload::listeners::{Applicant, entry_points, hosts_overlap, shadows};
use squall_workload::site::Site;

use crate::failure::{Failure, Outcome};
use crate::planning::{MAX_ROUTE_RULES, Rendered, Versions};

/// A rule with its route.
#[derive(Clone, Copy)]
struct Routed<'a> {
    route: &'a Document,
    namespace: &'a str,
    rule: &'a Rule,
}

/// Finds the routes that no listener accepts.
#[must_use]
pub fn detached_routes(versions: &Versions<'_>) -> Vec<Failure> {
    first_of_each_route(rules(&versions.new).into_iter().filter_map(|it| detached(it, &versions.new)).collect())
}

/// Finds the rules that get no requests.
#[must_use]
pub fn shadowed_rules(versions: &Versions<'_>) -> Vec<Failure> {
    let table = rules(&versions.new);
    first_of_each_route(table.iter().filter_map(|it| shadowed(*it, &table, &versions.new)).collect())
}

/// Finds the requests that a change takes away from their Service.
#[must_use]
pub fn diverted_requests(versions: &Versions<'_>) -> Vec<Failure> {
    let table = rules(&versions.new);
    let earlier = versions.old.iter().filter(|_| table.len() < MAX_ROUTE_RULES).flat_map(rules);
    first_of_each_route(earlier.filter_map(|it| diverted(it, &table, &versions.new)).collect())
}

fn first_of_each_route(mut failures: Vec<Failure>) -> Vec<Failure> {
    failures.order_by_key(|failure| failure.subject.clone());
    failures.dedup_by_key(|failure| failure.subject.clone());
    failures
}

/// Returns the rules of all routes. Skips a route with canary or condition annotations, because such a route gets only
/// some of the matching requests.
fn rules<'a>(release: &Rendered<'a>) -> Vec<Routed<'a>> {
    let model = release.model;
    let is_plain = |index: &usize| {
        !model
            .content(*index)
            .metadata
            .annotations
            .keys()
            .any(|key| key.contains("/canary") || key.contains("/conditions."))
    };
    let routes = model
        .accepted()
        .filter(is_plain)
        .filter_map(|index| Some((model.document(index), model.content(index).route()?)));
    routes
        .flat_map(|(route, content)| {
            content.rules.iter().map(move |rule| Routed {
                route,
                namespace: route.namespace_or(&model.target.namespace),
                rule,
            })
        })
        .take(MAX_ROUTE_RULES)
        .collect()
}

/// Finds a route that no Gateway listener accepts. Checks only routes whose Gateways are all in the manifests.
fn detached(routed: Routed<'_>, release: &Rendered<'_>) -> Option<Failure> {
    let model = release.model;
    let id = routed.route.id(&model.target.namespace);
    let refusals = items(&routed.route.json, "/spec/parentRefs").map(|parent| {
        let namespace = parent["namespace"].as_str().unwrap_or(&id.namespace);
        let gateway = model.custom.iter().map(|index| model.document(*index)).find(|it| {
            [it.group(), it.kind()] == [GATEWAY_GROUP, parent["kind"].as_str().unwrap_or("Gateway")]
                && [it.namespace_or(&model.target.namespace), it.name()] == [namespace, text(parent, "/name")]
        })?;
        let labels = model.namespace(&id.namespace).map(|it| &it.content.metadata.labels);
        let route =
            Applicant { kind: &id.kind, namespace: &id.namespace, namespace_labels: labels, host: &routed.rule.host };
        let lack = route.missing_listener(parent, &gateway.json)?;
        Some(format!("{} has no listener {lack}", gateway.title()))
    });
    let reason = refusals.collect::<Option<Vec<_>>>()?.pop()?;
    let hint = "Name a listener whose `hostname` and `allowedRoutes` admit the route.";
    let message = format!("requests for {} do not reach {id}: {reason}", routed.request());
    let failure = Failure::new(Outcome::RequestsSucceed, Site::new(&id, "/spec/parentRefs"), "listener", message, hint);
    Some(failure.resting_on(Premise::only_if("nothing else changes the listeners of the Gateway")))
}

/// Finds a rule that gets no requests, because an earlier rule has the same match and other backends.
fn shadowed(routed: Routed<'_>, table: &[Routed<'_>], release: &Rendered<'_>) -> Option<Failure> {
    let rivals = Vec::from_iter(table.iter().filter(|it| it.rule.ties_with(routed.rule) && it.edge() == routed.edge()));
    let winner = rivals[routed.rule.route_sample(rivals.iter().map(|it| it.rule))?];
    let own = routed.rule.backends.first().filter(|_| shadows(winner.rule, routed.rule))?;
    let other = winner.rule.backends.first().filter(|it| release.objects.contains_key(&service_of(it)))?;
    let message = format!(
        "two rules match {}, so only one of {} and {} gets those requests",
        routed.request(),
        other.service,
        own.service
    );
    let site = Site::new(&routed.route.id(&release.model.target.namespace), &own.pointer);
    let hint = "Give each rule its own host or path. A match whose fields are misspelled applies to every path.";
    let failure = Failure::new(Outcome::RequestsSucceed, site, routed.request(), message, hint);
    Some(failure.resting_on(Premise::only_if("your controller does not merge equal rules")))
}

/// Finds a request that reached a Service in the old version, and is now routed elsewhere or nowhere. Squall's
/// `service-change` rule reports removed hosts and Services, so they are skipped here.
fn diverted(old: Routed<'_>, table: &[Routed<'_>], release: &Rendered<'_>) -> Option<Failure> {
    let backend = old.rule.backends.first().filter(|it| release.objects.contains_key(&service_of(it)))?;
    let rivals = Vec::from_iter(
        table.iter().filter(|it| hosts_overlap(&it.rule.host, &old.rule.host) && it.edge() == old.edge()),
    );
    let same_host = rivals.iter().find(|it| it.rule.host == old.rule.host)?;
    if rivals.iter().copied().chain([&old]).any(|it| it.rule.sample_path.is_none()) {
        return None;
    }
    let is_kept =
        |it: &&Routed<'_>| it.rule.ties_with(old.rule) && old.rule.route_sample([it.rule].into_iter()).is_some();
    let (route, effect) = match old.rule.route_sample(rivals.iter().map(|it| it.rule)).map(|index| rivals[index]) {
        // If a rule with the same match still exists, its backend was probably changed on purpose.
        Some(winner) if winner.leads_to(backend) || rivals.iter().any(is_kept) => return None,
        Some(winner) => (winner.route, format!("they go to {}", winner.rule.backends.first()?.service)),
        None => (same_host.route, "no rule matches them".to_owned()),
    };
    let message = format!("requests for {} no longer reach {}: {effect}", old.request(), backend.service);
    let site = Site::new(&route.id(&release.model.target.namespace), "/spec/rules");
    let failure = Failure::new(Outcome::LosesNothing, site, old.request(), message, "Keep a rule for the old path.");
    Some(failure.resting_on(Premise::only_if("clients still use that path")))
}

fn service_of(backend: &Backend) -> ObjectId {
    ObjectId::built_in("Service", &backend.namespace, &backend.service)
}

impl<'a> Routed<'a> {
    fn edge(self) -> Vec<&'a str> {
        entry_points(&self.route.json, self.namespace)
    }

    fn leads_to(self, backend: &Backend) -> bool {
        self.rule.backends.iter().any(|own| service_of(own) == service_of(backend))
    }

    fn request(self) -> String {
        format!("{}{}", self.rule.host, self.rule.sample_path.as_deref().unwrap_or_default())
    }
}

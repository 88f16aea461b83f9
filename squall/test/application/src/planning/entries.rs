//! Describes the Services, and lists the requests that the test's own client sends. There is one request for each
//! Service port, each backend of a route, and each Service that the apiserver calls.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_api::labels::Labels;
use squall_collections::CollectMap;
use squall_edge::routes::BackendPort;
use squall_manifest_model::{items, text};
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;
use squall_workload::fact::Premise;
use squall_workload::program::Address;
use squall_workload::release::App;
use squall_workload::site::Site;

use super::callbacks;
use super::istio;
use super::rendered::Rendered;
use crate::failure::{Failure, Outcome};
use crate::plan::{Entry, Service};

/// The maximum number of different requests that the test's own client sends.
pub const MAX_ENTRIES: usize = 1_000;

pub fn services(release: &Rendered<'_>, old: Option<&Rendered<'_>>) -> BTreeMap<String, Service> {
    let services = release.objects.iter().filter_map(|(id, object)| {
        let spec = object.content.service()?;
        let numbers = |is_tcp: bool| {
            let ports = spec.ports.iter().filter(|port| (port.protocol == "TCP") == is_tcp);
            ports.filter_map(|port| port.port.try_into().ok()).collect()
        };
        let workloads: BTreeSet<ObjectId> = selected(id, release).map(|app| app.id.clone()).collect();
        // A Service that selects no workload may still have pods: controllers add labels, and other objects may run
        // pods or list addresses. So treat the Service as empty only if it selected a workload in the old version.
        let has_lost_pods = old.is_some_and(|old| selected(id, old).next().is_some())
            && release.model.services.iter().any(|it| it.object.document == object.document && it.selects_nothing);
        let service = Service {
            tcp_ports: numbers(true),
            other_ports: numbers(false),
            is_headless: spec.cluster_ip == "None" || spec.r#type == "ExternalName",
            is_external: workloads.is_empty() && !has_lost_pods,
            workloads,
            node_local: node_local(id, release, old),
        };
        Some((format!("{}.{}", id.name, id.namespace), service))
    });
    services.collect()
}

/// Computes [`Service::node_local`] from the manifests. The test cluster ignores the placement of pods, so it cannot
/// show the effect of `internalTrafficPolicy: Local`.
fn node_local(id: &ObjectId, release: &Rendered<'_>, old: Option<&Rendered<'_>>) -> Option<Premise> {
    let lone_server = |release: &Rendered<'_>| {
        let spec = release.objects.get(id)?.content.service()?;
        let is_local = spec.internal_traffic_policy.as_deref() == Some("Local") && spec.cluster_ip != "None";
        let is_lone = is_local && selected(id, release).all(|app| !app.id.is("DaemonSet"));
        selected(id, release).next().filter(|_| is_lone).map(|app| (app.id.clone(), placement(app)))
    };
    let (server, place) = lone_server(release)?;
    let is_placed_alike = |app: &App<'_>| {
        let affinity = app.pod().affinity.as_ref();
        affinity.is_some_and(|it| it.pod_affinity.is_some() || it.node_affinity.is_some())
            || (app.id != server && placement(app) == place && place != Default::default())
    };
    // If the old version already works with `Local` and without a DaemonSet, the cluster probably has only one node.
    Some(match old.and_then(lone_server).is_some() || release.apps.iter().any(is_placed_alike) {
        true => Premise::only_if("the caller can run on a node without such a pod"),
        false => Premise::presumed(),
    })
}

/// Returns the node name and the node selector of an app's pods.
fn placement(app: &App<'_>) -> (String, Labels) {
    (app.pod().node_name.clone(), app.pod().node_selector.clone())
}

/// Returns the requests to send. Adds a failure to `failures` for each Istio route to an undefined subset.
pub fn list(
    release: &Rendered<'_>,
    old: Option<&Rendered<'_>>,
    hosts: &Hosts,
    failures: &mut Vec<Failure>,
) -> Vec<Entry> {
    let mut entries = Vec::new();
    let own = release.objects.iter().filter(|(_, object)| !release.model.document(object.document).is_callee());
    for (id, spec) in own.filter_map(|(id, object)| Some((id, object.content.service()?))) {
        let mut earlier = old.into_iter().flat_map(|old| selected(id, old));
        let is_meant =
            selected(id, release).next().is_some() || earlier.any(|it| release.apps.iter().any(|app| app.id == it.id));
        for (index, port) in spec.ports.iter().enumerate().filter(|(_, port)| is_meant && port.protocol == "TCP") {
            let site = Site::new(id, format!("/spec/ports/{index}"));
            entries.push(entry(site, &id.name, port.port.try_into().ok()));
        }
        if spec.external_name.contains(".svc") {
            entries.push(entry(Site::new(id, "/spec/externalName"), &spec.external_name, None));
        }
    }
    for index in release.model.accepted() {
        let document = release.model.document(index);
        let id = document.id(&release.model.target.namespace);
        let rules = release.model.content(index).route().into_iter().flat_map(|route| &route.rules);
        for backend in rules.flat_map(|rule| &rule.backends).filter(|backend| backend.weight > 0) {
            let service = release.objects.get(&ObjectId::built_in("Service", &backend.namespace, &backend.service));
            let port = match &backend.port {
                BackendPort::Number(number) => Some(*number),
                BackendPort::Name(name) if name == "use-annotation" => continue,
                BackendPort::Name(name) => {
                    let mut ports = service.and_then(|it| it.content.service()).into_iter().flat_map(|it| &it.ports);
                    Some(ports.find(|port| port.name == *name).and_then(|port| port.port.try_into().ok()).unwrap_or(0))
                }
                BackendPort::Unset => None,
            };
            let host = if backend.namespace == id.namespace {
                backend.service.clone()
            } else {
                format!("{}.{}.svc", backend.service, backend.namespace)
            };
            entries.push(entry(Site::new(&id, &backend.pointer), &host, port));
        }
        if id.kind == "VirtualService" && id.group == "networking.istio.io" {
            for (site, destination) in istio_destinations(&id, &document.json).take(MAX_ENTRIES) {
                failures.extend(istio::without_backend(document, &site, destination, release, hosts));
                match istio_entry(site, destination, release, hosts) {
                    Ok(entry) => entries.push(entry),
                    Err(failure) => failures.push(*failure),
                }
            }
        }
    }
    let mut called = BTreeSet::new();
    let callbacks = callbacks::find(release).into_iter().filter(|it| called.insert((it.host.clone(), it.port)));
    entries.extend(callbacks.map(|it| entry(it.site.join("/service"), &it.host, Some(it.port))));
    entries.truncate(MAX_ENTRIES);
    entries
}

fn entry(site: Site, host: &str, port: Option<u16>) -> Entry {
    Entry { site, address: Address::new(host, port), subset: Labels::new() }
}

fn selected<'a>(service: &'a ObjectId, release: &'a Rendered<'a>) -> impl Iterator<Item = &'a App<'a>> {
    release.apps.iter().filter(|app| app.id.namespace == service.namespace && app.services.contains_key(&*service.name))
}

fn istio_destinations<'a>(id: &'a ObjectId, json: &'a Value) -> impl Iterator<Item = (Site, &'a Value)> {
    let rules = ["/spec/http", "/spec/tcp", "/spec/tls"].into_iter();
    let rules = rules
        .flat_map(|list| items(json, list).enumerate().map(move |(index, rule)| (format!("{list}/{index}"), rule)));
    rules.flat_map(move |(pointer, rule)| {
        let routes = items(rule, "/route").enumerate().filter(|(_, route)| route["weight"] != 0);
        routes.map(move |(index, route)| {
            (Site::new(id, format!("{pointer}/route/{index}/destination")), &route["destination"])
        })
    })
}

fn istio_entry(site: Site, destination: &Value, release: &Rendered<'_>, hosts: &Hosts) -> Result<Entry, Box<Failure>> {
    let (host, subset) = (text(destination, "/host"), text(destination, "/subset"));
    let entry = entry(site.clone(), host, destination["port"]["number"].as_u64().and_then(|port| port.try_into().ok()));
    let Some(service) = hosts.find(host, &site.object.namespace).filter(|_| !subset.is_empty()) else {
        return Ok(entry);
    };
    let target = &release.model.target;
    let rules = target.documents.iter().filter(|document| document.kind() == "DestinationRule");
    let mut rules = rules
        .filter(|it| hosts.find(it.text("/spec/host"), it.namespace_or(&target.namespace)).as_ref() == Some(&service))
        .peekable();
    let premise = if rules.peek().is_some() {
        Premise::presumed()
    } else {
        Premise::only_if("no DestinationRule elsewhere defines it")
    };
    let Some(found) = rules.flat_map(|rule| items(&rule.json, "/spec/subsets")).find(|it| it["name"] == subset) else {
        let message = format!("requests to {host} fail, because no DestinationRule defines the subset {subset}");
        let hint = "Define the subset in a DestinationRule, and deploy that before the route.";
        let failure =
            Failure::new(Outcome::RequestsSucceed, site.join("/subset"), format!("subset {subset}"), message, hint);
        return Err(Failure { premise, unreachable: Some(host.to_owned()), ..failure }.into());
    };
    let labels = found["labels"].as_object().into_iter().flatten();
    Ok(Entry { subset: labels.map(|(key, value)| (key.clone(), text(value, "").to_owned())).collect_map(), ..entry })
}

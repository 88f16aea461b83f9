//! Identifies the pods of the ingress controller or gateway that serves a route.

use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_active;
use squall_api::labels::Selector;
use squall_api::{Kind, Object};
use squall_edge::ProfileName;
use squall_workload::known_images::names_ingress_controller;

use super::gateway;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, as_pod, as_service};
use crate::text::items;
use crate::walk::Edge;

const HTTP_PORTS: [i32; 2] = [80, 443];
/// The label of what a controller generates for a Gateway. See GEP-1762 in kubernetes-sigs/gateway-api.
const GATEWAY_LABEL: &str = "gateway.networking.k8s.io/gateway-name";
const MAX_LABEL_LEN: usize = 63;

/// Follows the route's published address to a Service. Failing that, uses the label of the product's usual installation.
pub fn of_route(snapshot: &Snapshot, route: &Object, profile: Option<ProfileName>) -> Edge {
    behind_address(snapshot, route).unwrap_or_else(|| match profile {
        Some(ProfileName::IngressNginx) => labeled("app.kubernetes.io/name=ingress-nginx"),
        Some(ProfileName::Traefik) => labeled("app.kubernetes.io/name=traefik"),
        _ => match gateway::of_route(snapshot, route).as_slice() {
            [gateway] if gateway.meta().name.len() <= MAX_LABEL_LEN => {
                labeled(&format!("{GATEWAY_LABEL}={}", gateway.meta().name))
            }
            _ => Edge::default(),
        },
    })
}

/// Returns the controllers that may have looked at an Ingress without a class.
pub fn of_any_class() -> Edge {
    labeled("app.kubernetes.io/name in (ingress-nginx,traefik)")
}

/// Returns the objects with the labels of an edge.
pub fn objects<'a>(snapshot: &'a Snapshot, edge: &Edge, kind: Kind) -> &'a [Object] {
    (!edge.labels.is_empty())
        .then(|| snapshot.selected(kind, &edge.namespace, &edge.labels, ""))
        .flatten()
        .unwrap_or_default()
}

pub fn pods<'a>(snapshot: &'a Snapshot, edge: &Edge) -> Vec<&'a Pod> {
    objects(snapshot, edge, Kind::Pod).iter().filter_map(as_pod).filter(|pod| is_pod_active(pod)).collect()
}

/// Whether a pod may belong to a controller that could not be identified.
pub fn may_be_controller(pod: &Pod) -> bool {
    let mut names = pod.spec.containers.iter().map(|it| &it.image).chain([&pod.metadata.name]);
    pod.metadata.labels.contains_key(GATEWAY_LABEL) || names.any(|name| names_ingress_controller(name))
}

fn labeled(labels: &str) -> Edge {
    Edge { labels: labels.to_owned(), ..Edge::default() }
}

fn behind_address(snapshot: &Snapshot, route: &Object) -> Option<Edge> {
    let json = match gateway::of_route(snapshot, route).as_slice() {
        [gateway] => gateway.to_json(),
        _ => route.to_json(),
    };
    let status = &json["status"];
    let published = items(&status["loadBalancer"]["ingress"]).first().or(items(&status["addresses"]).first())?;
    let address = ["ip", "hostname", "value"].into_iter().find_map(|field| published[field].as_str())?;
    let services = snapshot.labeled(Kind::Service, &route.meta().namespace, "").iter().filter_map(as_service);
    // Several Services may share an address, each with its own ports.
    let service =
        services.filter(|it| it.spec.ports.iter().any(|port| HTTP_PORTS.contains(&port.port))).find(|it| {
            it.spec.cluster_ip == address
                || it.status.load_balancer.ingress.iter().any(|it| it.ip == address || it.hostname == address)
        })?;
    Some(Edge {
        service: Some(Target::of(service)),
        namespace: service.metadata.namespace.clone(),
        labels: Selector::from_map(&service.spec.selector).to_string(),
    })
}

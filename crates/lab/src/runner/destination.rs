//! Resolves where a `load` step sends its requests. The destination is a Service, at the address that a client inside
//! the cluster would use, or behind an edge.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context;
use squall_api::core::v1::{Service, ServicePort};
use squall_api::{Kind, Object};
use squall_checkers::Destination;
use squall_checkers::service::{Frontend, frontend};
use squall_client::ResourceRef;
use squall_referee::history::World;

use super::arm_state::ArmState;
use super::ingress::{self, Backend};
use crate::scenario::Load;

/// The DNS suffixes that may follow the name and namespace of a Service.
const DOMAINS: [&str; 3] = ["", "svc", "svc.cluster.local"];

/// How often the DNS resolver of grpc-go looks a name up at most, with `fast` timing. It is 30 s in real time.
const GRPC_LOOKUP_INTERVAL: Duration = Duration::from_secs(3);

/// The Service of a load.
pub struct ResolvedService {
    /// The Service's name.
    pub service: String,
    /// The number of the Service port.
    pub port: Option<u16>,
    /// The destination of the requests.
    pub to: Destination,
}

/// Returns the destination of a load, or `None` if its Service cannot be found yet. Waiting cannot fix an error.
pub async fn resolve(state: &ArmState, load: &Load) -> anyhow::Result<Option<ResolvedService>> {
    let Ok(Some(backend)) = backend(state, load).await else { return Ok(None) };
    let service =
        state.runner.state_reader.with_state(|world| world.service(&state.namespace, &backend.service).cloned());
    let Some(service) = service else { return Ok(None) };
    let port = Some(backend.port.as_str()).filter(|port| !port.is_empty());
    let frontend = frontend(&service, port).map_err(anyhow::Error::msg)?;
    let port = match frontend {
        Frontend::Cluster(address) => Some(address.port()),
        Frontend::Endpoints(port) => port.port.try_into().ok(),
    };
    let frontend = match &load.node {
        Some(node) => {
            Frontend::Cluster(state.runner.state_reader.with_state(|world| node_port(world, node, &service, port))?)
        }
        None => frontend,
    };
    let to = destination(state, load, &service, frontend);
    Ok(Some(ResolvedService { service: backend.service, port, to }))
}

/// Returns the address at which `node` serves a port of a Service.
fn node_port(world: &World, node: &str, service: &Service, port: Option<u16>) -> anyhow::Result<SocketAddr> {
    let addresses = world.nodes().filter(|found| found.metadata.name == node).flat_map(|found| &found.status.addresses);
    let address =
        addresses.filter(|address| address.r#type == "InternalIP").find_map(|found| found.address.parse().ok());
    let port = service.spec.ports.iter().find(|found| Some(found.port) == port.map(i32::from) && found.node_port > 0);
    let port = port.with_context(|| {
        format!("a load with `node` needs a node port, and Service {} has none", service.metadata.name)
    })?;
    Ok(SocketAddr::new(address.with_context(|| format!("there is no node {node}"))?, port.node_port.try_into()?))
}

/// Returns the Service that a load names directly, or that its host and path route to.
async fn backend(state: &ArmState, load: &Load) -> Result<Option<Backend>, squall_client::Error> {
    let port = load.port.as_ref().map(ToString::to_string).unwrap_or_default();
    if !load.service.is_empty() {
        return Ok(Some(Backend { service: load.service.clone(), port }));
    }
    if let Some(service) = service_name_of(&load.host, &state.namespace)
        && state.runner.state_reader.with_state(|world| world.service(&state.namespace, service).is_some())
    {
        return Ok(Some(Backend { service: service.to_owned(), port }));
    }
    let is_ingress = |kind: &&Kind| (kind.info().kind, kind.info().group) == ("Ingress", "networking.k8s.io");
    let Some(kind) = Kind::ALL.iter().find(is_ingress) else { return Ok(None) };
    let ingresses = ResourceRef::collection(*kind, &state.namespace);
    let (_, ingresses) = state.runner.client.list(&ingresses, "", "", "").await?;
    let specs = ingresses.iter().filter_map(|object| match object {
        Object::Kept(ingress) => ingress.at(".spec"),
        _ => None,
    });
    Ok(ingress::backend(&specs.collect::<Vec<_>>(), &load.host, &load.path))
}

/// Returns the Service that `host` refers to in `namespace`, for names like `web`, `web.shop` and
/// `web.shop.svc.cluster.local`.
fn service_name_of<'a>(host: &'a str, namespace: &str) -> Option<&'a str> {
    let mut parts = host.splitn(3, '.');
    let name = parts.next()?;
    let host_namespace = parts.next().unwrap_or(namespace);
    let domain = parts.next().unwrap_or_default();
    (host_namespace == namespace && DOMAINS.contains(&domain)).then_some(name)
}

fn destination(state: &ArmState, load: &Load, service: &Service, frontend: Frontend<'_>) -> Destination {
    let name = service.metadata.name.clone();
    let host = if load.host.is_empty() { name.clone() } else { load.host.clone() };
    if let Some(edge) = state.runner.edges.find(&state.namespace, load) {
        return Destination::behind_edge(edge.address(), move |client| edge.pod_of(client), &host, &load.path);
    }
    match frontend {
        Frontend::Cluster(address) => Destination::service(address, &host, &load.path),
        Frontend::Endpoints(port) => {
            let reader = state.runner.state_reader.clone();
            let namespace = state.namespace.clone();
            let port = port.clone();
            let resolve = move || reader.with_state(|world| endpoints(world, &namespace, &name, &port));
            Destination::headless(resolve, state.runner.scaled(GRPC_LOOKUP_INTERVAL), &host, &load.path)
        }
    }
}

/// Returns the addresses of the ready pods, as cluster DNS would for a headless Service.
fn endpoints(world: &World, namespace: &str, service: &str, port: &ServicePort) -> Vec<SocketAddr> {
    let slices = world.slices_of(namespace, service);
    let found = slices.flat_map(|slice| {
        let named_port = slice.ports.iter().find(|found| found.name.as_deref().unwrap_or_default() == port.name);
        let number = named_port.and_then(|port| port.port);
        let ready = slice.endpoints.iter().filter(|endpoint| endpoint.conditions.ready.unwrap_or(true));
        let addresses = ready.flat_map(|endpoint| &endpoint.addresses);
        addresses.filter_map(move |address| format!("{address}:{}", number?).parse().ok())
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_name_of_accepts_cluster_dns_names() {
        for (host, service) in [
            ("web", Some("web")),
            ("web.shop", Some("web")),
            ("web.shop.svc", Some("web")),
            ("web.shop.svc.cluster.local", Some("web")),
            ("web.other", None),
            ("shop.example.com", None),
            ("web.shop.example.com", None),
        ] {
            assert_eq!(service_name_of(host, "shop"), service, "{host}");
        }
    }
}

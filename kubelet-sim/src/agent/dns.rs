//! Computes the cluster's DNS names as CoreDNS does. Performs no I/O.
//!
//! A Service with a cluster IP has its own ports. A headless Service has none: its ports are those of its endpoints.

use std::collections::BTreeMap;
use std::sync::Arc;

use squall_api::core::v1::Service;
use squall_api::discovery::v1::EndpointSlice;
use squall_collections::CollectMap;
use squall_proto::squall::cri::v1 as cri;

use super::routes::slices_by_service;

/// Returns the name of each Service, followed by the names of its ready endpoints.
pub fn host_names(services: &[Arc<Service>], slices: &[Arc<EndpointSlice>]) -> Vec<cri::HostName> {
    let by_service = slices_by_service(slices);
    let mut names = Vec::new();
    for service in services {
        let key = (service.metadata.namespace.as_str(), service.metadata.name.as_str());
        let slices = by_service.get(&key).into_iter().flatten();
        let endpoints: Vec<_> = slices.flat_map(|slice| endpoint_names(service, slice)).collect();
        names.push(service_name(service, &endpoints));
        names.extend(endpoints);
    }
    names
}

fn service_name(service: &Service, endpoints: &[cri::HostName]) -> cri::HostName {
    let name = format!("{}.{}", service.metadata.name, service.metadata.namespace);
    if is_headless(service) {
        let addresses = endpoints.iter().flat_map(|endpoint| endpoint.addresses.clone()).collect();
        return cri::HostName { name, addresses, ports: BTreeMap::new() };
    }
    let spec = &service.spec;
    let address = if spec.r#type == "ExternalName" { &spec.external_name } else { &spec.cluster_ip };
    let addresses = Some(address.clone()).filter(|address| !address.is_empty()).into_iter().collect();
    let ports = spec.ports.iter().map(|port| srv_port(&port.name, &port.protocol, port.port)).collect();
    cri::HostName { name, addresses, ports }
}

/// An endpoint without a host name is named after its address, as in `10-0-0-7`. Such names are left out for a Service
/// with a cluster IP, because no SRV record leads to them, and every node would have to store one for every pod.
fn endpoint_names(service: &Service, slice: &EndpointSlice) -> Vec<cri::HostName> {
    let ports = slice.ports.iter().filter_map(|port| {
        Some(srv_port(port.name.as_deref().unwrap_or_default(), port.protocol.as_deref().unwrap_or("TCP"), port.port?))
    });
    let ready = slice.endpoints.iter().filter(|endpoint| endpoint.conditions.ready.unwrap_or(true));
    let mut names = Vec::new();
    for endpoint in ready.filter(|endpoint| endpoint.hostname.is_some() || is_headless(service)) {
        for address in &endpoint.addresses {
            let host = endpoint.hostname.clone().unwrap_or_else(|| address.replace(['.', ':'], "-"));
            names.push(cri::HostName {
                name: format!("{host}.{}.{}", service.metadata.name, service.metadata.namespace),
                addresses: vec![address.clone()],
                ports: ports.clone().collect_map(),
            });
        }
    }
    names
}

fn is_headless(service: &Service) -> bool {
    service.spec.cluster_ip == "None"
}

/// Returns the prefix of a port's SRV name, such as `_http._tcp`, and its number.
fn srv_port(name: &str, protocol: &str, number: i32) -> (String, u32) {
    (format!("_{name}._{}", protocol.to_ascii_lowercase()), number.unsigned_abs())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    #[test]
    fn names_cover_cluster_ip_headless_and_external_name() {
        let service = |name: &str, spec: Value| {
            Arc::new(from_value(json!({"metadata": {"name": name, "namespace": "shop"}, "spec": spec})).unwrap())
        };
        let slice = |service: &str| {
            let slice = json!({
                "metadata": {"namespace": "shop", "labels": {"kubernetes.io/service-name": service}},
                "ports": [{"name": "http", "protocol": "TCP", "port": 8080}],
                "endpoints": [
                    {"addresses": ["127.64.64.2"], "hostname": "db-0"},
                    {"addresses": ["127.64.64.3"], "hostname": "db-1", "conditions": {"ready": false}},
                    {"addresses": ["127.64.64.4"], "targetRef": {"name": "web-abc"}},
                ],
            });
            Arc::new(from_value(slice).unwrap())
        };
        let ports = json!([{"name": "http", "protocol": "TCP", "port": 80}]);
        let services = [
            service("db", json!({"clusterIP": "127.64.0.9", "externalName": "was.example.com", "ports": ports})),
            service("peers", json!({"clusterIP": "None", "ports": ports})),
            service("mail", json!({"type": "ExternalName", "externalName": "mail.example.com"})),
            service("empty", json!({"clusterIP": "None"})),
        ];
        let found: Vec<String> = host_names(&services, &[slice("db"), slice("peers")])
            .iter()
            .map(|host| format!("{} {} {:?}", host.name, host.addresses.join(","), host.ports))
            .collect();
        let expected = [
            r#"db.shop 127.64.0.9 {"_http._tcp": 80}"#,
            r#"db-0.db.shop 127.64.64.2 {"_http._tcp": 8080}"#,
            "peers.shop 127.64.64.2,127.64.64.4 {}",
            r#"db-0.peers.shop 127.64.64.2 {"_http._tcp": 8080}"#,
            r#"127-64-64-4.peers.shop 127.64.64.4 {"_http._tcp": 8080}"#,
            "mail.shop mail.example.com {}",
            "empty.shop  {}",
        ];
        assert_eq!(found, expected);
    }
}

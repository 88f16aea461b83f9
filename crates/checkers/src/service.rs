//! Finds the address at which a client inside the cluster reaches a Service.

use std::net::SocketAddr;

use squall_api::core::v1::{Service, ServicePort};
use squall_client::{Api, Client, TimedOut, wait_for};

use crate::traffic;

/// How a client reaches a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Frontend<'a> {
    /// Through the cluster IP, which forwards each connection to one endpoint.
    Cluster(SocketAddr),
    /// Directly at the endpoints of this Service port, because the Service is headless.
    Endpoints(&'a ServicePort),
}

/// Returns where a client inside the cluster reaches a Service port. `port` is a name or a number, and defaults to the
/// first port that is not UDP.
///
/// # Errors
/// Returns an error if there is no such port, or if the Service is of type `ExternalName`.
pub fn frontend<'a>(service: &'a Service, port: Option<&str>) -> Result<Frontend<'a>, String> {
    let name = &service.metadata.name;
    let spec = &service.spec;
    if spec.r#type == "ExternalName" {
        return Err(format!("the service {name} is an alias for {}, which is outside the cluster", spec.external_name));
    }
    let is_selected = |found: &&ServicePort| match port {
        Some(port) => found.name == port || found.port.to_string() == port,
        None => found.protocol != "UDP",
    };
    let Some(found) = spec.ports.iter().find(is_selected) else {
        let ports = spec.ports.iter().map(|port| format!("{} {}", port.port, port.name).trim_end().to_owned());
        let requested = port.unwrap_or("for TCP");
        let ports = ports.collect::<Vec<_>>().join(", ");
        return Err(format!("the service {name} has no port {requested}; it has: {ports}"));
    };
    match spec.cluster_ip.as_str() {
        "None" => Ok(Frontend::Endpoints(found)),
        address => match format!("{address}:{}", found.port).parse() {
            Ok(address) => Ok(Frontend::Cluster(address)),
            Err(_) => Err(format!("the service {name} has no address yet")),
        },
    }
}

/// Waits until a Service responds, and returns its cluster address.
pub async fn address(client: &Client, namespace: &str, name: &str) -> Result<SocketAddr, TimedOut> {
    let services: Api<Service> = Api::new(client.clone(), namespace);
    wait_for("the service to respond", || async {
        let service = services.get(name).await.map_err(|error| error.to_string())?;
        match frontend(&service, None)? {
            Frontend::Cluster(address) => match traffic::get(address).await {
                Ok(_) => Ok(address),
                Err(error) => Err(format!("{address}: {error:#}")),
            },
            Frontend::Endpoints(_) => Err(format!("the service {name} is headless")),
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(kind: &str, cluster_ip: &str) -> Service {
        let mut service = Service::default();
        "web".clone_into(&mut service.metadata.name);
        kind.clone_into(&mut service.spec.r#type);
        cluster_ip.clone_into(&mut service.spec.cluster_ip);
        "example.com".clone_into(&mut service.spec.external_name);
        for (port, name, protocol) in [(53, "dns", "UDP"), (80, "http", "TCP"), (9_090, "metrics", "TCP")] {
            let name = name.to_owned();
            let protocol = protocol.to_owned();
            service.spec.ports.push(ServicePort { name, port, protocol, ..ServicePort::default() });
        }
        service
    }

    #[test]
    fn frontend_resolves_every_service_type() {
        let found = |kind: &str, ip: &str, port: Option<&str>| match frontend(&service(kind, ip), port) {
            Ok(Frontend::Cluster(address)) => address.to_string(),
            Ok(Frontend::Endpoints(port)) => format!("endpoints by {}", port.name),
            Err(problem) => problem,
        };
        for kind in ["ClusterIP", "NodePort", "LoadBalancer"] {
            assert_eq!(found(kind, "127.90.64.3", None), "127.90.64.3:80", "{kind}");
        }
        assert_eq!(found("ClusterIP", "127.90.64.3", Some("metrics")), "127.90.64.3:9090");
        assert_eq!(found("ClusterIP", "127.90.64.3", Some("9090")), "127.90.64.3:9090");
        assert_eq!(found("ClusterIP", "None", Some("http")), "endpoints by http");
        let outside = "the service web is an alias for example.com, which is outside the cluster";
        assert_eq!(found("ExternalName", "", None), outside);
        let missing = "the service web has no port https; it has: 53 dns, 80 http, 9090 metrics";
        assert_eq!(found("ClusterIP", "127.90.64.3", Some("https")), missing);
    }
}

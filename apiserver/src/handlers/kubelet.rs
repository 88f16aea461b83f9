//! Connects to the kubelet of a pod's node.

use std::time::Duration;

use squall_api::core::v1::{Container, Node, Pod};
use squall_api::{Error, Kind, Object};
use squall_proto::squall::node::v1::kubelet_client::KubeletClient;
use tonic::transport::{Channel, Endpoint};

use super::Handlers;
use crate::request::{ResourceRef, Subresource};

/// Connection timeout of a kubelet.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

impl Handlers {
    /// Returns the pod of a request. The caller must already be authorized.
    pub(super) async fn pod_of(&self, resource: &ResourceRef) -> Result<Pod, Error> {
        match Object::from_any(&self.registry().get(&resource.with_subresource(Subresource::Whole), "").await?)? {
            Object::Pod(pod) => Ok(*pod),
            _ => Err(Error::not_found(Kind::Pod, &resource.name)),
        }
    }

    /// Returns a lazily connected client for the kubelet of a pod's node.
    pub(super) async fn kubelet_for_pod(&self, pod: &Pod) -> Result<KubeletClient<Channel>, Error> {
        let name = &pod.spec.node_name;
        if name.is_empty() {
            return Err(Error::bad_request(format!("pod {} does not have a host assigned", pod.metadata.name)));
        }
        self.kubelet_for_node(&self.node(name).await?)
    }

    /// Returns a node from this apiserver's local state, which may be stale.
    pub(super) async fn node(&self, name: &str) -> Result<Node, Error> {
        let resource = ResourceRef::object(Kind::Node, "", name);
        match Object::from_any(&self.registry().get(&resource, "0").await?)? {
            Object::Node(node) => Ok(*node),
            _ => Err(Error::not_found(Kind::Node, name)),
        }
    }

    /// Returns a lazily connected client for the kubelet of a node.
    pub(super) fn kubelet_for_node(&self, node: &Node) -> Result<KubeletClient<Channel>, Error> {
        let endpoint =
            Endpoint::from_shared(address_of(node)?).map_err(Error::internal)?.connect_timeout(CONNECT_TIMEOUT);
        let channel = self.registry().network().kubelet(endpoint).map_err(Error::internal)?;
        Ok(KubeletClient::new(channel))
    }
}

fn address_of(node: &Node) -> Result<String, Error> {
    let port = node.status.daemon_endpoints.kubelet_endpoint.port;
    let address = node.status.addresses.iter().find(|address| address.r#type == "InternalIP");
    match address {
        Some(address) if port != 0 => Ok(format!("https://{}:{port}", address.address)),
        _ => Err(Error::internal(format!("node {:?} does not report a kubelet address", node.metadata.name))),
    }
}

/// Returns the name of the container that a request refers to.
pub(super) fn resolve_container(pod: &Pod, requested: &str) -> Result<String, Error> {
    let name = &pod.metadata.name;
    let names = |list: &[Container]| list.iter().map(|c| c.name.clone()).collect::<Vec<_>>();
    let containers = names(&pod.spec.containers);
    let init = names(&pod.spec.init_containers);
    match (requested, containers.as_slice()) {
        ("", [only]) if init.is_empty() => Ok(only.clone()),
        ("", many) => Err(Error::bad_request(format!(
            "a container name must be specified for pod {name}, choose one of: [{}]{}",
            many.join(" "),
            if init.is_empty() {
                String::new()
            } else {
                format!(" or one of the init containers: [{}]", init.join(" "))
            }
        ))),
        (requested, many) if many.iter().chain(&init).any(|known| known == requested) => Ok(requested.to_owned()),
        (requested, _)
            if pod.spec.ephemeral_containers.iter().any(|one| one.ephemeral_container_common.name == requested) =>
        {
            Ok(requested.to_owned())
        }
        (requested, _) => Err(Error::bad_request(format!("container {requested} is not valid for pod {name}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(containers: &[&str]) -> Pod {
        let mut pod = Pod::default();
        pod.metadata.name = "x".to_owned();
        let container = |name: &&str| Container { name: (*name).to_owned(), ..Container::default() };
        pod.spec.containers = containers.iter().map(container).collect();
        pod
    }

    #[test]
    fn container_name_is_optional_for_single_container_pods() {
        let resolve = |pod: &Pod, name| resolve_container(pod, name).map_err(|error| error.to_string());
        assert_eq!(resolve(&pod(&["a"]), ""), Ok("a".to_owned()));
        assert_eq!(
            resolve(&pod(&["a", "b"]), ""),
            Err("a container name must be specified for pod x, choose one of: [a b]".to_owned())
        );
        assert_eq!(resolve(&pod(&["a"]), "z"), Err("container z is not valid for pod x".to_owned()));
    }
}

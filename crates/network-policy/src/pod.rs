//! What policies see of a pod.

use std::borrow::Cow;
use std::net::IpAddr;

use squall_api::core::v1::{Pod, PodSpec};
use squall_api::labels::Labels;

/// The label in which the apiserver repeats the name of each namespace.
pub(crate) const NAMESPACE_NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// The parts of a pod that policies refer to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PodView {
    /// The name of the pod's namespace.
    pub namespace: String,
    /// The labels of the namespace. `kubernetes.io/metadata.name` may be left out.
    pub namespace_labels: Labels,
    /// The labels of the pod.
    pub labels: Labels,
    /// The pod's address. If it is unknown, any `ipBlock` is assumed to contain it.
    pub address: Option<IpAddr>,
    /// The name, protocol and number of each named container port.
    pub named_ports: Vec<(String, String, u16)>,
}

impl PodView {
    /// Describes a pod of a cluster.
    #[must_use]
    pub fn of(pod: &Pod, namespace_labels: Labels) -> Self {
        Self {
            namespace: pod.metadata.namespace.clone(),
            namespace_labels,
            labels: pod.metadata.labels.clone(),
            address: pod.status.pod_ip.parse().ok(),
            named_ports: Self::named_ports_of(&pod.spec),
        }
    }

    /// Returns the named ports of a pod's containers and native sidecars.
    #[must_use]
    pub fn named_ports_of(spec: &PodSpec) -> Vec<(String, String, u16)> {
        let sidecars = spec.init_containers.iter().filter(|init| init.restart_policy.as_deref() == Some("Always"));
        let ports = spec.containers.iter().chain(sidecars).flat_map(|container| &container.ports);
        let named = ports.filter(|port| !port.name.is_empty()).filter_map(|port| {
            Some((port.name.clone(), or_tcp(&port.protocol).to_owned(), u16::try_from(port.container_port).ok()?))
        });
        named.collect()
    }

    /// Returns the numbers of the ports with this name and protocol. Several containers may use the same name.
    pub(crate) fn port_numbers(&self, name: &str, protocol: &str) -> impl Iterator<Item = u16> {
        let ports = self.named_ports.iter();
        ports.filter(move |port| port.0 == name && or_tcp(&port.1) == protocol).map(|(_, _, number)| *number)
    }

    /// Returns the labels of the namespace, including the one with its name.
    pub(crate) fn all_namespace_labels(&self) -> Cow<'_, Labels> {
        let mut labels = Cow::Borrowed(&self.namespace_labels);
        if !labels.contains_key(NAMESPACE_NAME_LABEL) {
            labels.to_mut().insert(NAMESPACE_NAME_LABEL.to_owned(), self.namespace.clone());
        }
        labels
    }
}

/// Applies the default protocol.
pub(crate) fn or_tcp(protocol: &str) -> &str {
    if protocol.is_empty() { "TCP" } else { protocol }
}

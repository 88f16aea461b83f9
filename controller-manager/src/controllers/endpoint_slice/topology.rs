//! The zones of endpoints, and the hints with which nodes implement a Service's `trafficDistribution`.

use squall_api::core::v1::Service;
use squall_api::discovery::v1::{Endpoint, EndpointHints, ForNode, ForZone};
use squall_api::metav1::v1::ObjectMeta;

/// The annotations that ask for topology-aware routing. The first one that a Service has decides.
const TOPOLOGY_MODES: [&str; 2] = ["service.kubernetes.io/topology-aware-hints", "service.kubernetes.io/topology-mode"];

/// Returns the zone of a node.
pub fn zone(node: &ObjectMeta) -> Option<&String> {
    node.labels.get("topology.kubernetes.io/zone").filter(|zone| !zone.is_empty())
}

/// Returns the hints of an endpoint. As in Kubernetes, topology-aware routing overrides `trafficDistribution`.
pub fn hints(service: &Service, endpoint: &Endpoint) -> Option<EndpointHints> {
    let node = match service.spec.traffic_distribution.as_deref()? {
        "PreferClose" | "PreferSameZone" => None,
        "PreferSameNode" => endpoint.node_name.clone().filter(|name| !name.is_empty()),
        _ => return None,
    };
    let mode = TOPOLOGY_MODES.iter().find_map(|key| service.metadata.annotations.get(*key));
    if endpoint.conditions.ready != Some(true) || mode.is_some_and(|mode| mode == "Auto" || mode == "auto") {
        return None;
    }
    (node.is_some() || endpoint.zone.is_some()).then(|| EndpointHints {
        for_zones: endpoint.zone.iter().map(|name| ForZone { name: name.clone() }).collect(),
        for_nodes: node.into_iter().map(|name| ForNode { name }).collect(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn ready_endpoint_is_hinted_for_its_zone_and_node() {
        let zones = json!([{"name": "a"}]);
        let nodes = json!([{"name": "n"}]);
        for (distribution, mode, zone, ready, expected) in [
            (None, "", Some("a"), true, json!(null)),
            (Some("PreferClose"), "", Some("a"), true, json!({"forZones": zones})),
            (Some("PreferSameZone"), "Disabled", Some("a"), true, json!({"forZones": zones})),
            (Some("PreferSameZone"), "Auto", Some("a"), true, json!(null)),
            (Some("PreferSameZone"), "", None, true, json!(null)),
            (Some("PreferSameNode"), "", Some("a"), true, json!({"forZones": zones, "forNodes": nodes})),
            (Some("PreferSameNode"), "", None, true, json!({"forNodes": nodes})),
            (Some("PreferSameNode"), "", Some("a"), false, json!(null)),
        ] {
            let service = json!({"metadata": {"annotations": {"service.kubernetes.io/topology-mode": mode}},
                "spec": {"trafficDistribution": distribution}});
            let endpoint = json!({"nodeName": "n", "zone": zone, "conditions": {"ready": ready}});
            let found = hints(&from_value(service).unwrap(), &from_value(endpoint).unwrap());
            assert_eq!(json!(found), expected, "{distribution:?} {mode} {zone:?} {ready}");
        }
    }
}

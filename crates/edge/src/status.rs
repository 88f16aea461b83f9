//! Decides what an edge publishes in the status of Ingresses, Gateways and routes.
//!
//! The edge fills only a status that no controller has written, and only for classes that it knows. It therefore never
//! competes with a real controller.

use std::net::SocketAddr;

use serde_json::{Value, json};

use crate::detect::{Class, class_of};
use crate::json::{kind, list, parent_gateway, text};

const CONTROLLER: &str = "squall.dev/edge";

/// Returns the status to write into `object` for an edge that listens at `address`, or `None` to leave it alone. `now`
/// is in RFC 3339 form.
#[must_use]
pub fn desired(object: &Value, related: &[&Value], address: SocketAddr, now: &str) -> Option<Value> {
    let is_known = |object: &Value| matches!(class_of(object, related), Class::Known(_));
    let conditions = |names: &[&str]| -> Value {
        let generation = object.pointer("/metadata/generation");
        let condition = |name: &&str| {
            json!({"type": name, "status": "True", "reason": name, "message": "Served by Squall",
                   "lastTransitionTime": now, "observedGeneration": generation.unwrap_or(&json!(0))})
        };
        names.iter().map(condition).collect()
    };
    // The CRDs of Gateway API default each condition to `Unknown`.
    let is_pending = || list(object, "/status/conditions").iter().all(|known| text(known, "/status") == "Unknown");
    let ip = address.ip().to_string();
    match kind(object) {
        "Ingress" if list(object, "/status/loadBalancer/ingress").is_empty() => {
            let entry = json!({"ip": ip, "ports": [{"port": address.port(), "protocol": "TCP"}]});
            let is_served = matches!(class_of(object, related), Class::Known(_) | Class::Unset);
            is_served.then(|| json!({"loadBalancer": {"ingress": [entry]}}))
        }
        "GatewayClass" if is_pending() && is_known(object) => Some(json!({"conditions": conditions(&["Accepted"])})),
        "Gateway" if list(object, "/status/addresses").is_empty() && is_pending() && is_known(object) => Some(json!({
            "addresses": [{"type": "IPAddress", "value": ip}],
            "conditions": conditions(&["Accepted", "Programmed"]),
        })),
        "HTTPRoute" | "GRPCRoute" if list(object, "/status/parents").is_empty() => {
            let is_ours = |gateway: &Value| text(gateway, "/status/addresses/0/value") == ip;
            let parents: Vec<Value> = list(object, "/spec/parentRefs")
                .iter()
                .filter(|parent| parent_gateway(object, parent, related).is_some_and(is_ours))
                .map(|parent| {
                    json!({"parentRef": parent, "controllerName": CONTROLLER, "conditions": conditions(&["Accepted"])})
                })
                .collect();
            (!parents.is_empty()).then(|| json!({"parents": parents}))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(object: &Value, related: &[&Value]) -> Option<Value> {
        desired(object, related, SocketAddr::from(([127, 64, 32, 1], 80)), "2026-01-01T00:00:00Z")
    }

    #[test]
    fn only_empty_status_of_known_class_is_filled() {
        for (class, is_filled) in [("", true), ("nginx", true), ("something", false), ("haproxy", false)] {
            let mut ingress = json!({"kind": "Ingress", "spec": {"ingressClassName": class}});
            assert_eq!(status(&ingress, &[]).is_some(), is_filled, "{class}");
            ingress["status"] = json!({"loadBalancer": {"ingress": [{"hostname": "other"}]}});
            assert_eq!(status(&ingress, &[]), None);
        }
    }

    #[test]
    fn route_is_accepted_once_its_gateway_has_the_address() {
        let mut gateway = json!({"kind": "Gateway", "metadata": {"name": "g"}, "spec": {"gatewayClassName": "eg"},
                                 "status": {"conditions": [{"type": "Accepted", "status": "Unknown"}]}});
        let route = json!({"kind": "HTTPRoute", "spec": {"parentRefs": [{"name": "g"}]}});
        assert_eq!(status(&route, &[&gateway]), None);
        gateway["status"] = status(&gateway, &[]).unwrap();
        assert_eq!(status(&gateway, &[]), None);
        assert_eq!(status(&route, &[&gateway]).unwrap()["parents"][0]["parentRef"], json!({"name": "g"}));
    }
}

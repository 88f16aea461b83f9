//! Diagnoses an Ingress or a load balancer that has no address.

use squall_api::{Kind, Object};

use super::reference;
use super::time_limits::RETRY_SECONDS;
use crate::finding::Finding;
use crate::reason::Reason;
use crate::snapshot::Snapshot;
use crate::text::items;

/// How long a cloud may take to create a load balancer.
const PROVISIONING_SECONDS: i64 = 600;

/// Diagnoses an Ingress, or a Service of the type `LoadBalancer`, that has no address.
pub fn without_address(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let json = object.to_json();
    let spec = &json["spec"];
    let message = match object.kind() {
        _ if !items(&json["status"]["loadBalancer"]["ingress"]).is_empty() => return None,
        Kind::Service if spec["type"] != "LoadBalancer" || !items(&spec["externalIPs"]).is_empty() => return None,
        Kind::Service => "has the type LoadBalancer, but no load balancer controller has given it an address",
        _ => "has no address in status.loadBalancer, because no ingress controller has published one",
    };
    let class = spec["loadBalancerClass"].as_str().or(spec["ingressClassName"].as_str());
    let class = match class.or(json["metadata"]["annotations"]["kubernetes.io/ingress.class"].as_str()) {
        Some(class) => format!(" (class {class})"),
        None if object.kind() == Kind::Service => String::new(),
        None => "; it has no ingressClassName, without which most controllers ignore it".to_owned(),
    };
    let warning = reference::last_warning(snapshot, object);
    let allowed = if warning.is_some() { RETRY_SECONDS } else { PROVISIONING_SECONDS };
    let finding = Finding::stuck(Reason::Address, object, format!("{message}{class}"))
        .advise("install or configure the controller that assigns the address, or expose the pods in another way");
    Some(finding.because(warning).only_if(snapshot.age(object) > allowed).external())
}

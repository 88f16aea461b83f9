//! Explains why a controller does not serve an Ingress.

use squall_edge::Refusal;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::case::Case;
use squall_manifest_files::change::Change;
use squall_manifest_model::RouteFault;

/// Reports an Ingress that its controller does not serve. Squall leaves the remedy to the user, because each remedy
/// changes what is exposed or how requests are matched.
pub fn finding(case: &Case<'_>, fault: &RouteFault, refusal: &Refusal) -> Finding {
    let name = &case.model.services[fault.service].object.name;
    let finding = |pointer: &str, cause: &str, message: String| {
        case.finding_in(fault.document, RULE, pointer, message, Vec::new()).caused_by(format!("{name}/{cause}"))
    };
    let set = |pointer: &str, value: &str| {
        vec![Change::Set { document: fault.document, pointer: pointer.to_owned(), value: value.into() }]
    };
    match refusal {
        Refusal::ClassField(class) => {
            let message = format!("GKE ignores `ingressClassName: {class}`, so it creates no load balancer");
            finding("/spec/ingressClassName", "class", message).with_decision(
                "To have GKE create a load balancer, name the class in the annotation:",
                set("/metadata/annotations/kubernetes.io~1ingress.class", class),
            )
        }
        Refusal::NoNodePort => {
            let message = format!("the target type `instance` needs a node port, but the Service {name} has none");
            let assumption = Some("no IngressClassParams that is defined elsewhere sets the target type `ip`");
            Finding { assumption, ..finding(&fault.pointer, "target-type", message) }
                .with_decision("Use the target type `ip`, or give the Service the type `NodePort`.", Vec::new())
        }
        Refusal::PathType(path) => {
            let pointer = format!("{}/pathType", fault.pointer.trim_end_matches("/backend"));
            let message = format!("ingress-nginx rejects the Ingress: its `pathType` does not allow the path {path}");
            let assumption = Some("`strict-validate-path-type` is on, as it is by default from ingress-nginx 1.12");
            Finding { assumption, ..finding(&pointer, "path-type", message) }.with_decision(
                "Change the type of each path that is a regular expression or has special characters:",
                set(&pointer, "ImplementationSpecific"),
            )
        }
    }
}

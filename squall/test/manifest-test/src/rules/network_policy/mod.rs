//! The rule `network-policy`.

use serde_json::{Value, json};
use squall_collections::CollectMap;
use squall_edge::ProfileName;

use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_files::change::Change;
use squall_manifest_model::{BlockReason, Edge};
use squall_workload::content::network_policy::rule_allowing;

pub const RULE: Rule = Rule(&Declaration {
    id: "network-policy",
    problem: "A NetworkPolicy blocks the requests that an Ingress or a route sends.",
    remedy: "Allow the ingress controller or the load balancer to reach the pod's port.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(network_policy)];

/// Reports NetworkPolicies that keep the edge (the ingress controller or load balancer) from reaching the pods. Squall
/// proposes no automatic fix, because relaxing a policy is the user's decision.
fn network_policy(case: &Case<'_>) -> Option<Finding> {
    let (entry, edge) = (case.workload.entry.as_ref()?, case.workload.edge.as_ref()?);
    let (block, port) = (edge.block.as_ref()?, entry.container_port?);
    let (title, workload) = (edge.title(), &case.workload.title);
    let finding = |pointer: &str, cause: &str, message: String| {
        let finding = case.finding_in(block.document, RULE, pointer, message, Vec::new());
        let assumption = block.condition.or(Some("no other policy in the cluster allows the connection"));
        Finding { assumption, ..finding }.caused_by(cause).advice_if(!block.is_certain())
    };
    let finding = match block.reason {
        BlockReason::Port => {
            let policy = case.model.content(block.document).network_policy()?;
            let message = format!("the policy does not allow port {port}, on which {title} reaches {workload}");
            let Some(pointer) = policy.pointer_of_port(entry.port.port, &entry.port.name) else {
                let text = format!("Add port {port} to the rule that allows the edge.");
                return Some(finding("/spec/ingress", "port", message).with_decision(text, Vec::new()));
            };
            let text = "A policy applies to the port of the pod, not to that of the Service. If no other pod that the \
                        policy selects needs the old port, change it:";
            let finding = finding(&pointer, "port", message);
            let change = Change::Set { document: block.document, pointer, value: port.into() };
            return Some(finding.with_decision(text, vec![change]));
        }
        BlockReason::Address => {
            let message = format!("no policy lets {title}, which is outside the cluster, reach {workload}");
            let text = format!(
                "Selectors match only pods. Allow port {port} from an `ipBlock` with the addresses from which the load \
                 balancer and its health checks connect."
            );
            return Some(finding("/spec/ingress", "address", message).with_decision(text, Vec::new()));
        }
        BlockReason::Controller => {
            finding("/spec/ingress", "controller", format!("no policy lets {title} reach {workload}"))
        }
        BlockReason::OtherNamespaces => {
            let message = format!("the policy allows only namespaces in which {title} does not seem to run");
            finding("/spec/ingress", "other-namespaces", message)
        }
        BlockReason::OtherController(namespace) => {
            let message = format!("the policy allows the namespace {namespace}, but {title} serves the route");
            finding("/spec/ingress", "other-controller", message)
        }
    };
    Some(match allowing_policy(case, edge, port) {
        Some(policy) => finding.with_decision(
            "Check where your controller runs (`edge.namespace` in squall.yaml), and allow its pods on this port:",
            vec![Change::Add(policy)],
        ),
        None => finding.with_decision(
            format!("Allow port {port} from the controller's pods, with a `namespaceSelector` and a `podSelector`."),
            Vec::new(),
        ),
    })
}

/// Returns a policy that allows only the edge to reach `port` of the workload; `None` if the edge's namespace is
/// unknown.
fn allowing_policy(case: &Case<'_>, edge: &Edge, port: i32) -> Option<Value> {
    // The usual installations of ingress-nginx and Traefik use the controller's name as the namespace, and as the value
    // of the label `app.kubernetes.io/name`.
    let usual = matches!(edge.profile.name, ProfileName::IngressNginx | ProfileName::Traefik);
    let usual = usual.then(|| edge.profile.name.to_string());
    let namespace = edge.settings.namespace.as_ref().or(usual.as_ref())?;
    let usual_labels = || usual.iter().map(|name| ("app.kubernetes.io/name".to_owned(), name.clone())).collect_map();
    let labels = edge.settings.labels.clone().unwrap_or_else(usual_labels);
    let object = &case.workload.object;
    let mut metadata = json!({"name": format!("{}-from-edge", object.name)});
    if let Some(own) = case.declared_field("/metadata/namespace") {
        metadata["namespace"] = own.clone();
    }
    let rule = rule_allowing(namespace, &labels, port);
    let spec = json!({"podSelector": case.selector()?, "ingress": [rule]});
    Some(json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}))
}

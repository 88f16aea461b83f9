//! Translates CiliumNetworkPolicies to NetworkPolicies, which the simulation enforces.
//!
//! Where no exact translation exists, the result allows more than Cilium does. The translation drops deny rules and
//! HTTP rules.

use serde_json::{Map, Value, json};
use squall_manifest_files::target::Document;
use squall_manifest_model::{Model, NAMESPACE_NAME_LABEL, items, text};
use squall_objects::ObjectId;

const KIND: &str = "CiliumNetworkPolicy";
const NAMESPACE_LABEL: &str = "io.kubernetes.pod.namespace";
/// The prefix of the labels that an endpoint inherits from its namespace.
const INHERITED_PREFIX: &str = "io.cilium.k8s.namespace.labels.";
/// In `fromEntities` and `toEntities`, these values do not refer to pods.
const OUTSIDE_ENTITIES: [&str; 4] = ["host", "kube-apiserver", "remote-node", "world"];
/// The addresses of simulated pods.
const POD_NETWORK: &str = "127.0.0.0/8";
/// If there are more policies than this, none of them is translated.
const MAX_POLICIES: usize = 200;

/// The NetworkPolicy that replaces a Cilium policy in the simulation.
pub struct Translation {
    /// The index of the Cilium policy among the model's documents.
    pub document: usize,
    pub id: ObjectId,
    pub spec: Value,
}

/// Returns whether the simulation enforces the CiliumNetworkPolicies of a version.
#[must_use]
pub fn enforces_cilium_policies(model: &Model) -> bool {
    !translate(model).is_empty()
}

/// Translates all policies of a version. If any policy cannot be translated (a cluster-wide one, for example), the
/// result is empty. A partial result might block traffic that the missing policy allows.
pub fn translate(model: &Model) -> Vec<Translation> {
    let custom = model.custom.iter().map(|index| (*index, model.document(*index)));
    let policies = Vec::from_iter(custom.filter(|(_, it)| it.kind().ends_with("NetworkPolicy")));
    let translations = policies.iter().map(|(index, policy)| {
        let namespace = policy.namespace_or(&model.target.namespace);
        let id = ObjectId::built_in("NetworkPolicy", namespace, policy.name());
        let has_namesake = model.objects_of("NetworkPolicy").any(|it| it.namespace == namespace && it.name == id.name);
        let id = if has_namesake { ObjectId { name: format!("{}.cilium", id.name), ..id } } else { id };
        let neighbors =
            policies.iter().map(|(_, it)| *it).filter(|it| it.namespace_or(&model.target.namespace) == namespace);
        // A policy with `enableDefaultDeny: false` only allows traffic. The function `spec` copies its rules into the
        // other Cilium policies, but not into plain NetworkPolicies. A plain policy would still block that traffic.
        let is_lost = policy.has("/spec/enableDefaultDeny") && model.objects_of("NetworkPolicy").next().is_some();
        let is_supported = policies.len() <= MAX_POLICIES && !is_lost && policy.kind() == KIND && !policy.has("/specs");
        Some(Translation {
            document: *index,
            id,
            spec: is_supported.then(|| spec(policy, &Vec::from_iter(neighbors)))??,
        })
    });
    let all = translations.collect::<Option<Vec<_>>>().unwrap_or_default();
    all.into_iter().filter(|it| items(&it.spec, "/policyTypes").len() > 0).collect()
}

fn spec(policy: &Document, neighbors: &[&Document]) -> Option<Value> {
    let pods = pod_peer(policy.json.pointer("/spec/endpointSelector")?)?;
    let (mut spec, mut types) = (json!({"podSelector": pods["podSelector"]}), Vec::new());
    // Cilium learns the addresses for `toFQDNs` only from the lookups that a DNS rule sends through its proxy.
    let mut ports =
        neighbors.iter().flat_map(|it| items(&it.json, "/spec/egress")).flat_map(|it| items(it, "/toPorts"));
    let sees_lookups = ports.any(|it| it["rules"]["dns"].is_array());
    for (policy_type, direction, side) in [("Ingress", "ingress", "from"), ("Egress", "egress", "to")] {
        let only_allows = |it: &Document| it.json["spec"]["enableDefaultDeny"][direction] == false;
        // A deny rule also blocks whatever no rule allows.
        let has_rules =
            ["", "Deny"].iter().any(|suffix| items(&policy.json, &format!("/spec/{direction}{suffix}")).len() > 0);
        if only_allows(policy) || !has_rules {
            continue;
        }
        // A policy with `enableDefaultDeny: false` allows traffic without blocking the rest, which a NetworkPolicy
        // cannot express. So add its rules to each blocking policy in the same namespace.
        let sources = neighbors.iter().copied().filter(|it| only_allows(it)).chain([policy]);
        let rules = sources.flat_map(|it| items(&it.json["spec"][direction], ""));
        spec[direction] =
            rules.filter(|it| sees_lookups || it["toFQDNs"].is_null()).filter_map(|it| rule(it, side)).collect();
        types.push(policy_type);
    }
    spec["policyTypes"] = types.into();
    Some(spec)
}

/// Translates one rule. Returns `None` if it has neither peers nor ports, because such a rule allows nothing in Cilium.
fn rule(rule: &Value, side: &str) -> Option<Value> {
    let fields = rule.as_object()?.iter().filter(|(name, _)| *name != "toPorts");
    let lists = fields.filter_map(|(name, list)| Some((name.strip_prefix(side)?, list)));
    let peers = Vec::from_iter(lists.flat_map(|(kind, list)| items(list, "").map(move |item| peer(kind, item))));
    if peers.is_empty() && items(rule, "/toPorts").len() == 0 {
        return None;
    }
    let names_ports = items(rule, "/toPorts").all(|it| items(it, "/ports").len() > 0);
    let ports = items(rule, "/toPorts").filter(|_| names_ports).flat_map(|it| items(it, "/ports")).flat_map(ports);
    // If a peer cannot be translated, leave the list empty. In a NetworkPolicy, an empty list allows all peers or all
    // ports.
    let peers = peers.into_iter().collect::<Option<Vec<_>>>().unwrap_or_default();
    Some(json!({side: peers, "ports": Vec::from_iter(ports)}))
}

/// Translates one peer. Returns `None` if it has no translation. The rule must then allow every peer.
fn peer(kind: &str, item: &Value) -> Option<Value> {
    let outside = json!({"ipBlock": {"cidr": "0.0.0.0/0", "except": [POD_NETWORK]}});
    match kind {
        "Endpoints" => pod_peer(item),
        "CIDR" | "CIDRSet" | "FQDNs" => Some(outside),
        "Entities" => OUTSIDE_ENTITIES.contains(&text(item, "")).then_some(outside),
        _ => None,
    }
}

/// Splits an endpoint selector into a pod selector and a namespace selector. Returns `None` if it has
/// `matchExpressions`, or a label that exists only in Cilium.
fn pod_peer(selector: &Value) -> Option<Value> {
    let (mut pods, mut namespaces) = (Map::new(), Map::new());
    for (key, value) in selector["matchLabels"].as_object().into_iter().flatten() {
        let key = key.trim_start_matches("k8s:").trim_start_matches("any:");
        let value = value.as_str()?.into();
        match key.strip_prefix(INHERITED_PREFIX) {
            Some(key) => namespaces.insert(key.to_owned(), value),
            None if key == NAMESPACE_LABEL => namespaces.insert(NAMESPACE_NAME_LABEL.to_owned(), value),
            None if key.contains(':') || key.starts_with("io.cilium.") => return None,
            None => pods.insert(key.to_owned(), value),
        };
    }
    let mut peer = json!({"podSelector": {"matchLabels": pods}});
    if !namespaces.is_empty() {
        peer["namespaceSelector"] = json!({"matchLabels": namespaces});
    }
    (items(selector, "/matchExpressions").len() == 0).then_some(peer)
}

/// Returns one NetworkPolicy port for each protocol of a Cilium port. A range, a name or 0 becomes all ports.
fn ports(port: &Value) -> impl Iterator<Item = Value> {
    let number = text(port, "/port").parse::<u16>().ok().filter(|number| *number > 0 && port["endPort"].is_null());
    let protocols = ["TCP", "UDP", "SCTP"].into_iter().filter(|it| ["", "ANY", it].contains(&text(port, "/protocol")));
    protocols.map(move |protocol| match number {
        Some(number) => json!({"protocol": protocol, "port": number}),
        None => json!({"protocol": protocol}),
    })
}

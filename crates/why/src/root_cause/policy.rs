//! Evaluates the NetworkPolicies of a cluster, and describes the one that blocks a connection.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use squall_api::core::v1::{Pod, Service, ServicePort};
use squall_api::{Kind, Object};
use squall_network_policy::{Blocked, Direction, Peer, PodView, Policy, blocks_egress, blocks_ingress};
use squall_workload::content::network_policy::{NetworkPolicy, rule_allowing};

use super::endpoints::Receiver;
use super::{edge, service};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod, typed};
use crate::text::listed;
use crate::walk::Edge;

/// Finds a NetworkPolicy that keeps the apiserver from calling the Service of a webhook or an API.
pub fn from_apiserver(snapshot: &Snapshot, reference: &Value) -> Option<Finding> {
    let service: Service = typed(snapshot.find(&service::referenced(reference))??)?;
    let server = *service::pods(snapshot, &service)?.first()?;
    let port = service::target_port(&service, server, reference["port"].as_i64()?.try_into().ok()?)?;
    let policies = policies(snapshot, &service.metadata.namespace);
    let blocked = blocks_ingress(&policies, &Peer::AnyAddress, &view(snapshot, server), "TCP", port.try_into().ok()?)?;
    denial(&blocked, &format!("ingress from the apiserver to port {port} of {}", Target::of(server)))
}

/// Finds a NetworkPolicy that keeps `edge` from a pod behind a port of a Service. Without an edge, the policies must
/// block that port for every client.
pub fn before_service(
    snapshot: &Snapshot,
    service: &Service,
    port: &ServicePort,
    receiver: Receiver<'_>,
    edge: Option<&Edge>,
) -> Option<Finding> {
    let server = Some(receiver.pod).filter(|pod| !pod.spec.host_network)?;
    let number = u16::try_from(receiver.port).ok()?;
    let finding = blocked_ingress(snapshot, server, port, number, edge)
        .or_else(|| blocked_egress(snapshot, edge?, server, number))?;
    // The policies of a network plugin, such as a CiliumNetworkPolicy, may allow more.
    let namespace = &finding.chain.first()?.target.namespace;
    let mut plugins =
        snapshot.custom_kinds().iter().map(|it| it.kind).filter(|it| it.info().kind.ends_with("NetworkPolicy"));
    let is_certain = plugins.all(|kind| {
        snapshot.list(kind, if kind.info().is_namespaced() { namespace } else { "" }).is_some_and(|all| all.is_empty())
    });
    Some(finding.so(Target::of(service), format!("forwards port {} to that port", port.port)).only_if(is_certain))
}

fn blocked_ingress(
    snapshot: &Snapshot,
    server: &Pod,
    port: &ServicePort,
    number: u16,
    edge: Option<&Edge>,
) -> Option<Finding> {
    let namespace = &server.metadata.namespace;
    let to = snapshot.policies(namespace).next().map(|_| view(snapshot, server))?;
    let isolating = snapshot.policies(namespace).filter(|(_, policy)| policy.isolates(&to, Direction::Ingress));
    let policies: Vec<Policy> = match edge {
        Some(_) => isolating.map(|(_, it)| it.clone()).collect(),
        None => isolating.map(|(it, _)| for_any_client(it)).collect(),
    };
    let judge = |peer: &Peer| blocks_ingress(&policies, peer, &to, &port.protocol, number);
    let known = edge.map(|edge| edge::pods(snapshot, edge)).unwrap_or_default();
    // A policy that admits a pod without labels, in a namespace without labels, admits every controller.
    let stranger = known.is_empty().then(|| Peer::Pod(PodView::default()));
    let of_stranger = stranger.iter().map(judge).collect::<Option<Vec<_>>>()?;
    let clients = if known.is_empty() && edge.is_some() { possible_controllers(snapshot, namespace) } else { known };
    // A pod in the network of its node connects from that node's address, which policies usually admit.
    let verdicts = clients.iter().map(|pod| judge(&Peer::Pod(view(snapshot, pod))).filter(|_| !pod.spec.host_network));
    let verdicts = verdicts.collect::<Option<Vec<_>>>()?.into_iter().chain(of_stranger);
    let blocked = verdicts.max_by_key(|blocked| blocked.is_port_only)?;
    let client = if edge.is_some() { "the route's controller" } else { "any client" };
    let finding = denial(&blocked, &format!("ingress from {client} to port {number} of {}", Target::of(server)))?;
    if clients.is_empty() && judge(&Peer::AnyPodElsewhere).is_none() {
        let message = format!("admits only some pods to port {number}, and no pod of the route's controller was found");
        return Some(Finding::progressing(Reason::NetworkPolicy, target_of(blocked.policies.first()?)?, message));
    }
    let closest = snapshot.find(&target_of(blocked.policies.first()?)?)??;
    let fix = allow_target_port(closest, port, number).filter(|_| blocked.is_port_only);
    Some(finding.remedies(fix.or_else(|| allow_edge(snapshot, closest, edge?, number))))
}

fn blocked_egress(snapshot: &Snapshot, edge: &Edge, server: &Pod, number: u16) -> Option<Finding> {
    let denials = edge::pods(snapshot, edge).into_iter().map(|client| {
        let policies = Some(policies(snapshot, &client.metadata.namespace))
            .filter(|all| !all.is_empty() && !client.spec.host_network)?;
        let blocked =
            blocks_egress(&policies, &view(snapshot, client), &Peer::Pod(view(snapshot, server)), "TCP", number)?;
        denial(&blocked, &format!("egress from the route's controller to port {number} of {}", Target::of(server)))
    });
    denials.collect::<Option<Vec<_>>>()?.pop()
}

/// Proposes a rule that lets the pods of `edge` reach the port `number`, and no other client.
fn allow_edge(snapshot: &Snapshot, policy: &Object, edge: &Edge, number: u16) -> Option<Remedy> {
    let pods = edge::pods(snapshot, edge);
    let home = &pods.first()?.metadata.namespace;
    let labels = edge.labels.split(',').map(|it| it.split_once('=').map(|(key, value)| (key.into(), value.into())));
    let rule = rule_allowing(home, &labels.collect::<Option<_>>()?, number.into());
    let (path, value) = match policy.to_json()["spec"]["ingress"].is_array() {
        true => ("/spec/ingress/-", rule),
        false => ("/spec/ingress", json!([rule])),
    };
    let patch = Action::json_patch(policy, json!([{"op": "add", "path": path, "value": value}]));
    let scope = if policy.to_json()["spec"]["podSelector"] == json!({}) {
        "in the namespace"
    } else {
        "that the policy selects"
    };
    pods.iter().all(|pod| pod.metadata.namespace == *home).then(|| {
        Remedy::new(format!("let the controller in namespace {home} reach port {number}"), [patch])
            .but(format!("the controller reaches this port of every pod {scope}"))
    })
}

/// Reads a policy as if each of its rules allowed every client.
fn for_any_client(policy: &Object) -> Policy {
    let mut json = policy.to_json();
    for rule in json["spec"]["ingress"].as_array_mut().into_iter().flatten() {
        rule["from"] = json!([]);
    }
    Policy::from_json(&json, &policy.meta().namespace)
}

/// Returns the pods that may belong to a controller that could not be identified, one for each set of labels.
fn possible_controllers<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Pod> {
    let mut seen = BTreeSet::new();
    let all = snapshot.labeled(Kind::Pod, namespace, "").iter().filter_map(as_pod);
    all.filter(|pod| edge::may_be_controller(pod) && seen.insert((&pod.metadata.namespace, &pod.metadata.labels)))
        .collect()
}

/// Proposes to add the pod's port `number` to a rule that names the Service's `port` instead.
fn allow_target_port(policy: &Object, port: &ServicePort, number: u16) -> Option<Remedy> {
    let pointer =
        NetworkPolicy::read(&policy.to_json(), &policy.meta().namespace).pointer_of_port(port.port, &port.name)?;
    let entry = json!({"port": number, "protocol": port.protocol});
    let patch = json!([{"op": "add", "path": pointer.strip_suffix("/port")?, "value": entry}]);
    let summary = format!("allow port {number}, because a policy applies to the pod's port and not to the Service's");
    Some(
        Remedy::new(summary, [Action::json_patch(policy, patch)])
            .but("the rule's clients reach this port of every pod that the policy selects"),
    )
}

/// Describes a policy whose selector leaves out `server`. The remedy adds that pod's label values to the selector.
pub fn narrow_policy(policy: &Object, server: &Pod) -> Option<Finding> {
    let selector = &policy.to_json()["spec"]["podSelector"];
    let mut expressions = crate::text::items(&selector["matchExpressions"]).to_vec();
    let mut removed = serde_json::Map::new();
    for (key, value) in selector["matchLabels"].as_object()? {
        let actual = server.metadata.labels.get(key)?;
        if value != actual {
            expressions.push(json!({"key": key, "operator": "In", "values": [value, actual]}));
            removed.insert(key.clone(), Value::Null);
        }
    }
    let message = format!(
        "would allow the call, but does not select {}, whose label {} differs",
        Target::of(server),
        removed.keys().next()?
    );
    let patch = json!({"spec": {"podSelector": {"matchLabels": removed, "matchExpressions": expressions}}});
    let remedy = Remedy::new("make the policy select the pods of both revisions", [Action::merge(policy, patch)]);
    let finding = Finding::stuck(Reason::NetworkPolicy, policy, message).remedies([remedy]);
    Some(finding.advise("select the pods by labels that do not change between versions"))
}

pub fn denial(blocked: &Blocked<'_>, what: &str) -> Option<Finding> {
    let others: Vec<&str> = blocked.policies.iter().skip(1).map(|policy| policy.name.as_str()).collect();
    let others = if others.is_empty() { "any other policy".to_owned() } else { listed(others, " or ") };
    let message = format!("does not allow {what}, and neither does {others}");
    let finding = Finding::stuck(Reason::NetworkPolicy, target_of(blocked.policies.first()?)?, message);
    Some(
        finding.advise(
            "if this connection is intended, add a rule for it, or give the pod the labels that a rule selects",
        ),
    )
}

pub fn target_of(policy: &Policy) -> Option<Target> {
    Some(Target::new(Kind::from_user_name("networkpolicies")?, &policy.namespace, &policy.name))
}

pub fn policies(snapshot: &Snapshot, namespace: &str) -> Vec<Policy> {
    snapshot.policies(namespace).map(|(_, policy)| policy.clone()).collect()
}

pub fn view(snapshot: &Snapshot, pod: &Pod) -> PodView {
    let namespace = snapshot.get(Kind::Namespace, "", &pod.metadata.namespace);
    PodView::of(pod, namespace.map(|it| it.meta().labels.clone()).unwrap_or_default())
}

//! Rules about the ingress controller or load balancer in front of a workload.

use serde_json::{Value, json};
use squall_api::duration;
use squall_edge::{ProfileName, Targets};
use squall_referee::evidence::CauseKind;

use super::Case;
use crate::change::{Change, escape};
use crate::check::Check;
use crate::escape::shell_word;
use crate::finding::{Finding, Symptom};
use crate::model::{
    AUTO_MODE_GATE_LABEL, BlockReason, Edge, FaultKind, GATE_LABEL, NAMESPACE_NAME_LABEL, RouteFault, Strategy, items,
};
use crate::observation::ClientKind;
use crate::plan::shortens_pauses;
use crate::rule::Rule;

/// Reports a route that cannot deliver its requests to one of the workload's Services.
pub fn route(case: &Case<'_>) -> Option<Finding> {
    let faults = &case.workload.edge.as_ref()?.faults;
    // If a Service selects several workloads, report its routes only for the first one that has them.
    let is_own = |fault: &&RouteFault| {
        let has_it = |index: &&usize| case.model.workloads[**index].edge.iter().any(|edge| edge.faults.contains(fault));
        case.model.services[fault.service].workloads.iter().find(has_it) == Some(&case.index)
    };
    let fault = faults.iter().min_by_key(|fault| !fault.is_certain).filter(is_own)?;
    let service = &case.model.services[fault.service];
    let name = &service.object.name;
    let finding = |field: &str, cause: &str, message: String| {
        let pointer = field_pointer(case, fault, field);
        let finding = case.finding_in(fault.document, Rule::Route, &pointer, message, Vec::new());
        finding.caused_by(format!("{name}/{cause}")).advice_if(!fault.is_certain)
    };
    let finding = match &fault.kind {
        FaultKind::Port { written, .. } => {
            let ports: Vec<String> = service.spec.ports.iter().map(|port| port.port.to_string()).collect();
            let named = written.as_ref().map_or("no port".to_owned(), |port| format!("the port {port}"));
            let message = format!("the route names {named}, but the Service {name} has only {}", ports.join(", "));
            let assumption = fault
                .may_be_nginx
                .then_some("the controller is not ingress-nginx, which also accepts the Service's `targetPort`");
            Finding { assumption, ..finding("port", "port", message) }
        }
        FaultKind::Name { written, .. } => {
            let message = format!("the route names the Service {written}, but the manifests define {name}");
            let assumption = Some("no Service with that name is defined elsewhere");
            Finding { assumption, ..finding("name", "name", message) }
        }
        FaultKind::Grant { .. } => {
            let namespace = &service.object.namespace;
            let message = format!("no ReferenceGrant in {namespace} lets the route use the Service {name}");
            let assumption = Some("no such ReferenceGrant is defined elsewhere");
            let text = "The Gateway rejects the reference. If the route's namespace may expose this Service, add:";
            let finding = Finding { assumption, ..finding("namespace", "grant", message) };
            return Some(finding.with_decision(text, vec![Change::Add(reference_grant(case, fault))]));
        }
        FaultKind::Timeout { timeout, needed } => {
            let (timeout, needed) = (duration::format(*timeout), duration::format(*needed));
            let message = format!("the edge gives up after {timeout}, but a request can take {needed}");
            let assumption = (!fault.is_certain).then_some("the edge has its default timeout");
            let text = format!(
                "Raise the timeout above {needed}, or make the request faster. A longer timeout also keeps users \
                 waiting longer for a pod that hangs. If the timeout is set elsewhere, state it as \
                 `edge.requestTimeout` in squall.yaml."
            );
            return Some(Finding { assumption, ..finding("", "timeout", message) }.with_decision(text, Vec::new()));
        }
    };
    Some(with_corrected_backends(case, finding, fault, faults))
}

/// Adds the remedy for the backends that name a wrong port or name instead of the Service of `first`.
fn with_corrected_backends(case: &Case<'_>, finding: Finding, first: &RouteFault, all: &[RouteFault]) -> Finding {
    let wrong = all.iter().filter(|fault| {
        fault.service == first.service && matches!(fault.kind, FaultKind::Port { .. } | FaultKind::Name { .. })
    });
    let Some(changes) = wrong.clone().map(|fault| correction(case, fault)).collect::<Option<Vec<Change>>>() else {
        return finding
            .with_decision("Name the Service and one of its ports, or add the port to the Service.", Vec::new());
    };
    let is_guess = wrong.clone().any(|fault| matches!(fault.kind, FaultKind::Name { is_typo: false, .. }));
    // Requests go only to the entry, so no run can verify the route to another Service.
    let is_entry = case.workload.entry.as_ref().is_some_and(|entry| entry.service == first.service);
    if !first.is_certain && matches!(first.kind, FaultKind::Port { .. }) {
        let text = "ingress-nginx also accepts the Service's `targetPort`, but other controllers fail every request. \
                    To be independent of the controller, name the Service's port:";
        finding.with_decision(text, changes)
    } else if is_guess || !is_entry {
        finding.with_decision("If the route is meant for this Service, change it:", changes)
    } else {
        finding.with_fix(changes, Symptom::EdgeUnreachable, None)
    }
}

/// Returns the change that corrects the name or the port of a backend; `None` if there is no evident one.
fn correction(case: &Case<'_>, fault: &RouteFault) -> Option<Change> {
    // The backends of an action of AWS are inside the text of an annotation.
    if !fault.pointer.starts_with("/spec/") {
        return None;
    }
    let service = &case.model.services[fault.service];
    let set = |pointer: String, value: Value| Some(Change::Set { document: fault.document, pointer, value });
    if matches!(fault.kind, FaultKind::Name { .. }) {
        return set(field_pointer(case, fault, "name"), service.object.name.as_str().into());
    }
    let port = &service.spec.ports[fault.port_index?];
    let pointer = field_pointer(case, fault, "port");
    let route = case.model.document(fault.document);
    if route.kind() != "Ingress" {
        return set(pointer, port.port.into());
    }
    match route.json.pointer(&pointer)?.get("name") {
        None => set(format!("{pointer}/number"), port.port.into()),
        Some(_) if port.name.is_empty() => set(pointer, json!({"number": port.port})),
        Some(_) => set(format!("{pointer}/name"), port.name.as_str().into()),
    }
}

/// Returns the JSON pointer of a field of a backend. An Ingress has the fields one level deeper than other routes.
fn field_pointer(case: &Case<'_>, fault: &RouteFault, field: &str) -> String {
    let nested = format!("{}/service", fault.pointer);
    match case.model.document(fault.document).json.pointer(&nested) {
        _ if field.is_empty() => fault.pointer.clone(),
        Some(_) => format!("{nested}/{field}"),
        None => format!("{}/{field}", fault.pointer),
    }
}

fn reference_grant(case: &Case<'_>, fault: &RouteFault) -> Value {
    let route = case.model.document(fault.document);
    let service = &case.model.services[fault.service].object;
    let namespace = route.namespace_or(&case.model.target.namespace);
    json!({
        "apiVersion": "gateway.networking.k8s.io/v1beta1",
        "kind": "ReferenceGrant",
        "metadata": {"name": format!("{}-from-{namespace}", service.name), "namespace": service.namespace},
        "spec": {
            "from": [{"group": route.group(), "kind": route.kind(), "namespace": namespace}],
            "to": [{"group": "", "kind": "Service", "name": service.name}],
        },
    })
}

/// Reports NetworkPolicies that keep the edge from the pods. To open a policy is always the user's decision.
pub fn network_policy(case: &Case<'_>) -> Option<Finding> {
    let (entry, edge) = (case.workload.entry.as_ref()?, case.workload.edge.as_ref()?);
    let (block, port) = (edge.block.as_ref()?, entry.container_port?);
    let (title, workload) = (edge.title(), &case.workload.title);
    let finding = |pointer: &str, cause: &str, message: String| {
        let finding = case.finding_in(block.document, Rule::NetworkPolicy, pointer, message, Vec::new());
        let assumption = block.condition.or(Some("no other policy in the cluster allows the connection"));
        Finding { assumption, ..finding }.caused_by(cause).advice_if(!block.is_certain())
    };
    let finding = match block.reason {
        BlockReason::Port => {
            let policy = &case.model.document(block.document).json;
            let message = format!("the policy does not allow port {port}, on which {title} reaches {workload}");
            let Some(pointer) = pointer_of_port(policy, entry.port.port, &entry.port.name) else {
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

/// Returns the JSON pointer of the port in a policy that has the number or the name of a Service port.
fn pointer_of_port(policy: &Value, number: i32, name: &str) -> Option<String> {
    items(policy, "/spec/ingress").enumerate().find_map(|(rule_index, rule)| {
        let is_meant = |port: &Value| (port["port"] == number || port["port"] == name) && port["endPort"].is_null();
        Some(format!("/spec/ingress/{rule_index}/ports/{}/port", items(rule, "/ports").position(is_meant)?))
    })
}

/// Returns a policy that allows only the edge, on one port of one workload; `None` if the edge's place is unknown.
fn allowing_policy(case: &Case<'_>, edge: &Edge, port: i32) -> Option<Value> {
    // The charts of these controllers use one name for the namespace and the label.
    let usual = matches!(edge.profile.name, ProfileName::IngressNginx | ProfileName::Traefik);
    let usual = usual.then(|| edge.profile.name.to_string());
    let namespace = edge.settings.namespace.as_ref().or(usual.as_ref())?;
    let usual_labels = || usual.iter().map(|name| ("app.kubernetes.io/name".to_owned(), name.clone())).collect();
    let labels = edge.settings.labels.clone().unwrap_or_else(usual_labels);
    let object = &case.workload.object;
    let mut peer = json!({"namespaceSelector": {"matchLabels": {NAMESPACE_NAME_LABEL: namespace}}});
    if !labels.is_empty() {
        peer["podSelector"] = json!({"matchLabels": labels});
    }
    let mut metadata = json!({"name": format!("{}-from-edge", object.name)});
    if let Some(own) = case.declared_field("/metadata/namespace") {
        metadata["namespace"] = own.clone();
    }
    let rule = json!({"from": [peer], "ports": [{"port": port}]});
    let spec = json!({"podSelector": case.selector()?, "ingress": [rule]});
    Some(json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}))
}

/// Reports pods that count as ready before a load balancer of AWS uses them, so that the old pods go too early.
pub fn readiness_gate(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let edge = workload.edge.as_ref().filter(|edge| !edge.has_readiness_gates && !edge.is_broken)?;
    let is_aws = matches!(edge.profile.name, ProfileName::AwsAlb | ProfileName::AwsNlb);
    let overlaps = case.overlaps_during_rollout() && workload.strategy != Strategy::Recreate;
    if !is_aws || edge.profile.targets != Targets::Pods || !overlaps {
        return None;
    }
    let symptom = Symptom::ClientLost(ClientKind::Edge, CauseKind::Unregistered);
    // A drain of the only pod is an outage with or without a gate.
    let candidates: &[Check] = if workload.has_one_pod() { &[Check::Rollout] } else { &[Check::Rollout, Check::Drain] };
    let checks = case.checks_showing(symptom, candidates)?;
    if let Some(rollout) = workload.rollout().filter(|rollout| rollout.switches_service()) {
        let message = format!("a rollout switches the Service to pods that {} does not use yet", edge.title());
        let text = "Readiness gates do not help when a selector changes. Use a canary with `pingPong`, or the target \
                    type `instance`.";
        let finding = case.finding(Rule::ReadinessGate, rollout.pointer(), message, checks);
        return Some(finding.caused_by("switch").advice_if(true).with_decision(text, Vec::new()));
    }
    // `minReadySeconds` and long pauses pace a rollout, but not a drain.
    let is_drain_only = !checks.contains(&Check::Rollout) || workload.rollout().is_some_and(shortens_pauses);
    let message = format!("old pods are removed before {} uses the new ones", edge.title());
    let label = gate_label(case);
    let is_stated_off = edge.settings.readiness_gates == Some(false);
    if let Some(namespace) = case.model.namespace_of(workload) {
        let pointer = format!("/metadata/labels/{}", escape(label));
        let finding = case.finding_in(namespace.document, Rule::ReadinessGate, &pointer, message, checks);
        let change = Change::Set { document: namespace.document, pointer, value: "enabled".into() };
        let trade_off =
            "rollouts in the namespace wait for the load balancer's health checks; only new pods get the gate";
        return Some(finding.advice_if(is_drain_only).with_fix(vec![change], symptom, Some(trade_off)));
    }
    let service = &case.model.services[workload.entry.as_ref()?.service];
    let document = edge.route_document.unwrap_or(service.object.document);
    let finding = case.finding_in(document, Rule::ReadinessGate, "", message, checks);
    let assumption = (!is_stated_off).then_some(
        "the namespace lacks the label that adds readiness gates; otherwise set `edge: {readinessGates: true}` in \
         squall.yaml",
    );
    let text = format!(
        "Run `kubectl label namespace {} {label}=enabled`. For rollouts, a `minReadySeconds` above {} also helps.",
        shell_word(&workload.object.namespace),
        edge.profile.registration_delay.as_secs()
    );
    Some(Finding { assumption, ..finding }.advice_if(is_drain_only || !is_stated_off).with_decision(text, Vec::new()))
}

/// Returns the namespace label that adds readiness gates. EKS Auto Mode has its own.
fn gate_label(case: &Case<'_>) -> &'static str {
    let is_auto_mode = case.model.objects.iter().any(|object| {
        let spec = &object.json["spec"];
        spec["controller"] == "eks.amazonaws.com/alb" || spec["loadBalancerClass"] == "eks.amazonaws.com/nlb"
    });
    if is_auto_mode { AUTO_MODE_GATE_LABEL } else { GATE_LABEL }
}

#[cfg(test)]
mod tests;

//! Finds the node on which a pod most nearly fits, and describes why the pod does not fit there.

use std::collections::BTreeSet;

use squall_api::core::v1::{Node, NodeSelector, Pod, Taint};
use squall_api::labels::Selector;
use squall_scheduling::label;
use squall_scheduling::pod_affinity::affinity_terms;
use squall_scheduling::spread::Spread;

use super::fit::{self, Fit, Obstacle};
use super::time_limits::RETRY_SECONDS;
use super::workload::Workload;
use super::{node, termination};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::text::{counted, format_amount, format_taint, listed};

/// Returns the root cause, or `None` if the known objects leave room for the pod.
pub fn find(workload: &Workload<'_>, fit: &Fit<'_>) -> Option<Finding> {
    let weigh = |obstacle: &Obstacle<'_>| weight(workload, obstacle);
    let is_unread = |node: &Node| fit.cluster.unread_nodes.contains(node.metadata.name.as_str());
    let evaluated = fit.cluster.nodes.values().map(|node| (*node, fit.obstacles(node)));
    // If a node's pods were not read, the node may have an unknown obstacle. Do not assume that the pod fits there.
    let (node, obstacles) = evaluated
        .filter(|(node, obstacles)| {
            !obstacles.is_empty() || !is_unread(node) || fit.cluster.pods.iter().all(|pod| workload.owns(pod))
        })
        .min_by_key(|(node, obstacles)| (obstacles.iter().map(weigh).sum::<usize>(), is_unread(node)))?;
    Some(describe(workload, fit, node, obstacles.into_iter().max_by_key(weigh)?))
}

/// Scores an obstacle. The higher the score, the more likely it is that the node was never meant for the pod.
fn weight(workload: &Workload<'_>, obstacle: &Obstacle<'_>) -> usize {
    match obstacle {
        Obstacle::Volume(_) => 1000,
        Obstacle::Taint(taint) if is_control_plane(taint) => 200,
        Obstacle::Labels => 100,
        Obstacle::Taint(_) => 50,
        Obstacle::NotReady | Obstacle::TooSmall(_) | Obstacle::MissingTopology(_) => 20,
        Obstacle::Cordoned | Obstacle::Affinity(_) => 10,
        Obstacle::Full(_) => 4,
        Obstacle::AntiAffinity { holder, .. } | Obstacle::HostPort { holder, .. } => match () {
            () if holder.metadata.deletion_timestamp.is_some() => 1,
            () if workload.is_old(holder) => 2,
            // This node already runs a replica. Prefer to explain why another node cannot run one.
            () if workload.owns(holder) => 45,
            () => 5,
        },
        Obstacle::Spread(_) => 3,
    }
}

fn describe(workload: &Workload<'_>, fit: &Fit<'_>, node: &Node, obstacle: Obstacle<'_>) -> Finding {
    let name = &node.metadata.name;
    let of_node = |reason, message: String| Finding::stuck(reason, Target::of(node), message);
    match obstacle {
        Obstacle::Volume(volume) => {
            let rule = fit
                .cluster
                .volumes
                .iter()
                .find(|(other, _)| *other == volume)
                .map(|(_, selector)| format_terms(selector));
            let is_excluded = |node: &&Node| {
                fit.obstacles(node).iter().any(|it| matches!(it, Obstacle::Volume(other) if *other == volume))
            };
            let lack = match fit.cluster.nodes.values().all(is_excluded) {
                true => "the cluster has no such node",
                false => "no such node can take the pod",
            };
            let message = format!("can be used only on a node with {}, and {lack}", rule.unwrap_or_default());
            Finding::stuck(Reason::VolumeZone, volume, message)
                .advise("add a node that can reach the volume, or restore its data into a new claim")
        }
        Obstacle::Taint(taint) => with_volume(fit, tainted(workload, fit.pod, node, taint)),
        Obstacle::Labels => with_volume(fit, unmatched_labels(workload, fit)),
        Obstacle::MissingTopology(key) => {
            of_node(Reason::Spread, format!("lacks the label {key}, over which the pods must spread"))
                .advise(format!("label the nodes with {key}"))
        }
        Obstacle::NotReady => with_volume(fit, node::dead_node(workload.snapshot, name)),
        Obstacle::Cordoned => with_volume(fit, of_node(Reason::Cordoned, "is cordoned".to_owned())),
        Obstacle::TooSmall(resource) | Obstacle::Full(resource) => {
            with_volume(fit, lacks_resource(workload, fit, node, resource))
        }
        Obstacle::Affinity(term) => {
            // One pod must match all terms.
            let selectors: Vec<String> = (affinity_terms(&fit.pod.spec).iter())
                .filter_map(|term| Some(Selector::from_label_selector(term.label_selector.as_ref())?.to_string()))
                .collect();
            of_node(
                Reason::Affinity,
                format!(
                    "shares its {} with no pod that matches {}, which the pod's affinity requires",
                    term.topology_key,
                    selectors.join(" and ")
                ),
            )
            .advise("start the pods that the affinity selects, or correct its selector and namespaces")
            .only_if(workload.has_waited(fit.pod, RETRY_SECONDS))
        }
        Obstacle::Spread(index) => skewed(workload, fit, &fit.spreads[index]),
        Obstacle::AntiAffinity { holder, topology_key } => {
            let message = format!(
                "runs on {}, and required anti-affinity keeps the new pod out of the same {topology_key}",
                holder.spec.node_name
            );
            let finding = held_by(workload, Reason::AntiAffinity, holder, &message);
            match shared_labels(holder, fit.pod).filter(|_| !workload.owns(holder)) {
                Some(labels) => finding
                    .so(Target::of(fit.pod), format!("is of another workload, but the rule selects both by {labels}"))
                    .advise(
                        "if the rule is meant for the replicas of one workload, select a label that only they have",
                    ),
                None => finding.advise(format!("add a node with another {topology_key}")),
            }
        }
        Obstacle::HostPort { holder, port } => {
            held_by(workload, Reason::HostPort, holder, &format!("holds host port {port} on {name}")).advise(
                match squall_api::node_affinity::pinned_to(&fit.pod.spec) {
                    Some(_) => "use another host port or a Service",
                    None => "use another host port or a Service, or add a node",
                },
            )
        }
    }
}

/// Searches the required anti-affinity of both pods, and returns a selector that matches both.
fn shared_labels(one: &Pod, other: &Pod) -> Option<Selector> {
    let rules = [one, other].into_iter().filter_map(|pod| pod.spec.affinity.as_ref()?.pod_anti_affinity.as_ref());
    let terms = rules.flat_map(|rule| &rule.required_during_scheduling_ignored_during_execution);
    let mut selectors = terms.filter_map(|term| Selector::from_label_selector(term.label_selector.as_ref()));
    selectors.find(|selector| selector.matches(&one.metadata.labels) && selector.matches(&other.metadata.labels))
}

/// Adds the volume, if any, that keeps the pod from using other nodes.
fn with_volume(fit: &Fit<'_>, finding: Finding) -> Finding {
    match fit.cluster.volumes.first() {
        Some((volume, selector)) => {
            finding.so(*volume, format!("ties the pod to nodes with {}", format_terms(selector)))
        }
        None => finding,
    }
}

fn held_by(workload: &Workload<'_>, reason: Reason, holder: &Pod, message: &str) -> Finding {
    let role = match () {
        () if holder.metadata.deletion_timestamp.is_some() => {
            return termination::of_pod(workload.snapshot, holder).so(Target::of(holder), format!("still {message}"));
        }
        () if workload.is_old(holder) => "an old pod".to_owned(),
        () if workload.owns(holder) => "another replica".to_owned(),
        () => format!("in namespace {}", holder.metadata.namespace),
    };
    Finding::stuck(reason, Target::of(holder), format!("({role}) {message}"))
}

fn is_control_plane(taint: &Taint) -> bool {
    matches!(
        taint.key.strip_prefix("node-role.kubernetes.io/"),
        Some("control-plane" | "controlplane" | "master" | "etcd")
    )
}

fn tainted(workload: &Workload<'_>, pod: &Pod, node: &Node, taint: &Taint) -> Finding {
    let finding = Finding::stuck(
        Reason::Taints,
        Target::of(node),
        format!("has the taint {}, which the pod does not tolerate", format_taint(taint)),
    );
    if is_control_plane(taint) {
        finding.advise("add a worker node: the taint reserves this node for the control plane")
    } else if taint.key.starts_with("node.") {
        // Kubernetes, cloud providers and network plugins set such taints while a node has a problem.
        finding
            .advise("repair the node's condition, after which the taint is removed automatically")
            .only_if(workload.has_waited(pod, RETRY_SECONDS))
    } else {
        let toleration = serde_json::json!({"key": taint.key, "value": taint.value, "effect": taint.effect});
        finding.advise(format!(
            "if the tainted nodes are meant for this workload, add the toleration {toleration} to its template"
        ))
    }
}

fn unmatched_labels(workload: &Workload<'_>, fit: &Fit<'_>) -> Finding {
    let spec = &fit.pod.spec;
    let selector = spec.node_selector.iter().map(|(key, value)| {
        let present: BTreeSet<&str> = fit.cluster.nodes.values().filter_map(|node| label(node, key)).collect();
        if present.is_empty() || present.contains(value.as_str()) {
            return format!("{key}={value}");
        }
        format!("{key}={value} (nodes have {})", listed(present, ", "))
    });
    let affinity = spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let required = affinity.and_then(|affinity| affinity.required_during_scheduling_ignored_during_execution.as_ref());
    let rules: Vec<String> = selector.chain(required.map(format_terms)).collect();
    Finding::stuck(
        Reason::NodeLabels,
        workload.object,
        format!("requires a node with {}, but no usable node matches", rules.join(" and ")),
    )
    .advise("add a node with these labels, or label a node that qualifies")
}

fn lacks_resource(workload: &Workload<'_>, fit: &Fit<'_>, node: &Node, resource: &str) -> Finding {
    let format = |amount| format_amount(resource, amount);
    let request = fit.requests.get(resource).copied().unwrap_or_default();
    let total = fit::allocatable(node, resource);
    let name = node.metadata.name.as_str();
    let state = match () {
        () if request > total => format!("has {} {resource} in all", format(total)),
        () if fit.cluster.unread_nodes.contains(name) => format!("has too little {resource} free"),
        () => format!("has {} of {} {resource} free", format(fit.free(node, resource)), format(total)),
    };
    let message = format!("{state}, and the pod requests {}", format(request));
    let on_node = fit.cluster.pods.iter().filter(|pod| pod.spec.node_name == name && request <= total);
    let holders = on_node.filter_map(|pod| Some((*pod, *fit::held(pod, &fit.requests).get(resource)?)));
    let frees_enough = |pod: &Pod, amount| {
        pod.metadata.deletion_timestamp.is_some() && fit.free(node, resource).plus(amount) >= request
    };
    let finding = match holders.max_by_key(|(pod, amount)| (frees_enough(pod, *amount), workload.is_old(pod), *amount))
    {
        Some((holder, amount)) => {
            held_by(workload, Reason::Capacity, holder, &format!("reserves {} {resource} on {name}", format(amount)))
                .so(Target::of(node), message)
        }
        None => Finding::stuck(Reason::Capacity, Target::of(node), message),
    };
    finding.advise(match squall_api::node_affinity::pinned_to(&fit.pod.spec) {
        Some(_) => format!("move other pods off {name}, or give these pods a priority class that preempts them"),
        None => {
            format!("add a node with {} {resource} free, or lower the request if the app needs less", format(request))
        }
    })
}

fn skewed(workload: &Workload<'_>, fit: &Fit<'_>, spread: &Spread<'_>) -> Finding {
    let key = &spread.constraint.topology_key;
    let lowest = spread.counts.values().min().copied().unwrap_or(0);
    let limit = format!(
        "so no other domain may exceed {} (maxSkew {})",
        lowest.saturating_add(spread.constraint.max_skew),
        spread.constraint.max_skew
    );
    let is_emptiest = |node: &&&Node| spread.domain(node).and_then(|domain| spread.counts.get(domain)) == Some(&lowest);
    let Some(node) = fit.cluster.nodes.values().find(is_emptiest).filter(|_| !spread.has_too_few_domains()) else {
        let message = format!(
            "must spread over {} values of {key} (minDomains), but the nodes have {}",
            spread.constraint.min_domains.unwrap_or(1),
            spread.counts.len()
        );
        return Finding::stuck(Reason::Spread, workload.object, message)
            .advise(format!("add a node with another {key}"));
    };
    let state = match fit.obstacles(node).first() {
        Some(Obstacle::Taint(taint)) => format!("has the taint {}", format_taint(taint)),
        Some(Obstacle::Cordoned) => "is cordoned".to_owned(),
        Some(Obstacle::NotReady) => "is not ready".to_owned(),
        Some(Obstacle::Full(resource) | Obstacle::TooSmall(resource)) => format!("has too little {resource} free"),
        _ => "cannot take the pod".to_owned(),
    };
    Finding::stuck(
        Reason::Spread,
        Target::of(*node),
        format!("{state}, but counts in the spread over {key} with {}, {limit}", counted(lowest, "pod")),
    )
}

fn format_terms(selector: &NodeSelector) -> String {
    let terms = selector.node_selector_terms.iter().map(|term| {
        let rules = term.match_expressions.iter().chain(&term.match_fields).map(|rule| {
            match (rule.operator.as_str(), rule.values.as_slice()) {
                ("In", [value]) => format!("{}={value}", rule.key),
                (operator, []) => format!("{} {operator}", rule.key),
                (operator, values) => format!("{} {operator} ({})", rule.key, values.join(", ")),
            }
        });
        rules.collect::<Vec<_>>().join(" and ")
    });
    terms.collect::<Vec<_>>().join(" or ")
}

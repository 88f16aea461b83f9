//! Examines every endpoint that gets the requests for one port of a Service.
//!
//! Each problem carries the share of the requests that it concerns, as a [`Loss`](crate::finding::Loss).

use serde_json::json;
use squall_api::core::v1::{Node, Pod, Service, ServicePort};
use squall_api::kinds::is_pod_ready;

use super::endpoints::{self, Endpoints, Part, Receiver};
use super::{policy, service, target_port, wait};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Snapshot;
use crate::status::is_node_ready;
use crate::text::{counted, listed};
use crate::walk::Edge;

/// How many revisions and pods without an owner are examined for each Service.
pub const MAX_REVISIONS: usize = 20;

/// Who sends the requests.
#[derive(Clone, Copy)]
pub enum Client<'a> {
    /// Any pod of the cluster.
    Any,
    /// The controller of a route. It connects to the pods directly, so traffic policies do not apply.
    Edge(&'a Edge),
    /// One pod. The caller evaluates the NetworkPolicies.
    Pod(&'a Pod),
}

/// A port of a Service with a selector.
pub struct Port<'a> {
    pub snapshot: &'a Snapshot,
    pub service: &'a Service,
    pub endpoints: &'a Endpoints<'a>,
    pub port: &'a ServicePort,
}

impl Port<'_> {
    /// Returns the problems that the requests of `client` meet.
    pub fn problems(&self, client: Client<'_>) -> Vec<Finding> {
        let is_local = self.service.spec.internal_traffic_policy.as_deref() == Some("Local");
        let local_to = match client {
            Client::Pod(pod) if is_local => Some(pod.spec.node_name.as_str()),
            Client::Any | Client::Edge(_) | Client::Pod(_) => None,
        };
        let mut receivers = self.endpoints.receivers(self.port, local_to);
        // An unready client may be one of the endpoints itself, or be what they wait for.
        if matches!(client, Client::Pod(pod) if !is_pod_ready(pod)) {
            receivers.retain(|it| is_pod_ready(it.pod));
        }
        let mut problems = Vec::from_iter(self.endpoints.outdated(self.port));
        problems.extend(self.pods_without_port());
        problems.extend(self.of_revisions(&receivers));
        match client {
            Client::Any => {
                problems.extend(self.of_policies(&receivers, None));
                problems.extend(if is_local { self.unserved_nodes() } else { self.unserved_node_ports() });
            }
            Client::Edge(edge) => problems.extend(self.of_policies(&receivers, Some(edge))),
            Client::Pod(_) => problems.extend(local_to.and_then(|node| self.unserved(&[node]))),
        }
        problems
    }

    /// Finds the ready pods that lack a named target port. The Service skips them, which is harmless while other pods
    /// remain.
    fn pods_without_port(&self) -> Option<Finding> {
        let mut pods = service::pods(self.snapshot, self.service)?;
        pods.retain(|pod| is_pod_ready(pod));
        if let Some(finding) = service::unknown_port_name(self.snapshot, self.service, self.port, &pods) {
            return Some(finding.threatening(1.0));
        }
        let skipped = pods.iter().find(|pod| squall_endpoints::members::find_port(self.port, pod).is_none())?;
        let (number, name) = (self.port.port, &self.port.target_port);
        let message = format!("skips {} for port {number}, because it has no port named {name}", Target::of(*skipped));
        Some(Finding::progressing(Reason::Service, Target::of(self.service), message))
    }

    fn of_revisions(&self, receivers: &[Receiver<'_>]) -> Vec<Finding> {
        let (snapshot, service, port) = (self.snapshot, self.service, self.port);
        let revisions =
            endpoints::examples(receivers, |it| (endpoints::revision(it.pod), it.port, is_pod_ready(it.pod)));
        let examples: Vec<&Pod> = revisions.iter().map(|(receiver, _)| receiver.pod).collect();
        let problem = |(receiver, part): (Receiver<'_>, Part)| {
            if !is_pod_ready(receiver.pod) {
                let cause = wait::blocker(snapshot, &receiver.pod.clone().into())?
                    .so(Target::of(service), "sends requests to this pod, although it is not ready")
                    .advise("unless the pods need it to find each other, turn off publishNotReadyAddresses");
                return Some(part.describe(cause).failing(part.share()));
            }
            let mut cause = target_port::foreign_pod(snapshot, service, port, receiver.pod, &examples)
                .or_else(|| target_port::closed(snapshot, service, port, receiver))?;
            // A change of the Service would break the endpoints that work.
            if part.count < part.total {
                cause.remedies.clear();
            }
            Some(part.threatened_by(cause))
        };
        snapshot.at_most(MAX_REVISIONS, "revisions behind a Service", revisions).filter_map(problem).collect()
    }

    /// Reports the first endpoint that a NetworkPolicy blocks, with the number of all blocked ones.
    fn of_policies(&self, receivers: &[Receiver<'_>], edge: Option<&Edge>) -> Option<Finding> {
        // Policies treat pods with the same labels alike.
        let groups = endpoints::examples(receivers, |it| (&it.pod.metadata.labels, it.port));
        let mut blocked = groups.into_iter().filter_map(|(receiver, part)| {
            Some((policy::before_service(self.snapshot, self.service, self.port, receiver, edge)?, part))
        });
        let (finding, first) = blocked.next()?;
        let count = first.count + blocked.map(|(_, part)| part.count).sum::<usize>();
        Some(Part { count, ..first }.threatened_by(finding))
    }

    /// Applies `internalTrafficPolicy: Local` to the nodes on which ordinary pods can run.
    fn unserved_nodes(&self) -> Option<Finding> {
        let is_open = |node: &Node| node.spec.taints.iter().all(|taint| taint.effect == "PreferNoSchedule");
        let nodes = self.snapshot.nodes()?.into_iter().filter(|node| is_node_ready(node) && is_open(node));
        let names: Vec<&str> = nodes.map(|node| node.metadata.name.as_str()).collect();
        self.unserved(&names)
    }

    /// Diagnoses the `nodes` of clients that have no local endpoint.
    fn unserved(&self, nodes: &[&str]) -> Option<Finding> {
        let served = Some(self.endpoints.nodes(self.port)).filter(|served| !served.is_empty())?;
        let unserved: Vec<&&str> = nodes.iter().filter(|node| !served.contains(**node)).collect();
        let part = Some(Part { count: unserved.len(), total: nodes.len() }).filter(|part| part.count > 0)?;
        let message = format!(
            "drops the requests from {} without an endpoint ({}), because its internalTrafficPolicy is Local",
            counted(part.count, "node"),
            listed(unserved, ", ")
        );
        let patch = Action::merge(Target::of(self.service), json!({"spec": {"internalTrafficPolicy": "Cluster"}}));
        let remedy = Remedy::new("use the endpoints of all nodes", [patch]).but("requests may leave their node");
        let finding = Finding::stuck(Reason::Service, Target::of(self.service), message).remedies([remedy]);
        Some(finding.advise("run its pods on every node that has a client").threatening(part.share()))
    }

    /// Applies `externalTrafficPolicy: Local` to a node port. A load balancer avoids the nodes without an endpoint, and
    /// so may the clients of a node port.
    fn unserved_node_ports(&self) -> Option<Finding> {
        let spec = &self.service.spec;
        let nodes =
            (spec.r#type == "NodePort" && spec.external_traffic_policy == "Local").then(|| self.snapshot.nodes())??;
        let served = self.endpoints.nodes(self.port);
        let message = format!(
            "serves its node port {} only on {}, because its externalTrafficPolicy is Local",
            self.port.node_port,
            listed(&served, ", ")
        );
        let part = Part { count: nodes.len().saturating_sub(served.len()), total: nodes.len() };
        let finding = Finding::progressing(Reason::Service, Target::of(self.service), message);
        (part.count > 0 && !served.is_empty()).then(|| finding.threatening(part.share()))
    }
}

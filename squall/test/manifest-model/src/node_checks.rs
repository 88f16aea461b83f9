//! The load balancer of a Service with `externalTrafficPolicy: Local`. It sends requests to a node until the node's
//! health checks fail. The node forwards the requests only to its own pods. Squall assumes that each of the Service's
//! pods is on a different node.

use std::time::Duration;

use squall_edge::{ProfileName, Settings, Targets};
use squall_lab::scenario::WorkloadKind;
use squall_workload::knowledge::INFRASTRUCTURE;

use super::links::{LinkedWorkload, Service};

/// The prefix of the annotations for the load balancers of AWS.
const AWS_PREFIX: &str = "service.beta.kubernetes.io/aws-load-balancer-";
/// The AWS Load Balancer Controller's default interval between health checks, in seconds.
const AWS_INTERVAL: u64 = 10;
/// The AWS Load Balancer Controller's default number of failed checks before a node is dropped.
const AWS_THRESHOLD: u64 = 2;
/// The assumed time until an unknown load balancer drops a node: three checks of 8 s, as in Google's cloud provider.
const ASSUMED_SECONDS: u64 = 24;

/// What is known about a load balancer's health checks of nodes. A node passes if it has a ready pod of the Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeChecks {
    /// The manifests or the user say how long the checks take to drop a node.
    Known,
    /// The time that the checks take to drop a node is a guess.
    Assumed,
}

/// Returns the settings of an [`Edge`](crate::Edge) that imitates the load balancer of `service`. Returns `None` if
/// that load balancer does not check the health of nodes. Also returns `None` if each new pod becomes available on the
/// same node before the old pod stops. `detected` holds the edge settings that the Service's annotations imply.
pub fn find(
    workload: &LinkedWorkload,
    service: &Service,
    detected: Option<&Settings>,
) -> Option<(Settings, NodeChecks)> {
    let annotations = &service.object.content.metadata.annotations;
    let mut hints = annotations.keys().chain(&service.spec.load_balancer_class);
    let checks_nodes = service.spec.r#type == "LoadBalancer"
        && service.spec.external_traffic_policy == "Local"
        && detected.is_none_or(|settings| settings.targets == Some(Targets::Service))
        && !hints.any(|hint| INFRASTRUCTURE.watching_balancers.occurs_in(hint));
    let is_replaced_on_node =
        workload.needs_surge() && (workload.kind == WorkloadKind::DaemonSet || workload.stays_on_one_node());
    if !checks_nodes || is_replaced_on_node {
        return None;
    }
    let option = |name| annotations.get(&format!("{AWS_PREFIX}{name}"))?.parse::<u16>().ok().map(u64::from);
    let (seconds, checks) = match (detected, option("healthcheck-interval"), option("healthcheck-unhealthy-threshold"))
    {
        (None, None, None) => (ASSUMED_SECONDS, NodeChecks::Assumed),
        (_, interval, count) => (interval.unwrap_or(AWS_INTERVAL) * count.unwrap_or(AWS_THRESHOLD), NodeChecks::Known),
    };
    // The checks begin to fail only when kube-proxy has dropped the pod.
    let node = Settings::of(ProfileName::KubeProxy);
    let removal_delay = Some(node.resolve().removal_delay + Duration::from_secs(seconds));
    Some((Settings { removal_delay, targets: Some(Targets::Pods), ..node }, checks))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{edited, model};

    #[test]
    fn hook_outlasts_the_health_checks_of_a_node() {
        for (policy, annotations, hook, checks) in [
            ("Cluster", "", 5, None),
            ("Local", "", 27, Some(NodeChecks::Assumed)),
            ("Local", "metallb.io/address-pool: a", 5, None),
            ("Local", "AWS-type: external", 23, Some(NodeChecks::Known)),
            ("Local", "AWS-type: external, AWS-healthcheck-interval: '5'", 13, Some(NodeChecks::Known)),
            ("Local", "AWS-type: external, AWS-nlb-target-type: ip", 25, None),
        ] {
            let annotations = annotations.replace("AWS-", AWS_PREFIX);
            let service = format!(
                ", annotations: {{{annotations}}}}}\nspec: {{type: LoadBalancer, externalTrafficPolicy: {policy}, selector"
            );
            let workload = &model(&edited(&[["}\nspec: {selector", &service]])).workloads[0];
            let found = workload.edge.as_ref().and_then(|edge| edge.node_checks);
            assert_eq!((workload.needed_hook().as_secs(), found), (hook, checks), "{service}");
        }
    }
}

//! The restart policy of a container (Kubernetes: `ContainerShouldRestart`). The container's first matching restart
//! rule takes precedence, then the container's restart policy, then the pod's restart policy.

use squall_proto::core::v1::{Container, ContainerRestartRule, Pod};

/// The rule action that restarts all containers of the pod.
pub const RESTART_ALL: &str = "RestartAllContainers";

/// Returns whether a container restarts after exiting by itself with `exit_code`.
#[must_use]
pub fn should_restart(pod: &Pod, container: &Container, exit_code: i32) -> bool {
    let by_policy = |policy: &str| match policy {
        "Always" => Some(true),
        "OnFailure" => Some(exit_code != 0),
        "Never" => Some(false),
        _ => None,
    };
    let own = container.restart_policy.as_deref();
    let by_rule = own.and_then(|_| restart_rule_for(container, exit_code)).map(|rule| rule.action.as_str());
    matches!(by_rule, Some("Restart" | RESTART_ALL))
        || own.and_then(by_policy).or_else(|| by_policy(&pod.spec.restart_policy)).unwrap_or(true)
}

/// Returns whether a container has a `RestartAllContainers` rule.
#[must_use]
pub fn could_restart_all(container: &Container) -> bool {
    container.restart_policy_rules.iter().any(|rule| rule.action == RESTART_ALL)
}

/// Returns the first rule that an exit code matches.
#[must_use]
pub fn restart_rule_for(container: &Container, exit_code: i32) -> Option<&ContainerRestartRule> {
    container.restart_policy_rules.iter().find(|rule| {
        rule.exit_codes.as_ref().is_some_and(|codes| match codes.operator.as_str() {
            "In" => codes.values.contains(&exit_code),
            "NotIn" => !codes.values.contains(&exit_code),
            _ => false,
        })
    })
}

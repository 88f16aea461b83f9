//! Matches a failed pod against the Job's pod failure policy (Kubernetes: `matchPodFailurePolicy`).

use squall_api::batch::v1::{PodFailurePolicy, PodFailurePolicyOnExitCodesRequirement, PodFailurePolicyRule};
use squall_api::core::v1::Pod;

/// The effect of a pod failure on its Job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// The failure counts towards the backoff limit.
    Count,
    /// The failure is not counted.
    Ignore,
    /// The pod's index fails permanently.
    FailIndex,
    /// The Job fails with this message.
    FailJob(String),
}

/// Returns the effect of a pod's failure. The first matching rule applies.
pub fn effect(policy: Option<&PodFailurePolicy>, pod: &Pod) -> Effect {
    let mut rules = policy.iter().flat_map(|policy| &policy.rules).enumerate();
    let effect = rules.find_map(|(index, rule)| {
        let cause = cause(rule, pod)?;
        match rule.action.as_str() {
            "Count" => Some(Effect::Count),
            "Ignore" => Some(Effect::Ignore),
            "FailIndex" => Some(Effect::FailIndex),
            "FailJob" => Some(Effect::FailJob(format!("{cause} matching FailJob rule at index {index}"))),
            _ => None,
        }
    });
    effect.unwrap_or(Effect::Count)
}

/// Describes what a rule matches in the pod, or returns `None` if the rule does not match.
fn cause(rule: &PodFailurePolicyRule, pod: &Pod) -> Option<String> {
    let namespace = &pod.metadata.namespace;
    let name = &pod.metadata.name;
    if let Some(requirement) = &rule.on_exit_codes {
        let (container, code) = failed_container(requirement, pod)?;
        return Some(format!("Container {container} for pod {namespace}/{name} failed with exit code {code}"));
    }
    let is_listed = |condition_type: &str, status: &str| {
        rule.on_pod_conditions
            .iter()
            .any(|requirement| requirement.r#type == condition_type && requirement.status == status)
    };
    let mut conditions = pod.status.conditions.iter();
    let condition = conditions.find(|condition| is_listed(&condition.r#type, &condition.status))?;
    Some(format!("Pod {namespace}/{name} has condition {}", condition.r#type))
}

fn failed_container<'a>(requirement: &PodFailurePolicyOnExitCodesRequirement, pod: &'a Pod) -> Option<(&'a str, i32)> {
    let statuses = pod.status.container_statuses.iter().chain(&pod.status.init_container_statuses);
    let mut failed = statuses
        .filter_map(|status| Some((status.name.as_str(), status.state.terminated.as_ref()?.exit_code)))
        .filter(|(name, code)| {
            *code != 0 && requirement.container_name.as_deref().is_none_or(|requirement| requirement == *name)
        });
    failed.find(|(_, code)| match requirement.operator.as_str() {
        "In" => requirement.values.contains(code),
        "NotIn" => !requirement.values.contains(code),
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn effect_of(rules: Value, init: i32, main: i32) -> Effect {
        let terminated = |name: &str, code: i32| json!([{"name": name, "state": {"terminated": {"exitCode": code}}}]);
        let pod = json!({"metadata": {"namespace": "default", "name": "p"}, "status": {
            "initContainerStatuses": terminated("init", init), "containerStatuses": terminated("main", main),
            "conditions": [{"type": "DisruptionTarget", "status": "True"}]}});
        let policy: PodFailurePolicy = serde_json::from_value(json!({"rules": rules})).unwrap();
        effect(Some(&policy), &serde_json::from_value(pod).unwrap())
    }

    fn codes(action: &str, container: Value, operator: &str, values: &[i32]) -> Value {
        let codes = json!({"containerName": container, "operator": operator, "values": values});
        json!({"action": action, "onExitCodes": codes})
    }

    fn disrupted(action: &str, status: &str) -> Value {
        json!({"action": action, "onPodConditions": [{"type": "DisruptionTarget", "status": status}]})
    }

    #[test]
    fn first_matching_rule_applies() {
        let any = Value::Null;
        let fails = |message: &str| Effect::FailJob(message.to_owned());
        for (rules, init, main, expected) in [
            (json!([]), 0, 1, Effect::Count),
            (json!([codes("Ignore", any.clone(), "In", &[1, 2])]), 0, 2, Effect::Ignore),
            (json!([codes("Ignore", any.clone(), "In", &[1, 2])]), 0, 3, Effect::Count),
            (json!([codes("Ignore", any.clone(), "NotIn", &[1, 2])]), 0, 3, Effect::Ignore),
            (json!([codes("Ignore", any.clone(), "NotIn", &[1])]), 0, 0, Effect::Count),
            (json!([codes("FailIndex", json!("init"), "In", &[1])]), 1, 0, Effect::FailIndex),
            (json!([codes("FailIndex", json!("init"), "In", &[1])]), 0, 1, Effect::Count),
            (json!([disrupted("Ignore", "False"), codes("Count", any.clone(), "In", &[1])]), 0, 1, Effect::Count),
            (json!([disrupted("Ignore", "True"), codes("FailJob", any.clone(), "In", &[1])]), 0, 1, Effect::Ignore),
            (
                json!([disrupted("Ignore", "False"), codes("FailJob", any, "In", &[42])]),
                0,
                42,
                fails("Container main for pod default/p failed with exit code 42 matching FailJob rule at index 1"),
            ),
            (
                json!([disrupted("FailJob", "True")]),
                0,
                1,
                fails("Pod default/p has condition DisruptionTarget matching FailJob rule at index 0"),
            ),
        ] {
            assert_eq!(effect_of(rules.clone(), init, main), expected, "{rules} {init} {main}");
        }
    }
}

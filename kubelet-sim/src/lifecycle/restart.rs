//! Decides whether an exited container restarts, given its role and the reason for its exit.

use squall_api::core::v1::Container;
use squall_api::kinds::pod_spec::{RESTART_ALL, restart_rule_for};
pub use squall_api::kinds::pod_spec::{could_restart_all, should_restart};
use squall_proto::squall::cri::v1 as cri;

use super::{Planner, Role, Unhealthy};

fn exit_code(exited: &cri::Container) -> Option<i32> {
    exited.exit.as_ref().map(|exit| exit.code)
}

impl Planner<'_> {
    /// Returns whether a container restarts after its latest attempt, `exited`.
    pub fn restarts(&self, index: usize, exited: &cri::Container) -> bool {
        let (role, container, view) = self.slots[index];
        let code = exit_code(exited).unwrap_or(0);
        // As in Kubernetes, the exit code does not matter if the kubelet itself stopped the container for a restart
        // (after an image change, a resize or a failed probe).
        let was_replaced = view.termination.is_some()
            && (exited.image != container.image
                || view.unhealthy == Some(Unhealthy::Resized)
                || matches!(view.unhealthy, Some(Unhealthy::Probe { .. })) && self.may_restart(container));
        match role {
            Role::Sidecar => true,
            Role::Ephemeral => false,
            Role::Init => code != 0 && should_restart(self.pod, container, code),
            Role::Main => was_replaced || should_restart(self.pod, container, code),
        }
    }

    /// Returns whether a container restarts after failing a probe. As in Kubernetes, restart rules do not apply,
    /// because they need an exit code.
    pub fn may_restart(&self, container: &Container) -> bool {
        container.restart_policy.as_deref().unwrap_or(&self.pod.spec.restart_policy) != "Never"
    }

    /// Returns whether a container's exit code requires all containers of the pod to restart.
    pub fn restarts_all(&self) -> bool {
        !self.is_terminating()
            && self.slots.iter().any(|(_, container, view)| {
                let code = view.current.as_ref().and_then(exit_code);
                code.and_then(|code| restart_rule_for(container, code)).is_some_and(|rule| rule.action == RESTART_ALL)
            })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::core::v1::{Pod, PodSpec};

    use super::*;
    use crate::lifecycle::tests::{
        attempt, condition, decide_at, pod_of, signalled, view_with, view_with_image, waiting_reason,
    };
    use crate::lifecycle::{Action, ContainerView, Decision};

    /// Builds a container with rules in the form `In 1,2: Restart`.
    fn container(policy: Option<&str>, rules: &[&str]) -> Container {
        let rules: Vec<_> = rules
            .iter()
            .map(|rule| {
                let (codes, action) = rule.split_once(": ").unwrap();
                let (operator, values) = codes.split_once(' ').unwrap();
                let values: Vec<i32> = values.split(',').map(|value| value.parse().unwrap()).collect();
                json!({"action": action, "exitCodes": {"operator": operator, "values": values}})
            })
            .collect();
        serde_json::from_value(json!({"name": "c", "restartPolicy": policy, "restartPolicyRules": rules})).unwrap()
    }

    #[test]
    fn rule_overrides_container_policy_overrides_pod_policy() {
        for (pod_policy, own, rules, restarting) in [
            // The last column says whether the container restarts after exit codes 0, 1 and 42.
            ("Always", None, &[][..], [true, true, true]),
            ("OnFailure", None, &[], [false, true, true]),
            ("Never", None, &[], [false, false, false]),
            ("", None, &[], [true, true, true]),
            ("Always", Some("Never"), &[], [false, false, false]),
            ("Always", Some("OnFailure"), &[], [false, true, true]),
            ("Never", Some("Always"), &[], [true, true, true]),
            ("Never", Some("OnFailure"), &[], [false, true, true]),
            ("Never", Some("Never"), &["In 42: Restart"], [false, false, true]),
            ("Always", Some("Never"), &["NotIn 0,42: Restart"], [false, true, false]),
            ("Never", Some("Never"), &["In 7: Restart", "In 1: RestartAllContainers"], [false, true, false]),
            // A rule with an unknown action leaves the decision to the policy. Later rules are not considered.
            ("Always", Some("Never"), &["In 1: Wait", "In 1: Restart"], [false, false, false]),
            ("Always", Some("Never"), &["Near 1: Restart"], [false, false, false]),
        ] {
            let pod =
                Pod { spec: PodSpec { restart_policy: pod_policy.to_owned(), ..Default::default() }, ..Pod::default() };
            let found = [0, 1, 42].map(|code| should_restart(&pod, &container(own, rules), code));
            assert_eq!(found, restarting, "{pod_policy} {own:?} {rules:?}");
        }
    }

    #[test]
    fn restart_all_containers_rule_restarts_pod() {
        let rules = json!([{"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [42]}}]);
        let pod = pod_of(json!({"restartPolicy": "Never", "initContainers": [{"name": "init", "image": "x"}],
            "containers": [{"name": "a", "image": "x"},
                {"name": "b", "image": "x", "restartPolicy": "Never", "restartPolicyRules": rules}]}));
        let restarting = |decision: &Decision| condition(decision, "AllContainersRestarting").0 == "True";
        let done = view_with(attempt(0, Some((0, 2))));
        let running = view_with(attempt(0, None));
        let other = decide_at(&pod, &[done.clone(), running.clone(), view_with(attempt(0, Some((1, 9))))], 9);
        assert_eq!((other.actions.len(), other.status.phase.as_str(), restarting(&other)), (0, "Running", false));
        let triggering = view_with(attempt(0, Some((42, 9))));
        let first = decide_at(&pod, &[done.clone(), running, triggering.clone()], 9);
        assert_eq!((signalled(&first, 9), restarting(&first)), (vec![(1, 2)], true));
        let mut views = [done, view_with(attempt(0, Some((137, 11)))), triggering];
        let all = decide_at(&pod, &views, 11);
        assert_eq!((all.actions, all.status.phase.as_str()), (vec![Action::Restart], "Running"));
        views.iter_mut().for_each(ContainerView::reset);
        let restarted = decide_at(&pod, &views, 11);
        assert_eq!(
            (restarted.actions.as_slice(), waiting_reason(&restarted).as_str()),
            (&[Action::Pull(0)][..], "RestartingAllContainers")
        );
        views[0].image = view_with_image().image;
        assert_eq!(decide_at(&pod, &views, 11).actions, [Action::Start(0, 1)]);
    }
}

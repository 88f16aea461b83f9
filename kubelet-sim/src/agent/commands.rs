//! Derives the command and process settings of a container for the runtime. Performs no I/O.

use squall_api::core::v1::{Container, Pod};
use squall_proto::squall::cri::v1 as cri;

use crate::environment::{resolver, whole};
use crate::lifecycle::{Role, all_containers};

/// The user ID of a container that sets `runAsNonRoot` without `runAsUser`, as in the `distroless` images.
const NOT_ROOT: u32 = 65_532;
const LONGEST_HOST: usize = 63;

/// Returns whether a container is expected to run to completion: it is an init or ephemeral container, or its restart
/// policy is not `Always`.
pub fn runs_once(pod: &Pod, index: usize) -> bool {
    all_containers(pod).nth(index).is_some_and(|(role, container)| match role {
        Role::Init | Role::Ephemeral => true,
        Role::Sidecar => false,
        Role::Main => {
            let policy = container.restart_policy.as_deref().unwrap_or(&pod.spec.restart_policy);
            matches!(policy, "Never" | "OnFailure")
        }
    })
}

/// Returns the commands of a container's lifecycle hooks.
pub fn of_hooks(container: &Container) -> Vec<cri::Hook> {
    let hooks = container.lifecycle.iter().flat_map(|hooks| [&hooks.post_start, &hooks.pre_stop]).flatten();
    hooks.filter_map(|hook| Some(cri::Hook { command: hook.exec.as_ref()?.command.clone() })).collect()
}

/// Returns the process settings of a container that runs a real program. `variables` is its environment.
pub fn of_process(pod: &Pod, container: &Container, variables: &[(String, String)]) -> cri::Process {
    let (own, all) = (container.security_context.as_deref(), pod.spec.security_context.as_ref());
    let id = |own: Option<i64>, all: Option<i64>| own.or(all).and_then(|id| u32::try_from(id).ok());
    let user = id(own.and_then(|own| own.run_as_user), all.and_then(|all| all.run_as_user));
    let is_not_root = own.and_then(|own| own.run_as_non_root).or(all.and_then(|all| all.run_as_non_root));
    let host = variables.iter().find(|(name, _)| name == "HOSTNAME").map_or(&pod.metadata.name, |(_, host)| host);
    let sysctls = all.iter().flat_map(|all| &all.sysctls);
    let mut ephemeral = pod.spec.ephemeral_containers.iter();
    let ephemeral = ephemeral.find(|ephemeral| ephemeral.ephemeral_container_common.name == container.name);
    cri::Process {
        tty: container.tty,
        stdin_once: container.stdin_once,
        memory_bytes: container.resources.limits.get("memory").and_then(whole).unwrap_or(0),
        user: user.unwrap_or(if is_not_root == Some(true) { NOT_ROOT } else { 0 }),
        group: id(own.and_then(|own| own.run_as_group), all.and_then(|all| all.run_as_group)).unwrap_or(0),
        host_name: host.get(..host.floor_char_boundary(LONGEST_HOST)).unwrap_or_default().to_owned(),
        resolver: resolver(pod),
        sysctls: sysctls
            .map(|sysctl| cri::Variable { name: sysctl.name.clone(), value: sysctl.value.clone() })
            .collect(),
        target: ephemeral.map(|ephemeral| ephemeral.target_container_name.clone()).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_is_to_end_unless_it_is_started_again() {
        let pod = |policy: &str| -> Pod {
            let containers = r#"[{"name": "a"}, {"name": "b", "restartPolicy": "Always"}]"#;
            let text = format!(
                r#"{{"spec": {{"restartPolicy": "{policy}", "initContainers": {containers}, "containers": [{{"name": "c",
                "lifecycle": {{"preStop": {{"exec": {{"command": ["a", "b"]}}}}, "postStart": {{"sleep": {{}}}}}}}}]}}}}"#
            );
            serde_json::from_str(&text).unwrap()
        };
        for (policy, main) in [("Always", false), ("OnFailure", true), ("Never", true)] {
            let pod = pod(policy);
            assert_eq!([0, 1, 2, 3].map(|index| runs_once(&pod, index)), [true, false, main, false], "{policy}");
        }
        let hooks = of_hooks(&pod("Always").spec.containers[0]);
        assert_eq!(hooks, [cri::Hook { command: vec!["a".to_owned(), "b".to_owned()] }]);
    }
}

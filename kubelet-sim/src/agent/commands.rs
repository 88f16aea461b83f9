//! Derives the command and process settings of a container for the runtime. Performs no I/O.

use squall_api::core::v1::{Container, Pod};
use squall_proto::squall::cri::v1 as cri;

use crate::environment::{resolv_conf, whole_units};
use crate::lifecycle::{Role, all_containers};

/// The user ID of a container that sets `runAsNonRoot` without `runAsUser`, as in the `distroless` images.
const NON_ROOT_UID: u32 = 65_532;
const MAX_HOST_NAME_LEN: usize = 63;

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
pub fn hook_commands(container: &Container) -> Vec<cri::Hook> {
    let hooks = container.lifecycle.iter().flat_map(|hooks| [&hooks.post_start, &hooks.pre_stop]).flatten();
    hooks.filter_map(|hook| Some(cri::Hook { command: hook.exec.as_ref()?.command.clone() })).collect()
}

/// Returns the process settings of a container that runs a real program. `variables` holds the container's environment
/// variables.
pub fn process_settings(pod: &Pod, container: &Container, variables: &[(String, String)]) -> cri::Process {
    let container_level = container.security_context.as_deref();
    let pod_level = pod.spec.security_context.as_ref();
    let id = |container_level: Option<i64>, pod_level: Option<i64>| {
        container_level.or(pod_level).and_then(|id| u32::try_from(id).ok())
    };
    let user = id(
        container_level.and_then(|container_level| container_level.run_as_user),
        pod_level.and_then(|pod_level| pod_level.run_as_user),
    );
    let is_not_root = container_level
        .and_then(|container_level| container_level.run_as_non_root)
        .or(pod_level.and_then(|pod_level| pod_level.run_as_non_root));
    let host = variables.iter().find(|(name, _)| name == "HOSTNAME").map_or(&pod.metadata.name, |(_, host)| host);
    let sysctls = pod_level.iter().flat_map(|pod_level| &pod_level.sysctls);
    let mut ephemeral = pod.spec.ephemeral_containers.iter();
    let ephemeral = ephemeral.find(|ephemeral| ephemeral.ephemeral_container_common.name == container.name);
    cri::Process {
        tty: container.tty,
        stdin_once: container.stdin_once,
        memory_bytes: container.resources.limits.get("memory").and_then(whole_units).unwrap_or(0),
        user: user.unwrap_or(if is_not_root == Some(true) { NON_ROOT_UID } else { 0 }),
        group: id(
            container_level.and_then(|container_level| container_level.run_as_group),
            pod_level.and_then(|pod_level| pod_level.run_as_group),
        )
        .unwrap_or(0),
        host_name: host.get(..host.floor_char_boundary(MAX_HOST_NAME_LEN)).unwrap_or_default().to_owned(),
        resolver: resolv_conf(pod),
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
    fn runs_once_follows_role_and_restart_policy() {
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
        let hooks = hook_commands(&pod("Always").spec.containers[0]);
        assert_eq!(hooks, [cri::Hook { command: vec!["a".to_owned(), "b".to_owned()] }]);
    }
}

//! Derives the command and process settings of a container for the runtime. Performs no I/O.

use squall_api::core::v1::{Container, Pod};
use squall_proto::squall::cri::v1 as cri;
use squall_sim_shell::volumes::bundle::RealSettings;

use crate::environment::resolv_conf;
use crate::lifecycle::{Role, all_containers};

/// The user ID of a process image that sets `runAsNonRoot` without `runAsUser`, as in the `distroless` images.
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
    let real = real_settings(pod, container);
    let pod_level = pod.spec.security_context.as_ref();
    let host = variables.iter().find(|(name, _)| name == "HOSTNAME").map_or(&pod.metadata.name, |(_, host)| host);
    let sysctls = pod_level.iter().flat_map(|pod_level| &pod_level.sysctls);
    let mut ephemeral = pod.spec.ephemeral_containers.iter();
    let ephemeral = ephemeral.find(|ephemeral| ephemeral.ephemeral_container_common.name == container.name);
    cri::Process {
        tty: container.tty,
        stdin_once: container.stdin_once,
        user: real.user.unwrap_or(if real.forbids_root { NON_ROOT_UID } else { 0 }),
        group: real.group.unwrap_or(0),
        host_name: host.get(..host.floor_char_boundary(MAX_HOST_NAME_LEN)).unwrap_or_default().to_owned(),
        resolver: resolv_conf(pod),
        sysctls: sysctls
            .map(|sysctl| cri::Variable { name: sysctl.name.clone(), value: sysctl.value.clone() })
            .collect(),
        target: ephemeral.map(|ephemeral| ephemeral.target_container_name.clone()).unwrap_or_default(),
        ..cri::Process::default()
    }
}

/// Returns the settings that the runtime combines with those of the container's image.
pub fn real_settings(pod: &Pod, container: &Container) -> RealSettings {
    let own = container.security_context.clone().unwrap_or_default();
    let shared = pod.spec.security_context.clone().unwrap_or_default();
    let id = |id: i64| u32::try_from(id).ok();
    let capabilities = own.capabilities.unwrap_or_default();
    RealSettings {
        user: own.run_as_user.or(shared.run_as_user).and_then(id),
        group: own.run_as_group.or(shared.run_as_group).and_then(id),
        forbids_root: own.run_as_non_root.or(shared.run_as_non_root) == Some(true),
        supplemental_groups: shared.supplemental_groups.iter().copied().filter_map(id).collect(),
        ignores_image_groups: shared.supplemental_groups_policy.as_deref() == Some("Strict"),
        fs_group: shared.fs_group.and_then(id),
        added_capabilities: capabilities.add,
        dropped_capabilities: capabilities.drop,
    }
}

/// Returns the message of an event about the fields that a real container sets, but that the sandbox ignores.
pub fn ignored_fields(pod: &Pod, container: &Container) -> Option<String> {
    let fields = [
        ("privileged", container.security_context.as_ref().is_some_and(|context| context.privileged == Some(true))),
        ("shareProcessNamespace", pod.spec.share_process_namespace == Some(true)),
        ("most of hostNetwork", pod.spec.host_network),
        ("hostPID", pod.spec.host_pid),
    ];
    let names: Vec<&str> = fields.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name).collect();
    (!names.is_empty())
        .then(|| format!("The sandbox ignores {}, so the container may fail only in Squall", names.join(" and ")))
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

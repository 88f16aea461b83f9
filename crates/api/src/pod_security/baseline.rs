//! The checks of the level `baseline`.

use std::collections::BTreeSet;

use squall_proto::core::v1::SeLinuxOptions;

use super::subject::{Subject, Violation, named, plural, quoted, uses};
use crate::kinds::pod_spec::{APP_ARMOR, SECCOMP_CONTAINER, SECCOMP_POD};

const DEFAULT_CAPABILITIES: [&str; 13] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "MKNOD",
    "NET_BIND_SERVICE",
    "SETFCAP",
    "SETGID",
    "SETPCAP",
    "SETUID",
    "SYS_CHROOT",
];

pub fn app_armor(pod: &Subject<'_>) -> Option<Violation> {
    let fields = pod
        .setting(|context| unconfined(&context.app_armor_profile.as_ref()?.r#type))
        .and_pod(pod.context().and_then(|context| unconfined(&context.app_armor_profile.as_ref()?.r#type)));
    let is_allowed = |value: &str| matches!(value, "" | "runtime/default") || value.starts_with("localhost/");
    let annotations = pod.annotations.iter().filter(|(key, value)| key.starts_with(APP_ARMOR) && !is_allowed(value));
    let annotations: BTreeSet<String> = annotations.map(|(key, value)| format!("{key}={value:?}")).collect();
    let values: Vec<&str> = fields.values.iter().copied().chain(annotations.iter().map(String::as_str)).collect();
    let setters = match (fields.any(), annotations.len()) {
        (None, 0) => return None,
        (None, count) => plural("annotation", count),
        (Some(fields), 0) => fields.to_string(),
        (Some(fields), count) => format!("{fields} and {}", plural("annotation", count)),
    };
    Some(Violation {
        reason: if values.len() == 1 { "forbidden AppArmor profile" } else { "forbidden AppArmor profiles" },
        detail: format!("{setters} must not set AppArmor profile type to {}", quoted(values)),
    })
}

/// Returns the type of an AppArmor or seccomp profile, unless it confines the container.
fn unconfined(profile_type: &str) -> Option<&str> {
    (!matches!(profile_type, "RuntimeDefault" | "Localhost")).then_some(profile_type)
}

pub fn capabilities(pod: &Subject<'_>) -> Option<Violation> {
    Some(Violation { reason: "non-default capabilities", detail: added_capabilities(pod, &DEFAULT_CAPABILITIES)? })
}

/// Describes the capabilities that containers add beyond the allowed ones.
pub fn added_capabilities(pod: &Subject<'_>, allowed: &[&str]) -> Option<String> {
    let found = pod
        .offenders(|container| {
            let capabilities = container.security_context.iter().flat_map(|context| &context.capabilities);
            capabilities.flat_map(|capabilities| &capabilities.add).filter(|name| !allowed.contains(&name.as_str()))
        })
        .any()?;
    Some(format!("{found} must not include {} in securityContext.capabilities.add", quoted(&found.values)))
}

pub fn host_namespaces(pod: &Subject<'_>) -> Option<Violation> {
    let spec = pod.spec;
    let all =
        [("hostNetwork=true", spec.host_network), ("hostPID=true", spec.host_pid), ("hostIPC=true", spec.host_ipc)];
    let shared: Vec<&str> = all.into_iter().filter_map(|(text, is_set)| is_set.then_some(text)).collect();
    (!shared.is_empty()).then(|| Violation { reason: "host namespaces", detail: shared.join(", ") })
}

pub fn host_paths(pod: &Subject<'_>) -> Option<Violation> {
    let volumes = pod.spec.volumes.iter().filter(|volume| volume.volume_source.host_path.is_some());
    let names: Vec<&String> = volumes.map(|volume| &volume.name).collect();
    (!names.is_empty()).then(|| Violation { reason: "hostPath volumes", detail: named("volume", names) })
}

pub fn host_ports(pod: &Subject<'_>) -> Option<Violation> {
    // Kubernetes sorts the ports as text.
    let found = pod
        .offenders(|container| {
            container.ports.iter().filter(|port| port.host_port != 0).map(|port| port.host_port.to_string())
        })
        .any()?;
    let ports: Vec<&str> = found.values.iter().map(String::as_str).collect();
    let detail =
        format!("{found} {} {} {}", uses(found.containers.len()), plural("hostPort", ports.len()), ports.join(", "));
    Some(Violation { reason: "hostPort", detail })
}

pub fn probe_hosts(pod: &Subject<'_>) -> Option<Violation> {
    let mut found = pod
        .offenders(|container| {
            let probes = [&container.liveness_probe, &container.readiness_probe, &container.startup_probe];
            let probes = probes.into_iter().flatten().map(|probe| (&probe.handler.http_get, &probe.handler.tcp_socket));
            let hooks = container.lifecycle.iter().flat_map(|hooks| [&hooks.post_start, &hooks.pre_stop]).flatten();
            probes
                .chain(hooks.map(|hook| (&hook.http_get, &hook.tcp_socket)))
                .flat_map(|(http, tcp)| http.iter().map(|http| &http.host).chain(tcp.iter().map(|tcp| &tcp.host)))
                .filter(|host| !host.is_empty())
        })
        .any()?;
    found.containers.sort_unstable();
    let reason = "probe or lifecycle host";
    Some(Violation {
        reason,
        detail: format!("{found} {} {}", uses(found.containers.len()), named(reason, &found.values)),
    })
}

pub fn privileged(pod: &Subject<'_>) -> Option<Violation> {
    let found = pod.setting(|context| context.privileged.filter(|is_set| *is_set)).any()?;
    Some(Violation { reason: "privileged", detail: format!("{found} must not set securityContext.privileged=true") })
}

pub fn proc_mount(pod: &Subject<'_>) -> Option<Violation> {
    let found = pod.setting(|context| context.proc_mount.as_deref().filter(|mount| *mount != "Default")).any()?;
    let detail = format!("{found} must not set securityContext.procMount to {}", quoted(&found.values));
    Some(Violation { reason: "procMount", detail })
}

pub fn se_linux(pod: &Subject<'_>) -> Option<Violation> {
    #[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
    struct Forbidden {
        type_name: Option<String>,
        has_user: bool,
        has_role: bool,
    }
    let forbidden = |options: &SeLinuxOptions| {
        let is_allowed = match options.r#type.as_str() {
            "" | "container_t" | "container_init_t" | "container_kvm_t" => true,
            "container_engine_t" => pod.minor >= 31,
            _ => false,
        };
        let type_name = (!is_allowed).then(|| options.r#type.clone());
        let found = Forbidden { type_name, has_user: !options.user.is_empty(), has_role: !options.role.is_empty() };
        (found != Forbidden::default()).then_some(found)
    };
    let found = pod
        .setting(|context| forbidden(context.se_linux_options.as_ref()?))
        .and_pod(pod.context().and_then(|context| forbidden(context.se_linux_options.as_ref()?)))
        .any()?;
    let types: BTreeSet<&String> = found.values.iter().filter_map(|options| options.type_name.as_ref()).collect();
    let problems = [
        (!types.is_empty()).then(|| named("type", types)),
        found.values.iter().any(|options| options.has_user).then(|| "user may not be set".to_owned()),
        found.values.iter().any(|options| options.has_role).then(|| "role may not be set".to_owned()),
    ];
    let problems: Vec<String> = problems.into_iter().flatten().collect();
    let detail = format!("{found} set forbidden securityContext.seLinuxOptions: {}", problems.join("; "));
    Some(Violation { reason: "seLinuxOptions", detail })
}

pub fn seccomp_annotations(pod: &Subject<'_>) -> Option<Violation> {
    let keys = pod.containers.iter().map(|container| format!("{SECCOMP_CONTAINER}{}", container.name));
    let is_allowed =
        |value: &str| matches!(value, "runtime/default" | "docker/default") || value.starts_with("localhost/");
    let mut found: Vec<String> = keys
        .chain([SECCOMP_POD.to_owned()])
        .filter_map(|key| pod.annotations.get_key_value(&key))
        .filter(|(_, value)| !is_allowed(value))
        .map(|(key, value)| format!("{key}={value:?}"))
        .collect();
    found.sort();
    let detail = format!("forbidden {} {}", plural("annotation", found.len()), found.join(", "));
    (!found.is_empty()).then_some(Violation { reason: "seccompProfile", detail })
}

pub fn seccomp(pod: &Subject<'_>) -> Option<Violation> {
    let found = pod
        .setting(|context| unconfined(&context.seccomp_profile.as_ref()?.r#type))
        .and_pod(pod.context().and_then(|context| unconfined(&context.seccomp_profile.as_ref()?.r#type)))
        .any()?;
    let detail = format!("{found} must not set securityContext.seccompProfile.type to {}", quoted(&found.values));
    Some(Violation { reason: "seccompProfile", detail })
}

pub fn sysctls(pod: &Subject<'_>) -> Option<Violation> {
    let is_safe = |name: &str| match name.strip_prefix("net.ipv4.") {
        Some("ip_local_port_range" | "ip_unprivileged_port_start" | "ping_group_range" | "tcp_syncookies") => true,
        Some("ip_local_reserved_ports") => pod.minor >= 27,
        Some("tcp_fin_timeout" | "tcp_keepalive_intvl" | "tcp_keepalive_probes" | "tcp_keepalive_time") => {
            pod.minor >= 29
        }
        Some("tcp_rmem" | "tcp_wmem") => pod.minor >= 32,
        _ => name == "kernel.shm_rmid_forced",
    };
    let names = pod.context()?.sysctls.iter().map(|sysctl| sysctl.name.as_str());
    let names: Vec<&str> = names.filter(|name| !is_safe(name)).collect();
    (!names.is_empty()).then(|| Violation { reason: "forbidden sysctls", detail: names.join(", ") })
}

pub fn host_process(pod: &Subject<'_>) -> Option<Violation> {
    let found = pod
        .setting(|context| context.windows_options.as_ref()?.host_process?.then_some(()))
        .and_pod(pod.context().and_then(|context| context.windows_options.as_ref()?.host_process?.then_some(())))
        .any()?;
    let detail = format!("{found} must not set securityContext.windowsOptions.hostProcess=true");
    Some(Violation { reason: "hostProcess", detail })
}

//! Finds out why a host denies user namespaces, and what its administrator can do about that.

use std::fs;
use std::path::Path;

use crate::linux::MIN_KERNEL_VERSION;
use crate::linux::namespaces::kernel_version;

/// The sysctl with which Ubuntu reserves user namespaces for programs that have an AppArmor profile.
const APPARMOR_SYSCTL: &str = "kernel.apparmor_restrict_unprivileged_userns";
/// The sysctls that disable namespaces when they are 0, each with a value that enables them.
const ENABLING_SYSCTLS: [(&str, u32); 7] = [
    ("kernel.unprivileged_userns_clone", 1),
    ("user.max_user_namespaces", 15_000),
    ("user.max_mnt_namespaces", 15_000),
    ("user.max_net_namespaces", 15_000),
    ("user.max_pid_namespaces", 15_000),
    ("user.max_ipc_namespaces", 15_000),
    ("user.max_uts_namespaces", 15_000),
];

/// Returns the instructions for allowing namespaces on this host. Call this only after creating a sandbox has failed.
#[must_use]
pub fn namespace_remedy() -> String {
    Host::read().remedy()
}

/// The settings that can keep a process from creating namespaces.
#[derive(Debug, Default)]
struct Host {
    is_kernel_too_old: bool,
    /// The entries of [`ENABLING_SYSCTLS`] that are 0.
    disabled: Vec<(&'static str, u32)>,
    is_restricted_by_apparmor: bool,
    container: Option<Container>,
    has_seccomp_filter: bool,
    /// The path of this program, or empty if it is unknown.
    program: String,
}

/// The system that runs the container in which this process is.
#[derive(Debug, Clone, Copy)]
enum Container {
    Docker,
    Podman,
    Kubernetes,
}

impl Host {
    fn read() -> Self {
        // Which sysctls exist depends on the kernel, and a missing one restricts nothing.
        let sysctl_is = |name: &str, value: &str| {
            fs::read_to_string(format!("/proc/sys/{}", name.replace('.', "/"))).is_ok_and(|text| text.trim() == value)
        };
        let markers = [
            ("/dev/termination-log", Container::Kubernetes),
            ("/run/.containerenv", Container::Podman),
            ("/.dockerenv", Container::Docker),
        ];
        Self {
            is_kernel_too_old: kernel_version() < MIN_KERNEL_VERSION,
            disabled: ENABLING_SYSCTLS.into_iter().filter(|(name, _)| sysctl_is(name, "0")).collect(),
            is_restricted_by_apparmor: sysctl_is(APPARMOR_SYSCTL, "1"),
            container: markers.into_iter().find(|(path, _)| Path::new(path).exists()).map(|(_, container)| container),
            has_seccomp_filter: fs::read_to_string("/proc/self/status").is_ok_and(|text| text.contains("Seccomp:\t2")),
            program: std::env::current_exe().unwrap_or_default().display().to_string(),
        }
    }

    fn remedy(&self) -> String {
        if self.is_kernel_too_old {
            return format!("upgrade to Linux {}.{} or later", MIN_KERNEL_VERSION.0, MIN_KERNEL_VERSION.1);
        }
        if !self.disabled.is_empty() {
            let settings: Vec<_> = self.disabled.iter().map(|(name, value)| format!("{name}={value}")).collect();
            return format!("on the host, run: sudo sysctl -w {}", settings.join(" "));
        }
        match (self.container, self.is_restricted_by_apparmor) {
            (Some(container), true) => {
                format!("{}; and on the host, run: sudo sysctl -w {APPARMOR_SYSCTL}=0", container.remedy())
            }
            (Some(container), false) => container.remedy().to_owned(),
            (None, true) => format!("AppArmor restricts them; run: {}", self.apparmor_command()),
            (None, false) if self.has_seccomp_filter => {
                "run Squall without the seccomp filter of its container or service (in systemd, RestrictNamespaces and \
                 SystemCallFilter)"
                    .to_owned()
            }
            (None, false) => {
                "use a kernel with user namespaces, veth and overlayfs, outside of any chroot; to load the \
                              modules, run: sudo modprobe -a veth overlay"
                    .to_owned()
            }
        }
    }

    /// Returns a command that exempts this program. If its path would need escaping, the command exempts all programs.
    fn apparmor_command(&self) -> String {
        let program = &self.program;
        if program.is_empty() || !program.chars().all(|c| c.is_ascii_alphanumeric() || "/._-+@ ".contains(c)) {
            return format!("sudo sysctl -w {APPARMOR_SYSCTL}=0");
        }
        let file = "/etc/apparmor.d/squall-local";
        format!(
            "echo 'abi <abi/4.0>, profile squall-local \"{program}\" flags=(unconfined) {{ userns, }}' | sudo tee {file} \
             && sudo apparmor_parser --replace {file}"
        )
    }
}

impl Container {
    const fn remedy(self) -> &'static str {
        match self {
            Self::Docker => {
                "start this container with: --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
                 --security-opt systempaths=unconfined"
            }
            Self::Podman => "start this container with: --security-opt unmask=ALL --security-opt label=disable",
            Self::Kubernetes => {
                "give this pod `hostUsers: false`, and its container `procMount: Unmasked` and seccomp and AppArmor \
                 profiles of type Unconfined"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remedy_addresses_the_restriction_of_the_host() {
        let ubuntu =
            |program: &str| Host { is_restricted_by_apparmor: true, program: program.to_owned(), ..Host::default() };
        let inside = |container| Host { container: Some(container), has_seccomp_filter: true, ..Host::default() };
        for (host, expected) in [
            (ubuntu("/opt/my tools/squall"), r#""/opt/my tools/squall" flags=(unconfined) { userns, }' | sudo tee"#),
            (ubuntu("/opt/it's/squall"), "run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0"),
            (ubuntu("/opt/*/squall"), "run: sudo sysctl"),
            (Host { is_kernel_too_old: true, ..ubuntu("/squall") }, "upgrade to Linux 5.14"),
            (
                Host { disabled: ENABLING_SYSCTLS[..2].to_vec(), ..Host::default() },
                "-w kernel.unprivileged_userns_clone=1 user.max_user_namespaces=15000",
            ),
            (inside(Container::Docker), "--security-opt seccomp=unconfined"),
            (Host { is_restricted_by_apparmor: true, ..inside(Container::Docker) }, "=unconfined; and on the host"),
            (inside(Container::Podman), "unmask=ALL"),
            (inside(Container::Kubernetes), "procMount: Unmasked"),
            (Host { has_seccomp_filter: true, ..Host::default() }, "RestrictNamespaces"),
            (Host::default(), "modprobe"),
        ] {
            assert!(host.remedy().contains(expected), "{host:?}: {}", host.remedy());
        }
    }
}

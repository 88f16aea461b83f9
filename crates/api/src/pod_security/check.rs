//! Runs the checks of a standard, and finds the pod template to run them on.

use std::borrow::Cow;

use squall_proto::core::v1::{PodSpec, PodTemplateSpec};
use squall_proto::described::Described;
use squall_proto::meta::v1::ObjectMeta;

use super::policy::{Level, Standard};
use super::subject::{Subject, Violation};
use super::{baseline, restricted};
use crate::kinds::pod_spec::as_container;
use crate::kinds::{Kind, Object};

type Check = fn(&Subject<'_>) -> Option<Violation>;

impl Standard {
    /// Returns the violations of a pod or a pod template, in Kubernetes' order.
    #[must_use]
    pub fn check(self, metadata: &ObjectMeta, spec: &PodSpec) -> Vec<Violation> {
        if self.level == Level::Privileged {
            return Vec::new();
        }
        let minor = self.minor.unwrap_or(u64::MAX);
        let restricted_since = |first: u64| self.level == Level::Restricted && minor >= first;
        let has_linux_rules = minor < 25 || spec.os.as_ref().is_none_or(|os| os.name != "windows");
        let ephemeral = spec.ephemeral_containers.iter().map(as_container).map(Cow::Owned);
        let containers = spec.init_containers.iter().chain(&spec.containers).map(Cow::Borrowed).chain(ephemeral);
        let pod = Subject { annotations: &metadata.annotations, spec, containers: containers.collect(), minor };
        // Each check with whether it applies. A restricted check replaces the baseline check of the same field.
        let checks: [(Check, bool); 20] = [
            (baseline::app_armor, true),
            (baseline::capabilities, !restricted_since(22)),
            (baseline::host_namespaces, true),
            (baseline::host_paths, !restricted_since(0)),
            (baseline::host_ports, true),
            (baseline::probe_hosts, minor >= 34),
            (baseline::privileged, true),
            (baseline::proc_mount, !restricted_since(35) && !pod.is_in_user_namespace()),
            (baseline::se_linux, true),
            (baseline::seccomp_annotations, minor < 19),
            (baseline::seccomp, minor >= 19 && !restricted_since(19)),
            (baseline::sysctls, true),
            (baseline::host_process, true),
            (restricted::privilege_escalation, restricted_since(8) && has_linux_rules),
            (restricted::capabilities, restricted_since(22) && has_linux_rules),
            (baseline::proc_mount, restricted_since(35)),
            (restricted::volume_types, restricted_since(0)),
            (restricted::run_as_non_root, restricted_since(0) && !pod.is_in_user_namespace()),
            (restricted::run_as_user, restricted_since(23) && !pod.is_in_user_namespace()),
            (restricted::seccomp, restricted_since(19) && has_linux_rules),
        ];
        checks.iter().filter(|(_, applies)| *applies).filter_map(|(check, _)| check(&pod)).collect()
    }
}

/// Returns the path of the pod template in a built-in kind, such as `spec.template`.
#[must_use]
pub fn template_path(kind: Kind) -> Option<&'static str> {
    let info = kind.info();
    match (info.group, info.kind) {
        ("", "PodTemplate") => Some("template"),
        ("", "ReplicationController")
        | ("apps", "DaemonSet" | "Deployment" | "ReplicaSet" | "StatefulSet")
        | ("batch", "Job") => Some("spec.template"),
        ("batch", "CronJob") => Some("spec.jobTemplate.spec.template"),
        _ => None,
    }
}

/// Returns the pod template of a built-in object.
#[must_use]
pub fn pod_template(object: &Object) -> Option<PodTemplateSpec> {
    let path = template_path(object.kind())?;
    PodTemplateSpec::from_json(path.split('.').try_fold(&object.to_json(), |value, name| value.get(name))?).ok()
}

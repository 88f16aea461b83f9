//! The containers of a pod.

use std::collections::{HashMap, HashSet};

use squall_proto::core::v1::{
    Container, ContainerResizePolicy, ContainerRestartRule, EphemeralContainer, Pod, PodSpec,
};

use super::defaults::{as_container, set_ephemeral_defaults};
use super::{Context, environment, handlers, is_sidecar, mounts, ports, resources, security};
use crate::field::{Errors, Path};
use crate::names;

const RESTART_POLICIES: [&str; 3] = ["Always", "Never", "OnFailure"];
/// The maximum number of restart rules of a container, and of exit codes in a rule.
const MAX_RULES: usize = 20;
const MAX_EXIT_CODES: usize = 255;

pub(super) fn validate(spec: &PodSpec, context: &Context<'_>, path: &Path, errors: &mut Errors) {
    validate_regular(&spec.containers, context, &path.child("containers"), errors);
    validate_init(spec, context, &path.child("initContainers"), errors);
    validate_ephemeral(spec, context, &path.child("ephemeralContainers"), errors);
}

/// Rejects white space around image names. As in Kubernetes, this applies to pods but not to templates.
pub(super) fn validate_images(spec: &PodSpec, path: &Path, errors: &mut Errors) {
    for (list, containers) in [("containers", &spec.containers), ("initContainers", &spec.init_containers)] {
        for (index, container) in containers.iter().enumerate() {
            validate_image(container, &path.child(list).index(index), errors);
        }
    }
}

fn validate_image(container: &Container, path: &Path, errors: &mut Errors) {
    if container.image.trim() != container.image {
        errors.invalid(&path.child("image"), &container.image, "must not have leading or trailing whitespace");
    }
}

fn validate_regular(containers: &[Container], context: &Context<'_>, path: &Path, errors: &mut Errors) {
    if containers.is_empty() {
        errors.required(path, "");
        return;
    }
    let mut seen = HashSet::new();
    for (index, container) in containers.iter().enumerate() {
        let path = path.index(index);
        validate_common(container, context, &path, errors);
        if !seen.insert(&container.name) {
            errors.duplicate(&path.child("name"), &container.name);
        }
        handlers::validate(container, context, &path, errors);
        validate_restart(container, &path, errors);
    }
    ports::validate_host_ports(containers, path, errors);
}

fn validate_init(spec: &PodSpec, context: &Context<'_>, path: &Path, errors: &mut Errors) {
    let mut seen: HashSet<&String> = spec.containers.iter().map(|container| &container.name).collect();
    for (index, container) in spec.init_containers.iter().enumerate() {
        let list = path;
        let path = path.index(index);
        validate_common(container, context, &path, errors);
        validate_restart(container, &path, errors);
        if seen.contains(&container.name) {
            errors.duplicate(&path.child("name"), &container.name);
        } else if !container.name.is_empty() {
            seen.insert(&container.name);
        }
        // Init containers run sequentially, so they may use the same host port.
        ports::validate_host_ports(std::slice::from_ref(container), list, errors);
        if is_sidecar(container) {
            handlers::validate(container, context, &path, errors);
            continue;
        }
        handlers::forbid(container, &path, errors);
        for (index, policy) in container.resize_policy.iter().enumerate() {
            if policy.restart_policy == "RestartContainer" {
                let path = path.child("resizePolicy").index(index).child("restartPolicy");
                let detail = "must not be set to 'RestartContainer' for non-sidecar initContainers";
                errors.invalid(&path, &policy.restart_policy, detail);
            }
        }
    }
}

/// Sets the ephemeral containers of a pod. The new list must include the existing containers unchanged (Kubernetes:
/// `ValidatePodEphemeralContainersUpdate`).
pub fn add_ephemeral(pod: &mut Pod, mut desired: Vec<EphemeralContainer>, errors: &mut Errors) {
    desired.iter_mut().for_each(set_ephemeral_defaults);
    let existing = std::mem::replace(&mut pod.spec.ephemeral_containers, desired);
    let path = Path::new("spec");
    let list = path.child("ephemeralContainers");
    super::validate_spec(&pod.spec, Some(&pod.metadata), &path, errors);
    let by_name: HashMap<_, _> =
        pod.spec.ephemeral_containers.iter().map(|one| (&one.ephemeral_container_common.name, one)).collect();
    for old in &existing {
        let name = &old.ephemeral_container_common.name;
        let violation = by_name.get(name).map_or(Some("removed"), |new| (*new != old).then_some("changed"));
        if let Some(violation) = violation {
            errors.forbidden(&list, &format!("existing ephemeral containers {name:?} may not be {violation}\n"));
        }
    }
    if pod.spec.ephemeral_containers != existing {
        pod.metadata.generation = pod.metadata.generation.saturating_add(1);
    }
}

fn validate_ephemeral(spec: &PodSpec, context: &Context<'_>, list: &Path, errors: &mut Errors) {
    if spec.ephemeral_containers.is_empty() {
        return;
    }
    let others: HashSet<&String> = spec.init_containers.iter().chain(&spec.containers).map(|one| &one.name).collect();
    let mut seen = HashSet::new();
    for (index, ephemeral) in spec.ephemeral_containers.iter().enumerate() {
        let path = list.index(index);
        let container = as_container(ephemeral);
        validate_common(&container, context, &path, errors);
        validate_image(&container, &path, errors);
        if others.contains(&container.name) || !seen.insert(container.name.clone()) {
            errors.duplicate(&path.child("name"), &container.name);
        }
        let target = &ephemeral.target_container_name;
        if !target.is_empty() && !others.contains(target) {
            errors.not_found(&path.child("targetContainerName"), target);
        }
        forbid_in_ephemeral(&container, &path, errors);
    }
}

fn forbid_in_ephemeral(container: &Container, path: &Path, errors: &mut Errors) {
    const DETAIL: &str = "cannot be set for an Ephemeral Container";
    let fields = [
        ("ports", !container.ports.is_empty()),
        ("resources", container.resources != Default::default()),
        ("resizePolicy", !container.resize_policy.is_empty()),
        ("restartPolicy", container.restart_policy.is_some()),
        ("restartPolicyRules", !container.restart_policy_rules.is_empty()),
        ("livenessProbe", container.liveness_probe.is_some()),
        ("readinessProbe", container.readiness_probe.is_some()),
        ("startupProbe", container.startup_probe.is_some()),
        ("lifecycle", container.lifecycle.is_some()),
    ];
    for (field, _) in fields.into_iter().filter(|(_, is_set)| *is_set) {
        errors.forbidden(&path.child(field), DETAIL);
    }
    for (index, mount) in container.volume_mounts.iter().enumerate() {
        for (field, value) in [("subPath", &mount.sub_path), ("subPathExpr", &mount.sub_path_expr)] {
            if !value.is_empty() {
                errors.forbidden(&path.child("volumeMounts").index(index).child(field), DETAIL);
            }
        }
    }
}

fn validate_common(container: &Container, context: &Context<'_>, path: &Path, errors: &mut Errors) {
    if container.name.is_empty() {
        errors.required(&path.child("name"), "");
    } else {
        errors.named(&path.child("name"), &container.name, names::dns1123_label);
    }
    if container.image.is_empty() {
        errors.required(&path.child("image"), "");
    }
    let message = path.child("terminationMessagePolicy");
    errors.required_one_of(&message, &container.termination_message_policy, &["File", "FallbackToLogsOnError"]);
    ports::validate(&container.ports, &path.child("ports"), errors);
    environment::validate(container, path, errors);
    mounts::validate(container, &context.volumes, path, errors);
    let pull = path.child("imagePullPolicy");
    errors.required_one_of(&pull, &container.image_pull_policy, &["Always", "IfNotPresent", "Never"]);
    resources::validate(&container.resources, &context.claims, &path.child("resources"), errors);
    validate_resize(&container.resize_policy, context, &path.child("resizePolicy"), errors);
    if let Some(security) = &container.security_context {
        security::validate(security, context.host_users, &path.child("securityContext"), errors);
    }
}

fn validate_resize(policies: &[ContainerResizePolicy], context: &Context<'_>, path: &Path, errors: &mut Errors) {
    let mut seen = HashSet::new();
    for (index, policy) in policies.iter().enumerate() {
        if !seen.insert(&policy.resource_name) {
            errors.duplicate(&path.index(index), &policy.resource_name);
        }
        errors.required_one_of(path, &policy.resource_name, &["cpu", "memory"]);
        errors.required_one_of(path, &policy.restart_policy, &["NotRequired", "RestartContainer"]);
        if context.restart_policy == "Never" && policy.restart_policy != "NotRequired" {
            let detail = "must be 'NotRequired' when pod `restartPolicy` is 'Never'";
            errors.invalid(path, &policy.restart_policy, detail);
        }
    }
}

fn validate_restart(container: &Container, path: &Path, errors: &mut Errors) {
    let rules = &container.restart_policy_rules;
    match container.restart_policy.as_deref() {
        None if rules.is_empty() => return,
        None => {
            let detail = "must specify restartPolicy when restart rules are used";
            errors.required(&path.child("restartPolicy"), detail);
        }
        Some(policy) if RESTART_POLICIES.contains(&policy) => {}
        Some(policy) => errors.not_supported(&path.child("restartPolicy"), &policy, &RESTART_POLICIES),
    }
    let path = path.child("restartPolicyRules");
    if rules.len() > MAX_RULES {
        errors.too_many(&path, rules.len(), MAX_RULES);
    }
    for (index, rule) in rules.iter().enumerate() {
        validate_rule(rule, &path.index(index), errors);
    }
}

fn validate_rule(rule: &ContainerRestartRule, path: &Path, errors: &mut Errors) {
    errors.one_of(&path.child("action"), &rule.action, &["Restart", "RestartAllContainers"]);
    let path = path.child("exitCodes");
    let Some(codes) = &rule.exit_codes else {
        errors.required(&path, "must be specified");
        return;
    };
    errors.one_of(&path.child("operator"), &codes.operator, &["In", "NotIn"]);
    if codes.values.len() > MAX_EXIT_CODES {
        errors.too_many(&path.child("values"), codes.values.len(), MAX_EXIT_CODES);
    }
}

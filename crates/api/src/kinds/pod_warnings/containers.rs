//! Warnings about the containers of a pod: their annotations, resources and variables.

use std::collections::{BTreeMap, HashSet};

use squall_proto::core::v1::{AppArmorProfile, Container, EnvVar, PodSpec};

use super::{BYTE_RESOURCES, SECCOMP_WARNING, warn_fractional_bytes};
use crate::field::Path;
use crate::kinds::pod_spec::{APP_ARMOR, SECCOMP_CONTAINER, containers_of};
use crate::warnings::Warnings;

pub(super) fn warn(annotations: &BTreeMap<String, String>, spec: &PodSpec, path: &Path, warnings: &mut Warnings) {
    let spec_path = path.child("spec");
    let annotations_path = path.child("metadata").child("annotations");
    // In a pod, unlike in a template, the AppArmor annotation has already been copied to the field.
    let is_pod = *path == Path::default();
    for (container, path) in containers_of(spec, &spec_path) {
        let key = format!("{SECCOMP_CONTAINER}{}", container.name);
        let context = container.security_context.as_ref();
        if annotations.contains_key(&key) && context.is_none_or(|context| context.seccomp_profile.is_none()) {
            warnings.at(&annotations_path.key(&key), SECCOMP_WARNING);
        }
        let key = format!("{APP_ARMOR}{}", container.name);
        if let Some(text) = annotations.get(&key)
            && (is_pod || context.is_none_or(|context| context.app_armor_profile.is_none()))
            && !matches_pod_profile(text, spec)
        {
            warnings
                .at(&annotations_path.key(&key), "deprecated since v1.30; use the \"appArmorProfile\" field instead");
        }
        warn_fractional_resources(container, &path.child("resources"), warnings);
        warn_shadowed_env(&container.env, &path.child("env"), warnings);
    }
}

/// Returns whether an AppArmor annotation specifies the same profile as the pod's security context.
fn matches_pod_profile(annotation: &str, spec: &PodSpec) -> bool {
    let profile = spec.security_context.as_ref().and_then(|context| context.app_armor_profile.as_ref());
    let requested = match annotation {
        "unconfined" => ("Unconfined", None),
        "runtime/default" => ("RuntimeDefault", None),
        other => match other.strip_prefix("localhost/") {
            Some(file) => ("Localhost", Some(file)),
            None => return false,
        },
    };
    let is_requested =
        |profile: &AppArmorProfile| (profile.r#type.as_str(), profile.localhost_profile.as_deref()) == requested;
    profile.is_some_and(is_requested)
}

fn warn_fractional_resources(container: &Container, path: &Path, warnings: &mut Warnings) {
    let resources = &container.resources;
    for resource in BYTE_RESOURCES {
        warn_fractional_bytes(resources.limits.get(resource), &path.child("limits").key(resource), warnings);
        warn_fractional_bytes(resources.requests.get(resource), &path.child("requests").key(resource), warnings);
    }
}

/// Warns about a variable that is redefined without referring to its earlier value.
fn warn_shadowed_env(variables: &[EnvVar], path: &Path, warnings: &mut Warnings) {
    let mut seen = HashSet::new();
    for (index, variable) in variables.iter().enumerate() {
        let earlier = format!("$({})", variable.name);
        let extends = variable.value_from.is_none() && variable.value != earlier && variable.value.contains(&earlier);
        if !seen.insert(&variable.name) && !extends {
            let text =
                format!("hides previous definition of {:?}, which may be dropped when using apply", variable.name);
            warnings.at(&path.index(index), &text);
        }
    }
}

//! Validates the pod annotations that have a meaning in Kubernetes.

use std::collections::{BTreeMap, HashSet};

use squall_proto::core::v1::{AppArmorProfile, PodSpec};

use super::{containers_of, paths};
use crate::field::{Errors, Path};

pub(super) const MIRROR: &str = "kubernetes.io/config.mirror";
const DELETION_COST: &str = "controller.kubernetes.io/pod-deletion-cost";
/// The legacy annotation for the seccomp profile of a pod.
pub const SECCOMP_POD: &str = "seccomp.security.alpha.kubernetes.io/pod";
/// The prefix of the legacy annotation for the seccomp profile of a container. The container's name follows.
pub const SECCOMP_CONTAINER: &str = "container.seccomp.security.alpha.kubernetes.io/";
/// The prefix of the legacy annotation for the AppArmor profile of a container. The container's name follows.
pub const APP_ARMOR: &str = "container.apparmor.security.beta.kubernetes.io/";

/// Validates the annotations of a pod or a template.
pub fn validate_annotations(annotations: &BTreeMap<String, String>, spec: &PodSpec, path: &Path, errors: &mut Errors) {
    if let Some(value) = annotations.get(MIRROR)
        && spec.node_name.is_empty()
    {
        errors.invalid(&path.key(MIRROR), value, "must set spec.nodeName if mirror pod annotation is set");
    }
    if let Some(cost) = annotations.get(DELETION_COST)
        && !is_cost(cost)
    {
        errors.invalid(&path.key(DELETION_COST), cost, "must be a 32bit integer");
    }
    if let Some(profile) = annotations.get(SECCOMP_POD) {
        validate_seccomp(profile, &path.child(SECCOMP_POD), errors);
    }
    let containers: HashSet<&str> = containers_of(spec, path).map(|(container, _)| container.name.as_str()).collect();
    for (key, value) in annotations {
        if key.starts_with(SECCOMP_CONTAINER) {
            validate_seccomp(value, &path.child(key), errors);
        }
        if let Some(container) = key.strip_prefix(APP_ARMOR) {
            let path = path.key(key);
            if !containers.contains(container) {
                errors.invalid(&path, &container, "container not found");
            }
            validate_app_armor(value, &path, errors);
        }
    }
}

/// Returns whether `text` is a valid deletion cost. As in Kubernetes, plus signs and leading zeros are invalid.
fn is_cost(text: &str) -> bool {
    let has_valid_start = text == "0" || text.starts_with(|first: char| first == '-' || ('1'..='9').contains(&first));
    has_valid_start && text.parse::<i32>().is_ok()
}

fn validate_seccomp(profile: &str, path: &Path, errors: &mut Errors) {
    match profile.strip_prefix("localhost/") {
        Some(file) => paths::descending(file, path, errors),
        None if ["runtime/default", "docker/default", "unconfined"].contains(&profile) => {}
        None => errors.invalid(path, &profile, "must be a valid seccomp profile"),
    }
}

fn validate_app_armor(profile: &str, path: &Path, errors: &mut Errors) {
    let is_known = ["", "runtime/default", "unconfined"].contains(&profile) || profile.starts_with("localhost/");
    if !is_known {
        errors.invalid(path, &profile, &format!("invalid AppArmor profile name: {profile:?}"));
    }
}

/// Sets the `appArmorProfile` of each container that has only the legacy annotation, as Kubernetes does for a new pod.
pub fn copy_app_armor_annotations(spec: &mut PodSpec, annotations: &BTreeMap<String, String>) {
    if annotations.is_empty() || spec.os.as_ref().is_some_and(|os| os.name == "windows") {
        return;
    }
    let inherited = spec.security_context.as_ref().and_then(|context| context.app_armor_profile.as_ref());
    for container in spec.init_containers.iter_mut().chain(&mut spec.containers) {
        let profile =
            annotations.get(&format!("{APP_ARMOR}{}", container.name)).and_then(|text| app_armor_profile(text));
        if let Some(profile) = profile.filter(|profile| Some(profile) != inherited) {
            container.security_context.get_or_insert_default().app_armor_profile.get_or_insert(profile);
        }
    }
}

fn app_armor_profile(annotation: &str) -> Option<AppArmorProfile> {
    let file = annotation.strip_prefix("localhost/").filter(|file| !file.is_empty() && file.trim() == *file);
    let profile_type = match annotation {
        "unconfined" => "Unconfined",
        "runtime/default" => "RuntimeDefault",
        _ => file.map(|_| "Localhost")?,
    };
    Some(AppArmorProfile { r#type: profile_type.to_owned(), localhost_profile: file.map(str::to_owned) })
}

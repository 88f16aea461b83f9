//! The checks that the level `restricted` adds to `baseline`.

use std::collections::BTreeSet;

use serde_json::json;

use super::baseline;
use super::subject::{Subject, Violation, named, uses};

const ALLOWED_VOLUME_TYPES: [&str; 9] = [
    "configMap",
    "csi",
    "downwardAPI",
    "emptyDir",
    "ephemeral",
    "image",
    "persistentVolumeClaim",
    "projected",
    "secret",
];

pub fn privilege_escalation(pod: &Subject<'_>) -> Option<Violation> {
    let found = pod.lacking(|context| context.allow_privilege_escalation == Some(false)).any()?;
    let detail = format!("{found} must set securityContext.allowPrivilegeEscalation=false");
    Some(Violation { reason: "allowPrivilegeEscalation != false", detail })
}

pub fn capabilities(pod: &Subject<'_>) -> Option<Violation> {
    let keeping =
        pod.lacking(|context| context.capabilities.iter().flat_map(|set| &set.drop).any(|name| name == "ALL"));
    let kept = keeping.any().map(|found| format!(r#"{found} must set securityContext.capabilities.drop=["ALL"]"#));
    let details: Vec<String> =
        kept.into_iter().chain(baseline::added_capabilities(pod, &["NET_BIND_SERVICE"])).collect();
    (!details.is_empty()).then(|| Violation { reason: "unrestricted capabilities", detail: details.join("; ") })
}

pub fn volume_types(pod: &Subject<'_>) -> Option<Violation> {
    let restricted = pod.spec.volumes.iter().filter_map(|volume| {
        // A volume without a source defaults to `emptyDir`.
        let source = json!(volume.volume_source).as_object()?.keys().next()?.clone();
        (!ALLOWED_VOLUME_TYPES.contains(&source.as_str())).then_some((&volume.name, source))
    });
    let (names, types): (Vec<&String>, BTreeSet<String>) = restricted.unzip();
    (!names.is_empty()).then(|| Violation {
        reason: "restricted volume types",
        detail: format!("{} {} {}", named("volume", &names), uses(names.len()), named("restricted volume type", types)),
    })
}

pub fn run_as_non_root(pod: &Subject<'_>) -> Option<Violation> {
    let of_pod = pod.context().and_then(|context| context.run_as_non_root);
    let disabling = pod
        .setting(|context| context.run_as_non_root.filter(|is_set| !is_set))
        .and_pod(of_pod.filter(|is_set| !is_set));
    let detail = match disabling.any() {
        Some(found) => format!("{found} must not set securityContext.runAsNonRoot=false"),
        None if of_pod.is_some() => return None,
        None => {
            let found = pod.lacking(|context| context.run_as_non_root.is_some()).any()?;
            format!("pod or {found} must set securityContext.runAsNonRoot=true")
        }
    };
    Some(Violation { reason: "runAsNonRoot != true", detail })
}

pub fn run_as_user(pod: &Subject<'_>) -> Option<Violation> {
    let found = pod
        .setting(|context| context.run_as_user.filter(|user| *user == 0))
        .and_pod(pod.context().and_then(|context| context.run_as_user.filter(|user| *user == 0)))
        .any()?;
    Some(Violation { reason: "runAsUser=0", detail: format!("{found} must not set runAsUser=0") })
}

pub fn seccomp(pod: &Subject<'_>) -> Option<Violation> {
    let unconfined = baseline::seccomp(pod);
    if unconfined.is_some() || pod.context().is_some_and(|context| context.seccomp_profile.is_some()) {
        return unconfined;
    }
    let found = pod.lacking(|context| context.seccomp_profile.is_some()).any()?;
    let detail =
        format!(r#"pod or {found} must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost""#);
    Some(Violation { reason: "seccompProfile", detail })
}

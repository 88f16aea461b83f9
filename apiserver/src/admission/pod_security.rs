//! Applies the Pod Security policy of a namespace to requests (Kubernetes: the PodSecurity admission plugin).

use std::collections::BTreeMap;

use squall_api::core::v1::{Pod, PodSpec};
use squall_api::field::Errors;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::pod_security::{Level, Policy, Standard, pod_template};
use squall_api::{Error, Kind, Object};

/// The number of existing pods that are checked against a new level, as in Kubernetes.
pub const MAX_CHECKED_PODS: usize = 3_000;

/// Rejects a pod that violates the enforced standard. Returns the warning about a pod or a pod template, if any.
pub fn admit(policy: Policy, old: Option<&Object>, new: &Object) -> Result<Option<String>, Error> {
    let violations = match (old, new) {
        // An existing pod must stay manageable, so it is checked again only if it is to run another image.
        (Some(Object::Pod(old)), Object::Pod(pod)) if images(&old.spec).eq(images(&pod.spec)) => None,
        (_, Object::Pod(pod)) => {
            if let Some(violations) = describe(policy.enforce, &pod.metadata, &pod.spec) {
                return Err(Error::forbidden(Kind::Pod, &pod.metadata.name, &format!("violates {violations}")));
            }
            describe(policy.warn, &pod.metadata, &pod.spec)
        }
        _ if policy.warn.level == Level::Privileged => None,
        _ => pod_template(new).and_then(|template| describe(policy.warn, &template.metadata, &template.spec)),
    };
    Ok(violations.map(|violations| format!("would violate {violations}")))
}

/// Rejects invalid labels of a namespace, unless it already had them. Returns the enforced standard if existing pods
/// may newly violate it.
pub fn admit_namespace(old: Option<&ObjectMeta>, new: &ObjectMeta) -> Result<Option<Standard>, Error> {
    let texts = |errors: &Errors| errors.iter().map(ToString::to_string).collect::<Vec<_>>();
    let errors = Policy::label_errors(&new.labels);
    if !errors.is_empty() && old.is_none_or(|old| texts(&Policy::label_errors(&old.labels)) != texts(&errors)) {
        return Err(Error::invalid(Kind::Namespace, &new.name, &errors));
    }
    let Some(old) = old else { return Ok(None) };
    let [before, after] = [old, new].map(|namespace| Policy::from_labels(&namespace.labels).enforce);
    let may_be_stricter = after.level > before.level || after.minor != before.minor;
    Ok((may_be_stricter && after.level != Level::Privileged).then_some(after))
}

/// Returns the warnings about the pods that violate a namespace's new standard. `pods` are the first of the `total`
/// pods in the namespace, sorted by name.
pub fn check_existing_pods(namespace: &str, standard: Standard, pods: &[Pod], total: usize) -> Vec<String> {
    let mut names_by_reasons: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for pod in pods {
        let reasons: Vec<&str> = standard.check(&pod.metadata, &pod.spec).iter().map(|found| found.reason).collect();
        if !reasons.is_empty() {
            names_by_reasons.entry(reasons.join(", ")).or_default().push(&pod.metadata.name);
        }
    }
    let groups = names_by_reasons.iter().filter_map(|(reasons, names)| match names.as_slice() {
        [] => None,
        [only] => Some(format!("{only}: {reasons}")),
        [first, _] => Some(format!("{first} (and 1 other pod): {reasons}")),
        [first, others @ ..] => Some(format!("{first} (and {} other pods): {reasons}", others.len())),
    });
    let mut groups: Vec<String> = groups.collect();
    groups.sort();
    let checked = pods.len();
    let incomplete = (checked < total).then(|| {
        format!("new PodSecurity enforce level only checked against the first {checked} of {total} existing pods")
    });
    let heading = (!groups.is_empty()).then(|| {
        format!("existing pods in namespace {namespace:?} violate the new PodSecurity enforce level \"{standard}\"")
    });
    incomplete.into_iter().chain(heading).chain(groups).collect()
}

fn describe(standard: Standard, metadata: &ObjectMeta, spec: &PodSpec) -> Option<String> {
    let violations: Vec<String> = standard.check(metadata, spec).iter().map(ToString::to_string).collect();
    (!violations.is_empty()).then(|| format!("PodSecurity \"{standard}\": {}", violations.join(", ")))
}

fn images(spec: &PodSpec) -> impl Iterator<Item = &String> {
    let ephemeral = spec.ephemeral_containers.iter().map(|container| &container.ephemeral_container_common.image);
    spec.init_containers.iter().chain(&spec.containers).map(|container| &container.image).chain(ephemeral)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};
    use squall_api::core::v1::EphemeralContainer;
    use squall_api::pod_security::ENFORCE_LABEL;

    use super::*;

    const BASELINE: Standard = Standard { level: Level::Baseline, minor: None };
    const POLICY: Policy = Policy { enforce: BASELINE, warn: BASELINE };

    fn pod(name: &str) -> Pod {
        from_value(json!({"metadata": {"name": name}, "spec": {"hostPID": true, "containers": [{}]}})).unwrap()
    }

    #[test]
    fn pods_are_rejected_and_templates_cause_a_warning() {
        let text = r#"PodSecurity "baseline:latest": host namespaces (hostPID=true)"#;
        let error = admit(POLICY, None, &pod("a").into()).unwrap_err();
        assert_eq!(error.to_string(), format!("pods \"a\" is forbidden: violates {text}"));
        let json = json!({"spec": {"jobTemplate": {"spec": {"template": {"spec": pod("a").spec}}}}});
        let cron_job = Object::from_json(Kind::find("batch", "cronjobs").unwrap(), json).unwrap();
        assert_eq!(admit(POLICY, None, &cron_job).unwrap(), Some(format!("would violate {text}")));
    }

    #[test]
    fn existing_pod_is_checked_only_for_a_new_image() {
        let is_allowed = |change: fn(&mut PodSpec)| {
            let mut new = pod("a");
            change(&mut new.spec);
            admit(POLICY, Some(&pod("a").into()), &new.into()).is_ok()
        };
        assert!(is_allowed(|spec| spec.active_deadline_seconds = Some(1)));
        assert!(!is_allowed(|spec| spec.containers[0].image.push('2')));
        assert!(!is_allowed(|spec| spec.ephemeral_containers.push(EphemeralContainer::default())));
    }

    #[test]
    fn stricter_namespace_lists_its_violating_pods() {
        let meta = |level: &str| from_value::<ObjectMeta>(json!({"labels": {ENFORCE_LABEL: level}})).unwrap();
        let update = |old, new| admit_namespace(Some(&meta(old)), &meta(new)).ok();
        assert_eq!(update("privileged", "baseline"), Some(Some(BASELINE)));
        assert_eq!(update("restricted", "baseline"), Some(None));
        assert_eq!(update("typo", "typo"), Some(None));
        assert_eq!(update("baseline", "typo"), None);
        assert_eq!(
            check_existing_pods("shop", BASELINE, &[pod("a"), Pod::default(), pod("c")], 4),
            [
                "new PodSecurity enforce level only checked against the first 3 of 4 existing pods",
                r#"existing pods in namespace "shop" violate the new PodSecurity enforce level "baseline:latest""#,
                "a (and 1 other pod): host namespaces",
            ]
        );
    }
}

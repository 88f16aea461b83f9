//! The identity that a pod derives from its ordinal: its name, labels, hostname and claim volumes.

use squall_api::apps::v1::StatefulSet;
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::{PersistentVolumeClaimVolumeSource, Pod, PodTemplateSpec, Volume};
use squall_api::meta;

/// The label that holds the pod's name, so that a Service can select a single pod.
const POD_NAME_LABEL: &str = "statefulset.kubernetes.io/pod-name";
/// The label that holds the pod's ordinal.
const POD_INDEX_LABEL: &str = "apps.kubernetes.io/pod-index";

/// Returns the name of the pod with this ordinal.
pub fn pod_name(set: &str, ordinal: i32) -> String {
    format!("{set}-{ordinal}")
}

/// Returns the ordinal in a pod's name, or `None` if the name does not belong to the StatefulSet.
pub fn ordinal_of(set: &str, pod: &str) -> Option<i32> {
    let digits = pod.strip_prefix(set)?.strip_prefix('-')?;
    digits.parse().ok().filter(|ordinal: &i32| *ordinal >= 0 && ordinal.to_string() == digits)
}

/// Returns the name of the claim for a claim template and ordinal.
pub fn claim_name(template: &str, set: &str, ordinal: i32) -> String {
    format!("{template}-{set}-{ordinal}")
}

/// Builds the pod with this ordinal.
pub fn build(set: &StatefulSet, template: &PodTemplateSpec, revision: &str, ordinal: i32) -> Pod {
    let name = &set.metadata.name;
    let mut pod = Pod { spec: template.spec.clone(), ..Pod::default() };
    pod.metadata.name = pod_name(name, ordinal);
    pod.metadata.generate_name = format!("{name}-");
    pod.metadata.namespace.clone_from(&set.metadata.namespace);
    pod.metadata.labels.clone_from(&template.metadata.labels);
    pod.metadata.labels.insert(REVISION_LABEL.to_owned(), revision.to_owned());
    pod.metadata.annotations.clone_from(&template.metadata.annotations);
    pod.metadata.finalizers.clone_from(&template.metadata.finalizers);
    pod.metadata.owner_references.push(meta::controller_reference(set));
    pod.spec.hostname.clone_from(&pod.metadata.name);
    pod.spec.subdomain.clone_from(&set.spec.service_name);
    set_labels(&mut pod, ordinal);
    set_volumes(&mut pod, set, ordinal);
    pod
}

/// Returns the pod with the labels and volumes for its ordinal, or `None` if they are already correct.
pub fn corrected(set: &StatefulSet, pod: &Pod, ordinal: i32) -> Option<Pod> {
    let has_name = pod.metadata.labels.get(POD_NAME_LABEL) == Some(&pod.metadata.name);
    let has_volumes = volumes(set, ordinal).all(|desired| {
        let claim =
            |volume: &Volume| volume.volume_source.persistent_volume_claim.clone().map(|claim| claim.claim_name);
        pod.spec.volumes.iter().any(|volume| volume.name == desired.name && claim(volume) == claim(&desired))
    });
    if has_name && has_volumes {
        return None;
    }
    let mut pod = pod.clone();
    set_labels(&mut pod, ordinal);
    if !has_volumes {
        set_volumes(&mut pod, set, ordinal);
    }
    Some(pod)
}

fn set_labels(pod: &mut Pod, ordinal: i32) {
    let metadata = &mut pod.metadata;
    metadata.labels.insert(POD_NAME_LABEL.to_owned(), metadata.name.clone());
    metadata.labels.insert(POD_INDEX_LABEL.to_owned(), ordinal.to_string());
}

/// Adds the volumes for the pod's claims, replacing volumes with the same names.
fn set_volumes(pod: &mut Pod, set: &StatefulSet, ordinal: i32) {
    let claimed: Vec<Volume> = volumes(set, ordinal).collect();
    let own = std::mem::take(&mut pod.spec.volumes);
    let others = own.into_iter().filter(|volume| !claimed.iter().any(|claimed| claimed.name == volume.name));
    let others: Vec<Volume> = others.collect();
    pod.spec.volumes = claimed.into_iter().chain(others).collect();
}

fn volumes(set: &StatefulSet, ordinal: i32) -> impl Iterator<Item = Volume> {
    set.spec.volume_claim_templates.iter().map(move |template| {
        let name = &template.metadata.name;
        let mut volume = Volume { name: name.clone(), ..Volume::default() };
        let claim_name = claim_name(name, &set.metadata.name, ordinal);
        volume.volume_source.persistent_volume_claim =
            Some(PersistentVolumeClaimVolumeSource { claim_name, ..Default::default() });
        volume
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::PersistentVolumeClaim;

    #[test]
    fn only_canonical_pod_names_have_ordinal() {
        for (pod, ordinal) in [
            ("db-0", Some(0)),
            ("db-12", Some(12)),
            ("db-01", None),
            ("db-+1", None),
            ("db--1", None),
            ("db-99999999999", None),
            ("db-x-1", None),
            ("db", None),
            ("web-0", None),
        ] {
            assert_eq!(ordinal_of("db", pod), ordinal, "{pod}");
        }
        assert_eq!(ordinal_of("db-x", &pod_name("db-x", 7)), Some(7));
    }

    #[test]
    fn pod_has_identity_labels_hostname_and_volumes() {
        let mut set = StatefulSet::default();
        set.metadata.name = "db".to_owned();
        set.spec.service_name = "databases".to_owned();
        for name in ["data", "logs"] {
            let mut claim = PersistentVolumeClaim::default();
            claim.metadata.name = name.to_owned();
            set.spec.volume_claim_templates.push(claim);
        }
        let named = |name: &str| Volume { name: name.to_owned(), ..Volume::default() };
        set.spec.template.spec.volumes = vec![named("tmp"), named("logs")];
        let pod = build(&set, &set.spec.template, "db-1", 2);
        assert_eq!((pod.spec.hostname.as_str(), pod.spec.subdomain.as_str()), ("db-2", "databases"));
        let labels = [(POD_INDEX_LABEL, "2"), (REVISION_LABEL, "db-1"), (POD_NAME_LABEL, "db-2")];
        let found = pod.metadata.labels.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        assert_eq!(found.collect::<Vec<_>>(), labels);
        let claim = |volume: &Volume| match &volume.volume_source.persistent_volume_claim {
            Some(claim) => format!("{}={}", volume.name, claim.claim_name),
            None => volume.name.clone(),
        };
        let volumes: Vec<String> = pod.spec.volumes.iter().map(claim).collect();
        assert_eq!(volumes, ["data=data-db-2", "logs=logs-db-2", "tmp"]);
        assert_eq!(corrected(&set, &pod, 2), None);
        let mut changed = pod.clone();
        changed.metadata.labels.remove(POD_NAME_LABEL);
        changed.spec.volumes.remove(0);
        assert_eq!(corrected(&set, &changed, 2), Some(pod));
    }
}

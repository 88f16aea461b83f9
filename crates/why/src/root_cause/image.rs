//! Diagnoses an image that cannot be pulled.

use squall_api::core::v1::{Container, ContainerStateWaiting, Event, LocalObjectReference, Pod};
use squall_api::names::image::NameParts;
use squall_api::{Kind, Object};

use super::time_limits::RETRY_SECONDS;
use super::typo::similar_name;
use super::workload::Workload;
use crate::finding::Finding;
use crate::images;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::text::{between, mentions, trimmed};

/// What registries and runtimes say about an image that does not exist.
const ABSENCES: [&str; 6] = [
    "not found",
    "manifest unknown",
    "no match for platform",
    "no matching manifest",
    "does not exist",
    "no program for image",
];
/// What registries say when credentials are missing or wrong.
const PULL_DENIALS: [&str; 5] = ["authoriz", "authentication required", "denied", "no basic auth", "403 forbidden"];

/// Diagnoses a container that waits for its image.
pub fn diagnose(workload: &Workload<'_>, pod: &Pod, container: &Container, waiting: &ContainerStateWaiting) -> Finding {
    let snapshot = workload.snapshot;
    let Container { name, image, .. } = container;
    // During a back-off, the pod's status lacks the registry's response, so take it from an event.
    let failure = snapshot
        .events(&pod.metadata)
        .into_iter()
        .find(|event| event.message.starts_with(&format!("Failed to pull image \"{image}\"")));
    let error = trimmed(failure.map_or(&waiting.message, |event| &event.message));
    let is_denied = mentions(error, &PULL_DENIALS);
    let is_lasting = is_denied
        || mentions(error, &ABSENCES)
        || matches!(waiting.reason.as_str(), "InvalidImageName" | "ErrImageNeverPull");
    let mut missing = missing_pull_secrets(snapshot.last_event(&pod.metadata, &["FailedToRetrieveImagePullSecret"]));
    let named = pod.spec.image_pull_secrets.iter().map(|secret| &secret.name);
    missing.extend(
        named.filter(|name| is_denied && snapshot.find(&workload.neighbor(Kind::Secret, name)) == Some(None)).cloned(),
    );
    missing.retain(|_| is_denied || !is_lasting);
    // Each layer of the runtime wraps the error, and repeats the image's name.
    let cause = error.rsplit(&format!("{image}\": ")).next().unwrap_or(error);
    let message = format!("cannot pull the image {image} ({}): {cause}", waiting.reason);
    let finding = match missing.first() {
        Some(secret) => {
            Finding::missing(Reason::Image, workload.neighbor(Kind::Secret, secret)).so(Target::of(pod), message)
        }
        None => Finding::stuck(Reason::Image, Target::of(pod), message),
    };
    let old_image = workload.previous_container(name).map(|old| old.image);
    let correct = corrected(image, old_image.as_deref()).and_then(|better| {
        workload.edit_container(name, format!("use the image {better}"), |one| one.image = better.clone())
    });
    let pull_if_absent = workload
        .edit_container(name, "pull the image only if the node lacks it (IfNotPresent)", |one| {
            "IfNotPresent".clone_into(&mut one.image_pull_policy);
        })
        .map(|remedy| {
            remedy.but("first make sure that the image of this name is the right one, on the nodes and in the registry")
        });
    let mut cached = snapshot
        .node(&pod.spec.node_name)
        .into_iter()
        .flat_map(|node| &node.status.images)
        .flat_map(|cached| &cached.names);
    let is_cached = (old_image.as_ref() == Some(image) && !is_lasting)
        || cached.any(|cached| cached == image || cached.ends_with(&format!("/{image}")));
    finding
        .remedies(correct)
        .remedies(is_denied.then(|| pull_secret(workload, pod, &missing)).flatten())
        .remedies(pull_if_absent.clone().filter(|_| is_cached && !is_denied))
        .remedies(workload.rollback())
        .remedies(pull_if_absent.filter(|_| waiting.reason == "ErrImageNeverPull"))
        .advise(if is_lasting || !missing.is_empty() {
            image_remedy(error, &missing)
        } else {
            "check that the image exists, and that the node can pull from its registry".to_owned()
        })
        .only_if(is_lasting || workload.has_waited(pod, RETRY_SECONDS))
        .external()
}

/// Corrects an image name. Removes a URL scheme and stray spaces, or restores the spelling that `old_image` had.
fn corrected(image: &str, old_image: Option<&str>) -> Option<String> {
    let cleaned = image.trim().trim_start_matches("https://").trim_start_matches("http://");
    if cleaned != image {
        return Some(cleaned.to_owned());
    }
    let NameParts { name, tag, .. } = NameParts::split(image);
    let similar = similar_name(name, [NameParts::split(old_image?).name].into_iter())?;
    Some(format!("{similar}:{}", tag?))
}

/// Proposes a pull secret for the pod. Looks in its service account, in the previous revision, and in the namespace.
fn pull_secret(workload: &Workload<'_>, pod: &Pod, missing: &[String]) -> Option<Remedy> {
    let snapshot = workload.snapshot;
    let namespace = &pod.metadata.namespace;
    let present = &pod.spec.image_pull_secrets;
    if let Some(Object::ServiceAccount(account)) =
        snapshot.get(Kind::ServiceAccount, namespace, &pod.spec.service_account_name)
        && present.is_empty()
        && !account.image_pull_secrets.is_empty()
        && workload.owns(pod)
    {
        let pending = workload
            .active_pods()
            .filter(|pod| pod.status.phase == "Pending")
            .map(|pod| Action::Delete { target: Target::of(pod) });
        return Some(Remedy::new(
            "recreate the pods, so that they get the pull secrets of their service account",
            pending,
        ));
    }
    let dropped = workload
        .previous()
        .and_then(|old| old.template.spec.image_pull_secrets.into_iter().find(|old| !present.contains(old)));
    let secret = dropped.or_else(|| {
        let is_for_registry = |object: &&Object| match object {
            Object::Secret(secret) => secret.r#type.starts_with("kubernetes.io/docker"),
            _ => false,
        };
        let names: Vec<&str> = snapshot
            .list(Kind::Secret, namespace)?
            .into_iter()
            .filter(is_for_registry)
            .map(|secret| &*secret.meta().name)
            .collect();
        let similar = missing.first().and_then(|missing| similar_name(missing, names.iter().copied()));
        let name = similar.or(names.first().copied().filter(|_| names.len() == 1))?;
        Some(LocalObjectReference { name: name.to_owned() }).filter(|secret| !present.contains(secret))
    })?;
    let remedy = workload.edit(format!("use the pull secret {}", secret.name), |spec| {
        spec.image_pull_secrets.retain(|secret| !missing.contains(&secret.name));
        spec.image_pull_secrets.push(secret.clone());
    })?;
    Some(remedy.but("the secret must hold credentials for this registry"))
}

/// Returns the names of the pod's missing image pull secrets, from the kubelet's event.
fn missing_pull_secrets(event: Option<&Event>) -> Vec<String> {
    let names = event.and_then(|event| event.message.split_once("image pull secrets (")?.1.split(')').next());
    names.into_iter().flat_map(|names| names.split(", ")).map(str::to_owned).collect()
}

/// Returns the fix for an image that cannot be pulled.
fn image_remedy(message: &str, missing_secrets: &[String]) -> String {
    // Squall's kubelet reports this text when the program of an image such as `process:./web` is missing. The container
    // status has no field for this case, so match the text.
    if message.contains("no program for image") {
        return "build the program, or correct its path or its entry in the image catalog".to_owned();
    }
    if let Some(name) = missing_secrets.first() {
        return format!("create the secret {name} with credentials for the registry");
    }
    if mentions(message, &PULL_DENIALS) {
        return "add registry credentials to spec.imagePullSecrets, or correct the name of the image".to_owned();
    }
    let suggestion = between(message, "image \"", "\"").and_then(images::suggestion);
    let suggestion = suggestion.map_or_else(String::new, |suggestion| format!(" ({suggestion})"));
    format!("correct the name of the image{suggestion}, or publish it")
}

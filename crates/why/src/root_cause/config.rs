//! Diagnoses a container that the kubelet cannot configure: a missing ConfigMap, Secret or key, or a root user.

use serde_json::{Value, json};
use squall_api::core::v1::{Container, Pod, PodSpec};
use squall_api::{Kind, Object};
use squall_objects::{PodReference, Usage, pod_references};

use super::reference;
use super::time_limits::{APPLY_SECONDS, RETRY_SECONDS};
use super::typo::{similar_name, similar_object};
use super::workload::Workload;
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::text::between;

/// How long a pod may wait for a missing Secret before it counts as stuck. An operator often creates the Secret later,
/// for example once it has issued a certificate.
const ISSUE_SECONDS: i64 = 120;
/// The ID of the user `nonroot` in distroless images.
pub const UNPRIVILEGED_USER: i64 = 65532;
const NOBODY: i64 = 65534;

/// Diagnoses a `CreateContainerConfigError` with the kubelet's `message`.
pub fn diagnose(workload: &Workload<'_>, pod: &Pod, container: &Container, message: &str) -> Finding {
    if let Some(finding) = missing_source(workload, pod, message) {
        return finding;
    }
    let is_root = message.contains("runAsNonRoot") || message.contains("non-root policy");
    let user = if message.contains("(nobody)") { NOBODY } else { UNPRIVILEGED_USER };
    let set_user = workload.edit_container(&container.name, format!("run the container as user {user}"), |container| {
        container.security_context.get_or_insert_default().run_as_user = Some(user);
    });
    Finding::stuck(
        if is_root { Reason::RunAsNonRoot } else { Reason::Config },
        Target::of(pod),
        format!("cannot create its container {}: {message}", container.name),
    )
    .remedies(
        set_user
            .filter(|_| is_root)
            .map(|remedy| remedy.but("this ID is a guess, so use that of the image's own user if it has one")),
    )
    .remedies(workload.rollback())
    .advise(if is_root { "set a numeric runAsUser, or use an image that has one" } else { "correct the template" })
    .only_if(is_root || workload.has_waited(pod, RETRY_SECONDS))
    .external()
}

/// Diagnoses a kubelet's message about a missing ConfigMap, Secret or key.
pub fn missing_source(workload: &Workload<'_>, pod: &Pod, message: &str) -> Option<Finding> {
    let snapshot = workload.snapshot;
    let key = ["couldn't find key ", "non-existent config key: ", "non-existent secret key: "]
        .iter()
        .find_map(|start| between(message, start, " "));
    let source = configuration(&pod.spec).find(|source| match key {
        Some(_) => {
            let is_volume = matches!(source.usage, Usage::Volume { .. });
            source.key == key && (is_volume || message.ends_with(&format!("/{}", source.name)))
        }
        None => [source.kind.info().singular, source.kind.info().plural]
            .iter()
            .any(|word| message.contains(&format!("{word} \"{}\" not found", source.name))),
    })?;
    let is_secret = source.kind == Kind::Secret;
    let target = workload.neighbor(source.kind, source.name);
    let existing = snapshot.find(&target).flatten();
    let keys: Vec<&str> = match existing {
        Some(Object::ConfigMap(map)) => map.data.keys().chain(map.binary_data.keys()).map(String::as_str).collect(),
        _ => Vec::new(),
    };
    if existing.is_some() && key.is_none_or(|key| keys.contains(&key)) {
        return Some(
            Finding::progressing(Reason::Retry, target, "is complete now")
                .so(Target::of(pod), "is waiting for its kubelet to retry"),
        );
    }
    let noun = if is_secret { "secret" } else { "config map" };
    let name = source.name;
    let finding = match key {
        Some(key) => {
            let previous = workload.previous().map(|old| old.template.spec).unwrap_or_default();
            let used = configuration(&previous).filter(|old| old.name == name).filter_map(|old| old.key);
            let similar = similar_name(key, keys.iter().copied().chain(used).filter(|known| *known != key));
            let correct = similar.and_then(|similar| {
                workload.edit(format!("use the key {similar}"), |spec| redirect(spec, &source, name, Some(similar)))
            });
            Finding::stuck(Reason::Config, target, format!("has no key {key}"))
                .remedies(correct)
                .advise(format!("add the key {key} to the {noun} {name}"))
        }
        None => {
            let correct = similar_object(snapshot, &target).and_then(|similar| {
                let remedy = workload
                    .edit(format!("use the {noun} {similar}"), |spec| redirect(spec, &source, similar, source.key))?;
                Some(remedy.but("first make sure that it is meant for this workload"))
            });
            let producer = reference::producer(snapshot, &target);
            Finding::missing(Reason::Config, target)
                .remedies(correct)
                .advise(format!("create the {noun} {name} with what the app needs"))
                .because(producer)
        }
    };
    let grace = if is_secret && key.is_none() { ISSUE_SECONDS } else { APPLY_SECONDS };
    let finding = finding
        .so(Target::of(pod), "cannot start without it")
        .remedies(workload.rollback())
        .only_if(workload.has_waited(pod, grace));
    // The keys of a Secret are not read, so a simulation cannot reproduce a missing key.
    Some(if is_secret && key.is_some() { finding.external() } else { finding })
}

/// Returns the references to ConfigMaps and Secrets in variables and mounted volumes. The kubelet resolves these before
/// it starts the containers.
fn configuration(spec: &PodSpec) -> impl Iterator<Item = PodReference<'_>> {
    let all = pod_references(spec).into_iter();
    all.filter(|source| matches!(source.usage, Usage::Environment { .. } | Usage::Volume { is_mounted: true }))
}

/// Changes all references to `source` so that they use `name` and `key`.
fn redirect(spec: &mut PodSpec, source: &PodReference<'_>, name: &str, key: Option<&str>) {
    fn visit(value: &mut Value, fields: &[&str], change: &impl Fn(&mut Value)) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| visit(item, fields, change)),
            Value::Object(members) => {
                for (field, member) in members {
                    if fields.contains(&field.as_str()) { change(member) } else { visit(member, fields, change) }
                }
            }
            _ => {}
        }
    }
    let fields = if source.kind == Kind::Secret {
        ["secret", "secretRef", "secretKeyRef"]
    } else {
        ["configMap", "configMapRef", "configMapKeyRef"]
    };
    let mut json = json!(spec);
    visit(&mut json, &fields, &|reference| {
        let Some(field) = ["name", "secretName"].into_iter().find(|field| reference[field] == source.name) else {
            return;
        };
        reference[field] = name.into();
        visit(reference, &["key"], &|old| {
            if source.key.is_some_and(|key| old == key) {
                *old = key.into();
            }
        });
    });
    // Only strings were replaced, so the JSON is still a pod spec.
    if let Ok(changed) = serde_json::from_value(json) {
        *spec = changed;
    }
}

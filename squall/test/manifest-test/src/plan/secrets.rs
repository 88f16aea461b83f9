//! Replaces the values of Secrets and ConfigMaps by placeholders, to keep passwords out of a run's files and cluster.
//! Such an object keeps its values only if a real (not simulated) container can read it.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use squall_manifest_model::{Model, Object, Program, images};
use squall_objects::ObjectId;

use super::references::{PLACEHOLDER, PROGRAM_KINDS};

/// The only Secret annotation that Kubernetes reads. Other annotations can leak values, because deploy tools store a
/// copy of the whole object there.
const ACCOUNT_ANNOTATION: &str = "kubernetes.io/service-account.name";
const LAST_APPLIED_ANNOTATION: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The fields with the values of a Secret or a ConfigMap.
const VALUE_FIELDS: [&str; 3] = ["binaryData", "data", "stringData"];

/// The Secrets whose values a run needs.
pub struct NeededSecrets {
    secrets: BTreeSet<ObjectId>,
    /// Whether the run also needs the values of its ConfigMaps.
    has_real_containers: bool,
}

impl NeededSecrets {
    /// Finds the Secrets that real containers can read. During an upgrade, the pods of each version can read the
    /// Secrets of the other.
    pub fn of(versions: &[&Model]) -> Self {
        let real = || versions.iter().copied().filter(|model| model.has_real_containers());
        let readers: Vec<&Object> = real().flat_map(objects_with_real_pods).collect();
        // A program with a role may request any Secret from the apiserver.
        let has_role =
            real().flat_map(|model| &model.objects).any(|object| object.kind_name().ends_with("RoleBinding"));
        let is_read = |secret: &&Object| {
            let is_reader = |reader: &&Object| {
                reader.namespace == secret.namespace && names_secret(&reader.json["spec"], &secret.name)
            };
            has_role || readers.iter().any(is_reader)
        };
        let has_values = |secret: &&Object| VALUE_FIELDS.iter().any(|field| secret.json[field].is_object());
        let secrets = versions
            .iter()
            .flat_map(|model| model.objects_of("Secret").filter(|it| model.document(it.document).stand_in.is_none()))
            .filter(has_values);
        let secrets = secrets.filter(is_read).map(|secret| ObjectId::of(&secret.json, "")).collect();
        Self { secrets, has_real_containers: real().next().is_some() }
    }

    /// Returns the names of the needed Secrets among `objects`, as `NAMESPACE/NAME`.
    pub fn among<'a>(&self, objects: impl IntoIterator<Item = &'a Value>) -> BTreeSet<String> {
        let keys = objects.into_iter().map(|object| ObjectId::of(object, "")).filter(|key| self.secrets.contains(key));
        keys.map(|key| format!("{}/{}", key.namespace, key.name)).collect()
    }

    /// Removes from a Secret or a ConfigMap the values that the run does not need. Any other object stays as it is.
    ///
    /// If `object` belongs to the old version, `successor` is its new version, with the real values.
    ///
    /// If a value differs between the versions, its placeholders differ too, so that the upgrade still changes the
    /// object. A hash is not used, because it would allow guessing the value.
    pub fn redact(&self, object: &mut Value, successor: Option<&Value>) {
        let key = ObjectId::of(object, "");
        let is_secret = key.is("Secret");
        if !is_secret && (self.has_real_containers || !key.is("ConfigMap")) {
            return;
        }
        let is_needed = self.secrets.contains(&key);
        if let Some(Value::Object(annotations)) = object.pointer_mut("/metadata/annotations") {
            annotations.retain(|name, _| name == ACCOUNT_ANNOTATION || (is_needed && name != LAST_APPLIED_ANNOTATION));
        }
        let encoded_field = if is_secret { "data" } else { "binaryData" };
        for field in VALUE_FIELDS.into_iter().filter(|_| !is_needed) {
            let entries = object.get_mut(field).and_then(Value::as_object_mut).into_iter().flatten();
            for (name, value) in entries {
                let changes = successor.is_some_and(|new| new[field][name] != *value);
                let text = placeholder(name, &format!("{PLACEHOLDER}{}", if changes { "-old" } else { "" }));
                *value = if field == encoded_field { BASE64_STANDARD.encode(text) } else { text }.into();
            }
        }
    }
}

/// Wraps `word` in the format that the Secret entry `key` requires.
fn placeholder(key: &str, word: &str) -> String {
    match key {
        ".dockercfg" | ".dockerconfigjson" => format!("{{\"{word}\":{{}}}}"),
        "tls.crt" | "tls.key" => format!("-----BEGIN {word}-----"),
        _ => word.to_owned(),
    }
}

/// Returns the objects that may run real code: workloads with a real container, and any object of the `PROGRAM_KINDS`,
/// such as a Job.
fn objects_with_real_pods(model: &Model) -> impl Iterator<Item = &Object> {
    let has_program = |object: &Object| images(&object.json).any(|image| Program::from_image(image).is_some());
    let workloads = model.workloads.iter().filter(move |workload| workload.is_real() || has_program(&workload.object));
    let tasks = model.objects.iter().filter(|object| PROGRAM_KINDS.contains(&object.kind_name()));
    workloads.map(|workload| &workload.object).chain(tasks)
}

/// Whether the spec in `value` lets a container read the Secret `name`. Optional references are included, but
/// `imagePullSecrets` are not.
fn names_secret(value: &Value, name: &str) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| names_secret(item, name)),
        Value::Object(fields) => fields.iter().any(|(field, child)| match field.as_str() {
            "secret" | "secretKeyRef" | "secretRef" => child["secretName"] == name || child["name"] == name,
            _ => names_secret(child, name),
        }),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;
    use squall_manifest_files::deploy_tool::DeployTool;

    use super::*;
    use crate::check::Check;
    use crate::fixtures::{edited, model, upgraded};
    use crate::plan::{Plan, Setup, batches};

    const IMAGE: &str = "image: shop/web:1";

    fn secret(name: &str, fields: &str) -> String {
        let annotations = format!("{{{LAST_APPLIED_ANNOTATION}: CANARY-copy, {ACCOUNT_ANNOTATION}: web}}");
        format!("{{apiVersion: v1, kind: Secret, metadata: {{name: {name}, annotations: {annotations}}}, {fields}}}")
    }

    fn plan(model: &Model, check: Check) -> Plan {
        Plan::new(model, &batches(model)[0], check, Setup::default())
    }

    #[test]
    fn simulated_runs_get_valid_secrets_without_their_values() {
        let encoded = BASE64_STANDARD.encode("CANARY");
        for fields in [
            "stringData: {password: CANARY, empty: ''}",
            &format!("data: {{password: {encoded}}}"),
            "type: kubernetes.io/tls, stringData: {tls.crt: CANARY, tls.key: CANARY}",
            r#"type: kubernetes.io/dockerconfigjson, stringData: {.dockerconfigjson: '{"auths": {"CANARY": {}}}'}"#,
            r#"type: kubernetes.io/dockercfg, stringData: {.dockercfg: '{"CANARY": {}}'}"#,
            "type: kubernetes.io/ssh-auth, stringData: {ssh-privatekey: CANARY}",
            "type: kubernetes.io/service-account-token, stringData: {token: CANARY}",
        ] {
            let reads = format!("{IMAGE}\n        envFrom: [{{secretRef: {{name: db}}}}]");
            let text = edited(&[[IMAGE, &reads], ["+", &secret("db", fields)]]);
            let user = upgraded(&text.replace("CANARY", "CANARY-old"), &text, DeployTool::HELM);
            for check in Check::ALL {
                let plan = plan(&user, *check);
                let all = format!("{plan:?}");
                assert!(all.contains("kind: Secret") && !all.contains("CANARY") && !all.contains(&encoded), "{all}");
                assert!(plan.real_secrets.is_empty());
            }
            model(&plan(&user, Check::Rollout).files["in-default.yaml"]);
        }
    }

    #[test]
    fn upgrade_applies_exactly_the_secrets_that_change() {
        let version = |value: &str| {
            let changing = secret("changing", &format!("stringData: {{a: {value}}}"));
            edited(&[["+", &changing], ["+", &secret("same", "stringData: {a: b}")]])
        };
        let plan = plan(&upgraded(&version("one"), &version("two"), DeployTool::HELM), Check::Upgrade);
        let updates = plan.files.iter().filter(|(name, _)| !name.contains("install"));
        let objects = updates.flat_map(|(_, text)| manifest::documents(text).unwrap());
        let keys = objects.map(|object| ObjectId::of(&object, "")).filter(|key| key.is("Secret"));
        assert_eq!(keys.map(|key| key.name).collect::<Vec<_>>(), ["changing"]);
    }

    #[test]
    fn real_programs_get_the_secrets_that_they_can_read() {
        let binding = "{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: web}, \
                       roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}}";
        let job = "{apiVersion: batch/v1, kind: Job, metadata: {name: setup}, spec: {template: {spec: {restartPolicy: \
                   Never, containers: [{name: a, image: a, envFrom: [{secretRef: {name: db}}]}]}}}}";
        let in_pod = |field: &str| format!("{field}\n      containers:");
        let in_container = |field: &str| format!("{field}\n        ports: [{{c");
        for (edit, is_needed) in [
            (["ports: [{c", &in_container("envFrom: [{secretRef: {name: db, optional: true}}]")], true),
            (["ports: [{c", &in_container("env: [{name: A, valueFrom: {secretKeyRef: {name: db, key: a}}}]")], true),
            (["ports: [{c", &in_container("envFrom: [{secretRef: {name: other}}]")], false),
            (["containers:", &in_pod("volumes: [{name: a, secret: {secretName: db}}]")], true),
            (["containers:", &in_pod("volumes: [{name: a, projected: {sources: [{secret: {name: db}}]}}]")], true),
            (["containers:", &in_pod("imagePullSecrets: [{name: db}]")], false),
            (["+", binding], true),
            (["+", job], true),
        ] {
            let db = secret("db", "stringData: {a: CANARY-value}");
            let user = model(&edited(&[[IMAGE, "image: process:/bin/sh"], edit, ["+", &db]]));
            let plan = plan(&user, Check::Rollout);
            let all = format!("{plan:?}");
            assert_eq!(
                [all.contains("CANARY-value"), plan.real_secrets.contains("default/db")],
                [is_needed; 2],
                "{all}"
            );
            assert!(!all.contains("CANARY-copy"));
        }
    }
}

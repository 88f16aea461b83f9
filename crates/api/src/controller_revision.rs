//! The data of a ControllerRevision: the patch that restores the template of a StatefulSet or a DaemonSet.

use serde::Deserialize;
use serde_json::{Map, Value, json};
use squall_proto::apps::v1::ControllerRevision;
use squall_proto::core::v1::PodTemplateSpec;
use squall_proto::runtime::RawExtension;

use crate::kinds::pod_spec::set_spec_defaults;

/// The ControllerRevision label that holds the hash of the revision's data.
pub const HASH_LABEL: &str = "controller.kubernetes.io/hash";
/// The pod label that identifies the pod's revision.
pub const REVISION_LABEL: &str = "controller-revision-hash";

/// The characters that Go's JSON encoder escapes because they are special in HTML or JavaScript.
const ESCAPED: [(char, &str); 5] =
    [('<', "\\u003c"), ('>', "\\u003e"), ('&', "\\u0026"), ('\u{2028}', "\\u2028"), ('\u{2029}', "\\u2029")];

/// Returns the patch that restores a template. The bytes match Kubernetes exactly, because their hash becomes part of
/// object names.
#[must_use]
pub fn data_of(template: &PodTemplateSpec) -> RawExtension {
    let mut template = match serde_json::to_value(template) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    };
    template.insert("$patch".to_owned(), "replace".into());
    let text = json!({"spec": {"template": template}}).to_string();
    let escaped = ESCAPED.iter().fold(text, |text, (character, escape)| text.replace(*character, escape));
    RawExtension { raw: escaped.into_bytes() }
}

/// Returns the template that a revision restores; `None` if its data is not such a patch.
#[must_use]
pub fn template_of(revision: &ControllerRevision) -> Option<PodTemplateSpec> {
    let data: Value = serde_json::from_slice(&revision.data.raw).ok()?;
    PodTemplateSpec::deserialize(data.get("spec")?.get("template")?).ok()
}

/// Returns whether two revisions hold the same data. The server may have serialized the same JSON differently.
#[must_use]
pub fn same_data(one: &RawExtension, other: &RawExtension) -> bool {
    let parsed = |data: &RawExtension| serde_json::from_slice::<Value>(&data.raw).ok();
    one.raw == other.raw || parsed(one).is_some_and(|value| Some(value) == parsed(other))
}

/// Returns whether a revision restores this template, ignoring defaults that were introduced after the revision was
/// written.
#[must_use]
pub fn restores(revision: &ControllerRevision, template: &PodTemplateSpec) -> bool {
    template_of(revision).is_some_and(|mut restored| {
        set_spec_defaults(&mut restored.spec);
        restored == *template
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::data_hash;

    fn template(command: &str) -> PodTemplateSpec {
        let container = json!({"name": "test", "image": "test", "command": [command], "imagePullPolicy": "Always"});
        let json = json!({"metadata": {"labels": {"app": "foo"}, "annotations": {"test": "value"}},
            "spec": {"containers": [container]}});
        let mut template = PodTemplateSpec::deserialize(json).unwrap();
        template.spec.containers[0].command.retain(|arg| !arg.is_empty());
        set_spec_defaults(&mut template.spec);
        template
    }

    fn revision(data: RawExtension) -> ControllerRevision {
        ControllerRevision { data, ..ControllerRevision::default() }
    }

    /// The StatefulSet and its revision name come from Kubernetes' compatibility test for 1.34.
    #[test]
    fn data_and_hash_match_kubernetes() {
        let expected = r#"{"spec":{"template":{"$patch":"replace","metadata":{"annotations":{"test":"value"},"labels":{"app":"foo"}},"spec":{"containers":[{"image":"test","imagePullPolicy":"Always","name":"test","resources":{},"terminationMessagePath":"/dev/termination-log","terminationMessagePolicy":"File"}],"dnsPolicy":"ClusterFirst","restartPolicy":"Always","schedulerName":"default-scheduler","securityContext":{},"terminationGracePeriodSeconds":30}}}}"#;
        let data = data_of(&template(""));
        assert_eq!(String::from_utf8(data.raw.clone()).unwrap(), expected);
        assert_eq!(data_hash(&data.raw, 0), "776999688b");
        assert_ne!(data_hash(&data.raw, 1), "776999688b");
    }

    #[test]
    fn template_round_trips_through_revision() {
        let template = template("a < b && c > d");
        let data = data_of(&template);
        assert!(String::from_utf8_lossy(&data.raw).contains(r"a \u003c b \u0026\u0026 c \u003e d"));
        assert_eq!(template_of(&revision(data.clone())), Some(template));
        let stored = serde_json::from_slice::<Value>(&data.raw).unwrap().to_string().into_bytes();
        assert!(stored != data.raw && same_data(&data, &RawExtension { raw: stored }));
        assert!(!same_data(&data, &data_of(&self::template("other"))));
        assert!(!same_data(&RawExtension::default(), &data));
        assert_eq!(template_of(&revision(RawExtension { raw: b"{\"spec\":1}".to_vec() })), None);
    }

    #[test]
    fn restores_ignores_newer_defaults() {
        let template = template("");
        let mut older = template.clone();
        older.spec.scheduler_name.clear();
        let older = revision(data_of(&older));
        assert!(!same_data(&older.data, &data_of(&template)) && restores(&older, &template));
        assert!(!restores(&older, &self::template("other")));
    }
}

//! The objects that a pod refers to, and how the pod uses each.

use squall_api::core::v1::PodSpec;
use squall_manifest_model::Workload;
use squall_objects::{ObjectId, PodReference, Usage, pod_references};

/// A reference from a pod to a ConfigMap, a Secret, a claim or a ServiceAccount.
#[derive(Debug, Clone)]
pub struct Need {
    pub object: ObjectId,
    /// The entry of the ConfigMap or the Secret; `None` for the whole object.
    pub key: Option<String>,
    /// Whether the pod can start without the object or key.
    pub is_optional: bool,
    /// Whether a container gets the value only when it starts. Otherwise the value is in a mounted file, which the
    /// kubelet keeps up to date.
    pub is_read_once: bool,
    /// The JSON pointer of the reference.
    pub pointer: String,
}

impl Need {
    /// Whether the pod's containers get the object's data. An image pull Secret goes only to the kubelet.
    pub fn reaches_containers(&self) -> bool {
        !self.pointer.ends_with("/imagePullSecrets")
    }
}

/// Returns the references of a workload's pods.
pub fn of_workload(workload: &Workload) -> Vec<Need> {
    of_spec(workload.pod(), "/spec/template/spec", &workload.object.namespace)
}

/// Returns the references of a pod spec, which is at `pointer` in its document.
pub fn of_spec(spec: &PodSpec, pointer: &str, namespace: &str) -> Vec<Need> {
    let is_needed = |reference: &PodReference<'_>| match reference.usage {
        Usage::ServiceAccount => reference.name != "default",
        // A volume matters only if a container mounts it. `Usage::Mount` covers that case.
        Usage::Volume { .. } => false,
        Usage::ImagePull | Usage::Claim | Usage::Environment { .. } | Usage::Mount { .. } => true,
    };
    let need = |reference: PodReference<'_>| Need {
        object: reference.object(namespace),
        key: reference.key.map(str::to_owned),
        is_optional: reference.is_optional,
        is_read_once: !matches!(reference.usage, Usage::Mount { is_sub_path: false, .. }),
        pointer: format!("{pointer}{}", reference.pointer),
    };
    pod_references(spec).into_iter().filter(is_needed).map(need).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_manifest_model::fixtures;

    use super::*;

    #[test]
    fn template_of_a_custom_kind_needs_no_validation() {
        let container =
            "{custom: true, args: null, resources: {limits: {cpu: 1}}, envFrom: [{secretRef: {name: keys}}]}";
        let model = fixtures::model(&format!(
            "{{apiVersion: example.com/v1, kind: Task, metadata: {{name: a}},
              spec: {{template: {{spec: {{containers: [{container}]}}}}}}}}"
        ));
        let needs = of_spec(&model.content(0).pods.as_ref().unwrap().template.spec, "/spec", "shop");
        let found: Vec<String> = needs.iter().map(|need| format!("{} {}", need.object, need.pointer)).collect();
        assert_eq!(found, ["Secret keys /spec/containers/0/envFrom/0"]);
    }

    #[test]
    fn sub_path_mounts_only_the_items_at_or_below_it() {
        let items = ["app", "app.conf", "conf/a", "conf/b", "config"].map(|path| json!({"key": path, "path": path}));
        for (sub_path, expected) in [
            ("app", "app"),
            ("app.conf", "app.conf"),
            ("conf", "conf/a conf/b"),
            ("conf/", "conf/a conf/b"),
            ("con", ""),
            ("", "app app.conf conf/a conf/b config"),
        ] {
            let pod = json!({
                "containers": [{"name": "web", "volumeMounts": [{"name": "files", "subPath": sub_path}]}],
                "volumes": [{"name": "files", "configMap": {"name": "settings", "items": items}}]});
            let pod = serde_json::from_value(pod).unwrap();
            let keys: Vec<String> = of_spec(&pod, "", "shop").into_iter().filter_map(|need| need.key).collect();
            assert_eq!(keys.join(" "), expected, "{sub_path}");
        }
    }
}

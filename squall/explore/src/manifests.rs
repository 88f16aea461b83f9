//! Splits a controller's manifests into two groups: the objects that must exist before the controller starts, and the
//! objects that its users create.

use serde_json::Value;

use super::project::{Project, UserAction};
use super::webhooks::{self, CRD_KIND};

/// The directories that are searched for CRDs and sample objects.
pub const MANIFEST_DIRS: [&str; 9] =
    [".", "config/crd/bases", "config/samples", "crds", "deploy", "deploy/crds", "manifests", "examples", "samples"];
/// Larger objects are applied server-side. Client-side apply needs an annotation, and those are limited to 256 KiB.
const MAX_CLIENT_SIDE_BYTES: usize = 200 << 10;
/// The kinds that give a controller its namespace and its RBAC permissions.
const RBAC_KINDS: [&str; 6] =
    ["Namespace", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"];

/// A manifest file and its objects.
#[derive(Debug, Clone)]
pub struct Document {
    /// The path of the file.
    pub file: String,
    /// The objects in the file.
    pub objects: Vec<Value>,
}

/// How the manifest files were selected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ManifestSource {
    /// The user named the files. All their objects are used.
    Named,
    /// The files were found in the project. Only CRDs, their custom resources, webhooks and required RBAC objects are
    /// used.
    Discovered,
}

fn kind(object: &Value) -> &str {
    object["kind"].as_str().unwrap_or_default()
}

impl Project {
    /// Adds the objects in `documents` to the project. CRDs, RBAC objects and webhook configurations become setup
    /// actions. The other objects of each file become one step.
    pub fn add_manifests(&mut self, documents: &[Document], source: ManifestSource) {
        let all = documents.iter().flat_map(|document| &document.objects);
        let definitions: Vec<&Value> = all.filter(|object| kind(object) == CRD_KIND).collect();
        let is_defined = |object: &Value| {
            let group = object["apiVersion"].as_str().and_then(|version| Some(version.split_once('/')?.0));
            definitions
                .iter()
                .any(|it| it["spec"]["names"]["kind"] == kind(object) && it["spec"]["group"].as_str() == group)
        };
        let uses_rbac = source == ManifestSource::Named || self.service_account.is_some();
        let is_webhook = |object: &Value| source == ManifestSource::Named && webhooks::calls_service(object);
        let is_needed = |object: &Value| kind(object) == CRD_KIND || uses_rbac && RBAC_KINDS.contains(&kind(object));
        let is_created = |object: &Value| {
            !is_needed(object) && !is_webhook(object) && (source == ManifestSource::Named || is_defined(object))
        };
        self.before.extend(documents.iter().filter_map(|document| document.apply_action(is_needed)));
        // The webhooks come last, because nothing serves them during the setup.
        self.before.extend(documents.iter().filter_map(|it| it.apply_action(|it| is_webhook(it) && !is_needed(it))));
        if source == ManifestSource::Discovered && !webhooks::is_kubebuilder_project(&self.dir) {
            let is_configuration = |object: &Value| kind(object) != CRD_KIND && webhooks::calls_service(object);
            let found = documents.iter().filter(|document| document.objects.iter().any(is_configuration));
            let files: Vec<String> = found.map(|document| document.file.clone()).collect();
            self.webhooks = (!files.is_empty()).then_some(files);
        }
        self.steps.extend(documents.iter().filter_map(|document| document.apply_action(is_created)));
    }
}

impl Document {
    /// Returns an action that applies the selected objects. If all objects are selected, the action is `apply -f FILE`.
    fn apply_action(&self, is_selected: impl Fn(&Value) -> bool) -> Option<UserAction> {
        let selected: Vec<_> =
            self.objects.iter().filter(|it| is_selected(it)).filter_map(Value::as_object).cloned().collect();
        match selected.len() {
            0 => None,
            all if all == self.objects.len() => {
                let is_large = self.objects.iter().any(|object| object.to_string().len() > MAX_CLIENT_SIDE_BYTES);
                let words = ["apply", "-f", &self.file].into_iter().chain(is_large.then_some("--server-side"));
                Some(UserAction::Command(words.map(str::to_owned).collect()))
            }
            _ => Some(UserAction::Objects(selected)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn webhook_configuration_is_never_a_step() {
        let object = json!({"kind": "ValidatingWebhookConfiguration", "webhooks": [{"clientConfig": {"service": {}}}]});
        let documents = [Document { file: "hook.yaml".to_owned(), objects: vec![object] }];
        for (source, expected) in [(ManifestSource::Named, [1, 0, 0]), (ManifestSource::Discovered, [0, 0, 1])] {
            let mut project = Project::default();
            project.add_manifests(&documents, source);
            assert_eq!(
                [project.before.len(), project.steps.len(), project.webhooks.unwrap_or_default().len()],
                expected
            );
        }
    }

    #[test]
    fn crds_are_applied_before_controller_and_custom_resources_after() {
        let object = |kind: &str| json!({"apiVersion": "a.b/v1", "kind": kind, "metadata": {"name": "x"}});
        let definition = json!({"kind": CRD_KIND, "spec": {"group": "a.b", "names": {"kind": "Box"}}});
        let files = [
            ("box.yaml", vec![object("Box")]),
            ("crd.yaml", vec![definition]),
            ("install.yaml", vec![object("Role"), object("Deployment")]),
        ];
        let documents = files.map(|(file, objects)| Document { file: file.to_owned(), objects });
        let sorted = |source| {
            let mut project = Project::default();
            project.add_manifests(&documents, source);
            [project.before, project.steps]
                .map(|actions| actions.iter().map(UserAction::to_string).collect::<Vec<_>>().join("; "))
        };
        assert_eq!(sorted(ManifestSource::Discovered), ["apply -f crd.yaml", "apply -f box.yaml"]);
        assert_eq!(
            sorted(ManifestSource::Named),
            ["apply -f crd.yaml; apply Role/x", "apply -f box.yaml; apply Deployment/x"]
        );
    }
}

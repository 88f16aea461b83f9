//! Sorts a controller's manifests into what it needs before it starts and what its users create.

use serde_json::Value;

use super::subject::{Act, Subject};

/// The directories that are searched for CRDs and sample objects.
pub const PLACES: [&str; 9] =
    [".", "config/crd/bases", "config/samples", "crds", "deploy", "deploy/crds", "manifests", "examples", "samples"];
const DEFINITION: &str = "CustomResourceDefinition";
/// The kinds that give a controller its namespace and its RBAC permissions.
const RIGHTS: [&str; 6] = ["Namespace", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"];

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
pub enum Choice {
    /// The user named the files. All their objects are used.
    Named,
    /// The files were found in the project. Only CRDs, their custom resources and any required RBAC objects are used.
    Found,
}

fn kind(object: &Value) -> &str {
    object["kind"].as_str().unwrap_or_default()
}

impl Subject {
    /// Adds the objects in `documents`. The user objects of each file become one step.
    pub fn take(&mut self, documents: &[Document], choice: Choice) {
        let all = documents.iter().flat_map(|document| &document.objects);
        let definitions: Vec<&Value> = all.filter(|object| kind(object) == DEFINITION).collect();
        let is_defined = |object: &Value| {
            let group = object["apiVersion"].as_str().and_then(|version| Some(version.split_once('/')?.0));
            definitions
                .iter()
                .any(|it| it["spec"]["names"]["kind"] == kind(object) && it["spec"]["group"].as_str() == group)
        };
        let has_rights = choice == Choice::Named || self.service_account.is_some();
        let is_needed = |object: &Value| kind(object) == DEFINITION || has_rights && RIGHTS.contains(&kind(object));
        let is_created = |object: &Value| !is_needed(object) && (choice == Choice::Named || is_defined(object));
        self.before.extend(documents.iter().filter_map(|document| document.act(is_needed)));
        self.steps.extend(documents.iter().filter_map(|document| document.act(is_created)));
    }
}

impl Document {
    /// Returns an action that applies the selected objects, or the file itself if all its objects are selected.
    fn act(&self, is_meant: impl Fn(&Value) -> bool) -> Option<Act> {
        let meant: Vec<_> =
            self.objects.iter().filter(|it| is_meant(it)).filter_map(Value::as_object).cloned().collect();
        match meant.len() {
            0 => None,
            all if all == self.objects.len() => {
                Some(Act::Command(["apply", "-f", &self.file].map(str::to_owned).to_vec()))
            }
            _ => Some(Act::Objects(meant)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn definitions_come_before_the_program_and_their_objects_after_it() {
        let object = |kind: &str| json!({"apiVersion": "a.b/v1", "kind": kind, "metadata": {"name": "x"}});
        let definition = json!({"kind": DEFINITION, "spec": {"group": "a.b", "names": {"kind": "Box"}}});
        let files = [
            ("box.yaml", vec![object("Box")]),
            ("crd.yaml", vec![definition]),
            ("install.yaml", vec![object("Role"), object("Deployment")]),
        ];
        let documents = files.map(|(file, objects)| Document { file: file.to_owned(), objects });
        let sorted = |choice| {
            let mut subject = Subject::default();
            subject.take(&documents, choice);
            [subject.before, subject.steps].map(|acts| acts.iter().map(Act::to_string).collect::<Vec<_>>().join("; "))
        };
        assert_eq!(sorted(Choice::Found), ["apply -f crd.yaml", "apply -f box.yaml"]);
        assert_eq!(sorted(Choice::Named), ["apply -f crd.yaml; apply Role/x", "apply -f box.yaml; apply Deployment/x"]);
    }
}

//! Sorts the manifests that come with a controller: what it needs before it starts, and what its users create.

use serde_json::Value;

use super::subject::{Act, Subject};

/// Where a project keeps its definitions and its samples.
pub const PLACES: [&str; 9] =
    [".", "config/crd/bases", "config/samples", "crds", "deploy", "deploy/crds", "manifests", "examples", "samples"];
const DEFINITION: &str = "CustomResourceDefinition";
/// These kinds give a program its namespace and its rights.
const RIGHTS: [&str; 6] = ["Namespace", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"];

/// A file with its objects.
#[derive(Debug, Clone)]
pub struct Document {
    /// Its path.
    pub file: String,
    /// Its objects.
    pub objects: Vec<Value>,
}

/// The way in which the files were chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Choice {
    /// The user has named them: all their objects are meant.
    Named,
    /// They lay beside the program: only definitions and objects of their kinds are meant, and rights if it needs any.
    Found,
}

fn kind(object: &Value) -> &str {
    object["kind"].as_str().unwrap_or_default()
}

impl Subject {
    /// Adds the objects of files. Those of users are one step for each file.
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
    /// Applies some of its objects: the file itself if that is all of them.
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

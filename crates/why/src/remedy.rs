//! Remedies as data, and the commands that apply them. Nothing here writes to a cluster.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::kinds::OneKind;
use squall_api::patch::PatchType;
use squall_api::{Kind, Object};
use squall_client::ResourceRef;
use squall_objects::ObjectId;

use crate::text::{is_unprintable, printable};

/// A change that may unblock an object.
#[derive(Debug, Clone, PartialEq)]
pub struct Remedy {
    /// What the change does, like `resume the rollout`.
    pub summary: String,
    /// The writes, in order.
    pub actions: Vec<Action>,
    /// What the change costs or risks.
    pub trade_off: Option<String>,
    /// The writes that undo a temporary step which must outlast the fix. Any other temporary step is undone by
    /// `actions`.
    pub cleanup: Vec<Cleanup>,
}

/// A write that the user makes later.
#[derive(Debug, Clone, PartialEq)]
pub struct Cleanup {
    /// The condition to wait for, like `the node is repaired`.
    pub when: &'static str,
    /// The write.
    pub action: Action,
}

/// One write to a cluster, or a wait between two writes.
#[derive(Debug, Clone, PartialEq)]
pub enum Action {
    /// Patches an object, or its subresource if `subresource` is not empty.
    Patch { target: Target, patch_type: PatchType, patch: Value, subresource: &'static str },
    /// Deletes an object if it still exists.
    Delete { target: Target },
    /// Deletes a pod without waiting for its kubelet.
    ForceDelete { target: Target },
    /// Creates an object.
    Create { target: Target, manifest: Value },
    /// Sets the number of replicas.
    Scale { target: Target, replicas: i32 },
    /// Rolls a workload back to `revision`.
    Undo { target: Target, revision: i64 },
    /// Resumes a paused Deployment.
    Resume { target: Target },
    /// Makes a node schedulable.
    Uncordon { target: Target },
    /// Removes a taint from a node.
    Untaint { target: Target, key: &'static str },
    /// Waits until a rollout is complete. This fails if the rollout has passed its progress deadline.
    AwaitRollout { target: Target },
    /// Waits until a Deployment has this many pods of its newest template, even after its progress deadline.
    AwaitUpdated { target: Target, replicas: i32 },
    /// Recreates an object with a new value for an immutable field. The object's dependents are kept. The printed
    /// command contains no manifest, because it reads the object from the cluster.
    Recreate { target: Target, field: &'static str, value: &'static str },
    /// Rolls a Helm release back to `revision`.
    HelmRollback { target: Target, revision: u64 },
    /// Runs a `squall` subcommand that has no kubectl equivalent.
    Run { arguments: Vec<String> },
}

/// The identity of an object whose kind is known, so that a request can address it. It is serialized as an
/// [`ObjectId`]. Deserialization works only for built-in kinds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "ObjectId", try_from = "ObjectId")]
pub struct Target {
    /// The kind.
    pub kind: Kind,
    /// The namespace, which is empty for a cluster-scoped kind.
    pub namespace: String,
    /// The name.
    pub name: String,
}

impl Remedy {
    /// Returns whether the remedy abandons the new revision.
    #[must_use]
    pub fn is_rollback(&self) -> bool {
        self.actions.iter().any(|action| matches!(action, Action::Undo { .. } | Action::HelmRollback { .. }))
    }

    pub(crate) fn new(summary: impl AsRef<str>, actions: impl IntoIterator<Item = Action>) -> Self {
        Self {
            summary: printable(summary.as_ref()),
            actions: actions.into_iter().collect(),
            trade_off: None,
            cleanup: Vec::new(),
        }
    }

    /// Adds a clause to the trade-off.
    pub(crate) fn but(self, trade_off: impl AsRef<str>) -> Self {
        let clauses: Vec<String> = self.trade_off.into_iter().chain([printable(trade_off.as_ref())]).collect();
        Self { trade_off: Some(clauses.join("; ")), ..self }
    }

    /// Marks the remedy as temporary: `action` undoes it once the condition `when` holds.
    pub(crate) fn until(mut self, when: &'static str, action: Action) -> Self {
        self.cleanup.push(Cleanup { when, action });
        self
    }

    /// Combines two remedies that work only together.
    pub(crate) fn and(mut self, next: Self) -> Self {
        self.summary = format!("{}, and {}", self.summary, next.summary);
        self.actions.extend(next.actions);
        self.cleanup.extend(next.cleanup);
        next.trade_off.into_iter().fold(self, Self::but)
    }
}

impl Action {
    /// Returns the unquoted arguments of the command. The program is Helm for `HelmRollback`, `squall` for `Run`, and
    /// kubectl otherwise.
    #[must_use]
    pub fn arguments(&self) -> Vec<String> {
        match self {
            Self::Patch { target, patch_type, patch, subresource } => {
                let patch_type = match patch_type {
                    PatchType::Json => "--type=json",
                    PatchType::Merge => "--type=merge",
                    PatchType::Strategic => "--type=strategic",
                };
                let mut arguments = target.arguments(&["patch"], &[patch_type, "-p", &json_text(patch)]);
                arguments.extend((!subresource.is_empty()).then(|| format!("--subresource={subresource}")));
                arguments
            }
            Self::Delete { target } => target.arguments(&["delete"], &["--ignore-not-found"]),
            // A later step may remove the finalizers, which a wait would never see.
            Self::ForceDelete { target } => {
                target.arguments(&["delete"], &["--force", "--grace-period=0", "--wait=false"])
            }
            Self::Create { .. } => ["create", "-f", "-"].map(str::to_owned).into(),
            Self::Scale { target, replicas } => target.arguments(&["scale"], &[&format!("--replicas={replicas}")]),
            Self::Undo { target, revision } => {
                target.arguments(&["rollout", "undo"], &[&format!("--to-revision={revision}")])
            }
            Self::Resume { target } => target.arguments(&["rollout", "resume"], &[]),
            Self::Uncordon { target } => vec!["uncordon".to_owned(), target.name.clone()],
            Self::Untaint { target, key } => {
                ["taint", "node", &target.name, &format!("{key}-")].map(str::to_owned).into()
            }
            Self::AwaitRollout { target } => target.arguments(&["rollout", "status"], &[]),
            Self::AwaitUpdated { target, replicas } => target.arguments(
                &["wait"],
                &[&format!("--for=jsonpath={{.status.updatedReplicas}}={replicas}"), "--timeout=1h"],
            ),
            Self::Recreate { target, .. } => target.arguments(&["get"], &["--output=json"]),
            Self::HelmRollback { target, revision } => {
                ["rollback", &target.name, &revision.to_string(), "-n", &target.namespace].map(str::to_owned).into()
            }
            Self::Run { arguments } => arguments.clone(),
        }
    }

    /// Returns the object in the cluster that the action names.
    #[must_use]
    pub const fn target(&self) -> Option<&Target> {
        match self {
            Self::Patch { target, .. }
            | Self::Delete { target }
            | Self::ForceDelete { target }
            | Self::Recreate { target, .. }
            | Self::Create { target, .. }
            | Self::Scale { target, .. }
            | Self::Undo { target, .. }
            | Self::Resume { target }
            | Self::Untaint { target, .. }
            | Self::AwaitRollout { target }
            | Self::AwaitUpdated { target, .. }
            | Self::Uncordon { target } => Some(target),
            Self::HelmRollback { .. } | Self::Run { .. } => None,
        }
    }

    /// Returns what the command reads from its standard input.
    #[must_use]
    pub fn stdin(&self) -> Option<String> {
        if let Self::Create { manifest, .. } = self { Some(json_text(manifest)) } else { None }
    }

    /// Returns whether the command would contain the value of an environment variable.
    pub(crate) fn shows_environment(&self) -> bool {
        let (Self::Patch { patch: json, .. } | Self::Create { manifest: json, .. }) = self else { return false };
        has_environment(json)
    }

    pub(crate) fn merge(target: impl Into<Target>, patch: Value) -> Self {
        Self::Patch { target: target.into(), patch_type: PatchType::Merge, patch, subresource: "" }
    }

    pub(crate) fn json_patch(target: impl Into<Target>, patch: Value) -> Self {
        Self::Patch { target: target.into(), patch_type: PatchType::Json, patch, subresource: "" }
    }

    /// Creates `target` from the fields of a JSON object. The type and the name are filled in.
    pub(crate) fn create(target: Target, mut manifest: Value) -> Self {
        manifest["apiVersion"] = target.kind.info().api_version().into();
        manifest["kind"] = target.kind.info().kind.into();
        manifest["metadata"]["name"] = target.name.as_str().into();
        if !target.namespace.is_empty() {
            manifest["metadata"]["namespace"] = target.namespace.as_str().into();
        }
        Self::Create { target, manifest }
    }
}

impl Target {
    /// Returns the reference with which a client addresses the object.
    #[must_use]
    pub fn resource(&self) -> ResourceRef {
        ResourceRef::object(self.kind, &self.namespace, &self.name)
    }

    /// Returns the identity of an object. A cluster-scoped kind ignores `namespace`.
    #[must_use]
    pub fn new(kind: Kind, namespace: &str, name: &str) -> Self {
        let namespace = if kind.info().is_namespaced() { namespace } else { "" };
        Self { kind, namespace: namespace.to_owned(), name: name.to_owned() }
    }

    pub(crate) fn of<K: OneKind>(object: &K) -> Self {
        Self::new(K::kind(), &object.meta().namespace, &object.meta().name)
    }

    fn arguments(&self, verb: &[&str], flags: &[&str]) -> Vec<String> {
        let object = self.to_string();
        let namespace: &[&str] = if self.namespace.is_empty() { &[] } else { &["-n", &self.namespace] };
        [verb, &[&object], namespace, flags].concat().into_iter().map(str::to_owned).collect()
    }
}

impl From<&Object> for Target {
    fn from(object: &Object) -> Self {
        Self::new(object.kind(), &object.meta().namespace, &object.meta().name)
    }
}

impl From<Target> for ObjectId {
    fn from(Target { kind, namespace, name }: Target) -> Self {
        let group = if kind.is_custom() { kind.info().group } else { "" };
        Self { group: group.to_owned(), kind: kind.info().kind.to_owned(), namespace, name }
    }
}

impl TryFrom<ObjectId> for Target {
    type Error = String;

    fn try_from(id: ObjectId) -> Result<Self, String> {
        let kind = Kind::from_user_name(&id.kind).filter(|_| id.group.is_empty());
        Ok(Self::new(kind.ok_or_else(|| format!("the kind of {id} is not built in"))?, &id.namespace, &id.name))
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind.info().singular_group(), self.name)
    }
}

/// Searches a manifest, a merge patch or a JSON Patch for the literal value of a variable.
fn has_environment(json: &Value) -> bool {
    let has_value = |variables: &Value| variables.to_string().contains("\"value\":");
    let path = crate::text::string(&json["path"]);
    match json {
        Value::Array(items) => items.iter().any(has_environment),
        Value::Object(_) if path.contains("/env") => path.ends_with("/value") || has_value(&json["value"]),
        Value::Object(fields) => has_value(&json["env"]) || fields.values().any(has_environment),
        _ => false,
    }
}

/// Serializes JSON with escapes for unprintable characters, so that the text is both printable and exact.
fn json_text(value: &Value) -> String {
    let escape = |character: char| {
        if is_unprintable(character) { format!("\\u{:04x}", u32::from(character)) } else { character.to_string() }
    };
    value.to_string().chars().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn targets_of_built_in_kinds_keep_their_name_when_serialized() {
        for kind in Kind::ALL.iter().filter(|kind| kind.info().kind != "Event") {
            let target = Target::new(*kind, "shop", "web");
            assert_eq!(serde_json::from_value::<Target>(json!(target)).unwrap().to_string(), target.to_string());
        }
    }

    #[test]
    fn environment_values_are_found_in_all_forms_of_a_patch() {
        let variable = json!({"name": "A", "value": "b"});
        for (path, value, expected) in [
            ("/containers/0/env/0/value", json!("b"), true),
            ("/containers/0/env", json!([variable]), true),
            ("/containers", json!([{"env": [variable]}]), true),
            ("/containers/0/env/0/valueFrom/secretKeyRef/key", json!("b"), false),
            ("/tolerations", json!([{"value": "b"}]), false),
        ] {
            assert_eq!(has_environment(&json!([{"op": "add", "path": path, "value": value}])), expected, "{path}");
        }
    }

    #[test]
    fn patch_is_printable_and_exact() {
        let patch = json!({"a": "it's $(echo x) `echo y` \\ \n \u{1b}[2J \u{9b} \u{202e}"});
        let action = Action::merge(Target::new(Kind::Pod, "shop", "web"), patch.clone());
        let words = action.arguments();
        assert!(!words.concat().chars().any(is_unprintable), "{words:?}");
        assert_eq!(serde_json::from_str::<Value>(words.last().unwrap()).unwrap(), patch);
    }
}

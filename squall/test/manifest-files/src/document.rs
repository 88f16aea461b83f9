//! One object of the manifests, with its origin.

use std::sync::Arc;

use serde_json::Value;
use squall_api::location::{DuplicateKey, SourceLocation};
use squall_api::manifest;
use squall_objects::ObjectId;
use squall_objects::difference::changed_fields;

use crate::deploy_tool::DeployTool;
use crate::location::Location;

/// A repair with more edits than this counts as a rewrite.
const MAX_REPAIR_EDITS: usize = 32;

/// One object of the manifests.
#[derive(Debug, Clone, Default)]
pub struct Document {
    /// The object as it would be sent to a cluster.
    pub json: Value,
    /// The object before Squall substituted expressions such as `${VAR}` or `{{ .Release.Name }}`. `None` if nothing
    /// was substituted.
    pub symbolic: Option<Value>,
    /// The file that the user edits to change the object.
    pub file: String,
    /// The position of the object in that file.
    pub position: SourceLocation,
    /// A key that appears twice in the object's YAML.
    pub duplicate_key: Option<DuplicateKey>,
    /// Whether the object is from the directory `crds` of a chart.
    pub is_from_crds: bool,
    /// Whether the chart renders the object in an installation, but not in the upgrade that is tested.
    pub is_install_only: bool,
    /// Whether each real deploy gives the object a new name. In the test, both versions still use the same name.
    pub is_renamed_each_time: bool,
    /// For a ConfigMap or a Secret: the keys whose values the chart regenerates in the tested upgrade.
    pub regenerated: Vec<String>,
    /// For any other kind of object: the [paths](crate::config::Texts) of the fields whose values the chart
    /// regenerates.
    pub regenerated_texts: Vec<String>,
    /// For a Secret: the keys that have a value in an installation, but not in the tested upgrade.
    pub install_only_keys: Vec<String>,
    /// `Some` if the object is *borrowed*: the tested manifests need it, but another chart or overlay defines it. The
    /// value is the deploy tool of that chart or overlay.
    pub lender: Option<DeployTool>,
    /// `Some` if Squall made the object up from what it knows. Such an object counts as borrowed.
    pub stand_in: Option<StandIn>,
    /// What happens to the object when its *owner* changes. The owner is the Flux or Argo CD object that deploys it.
    /// This field is set only in the old version of the manifests.
    pub disposal: Option<Disposal>,
}

/// What a made-up object stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StandIn {
    /// An object that an operator creates for this custom object.
    Product(ObjectId),
    /// An object that an operator creates for a custom object of another target.
    BorrowedProduct,
    /// A Service of another target, or the pods behind it. Only its addresses, ports and labels are real.
    Callee,
}

/// What becomes of an object that loses its owner, such as a Flux `Kustomization`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Disposal {
    /// The object stays in the cluster, even if the manifests drop it.
    Orphaned,
    /// The owner deletes the object, even if the manifests keep it.
    Deleted(Arc<Deletion>),
}

/// A change that makes an owner delete objects.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Deletion {
    /// The change, such as `removing or renaming Kustomization apps`.
    pub cause: String,
    /// Where the owner is defined.
    pub location: Location,
    /// What to deploy first to prevent the deletion, such as ``Kustomization apps with `prune: false` ``.
    pub protection: String,
    /// Whether the deletion happens automatically. If false, the owner was removed from the manifests, but stays in the
    /// cluster until someone deletes it. Nothing in the tested paths prunes it.
    pub is_automatic: bool,
}

impl Document {
    /// Creates the document of an object that was parsed from `file`.
    #[must_use]
    pub fn parsed(json: Value, file: &str, position: SourceLocation) -> Self {
        // Finding duplicate keys parses the text again. Skip that for CRDs, which are large and usually generated.
        let duplicate_key = if json["kind"] == "CustomResourceDefinition" { None } else { position.duplicate_key() };
        Self { json, file: file.to_owned(), position, duplicate_key, ..Self::default() }
    }

    /// Returns the object as it is written, with its placeholders and template expressions.
    #[must_use]
    pub fn written(&self) -> &Value {
        self.symbolic.as_ref().unwrap_or(&self.json)
    }

    /// Returns this object with only those edits of `new` without which it is not valid. If `new` is a rewrite, returns the
    /// object as it is.
    #[must_use]
    pub fn repaired_by(&self, new: &Self, is_valid: impl Fn(&Self) -> bool) -> Self {
        let edits = changed_fields(&self.json, &new.json, "");
        if edits.len() > MAX_REPAIR_EDITS {
            return self.clone();
        }
        edits.iter().fold(Self { json: new.json.clone(), ..self.clone() }, |edited, pointer| {
            let mut reverted = edited.clone();
            let (parent, name) = pointer.rsplit_once('/').unwrap_or_default();
            let name = name.replace("~1", "/").replace("~0", "~");
            match (reverted.json.pointer_mut(parent), self.json.pointer(pointer)) {
                (Some(Value::Object(fields)), Some(value)) => drop(fields.insert(name, value.clone())),
                (Some(Value::Object(fields)), None) => drop(fields.remove(&name)),
                (Some(list), Some(value)) => {
                    list.pointer_mut(&format!("/{name}")).into_iter().for_each(|item| item.clone_from(value));
                }
                (Some(_), None) | (None, _) => {}
            }
            if is_valid(&reverted) { reverted } else { edited }
        })
    }

    /// Returns the change, if any, that makes the object's Flux or Argo CD owner delete the object.
    #[must_use]
    pub fn deletion(&self) -> Option<&Deletion> {
        let Some(Disposal::Deleted(deletion)) = &self.disposal else { return None };
        (self.lender.is_none() || self.creator().is_some()).then_some(deletion)
    }

    /// Returns the custom object for which an operator creates this object.
    #[must_use]
    pub const fn creator(&self) -> Option<&ObjectId> {
        if let Some(StandIn::Product(creator)) = &self.stand_in { Some(creator) } else { None }
    }

    /// Whether the object only stands in for a Service or a workload of another target.
    #[must_use]
    pub fn is_callee(&self) -> bool {
        self.stand_in == Some(StandIn::Callee)
    }

    /// Whether the object is an `Application` that an `ApplicationSet` generates.
    #[must_use]
    pub fn is_from_application_set(&self) -> bool {
        self.text("/metadata/ownerReferences/0/kind") == "ApplicationSet"
    }

    /// Returns the string at a JSON pointer; empty if there is none.
    #[must_use]
    pub fn text(&self, pointer: &str) -> &str {
        self.json.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }

    /// Whether the user has written the field at `pointer`. A null counts as absent.
    #[must_use]
    pub fn has(&self, pointer: &str) -> bool {
        self.json.pointer(pointer).is_some_and(|value| !value.is_null())
    }

    /// Returns the whole number at a JSON pointer.
    #[must_use]
    pub fn number(&self, pointer: &str) -> Option<i64> {
        self.json.pointer(pointer)?.as_i64()
    }

    /// Returns `spec.replicas`.
    #[must_use]
    pub fn replicas(&self) -> Option<i64> {
        self.number("/spec/replicas")
    }

    /// Returns the identity of the object. `default_namespace` applies if the object specifies none.
    #[must_use]
    pub fn id(&self, default_namespace: &str) -> ObjectId {
        ObjectId::of(&self.json, default_namespace)
    }

    /// Returns the object's `kind`.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.json["kind"].as_str().unwrap_or_default()
    }

    /// Returns the API group of the object; empty for the core group.
    #[must_use]
    pub fn group(&self) -> &str {
        self.text("/apiVersion").split_once('/').map_or("", |(group, _)| group)
    }

    /// Returns the object's name.
    #[must_use]
    pub fn name(&self) -> &str {
        manifest::meta(&self.json, "name")
    }

    /// Returns the object's namespace, or the argument `default` if the object does not specify one.
    #[must_use]
    pub fn namespace_or<'a>(&'a self, default: &'a str) -> &'a str {
        Some(manifest::meta(&self.json, "namespace")).filter(|name| !name.is_empty()).unwrap_or(default)
    }

    /// Returns the value of an annotation; empty if it is absent.
    #[must_use]
    pub fn annotation(&self, name: &str) -> &str {
        self.json["metadata"]["annotations"][name].as_str().unwrap_or_default().trim()
    }

    /// Whether an annotation is a comma-separated list that contains `value`.
    #[must_use]
    pub fn lists(&self, annotation: &str, value: &str) -> bool {
        self.annotation(annotation).split(',').any(|item| item.trim().eq_ignore_ascii_case(value))
    }

    /// Whether the object was read from a cluster, and so has fields that no manifest set.
    #[must_use]
    pub fn is_from_cluster(&self) -> bool {
        !manifest::meta(&self.json, "uid").is_empty()
    }

    /// Whether the object deletes itself or has a generated name. Such an object cannot conflict with a later deploy.
    #[must_use]
    pub fn expires(&self) -> bool {
        self.name().is_empty()
            || self.is_renamed_each_time
            || (self.kind() == "Job" && self.group() == "batch" && self.has("/spec/ttlSecondsAfterFinished"))
    }

    /// Returns the kind and the name, for example `Deployment web`.
    #[must_use]
    pub fn title(&self) -> String {
        let name = Some(self.name()).filter(|name| !name.is_empty()).unwrap_or(self.text("/metadata/generateName"));
        format!("{} {name}", self.kind()).trim().to_owned()
    }

    /// Returns the location of the field at a JSON pointer. If the field does not exist, returns the location of its
    /// closest existing parent.
    #[must_use]
    pub fn location(&self, pointer: &str) -> Location {
        Location { file: self.file.clone(), line: self.position.line(pointer).max(1) }
    }
}

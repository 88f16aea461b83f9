//! Reads the pod template of an object of any kind.

use serde_json::Value;
use squall_api::core::v1::{Container, PodTemplateSpec};
use squall_api::metav1::v1::ObjectMeta;

use super::json::{field, items, string_map, text};

/// The JSON pointers of the pod template in the various kinds of objects.
const TEMPLATES: [&str; 2] = ["/spec/template", "/spec/jobTemplate/spec/template"];
/// The volume fields that [`Pods::has_inline_disk`] ignores. Most of these fields do not refer to a disk. Claims and
/// `hostPath` volumes are handled separately.
const OTHER_VOLUME_FIELDS: [&str; 10] = [
    "configMap",
    "downwardAPI",
    "emptyDir",
    "ephemeral",
    "hostPath",
    "image",
    "name",
    "persistentVolumeClaim",
    "projected",
    "secret",
];

/// A pod, or the template from which an object creates its pods.
#[derive(Debug, Clone)]
pub struct Pods {
    /// The JSON pointer of the template; empty for a Pod.
    pub pointer: &'static str,
    /// The template. A malformed spec is read as empty.
    pub template: PodTemplateSpec,
    /// Whether a volume names a writable disk or network file system directly, without a claim.
    pub has_inline_disk: bool,
}

impl Pods {
    pub fn read(json: &Value) -> Option<Self> {
        let pointers: &[&str] = if json["kind"] == "Pod" { &[""] } else { &TEMPLATES };
        let (pointer, template) = pointers.iter().find_map(|pointer| Some((*pointer, json.pointer(pointer)?)))?;
        // In a SealedSecret or a similar object, `spec.template` describes a Secret and not a pod.
        if template.get("spec").is_none() && text(json, "/kind").contains("Secret") {
            return None;
        }
        let metadata = ObjectMeta {
            labels: string_map(template, "/metadata/labels"),
            annotations: string_map(template, "/metadata/annotations"),
            ..field(template, "/metadata")
        };
        let mut sources = items(template, "/spec/volumes").filter_map(Value::as_object).flatten();
        Some(Self {
            pointer,
            template: PodTemplateSpec { metadata, spec: field(template, "/spec") },
            has_inline_disk: sources
                .any(|(name, source)| !OTHER_VOLUME_FIELDS.contains(&name.as_str()) && source["readOnly"] != true),
        })
    }

    /// Returns the containers and the init containers, each with its JSON pointer.
    pub fn containers(&self) -> impl Iterator<Item = (String, &Container)> {
        let spec = &self.template.spec;
        let lists = [("containers", &spec.containers), ("initContainers", &spec.init_containers)];
        lists.into_iter().flat_map(move |(name, list)| {
            list.iter().enumerate().map(move |(index, one)| (format!("{}/spec/{name}/{index}", self.pointer), one))
        })
    }

    /// Returns the images of all containers.
    pub fn images(&self) -> impl Iterator<Item = &str> {
        let spec = &self.template.spec;
        spec.containers.iter().chain(&spec.init_containers).map(|container| container.image.as_str())
    }
}

/// Returns the container images in an object's JSON.
pub fn images(object: &Value) -> impl Iterator<Item = &str> {
    let pods = [""].into_iter().chain(TEMPLATES).filter_map(|pointer| object.pointer(pointer));
    let containers = pods.flat_map(|pod| items(pod, "/spec/containers").chain(items(pod, "/spec/initContainers")));
    containers.map(|container| text(container, "/image"))
}

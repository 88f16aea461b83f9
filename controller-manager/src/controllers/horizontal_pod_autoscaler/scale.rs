//! Reads the scale of an autoscaler's target, which can be any kind with a scale subresource.

use serde_json::Value;
use squall_api::apiextensions::v1::CustomResourceSubresourceScale;
use squall_api::autoscaling::v2::CrossVersionObjectReference;
use squall_api::labels::Selector;
use squall_api::metav1::v1::LabelSelector;
use squall_api::{Kind, Object};

use crate::runtime::Caches;

/// The desired replica count and the pod selector of an object.
#[derive(Debug, Clone)]
pub struct Scale {
    pub replicas: i32,
    /// The selector in string form. Empty if the object has no selector.
    pub selector: String,
    /// The object as it was read.
    pub object: Object,
}

/// Returns the scale of an autoscaler's target. Errors use the apiserver's wording.
pub fn get(caches: &Caches, namespace: &str, target: &CrossVersionObjectReference) -> Result<Scale, String> {
    let Some(kind) = caches.kind_of(&target.api_version, &target.kind) else {
        let group = target.api_version.split_once('/').map_or("", |(group, _)| group);
        return Err(format!("no matches for kind {:?} in group {group:?}", target.kind));
    };
    let paths = custom_scale(caches, kind.kind());
    if paths.is_none() && !kind.kind().has_subresource("scale") {
        return Err("the server could not find the requested resource".to_owned());
    }
    let Some(object) = caches.find(kind, namespace, &target.name) else {
        return Err(not_found_message(kind.kind(), &target.name));
    };
    Scale::read(object, paths)
}

/// Returns the not-found message. As in Kubernetes, some kinds include the subresource in it.
fn not_found_message(kind: Kind, name: &str) -> String {
    let info = kind.info();
    match kind {
        Kind::Kept(_) | Kind::Custom(_) => format!("{} {name:?} not found", info.plural_group()),
        _ if info.group.is_empty() => format!("{}/scale {name:?} not found", info.plural),
        _ => format!("{}/scale.{} {name:?} not found", info.plural, info.group),
    }
}

/// Returns the scale subresource definition of a custom resource, if it has one.
fn custom_scale(caches: &Caches, kind: Kind) -> Option<CustomResourceSubresourceScale> {
    let Kind::Custom(_) = kind else { return None };
    let definition = caches.definitions.get("", &kind.info().plural_group())?;
    let version = definition.spec.versions.iter().find(|version| version.name == kind.info().version)?;
    version.subresources.as_ref()?.scale.clone()
}

impl Scale {
    /// Reads the scale of an object. `paths` locates the scale fields of a custom resource.
    pub fn read(object: Object, paths: Option<CustomResourceSubresourceScale>) -> Result<Self, String> {
        let (replicas, selector) = match &object {
            Object::Deployment(inner) => (inner.spec.replicas, selector_string(inner.spec.selector.as_ref())),
            Object::ReplicaSet(inner) => (inner.spec.replicas, selector_string(inner.spec.selector.as_ref())),
            Object::ReplicationController(inner) => {
                (inner.spec.replicas, Selector::from_map(&inner.spec.selector).to_string())
            }
            Object::Kept(inner) => {
                let (replicas, _, selector) = inner.scale().unwrap_or_default();
                (Some(replicas), selector)
            }
            Object::Custom(inner) => {
                let paths = paths.unwrap_or_default();
                let replicas = inner.at(&paths.spec_replicas_path).and_then(Value::as_i64);
                let Some(replicas) = replicas.and_then(|replicas| i32::try_from(replicas).ok()) else {
                    let path = &paths.spec_replicas_path;
                    return Err(format!("Internal error occurred: the spec replicas field {path:?} does not exist"));
                };
                let selector = paths.label_selector_path.as_deref().and_then(|path| inner.at(path)?.as_str());
                (Some(replicas), selector.unwrap_or_default().to_owned())
            }
            _ => (None, String::new()),
        };
        Ok(Self { replicas: replicas.unwrap_or(1), selector, object })
    }
}

fn selector_string(selector: Option<&LabelSelector>) -> String {
    Selector::from_label_selector(selector).unwrap_or_default().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use squall_api::apps::v1::{Deployment, StatefulSet};
    use squall_api::kinds::OneKind;

    use crate::runtime::Untyped;

    fn caches() -> Caches {
        let caches = Caches::new();
        let selector = json!({"matchLabels": {"app": "web"}});
        let object = json!({"metadata": {"namespace": "a", "name": "web"},
            "spec": {"replicas": 3, "selector": selector}});
        caches.deployments.insert_for_test(serde_json::from_value::<Deployment>(object.clone()).unwrap(), 1);
        let set = Object::from_json(StatefulSet::kind(), object).unwrap();
        caches.untyped.cache(StatefulSet::kind()).unwrap().insert_for_test(Untyped(set), 1);
        caches
    }

    fn target(api_version: &str, kind: &str, name: &str) -> CrossVersionObjectReference {
        CrossVersionObjectReference {
            api_version: api_version.to_owned(),
            kind: kind.to_owned(),
            name: name.to_owned(),
        }
    }

    #[test]
    fn every_kind_with_a_scale_can_be_scaled() {
        let caches = caches();
        for kind in ["Deployment", "StatefulSet"] {
            let scale = get(&caches, "a", &target("apps/v1", kind, "web")).unwrap();
            assert_eq!((scale.replicas, scale.selector.as_str()), (3, "app=web"), "{kind}");
        }
    }

    #[test]
    fn target_without_scale_is_error() {
        for (api_version, kind, problem) in [
            ("apps/v1", "Deployment", "deployments/scale.apps \"none\" not found"),
            ("v1", "ReplicationController", "replicationcontrollers/scale \"none\" not found"),
            ("apps/v1", "StatefulSet", "statefulsets.apps \"none\" not found"),
            ("apps/v1", "DaemonSet", "the server could not find the requested resource"),
            ("example.com/v1", "Robot", "no matches for kind \"Robot\" in group \"example.com\""),
        ] {
            assert_eq!(get(&caches(), "a", &target(api_version, kind, "none")).unwrap_err(), problem);
        }
    }
}

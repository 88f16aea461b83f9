//! Gives pods the labels and annotations of their version's role, such as `canaryMetadata`, without restarting them.

use serde_json::{Map, Value, json};
use squall_api::meta::controller_of;
use squall_api::metav1::v1::ObjectMeta;
use squall_collections::CollectMap;

use super::draft::Draft;
use super::spec::PodMetadata;
use crate::runtime::Action;

/// The annotation of a ReplicaSet that records what was added to its template.
const ADDED: &str = "rollout.argoproj.io/ephemeral-metadata";

/// Updates the templates of all ReplicaSets, and their pods.
pub fn sync(draft: &mut Draft<'_>) {
    let none = PodMetadata::default();
    let options = draft.options;
    for (index, set) in draft.sets.iter_mut().enumerate() {
        let desired = match index {
            _ if index == draft.stable.unwrap_or(draft.new) => &options.stable_metadata,
            _ if index == draft.new => &options.new_metadata,
            _ => &none,
        };
        let recorded = set.metadata.annotations.remove(ADDED);
        let added: PodMetadata = recorded.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
        if *desired != none {
            set.metadata.annotations.insert(ADDED.to_owned(), json!(desired).to_string());
        }
        replace(&mut set.spec.template.metadata, &added, desired);
        for pod in &draft.observed.pods {
            let is_own = controller_of(&pod.metadata).is_some_and(|owner| owner.uid == set.metadata.uid);
            if is_own && let Some(patch) = patch(&pod.metadata, &added, desired) {
                draft.plan.actions.push(Action::Patch { object: Box::new(pod.as_ref().clone().into()), patch });
            }
        }
    }
}

fn replace(object: &mut ObjectMeta, added: &PodMetadata, desired: &PodMetadata) {
    object.labels.retain(|key, _| !added.labels.contains_key(key));
    object.labels.extend(desired.labels.clone());
    object.annotations.retain(|key, _| !added.annotations.contains_key(key));
    object.annotations.extend(desired.annotations.clone());
}

/// Returns the merge patch that has the effect of [`replace`], or `None` if it would change nothing.
fn patch(pod: &ObjectMeta, added: &PodMetadata, desired: &PodMetadata) -> Option<Value> {
    let [labels, annotations] =
        [[&pod.labels, &added.labels, &desired.labels], [&pod.annotations, &added.annotations, &desired.annotations]]
            .map(|[actual, added, desired]| {
                let wrong = added.keys().chain(desired.keys()).filter(|key| actual.get(*key) != desired.get(*key));
                wrong.map(|key| (key.clone(), json!(desired.get(key)))).collect_map::<Map<_, _>>()
            });
    let is_needed = !labels.is_empty() || !annotations.is_empty();
    is_needed.then(|| json!({"metadata": {"labels": labels, "annotations": annotations}}))
}

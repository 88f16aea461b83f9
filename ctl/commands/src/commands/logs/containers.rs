//! Selects the containers of a pod whose logs to show.

use squall_api::core::v1::Pod;

/// The annotation that names a pod's default container.
const DEFAULT_CONTAINER: &str = "kubectl.kubernetes.io/default-container";

/// The containers that a command requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContainerChoice<'a> {
    /// The pod's default container.
    Default,
    /// The container with this name.
    Named(&'a str),
    /// All containers.
    All,
}

/// The selected containers, and the notes to print about the selection.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Selected {
    pub names: Vec<String>,
    pub notes: Vec<String>,
}

/// Selects containers as kubectl does. Fails if a named container does not exist.
pub fn choose(pod: &Pod, choice: ContainerChoice<'_>) -> Result<Selected, String> {
    let spec = &pod.spec;
    let names = spec.init_containers.iter().chain(&spec.containers).map(|container| container.name.as_str());
    let mut names =
        names.chain(spec.ephemeral_containers.iter().map(|one| one.ephemeral_container_common.name.as_str()));
    let one = |name: &str, notes: Vec<String>| Selected { names: vec![name.to_owned()], notes };
    match choice {
        ContainerChoice::All => Ok(Selected { names: names.map(str::to_owned).collect(), notes: Vec::new() }),
        ContainerChoice::Named(name) if names.any(|known| known == name) => Ok(one(name, Vec::new())),
        ContainerChoice::Named(name) => {
            Err(format!("container {name} is not valid for pod {} out of: {}", pod.metadata.name, container_list(pod)))
        }
        ContainerChoice::Default => {
            let mut notes = Vec::new();
            if let Some(named) = pod.metadata.annotations.get(DEFAULT_CONTAINER).filter(|name| !name.is_empty()) {
                if names.any(|known| known == named) {
                    return Ok(one(named, notes));
                }
                notes.push(format!("Default container name {named:?} not found in pod {}", pod.metadata.name));
            }
            let Some(first) = spec.containers.first() else { return Ok(Selected { names: Vec::new(), notes }) };
            if spec.containers.len() > 1 || !spec.init_containers.is_empty() {
                notes.push(format!("Defaulted container {:?} out of: {}", first.name, container_list(pod)));
            }
            Ok(one(&first.name, notes))
        }
    }
}

/// Lists the containers of a pod in kubectl's format.
fn container_list(pod: &Pod) -> String {
    let regular = pod.spec.containers.iter().map(|container| container.name.clone());
    let init = pod.spec.init_containers.iter().map(|container| format!("{} (init)", container.name));
    regular.chain(init).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn default_container_is_annotated_one_or_first() {
        let pod = |containers: &[&str], init: &[&str], default: &str| -> Pod {
            let named = |names: &[&str]| names.iter().map(|name| json!({"name": name})).collect::<Vec<Value>>();
            let annotations = if default.is_empty() { json!({}) } else { json!({DEFAULT_CONTAINER: default}) };
            let spec = json!({"containers": named(containers), "initContainers": named(init)});
            serde_json::from_value(json!({"metadata": {"name": "p", "annotations": annotations}, "spec": spec}))
                .unwrap()
        };
        let several = pod(&["a", "b"], &["i"], "");
        let single = pod(&["a"], &[], "");
        let defaulted = "Defaulted container \"a\" out of: a, b, i (init)";
        for (pod, choice, names, notes) in [
            (&single, ContainerChoice::Default, &["a"][..], &[][..]),
            (&several, ContainerChoice::Default, &["a"], &[defaulted]),
            (&several, ContainerChoice::Named("b"), &["b"], &[]),
            (&several, ContainerChoice::Named("i"), &["i"], &[]),
            (&several, ContainerChoice::All, &["i", "a", "b"], &[]),
            (&pod(&["a", "b"], &[], "b"), ContainerChoice::Default, &["b"], &[]),
            (
                &pod(&["a"], &[], "c"),
                ContainerChoice::Default,
                &["a"],
                &["Default container name \"c\" not found in pod p"],
            ),
        ] {
            let found = choose(pod, choice).unwrap();
            assert_eq!(
                (found.names.as_slice(), found.notes.as_slice()),
                (&*owned(names), &*owned(notes)),
                "{choice:?}"
            );
        }
        let error = choose(&several, ContainerChoice::Named("c")).unwrap_err();
        assert_eq!(error, "container c is not valid for pod p out of: a, b, i (init)");
    }

    fn owned(texts: &[&str]) -> Vec<String> {
        texts.iter().map(|text| (*text).to_owned()).collect()
    }
}

//! Selects the containers of a pod whose logs to show.

use squall_api::core::v1::Pod;

/// The annotation that names a pod's default container.
const DEFAULT: &str = "kubectl.kubernetes.io/default-container";

/// The containers that a command requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asked<'a> {
    /// The pod's default container.
    Any,
    /// The container with this name.
    Named(&'a str),
    /// All containers.
    All,
}

/// The selected containers, and the notes to print about the selection.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Chosen {
    pub names: Vec<String>,
    pub notes: Vec<String>,
}

/// Selects containers as kubectl does. Fails if a named container does not exist.
pub fn choose(pod: &Pod, asked: Asked<'_>) -> Result<Chosen, String> {
    let spec = &pod.spec;
    let names = spec.init_containers.iter().chain(&spec.containers).map(|container| container.name.as_str());
    let mut names =
        names.chain(spec.ephemeral_containers.iter().map(|one| one.ephemeral_container_common.name.as_str()));
    let one = |name: &str, notes: Vec<String>| Chosen { names: vec![name.to_owned()], notes };
    match asked {
        Asked::All => Ok(Chosen { names: names.map(str::to_owned).collect(), notes: Vec::new() }),
        Asked::Named(name) if names.any(|known| known == name) => Ok(one(name, Vec::new())),
        Asked::Named(name) => {
            Err(format!("container {name} is not valid for pod {} out of: {}", pod.metadata.name, all(pod)))
        }
        Asked::Any => {
            let mut notes = Vec::new();
            if let Some(named) = pod.metadata.annotations.get(DEFAULT).filter(|name| !name.is_empty()) {
                if names.any(|known| known == named) {
                    return Ok(one(named, notes));
                }
                notes.push(format!("Default container name {named:?} not found in pod {}", pod.metadata.name));
            }
            let Some(first) = spec.containers.first() else { return Ok(Chosen { names: Vec::new(), notes }) };
            if spec.containers.len() > 1 || !spec.init_containers.is_empty() {
                notes.push(format!("Defaulted container {:?} out of: {}", first.name, all(pod)));
            }
            Ok(one(&first.name, notes))
        }
    }
}

/// Lists the containers of a pod in kubectl's format.
fn all(pod: &Pod) -> String {
    let running = pod.spec.containers.iter().map(|container| container.name.clone());
    let first = pod.spec.init_containers.iter().map(|container| format!("{} (init)", container.name));
    running.chain(first).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn the_container_that_a_pod_names_is_meant_or_else_the_first() {
        let pod = |containers: &[&str], init: &[&str], default: &str| -> Pod {
            let named = |names: &[&str]| names.iter().map(|name| json!({"name": name})).collect::<Vec<Value>>();
            let annotations = if default.is_empty() { json!({}) } else { json!({DEFAULT: default}) };
            let spec = json!({"containers": named(containers), "initContainers": named(init)});
            serde_json::from_value(json!({"metadata": {"name": "p", "annotations": annotations}, "spec": spec}))
                .unwrap()
        };
        let (several, alone) = (pod(&["a", "b"], &["i"], ""), pod(&["a"], &[], ""));
        let defaulted = "Defaulted container \"a\" out of: a, b, i (init)";
        for (pod, asked, names, notes) in [
            (&alone, Asked::Any, &["a"][..], &[][..]),
            (&several, Asked::Any, &["a"], &[defaulted]),
            (&several, Asked::Named("b"), &["b"], &[]),
            (&several, Asked::Named("i"), &["i"], &[]),
            (&several, Asked::All, &["i", "a", "b"], &[]),
            (&pod(&["a", "b"], &[], "b"), Asked::Any, &["b"], &[]),
            (&pod(&["a"], &[], "c"), Asked::Any, &["a"], &["Default container name \"c\" not found in pod p"]),
        ] {
            let found = choose(pod, asked).unwrap();
            assert_eq!((found.names.as_slice(), found.notes.as_slice()), (&*owned(names), &*owned(notes)), "{asked:?}");
        }
        let refused = choose(&several, Asked::Named("c")).unwrap_err();
        assert_eq!(refused, "container c is not valid for pod p out of: a, b, i (init)");
    }

    fn owned(texts: &[&str]) -> Vec<String> {
        texts.iter().map(|text| (*text).to_owned()).collect()
    }
}

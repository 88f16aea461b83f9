//! Builds new pods from a Job's template.

use squall_api::core::v1::{Container, EnvVar, EnvVarSource, ObjectFieldSelector, Pod};
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::{meta, names};

use super::index_failures;
use super::look::Look;
use super::pods::{INDEX, TRACKING};
use crate::runtime::Action;

/// The environment variable that holds a container's completion index.
const VARIABLE: &str = "JOB_COMPLETION_INDEX";

/// Returns the action that creates a pod, with a completion index if given.
pub fn create(look: &Look<'_>, index: Option<usize>) -> Action {
    let (job, template) = (look.job, &look.job.spec.template);
    let mut pod = Pod { spec: template.spec.clone(), ..Pod::default() };
    pod.metadata.generate_name = prefix(&job.metadata.name, index);
    pod.metadata.namespace.clone_from(&job.metadata.namespace);
    pod.metadata.labels.clone_from(&template.metadata.labels);
    pod.metadata.annotations.clone_from(&template.metadata.annotations);
    pod.metadata.finalizers.clone_from(&template.metadata.finalizers);
    pod.metadata.owner_references.push(meta::controller_reference(job));
    if !pod.metadata.finalizers.iter().any(|finalizer| finalizer == TRACKING) {
        pod.metadata.finalizers.push(TRACKING.to_owned());
    }
    if let Some(index) = index {
        number(&mut pod, &job.metadata.name, index);
        if look.rules.index_limit.is_some() {
            index_failures::annotate(&mut pod, look.to_replace.get(&index), &look.rules);
        }
    }
    Action::CreateNamed {
        object: Box::new(pod.into()),
        created: Happening {
            object: ObjectId::of(job),
            event_type: EventType::Normal,
            reason: "SuccessfulCreate",
            message: "Created pod: ".to_owned(),
        },
    }
}

/// Returns the `generateName` prefix of a pod. A long Job name is truncated so that the index still fits.
fn prefix(job: &str, index: Option<usize>) -> String {
    let Some(index) = index else { return format!("{job}-") };
    let end = format!("-{index}-");
    let room = names::MAX_GENERATED_PREFIX.saturating_sub(end.len());
    format!("{}{end}", job.get(..room).unwrap_or(job))
}

/// Adds the completion index to a pod's annotations, labels, hostname and environment.
fn number(pod: &mut Pod, job: &str, index: usize) {
    pod.metadata.annotations.insert(INDEX.to_owned(), index.to_string());
    pod.metadata.labels.insert(INDEX.to_owned(), index.to_string());
    pod.spec.hostname = format!("{job}-{index}");
    pod.spec.init_containers.iter_mut().chain(&mut pod.spec.containers).for_each(add_variable);
}

fn add_variable(container: &mut Container) {
    if container.env.iter().any(|variable| variable.name == VARIABLE) {
        return;
    }
    let field = ObjectFieldSelector { field_path: format!("metadata.labels['{INDEX}']"), ..Default::default() };
    container.env.push(EnvVar {
        name: VARIABLE.to_owned(),
        value_from: Some(EnvVarSource { field_ref: Some(field), ..EnvVarSource::default() }),
        ..EnvVar::default()
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_leaves_room_for_the_index() {
        for (job, index, expected) in [
            ("pi", None, "pi-".to_owned()),
            ("pi", Some(12), "pi-12-".to_owned()),
            (&"x".repeat(63), Some(12), format!("{}-12-", "x".repeat(54))),
        ] {
            assert_eq!(prefix(job, index), expected);
        }
    }
}

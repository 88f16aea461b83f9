//! Builds new pods from a Job's template.

use squall_api::core::v1::{Container, EnvVar, EnvVarSource, ObjectFieldSelector, Pod};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::{meta, names};

use super::index_failures;
use super::pods::{COMPLETION_INDEX, TRACKING_FINALIZER};
use super::snapshot::Snapshot;
use crate::runtime::Action;

/// The environment variable that holds a container's completion index.
const COMPLETION_INDEX_ENV: &str = "JOB_COMPLETION_INDEX";

/// Returns the action that creates a pod, with a completion index if given.
pub fn create(snapshot: &Snapshot<'_>, index: Option<usize>) -> Action {
    let job = snapshot.job;
    let template = &snapshot.job.spec.template;
    let mut pod = Pod { spec: template.spec.clone(), ..Pod::default() };
    pod.metadata.generate_name = name_prefix(&job.metadata.name, index);
    pod.metadata.namespace.clone_from(&job.metadata.namespace);
    pod.metadata.labels.clone_from(&template.metadata.labels);
    pod.metadata.annotations.clone_from(&template.metadata.annotations);
    pod.metadata.finalizers.clone_from(&template.metadata.finalizers);
    pod.metadata.owner_references.push(meta::controller_reference(job));
    if !pod.metadata.finalizers.iter().any(|finalizer| finalizer == TRACKING_FINALIZER) {
        pod.metadata.finalizers.push(TRACKING_FINALIZER.to_owned());
    }
    if let Some(index) = index {
        set_completion_index(&mut pod, &job.metadata.name, index);
        if snapshot.rules.backoff_limit_per_index.is_some() {
            index_failures::annotate(&mut pod, snapshot.to_replace.get(&index), &snapshot.rules);
        }
    }
    Action::CreateWithGeneratedName {
        object: Box::new(pod.into()),
        created: EventRecord {
            object: ObjectId::of(job),
            event_type: EventType::Normal,
            reason: "SuccessfulCreate",
            message: "Created pod: ".to_owned(),
        },
    }
}

/// Returns the `generateName` prefix of a pod. A long Job name is truncated so that the index still fits.
fn name_prefix(job: &str, index: Option<usize>) -> String {
    let Some(index) = index else { return format!("{job}-") };
    let suffix = format!("-{index}-");
    let max_len = names::MAX_GENERATED_PREFIX.saturating_sub(suffix.len());
    format!("{}{suffix}", job.get(..max_len).unwrap_or(job))
}

/// Adds the completion index to a pod's annotations, labels, hostname and environment.
fn set_completion_index(pod: &mut Pod, job: &str, index: usize) {
    pod.metadata.annotations.insert(COMPLETION_INDEX.to_owned(), index.to_string());
    pod.metadata.labels.insert(COMPLETION_INDEX.to_owned(), index.to_string());
    pod.spec.hostname = format!("{job}-{index}");
    pod.spec.init_containers.iter_mut().chain(&mut pod.spec.containers).for_each(add_index_env);
}

fn add_index_env(container: &mut Container) {
    if container.env.iter().any(|variable| variable.name == COMPLETION_INDEX_ENV) {
        return;
    }
    let field =
        ObjectFieldSelector { field_path: format!("metadata.labels['{COMPLETION_INDEX}']"), ..Default::default() };
    container.env.push(EnvVar {
        name: COMPLETION_INDEX_ENV.to_owned(),
        value_from: Some(EnvVarSource { field_ref: Some(field), ..EnvVarSource::default() }),
        ..EnvVar::default()
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_job_name_is_truncated_before_index() {
        for (job, index, expected) in [
            ("pi", None, "pi-".to_owned()),
            ("pi", Some(12), "pi-12-".to_owned()),
            (&"x".repeat(63), Some(12), format!("{}-12-", "x".repeat(54))),
        ] {
            assert_eq!(name_prefix(job, index), expected);
        }
    }
}

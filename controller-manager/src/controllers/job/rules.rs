//! The settings from a Job's spec, with defaults applied.

use squall_api::batch::v1::{Job, PodFailurePolicy};

/// The `spec.managedBy` value that selects the built-in Job controller.
const CONTROLLER_NAME: &str = "kubernetes.io/job-controller";

/// The settings of a Job. Unset fields have the Kubernetes defaults.
pub struct Rules<'a> {
    /// Maximum number of active pods.
    pub parallelism: usize,
    /// The number of pods that must succeed. If `None`, one success is enough, and the other pods run until they exit.
    pub completions: Option<usize>,
    /// Whether the completion mode is `Indexed`.
    pub is_indexed: bool,
    /// Whether the Job is suspended.
    pub is_suspended: bool,
    /// How many pods may fail.
    pub backoff_limit: usize,
    /// `backoffLimitPerIndex`: how many pods of each index may fail.
    pub backoff_limit_per_index: Option<usize>,
    /// How many indexes may fail.
    pub max_failed_indexes: Option<usize>,
    /// Whether a terminating pod is replaced only after it has terminated.
    pub waits_for_termination: bool,
    pub failure_policy: Option<&'a PodFailurePolicy>,
}

impl<'a> Rules<'a> {
    /// Reads the rules of a job.
    pub fn of(job: &'a Job) -> Self {
        let spec = &job.spec;
        let failure_policy = spec.pod_failure_policy.as_ref();
        Self {
            parallelism: to_count(spec.parallelism.unwrap_or(1)),
            completions: spec.completions.map(to_count),
            is_indexed: spec.completion_mode.as_deref() == Some("Indexed"),
            is_suspended: spec.suspend == Some(true),
            backoff_limit: to_count(spec.backoff_limit.unwrap_or(6)),
            backoff_limit_per_index: spec.backoff_limit_per_index.map(to_count),
            max_failed_indexes: spec.max_failed_indexes.map(to_count),
            waits_for_termination: failure_policy.is_some() || spec.pod_replacement_policy.as_deref() == Some("Failed"),
            failure_policy,
        }
    }

    /// Returns the exclusive upper bound of the completion indexes.
    pub fn index_count(&self) -> usize {
        self.completions.unwrap_or(0)
    }
}

fn to_count(value: i32) -> usize {
    usize::try_from(value).unwrap_or(0)
}

/// Returns whether an external controller manages the Job.
pub fn is_managed_externally(job: &Job) -> bool {
    job.spec.managed_by.as_deref().is_some_and(is_external_manager)
}

/// Returns whether a `spec.managedBy` value names an external controller.
pub fn is_external_manager(manager: &str) -> bool {
    manager != CONTROLLER_NAME
}

//! Describes Jobs and CronJobs.

use std::fmt::Display;

use squall_proto::batch::v1::{CronJob, Job, JobSpec};
use squall_proto::meta::v1::LabelSelector;

use super::layout::{Layout, format_time};
use super::template;
use crate::age;
use crate::labels::Selector;
use crate::table::or_none;

const UNSET: &str = "<unset>";
/// The list of completed indexes is truncated at the first comma after this many bytes.
const MAX_INDEXES_LEN: usize = 50;

pub fn describe(layout: &mut Layout, job: &Job) {
    let meta = &job.metadata;
    let spec = &job.spec;
    let status = &job.status;
    layout.identity(meta);
    layout.field("Selector", selector_text(spec.selector.as_ref()));
    layout.pairs("Labels", &meta.labels);
    layout.annotations("Annotations", &meta.annotations);
    layout.controller(meta);
    if_some(layout, "Parallelism", spec.parallelism);
    layout.field("Completions", or_unset(spec.completions));
    if_some(layout, "Completion Mode", spec.completion_mode.as_ref());
    if_some(layout, "Suspend", spec.suspend);
    if_some(layout, "Backoff Limit", spec.backoff_limit);
    if_some(layout, "TTL Seconds After Finished", spec.ttl_seconds_after_finished);
    if_some(layout, "Start Time", status.start_time.as_ref().map(format_time));
    if_some(layout, "Completed At", status.completion_time.as_ref().map(format_time));
    if let (Some(start), Some(end)) = (&status.start_time, &status.completion_time) {
        layout.field("Duration", age::human(end.seconds.saturating_sub(start.seconds)));
    }
    if_some(layout, "Active Deadline Seconds", spec.active_deadline_seconds.map(|seconds| format!("{seconds}s")));
    let ready = status.ready.map(|ready| format!(" ({ready} Ready)")).unwrap_or_default();
    let active = status.active;
    let succeeded = status.succeeded;
    let failed = status.failed;
    layout.field("Pods Statuses", format_args!("{active} Active{ready} / {succeeded} Succeeded / {failed} Failed"));
    if spec.completion_mode.as_deref() == Some("Indexed") {
        layout.field("Completed Indexes", shortened(&status.completed_indexes));
    }
    template::describe(layout, &spec.template);
}

pub fn describe_cron_job(layout: &mut Layout, job: &CronJob) {
    let spec = &job.spec;
    let status = &job.status;
    layout.head(&job.metadata);
    layout.field("Schedule", &spec.schedule);
    layout.field("Concurrency Policy", &spec.concurrency_policy);
    layout.field("Suspend", or_unset(spec.suspend.map(|suspend| if suspend { "True" } else { "False" })));
    layout.field("Time Zone", or_unset(spec.time_zone.as_ref()));
    layout.field("Successful Job History Limit", or_unset(spec.successful_jobs_history_limit));
    layout.field("Failed Job History Limit", or_unset(spec.failed_jobs_history_limit));
    let deadline = spec.starting_deadline_seconds.map(|seconds| format!("{seconds}s"));
    layout.field("Starting Deadline Seconds", or_unset(deadline));
    describe_template(layout, &spec.job_template.spec);
    layout.field("Last Schedule Time", or_unset(status.last_schedule_time.as_ref().map(format_time)));
    let active: Vec<&str> = status.active.iter().map(|job| job.name.as_str()).collect();
    layout.field("Active Jobs", or_none(&active.join(", ")));
}

fn describe_template(layout: &mut Layout, spec: &JobSpec) {
    let selector = spec.selector.as_ref().map(|selector| selector_text(Some(selector)));
    layout.field("Selector", or_unset(selector));
    layout.field("Parallelism", or_unset(spec.parallelism));
    layout.field("Completions", or_unset(spec.completions));
    if_some(layout, "Active Deadline Seconds", spec.active_deadline_seconds.map(|seconds| format!("{seconds}s")));
    template::describe(layout, &spec.template);
}

fn selector_text(selector: Option<&LabelSelector>) -> String {
    Selector::from_label_selector(selector).unwrap_or_default().to_string()
}

fn or_unset(value: Option<impl Display>) -> String {
    value.map_or_else(|| UNSET.to_owned(), |value| value.to_string())
}

fn if_some(layout: &mut Layout, label: &str, value: Option<impl Display>) {
    if let Some(value) = value {
        layout.field(label, value);
    }
}

fn shortened(indexes: &str) -> String {
    let comma = indexes.char_indices().find(|(offset, character)| *offset >= MAX_INDEXES_LEN && *character == ',');
    match comma.and_then(|(end, _)| indexes.get(..=end)) {
        Some(start) => format!("{start}..."),
        None => or_none(indexes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_index_list_is_truncated_at_comma() {
        assert_eq!(shortened(""), "<none>");
        assert_eq!(shortened("0-3,7"), "0-3,7");
        let long = format!("{},60,70", "1".repeat(55));
        assert_eq!(shortened(&long), format!("{},...", "1".repeat(55)));
    }
}

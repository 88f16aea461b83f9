//! The line that identifies a finding in a baseline.

use squall_manifest_files::repository::Repository;
use squall_manifest_model::{Model, Workload};
use squall_objects::escape::visible;

use crate::finding::Finding;
use crate::rule::Rule;

/// Returns the baseline line of a finding. The line omits counts and line numbers, which change from run to run.
#[must_use]
pub fn baseline_line(model: &Model, finding: &Finding, repository: &Repository) -> String {
    line_as(finding.rule, &finding.cause, model, finding, repository)
}

/// Returns the line that a finding would have with another rule and cause.
pub fn line_as(rule: Rule, cause: &str, model: &Model, finding: &Finding, repository: &Repository) -> String {
    let subject = match finding.workload.map(|index| &model.workloads[index]) {
        Some(workload) => subject(model, workload, repository),
        None => format!("{}: {}", repository.relative(&finding.location.file), finding.object),
    };
    [rule.id(), &subject, cause].map(|field| visible(field.trim())).join("\t").trim().to_owned()
}

/// Returns the field that names a workload, such as `k8s: Deployment default/web`.
pub fn subject(model: &Model, workload: &Workload, repository: &Repository) -> String {
    let (target, object) = (repository.relative(&model.target.name), &workload.object);
    format!("{target}: {} {}/{}", workload.kind_name(), object.namespace, object.name)
}

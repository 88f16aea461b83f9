//! The rule `job-ttl`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "job-ttl",
    problem: "`ttlSecondsAfterFinished` deletes a Job that Argo CD or Flux still expects.",
    remedy: "Remove the field, and let the deploy tool delete the Job.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::jobs::expiring)];

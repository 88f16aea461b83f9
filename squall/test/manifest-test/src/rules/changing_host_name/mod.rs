//! The rule `changing-host-name`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "changing-host-name",
    problem: "A store keeps its data under a host name that changes with each pod.",
    remedy: "Use a StatefulSet, or set `hostname`.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::DataSurvives, signs::changing_host_name)];

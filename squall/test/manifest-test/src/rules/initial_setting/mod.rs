//! The rule `initial-setting`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "initial-setting",
    problem: "A change edits a variable that a database reads only at its first start.",
    remedy: "Keep the value, or change it inside the database first.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::DataSurvives, signs::changed_initial_setting)];

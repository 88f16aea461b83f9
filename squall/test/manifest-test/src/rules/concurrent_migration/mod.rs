//! The rule `concurrent-migration`.

use squall_application::Outcome;
use squall_workload::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "concurrent-migration",
    problem: "Several pods run the same database migration at once.",
    remedy: "Run the migration once, in a hook.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Sign(Outcome::PodsStart, signs::concurrent_migration)];

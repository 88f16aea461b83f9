//! The rule `lost-and-found`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "lost-and-found",
    problem: "A data directory that must be empty is the root of a disk.",
    remedy: "Keep the data in a subdirectory of the volume.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::disks::occupied_directories)];

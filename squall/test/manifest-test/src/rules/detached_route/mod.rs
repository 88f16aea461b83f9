//! The rule `detached-route`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "detached-route",
    problem: "No listener of a Gateway accepts a route.",
    remedy: "Name a listener that admits the route.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::routing::detached_routes)];

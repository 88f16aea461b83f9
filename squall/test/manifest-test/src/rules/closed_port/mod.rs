//! The rule `closed-port`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "closed-port",
    problem: "The policies of a pod open some ports, but not the one to which its Service leads.",
    remedy: "Open the port of the pod.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::isolation::closed_ports)];

//! The rule `api-access`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "api-access",
    problem: "An app has a role, but cannot use the Kubernetes API.",
    remedy: "Give the pod its token, egress to the apiserver, and access to its Lease.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::api_access::find)];

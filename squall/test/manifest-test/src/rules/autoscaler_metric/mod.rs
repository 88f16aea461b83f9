//! The rule `autoscaler-metric`.

use squall_application::{Outcome, signs};

use crate::check::Check;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "autoscaler-metric",
    problem: "An autoscaler has no workload, or cannot compute its metric.",
    remedy: "Point `scaleTargetRef` to an existing workload, and give each of its containers a resource request.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Manifests,
    properties: &[Property::Reports(Outcome::AutoscalerWorks)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::autoscalers::find)];

//! The rule `new-requirement`.

use squall_application::{Outcome, signs};

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "new-requirement",
    problem: "The new manifests depend on something that neither the old nor the new manifests provide.",
    remedy: "Before you deploy, make sure that the cluster meets the requirement.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::StuckRelease), Property::Reports(Outcome::NeedsNothingNew)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::demands::find)];

//! The declaration of the rule `service-change`.

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "service-change",
    problem: "An upgrade changes a Service so that it drops the running pods or its clients.",
    remedy: "Change the pods in one release, and the Service in the next.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    example_of: &[Check::Upgrade],
    ..Declaration::STABLE
});

//! The declaration of the rule `regenerated-secret`.

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "regenerated-secret",
    problem: "An upgrade replaces a generated password or key that is still in use.",
    remedy: "Keep the value with `lookup`, or supply it from outside the chart.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

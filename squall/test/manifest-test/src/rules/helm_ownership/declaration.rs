//! The declaration of the rule `helm-ownership`.

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "helm-ownership",
    problem: "An upgrade depends on an object that Helm does not manage.",
    remedy: "Apply or adopt the object with kubectl before the upgrade.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::StuckRelease)],
    ..Declaration::STABLE
});

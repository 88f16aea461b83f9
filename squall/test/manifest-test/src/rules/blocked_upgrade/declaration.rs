//! The declaration of the rule `blocked-upgrade`.

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "blocked-upgrade",
    problem: "A hook or a sync wave never finishes, so the upgrade hangs or fails.",
    remedy: "If a hook or sync wave needs an object, create the object earlier. Let all containers of a hook exit.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    properties: &[Property::BreaksObject, Property::Harms(Harm::StuckRelease)],
    ..Declaration::STABLE
});

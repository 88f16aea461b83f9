//! The declaration of the rule `removed-config`.

use crate::check::Check;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "removed-config",
    problem: "An upgrade removes a ConfigMap, a Secret, a key or an account that pods need.",
    remedy: "Stop using the object or key in one release, and remove it in the next.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

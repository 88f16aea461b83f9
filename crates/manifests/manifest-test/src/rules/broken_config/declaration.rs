//! The declaration of the rule `broken-config`.

use crate::check::Check;
use crate::rule::{Declaration, Proof, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "broken-config",
    problem: "An upgrade damages a setting or a file, or its chart no longer reads one of your values.",
    remedy: "Compare the rendered versions, and correct the template or your values.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    is_preview: true,
    ..Declaration::STABLE
});

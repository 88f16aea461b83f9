//! The declaration of the rule `never-works`.

use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "never-works",
    problem: "The pods of a workload cannot start.",
    remedy: "Remove the cause that the diagnosis names.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Run,
    supersedes: &["surge-room", "stuck", "lost-requests"],
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

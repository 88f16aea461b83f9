//! The declaration of the rule `lost-requests`.

use crate::check::Check;
use crate::rule::{Declaration, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "lost-requests",
    problem: "Requests fail in an ordinary rollout or drain, and no other rule explains it.",
    remedy: "Write a report with `--report FILE`, whose timeline shows the pods at each failure.",
    page: include_str!("page.md"),
    checks: &[
        Check::Upgrade,
        Check::Rollback,
        Check::Rollout,
        Check::Undo,
        Check::Scale,
        Check::Drain,
        Check::Failover,
        Check::Autoscaler,
    ],
    proof: Proof::Run,
    properties: &[Property::NeedsUsers, Property::Refutable, Property::DependsOnStrategy],
    ..Declaration::STABLE
});

//! The declaration of the rule `route`.

use crate::rule::{Declaration, Harm, Proof, Property, Rule};

pub const RULE: Rule = Rule(&Declaration {
    id: "route",
    problem: "An Ingress or a route cannot deliver its requests to a Service.",
    remedy: "Point the route to a Service and a port that exist.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

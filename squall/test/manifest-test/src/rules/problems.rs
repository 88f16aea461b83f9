//! Turns the validation problems of the manifests into findings.

use squall_manifest_model::{Model, ProblemKind};

use crate::finding::Finding;
use crate::rule::Rule;

/// Returns an error for each problem whose kind is in `errors`, and advice for each problem of the kind `advice`.
pub fn findings(
    model: &Model,
    rule: Rule,
    errors: &[ProblemKind],
    advice: ProblemKind,
) -> impl Iterator<Item = Finding> {
    let problems =
        model.problems.iter().filter(move |problem| errors.contains(&problem.kind) || problem.kind == advice);
    problems.map(move |problem| {
        let mut lines = problem.message.lines().map(str::to_owned);
        let message = lines.next().unwrap_or_default();
        let finding = Finding::new(rule, problem.object.clone(), problem.location.clone(), message);
        Finding { details: lines.collect(), ..finding }.advice_if(problem.kind == advice)
    })
}

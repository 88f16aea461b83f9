//! The findings that the project file accepts, under `ignore` or under `availability`.

use squall_manifest_model::{Availability, Model};

use crate::finding::{Finding, Severity, Status};
use crate::observation::Behavior;
use crate::project::Ignore;
use crate::{harm, rules};

/// Marks a finding as ignored if the project file accepts it. `behaviors` holds what the checks observed, by workload
/// index.
pub fn accept(ignores: &[Ignore], model: &Model, behaviors: &[Behavior], findings: &mut [Finding]) {
    for finding in findings {
        let is_named = |name: &String| finding.workload.is_some_and(|index| model.workloads[index].is_named(name));
        let has_rule = |ignore: &Ignore| rules::covers(ignore.rule, model, finding);
        let ignore = ignores.iter().find(|it| has_rule(it) && it.workload.as_ref().is_none_or(is_named));
        let reason = ignore.map(|ignore| ignore.reason.as_str()).or_else(|| {
            let index = finding.workload.filter(|_| finding.severity != Severity::Note)?;
            harm::acceptance(
                finding,
                &behaviors[index],
                Availability::of(&model.availability, &model.workloads[index])?,
            )
        });
        if let Some(reason) = reason {
            finding.status = Status::Ignored(reason.to_owned());
        }
    }
}

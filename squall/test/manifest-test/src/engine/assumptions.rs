//! The setting `assumptions: advice`, under which only stated, measured and cited facts fail a test.

use squall_manifest_model::{Assumptions, Availability, Model};

use crate::finding::{Finding, Severity};
use crate::harm;
use crate::observation::Behavior;
use crate::options::Options;

/// Lowers each error that rests on an assumption to advice, if the project file asks for that.
pub fn apply(model: &Model, behaviors: &[Behavior], options: &Options, findings: &mut [Finding]) {
    if options.context.assumptions == Assumptions::Error {
        return;
    }
    for finding in findings.iter_mut().filter(|it| it.fails() && !model.enforced_rules.contains(&it.rule.id())) {
        let behavior = finding.workload.map(|index| &behaviors[index]);
        let stated = finding.workload.and_then(|index| Availability::of(&model.availability, &model.workloads[index]));
        let has_limit = stated.zip(harm::occasion(finding)).is_some_and(|(stated, it)| it.limit(stated).is_some());
        let rests_on_app = finding.is_conditional(model) && harm::is_brief(finding, behavior);
        let rests_on_deploy = finding.assumption.is_some()
            || (!model.target.is_tool_stated && finding.checks.iter().any(|check| check.has_two_versions()));
        // An error that is new against a base shows that the change makes a difference, however the manifests are deployed.
        if !has_limit && (rests_on_app || (rests_on_deploy && options.base.is_none())) {
            finding.severity = Severity::Advice;
            finding.details.push("this rests on an assumption, and squall.yaml has `assumptions: advice`".to_owned());
        }
    }
}

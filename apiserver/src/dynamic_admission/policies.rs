//! Finds the admission policies bound to a request and runs them on its object.

use std::collections::BTreeMap;

use squall_api::cel::Value;
use squall_api::{Error, Object};

use super::conditions::Values;
use super::policy::{Binding, Policy};
use super::webhook::Reinvocation;
use super::{Admission, Pair};
use crate::request::Served;

/// The plural resource names of one type of policy and of its bindings.
pub(super) struct Sort {
    policies: &'static str,
    pub(super) bindings: &'static str,
}

pub(super) const MUTATING: Sort =
    Sort { policies: "mutatingadmissionpolicies", bindings: "mutatingadmissionpolicybindings" };
pub(super) const VALIDATING: Sort =
    Sort { policies: "validatingadmissionpolicies", bindings: "validatingadmissionpolicybindings" };

/// The input for evaluating one policy binding.
struct Case<'a> {
    served: &'a Served,
    object: serde_json::Value,
    values: Values,
    params: Result<Vec<Value>, String>,
}

impl Admission<'_> {
    fn policies(&self, sort: &Sort) -> Result<BTreeMap<String, Policy>, Error> {
        Ok(self.read(sort.policies, "spec")?.into_iter().collect())
    }

    /// Returns the input for a policy binding, or `None` if the policy or binding does not match the request.
    async fn case(&self, policy: &Policy, binding: &Binding, pair: Pair<'_>) -> Result<Option<Case<'_>>, Error> {
        let Some(served) = self.chosen(&policy.choice, pair) else { return Ok(None) };
        if binding.choice.as_ref().is_some_and(|choice| self.chosen(choice, pair).is_none()) {
            return Ok(None);
        }
        let [object, old] = self.shown(pair, served).await?;
        let shown = [object, old];
        let values = self.values(&shown, &self.request.fields(served, pair.new.or(pair.old)));
        let [object, _] = shown;
        Ok(Some(Case { served, object, values, params: self.params(policy, binding) }))
    }

    /// Runs the bound mutating policies. With [`Reinvocation::IfNeeded`], only runs policies that request reinvocation.
    pub(super) async fn change(
        &self,
        mut new: Object,
        old: Option<&Object>,
        turn: Reinvocation,
    ) -> Result<Object, Error> {
        let policies = self.policies(&MUTATING)?;
        let bindings: Vec<(String, Binding)> = self.read(MUTATING.bindings, "spec")?;
        for (name, binding) in &bindings {
            let policy = policies.get(&binding.policy_name);
            let Some(policy) = policy.filter(|policy| turn == Reinvocation::Never || policy.reinvocation == turn)
            else {
                continue;
            };
            let Some(case) = self.case(policy, binding, Pair { new: Some(&new), old }).await? else { continue };
            let changed = case.params.and_then(|params| {
                params
                    .into_iter()
                    .try_fold(case.object, |json, params| policy.changed(json, &case.values, params, case.served.kind))
            });
            let changed = match changed {
                Ok(json) => self.read_back(json, case.served).await.map_err(|error| error.to_string()),
                Err(problem) => Err(problem),
            };
            match changed {
                Ok(changed) => new = changed,
                Err(problem) => {
                    if let Some(finding) = policy.failed(problem).first() {
                        return Err(finding.failure(new.kind(), &new.meta().name, &binding.policy_name, name));
                    }
                }
            }
        }
        Ok(new)
    }

    /// Runs every bound validating policy.
    pub(super) async fn judge(&mut self, pair: Pair<'_>) -> Result<(), Error> {
        let policies = self.policies(&VALIDATING)?;
        let bindings: Vec<(String, Binding)> = self.read(VALIDATING.bindings, "spec")?;
        let mut warnings = Vec::new();
        for (name, binding) in &bindings {
            let Some(policy) = policies.get(&binding.policy_name) else { continue };
            let Some(case) = self.case(policy, binding, pair).await? else { continue };
            let findings = match case.params {
                Ok(params) => params.into_iter().flat_map(|params| policy.judge(&case.values, params)).collect(),
                Err(problem) => policy.failed(problem),
            };
            for finding in findings {
                let acts = |action: &str| binding.actions.iter().any(|one| one == action);
                if acts("Deny") {
                    let object = pair.new.or(pair.old).map_or("", |object| &object.meta().name);
                    return Err(finding.error(self.stored.kind, object, &binding.policy_name, name));
                }
                if acts("Warn") {
                    warnings.push(finding.warning(&binding.policy_name, name));
                }
            }
        }
        self.warnings.extend(warnings);
        Ok(())
    }
}

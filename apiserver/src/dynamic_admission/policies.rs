//! Finds the admission policies bound to a request and runs them on its object.

use squall_api::cel::Value;
use squall_api::{Error, Object};
use squall_objects::admission::{Binding, EvalContext, Policy, Reinvocation};

use super::{Admission, ObjectPair};
use crate::request::ServedKind;

/// The plural resource names of one type of policy and of its bindings.
pub(super) struct PolicyResources {
    policies: &'static str,
    pub(super) bindings: &'static str,
}

pub(super) const MUTATING: PolicyResources =
    PolicyResources { policies: "mutatingadmissionpolicies", bindings: "mutatingadmissionpolicybindings" };
pub(super) const VALIDATING: PolicyResources =
    PolicyResources { policies: "validatingadmissionpolicies", bindings: "validatingadmissionpolicybindings" };

/// The input for evaluating one policy binding.
struct PolicyInput<'a> {
    served: &'a ServedKind,
    object: serde_json::Value,
    values: EvalContext,
    params: Result<Vec<Value>, String>,
}

impl Admission<'_> {
    /// Returns the input for a policy binding, or `None` if the policy or binding does not match the request.
    async fn policy_input(
        &self,
        policy: &Policy,
        binding: &Binding,
        pair: ObjectPair<'_>,
    ) -> Result<Option<PolicyInput<'_>>, Error> {
        let Some(served) = self.matched_version(&policy.matcher, pair) else { return Ok(None) };
        if binding.matcher.as_ref().is_some_and(|choice| self.matched_version(choice, pair).is_none()) {
            return Ok(None);
        }
        let objects = self.to_json(pair, served).await?;
        let values =
            self.eval_context(&objects, &self.request.fields(served, pair.new.or(pair.old), &self.payload.new));
        Ok(Some(PolicyInput { served, object: objects.new, values, params: self.params(policy, binding) }))
    }

    /// Runs the mutating policies that have a binding. `pass` is [`Reinvocation::Never`] for the first pass, which runs
    /// every policy. It is [`Reinvocation::IfNeeded`] for the second pass, which runs only the policies that request
    /// reinvocation.
    pub(super) async fn run_mutating_policies(
        &mut self,
        mut new: Option<Object>,
        old: Option<&Object>,
        pass: Reinvocation,
    ) -> Result<Option<Object>, Error> {
        if new.is_none() && !self.has_mutable_payload() {
            return Ok(None);
        }
        let policies = self.read_configs::<Policy>(MUTATING.policies, "spec")?;
        let bindings = self.read_configs::<Binding>(MUTATING.bindings, "spec")?;
        for (name, binding) in bindings.iter() {
            let policy = policies.get(&binding.policy_name);
            let Some(policy) = policy.filter(|policy| pass == Reinvocation::Never || policy.reinvocation == pass)
            else {
                continue;
            };
            let Some(input) = self.policy_input(policy, binding, ObjectPair { new: new.as_ref(), old }).await? else {
                continue;
            };
            let changed = input.params.and_then(|params| {
                params.into_iter().try_fold(input.object, |json, params| {
                    policy.mutate(json, &input.values, params, input.served.kind)
                })
            });
            let problem = match changed {
                Ok(json) if new.is_none() => {
                    self.payload.new = json;
                    continue;
                }
                Ok(json) => match self.decode_mutated(json, input.served).await {
                    Ok(changed) => {
                        new = Some(changed);
                        continue;
                    }
                    Err(error) => error.to_string(),
                },
                Err(problem) => problem,
            };
            if let Some(violation) = policy.handle_error(problem).first() {
                let object = new.as_ref().map_or(self.request.name(), |new| &new.meta().name);
                return Err(violation.mutation_error(self.stored.kind, object, &binding.policy_name, name));
            }
        }
        Ok(new)
    }

    /// Runs every bound validating policy.
    pub(super) async fn run_validating_policies(&mut self, pair: ObjectPair<'_>) -> Result<(), Error> {
        let policies = self.read_configs::<Policy>(VALIDATING.policies, "spec")?;
        let bindings = self.read_configs::<Binding>(VALIDATING.bindings, "spec")?;
        let mut warnings = Vec::new();
        for (name, binding) in bindings.iter() {
            let Some(policy) = policies.get(&binding.policy_name) else { continue };
            let Some(input) = self.policy_input(policy, binding, pair).await? else { continue };
            let violations = match input.params {
                Ok(params) => params.into_iter().flat_map(|params| policy.validate(&input.values, params)).collect(),
                Err(problem) => policy.handle_error(problem),
            };
            for violation in violations {
                let has_action = |action: &str| binding.actions.iter().any(|one| one == action);
                if has_action("Deny") {
                    let object = pair.new.or(pair.old).map_or(self.request.name(), |object| &object.meta().name);
                    return Err(violation.error(self.stored.kind, object, &binding.policy_name, name));
                }
                if has_action("Warn") {
                    warnings.push(violation.warning(&binding.policy_name, name));
                }
            }
        }
        self.warnings.extend(warnings);
        Ok(())
    }
}

//! Access reviews: what a caller may do.

use squall_api::rbac::v1::PolicyRule;
use squall_server::identity::Caller;

use super::Handlers;
use crate::authorization::{Action, builtin_rules};

/// The result of an access review.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Review {
    /// Whether the action is permitted.
    pub allowed: bool,
    /// Names the role that permits the action; empty if no role does.
    pub reason: String,
}

impl Handlers {
    /// Checks whether a caller may perform an action. The target does not have to exist.
    #[must_use]
    pub fn review(&self, caller: &Caller, action: &Action<'_>) -> Review {
        let reason = self.registry.allow_reason(caller, action);
        Review { allowed: reason.is_some(), reason: reason.unwrap_or_default() }
    }

    /// Returns the caller's built-in and stored rules in a namespace.
    #[must_use]
    pub fn rules(&self, namespace: &str) -> Vec<PolicyRule> {
        let mut rules = builtin_rules(&self.caller);
        rules.extend(self.registry.grants().rules_for(&self.caller, namespace));
        rules
    }
}

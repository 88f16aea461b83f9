//! Finds requests that the controller's RBAC permissions do not allow.

use std::collections::BTreeSet;

use squall_lab::tap::TapEntry;

use super::violation::Violation;

/// Rule `rights`: no request is rejected for missing RBAC permissions.
pub fn rights(entries: &[TapEntry]) -> Option<Violation> {
    // Admission also responds with 403, so recognize RBAC errors by their message: `User "NAME" cannot ACTION`.
    let forbidden = entries.iter().map(|entry| &entry.step).filter(|step| step.code == 403);
    let actions: BTreeSet<&str> = forbidden.filter_map(|step| Some(step.message.split_once(" cannot ")?.1)).collect();
    let texts: Vec<String> =
        actions.iter().map(|action| format!("the controller is not allowed to {action}")).collect();
    Some(Violation::new("rights", actions.first()?, texts.join("; ")))
}

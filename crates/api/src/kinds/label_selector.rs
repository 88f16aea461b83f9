//! Validates a label selector on which further checks depend.

use squall_proto::meta::v1::LabelSelector;

use crate::field::{Errors, Path};
use crate::labels::validate_selector;

/// Validates a selector, and returns whether it is valid.
pub(super) fn check_selector(selector: &LabelSelector, path: &Path, errors: &mut Errors) -> bool {
    let mut found = Errors::default();
    validate_selector(selector, path, &mut found);
    let is_valid = found.is_empty();
    errors.append(found);
    is_valid
}

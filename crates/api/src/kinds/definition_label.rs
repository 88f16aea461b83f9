//! Validates the names in a `CustomResourceDefinition` that must be DNS labels.

use crate::field::{Errors, Path};
use crate::names;

pub(super) fn validate_label(text: &str, path: &Path, errors: &mut Errors) {
    let problems = names::dns1035_label(text);
    if !problems.is_empty() {
        errors.invalid(path, &text, &problems.join(","));
    }
}

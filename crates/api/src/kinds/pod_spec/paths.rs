//! Paths within volumes.

use crate::field::{Errors, Path};

/// Validates that a path contains no `..` segment.
pub fn no_backsteps(text: &str, path: &Path, errors: &mut Errors) {
    if text.split('/').any(|part| part == "..") {
        errors.invalid(path, &text, "must not contain '..'");
    }
}

/// Validates a relative path that stays within its directory.
pub(super) fn descending(text: &str, path: &Path, errors: &mut Errors) {
    if text.starts_with('/') {
        errors.invalid(path, &text, "must be a relative path");
    }
    no_backsteps(text, path, errors);
}

/// Validates a relative path that stays within its directory. The path must not start with `..`, because the kubelet
/// reserves such names, for example `..data`.
pub(super) fn not_reserved(text: &str, path: &Path, errors: &mut Errors) {
    descending(text, path, errors);
    if text.starts_with("..") && !text.starts_with("../") {
        errors.invalid(path, &text, "must not start with '..'");
    }
}

//! Validates finalizers.

use crate::field::{Errors, Path};
use crate::names;

/// The finalizers that need no domain prefix (Kubernetes: `standardFinalizers`).
const STANDARD_FINALIZERS: [&str; 3] = ["kubernetes", ORPHAN, FOREGROUND];
const ORPHAN: &str = "orphan";
const FOREGROUND: &str = "foregroundDeletion";

/// Which names the finalizers of a kind may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AllowedNames {
    /// Only Kubernetes' standard finalizers and fully qualified names.
    Known,
    /// Any valid name.
    Any,
}

/// Validates the finalizers of an object.
pub fn validate(names: AllowedNames, finalizers: &[String], path: &Path, errors: &mut Errors) {
    for (index, finalizer) in finalizers.iter().enumerate() {
        match names {
            AllowedNames::Any => {
                validate_name(finalizer, path, errors);
            }
            AllowedNames::Known => validate_one(finalizer, path, &path.index(index), errors),
        }
    }
    let has = |name: &str| finalizers.iter().any(|finalizer| finalizer == name);
    if has(ORPHAN) && has(FOREGROUND) {
        errors.invalid(path, &finalizers, "finalizer orphan and foregroundDeletion cannot be both set");
    }
}

/// Validates a finalizer. A malformed name is reported at `path`, and an unknown unqualified name at `item_path`.
pub fn validate_one(finalizer: &str, path: &Path, item_path: &Path, errors: &mut Errors) {
    validate_name(finalizer, path, errors);
    if is_unqualified(finalizer) {
        errors.invalid(item_path, &finalizer, "name is neither a standard finalizer name nor is it fully qualified");
    }
}

/// Returns the warning about a finalizer of a custom object that has no domain.
#[must_use]
pub fn warning(finalizer: &str) -> Option<String> {
    let path = if finalizer.contains('.') { " including a path (/)" } else { "" };
    is_unqualified(finalizer).then(|| {
        format!(
            "metadata.finalizers: {finalizer:?}: prefer a domain-qualified finalizer name{path} to avoid accidental \
             conflicts with other finalizer writers"
        )
    })
}

fn is_unqualified(finalizer: &str) -> bool {
    !finalizer.contains('/') && !STANDARD_FINALIZERS.contains(&finalizer)
}

fn validate_name(finalizer: &str, path: &Path, errors: &mut Errors) {
    errors.named(path, finalizer, names::qualified_name);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unqualified_finalizer_must_be_standard() {
        let problems = |names, name: &str| {
            let mut errors = Errors::default();
            validate(names, &[name.to_owned()], &Path::new("metadata.finalizers"), &mut errors);
            errors.iter().count()
        };
        for (name, known, any) in [
            ("foregroundDeletion", 0, 0),
            ("a.b/c", 0, 0),
            ("customresourcecleanup.apiextensions.k8s.io", 1, 0),
            ("a b", 2, 1),
        ] {
            assert_eq!(problems(AllowedNames::Known, name), known, "{name}");
            assert_eq!(problems(AllowedNames::Any, name), any, "{name}");
        }
    }
}

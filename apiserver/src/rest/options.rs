//! Reads and validates the options of a write. Pure functions.

use http::HeaderMap;
use http::header::USER_AGENT;
use squall_api::decode::FieldValidation;
use squall_api::field::{Errors, Path};
use squall_api::metav1::v1::DeleteOptions;
use squall_api::{Error, patch};

use super::query::Query;
use crate::admission::validate_delete_options;
use crate::request::{Protocol, WriteOptions};

/// Kubernetes: maximum length of a field manager's name.
const MAX_FIELD_MANAGER_LEN: usize = 128;

/// The type of a write, which determines its options.
#[derive(Debug, Clone, Copy)]
pub(super) enum Write<'a> {
    Create,
    Update,
    /// A patch with its content type.
    Patch(&'a str),
    /// A delete with the result of [`delete_options`].
    Delete(&'a DeleteOptions),
}

/// Returns the options of a write, or all their errors.
pub(super) fn write_options(write: Write<'_>, query: &Query, headers: &HeaderMap) -> Result<WriteOptions, Error> {
    let mut errors = Errors::default();
    let manager = query.text("fieldManager");
    let dry_run: Vec<&str> = query.all("dryRun").filter(|value| !value.is_empty()).collect();
    let kind = match write {
        Write::Create => "CreateOptions",
        Write::Update => "UpdateOptions",
        Write::Patch(content_type) => {
            if content_type == patch::APPLY && manager.is_empty() {
                errors.required(&Path::new("fieldManager"), "is required for apply patch");
            } else if content_type != patch::APPLY && query.optional_flag("force").is_some() {
                errors.forbidden(&Path::new("force"), "may not be specified for non-apply patch");
            }
            "PatchOptions"
        }
        Write::Delete(options) => {
            validate_delete_options(options, &mut errors);
            "DeleteOptions"
        }
    };
    if manager.len() > MAX_FIELD_MANAGER_LEN {
        errors.too_long(&Path::new("fieldManager"), &format!("may not be more than {MAX_FIELD_MANAGER_LEN} bytes"));
    }
    if dry_run.iter().any(|value| *value != "All") {
        errors.not_supported(&Path::new("dryRun"), &dry_run, &["All"]);
    }
    let validation = query.text("fieldValidation");
    errors.one_of(&Path::new("fieldValidation"), validation, &["", "Ignore", "Strict", "Warn"]);
    if !errors.is_empty() {
        return Err(Error::invalid_request("meta.k8s.io", kind, &errors));
    }
    Ok(WriteOptions {
        validation: FieldValidation::parse(validation)?,
        dry_run: !dry_run.is_empty() || matches!(write, Write::Delete(options) if !options.dry_run.is_empty()),
        field_manager: if manager.is_empty() { default_field_manager(headers) } else { manager.to_owned() },
        protocol: Protocol::Rest,
        ..WriteOptions::default()
    })
}

/// Completes the options in the body of a delete with those in its query.
pub(super) fn delete_options(mut body: DeleteOptions, query: &Query) -> Result<DeleteOptions, Error> {
    body.grace_period_seconds = body.grace_period_seconds.or(query.number("gracePeriodSeconds")?);
    if body.propagation_policy.is_none() && body.orphan_dependents.is_none() {
        body.propagation_policy = query.all("propagationPolicy").next().map(str::to_owned);
        body.orphan_dependents = query.optional_flag("orphanDependents");
    }
    Ok(body)
}

/// Returns the default field manager. As in Kubernetes, it is the part of the user agent before the first slash, or
/// "unknown" if there is no user agent.
fn default_field_manager(headers: &HeaderMap) -> String {
    let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
    let product = agent.split('/').next().unwrap_or_default();
    let name: String = product.chars().filter(|c| !c.is_control()).take(MAX_FIELD_MANAGER_LEN).collect();
    if name.is_empty() { "unknown".to_owned() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(text: &str) -> Query {
        Query::parse(&format!("/x?{text}").parse().unwrap()).unwrap()
    }

    #[test]
    fn invalid_options_name_their_field() {
        let delete = |text| delete_options(DeleteOptions::default(), &query(text)).unwrap();
        for (write, text, field) in [
            (Write::Create, "dryRun=Some", "dryRun"),
            (Write::Update, "fieldValidation=strict", "fieldValidation"),
            (Write::Update, format!("fieldManager={}", "m".repeat(129)).as_str(), "fieldManager"),
            (Write::Patch(patch::APPLY), "force=true", "fieldManager"),
            (Write::Patch(patch::MERGE), "force=false", "force"),
            (Write::Delete(&delete("propagationPolicy=orphan")), "", "propagationPolicy"),
            (Write::Delete(&delete("propagationPolicy=Orphan&orphanDependents=true")), "", "propagationPolicy"),
        ] {
            let status = write_options(write, &query(text), &HeaderMap::new()).unwrap_err().status;
            assert_eq!((status.code, status.details.unwrap().causes[0].field.as_str()), (422, field), "{write:?}");
        }
    }

    #[test]
    fn field_manager_defaults_to_user_agent() {
        let mut headers = HeaderMap::new();
        headers.insert(USER_AGENT, "kubectl/v1.32.0 (linux/amd64)".parse().unwrap());
        let options = |text| write_options(Write::Create, &query(text), &headers).unwrap();
        assert_eq!(options("").field_manager, "kubectl");
        assert_eq!(options("fieldManager=me").field_manager, "me");
        assert!(options("dryRun=All").dry_run);
    }
}

//! Validates CertificateSigningRequests.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::super::approval::{self, DECISIONS};
use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{required, required_one_of};
use crate::field::{Errors, Path};
use crate::names;

const USAGES: [&str; 23] = [
    "any",
    "cert sign",
    "client auth",
    "code signing",
    "content commitment",
    "crl sign",
    "data encipherment",
    "decipher only",
    "digital signature",
    "email protection",
    "encipher only",
    "ipsec end system",
    "ipsec tunnel",
    "ipsec user",
    "key agreement",
    "key encipherment",
    "microsoft sgc",
    "netscape sgc",
    "ocsp signing",
    "s/mime",
    "server auth",
    "signing",
    "timestamping",
];
/// The maximum length of each part of a signer name, in bytes.
const MAX_SIGNER_PART_BYTES: usize = 253;
/// The conditions that are always true, and cannot be removed.
const FINAL_CONDITIONS: [&str; 3] = ["Approved", "Denied", "Failed"];
const LEGACY_SIGNER: &str = "kubernetes.io/legacy-unknown";

pub(super) fn request(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    if old.is_some() {
        // The spec cannot change in an update.
        return;
    }
    let spec = new.field("spec");
    let request = spec.child("request");
    if !has_pem_block(&request, "CERTIFICATE REQUEST") {
        errors.invalid(&request.path, request.value, "PEM block type must be CERTIFICATE REQUEST");
    }
    let usages = spec.child("usages");
    required(&usages, "", errors);
    usages.items().for_each(|usage| errors.one_of(&usage.path, usage.text(), &USAGES));
    let mut seen = BTreeSet::new();
    for usage in usages.items().filter(|usage| !seen.insert(usage.text())) {
        errors.duplicate(&usage.path, usage.value);
    }
    signer(&spec.child("signerName"), errors);
    let seconds = spec.child("expirationSeconds");
    if seconds.is_set() && seconds.number() < 600 {
        let detail = "may not specify a duration less than 600 seconds (10 minutes)";
        errors.invalid(&seconds.path, seconds.value, detail);
    }
}

/// Validates the name of a signer, such as `example.com/signer`.
fn signer(name: &FieldRef<'_>, errors: &mut Errors) {
    let path = &name.path;
    if name.text() == LEGACY_SIGNER {
        return errors.invalid(path, name.value, "the legacy signerName is not allowed via this API version");
    }
    if !required(name, "", errors) {
        return;
    }
    let parts: Vec<&str> = name.text().split('/').collect();
    let [domain, rest] = parts.as_slice() else {
        let detail = "must be a fully qualified domain and path of the form 'example.com/signer-name'";
        return errors.invalid(path, name.value, detail);
    };
    if domain.len() > MAX_SIGNER_PART_BYTES || rest.len() > MAX_SIGNER_PART_BYTES {
        return errors.max_bytes(path, domain.len().max(rest.len()), MAX_SIGNER_PART_BYTES);
    }
    for (segment, rule) in [(domain, names::dns1123_label as names::Rule), (rest, names::dns1123_subdomain)] {
        for label in segment.split('.') {
            for problem in rule(label) {
                errors.invalid(path, segment, &format!("validating label {label:?}: {problem}"));
            }
        }
        if segment == domain && !domain.contains('.') {
            let detail = "should be a domain with at least two segments separated by dots";
            errors.invalid(path, domain, detail);
        }
    }
}

/// Validates an update of the `status` or `approval` subresource.
pub(super) fn status(new: &SchemaDefinedObject, old: &SchemaDefinedObject, errors: &mut Errors) {
    let conditions = new.field("status").child("conditions");
    let mut seen = BTreeSet::new();
    for condition in conditions.items() {
        let name = condition.child("type");
        required(&name, "", errors);
        let allowed =
            if FINAL_CONDITIONS.contains(&name.text()) { &["True"][..] } else { &["False", "True", "Unknown"] };
        required_one_of(&condition.child("status"), allowed, errors);
        let is_new = seen.insert(name.text());
        if DECISIONS.contains(&name.text()) && DECISIONS.iter().all(|decision| seen.contains(decision)) {
            errors.invalid(&conditions.path, name.value, "Approved and Denied conditions are mutually exclusive");
        }
        if !is_new {
            errors.duplicate(&name.path, &name.text());
        }
    }
    let [certificate, issued] = [new, old].map(|request| request.field("status").child("certificate"));
    if !certificate.text().is_empty() && !has_pem_block(&certificate, "CERTIFICATE") {
        errors.invalid(&certificate.path, &"<certificate data>", "must contain at least one CERTIFICATE PEM block");
    }
    for name in FINAL_CONDITIONS.into_iter().filter(|name| count_conditions(new, name) < count_conditions(old, name)) {
        errors.forbidden(&conditions.path, &format!("updates may not remove a condition of type {name:?}"));
    }
    if !issued.text().is_empty() && certificate.text() != issued.text() {
        errors.forbidden(&certificate.path, "updates may not modify existing certificate content");
    }
}

/// Rejects an update that adds the condition `Approved` or `Denied`.
pub fn forbid_approval(new: &SchemaDefinedObject, old: &SchemaDefinedObject, errors: &mut Errors) {
    for name in DECISIONS.into_iter().filter(|name| count_conditions(new, name) > count_conditions(old, name)) {
        errors.forbidden(&Path::new("status.conditions"), &format!("updates may not add a condition of type {name:?}"));
    }
}

fn count_conditions(request: &SchemaDefinedObject, name: &str) -> usize {
    approval::conditions(request).filter(|condition| condition["type"] == name).count()
}

fn has_pem_block(field: &FieldRef<'_>, label: &str) -> bool {
    let bytes = STANDARD.decode(field.text()).unwrap_or_default();
    String::from_utf8_lossy(&bytes).contains(&format!("-----BEGIN {label}-----"))
}

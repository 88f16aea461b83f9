//! Validates CertificateSigningRequests.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::super::object::KeptObject;
use super::super::place::Place;
use super::checks::{at_most, required};
use crate::field::Errors;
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
const LONGEST: usize = 253;
const LEGACY: &str = "kubernetes.io/legacy-unknown";

pub(super) fn request(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    if old.is_some() {
        // The spec cannot change in an update.
        return;
    }
    let spec = new.place("spec");
    let request = spec.child("request");
    let text = STANDARD.decode(request.text()).unwrap_or_default();
    if !String::from_utf8_lossy(&text).contains("-----BEGIN CERTIFICATE REQUEST-----") {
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

/// Validates the name of a signer: `example.com/signer`.
fn signer(name: &Place<'_>, errors: &mut Errors) {
    let path = &name.path;
    if name.text() == LEGACY {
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
    if domain.len() > LONGEST || rest.len() > LONGEST {
        return at_most(path, domain.len().max(rest.len()), LONGEST, errors);
    }
    for (whole, rule) in [(domain, names::dns1123_label as names::Rule), (rest, names::dns1123_subdomain)] {
        for label in whole.split('.') {
            for problem in rule(label) {
                errors.invalid(path, whole, &format!("validating label {label:?}: {problem}"));
            }
        }
        if whole == domain && !domain.contains('.') {
            let detail = "should be a domain with at least two segments separated by dots";
            errors.invalid(path, domain, detail);
        }
    }
}

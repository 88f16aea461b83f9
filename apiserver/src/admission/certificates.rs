//! Restricts who may approve and sign a CertificateSigningRequest, and what it may ask for (Kubernetes: the admission
//! plugins CertificateApproval, CertificateSigning and CertificateSubjectRestriction).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use squall_api::kinds::SchemaDefinedObject;
use squall_server::identity::requested_groups;

use crate::request::Subresource;

const CLIENT_SIGNER: &str = "kubernetes.io/kube-apiserver-client";

/// Admits a write. `is_allowed` tells whether the caller has a verb on the `signers` resource of a name.
pub fn admit(
    subresource: &Subresource,
    old: Option<&SchemaDefinedObject>,
    new: &SchemaDefinedObject,
    is_allowed: impl Fn(&str, &str) -> bool,
) -> Result<(), String> {
    let text = |path| new.at(path).and_then(Value::as_str).unwrap_or_default();
    let signer = text("spec.signerName");
    let verb = match old {
        None if signer == CLIENT_SIGNER => return check_subject(text("spec.request")),
        Some(_) if *subresource == Subresource::Approval => "approve",
        Some(old) if *subresource == Subresource::Status && old.at("status") != new.at("status") => "sign",
        _ => return Ok(()),
    };
    let domain = signer.split('/').next().unwrap_or_default();
    if is_allowed(verb, signer) || is_allowed(verb, &format!("{domain}/*")) {
        return Ok(());
    }
    Err(format!("user not permitted to {verb} requests with signerName {signer:?}"))
}

fn check_subject(request: &str) -> Result<(), String> {
    let groups = STANDARD.decode(request).ok().and_then(|pem| requested_groups(&pem));
    if groups.ok_or("failed to parse CSR: it is not a PKCS #10 request")?.iter().any(|group| group == "system:masters")
    {
        return Err(format!("use of {CLIENT_SIGNER} signer with system:masters group is not allowed"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::{Kind, Object};

    use super::*;

    /// A request for the subject `O=system:masters`.
    const MASTERS: &str = "\
-----BEGIN CERTIFICATE REQUEST-----
MIGYMEwCAQAwGTEXMBUGA1UECgwOc3lzdGVtOm1hc3RlcnMwKjAFBgMrZXADIQB7
mLHYePZ5KFa/9YEJrAWcU6HS945cJeTjICpczRs5WqAAMAUGAytlcANBAOuILls+
lCvMN90Wtz9jGvBZ4Zq4nUQ7EUzsOm2KRBHxvqpS9lULofTyL3S2yOCHeEE872Hr
+CcwT/mz3tG/rQ4=
-----END CERTIFICATE REQUEST-----";

    fn request(signer: &str, status: &Value) -> SchemaDefinedObject {
        let kind = Kind::find("certificates.k8s.io", "certificatesigningrequests").unwrap();
        let json = json!({"spec": {"signerName": signer, "request": STANDARD.encode(MASTERS)}, "status": status});
        let Object::Kept(request) = Object::from_json(kind, json).unwrap() else { panic!("not schema-defined") };
        *request
    }

    #[test]
    fn client_certificate_for_masters_is_rejected() {
        let create = |signer| admit(&Subresource::Whole, None, &request(signer, &json!({})), |_, _| true);
        assert!(create(CLIENT_SIGNER).unwrap_err().contains("system:masters"));
        assert_eq!(create("example.com/ca"), Ok(()));
    }

    #[test]
    fn approving_and_signing_need_a_permission_for_the_signer() {
        let [old, signed] =
            [json!({}), json!({"certificate": "YQ=="})].map(|status| request("example.com/ca", &status));
        for (subresource, new, granted, expected) in [
            (Subresource::Approval, &old, "approve example.com/ca", true),
            (Subresource::Approval, &old, "approve example.com/other", false),
            (Subresource::Status, &signed, "sign example.com/*", true),
            (Subresource::Status, &signed, "approve example.com/ca", false),
            (Subresource::Status, &old, "", true),
        ] {
            let result = admit(&subresource, Some(&old), new, |verb, name| format!("{verb} {name}") == granted);
            assert_eq!(result.is_ok(), expected, "{granted}");
        }
    }
}

//! The client certificate that the apiserver presents to extension apiservers (Kubernetes: the front proxy).
//!
//! The certificate has its own CA, so it grants nothing in the cluster itself. Both keys are derived from the signing
//! key for tokens, and Ed25519 signatures are deterministic. All apiservers of a cluster therefore compute the same
//! certificates, without any further file.

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::tokens::Tokens;

/// The common name in the client certificate.
pub const CLIENT_NAME: &str = "front-proxy-client";
const CA_NAME: &str = "front-proxy-ca";
/// The header that tells an extension apiserver the caller's user name.
pub const USER_HEADER: &str = "X-Remote-User";
/// The header for the caller's UID.
pub const UID_HEADER: &str = "X-Remote-Uid";
/// The header for each of the caller's groups.
pub const GROUP_HEADER: &str = "X-Remote-Group";
/// The bytes before the 32 bytes of an Ed25519 private key in PKCS #8 (RFC 8410).
const ED25519_PKCS8_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// A client certificate with its key and its CA.
pub struct FrontProxy {
    /// The CA certificate (PEM), which extension apiservers trust.
    pub ca: String,
    /// The client certificate.
    pub certificate: CertificateDer<'static>,
    /// The key of the client certificate.
    pub key: PrivateKeyDer<'static>,
}

impl FrontProxy {
    /// Derives the certificates of the cluster that signs its tokens with `tokens`.
    ///
    /// # Errors
    /// If a certificate cannot be signed.
    pub fn derive(tokens: &Tokens) -> Result<Self, rcgen::Error> {
        let key_of = |name| KeyPair::try_from([ED25519_PKCS8_PREFIX, tokens.derive_secret(name).as_ref()].concat());
        let ca_key = key_of(CA_NAME)?;
        let mut authority = params(CA_NAME, KeyUsagePurpose::KeyCertSign);
        authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        let ca = authority.self_signed(&ca_key)?.pem();

        let key = key_of(CLIENT_NAME)?;
        let mut client = params(CLIENT_NAME, KeyUsagePurpose::DigitalSignature);
        client.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        let certificate = client.signed_by(&key, &Issuer::new(authority, ca_key))?.der().clone();
        Ok(Self { ca, certificate, key: PrivateKeyDer::Pkcs8(key.serialize_der().into()) })
    }
}

/// Returns the parameters of a certificate. The default validity period is fixed, so it does not depend on a clock.
fn params(name: &str, usage: KeyUsagePurpose) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.key_usages = vec![usage];
    params
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_depend_only_on_the_token_key() {
        let [ours, theirs] = [(); 2].map(|()| KeyPair::generate().unwrap().serialize_der());
        let [first, second, other] =
            [&ours, &ours, &theirs].map(|key| FrontProxy::derive(&Tokens::from_key(key).unwrap()).unwrap());
        assert_eq!((&first.ca, &first.certificate), (&second.ca, &second.certificate));
        assert_ne!(first.ca, other.ca);
        assert_ne!(first.key, other.key);
    }
}

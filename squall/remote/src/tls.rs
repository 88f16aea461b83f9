//! TLS settings that accept the same certificates as kubectl.
//!
//! The defaults of rustls are stricter. They reject X.509 version 1 client certificates. They also
//! reject a server that presents its CA certificate as its own.

use std::sync::Arc;

use anyhow::Context as _;
use squall_client::Trust;
use squall_server::tls::{CertificateListVerifier, InsecureVerifier};
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{ClientConfig, Error, InconsistentKeys, RootCertStore};

/// A client certificate and its private key, both in PEM.
#[derive(Clone, PartialEq, Eq)]
pub struct Identity {
    pub certificate: Vec<u8>,
    pub key: Vec<u8>,
}

pub fn client_config(trust: &Trust, identity: Option<&Identity>) -> anyhow::Result<ClientConfig> {
    let provider = Arc::new(ring::default_provider());
    let key = identity.map(|identity| certified_key(identity, &provider)).transpose()?;
    let config = ClientConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions()?;
    let config = match trust {
        Trust::Anybody => config.dangerous().with_custom_certificate_verifier(Arc::new(InsecureVerifier(provider))),
        Trust::Authority(pem) => {
            let verifier = CertificateListVerifier::of(pem).context("loading the certificate authority")?;
            config.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
        }
        Trust::System => {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            config.with_root_certificates(roots)
        }
    };
    Ok(match key {
        Some(key) => config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
        None => config.with_no_client_auth(),
    })
}

fn certified_key(identity: &Identity, provider: &CryptoProvider) -> anyhow::Result<CertifiedKey> {
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&identity.certificate).collect();
    let chain = chain.ok().filter(|chain| !chain.is_empty()).context("the client certificate is not in PEM format")?;
    let key =
        PrivateKeyDer::from_pem_slice(&identity.key).ok().context("the client key is not an unencrypted PEM key")?;
    let key = provider.key_provider.load_private_key(key);
    let key = key.context("loading the client key, which must be RSA (2048 to 4096 bits), P-256, P-384 or Ed25519")?;
    let certified = CertifiedKey::new(chain, key);
    // Ignore errors other than a key mismatch. They mean that rustls cannot parse the certificate, which the server may
    // still accept.
    anyhow::ensure!(
        certified.keys_match() != Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)),
        "the client key does not belong to the client certificate"
    );
    Ok(certified)
}

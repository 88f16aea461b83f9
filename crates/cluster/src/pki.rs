//! The certificates of a cluster: a CA, and one certificate for each cluster process and user.

use std::path::Path;

use anyhow::{Context, ensure};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    SanType, date_time_ymd,
};
use squall_platform::{is_seeded, is_simulated};
use time::{Duration, OffsetDateTime};

use crate::files::write_private;

/// The DNS name in every API server's certificate, regardless of its address.
pub const APISERVER: &str = "apiserver.squall";
/// The names of the CA's files.
const CERTIFICATE: &str = "ca.crt";
const KEY: &str = "ca.key";
/// The file with the key that signs service account tokens.
pub const SERVICE_ACCOUNT_KEY: &str = "sa.key";
/// The validity of certificates in years, which is longer than any cluster lives.
const VALIDITY_YEARS: i64 = 10;
/// The DNS names under which pods reach the API servers.
const IN_CLUSTER_NAMES: [&str; 4] =
    ["kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"];
/// The first line of a CA key that was generated in a simulation.
const SEEDED_KEY_WARNING: &str = "This key was derived from the seed of a simulation. It is not secret.\n";
/// The bytes before the 32 bytes of an Ed25519 private key in PKCS#8 (RFC 8410).
const ED25519_PKCS8_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// The CA of a cluster.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate: String,
}

/// The subject of a certificate.
pub struct Subject<'a> {
    /// The user's name (CN).
    pub user: &'a str,
    /// The user's group (O).
    pub group: &'a str,
    /// The addresses of a server; empty for a client.
    pub addresses: &'a [String],
    /// The DNS name of a server, regardless of its address.
    pub server_name: Option<&'static str>,
}

impl Authority {
    /// Creates a CA and writes it to a directory.
    pub fn create(dir: &Path) -> anyhow::Result<Self> {
        let params = ca_params()?;
        let key = generate_key()?;
        let certificate = params.self_signed(&key)?.pem();
        write_private(&dir.join(CERTIFICATE), certificate.as_bytes())?;
        let warning = if is_seeded() { SEEDED_KEY_WARNING } else { "" };
        write_private(&dir.join(KEY), format!("{warning}{}", key.serialize_pem()).as_bytes())?;
        Ok(Self { issuer: Issuer::new(params, key), certificate })
    }

    /// Returns whether a directory contains the CA key, which is needed to issue certificates.
    pub fn has_key(dir: &Path) -> bool {
        dir.join(KEY).exists()
    }

    /// Reads the CA from a directory.
    pub fn open(dir: &Path) -> anyhow::Result<Self> {
        let read = |name: &str| {
            let path = dir.join(name);
            squall_server::files::utf8(&path).with_context(|| format!("reading {}", path.display()))
        };
        let text = read(KEY)?;
        let seeded = text.strip_prefix(SEEDED_KEY_WARNING);
        ensure!(
            seeded.is_none() || is_seeded(),
            "{} belongs to a simulation and is not secret; choose another directory",
            dir.join(KEY).display()
        );
        let key = KeyPair::from_pem(seeded.unwrap_or(&text))
            .with_context(|| format!("{} is damaged", dir.join(KEY).display()))?;
        Ok(Self { issuer: Issuer::new(ca_params()?, key), certificate: read(CERTIFICATE)? })
    }

    /// Returns the CA's certificate (PEM).
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// Issues a certificate. Returns it and its key (PEM).
    pub fn issue(&self, subject: &Subject<'_>) -> anyhow::Result<(String, String)> {
        self.sign(params(subject.user, subject.group)?, subject)
    }

    /// Like [`Authority::issue`], but also puts the subject in `group`.
    pub fn issue_with_group(&self, subject: &Subject<'_>, group: &str) -> anyhow::Result<(String, String)> {
        let mut params = params(subject.user, subject.group)?;
        // Specify the organization attribute by its OID, because rcgen allows each attribute type only once.
        params.distinguished_name.push(DnType::CustomDnType(vec![2, 5, 4, 10]), group);
        self.sign(params, subject)
    }

    fn sign(&self, mut params: CertificateParams, subject: &Subject<'_>) -> anyhow::Result<(String, String)> {
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if !subject.addresses.is_empty() {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
            if let Some(name) = subject.server_name {
                params.subject_alt_names.push(SanType::DnsName(name.try_into()?));
            }
            for name in IN_CLUSTER_NAMES.iter().filter(|_| subject.server_name == Some(APISERVER)) {
                params.subject_alt_names.push(SanType::DnsName((*name).try_into()?));
            }
            for address in subject.addresses {
                params
                    .subject_alt_names
                    .push(SanType::IpAddress(address.parse().with_context(|| format!("parsing address {address}"))?));
            }
        }
        let key = generate_key()?;
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok((certificate.pem(), key.serialize_pem()))
    }

    /// Issues a certificate, and writes it and its key to a directory.
    pub fn issue_to(&self, dir: &Path, name: &str, subject: &Subject<'_>) -> anyhow::Result<()> {
        let (certificate, key) = self.issue(subject)?;
        write_private(&dir.join(format!("{name}.crt")), certificate.as_bytes())?;
        write_private(&dir.join(format!("{name}.key")), key.as_bytes())
    }
}

/// Creates the service account key in a directory, unless it exists. The key never changes, because a new one would
/// invalidate all tokens.
pub fn ensure_service_account_key(dir: &Path) -> anyhow::Result<()> {
    let path = dir.join(SERVICE_ACCOUNT_KEY);
    if path.exists() { Ok(()) } else { write_private(&path, KeyPair::generate()?.serialize_pem().as_bytes()) }
}

/// Generates the key of a certificate. In a simulation without real programs, it is an Ed25519 key that follows from the
/// seed. Its signatures are deterministic and of fixed length, so the CA certificate and the sizes of handshakes are the
/// same in every run.
fn generate_key() -> anyhow::Result<KeyPair> {
    if !is_seeded() {
        return Ok(KeyPair::generate()?);
    }
    let mut secret = [0; 32];
    fastrand::fill(&mut secret);
    Ok(KeyPair::try_from([ED25519_PKCS8_PREFIX, &secret].concat())?)
}

/// Returns the CA parameters. They must be the same every time the CA is opened, because an issuer is identified by its
/// name and its key.
fn ca_params() -> anyhow::Result<CertificateParams> {
    let mut params = params("squall-ca", "squall")?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign, KeyUsagePurpose::DigitalSignature];
    Ok(params)
}

fn params(user: &str, group: &str) -> anyhow::Result<CertificateParams> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.distinguished_name.push(DnType::CommonName, user);
    params.distinguished_name.push(DnType::OrganizationName, group);
    if is_simulated() {
        // The validity includes both the simulated date and the real one, which rustls checks.
        params.not_before = date_time_ymd(2000, 1, 1);
        params.not_after = date_time_ymd(4000, 1, 1);
        params.serial_number = Some(1_u64.into());
        return Ok(params);
    }
    let now = OffsetDateTime::now_utc();
    params.not_before = now - Duration::hours(1);
    params.not_after = now + Duration::days(365 * VALIDITY_YEARS);
    Ok(params)
}

#[cfg(test)]
mod tests {
    use squall_server::identity::{Caller, is_valid_at};

    use super::*;

    #[test]
    fn certificate_is_valid_only_within_its_period() {
        let certificate = params("a", "b").unwrap().self_signed(&KeyPair::generate().unwrap()).unwrap();
        let now = u64::try_from(OffsetDateTime::now_utc().unix_timestamp()).unwrap();
        let years = |count: u64| now + count * 365 * 24 * 3_600;
        assert_eq!(
            [0, now, years(9), years(11)].map(|at| is_valid_at(certificate.der(), at)),
            [false, true, true, false]
        );
        // An expiry 40 years from now is after 2049, so X.509 encodes its year with four digits instead of two.
        let mut old = params("a", "b").unwrap();
        old.not_after = OffsetDateTime::now_utc() + Duration::days(365 * 40);
        let old = old.self_signed(&KeyPair::generate().unwrap()).unwrap();
        assert!(is_valid_at(old.der(), years(39)) && !is_valid_at(b"nonsense", now));
    }

    #[test]
    fn caller_is_read_from_certificate_subject() {
        let key = KeyPair::generate().unwrap();
        let owner = |params: CertificateParams| Caller::of_certificate(params.self_signed(&key).unwrap().der());
        let mut several = params("system:node:node-1", "system:nodes").unwrap();
        several.distinguished_name.push(DnType::CountryName, "SI");
        assert_eq!(owner(several), Some(Caller::new("system:node:node-1", &["system:nodes"])));
        // A certificate with server extensions.
        let mut server = ca_params().unwrap();
        server.subject_alt_names.push(SanType::IpAddress([127, 0, 0, 1].into()));
        assert_eq!(owner(server), Some(Caller::new("squall-ca", &["squall"])));
        let mut anonymous = CertificateParams::default();
        anonymous.distinguished_name = rcgen::DistinguishedName::new();
        assert_eq!(owner(anonymous), None);
    }

    #[test]
    fn real_keys_do_not_come_from_fastrand() {
        let keys = [(); 2].map(|()| {
            let dir = tempfile::tempdir().unwrap();
            fastrand::seed(1);
            let subject = Subject { user: "admin", group: "admins", addresses: &[], server_name: None };
            let authority = Authority::create(dir.path()).unwrap();
            // The names of the authority's temporary files have advanced the generator.
            fastrand::seed(1);
            let (_, key) = authority.issue(&subject).unwrap();
            assert_eq!(fastrand::u64(..), fastrand::Rng::with_seed(1).u64(..), "fastrand was used");
            (std::fs::read(dir.path().join(KEY)).unwrap(), key)
        });
        assert_ne!(keys[0].0, keys[1].0);
        assert_ne!(keys[0].1, keys[1].1);
    }

    #[test]
    fn simulated_ca_follows_from_the_seed() {
        let certificate = |seed| {
            let dir = tempfile::tempdir().unwrap();
            squall_platform::sim::run(seed, |_| None, async { Authority::create(dir.path()).unwrap().certificate })
                .unwrap()
        };
        assert_eq!(certificate(1), certificate(1));
        assert_ne!(certificate(1), certificate(2));
        assert_eq!(certificate(1).len(), certificate(2).len());
    }

    #[test]
    fn keys_for_real_programs_do_not_follow_from_the_seed() {
        let keys = [(); 2].map(|()| {
            let generate = async {
                squall_platform::sim::allow_bridges(std::time::Duration::ZERO);
                generate_key().unwrap().serialize_der()
            };
            squall_platform::sim::run(1, |_| None, generate).unwrap()
        });
        assert_ne!(keys[0], keys[1]);
    }
}

//! Reads the subject and validity period of a certificate. The TLS layer verifies everything else.

use jiff::Timestamp;
use tokio_rustls::rustls::pki_types::CertificateSigningRequestDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use yasna::models::TaggedDerValue;
use yasna::{ASN1Result, BERReader, BERReaderSeq, Tag};

/// The X.520 object identifiers of the name attributes that are used.
const COMMON_NAME: [u64; 4] = [2, 5, 4, 3];
const ORGANIZATION: [u64; 4] = [2, 5, 4, 10];
/// The tags of UTF8String, NumericString, PrintableString, IA5String and VisibleString.
const STRING_TAGS: [u64; 5] = [12, 18, 19, 22, 26];

/// The tag of UTCTime, whose two-digit year covers 1950 to 2049.
const UTC_TIME_TAG: u64 = 23;

/// The subject of a certificate, with its attributes in order.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Subject {
    /// The common names. The first one is the user name. An entry is `None` if its value is not a string.
    pub common_names: Vec<Option<String>>,
    /// The organizations: the user's groups.
    pub organizations: Vec<String>,
}

/// Reads the subject of a DER certificate. Returns `None` if the certificate is malformed.
pub fn subject(der: &[u8]) -> Option<Subject> {
    read_signed(der, read_tbs_subject)
}

/// Returns the groups that a PEM certificate request asks for. Returns `None` if the request is malformed.
#[must_use]
pub fn requested_groups(pem: &[u8]) -> Option<Vec<String>> {
    let subject = read_signed(&CertificateSigningRequestDer::from_pem_slice(pem).ok()?, |parts| {
        // Only the version comes before the subject.
        parts.next().read_der()?;
        read_subject(parts)
    });
    Some(subject?.organizations)
}

/// Reads the signed part of a certificate or a request with `read`.
fn read_signed(der: &[u8], read: fn(&mut BERReaderSeq<'_, '_>) -> ASN1Result<Subject>) -> Option<Subject> {
    let certificate = |reader: BERReader<'_, '_>| {
        reader.read_sequence(|parts| {
            let subject = parts.next().read_sequence(read)?;
            skip_rest(parts)?;
            Ok(subject)
        })
    };
    yasna::parse_der(der, certificate).ok()
}

/// Returns whether a DER certificate is valid at a Unix time in seconds.
#[must_use]
pub fn is_valid_at(der: &[u8], second: u64) -> bool {
    let validity = |reader: BERReader<'_, '_>| {
        reader.read_sequence(|parts| {
            let times = parts.next().read_sequence(|parts| {
                parts.read_optional(|version| version.read_tagged(Tag::context(0), |number| number.read_der()))?;
                // Skip the serial number, the algorithm and the issuer.
                for _ in 0..3 {
                    parts.next().read_der()?;
                }
                let time = |parts: &mut BERReaderSeq<'_, '_>| parts.next().read_tagged_der();
                let times = parts.next().read_sequence(|parts| Ok((time(parts)?, time(parts)?)))?;
                skip_rest(parts)?;
                Ok(times)
            })?;
            skip_rest(parts)?;
            Ok(times)
        })
    };
    let Ok((from, until)) = yasna::parse_der(der, validity) else { return false };
    let Some(now) = i64::try_from(second).ok().and_then(|second| Timestamp::from_second(second).ok()) else {
        return false;
    };
    let now = now.strftime("%Y%m%d%H%M%SZ").to_string();
    sortable_time(&from) <= now && now <= sortable_time(&until)
}

/// Formats a time with a four-digit year so that it sorts as text, like `20261221203000Z`.
fn sortable_time(time: &TaggedDerValue) -> String {
    let text = String::from_utf8_lossy(time.value());
    match text.get(..2) {
        Some(year) if time.tag().tag_number == UTC_TIME_TAG => {
            format!("{}{text}", if year < "50" { "20" } else { "19" })
        }
        _ => text.into_owned(),
    }
}

/// Reads the subject from the TBSCertificate. The subject comes after the version, serial number, algorithm, issuer and
/// validity.
fn read_tbs_subject(parts: &mut BERReaderSeq<'_, '_>) -> ASN1Result<Subject> {
    parts.read_optional(|version| version.read_tagged(Tag::context(0), |number| number.read_der()))?;
    for _ in 0..4 {
        parts.next().read_der()?;
    }
    read_subject(parts)
}

/// Reads the next part as a subject, and skips the remaining parts.
fn read_subject(parts: &mut BERReaderSeq<'_, '_>) -> ASN1Result<Subject> {
    let mut subject = Subject::default();
    parts.next().read_sequence_of(|set| {
        set.read_set_of(|pair| {
            let (name, value) =
                pair.read_sequence(|pair| Ok((pair.next().read_oid()?, pair.next().read_tagged_der()?)))?;
            match name.components().as_slice() {
                name if *name == COMMON_NAME => subject.common_names.push(text(&value)),
                name if *name == ORGANIZATION => subject.organizations.extend(text(&value)),
                _ => {}
            }
            Ok(())
        })
    })?;
    skip_rest(parts)?;
    Ok(subject)
}

fn skip_rest(parts: &mut BERReaderSeq<'_, '_>) -> ASN1Result<()> {
    while parts.read_optional(|part| part.read_der())?.is_some() {}
    Ok(())
}

fn text(value: &TaggedDerValue) -> Option<String> {
    let is_text = STRING_TAGS.contains(&value.tag().tag_number);
    std::str::from_utf8(value.value()).ok().filter(|_| is_text).map(str::to_owned)
}

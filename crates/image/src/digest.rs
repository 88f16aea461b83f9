//! Computes and verifies content digests.

use std::fmt;

use ring::digest::{Context, SHA256, SHA512};
use serde::Deserialize;

use crate::error::{Error, Result, excerpt};

/// A digest in the form `ALGORITHM:ENCODED`. Both parts are safe to use as file names.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct Digest(String);

impl Digest {
    pub fn algorithm(&self) -> &str {
        self.0.split_once(':').unwrap_or_default().0
    }

    pub fn encoded(&self) -> &str {
        self.0.split_once(':').unwrap_or_default().1
    }
}

impl TryFrom<String> for Digest {
    type Error = Error;

    /// Accepts unknown algorithms, because an index may use them for other images. [`Verifier`] rejects them.
    fn try_from(text: String) -> Result<Self> {
        let (algorithm, encoded) = text.split_once(':').unwrap_or_default();
        let is_hex = |length| encoded.len() == length && consists_of(encoded, |c| matches!(c, '0'..='9' | 'a'..='f'));
        let is_valid = match algorithm {
            "sha256" => is_hex(64),
            "sha384" => is_hex(96),
            "sha512" => is_hex(128),
            _ => {
                algorithm
                    .split(['+', '.', '_', '-'])
                    .all(|word| consists_of(word, |c| matches!(c, '0'..='9' | 'a'..='z')))
                    && consists_of(encoded, |c| c.is_ascii_alphanumeric() || "=_-".contains(c))
            }
        };
        if is_valid {
            Ok(Self(text))
        } else {
            Err(Error::invalid(format!("the digest {} is malformed", excerpt(text))))
        }
    }
}

impl AsRef<str> for Digest {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Compares a stream of bytes with its expected digest.
pub struct Verifier<'a> {
    expected: &'a Digest,
    context: Context,
}

impl<'a> Verifier<'a> {
    pub fn new(expected: &'a Digest) -> Result<Self> {
        let algorithm = match expected.algorithm() {
            "sha256" => &SHA256,
            "sha512" => &SHA512,
            other => return Err(Error::invalid(format!("the digest algorithm {} is not supported", excerpt(other)))),
        };
        Ok(Self { expected, context: Context::new(algorithm) })
    }

    pub fn update(&mut self, bytes: &[u8]) {
        self.context.update(bytes);
    }

    pub fn finish(self) -> Result<()> {
        if hex(self.context.finish()) == self.expected.encoded() {
            return Ok(());
        }
        Err(Error::invalid(format!("the content does not match its digest {}", self.expected)))
    }
}

pub fn verify(bytes: &[u8], expected: &Digest) -> Result<()> {
    let mut verifier = Verifier::new(expected)?;
    verifier.update(bytes);
    verifier.finish()
}

/// Returns the digest in the form `sha256:HEX`.
pub fn sha256(bytes: &[u8]) -> String {
    format!("sha256:{}", sha256_hex(bytes))
}

pub fn sha256_hex(bytes: &[u8]) -> String {
    hex(ring::digest::digest(&SHA256, bytes))
}

/// Returns the hexadecimal part of an image ID, or `None` if the text is not an ID.
pub fn id_hex(text: &str) -> Option<&str> {
    text.strip_prefix("sha256:").filter(|hex| hex.len() == 64 && hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

fn hex(digest: ring::digest::Digest) -> String {
    digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

fn consists_of(text: &str, is_allowed: fn(char) -> bool) -> bool {
    !text.is_empty() && text.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_well_formed_digests_are_accepted() {
        for text in [&sha256(b""), &format!("sha512:{}", "0".repeat(128)), "multihash+base58:Qm_-="] {
            let digest = Digest::try_from(text.to_owned()).unwrap();
            assert_eq!(format!("{}:{}", digest.algorithm(), digest.encoded()), text);
        }
        let uppercase = format!("sha256:{}", "A".repeat(64));
        for text in ["", "sha256", "sha256:abc", &uppercase, ":a", "a:", "a:b:c", "..:a", "a:..", "a/b:c", "a:b/c"] {
            assert!(Digest::try_from(text.to_owned()).is_err(), "{text}");
        }
    }
}

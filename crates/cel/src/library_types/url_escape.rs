//! Percent-encoding for each part of a URL, following Go's `net/url`.

use std::fmt::Write;

use crate::go::quoted;

/// A part of a URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    User,
    Host,
    /// The zone after a `%` in an IPv6 address.
    Zone,
    Path,
    Query,
    Fragment,
}

impl Part {
    /// Returns whether a character needs no escaping.
    fn is_unescaped(self, byte: u8) -> bool {
        let marks: &[u8] = match self {
            Self::User => b"-_.~$&+,;=",
            Self::Host | Self::Zone => b"-_.~!$&'()*+,;=:[]<>\"",
            Self::Path => b"-_.~$&+,/:;=@",
            Self::Query => b"-_.~",
            Self::Fragment => b"-_.~$&+,/:;=?@!()*",
        };
        byte.is_ascii_alphanumeric() || marks.contains(&byte)
    }

    /// Decodes percent-encoded text.
    pub fn unescaped(self, text: &str) -> Result<Vec<u8>, String> {
        let mut rest = text.as_bytes();
        let mut found = Vec::with_capacity(rest.len());
        while let [byte, after @ ..] = rest {
            match byte {
                b'%' => {
                    let escape = rest.get(..3).unwrap_or(rest);
                    let byte = decoded(escape).filter(|byte| self.may_escape(*byte));
                    found.push(byte.ok_or_else(|| format!("invalid URL escape {}", quoted(escape)))?);
                    rest = rest.get(3..).unwrap_or_default();
                    continue;
                }
                b'+' if self == Self::Query => found.push(b' '),
                byte if matches!(self, Self::Host | Self::Zone) && byte.is_ascii() && !self.is_unescaped(*byte) => {
                    return Err(format!("invalid character {} in host name", quoted([*byte])));
                }
                byte => found.push(*byte),
            }
            rest = after;
        }
        Ok(found)
    }

    /// Returns whether a character may appear percent-encoded. A host may encode only the characters that cannot be
    /// written directly.
    fn may_escape(self, byte: u8) -> bool {
        match self {
            Self::Host => !byte.is_ascii() || byte == b'%',
            Self::Zone => matches!(byte, b'%' | b' ') || self.is_unescaped(byte),
            _ => true,
        }
    }

    /// Percent-encodes text.
    pub fn escaped(self, text: &[u8]) -> String {
        let mut encoded = String::with_capacity(text.len());
        for byte in text {
            if self.is_unescaped(*byte) {
                encoded.push(char::from(*byte));
            } else {
                let _ = write!(encoded, "%{byte:02X}");
            }
        }
        encoded
    }

    /// Returns the canonical encoding: the original text if it is validly encoded, or else the re-encoded text.
    pub fn canonical(self, text: &str) -> Result<String, String> {
        let plain = self.unescaped(text)?;
        let is_valid = text.bytes().all(|byte| self.is_unescaped(byte) || b"!$&'()*+,;=:@[]%".contains(&byte));
        Ok(if is_valid { text.to_owned() } else { self.escaped(&plain) })
    }
}

/// Decodes one escape such as `%41`.
fn decoded(escape: &[u8]) -> Option<u8> {
    let [b'%', high, low] = escape else { return None };
    let digit = |byte: u8| char::from(byte).to_digit(16);
    u8::try_from(digit(*high)?.checked_mul(16)?.checked_add(digit(*low)?)?).ok()
}

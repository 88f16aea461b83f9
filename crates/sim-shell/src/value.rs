//! The strings and exit codes that commands pass to each other. Each is either simulated or assumed. A simulated value
//! is known. An assumed value depends on a command that is not simulated, so its real content is unknown.

use std::borrow::Cow;

/// The maximum length of a string in a script. Excess data is dropped, and the string is then marked as assumed.
const MAX_LEN: usize = 1 << 18;
/// The maximum length of the data that passes through a pipe.
const MAX_PIPED_LEN: usize = 1 << 25;
/// The first of the Unicode private use characters that encode non-UTF-8 bytes.
const BYTE_ESCAPE_BASE: u32 = 0x10_ff00;

/// Whether a string or an exit code is known or assumed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Provenance {
    /// The result comes from the script itself or from a simulated command.
    #[default]
    Simulated,
    /// The result comes from an unsimulated command. It is unknown, and is taken to be what the script expects.
    Assumed,
}

impl Provenance {
    /// Combines the provenance of two inputs. A result that depends on both is assumed if either input is assumed.
    pub const fn and(self, other: Self) -> Self {
        match self {
            Self::Simulated => other,
            Self::Assumed => Self::Assumed,
        }
    }
}

/// A string, and whether it is known or assumed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Value {
    /// The string, which is empty if it is entirely unknown.
    pub text: String,
    /// Whether the string is known.
    pub provenance: Provenance,
}

impl Value {
    /// Creates a known value.
    pub fn known(text: impl Into<String>) -> Self {
        Self { text: text.into(), provenance: Provenance::Simulated }
    }

    /// Creates a value from arbitrary bytes. [`bytes_of`] restores them.
    pub(crate) fn of_bytes(bytes: &[u8]) -> Self {
        let mut text = String::with_capacity(bytes.len());
        let escape =
            |byte: &u8| char::from_u32(BYTE_ESCAPE_BASE | u32::from(*byte)).unwrap_or(char::REPLACEMENT_CHARACTER);
        for chunk in bytes.utf8_chunks() {
            if chunk.valid().contains(|ch| byte_of(ch).is_some()) {
                text.extend(chunk.valid().as_bytes().iter().map(escape));
            } else {
                text.push_str(chunk.valid());
            }
            text.extend(chunk.invalid().iter().map(escape));
        }
        Self::known(text)
    }

    /// Appends a string.
    pub fn push(&mut self, text: &str) {
        self.push_up_to(MAX_LEN, text);
    }

    /// Appends the output of a command to a pipe.
    pub fn pipe(&mut self, text: &str) {
        self.push_up_to(MAX_PIPED_LEN, text);
    }

    fn push_up_to(&mut self, max_len: usize, text: &str) {
        if self.text.len().saturating_add(text.len()) <= max_len {
            self.text.push_str(text);
        } else {
            self.provenance = Provenance::Assumed;
        }
    }

    /// Appends another value. The result is assumed if either value is assumed.
    pub fn append(&mut self, other: &Self) {
        self.push(&other.text);
        self.provenance = self.provenance.and(other.provenance);
    }
}

fn byte_of(ch: char) -> Option<u8> {
    u32::from(ch).checked_sub(BYTE_ESCAPE_BASE).and_then(|byte| u8::try_from(byte).ok())
}

/// Returns the bytes that a string encodes.
pub fn bytes_of(text: &str) -> Cow<'_, [u8]> {
    if !text.contains(|ch| byte_of(ch).is_some()) {
        return Cow::Borrowed(text.as_bytes());
    }
    let mut bytes = Vec::with_capacity(text.len());
    for ch in text.chars() {
        match byte_of(ch) {
            Some(byte) => bytes.push(byte),
            None => bytes.extend_from_slice(ch.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    Cow::Owned(bytes)
}

/// Returns a string for display, with encoded invalid bytes replaced by U+FFFD.
pub fn readable(text: &str) -> Cow<'_, str> {
    match bytes_of(text) {
        Cow::Borrowed(_) => Cow::Borrowed(text),
        Cow::Owned(bytes) => Cow::Owned(String::from_utf8_lossy(&bytes).into_owned()),
    }
}

/// Returns a word as `&str`, regardless of its type.
pub fn text<T: AsRef<str>>(word: &T) -> &str {
    word.as_ref()
}

impl AsRef<str> for Value {
    fn as_ref(&self) -> &str {
        &self.text
    }
}

/// The result of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outcome {
    /// The exit code.
    pub code: i32,
    /// Whether the exit code is known.
    pub provenance: Provenance,
}

impl Outcome {
    /// The outcome of a command that is not simulated.
    pub(crate) const ASSUMED: Self = Self { code: 0, provenance: Provenance::Assumed };

    /// Creates a known outcome.
    pub const fn from_code(code: i32) -> Self {
        Self { code, provenance: Provenance::Simulated }
    }

    /// Whether the command succeeded.
    pub(crate) const fn succeeded(self) -> bool {
        self.code == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arbitrary_bytes_round_trip() {
        for bytes in [&b"a\nb"[..], b"", "\u{e9}\u{1f600}".as_bytes(), &[0, 0xff, b'a', 0xc3], "\u{10ff41}x".as_bytes()]
        {
            assert_eq!(*bytes_of(&Value::of_bytes(bytes).text), *bytes, "{bytes:?}");
        }
        assert_eq!(readable(&Value::of_bytes(&[b'a', 0xff]).text), "a\u{fffd}");
    }

    #[test]
    fn overlong_value_becomes_assumed() {
        let mut value = Value::known("a");
        value.push(&"b".repeat(MAX_LEN));
        assert_eq!((value.text.as_str(), value.provenance), ("a", Provenance::Assumed));
    }
}

//! The error type of this crate.

use std::fmt::Display;
use std::io;
use std::path::Path;

/// The maximum length of untrusted text in a message, in characters.
const MAX_EXCERPT_CHARS: usize = 200;

/// The result of an operation on images.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failed operation. The message names the operation, the cause and a hint. It never contains a credential.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    kind: ErrorKind,
    message: String,
}

/// The cause of an [`Error`](struct@Error).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorKind {
    /// The image does not exist for this platform, or a user or group does not exist in the image.
    NotFound,
    /// The registry requires a login, or rejected it.
    Unauthorized,
    /// The registry responded with status 429.
    RateLimited,
    /// The registry or the container engine cannot be reached, or failed.
    Unavailable,
    /// A name, a setting or an image is malformed or exceeds a limit.
    Invalid,
    /// A local file could not be read or written.
    Io,
}

impl Error {
    /// Returns the cause.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.kind
    }

    pub(crate) fn new(kind: ErrorKind, message: impl Display) -> Self {
        Self { kind, message: message.to_string() }
    }

    pub(crate) fn invalid(message: impl Display) -> Self {
        Self::new(ErrorKind::Invalid, message)
    }

    pub(crate) fn not_found(message: impl Display) -> Self {
        Self::new(ErrorKind::NotFound, message)
    }

    /// Reports a file of the cache that cannot be parsed.
    pub(crate) fn damaged(path: &Path) -> Self {
        Self::new(ErrorKind::Io, format!("{} is damaged", path.display())).hint("run \"squall image prune --all\"")
    }

    /// Converts the error of a decoder. Unless the operating system reported the error, the input is at fault.
    pub(crate) fn decoding(error: io::Error) -> Self {
        let kind = if error.raw_os_error().is_some() { ErrorKind::Io } else { ErrorKind::Invalid };
        Self::new(kind, excerpt(error))
    }

    /// Prefixes the message with the operation that failed.
    pub(crate) fn context(self, operation: impl Display) -> Self {
        Self::new(self.kind, format!("{operation}: {self}"))
    }

    pub(crate) fn hint(self, hint: impl Display) -> Self {
        Self::new(self.kind, format!("{self}; {hint}"))
    }
}

/// Asserts that an operation failed with this kind and with `text` in its message, and returns the message.
#[cfg(test)]
#[track_caller]
pub fn assert_fails<T: std::fmt::Debug>(result: Result<T>, kind: ErrorKind, text: &str) -> String {
    let error = result.expect_err(text);
    assert!(error.kind == kind && error.message.contains(text), "expected {kind:?} with {text:?}, got {error:?}");
    error.message
}

/// Converts the results of file operations.
pub trait FileResult<T> {
    /// Names the operation and its file in the error.
    fn at(self, operation: &str, path: &Path) -> Result<T>;

    /// Like [`FileResult::at`], but returns `None` if the file does not exist.
    fn optional_at(self, operation: &str, path: &Path) -> Result<Option<T>>;
}

impl<T, E: Into<io::Error>> FileResult<T> for Result<T, E> {
    fn at(self, operation: &str, path: &Path) -> Result<T> {
        self.map_err(|error| {
            let error = error.into();
            // An image can contain a name that is too long or has a NUL byte.
            let is_bad_name = matches!(error.kind(), io::ErrorKind::InvalidFilename | io::ErrorKind::InvalidInput);
            let kind = if is_bad_name { ErrorKind::Invalid } else { ErrorKind::Io };
            Error::new(kind, format!("{operation} {}: {error}", excerpt(path.display())))
        })
    }

    fn optional_at(self, operation: &str, path: &Path) -> Result<Option<T>> {
        match self.map_err(Into::<io::Error>::into) {
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
            other => other.map(Some).at(operation, path),
        }
    }
}

/// Shortens untrusted text for a message, and replaces its control characters.
pub fn excerpt(text: impl Display) -> String {
    let text = text.to_string();
    let mut characters = text.trim().chars().map(|character| if character.is_control() { ' ' } else { character });
    let mut excerpt: String = characters.by_ref().take(MAX_EXCERPT_CHARS).collect();
    if characters.next().is_some() {
        excerpt.push_str("...");
    }
    excerpt
}

//! Errors of simulated file operations, with the messages that Linux uses.

use std::io;

use rustix::io::Errno;

/// The error of a file operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Problem {
    /// The operation would also fail in a real container.
    Refused(Errno),
    /// It is unknown whether the file exists.
    Unknown,
}

impl Problem {
    /// Returns the message that commands print, such as `No such file or directory`.
    pub fn words(self) -> String {
        let Self::Refused(errno) = self else { return "Input/output error".to_owned() };
        let text = io::Error::from(errno).to_string();
        text.split(" (os error").next().unwrap_or_default().to_owned()
    }
}

impl From<Errno> for Problem {
    fn from(errno: Errno) -> Self {
        Self::Refused(errno)
    }
}

impl From<io::Error> for Problem {
    fn from(error: io::Error) -> Self {
        Self::Refused(Errno::from_io_error(&error).unwrap_or(Errno::IO))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_have_the_words_of_linux() {
        let words = |errno| Problem::Refused(errno).words();
        assert_eq!(words(Errno::NOENT), "No such file or directory");
        assert_eq!(words(Errno::ROFS), "Read-only file system");
        assert_eq!(Problem::from(io::Error::from(Errno::NOSPC)).words(), "No space left on device");
    }
}

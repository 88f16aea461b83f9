//! Errors of simulated file operations, with the messages that Linux uses.

use std::io;

use rustix::io::Errno;

/// The error of a file operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileError {
    /// The operation would also fail in a real container.
    Os(Errno),
    /// The simulation cannot tell whether the file would exist in a real container.
    Unknown,
}

impl FileError {
    /// Returns the message that commands print, such as `No such file or directory`.
    pub fn message(self) -> String {
        let Self::Os(errno) = self else { return "Input/output error".to_owned() };
        let text = io::Error::from(errno).to_string();
        text.split(" (os error").next().unwrap_or_default().to_owned()
    }
}

impl From<Errno> for FileError {
    fn from(errno: Errno) -> Self {
        Self::Os(errno)
    }
}

impl From<io::Error> for FileError {
    fn from(error: io::Error) -> Self {
        Self::Os(Errno::from_io_error(&error).unwrap_or(Errno::IO))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_linux_messages() {
        let message = |errno| FileError::Os(errno).message();
        assert_eq!(message(Errno::NOENT), "No such file or directory");
        assert_eq!(message(Errno::ROFS), "Read-only file system");
        assert_eq!(FileError::from(io::Error::from(Errno::NOSPC)).message(), "No space left on device");
    }
}

//! The attributes of an image's files that an unprivileged user cannot store on disk, and their stored format.
//!
//! A record is `UID GID MODE PERMITTED EFFECTIVE PATH`, followed by a NUL byte. The numbers are decimal.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

/// The attributes that the image gives a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileMetadata {
    /// The absolute path in the image. Its parents are not links, but the file itself may be one.
    pub path: PathBuf,
    pub uid: u32,
    pub gid: u32,
    /// The permissions, with the setuid, setgid and sticky bits.
    pub mode: u32,
    pub capabilities: Option<Capabilities>,
}

/// The capabilities that a program gains when it starts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Capabilities {
    /// A bit for each capability number.
    pub permitted: u64,
    /// If set, Linux refuses to start the program unless it can grant all permitted capabilities.
    pub effective: bool,
}

impl FileMetadata {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let Capabilities { permitted, effective } = self.capabilities.unwrap_or_default();
        let numbers = format!("{} {} {} {permitted} {} ", self.uid, self.gid, self.mode, u8::from(effective));
        [numbers.as_bytes(), self.path.as_os_str().as_bytes(), b"\0"].concat()
    }

    /// Decodes a record without its NUL byte.
    pub(crate) fn decode(record: &[u8]) -> Option<Self> {
        let mut fields = record.splitn(6, |byte| *byte == b' ');
        let mut text = || str::from_utf8(fields.next()?).ok();
        Some(Self {
            uid: text()?.parse().ok()?,
            gid: text()?.parse().ok()?,
            mode: text()?.parse().ok()?,
            capabilities: Capabilities { permitted: text()?.parse().ok()?, effective: text()? == "1" }.non_empty(),
            path: OsStr::from_bytes(fields.next()?).into(),
        })
    }
}

impl Capabilities {
    /// Decodes Linux's `vfs_cap_data`: the flags, and then pairs of permitted and inheritable sets of 32 bits each.
    pub(crate) fn from_attribute(value: &[u8]) -> Option<Self> {
        let word = |index: usize| value.as_chunks().0.get(index).map(|bytes| u64::from(u32::from_le_bytes(*bytes)));
        Self { permitted: word(1)? | (word(3).unwrap_or(0) << 32), effective: word(0)? & 1 == 1 }.non_empty()
    }

    fn non_empty(self) -> Option<Self> {
        (self.permitted != 0).then_some(self)
    }
}

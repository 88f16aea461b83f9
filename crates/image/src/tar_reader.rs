//! Reads the entries of a tar stream in bounded memory.
//!
//! The `tar` crate decodes the header fields. Its own iterator is not used, because it reads extended headers of any
//! size into memory, and splits binary PAX values such as file capabilities at newline bytes.

use std::ffi::OsStr;
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::str::FromStr;

use rustix::fs::Timespec;
use tar::{EntryType, Header};

use crate::error::{Error, Result};

const BLOCK_BYTES: u64 = 512;
/// The maximum total size of the extended headers of one entry.
const MAX_HEADER_BYTES: u64 = 1 << 20;

/// The header of an entry, combined with its extended headers.
#[derive(Debug)]
pub struct Entry {
    pub kind: EntryType,
    pub path: PathBuf,
    /// The target of a symbolic link or a hard link.
    pub target: PathBuf,
    pub size: u64,
    pub mode: u32,
    pub uid: u32,
    pub gid: u32,
    pub modified: Timespec,
    /// The value of the extended attribute `security.capability`, or nothing.
    pub capability: Vec<u8>,
}

pub struct TarReader<R> {
    /// Limited to the unread content of the current entry.
    input: Take<R>,
    /// The number of bytes between that content and the next header.
    padding: u64,
}

/// The contents of the extended headers that precede an entry.
#[derive(Default)]
struct Extensions {
    long_path: Option<Vec<u8>>,
    long_target: Option<Vec<u8>>,
    pax: Vec<u8>,
}

impl<R: Read> TarReader<R> {
    pub fn new(input: R) -> Self {
        Self { input: input.take(0), padding: 0 }
    }

    /// Skips the rest of the current entry, and returns the next entry.
    pub fn next_entry(&mut self) -> Result<Option<Entry>> {
        let mut extensions = Extensions::default();
        let mut header_bytes = 0_u64;
        while let Some(header) = self.next_header()? {
            let mut ignored = Vec::new();
            let content = match header.entry_type() {
                EntryType::GNULongName => extensions.long_path.insert(Vec::new()),
                EntryType::GNULongLink => extensions.long_target.insert(Vec::new()),
                EntryType::XHeader => &mut extensions.pax,
                EntryType::XGlobalHeader => &mut ignored,
                _ => {
                    let entry = Entry::new(&header, &extensions)?;
                    self.start_content(entry.size);
                    return Ok(Some(entry));
                }
            };
            let size = header.entry_size().map_err(Error::decoding)?;
            header_bytes = header_bytes.saturating_add(size).saturating_add(BLOCK_BYTES);
            if header_bytes > MAX_HEADER_BYTES {
                return Err(Error::invalid("a tar header is larger than 1 MiB"));
            }
            self.start_content(size);
            self.input.read_to_end(content).map_err(Error::decoding)?;
        }
        Ok(None)
    }

    /// Returns the content of the current entry. If it ends early, the next [`TarReader::next_entry`] fails.
    pub const fn content(&mut self) -> &mut Take<R> {
        &mut self.input
    }

    fn start_content(&mut self, size: u64) {
        self.input.set_limit(size);
        self.padding = size.wrapping_neg() % BLOCK_BYTES;
    }

    fn next_header(&mut self) -> Result<Option<Header>> {
        io::copy(&mut self.input, &mut io::sink()).map_err(Error::decoding)?;
        if self.input.limit() > 0 {
            return Err(truncated());
        }
        let mut bytes = Vec::with_capacity(1024);
        self.input.set_limit(self.padding.saturating_add(BLOCK_BYTES));
        self.input.read_to_end(&mut bytes).map_err(Error::decoding)?;
        // Some tools omit the final padding and the empty blocks that mark the end.
        let block = bytes.get(self.padding as usize..).unwrap_or_default();
        if block.iter().all(|byte| *byte == 0) {
            return Ok(None);
        }
        let malformed = || Error::invalid("the data is not a tar archive, or is damaged");
        let mut header = Header::new_old();
        *header.as_mut_bytes() = block.try_into().map_err(|_| malformed())?;
        let checksum = header.cksum().ok();
        header.set_cksum();
        if checksum == header.cksum().ok() { Ok(Some(header)) } else { Err(malformed()) }
    }
}

impl<R: Read + Seek> TarReader<R> {
    /// Skips the content of the current entry without reading it, and returns the offset of that content.
    pub fn seek_past_content(&mut self, stream_bytes: u64) -> Result<u64> {
        let start = self.input.get_mut().stream_position().map_err(Error::decoding)?;
        let end = start.checked_add(self.input.limit()).filter(|end| *end <= stream_bytes).ok_or_else(truncated)?;
        self.input.get_mut().seek(SeekFrom::Start(end)).map_err(Error::decoding)?;
        self.input.set_limit(0);
        Ok(start)
    }
}

impl Entry {
    fn new(header: &Header, extensions: &Extensions) -> Result<Self> {
        let raw = header.as_old();
        let mut entry = Self {
            kind: header.entry_type(),
            path: path(extensions.long_path.as_deref().unwrap_or(&header.path_bytes())),
            target: path(extensions.long_target.as_deref().unwrap_or(&raw.linkname)),
            size: field(&raw.size, header.entry_size())?,
            mode: field::<u32>(&raw.mode, header.mode().map(u64::from))? & 0o7777,
            uid: field(&raw.uid, header.uid())?,
            gid: field(&raw.gid, header.gid())?,
            modified: Timespec { tv_sec: field::<u64>(&raw.mtime, header.mtime())?.cast_signed(), tv_nsec: 0 },
            capability: Vec::new(),
        };
        entry.apply_pax(&extensions.pax).ok_or_else(|| Error::invalid("a PAX header is malformed"))?;
        // Before POSIX, a directory was a file whose name ends with a slash.
        if raw.linkflag == [0] && entry.path.as_os_str().as_bytes().ends_with(b"/") {
            entry.kind = EntryType::Directory;
        }
        // Links, devices, directories and FIFOs have no content, whatever their headers say.
        if (b'1'..=b'6').contains(&entry.kind.as_byte()) {
            entry.size = 0;
        }
        Ok(entry)
    }

    /// Applies records of the form `LENGTH KEY=VALUE\n`, in which `LENGTH` counts the whole record.
    fn apply_pax(&mut self, mut records: &[u8]) -> Option<()> {
        while !records.is_empty() {
            let (record, rest) = records.split_at_checked(decimal(split_once(records, b' ')?.0)?)?;
            records = rest;
            let (key, value) = split_once(split_once(record.strip_suffix(b"\n")?, b' ')?.1, b'=')?;
            match key {
                _ if value.is_empty() => {}
                b"path" => self.path = path(value),
                b"linkpath" => self.target = path(value),
                b"size" => self.size = decimal(value)?,
                b"uid" => self.uid = decimal(value)?,
                b"gid" => self.gid = decimal(value)?,
                b"mtime" => self.modified = timestamp(value)?,
                b"SCHILY.xattr.security.capability" => self.capability = value.to_vec(),
                _ if key.starts_with(b"GNU.sparse.") => self.kind = EntryType::GNUSparse,
                _ => {}
            }
        }
        Some(())
    }
}

/// Converts a numeric header field. A blank field means 0.
fn field<T: TryFrom<u64>>(raw: &[u8], value: io::Result<u64>) -> Result<T> {
    let value = if raw.iter().all(|byte| matches!(byte, 0 | b' ')) { 0 } else { value.map_err(Error::decoding)? };
    T::try_from(value).map_err(|_| Error::invalid(format!("the number {value} in a tar header is too large")))
}

fn timestamp(text: &[u8]) -> Option<Timespec> {
    let (seconds, fraction) = split_once(text, b'.').unwrap_or((text, b""));
    let nanoseconds: Vec<u8> = fraction.iter().copied().chain(std::iter::repeat(b'0')).take(9).collect();
    Some(Timespec { tv_sec: decimal(seconds)?, tv_nsec: decimal::<u32>(&nanoseconds)?.into() })
}

fn decimal<T: FromStr>(text: &[u8]) -> Option<T> {
    str::from_utf8(text).ok()?.parse().ok()
}

fn path(bytes: &[u8]) -> PathBuf {
    OsStr::from_bytes(split_once(bytes, 0).map_or(bytes, |(path, _)| path)).into()
}

fn split_once(bytes: &[u8], separator: u8) -> Option<(&[u8], &[u8])> {
    let mut parts = bytes.splitn(2, |byte| *byte == separator);
    parts.next().zip(parts.next())
}

fn truncated() -> Error {
    Error::invalid("the tar archive is truncated")
}

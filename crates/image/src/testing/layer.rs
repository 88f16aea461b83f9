//! Writes tar streams, including ones that a tar program would refuse to write.

use std::io::Write;

use flate2::write::GzEncoder;
use tar::{EntryType, Header};

/// A tar stream. Paths are written exactly as they are given.
#[derive(Debug, Clone, Default)]
#[must_use]
pub struct Layer {
    bytes: Vec<u8>,
    uid: u32,
    gid: u32,
}

impl Layer {
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the owner of the following entries.
    pub fn owner(self, uid: u32, gid: u32) -> Self {
        Self { uid, gid, ..self }
    }

    pub fn file(self, path: &str, mode: u32, content: &[u8]) -> Self {
        self.entry(EntryType::Regular, path, mode, "", content)
    }

    pub fn dir(self, path: &str, mode: u32) -> Self {
        self.entry(EntryType::Directory, path, mode, "", b"")
    }

    pub fn symlink(self, path: &str, target: &str) -> Self {
        self.entry(EntryType::Symlink, path, 0o777, target, b"")
    }

    pub fn hard_link(self, path: &str, target: &str) -> Self {
        self.entry(EntryType::Link, path, 0o644, target, b"")
    }

    pub fn fifo(self, path: &str) -> Self {
        self.entry(EntryType::Fifo, path, 0o644, "", b"")
    }

    /// Adds a PAX record for the next entry.
    pub fn pax(mut self, key: &str, value: &[u8]) -> Self {
        let mut builder = tar::Builder::new(Vec::new());
        builder.append_pax_extensions([(key, value)]).unwrap();
        self.bytes.append(builder.get_mut());
        self
    }

    /// Adds a PAX header with any content.
    pub fn raw_pax(self, records: &[u8]) -> Self {
        self.entry(EntryType::XHeader, "pax", 0, "", records)
    }

    /// Returns the stream, with its end marker.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        [self.bytes.as_slice(), &[0; 1024]].concat()
    }

    pub(crate) fn entry(mut self, kind: EntryType, path: &str, mode: u32, target: &str, content: &[u8]) -> Self {
        let mut header = Header::new_gnu();
        let raw = header.as_old_mut();
        for (text, field, long) in
            [(path, &mut raw.name, EntryType::GNULongName), (target, &mut raw.linkname, EntryType::GNULongLink)]
        {
            match field.get_mut(..text.len()) {
                Some(field) => field.copy_from_slice(text.as_bytes()),
                None => self = self.entry(long, "././@LongLink", 0, "", text.as_bytes()),
            }
        }
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_uid(self.uid.into());
        header.set_gid(self.gid.into());
        header.set_size(content.len() as u64);
        // This gives each entry a time of its own.
        header.set_mtime((self.bytes.len() as u64).saturating_add(1_000_000_000));
        header.set_cksum();
        self.bytes.extend_from_slice(header.as_bytes());
        self.bytes.extend_from_slice(content);
        self.bytes.resize(self.bytes.len().next_multiple_of(512), 0);
        self
    }
}

/// Compresses bytes into one gzip member.
#[must_use]
pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

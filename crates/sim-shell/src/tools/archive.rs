//! Converts between tar archives in memory and their entries. The sizes that an archive declares are not trusted.
//!
//! Names are passed through unchanged, even if they are absolute or contain `..`. The container's file system confines
//! them when they are unpacked.

use std::io::{self, Cursor};

use tar::{Archive, Builder, EntryType, Header};

/// The maximum length of a name that fits into a header.
const MAX_NAME_LEN: usize = 100;

// The error messages of BusyBox.
const INVALID_MAGIC: &str = "invalid tar magic";
const INVALID_HEADER: &str = "invalid tar header";
const SHORT_READ: &str = "short read";

/// A file, directory or link in an archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The path.
    pub name: String,
    /// The type and content.
    pub kind: Kind,
    /// The permission bits.
    pub mode: u32,
    /// The modification time, in seconds since the Unix epoch.
    pub changed_at: i64,
}

/// The type of an archive entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    /// A file with its content.
    File(Vec<u8>),
    /// A directory.
    Directory,
    /// A symbolic link, with its target.
    Link(String),
}

/// Builds an archive from `entries`.
pub fn write(entries: &[Entry]) -> io::Result<Vec<u8>> {
    let mut builder = Builder::new(Vec::new());
    for Entry { name, kind, mode, changed_at } in entries {
        let (entry_type, data, target) = match kind {
            Kind::File(data) => (EntryType::Regular, data.as_slice(), ""),
            Kind::Directory => (EntryType::Directory, &[][..], ""),
            Kind::Link(target) => (EntryType::Symlink, &[][..], target.as_str()),
        };
        // `Builder::append_data` would write long names itself, but it normalizes names and rejects `..`.
        for (long_type, text) in [(EntryType::GNULongName, name.as_str()), (EntryType::GNULongLink, target)] {
            if text.len() > MAX_NAME_LEN {
                let text = [text.as_bytes(), b"\0"].concat();
                append(&mut builder, new_header(long_type, "././@LongLink"), &text)?;
            }
        }
        let mut header = new_header(entry_type, name);
        fill(&mut header.as_old_mut().linkname, target);
        header.set_mode(*mode);
        header.set_mtime(u64::try_from(*changed_at).unwrap_or(0));
        append(&mut builder, header, data)?;
    }
    builder.into_inner()
}

fn new_header(entry_type: EntryType, name: &str) -> Header {
    let mut header = Header::new_gnu();
    fill(&mut header.as_old_mut().name, name);
    header.set_entry_type(entry_type);
    header.set_mode(0);
    header.set_uid(0);
    header.set_gid(0);
    header
}

/// Copies as much of `text` as fits into a header field.
fn fill(field: &mut [u8], text: &str) {
    field.iter_mut().zip(text.bytes()).for_each(|(slot, byte)| *slot = byte);
}

fn append(builder: &mut Builder<Vec<u8>>, mut header: Header, data: &[u8]) -> io::Result<()> {
    header.set_size(data.len() as u64);
    header.set_cksum();
    builder.append(&header, data)
}

/// Parses an archive. The error is the message that `tar` prints.
pub fn read(bytes: &[u8]) -> Result<Vec<Entry>, &'static str> {
    let mut archive = Archive::new(Cursor::new(bytes));
    let mut entries = Vec::new();
    // Seeking tolerates an archive that ends without padding.
    for entry in archive.entries_with_seek().map_err(|error| busybox_message(&error))? {
        let entry = entry.map_err(|error| busybox_message(&error))?;
        let header = entry.header();
        // The size of a sparse file includes its holes, which are not stored.
        let is_sparse = header.entry_type().is_gnu_sparse();
        let size = if is_sparse { header.entry_size().map_err(|_| INVALID_HEADER)? } else { entry.size() };
        let data = slice(bytes, entry.raw_file_position(), size).ok_or(SHORT_READ)?;
        let kind = match header.entry_type() {
            EntryType::Regular | EntryType::Continuous => Kind::File(data.to_vec()),
            EntryType::Directory => Kind::Directory,
            EntryType::Symlink => Kind::Link(text(&entry.link_name_bytes().unwrap_or_default())),
            // Skip hard links, sparse files, devices and other special files.
            _ => continue,
        };
        entries.push(Entry {
            name: text(&entry.path_bytes()),
            kind,
            mode: header.mode().unwrap_or(0o644) & 0o777,
            changed_at: header.mtime().ok().and_then(|time| i64::try_from(time).ok()).unwrap_or(0),
        });
    }
    Ok(entries)
}

/// Returns `len` bytes from `start`, or `None` if the archive is too short.
fn slice(bytes: &[u8], start: u64, len: u64) -> Option<&[u8]> {
    bytes.get(usize::try_from(start).ok()?..)?.get(..usize::try_from(len).ok()?)
}

/// Translates an error of the `tar` crate into the BusyBox message. That crate's errors can only be told apart by their
/// text.
fn busybox_message(error: &io::Error) -> &'static str {
    let text = error.to_string();
    if text.contains("checksum mismatch") || text.contains("when getting cksum") {
        INVALID_MAGIC
    } else if text.contains("failed to read") || text.contains("no future member") {
        SHORT_READ
    } else {
        INVALID_HEADER
    }
}

/// Reads a NUL-terminated string.
fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes.split(|byte| *byte == 0).next().unwrap_or_default()).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BLOCK_SIZE: usize = 512;

    fn entry(name: &str, kind: Kind) -> Entry {
        Entry { name: name.to_owned(), kind, mode: 0o640, changed_at: 1_700_000_000 }
    }

    #[test]
    fn archive_round_trips_and_tolerates_corruption() {
        let entries = [
            entry("a", Kind::Directory),
            entry("a/b", Kind::File(vec![7; 600])),
            entry("empty", Kind::File(Vec::new())),
            entry("link", Kind::Link("x/".repeat(80))),
            entry(&"long/".repeat(40), Kind::File(b"x".to_vec())),
        ];
        let archive = write(&entries).unwrap();
        assert_eq!((read(&archive).as_deref(), archive.len() % BLOCK_SIZE), (Ok(&entries[..]), 0));
        // Parsing terminates for any truncated or corrupted archive.
        for end in (0..archive.len()).step_by(7) {
            drop(read(&archive[..end]));
        }
        for at in (0..archive.len()).step_by(7) {
            let mut broken = archive.clone();
            broken[at] ^= 0xff;
            drop(read(&broken));
        }
        assert_eq!(read(&[1; 600]), Err("invalid tar magic"));
    }

    #[test]
    fn names_are_not_normalized() {
        let long = "../".repeat(50);
        let names = ["/etc/passwd", "../up", "./a//b/", "", &"x".repeat(MAX_NAME_LEN), &long];
        let entries = names.map(|name| entry(name, Kind::Link(name.to_owned())));
        assert_eq!(read(&write(&entries).unwrap()).as_deref(), Ok(&entries[..]));
    }

    #[test]
    fn truncation_is_a_short_read_unless_only_padding_is_missing() {
        let entries = [entry("a", Kind::File(vec![7; 600]))];
        let archive = write(&entries).unwrap();
        assert_eq!(read(&archive[..100]), Err("short read"));
        assert_eq!(read(&archive[..BLOCK_SIZE + 599]), Err("short read"));
        assert_eq!(read(&archive[..BLOCK_SIZE + 600]).as_deref(), Ok(&entries[..]));
    }

    #[test]
    fn declared_size_is_not_trusted() {
        for entry_type in [EntryType::Regular, EntryType::GNULongName, EntryType::XHeader, EntryType::Fifo] {
            let mut header = new_header(entry_type, "a");
            header.set_size(1 << 60);
            header.set_cksum();
            assert_eq!(read(header.as_bytes()), Err("short read"), "{entry_type:?}");
        }
    }

    #[test]
    fn corrupt_header_fields_have_busybox_messages() {
        let mut header = new_header(EntryType::Regular, "a");
        fill(&mut header.as_old_mut().size, "many");
        header.set_cksum();
        assert_eq!(read(header.as_bytes()), Err("invalid tar header"));
        fill(&mut header.as_old_mut().name, "b");
        assert_eq!(read(header.as_bytes()), Err("invalid tar magic"));
    }

    #[test]
    fn pax_records_override_name_and_link_target() {
        let mut builder = Builder::new(Vec::new());
        builder.append_pax_extensions([("path", &b"name"[..]), ("linkpath", &b"target"[..])]).unwrap();
        append(&mut builder, new_header(EntryType::Symlink, "short"), &[]).unwrap();
        let expected = Entry { name: "name".to_owned(), kind: Kind::Link("target".to_owned()), mode: 0, changed_at: 0 };
        assert_eq!(read(&builder.into_inner().unwrap()), Ok(vec![expected]));
    }
}

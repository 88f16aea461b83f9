//! The tar format. An archive is a sequence of blocks, and its length fields are not trusted. Performs no I/O.

/// The length of a block.
const BLOCK_SIZE: usize = 512;
/// The maximum length of a name that fits into a header.
const MAX_NAME_LEN: usize = 100;

/// The byte ranges of the header fields.
const NAME: (usize, usize) = (0, 100);
const MODE: (usize, usize) = (100, 108);
const SIZE: (usize, usize) = (124, 136);
const TIME: (usize, usize) = (136, 148);
const SUM: (usize, usize) = (148, 156);
const KIND: usize = 156;
const TARGET: (usize, usize) = (157, 257);
const MAGIC: (usize, usize) = (257, 265);
const PREFIX: (usize, usize) = (345, 500);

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
pub fn write(entries: &[Entry]) -> Vec<u8> {
    let mut archive = Vec::new();
    for Entry { name, kind, mode, changed_at } in entries {
        let (type_flag, data, target) = match kind {
            Kind::File(data) => (b'0', data.as_slice(), ""),
            Kind::Directory => (b'5', &[][..], ""),
            Kind::Link(target) => (b'2', &[][..], target.as_str()),
        };
        for (type_flag, text) in [(b'L', name.as_str()), (b'K', target)] {
            // A name that does not fit into the header goes into a preceding GNU long name entry.
            if text.len() > MAX_NAME_LEN {
                let text = [text.as_bytes(), b"\0"].concat();
                append_entry(&mut archive, "././@LongLink", "", type_flag, &text, 0, 0);
            }
        }
        append_entry(&mut archive, name, target, type_flag, data, *mode, *changed_at);
    }
    archive.extend([0; 2 * BLOCK_SIZE]);
    archive
}

/// Adds a header and its data.
fn append_entry(
    archive: &mut Vec<u8>,
    name: &str,
    target: &str,
    type_flag: u8,
    data: &[u8],
    mode: u32,
    changed_at: i64,
) {
    let mut header = [0; BLOCK_SIZE];
    let mut put = |(start, end): (usize, usize), text: &[u8]| {
        let field = header.get_mut(start..end).unwrap_or_default();
        field.iter_mut().zip(text).for_each(|(slot, byte)| *slot = *byte);
    };
    put(NAME, name.as_bytes());
    put(MODE, format!("{mode:07o}").as_bytes());
    put(SIZE, format!("{:011o}", data.len()).as_bytes());
    put(TIME, format!("{:011o}", changed_at.max(0)).as_bytes());
    put(SUM, b"        ");
    put((KIND, TARGET.0), &[type_flag]);
    put(TARGET, target.as_bytes());
    put(MAGIC, b"ustar\x0000");
    let sum = sum_of(&header);
    let text = format!("{sum:06o}\0 ");
    let field = header.get_mut(SUM.0..SUM.1).unwrap_or_default();
    field.iter_mut().zip(text.as_bytes()).for_each(|(slot, byte)| *slot = *byte);
    archive.extend(header);
    archive.extend(data);
    archive.resize(archive.len().next_multiple_of(BLOCK_SIZE), 0);
}

fn sum_of(header: &[u8]) -> u32 {
    header.iter().fold(0, |sum: u32, byte| sum.saturating_add(u32::from(*byte)))
}

/// Parses an archive. The error is the message that `tar` prints.
pub fn read(archive: &[u8]) -> Result<Vec<Entry>, &'static str> {
    let mut entries = Vec::new();
    let mut rest = archive;
    let mut long_name = None;
    let mut long_target = None;
    while let Some((header, after)) = rest.split_at_checked(BLOCK_SIZE) {
        if header.iter().all(|byte| *byte == 0) {
            return Ok(entries);
        }
        let blank = |at: usize| if (SUM.0..SUM.1).contains(&at) { b' ' } else { header.get(at).copied().unwrap_or(0) };
        let blanked: Vec<u8> = (0..BLOCK_SIZE).map(blank).collect();
        if number(header, SUM) != Some(u64::from(sum_of(&blanked))) {
            return Err("invalid tar magic");
        }
        let size = number(header, SIZE).and_then(|size| usize::try_from(size).ok()).ok_or("invalid tar header")?;
        let data = after.get(..size).ok_or("short read")?;
        rest = after.get(size.next_multiple_of(BLOCK_SIZE)..).unwrap_or_default();
        let kind = match header.get(KIND).copied().unwrap_or(0) {
            b'L' => {
                long_name = Some(text(data));
                continue;
            }
            b'K' => {
                long_target = Some(text(data));
                continue;
            }
            b'x' => {
                let records = String::from_utf8_lossy(data).into_owned();
                let record = |name: &str| {
                    let mut lines = records.lines().filter_map(|line| line.split_once(' '));
                    lines.find_map(|(_, record)| record.strip_prefix(name)).map(str::to_owned)
                };
                (long_name, long_target) = (record("path=").or(long_name), record("linkpath=").or(long_target));
                continue;
            }
            0 | b'0' | b'7' => Kind::File(data.to_vec()),
            b'5' => Kind::Directory,
            b'2' => Kind::Link(long_target.take().unwrap_or_else(|| text(field(header, TARGET)))),
            // Skip devices and other special files.
            _ => continue,
        };
        let short = || {
            let prefix = text(field(header, PREFIX));
            let name = text(field(header, NAME));
            if prefix.is_empty() { name } else { format!("{prefix}/{name}") }
        };
        entries.push(Entry {
            name: long_name.take().unwrap_or_else(short),
            kind,
            mode: number(header, MODE).and_then(|mode| u32::try_from(mode).ok()).unwrap_or(0o644) & 0o777,
            changed_at: number(header, TIME).and_then(|time| i64::try_from(time).ok()).unwrap_or(0),
        });
    }
    // Some writers omit the end-of-archive blocks.
    if rest.is_empty() { Ok(entries) } else { Err("short read") }
}

fn field(header: &[u8], (start, end): (usize, usize)) -> &[u8] {
    header.get(start..end).unwrap_or_default()
}

/// Reads a NUL-terminated string.
fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes.split(|byte| *byte == 0).next().unwrap_or_default()).into_owned()
}

fn number(header: &[u8], range: (usize, usize)) -> Option<u64> {
    let text = text(field(header, range));
    if text.trim().is_empty() { Some(0) } else { u64::from_str_radix(text.trim(), 8).ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let archive = write(&entries);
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
}

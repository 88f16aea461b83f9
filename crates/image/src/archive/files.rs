//! Gives access to the files of a tar file or a directory by name.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use tar::EntryType;

use crate::cache::Update;
use crate::compression::{self, Compression, MAGIC_BYTES};
use crate::error::{Error, FileResult, Result, excerpt};
use crate::manifest::MAX_DOCUMENT_BYTES;
use crate::paths::normalize;
use crate::progress::format_bytes;
use crate::tar_reader::TarReader;

const MAX_MEMBERS: usize = 20_000;
const MAX_LINKS: usize = 8;

pub enum Archive {
    Directory(PathBuf),
    Tar { file: File, members: HashMap<PathBuf, Member> },
}

pub enum Member {
    File {
        offset: u64,
        size: u64,
    },
    /// Docker stores a repeated layer as a link.
    Link(PathBuf),
}

impl Archive {
    pub fn open(path: &Path, update: &Update) -> Result<Self> {
        let file = File::open(path).optional_at("opening", path)?;
        let file = file.ok_or_else(|| {
            Error::not_found("no such file or directory").hint("to get an image by name, use \"squall image pull\"")
        })?;
        if path.is_dir() {
            return Ok(Self::Directory(path.to_owned()));
        }
        // Reading at an offset fails for a pipe.
        let mut start = [0; MAGIC_BYTES];
        let is_plain = file.read_exact_at(&mut start, 0).is_ok() && compression::detect(&start) == Compression::None;
        if is_plain { Self::from_tar(file) } else { Self::from_stream(file, update) }
    }

    /// Decompresses a stream into a temporary file, because the manifest usually follows the layers.
    pub fn from_stream(input: impl Read, update: &Update) -> Result<Self> {
        let mut file = update.temp_file()?;
        let mut input = compression::decompress(input)?.take(update.settings.limits.bytes.saturating_add(1));
        let copied = io::copy(&mut input, &mut file);
        let bytes = copied.map_err(|error| Error::decoding(error).context("copying the archive into the cache"))?;
        update.settings.limits.check_bytes(bytes)?;
        Self::from_tar(file)
    }

    /// Indexes an uncompressed tar file.
    pub fn from_tar(mut file: File) -> Result<Self> {
        let file_bytes = file.metadata().map_err(Error::decoding)?.len();
        if file_bytes == 0 {
            return Err(Error::invalid("the archive is empty"));
        }
        file.rewind().map_err(Error::decoding)?;
        let mut members = HashMap::new();
        let mut reader = TarReader::new(&file);
        for _ in 0..=MAX_MEMBERS {
            let Some(entry) = reader.next_entry()? else { return Ok(Self::Tar { file, members }) };
            let path = normalize(&entry.path)?;
            let offset = reader.seek_past_content(file_bytes)?;
            let member = match entry.kind {
                EntryType::Regular => Member::File { offset, size: entry.size },
                EntryType::Symlink => Member::Link(normalize(&path.with_file_name(entry.target))?),
                EntryType::Link => Member::Link(normalize(&entry.target)?),
                _ => continue,
            };
            members.insert(path, member);
        }
        Err(Error::invalid(format!("this is not an image archive: it has more than {MAX_MEMBERS} files")))
    }

    /// Opens a regular file. The files of a tar file share one position, so read only the file that was opened last.
    pub(super) fn file(&self, name: &str) -> Result<Take<File>> {
        let missing = || Error::not_found(format!("the archive does not contain {}", excerpt(name)));
        let mut path = &normalize(Path::new(name))?;
        match self {
            // Links are followed, because Bazel and Nix build layouts from them. Digests vouch for the content.
            Self::Directory(dir) => {
                let path = dir.join(path);
                let status = fs::metadata(&path).optional_at("reading", &path)?;
                let size = status.filter(fs::Metadata::is_file).ok_or_else(missing)?.len();
                Ok(File::open(&path).at("opening", &path)?.take(size))
            }
            Self::Tar { file, members } => {
                for _ in 0..MAX_LINKS {
                    match members.get(path).ok_or_else(missing)? {
                        Member::Link(target) => path = target,
                        Member::File { offset, size } => {
                            let mut file = file.try_clone().at("opening", path)?;
                            file.seek(SeekFrom::Start(*offset)).at("reading", path)?;
                            return Ok(file.take(*size));
                        }
                    }
                }
                Err(missing())
            }
        }
    }

    /// Reads an index, a manifest or a configuration.
    pub(super) fn document(&self, name: &str) -> Result<Vec<u8>> {
        let mut file = self.file(name)?;
        if file.limit() > MAX_DOCUMENT_BYTES {
            let limit = format_bytes(MAX_DOCUMENT_BYTES);
            return Err(Error::invalid(format!("{} is larger than {limit}", excerpt(name))));
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).at("reading", Path::new(name))?;
        Ok(bytes)
    }
}

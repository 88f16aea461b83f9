//! Reads all files of a chart into memory, up to a size limit. The [`Boundary`] decides which paths may be read.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, ensure};
use flate2::read::MultiGzDecoder;
use ignore::gitignore::Gitignore;

use crate::boundary::{self, Boundary, Outside};

/// The maximum size of all files, including unpacked archives.
const MAX_BYTES: u64 = 100 << 20;
/// The maximum number of files and directories. This limit also stops a loop of symbolic links.
const MAX_ENTRIES: usize = 20_000;
/// The number of links in an archive that may lead from one to the next.
const MAX_LINK_CHAIN: usize = 3;
/// Stands for the root of an archive while its links are resolved.
const LINK_ROOT: &str = "/archive";

/// The files of a directory or an archive.
#[derive(Debug, Default, Clone)]
pub struct Contents {
    /// The content of each file, by its relative path. If a single file was read instead of a directory, its path is
    /// empty.
    pub files: BTreeMap<PathBuf, Vec<u8>>,
    /// The relative paths of the symbolic links that lead to a forbidden path. These links were not followed.
    pub refused: Vec<PathBuf>,
    /// Where each symbolic link of an archive points to. Helm takes such a link for an empty file.
    links: BTreeMap<PathBuf, PathBuf>,
    bytes: u64,
    entries: usize,
}

impl Contents {
    /// Reads a file or a directory. Symbolic links are followed, as Helm does.
    pub fn read(root: &Path, boundary: &Boundary) -> anyhow::Result<Self> {
        let contents = Self::read_permitted(root, boundary)?;
        match contents.refused.first() {
            Some(link) => Err(Outside { path: root.join(link) }.into()),
            None => Ok(contents),
        }
    }

    /// Like [`Self::read`], but a link to a forbidden path is recorded in `refused` instead of causing an error.
    pub fn read_permitted(root: &Path, boundary: &Boundary) -> anyhow::Result<Self> {
        boundary.check(root)?;
        ensure!(root.is_dir() || root.is_file(), "{} is neither a file nor a directory", root.display());
        let mut contents = Self::default();
        // A chart at the root of a repository uses `.helmignore` to leave out the app's source code.
        let ignore_file = root.join(".helmignore");
        let has_ignore_file = ignore_file.is_file() && boundary.permits(&ignore_file);
        let ignored = if has_ignore_file { Gitignore::new(ignore_file).0 } else { Gitignore::empty() };
        let mut pending = vec![root.to_owned()];
        while let Some(path) = pending.pop() {
            let relative = path.strip_prefix(root)?;
            let reading = || format!("reading {}", path.display());
            let is_ignored =
                || path != root && ignored.matched_path_or_any_parents(relative, path.is_dir()).is_ignore();
            if !boundary.permits(&path) {
                // Report only symbolic links. The directory `.git` is refused too, but it is not part of a chart.
                contents.refused.extend((path.is_symlink() && !is_ignored()).then(|| relative.to_owned()));
            } else if path.is_dir() {
                if path.parent() == Some(root) && is_ignored() {
                    continue;
                }
                for entry in fs::read_dir(&path).with_context(reading)? {
                    contents.count_entry()?;
                    pending.push(entry.with_context(reading)?.path());
                }
            } else if path.is_file() || !(path.exists() || is_ignored()) {
                contents.add(relative.to_owned(), File::open(&path).with_context(reading)?)?;
            }
        }
        contents.refused.sort();
        Ok(contents)
    }

    /// Reads a chart from a directory or an archive, and unpacks its subcharts.
    pub fn read_chart(chart: &Path, boundary: &Boundary) -> anyhow::Result<Self> {
        Self::read(chart, boundary)?.unpacked()
    }

    /// Like [`Self::read_chart`], for a chart that Squall has copied to a temporary directory.
    pub fn read_copy(chart: &Path) -> anyhow::Result<Self> {
        Self::read_chart(chart, &Boundary::default().with([chart]))
    }

    /// Unpacks a gzipped tar archive, without its top directory.
    pub fn of_archive(bytes: &[u8]) -> anyhow::Result<Self> {
        let mut contents = Self::default();
        contents.unpack(bytes, Path::new("")).context("unpacking the archive")?;
        ensure!(!contents.files.is_empty(), "the archive is empty");
        Ok(contents)
    }

    /// Unpacks the archive of a git repository. Each symbolic link is replaced by a copy of what it points to, as far as that is
    /// in the archive.
    pub fn of_repository(bytes: &[u8]) -> anyhow::Result<Self> {
        let mut contents = Self::of_archive(bytes)?;
        let links = std::mem::take(&mut contents.links);
        contents.files.retain(|path, _| !links.contains_key(path));
        for (link, destination) in (0..MAX_LINK_CHAIN).flat_map(|_| &links) {
            // A link to one of its own directories would contain itself.
            let below = contents.files.range(destination.clone()..).filter(|_| !link.starts_with(destination));
            let copies = below.map_while(|(path, bytes)| {
                Some((PathBuf::from_iter(link.iter().chain(path.strip_prefix(destination).ok()?)), bytes))
            });
            let missing = copies.filter(|(path, _)| !contents.files.contains_key(path));
            for (path, bytes) in Vec::from_iter(missing.map(|(path, bytes)| (path, bytes.clone()))) {
                contents.insert(path, &bytes)?;
            }
        }
        Ok(contents)
    }

    /// Adds a file, within the limits.
    pub fn insert(&mut self, path: PathBuf, bytes: &[u8]) -> anyhow::Result<()> {
        self.count_entry()?;
        self.add(path, bytes)
    }

    /// Replaces the archives of a chart and its subcharts by their files.
    pub fn unpacked(mut self) -> anyhow::Result<Self> {
        loop {
            let archives: Vec<_> = self.files.extract_if(.., |path, _| is_chart_archive(path)).collect();
            if archives.is_empty() {
                return Ok(self);
            }
            for (path, bytes) in archives {
                self.unpack(&bytes, &path.with_extension("")).context("unpacking a chart")?;
            }
        }
    }

    /// Returns whether any of the text files contains `word`.
    pub fn mentions(&self, word: &str) -> bool {
        self.files.values().filter_map(|bytes| str::from_utf8(bytes).ok()).any(|text| text.contains(word))
    }

    /// Writes the files to a new path.
    pub fn write(&self, root: &Path) -> std::io::Result<()> {
        for (relative, bytes) in &self.files {
            let path: PathBuf = root.iter().chain(relative).collect();
            fs::create_dir_all(path.parent().unwrap_or(root))?;
            fs::write(path, bytes)?;
        }
        Ok(())
    }

    /// Unpacks an archive as Helm does, so that Squall and Helm see the same files.
    fn unpack(&mut self, archive: &[u8], directory: &Path) -> anyhow::Result<()> {
        for entry in tar::Archive::new(MultiGzDecoder::new(archive).take(MAX_BYTES)).entries()? {
            let entry = entry?;
            self.count_entry()?;
            let name = String::from_utf8_lossy(&entry.path_bytes()).replace('\\', "/");
            // The first component is the name of the chart.
            let path = Path::new(name.split_once('/').map_or("", |(_, inner)| inner));
            let path: PathBuf = path.components().filter(|component| *component != Component::CurDir).collect();
            let is_inside = path.components().all(|component| matches!(component, Component::Normal(_)));
            ensure!(is_inside, "the path {path:?} leaves the archive");
            if !entry.header().entry_type().is_dir() && !path.as_os_str().is_empty() {
                let path = directory.join(path);
                if let Some(destination) = entry.link_name()? {
                    let destination =
                        boundary::clean(&Path::new(LINK_ROOT).join(path.with_file_name("")).join(destination));
                    self.links.extend(destination.strip_prefix(LINK_ROOT).map(|it| (path.clone(), it.to_owned())));
                }
                let earlier = self.files.remove(&path);
                self.add(path.clone(), entry)?;
                let is_same = |earlier| self.files.get(&path) == Some(&earlier);
                ensure!(earlier.is_none_or(is_same), "there are two different files named {path:?}");
            }
        }
        Ok(())
    }

    fn add(&mut self, path: PathBuf, file: impl Read) -> anyhow::Result<()> {
        let mut bytes = Vec::new();
        self.bytes += file.take(MAX_BYTES + 1 - self.bytes).read_to_end(&mut bytes)? as u64;
        ensure!(self.bytes <= MAX_BYTES, "its files are larger than {} MiB", MAX_BYTES >> 20);
        self.files.insert(path, bytes);
        Ok(())
    }

    fn count_entry(&mut self) -> anyhow::Result<()> {
        self.entries += 1;
        ensure!(self.entries <= MAX_ENTRIES, "it has more than {MAX_ENTRIES} files");
        Ok(())
    }
}

fn is_chart_archive(path: &Path) -> bool {
    path.parent().is_none_or(|parent| parent.ends_with("charts") && path.extension().is_some_and(|it| it == "tgz"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::Tree;

    fn archive(path: &str, bytes: &[u8]) -> Vec<u8> {
        let mut header = tar::Header::new_old();
        header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
        header.set_size(bytes.len() as u64);
        header.set_cksum();
        let mut builder = tar::Builder::new(flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast()));
        builder.append(&header, bytes).unwrap();
        builder.into_inner().unwrap().finish().unwrap()
    }

    #[test]
    fn nested_archives_are_unpacked_only_below_the_chart() {
        let tree = Tree::new(&[]);
        let read = |inner: &str| {
            fs::write(tree.path("web.tgz"), archive("web/charts/db-1.0.0.tgz", &archive(inner, b"a"))).unwrap();
            Contents::read_copy(&tree.path("web.tgz")).map(|contents| contents.files.into_keys().collect::<Vec<_>>())
        };
        assert_eq!(read("db/Chart.yaml").unwrap(), [Path::new("charts/db-1.0.0/Chart.yaml")]);
        assert!(format!("{:#}", read("db/../../a").unwrap_err()).contains("leaves the archive"));
    }
}

//! Detects changes to the files that a test may read.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::ensure;

use crate::boundary::{Boundary, PRIVATE_DIRECTORIES, resolve};
use crate::sources::git::DEFINITIONS;

/// The maximum number of files and directories in a project, not counting those that git ignores.
const MAX_ENTRIES: usize = 200_000;
/// Files with these extensions are watched in any directory. In a chart or a kustomization, every file is watched.
const EXTENSIONS: [&str; 6] = ["env", "json", "tmpl", "tpl", "yaml", "yml"];
/// The prefixes and suffixes of the temporary files that editors and Squall create.
const TEMPORARY_PREFIXES: [&str; 3] = ["#", ".#", ".squall-"];
const TEMPORARY_SUFFIXES: [&str; 5] = ["~", ".swp", ".swo", ".swx", ".tmp"];

/// The *stamp* (modification time and size) of each file that a test may read.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Stamps(BTreeMap<PathBuf, (Option<SystemTime>, u64)>);

impl Stamps {
    /// Reads the stamps of the files within `boundary`, except for `outputs`, which the test writes. A git-ignored file
    /// is included only if the command line names it, or if it is among the `inputs` of a test. In a directory of `inputs`, every
    /// file counts.
    ///
    /// # Errors
    /// If the project has too many files.
    pub fn read(boundary: &Boundary, inputs: &BTreeSet<PathBuf>, outputs: &[PathBuf]) -> anyhow::Result<Self> {
        let (directories, files): (Vec<_>, Vec<_>) = inputs.iter().partition(|path| path.is_dir());
        let mut roots: Vec<PathBuf> = boundary.paths().chain(directories.into_iter().cloned()).collect();
        roots.sort();
        roots.dedup();
        let mut stamps = BTreeMap::from_iter(files.into_iter().filter_map(|file| stamp(file)));
        for root in &roots {
            let mut walk = ignore::WalkBuilder::new(root);
            walk.hidden(false).filter_entry(|entry| !PRIVATE_DIRECTORIES.iter().any(|name| entry.file_name() == *name));
            let mut is_rendered = HashMap::new();
            // Skip unreadable entries. An entry that becomes readable gets a stamp, which counts as a change.
            for (count, entry) in walk.build().flatten().enumerate() {
                ensure!(
                    count < MAX_ENTRIES,
                    "{} has more than {MAX_ENTRIES} files that git does not ignore",
                    root.display()
                );
                let path = entry.path();
                let is_below_definition = path.parent().and_then(|parent| is_rendered.get(parent)) == Some(&true);
                if entry.file_type().is_some_and(|kind| kind.is_dir()) {
                    let has_definition = || DEFINITIONS.iter().any(|name| path.join(name).exists());
                    is_rendered
                        .insert(path.to_owned(), is_below_definition || inputs.contains(path) || has_definition());
                } else if (path == root || is_below_definition || has_input_name(path))
                    && !is_temporary(entry.file_name())
                {
                    stamps.extend(stamp(path));
                }
            }
        }
        for output in outputs {
            stamps.remove(&resolve(output));
        }
        Ok(Self(stamps))
    }

    /// Adds the files of `later` that are missing here although they have not been modified since `start`. Such a file has
    /// only just become known as an input.
    pub fn adopt(&mut self, later: &Self, start: SystemTime) {
        for (file, stamp) in later.0.iter().filter(|(_, (modified, _))| *modified < Some(start)) {
            self.0.entry(file.clone()).or_insert(*stamp);
        }
    }
}

fn stamp(file: &Path) -> Option<(PathBuf, (Option<SystemTime>, u64))> {
    file.metadata().ok().map(|metadata| (file.to_owned(), (metadata.modified().ok(), metadata.len())))
}

fn has_input_name(path: &Path) -> bool {
    path.extension().is_some_and(|extension| EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known)))
}

fn is_temporary(name: &OsStr) -> bool {
    let name = name.to_string_lossy();
    TEMPORARY_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || TEMPORARY_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::boundary::NamedPaths;

    #[test]
    fn only_possible_inputs_change_the_stamps() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        let write = |name: &str, text: &str| {
            fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
            fs::write(root.join(name), text).unwrap();
        };
        for name in [".git/HEAD", "chart/Chart.yaml", "overlay/kustomization.yml", "secret/named.conf"] {
            write(name, "");
        }
        write(".gitignore", "secret/\n");
        let named = NamedPaths { files: vec![root.join("secret/named.conf")], ..NamedPaths::default() };
        let boundary = Boundary::new(root, &named);
        let inputs = ["secret/read.conf", "tanka"].map(|name| root.join(name)).into();
        let read = || Stamps::read(&boundary, &inputs, &[root.join("result.json")]).unwrap();
        for (name, counts) in [
            ("squall.yaml", true),
            ("deploy/web.YML", true),
            ("chart/Chart.yaml", true),
            ("chart/files/nginx.conf", true),
            ("overlay/.env", true),
            ("secret/named.conf", true),
            ("secret/other.yaml", false),
            ("secret/read.conf", true),
            ("tanka/lib/web.libsonnet", true),
            ("src/main.go", false),
            ("result.json", false),
            (".git/state.json", false),
            ("chart/.values.yaml.swp", false),
            ("chart/values.yaml~", false),
            ("deploy/.#web.yaml", false),
        ] {
            let before = read();
            write(name, "changed");
            assert_eq!(read() != before, counts, "{name}");
        }
        let before = read();
        fs::remove_file(root.join("squall.yaml")).unwrap();
        assert_ne!(read(), before);
    }
}

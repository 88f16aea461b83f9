//! A checksum of what determines a series of runs, so that shards of different inputs are not merged.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use squall_client::files;

/// How deeply files that name other files are followed: a scenario, and then its manifests.
const MAX_DEPTH: usize = 2;

/// Returns the checksum of arguments. A file counts with its contents instead of its path, and with the files that it names.
pub fn checksum(arguments: &[String]) -> String {
    let (mut sum, mut seen) = (md5::Context::new(), BTreeSet::new());
    for argument in arguments {
        if !add_files(Path::new(argument), MAX_DEPTH, &mut sum, &mut seen) {
            sum.consume(format!("{argument}\0"));
        }
    }
    format!("{:x}", sum.finalize())
}

/// Adds a manifest, or those in a directory. Returns whether there were any.
fn add_files(path: &Path, depth: usize, sum: &mut md5::Context, seen: &mut BTreeSet<PathBuf>) -> bool {
    let has_extension = |path: &Path, all: &[&str]| all.iter().any(|it| path.extension().is_some_and(|own| own == *it));
    // The results of other shards are JSON files too.
    let mut paths: BTreeSet<PathBuf> = path.read_dir().into_iter().flatten().flatten().map(|it| it.path()).collect();
    paths.retain(|path| has_extension(path, &["yaml", "yml"]));
    paths.extend((has_extension(path, &["yaml", "yml", "json"]) && path.is_file()).then(|| path.to_owned()));
    for path in &paths {
        let Some(text) = seen.insert(path.clone()).then(|| files::text(path).ok()).flatten() else { continue };
        sum.consume(format!("{text}\0"));
        let words: Vec<&str> = text.split(|it: char| it.is_whitespace() || "\"'=,[]{}".contains(it)).collect();
        for pair in words.windows(2).filter(|_| depth > 1) {
            if ["-f", "--filename"].contains(&pair[0]) || has_extension(Path::new(pair[1]), &["yaml", "yml"]) {
                add_files(&path.parent().unwrap_or(path).join(pair[1]), depth - 1, sum, seen);
            }
        }
    }
    !paths.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checksum_depends_on_contents_and_not_on_the_directory() {
        let of = |manifest: &str, seed: &str| {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join("scenario.yaml"), "- ctl: apply -f web.yaml\n").unwrap();
            std::fs::write(dir.path().join("web.yaml"), manifest).unwrap();
            checksum(&[dir.path().join("scenario.yaml").display().to_string(), seed.to_owned()])
        };
        assert_eq!(of("a", "1"), of("a", "1"));
        assert!(of("a", "1") != of("b", "1") && of("a", "1") != of("a", "2"));
    }
}

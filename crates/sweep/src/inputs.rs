//! Copies the files that an update reads. Every run gets these copies, so an edit during the sweep changes nothing.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use anyhow::Context;
use squall_lab::runner::{ClientOptions, copy_directory};
use squall_lab::scenario::Step;
use squall_server::flags::ClientAccess;

use crate::update::Update;

/// The flags of Squall's commands whose values name files.
const MANIFEST_FLAGS: [&str; 3] = ["-f", "-Rf", "--filename"];
const OTHER_FILE_FLAGS: [&str; 7] =
    ["--patch-file", "--from-file", "--from-env-file", "--cert", "--key", "-o", "--output"];

/// Copies into `to` the working directory for programs, and the files that Squall's own commands name.
pub fn copy(updates: &mut [Update], to: &Path, access: ClientAccess) -> anyhow::Result<ClientOptions> {
    let dir = &updates.first().context("there is no update")?.setup.dir;
    let dir = Path::new(".").join(dir).canonicalize().with_context(|| format!("finding {}", dir.display()))?;
    // The files may be keys.
    fs::set_permissions(to, Permissions::from_mode(0o700)).context("protecting a temporary directory")?;
    let mut mirror = Mirror { root: to.join("inputs"), dir, seen: BTreeSet::new() };
    let inputs = mirror.place_of(&mirror.dir);
    fs::create_dir_all(&inputs).context("creating a temporary directory")?;
    let mut pending = Vec::from_iter(updates.iter_mut().flat_map(|Update { setup, client, .. }| {
        setup.arms.iter_mut().flat_map(|arm| &mut arm.steps).chain(&mut client.steps).chain(&mut client.repair)
    }));
    let mut has_programs = false;
    while let Some(step) = pending.pop() {
        has_programs |= matches!(step, Step::Program(_));
        match step {
            Step::Client(client) => pending.extend(client.steps.iter_mut().chain(&mut client.repair)),
            Step::Ctl(ctl) => mirror.add_command(&mut ctl.args)?,
            _ => {}
        }
    }
    let files = has_programs.then(|| to.join("working-directory"));
    files.iter().try_for_each(|copy| copy_directory(&mirror.dir, copy))?;
    Ok(ClientOptions { access, files, inputs: Some(inputs) })
}

/// A directory that has some files of the machine at their usual paths.
struct Mirror {
    root: PathBuf,
    /// The real working directory.
    dir: PathBuf,
    /// The places that have been filled, and whether with their subdirectories.
    seen: BTreeSet<(PathBuf, Contents)>,
}

/// What a command reads of a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Contents {
    Files,
    Manifests,
    ManifestsAtAnyDepth,
}

impl Mirror {
    /// Copies the files of a command, and makes their paths relative.
    fn add_command(&mut self, words: &mut [String]) -> anyhow::Result<()> {
        let is_recursive =
            words.iter().any(|word| ["-R", "-Rf"].contains(&word.as_str()) || word.starts_with("--recursive"));
        let manifests = if is_recursive { Contents::ManifestsAtAnyDepth } else { Contents::Manifests };
        let flags = MANIFEST_FLAGS
            .map(|it| (it, manifests))
            .into_iter()
            .chain(OTHER_FILE_FLAGS.map(|it| (it, Contents::Files)));
        let mut awaited = None;
        for word in words.iter_mut().take_while(|word| *word != "--") {
            let flag = flags.clone().find(|(flag, _)| word.starts_with(flag));
            let (start, contents) = match (awaited.take(), flag) {
                (Some(contents), _) => (0, contents),
                (None, Some((flag, contents))) if word == flag => {
                    awaited = Some(contents);
                    continue;
                }
                (None, Some((flag, contents))) => (flag.len(), contents),
                (None, None) => continue,
            };
            let mut rewritten = word[..start].to_owned();
            // A value can be a list, and an item can have a key, as in `--from-file=key=path`.
            let is_whole = self.dir.join(&word[start..]).exists();
            for item in word[start..].split_inclusive(|letter| !is_whole && ",=".contains(letter)) {
                let (path, separator) = item.split_at(item.trim_end_matches([',', '=']).len());
                let is_path = !path.is_empty() && separator != "=";
                rewritten
                    .extend([if is_path { self.add(path, contents)? } else { path.to_owned() }, separator.to_owned()]);
            }
            *word = rewritten;
        }
        Ok(())
    }

    /// Copies what a path names, if anything, and returns the path that leads to the copy.
    fn add(&mut self, path: &str, contents: Contents) -> anyhow::Result<String> {
        let (source, place) = (self.dir.join(path), normalized(&self.dir.join(path)));
        match (source.parent(), place.parent()) {
            _ if source.is_file() || source.is_dir() => self.copy(&source, &place, contents, &[]),
            (Some(source), Some(place)) if path.contains(['*', '?']) && source.is_dir() => {
                self.copy(source, place, Contents::Manifests, &[])
            }
            _ => return Ok(path.to_owned()),
        }
        .with_context(|| format!("copying {path}"))?;
        if Path::new(path).is_relative() && !path.contains("..") {
            return Ok(path.to_owned());
        }
        let ups = self.dir.ancestors().position(|ancestor| place.starts_with(ancestor)).unwrap_or(0);
        let below = place.components().skip(self.dir.components().count() - ups);
        let relative: PathBuf = std::iter::repeat_n(Component::ParentDir, ups).chain(below).collect();
        Ok(if relative.as_os_str().is_empty() { ".".to_owned() } else { relative.display().to_string() })
    }

    /// `within` are the directories that lead here, because links can form cycles.
    fn copy(&mut self, source: &Path, place: &Path, contents: Contents, within: &[PathBuf]) -> std::io::Result<()> {
        let (real, target) = (source.canonicalize()?, self.place_of(place));
        if within.contains(&real) || !self.seen.insert((place.to_owned(), contents)) {
            return Ok(());
        }
        if real.is_file() {
            fs::create_dir_all(target.parent().unwrap_or(&self.root))?;
            return fs::write(target, squall_client::files::bytes(real)?);
        }
        fs::create_dir_all(target)?;
        let within = [within, std::slice::from_ref(&real)].concat();
        for entry in real.read_dir()? {
            let entry = entry?;
            let is_manifest = entry.path().extension().is_some_and(|it| it == "yaml" || it == "yml" || it == "json");
            let is_read = match entry.path() {
                path if path.is_dir() => contents == Contents::ManifestsAtAnyDepth && !self.root.starts_with(&path),
                path => path.is_file() && (contents == Contents::Files || is_manifest),
            };
            if is_read {
                self.copy(&entry.path(), &place.join(entry.file_name()), contents, &within)?;
            }
        }
        Ok(())
    }

    fn place_of(&self, path: &Path) -> PathBuf {
        self.root.join(path.strip_prefix("/").unwrap_or(path))
    }
}

/// Removes each `..` from an absolute path, without following links.
fn normalized(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |path, part| match part {
        Component::ParentDir => path.parent().unwrap_or(&path).to_owned(),
        part => path.join(part),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_finds_copies_of_its_files() {
        for (line, expected, copied) in [
            ("apply -f a.yaml", "", "a.yaml"),
            ("apply --filename=a.yaml,sub/b.yaml", "", "a.yaml sub/b.yaml"),
            ("apply -fsub", "", "sub/b.yaml"),
            ("apply -f *.yaml", "", "a.yaml"),
            ("apply -R -f .", "", "a.yaml sub/b.yaml"),
            ("apply -Rf .", "", "a.yaml sub/b.yaml"),
            ("apply -f ../up.yaml", "", "../up.yaml"),
            ("apply -f TOP/up.yaml -o name", "apply -f ../up.yaml -o name", "../up.yaml"),
            ("create configmap a --from-file key=sub/../a.yaml", "create configmap a --from-file key=a.yaml", "a.yaml"),
            ("create configmap a --from-file=sub", "", "sub/b.yaml sub/c.txt"),
            ("set env deployment/web A=TOP/up.yaml", "", ""),
            ("create job a --image=b -- rm -f a.yaml", "", ""),
        ] {
            let [top, root] = [(); 2].map(|()| tempfile::tempdir().unwrap());
            let top = top.path().canonicalize().unwrap();
            let (dir, files) = (top.join("project"), ["../up.yaml", "a.yaml", "sub/b.yaml", "sub/c.txt"]);
            fs::create_dir_all(dir.join("sub")).unwrap();
            files.iter().for_each(|name| fs::write(dir.join(name), name).unwrap());
            let mut mirror = Mirror { root: root.path().to_owned(), dir, seen: BTreeSet::new() };
            let inputs = mirror.place_of(&mirror.dir);
            fs::create_dir_all(&inputs).unwrap();
            let line = line.replace("TOP", top.to_str().unwrap());
            let mut words = Vec::from_iter(line.split(' ').map(str::to_owned));
            mirror.add_command(&mut words).unwrap();
            assert_eq!(words.join(" "), if expected.is_empty() { &line } else { expected });
            let found = Vec::from_iter(files.into_iter().filter(|name| inputs.join(name).exists()));
            assert_eq!(found.join(" "), copied, "{line}");
        }
    }
}

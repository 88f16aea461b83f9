//! Resolves a path one component at a time. Lookups go through [`DirectoryTree`], so this module performs no I/O. Links
//! and `..` never lead above the root.

use rustix::io::Errno;

/// The Linux limits on the length of a path and on the number of links followed.
const LONGEST: usize = 4_096;
const MOST_LINKS: usize = 40;
/// The maximum nesting depth of directories. Linux has no such limit, but recursive removal needs one.
pub const DEEPEST: usize = 64;

/// The result of looking up a name in a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step<F> {
    /// A directory.
    Folder(F),
    /// A file.
    File,
    /// A symbolic link, with its target.
    Link(String),
    /// The name does not exist.
    Missing,
    /// The name may or may not exist. The value is the directory to continue with if it is one.
    Unknown(F),
}

/// A directory tree in which paths can be resolved.
pub trait Folders {
    /// A handle to a directory.
    type Folder: Clone;

    /// Returns the root directory.
    fn root(&self) -> Self::Folder;

    /// Looks up a name, which is neither `.` nor `..`.
    fn look(&self, folder: &Self::Folder, name: &str) -> Result<Step<Self::Folder>, Errno>;
}

/// How to treat a link in the last component of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Last {
    /// Follow the link.
    Followed,
    /// Return the link itself.
    Kept,
}

/// A resolved path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found<F> {
    /// The parent directory. The root is its own parent.
    pub folder: F,
    /// The name in the parent directory, which is empty for the root.
    pub name: String,
    /// The entry that the name refers to.
    pub step: Step<F>,
}

/// Resolves `path` relative to the directory `from`.
pub fn find<W: Folders>(folders: &W, from: &str, path: &str, last: Last) -> Result<Found<W::Folder>, Errno> {
    if path.is_empty() {
        return Err(Errno::NOENT);
    }
    if path.len() > LONGEST {
        return Err(Errno::NAMETOOLONG);
    }
    // The remaining components, as a stack.
    let mut left: Vec<String> = names(path);
    if !path.starts_with('/') {
        left.extend(names(from));
    }
    let (mut above, mut here, mut links) = (Vec::<(W::Folder, String)>::new(), folders.root(), 0_usize);
    while let Some(name) = left.pop() {
        if name == ".." {
            if let Some((folder, _)) = above.pop() {
                here = folder;
            }
            continue;
        }
        if above.len() >= DEEPEST {
            return Err(Errno::NAMETOOLONG);
        }
        let is_last = left.is_empty();
        match folders.look(&here, &name)? {
            Step::Link(target) if !is_last || last == Last::Followed => {
                links = links.saturating_add(1);
                if links > MOST_LINKS {
                    return Err(Errno::LOOP);
                }
                if target.starts_with('/') {
                    above.clear();
                    here = folders.root();
                }
                left.extend(names(&target));
            }
            Step::Folder(next) | Step::Unknown(next) if !is_last => {
                above.push((std::mem::replace(&mut here, next), name));
            }
            step if is_last => return Ok(Found { folder: here, name, step }),
            Step::Missing => return Err(Errno::NOENT),
            _ => return Err(Errno::NOTDIR),
        }
    }
    // The path ends with `..` or is the root.
    let (folder, name) = above.pop().unwrap_or_else(|| (folders.root(), String::new()));
    Ok(Found { folder, name, step: Step::Folder(here) })
}

/// Returns the components of a path in reverse order.
fn names(path: &str) -> Vec<String> {
    path.split('/').filter(|name| !matches!(*name, "" | ".")).map(str::to_owned).rev().collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Directories, files and links, by path.
    struct Model(BTreeMap<&'static str, Step<String>>);

    impl Folders for Model {
        type Folder = String;

        fn root(&self) -> String {
            String::new()
        }

        fn look(&self, folder: &String, name: &str) -> Result<Step<String>, Errno> {
            assert!(!matches!(name, "" | "." | ".."), "unexpected lookup of {name:?}");
            let path = format!("{folder}/{name}");
            Ok(match self.0.get(path.as_str()) {
                Some(Step::Folder(_)) => Step::Folder(path),
                Some(Step::Unknown(_)) => Step::Unknown(path),
                Some(other) => other.clone(),
                None if folder.starts_with("/app") => Step::Unknown(path),
                None => Step::Missing,
            })
        }
    }

    fn model(links: &[(&'static str, &str)]) -> Model {
        let folder = |path| (path, Step::Folder(String::new()));
        let mut all: BTreeMap<_, _> = ["/a", "/a/b", "/c"].map(folder).into();
        all.extend([("/a/f", Step::File), ("/app", Step::Unknown(String::new()))]);
        all.extend(links.iter().map(|(path, target)| (*path, Step::Link((*target).to_owned()))));
        Model(all)
    }

    fn found(model: &Model, from: &str, path: &str, last: Last) -> Result<String, Errno> {
        find(model, from, path, last).map(|found| {
            let kind = match found.step {
                Step::Folder(path) => format!("dir {path}"),
                Step::Unknown(path) => format!("perhaps {path}"),
                Step::File => "file".to_owned(),
                Step::Link(target) => format!("link {target}"),
                Step::Missing => "nothing".to_owned(),
            };
            format!("{}/{}: {kind}", found.folder, found.name)
        })
    }

    #[test]
    fn a_path_is_followed_name_by_name() {
        let model = model(&[("/a/up", "../c"), ("/a/out", "/../../c"), ("/a/self", "self"), ("/c/gone", "/no")]);
        for (from, path, expected) in [
            ("", "/", "/: dir "),
            ("", "/a//./b/", "/a/b: dir /a/b"),
            ("", "/a/b/..", "/a: dir /a"),
            ("", "/../../..", "/: dir "),
            ("/a", "f", "/a/f: file"),
            ("/a/b", "../f", "/a/f: file"),
            ("", "/a/new", "/a/new: nothing"),
            ("", "/a/up", "/c: dir /c"),
            ("", "/a/out/x", "/c/x: nothing"),
            ("", "/c/gone", "/no: nothing"),
            ("", "/app/x/y", "/app/x/y: perhaps /app/x/y"),
        ] {
            assert_eq!(found(&model, from, path, Last::Followed).as_deref(), Ok(expected), "{from} {path}");
        }
        assert_eq!(found(&model, "", "/a/up", Last::Kept).as_deref(), Ok("/a/up: link ../c"));
        for (path, error) in [
            ("", Errno::NOENT),
            ("/no/x", Errno::NOENT),
            ("/a/f/x", Errno::NOTDIR),
            ("/a/self", Errno::LOOP),
            ("/a/self/x", Errno::LOOP),
        ] {
            assert_eq!(found(&model, "", path, Last::Followed), Err(error), "{path}");
        }
        assert_eq!(found(&model, "", &"/a".repeat(3_000), Last::Followed), Err(Errno::NAMETOOLONG));
        assert_eq!(
            found(&model, "", &format!("/app{}", "/x".repeat(DEEPEST)), Last::Followed),
            Err(Errno::NAMETOOLONG)
        );
    }

    /// For any combination of links and paths, resolution terminates and stays below the root. The model also asserts
    /// that `..` is never looked up.
    #[test]
    fn no_path_leads_out_or_goes_on_for_ever() {
        let targets = ["..", "../..", "/..", "/a/l", "l", "../l", "b/../../..", "/a/b/m", "../../a/l/l", "x"];
        let names = ["a", "b", "l", "m", "..", ".", "f"];
        for first in targets {
            for second in targets {
                let model = model(&[("/a/l", first), ("/a/b/m", second), ("/l", second)]);
                for path in names.iter().flat_map(|one| names.map(|two| format!("{one}/{two}"))) {
                    for whole in names.map(|three| format!("{path}/{three}")) {
                        for last in [Last::Followed, Last::Kept] {
                            let end = find(&model, "/a", &whole, last);
                            let is_inside = |folder: &str| !folder.contains("..") && !folder.ends_with('/');
                            assert!(end.is_err() || end.is_ok_and(|end| is_inside(&end.folder)), "{whole}");
                        }
                    }
                }
            }
        }
    }
}

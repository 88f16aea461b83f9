//! Resolves a path one component at a time. Lookups go through [`DirectoryTree`], so this module performs no I/O. Links
//! and `..` never lead above the root.

use rustix::io::Errno;

/// The Linux limits on the length of a path and on the number of links followed.
const MAX_PATH_LEN: usize = 4_096;
const MAX_LINKS: usize = 40;
/// The maximum nesting depth of directories. Linux has no such limit, but recursive removal needs one.
pub(crate) const MAX_DEPTH: usize = 64;

/// The result of looking up a name in a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LookupResult<F> {
    /// A directory.
    Directory(F),
    /// A file.
    File,
    /// A symbolic link, with its target.
    Link(String),
    /// The name does not exist.
    Missing,
    /// The name may or may not exist in a real container. The value is the directory in which to continue, in case the
    /// name is a directory.
    Unknown(F),
}

/// A directory tree in which paths can be resolved.
pub trait DirectoryTree {
    /// A handle to a directory.
    type Directory: Clone;

    /// Returns the root directory.
    fn root(&self) -> Self::Directory;

    /// Looks up a name, which is neither `.` nor `..`.
    fn lookup(&self, dir: &Self::Directory, name: &str) -> Result<LookupResult<Self::Directory>, Errno>;
}

/// How to treat a link in the last component of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastLink {
    /// Follow the link.
    Follow,
    /// Return the link itself.
    NoFollow,
}

/// A resolved path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolved<F> {
    /// The parent directory. The root is its own parent.
    pub dir: F,
    /// The name in the parent directory, which is empty for the root.
    pub name: String,
    /// The entry that the name refers to.
    pub entry: LookupResult<F>,
}

/// Resolves `path` relative to the directory `from`.
pub fn find<W: DirectoryTree>(
    tree: &W,
    from: &str,
    path: &str,
    last: LastLink,
) -> Result<Resolved<W::Directory>, Errno> {
    if path.is_empty() {
        return Err(Errno::NOENT);
    }
    if path.len() > MAX_PATH_LEN {
        return Err(Errno::NAMETOOLONG);
    }
    // The remaining components, as a stack.
    let mut pending: Vec<String> = names(path);
    if !path.starts_with('/') {
        pending.extend(names(from));
    }
    let mut ancestors = Vec::<(W::Directory, String)>::new();
    let mut current = tree.root();
    let mut links = 0_usize;
    while let Some(name) = pending.pop() {
        if name == ".." {
            if let Some((dir, _)) = ancestors.pop() {
                current = dir;
            }
            continue;
        }
        if ancestors.len() >= MAX_DEPTH {
            return Err(Errno::NAMETOOLONG);
        }
        let is_last = pending.is_empty();
        match tree.lookup(&current, &name)? {
            LookupResult::Link(target) if !is_last || last == LastLink::Follow => {
                links = links.saturating_add(1);
                if links > MAX_LINKS {
                    return Err(Errno::LOOP);
                }
                if target.starts_with('/') {
                    ancestors.clear();
                    current = tree.root();
                }
                pending.extend(names(&target));
            }
            LookupResult::Directory(next) | LookupResult::Unknown(next) if !is_last => {
                ancestors.push((std::mem::replace(&mut current, next), name));
            }
            entry if is_last => return Ok(Resolved { dir: current, name, entry }),
            LookupResult::Missing => return Err(Errno::NOENT),
            _ => return Err(Errno::NOTDIR),
        }
    }
    // The path ends with `..` or is the root.
    let (dir, name) = ancestors.pop().unwrap_or_else(|| (tree.root(), String::new()));
    Ok(Resolved { dir, name, entry: LookupResult::Directory(current) })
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
    struct Model(BTreeMap<&'static str, LookupResult<String>>);

    impl DirectoryTree for Model {
        type Directory = String;

        fn root(&self) -> String {
            String::new()
        }

        fn lookup(&self, dir: &String, name: &str) -> Result<LookupResult<String>, Errno> {
            assert!(!matches!(name, "" | "." | ".."), "unexpected lookup of {name:?}");
            let path = format!("{dir}/{name}");
            Ok(match self.0.get(path.as_str()) {
                Some(LookupResult::Directory(_)) => LookupResult::Directory(path),
                Some(LookupResult::Unknown(_)) => LookupResult::Unknown(path),
                Some(other) => other.clone(),
                None if dir.starts_with("/app") => LookupResult::Unknown(path),
                None => LookupResult::Missing,
            })
        }
    }

    fn model(links: &[(&'static str, &str)]) -> Model {
        let dir = |path| (path, LookupResult::Directory(String::new()));
        let mut all: BTreeMap<_, _> = ["/a", "/a/b", "/c"].map(dir).into();
        all.extend([("/a/f", LookupResult::File), ("/app", LookupResult::Unknown(String::new()))]);
        all.extend(links.iter().map(|(path, target)| (*path, LookupResult::Link((*target).to_owned()))));
        Model(all)
    }

    fn found(model: &Model, from: &str, path: &str, last: LastLink) -> Result<String, Errno> {
        find(model, from, path, last).map(|found| {
            let kind = match found.entry {
                LookupResult::Directory(path) => format!("dir {path}"),
                LookupResult::Unknown(path) => format!("perhaps {path}"),
                LookupResult::File => "file".to_owned(),
                LookupResult::Link(target) => format!("link {target}"),
                LookupResult::Missing => "nothing".to_owned(),
            };
            format!("{}/{}: {kind}", found.dir, found.name)
        })
    }

    #[test]
    fn find_resolves_dots_and_links() {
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
            assert_eq!(found(&model, from, path, LastLink::Follow).as_deref(), Ok(expected), "{from} {path}");
        }
        assert_eq!(found(&model, "", "/a/up", LastLink::NoFollow).as_deref(), Ok("/a/up: link ../c"));
        for (path, error) in [
            ("", Errno::NOENT),
            ("/no/x", Errno::NOENT),
            ("/a/f/x", Errno::NOTDIR),
            ("/a/self", Errno::LOOP),
            ("/a/self/x", Errno::LOOP),
        ] {
            assert_eq!(found(&model, "", path, LastLink::Follow), Err(error), "{path}");
        }
        assert_eq!(found(&model, "", &"/a".repeat(3_000), LastLink::Follow), Err(Errno::NAMETOOLONG));
        assert_eq!(
            found(&model, "", &format!("/app{}", "/x".repeat(MAX_DEPTH)), LastLink::Follow),
            Err(Errno::NAMETOOLONG)
        );
    }

    /// For any combination of links and paths, resolution terminates and stays below the root. The model also asserts
    /// that `..` is never looked up.
    #[test]
    fn find_terminates_and_never_escapes_root() {
        let targets = ["..", "../..", "/..", "/a/l", "l", "../l", "b/../../..", "/a/b/m", "../../a/l/l", "x"];
        let names = ["a", "b", "l", "m", "..", ".", "f"];
        for first in targets {
            for second in targets {
                let model = model(&[("/a/l", first), ("/a/b/m", second), ("/l", second)]);
                for path in names.iter().flat_map(|one| names.map(|two| format!("{one}/{two}"))) {
                    for full_path in names.map(|three| format!("{path}/{three}")) {
                        for last in [LastLink::Follow, LastLink::NoFollow] {
                            let end = find(&model, "/a", &full_path, last);
                            let is_inside = |dir: &str| !dir.contains("..") && !dir.ends_with('/');
                            assert!(end.is_err() || end.is_ok_and(|end| is_inside(&end.dir)), "{full_path}");
                        }
                    }
                }
            }
        }
    }
}

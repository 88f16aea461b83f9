//! Selects the files of an image whose owners are restored in each container.
//!
//! All files in the image cache belong to the user who runs Squall, who is root in the container. Giving a file to
//! another owner copies it into the container's memory, and `COPY --chown` can cover a gigabyte. So owners are restored
//! within a budget, first where they matter most.

use std::io;
use std::path::Path;

use squall_collections::Order;
use squall_image::Image;
use squall_sandbox::wire::FileOwner;

/// The budget for directories, and for files that their owner could not otherwise read or execute.
const ESSENTIAL: Budget = Budget { files: 30_000, bytes: 128 << 20, path_bytes: 4 << 20 };
/// The budget for files whose owner matters only for changing them in place.
const OPTIONAL: Budget = Budget { files: 500, bytes: 4 << 20, path_bytes: 1 << 20 };
const CODE_EXTENSIONS: [&str; 12] = ["class", "css", "dll", "jar", "js", "map", "php", "py", "pyc", "rb", "so", "ts"];
const DEPENDENCY_DIRS: [&str; 4] = ["gems", "node_modules", "site-packages", "vendor"];

/// The owners to restore.
pub struct Owners {
    pub files: Vec<FileOwner>,
    /// The message of a pod event about the files that are left out.
    pub warning: Option<String>,
}

struct Candidate {
    owner: FileOwner,
    /// The size of a regular file, or `None` for a directory.
    bytes: Option<u64>,
}

#[derive(Clone, Copy)]
struct Budget {
    files: usize,
    bytes: u64,
    path_bytes: usize,
}

impl Owners {
    pub fn read(image: &Image) -> io::Result<Self> {
        let mut candidates = Vec::new();
        for file in image.metadata().map_err(io::Error::other)? {
            let file = file.map_err(io::Error::other)?;
            let found = image.root().join(file.path.strip_prefix("/").unwrap_or(&file.path)).symlink_metadata()?;
            // A file of root needs no change if its group has the same rights as everyone.
            let owner_matters = file.uid != 0 || file.gid != 0 && (file.mode >> 3) & 0o7 != file.mode & 0o7;
            if found.is_dir() || found.is_file() && owner_matters {
                let owner = FileOwner { path: file.path, user: file.uid, group: file.gid, mode: file.mode };
                candidates.push(Candidate { owner, bytes: found.is_file().then_some(found.len()) });
            }
        }
        Ok(Self::select(candidates))
    }

    fn select(mut candidates: Vec<Candidate>) -> Self {
        // Programs rarely write to their code, or to files deep in the tree.
        candidates.order_by_key(|candidate| {
            (is_code(&candidate.owner.path), candidate.owner.path.iter().count(), candidate.bytes)
        });
        let (mut essential, mut optional) = (ESSENTIAL, OPTIONAL);
        let (restored, skipped): (Vec<_>, Vec<_>) = candidates.into_iter().partition(|candidate| {
            let mode = candidate.owner.mode;
            let is_private = (mode >> 6) & !mode & 0o5 != 0;
            let budget = if is_private || candidate.bytes.is_none() { &mut essential } else { &mut optional };
            budget.after(candidate).map(|rest| *budget = rest).is_some()
        });
        let warning = skipped.first().map(|first| {
            format!(
                "To save memory, {} of the image's files belong to root instead of their owner, who cannot change them \
                 in place. The first is {}. If the program writes to one, give it mode 0600 or put it in a volume",
                skipped.len(),
                first.owner.path.display()
            )
        });
        Self { files: restored.into_iter().map(|candidate| candidate.owner).collect(), warning }
    }
}

fn is_code(path: &Path) -> bool {
    path.extension().is_some_and(|found| CODE_EXTENSIONS.iter().any(|known| found == *known))
        || path.iter().any(|name| DEPENDENCY_DIRS.iter().any(|known| name == *known))
}

impl Budget {
    /// Returns what is left after restoring a file, or `None` if it does not fit. Only UTF-8 paths can be sent.
    fn after(self, candidate: &Candidate) -> Option<Self> {
        Some(Self {
            files: self.files.checked_sub(1)?,
            bytes: self.bytes.checked_sub(candidate.bytes.unwrap_or(0))?,
            path_bytes: self.path_bytes.checked_sub(candidate.owner.path.to_str()?.len())?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_files_keep_their_owner_only_if_they_are_private() {
        let large = Some(10 << 20);
        let files = [
            ("/a/jar", 0o644, large),
            ("/a/key", 0o600, large),
            ("/a/run", 0o744, large),
            ("/a/log", 0o644, Some(1)),
            ("/a.js", 0o644, Some(1)),
            ("/a", 0o755, None),
        ];
        let candidate = |(path, mode, bytes): (&str, _, _)| Candidate {
            owner: FileOwner { path: path.into(), user: 1, group: 1, mode },
            bytes,
        };
        let owners = Owners::select(files.map(candidate).into());
        let paths: Vec<_> = owners.files.iter().map(|file| file.path.to_str().unwrap()).collect();
        assert_eq!(paths, ["/a", "/a/log", "/a/key", "/a/run", "/a.js"]);
        assert!(owners.warning.unwrap().contains("/a/jar"));
    }
}

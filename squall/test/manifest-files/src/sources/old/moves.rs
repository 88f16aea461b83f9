//! Finds the former location of a tested path after a move such as `git mv k8s deploy`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::sources::git::Rename;

/// Returns the files and directories that were moved to the absolute path `path`, or into it.
///
/// A directory that no longer exists is returned as a whole. So the result also covers that directory's deleted files,
/// and any heavily edited files that git does not detect as renamed.
pub fn former_paths(path: &Path, renames: &[Rename]) -> BTreeSet<PathBuf> {
    let former = |rename: &Rename| {
        // Go up only to the level of `path`. If `envs` became `clusters`, the former path of `clusters/prod` is
        // `envs/prod`, not all of `envs`.
        let depth = rename.to.strip_prefix(path).ok()?.iter().count();
        rename.from.ancestors().take(depth + 1).take_while(|it| !it.exists()).last().map(Path::to_owned)
    };
    let all: BTreeSet<PathBuf> = renames.iter().filter_map(former).collect();
    all.iter().filter(|it| !it.ancestors().skip(1).any(|parent| all.contains(parent))).cloned().collect()
}

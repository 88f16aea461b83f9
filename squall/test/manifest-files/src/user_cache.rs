//! Where Squall keeps what it can download or compute again.

use std::path::PathBuf;

/// Returns the directory of the current user's caches; `None` if the user has no home directory.
#[must_use]
pub fn user_cache() -> Option<PathBuf> {
    let configured = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(configured.or_else(|| Some(std::env::home_dir()?.join(".cache")))?.join("squall"))
}

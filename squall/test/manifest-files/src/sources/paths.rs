//! Formats paths for reports, without `a/../b` and without a leading `./`.

use std::path::{Component, Path, PathBuf};

use squall_objects::escape::shell_word;

use crate::target::{Location, Skipped};

/// Returns the shortest spelling of a path. The working directory is `.`.
pub fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            // After a symbolic link, `..` leads to the parent of the link's target.
            Component::ParentDir if normal.is_symlink() => {
                normal = relative_to_working_directory(&normal.join("..")).unwrap_or_else(|| normal.join(".."));
            }
            Component::ParentDir if normal.file_name().is_some() => {
                normal.pop();
            }
            other => normal.push(other),
        }
    }
    if normal.as_os_str().is_empty() { PathBuf::from(".") } else { normal }
}

/// Resolves the symbolic links in a path. A relative path stays relative as long as it ends up below the working
/// directory. Any other result is absolute.
fn relative_to_working_directory(path: &Path) -> Option<PathBuf> {
    let real = path.canonicalize().ok()?;
    let working_directory = std::env::current_dir().ok().filter(|_| path.is_relative());
    let relative = working_directory.and_then(|directory| real.strip_prefix(directory).ok().map(Path::to_owned));
    Some(relative.unwrap_or(real))
}

/// Returns the normalized absolute spelling of a path, which need not exist.
pub fn absolute(path: &Path) -> PathBuf {
    normalize(&std::env::current_dir().unwrap_or_default().join(path))
}

/// Makes an absolute path relative to the working directory. A path outside both that directory and its repository
/// stays absolute.
pub fn shorten(path: &Path) -> PathBuf {
    let working_directory = absolute(Path::new("."));
    let depth = working_directory.ancestors().position(|directory| directory.join(".git").exists()).unwrap_or(0);
    let mut starts = working_directory.ancestors().take(depth + 1).enumerate();
    let relative =
        starts.find_map(|(up, start)| Some(Path::new(&"../".repeat(up)).join(path.strip_prefix(start).ok()?)));
    normalize(relative.as_deref().unwrap_or(path))
}

/// Returns whether a path in a Flux or Argo CD object, such as `./`, means the root of the repository.
pub fn is_root(path: &str) -> bool {
    path.trim_matches(['.', '/']).is_empty()
}

/// Returns a path as reports show it.
pub fn display(path: &Path) -> String {
    normalize(path).display().to_string()
}

/// Returns the location of a file as a whole.
pub fn first_line(path: &Path) -> Location {
    Location { file: display(path), line: 1 }
}

/// Reports a path as not tested. `kind` says what is at the path, such as `directory`.
pub fn skipped(kind: &str, path: &Path, reason: String) -> Skipped {
    Skipped { what: format!("{kind} {}", path.display()), location: first_line(path), reason }
}

/// Returns a path that a program cannot mistake for an option, a URL or the name of a repository.
pub fn as_argument(path: &Path) -> PathBuf {
    Path::new(".").join(path)
}

/// Formats a path for a shell command that the user runs. The result cannot be mistaken for an option.
pub fn as_shell_argument(path: &str) -> String {
    shell_word(&if path.starts_with('-') { format!("./{path}") } else { path.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_normalized() {
        for (path, expected) in [
            ("./a/b.yaml", "a/b.yaml"),
            ("overlays/prod/../../base/./cm.yaml", "base/cm.yaml"),
            ("a/..", "."),
            ("../../a/", "../../a"),
            ("/a/../b", "/b"),
        ] {
            assert_eq!(display(Path::new(path)), expected);
        }
    }
}

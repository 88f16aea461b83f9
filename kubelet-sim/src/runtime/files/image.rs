//! The files of an image before anything runs in it. The contents of most images are unknown, but all images have the
//! same standard directories, and some of those are empty. Performs no I/O.

/// The known contents of an image.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Contents {
    /// Only the standard system files.
    #[default]
    System,
    /// The system files and an application, which may be at any path.
    Application,
}

/// The state of a path in an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layer {
    /// A directory.
    Folder,
    /// A symbolic link.
    Link(&'static str),
    /// The path does not exist.
    Missing,
    /// The path may or may not exist.
    Unknown,
}

/// The directories that every image has.
pub const FOLDERS: [&str; 26] = [
    "/bin",
    "/dev",
    "/etc",
    "/home",
    "/lib",
    "/media",
    "/mnt",
    "/opt",
    "/proc",
    "/root",
    "/run",
    "/sbin",
    "/srv",
    "/sys",
    "/tmp",
    "/usr",
    "/usr/bin",
    "/usr/lib",
    "/usr/local",
    "/usr/share",
    "/var",
    "/var/cache",
    "/var/lib",
    "/var/log",
    "/var/run",
    "/var/tmp",
];

/// The directories that have content in every image.
const FULL: [&str; 9] = ["/bin", "/dev", "/etc", "/lib", "/proc", "/sbin", "/sys", "/usr", "/var"];
/// The directories that are empty in every image.
const EMPTY: [&str; 5] = ["/media", "/mnt", "/run", "/tmp", "/var/tmp"];

/// Returns what an image has at a canonical path.
pub fn layer(path: &str, contents: Contents) -> Layer {
    let is_below = |folder: &str| path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'));
    if path == "/var/run" {
        Layer::Link("/run")
    } else if FOLDERS.contains(&path) {
        Layer::Folder
    } else if EMPTY.iter().any(|folder| is_below(folder)) {
        Layer::Missing
    } else if contents == Contents::Application || FULL.iter().any(|folder| is_below(folder)) {
        Layer::Unknown
    } else {
        Layer::Missing
    }
}

/// Returns whether an unknown path could plausibly be a directory. In temporary directories, applications create files
/// but rarely subdirectories.
pub fn may_be_folder(path: &str) -> bool {
    layer(path, Contents::Application) != Layer::Missing
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn some_folders_are_known() {
        use Layer::{Folder, Link, Missing, Unknown};
        for (path, system, application) in [
            ("/tmp", Folder, Folder),
            ("/tmp/ready", Missing, Missing),
            ("/var/run", Link("/run"), Link("/run")),
            ("/var/tmp/x/y", Missing, Missing),
            ("/etc/nginx/nginx.conf", Unknown, Unknown),
            ("/usr/bin/x", Unknown, Unknown),
            ("/data", Missing, Unknown),
            ("/app/config.json", Missing, Unknown),
            ("/tmpx", Missing, Unknown),
        ] {
            let found = [Contents::System, Contents::Application].map(|contents| layer(path, contents));
            assert_eq!(found, [system, application], "{path}");
        }
    }
}

//! The files of a simulated image before anything runs in it. The real contents of most images are unknown. However,
//! all images have the same standard directories, and some of those are known to be empty. Performs no I/O.

/// What an image is assumed to contain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ImageContents {
    /// Only the standard system files.
    #[default]
    SystemFiles,
    /// The system files and an application, which may be at any path.
    Application,
}

/// The state of a path in an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ImageEntry {
    /// A directory.
    Directory,
    /// A symbolic link.
    Link(&'static str),
    /// The path does not exist.
    Missing,
    /// The path may or may not exist.
    Unknown,
}

/// The directories that every image has.
pub const DIRS: [&str; 26] = [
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
const POPULATED_DIRS: [&str; 9] = ["/bin", "/dev", "/etc", "/lib", "/proc", "/sbin", "/sys", "/usr", "/var"];
/// The directories that are empty in every image.
const EMPTY_DIRS: [&str; 5] = ["/media", "/mnt", "/run", "/tmp", "/var/tmp"];

/// Returns what an image has at a canonical path.
pub fn image_entry(path: &str, contents: ImageContents) -> ImageEntry {
    let is_below = |dir: &str| path.strip_prefix(dir).is_some_and(|rest| rest.starts_with('/'));
    if path == "/var/run" {
        ImageEntry::Link("/run")
    } else if DIRS.contains(&path) {
        ImageEntry::Directory
    } else if EMPTY_DIRS.iter().any(|dir| is_below(dir)) {
        ImageEntry::Missing
    } else if contents == ImageContents::Application || POPULATED_DIRS.iter().any(|dir| is_below(dir)) {
        ImageEntry::Unknown
    } else {
        ImageEntry::Missing
    }
}

/// Returns whether a path whose existence is unknown could plausibly be a directory. This is false inside temporary
/// directories, where applications create files but rarely subdirectories.
pub fn may_be_dir(path: &str) -> bool {
    image_entry(path, ImageContents::Application) != ImageEntry::Missing
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_entry_knows_standard_directories() {
        use ImageEntry::{Directory, Link, Missing, Unknown};
        for (path, system, application) in [
            ("/tmp", Directory, Directory),
            ("/tmp/ready", Missing, Missing),
            ("/var/run", Link("/run"), Link("/run")),
            ("/var/tmp/x/y", Missing, Missing),
            ("/etc/nginx/nginx.conf", Unknown, Unknown),
            ("/usr/bin/x", Unknown, Unknown),
            ("/data", Missing, Unknown),
            ("/app/config.json", Missing, Unknown),
            ("/tmpx", Missing, Unknown),
        ] {
            let found =
                [ImageContents::SystemFiles, ImageContents::Application].map(|contents| image_entry(path, contents));
            assert_eq!(found, [system, application], "{path}");
        }
    }
}

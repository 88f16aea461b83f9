//! The parts of the host's file system that every sandbox can read.

use std::fs;
use std::path::PathBuf;

/// The directories that contain the host's programs and libraries.
pub const SYSTEM_DIRECTORIES: [&str; 6] = ["/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64"];
/// The devices of a container.
pub const DEVICES: [&str; 6] = ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"];
/// Additional paths that system programs need.
const SYSTEM_FILES: [&str; 6] =
    ["/etc/ld.so.cache", "/etc/alternatives", "/etc/ssl/certs", "/etc/services", "/etc/protocols", "/nix/store"];
/// Name prefixes of the directories in `/etc` that interpreters need, such as `/etc/python3.12`. Distributions link to
/// them from `/usr`.
const INTERPRETER_PREFIXES: [&str; 3] = ["java", "perl", "python"];

/// Returns the existing paths outside [`SYSTEM_DIRECTORIES`] that the host's programs need.
pub fn system_files() -> Vec<PathBuf> {
    let interpreters = fs::read_dir("/etc").into_iter().flatten().flatten().filter(|entry| {
        INTERPRETER_PREFIXES.iter().any(|prefix| entry.file_name().to_string_lossy().starts_with(prefix))
    });
    let fixed = SYSTEM_FILES.iter().map(PathBuf::from);
    fixed.chain(interpreters.map(|entry| entry.path())).filter(|path| path.exists()).collect()
}

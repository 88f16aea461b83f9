//! The parts of the host's file system that every sandbox can read.

/// The directories that contain the host's programs and libraries.
pub const SYSTEM_DIRECTORIES: [&str; 6] = ["/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64"];

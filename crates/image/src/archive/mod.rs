//! Reads `docker save` archives and OCI layouts, each as a tar file or as a directory.
//!
//! `files` opens the files of an archive without extracting it. `contents` finds the images in those files.

mod contents;
mod files;
#[cfg(test)]
mod tests;

pub use contents::Listed;
pub use files::Archive;

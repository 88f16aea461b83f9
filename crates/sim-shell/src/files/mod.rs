//! The file system of a simulated container. No path that the container uses can escape this file system.
//!
//! - `walk` resolves a path one component at a time.
//! - `tree` maps each component to a directory on the host (`host`), a volume, or a directory of the image (`image`).
//! - `reading` and `writing` implement the file operations of commands.
//! - `space` enforces the quota, and `limits` fills `/sys/fs/cgroup`.

mod error;
mod host;
mod image;
mod limits;
mod reading;
mod space;
mod tree;
mod walk;
mod writing;

pub use error::FileError;
pub use image::ImageContents;
pub(crate) use image::may_be_dir;
pub use reading::{FileKind, Info, Listing};
pub use tree::{Files, View};
pub use walk::LastLink;
pub use writing::{FileWriter, WriteMode};

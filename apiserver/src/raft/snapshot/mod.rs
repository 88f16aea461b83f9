//! Snapshots of the whole state. Each is written to a checksummed temporary file and then renamed. Members that lag too
//! far behind receive the same file.

mod blocks;
mod file;
mod folder;
mod stream;

pub use blocks::BlockWriter;
pub use file::{Contents, read, read_from, write};
pub use folder::SnapshotFolder;
pub use stream::chunks;

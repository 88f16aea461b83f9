//! Snapshots of the whole state. Each is written to a checksummed temporary file and then renamed. Members that lag too
//! far behind receive the same file.

mod blocks;
mod dir;
mod file;
mod stream;

pub use blocks::BlockWriter;
pub use dir::SnapshotDirectory;
pub use file::{Contents, read, read_from, write};
pub use stream::chunks;

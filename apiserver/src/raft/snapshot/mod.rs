//! Snapshots of the whole state. Each snapshot is written with checksums to a temporary file, which is then renamed.
//! The leader sends the same file to members that lag too far behind.

mod blocks;
mod dir;
mod file;
mod stream;

pub use blocks::BlockWriter;
pub use dir::SnapshotDirectory;
pub use file::{Contents, read, read_from, write};
pub use stream::chunks;

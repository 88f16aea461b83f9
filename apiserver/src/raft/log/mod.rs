//! The Raft log on disk: segments of checksummed frames, with one frame and one fsync for all waiting writes.
//!
//! `frame` defines the frame format, `record` a frame's content, and `segment` the file header. `recover` reads the log
//! after a crash, `writer` is the only thread that writes, and `mark` records how many frames are durable. `window`
//! indexes the entries and caches the latest in memory, and `storage` implements openraft's interface. `tear` injects a
//! torn write. `docs/decisions/0001-own-log.md` explains why Squall has its own log.

mod dir;
mod frame;
mod limits;
mod mark;
mod record;
mod recover;
mod segment;
mod storage;
mod tear;
mod window;
mod writer;

pub use dir::{LogDirectory, LogInitialized};
pub use frame::write as frame_into;
pub use limits::LogLimits;
pub use recover::{CANNOT_RECOVER, read as read_segments};
pub use segment::header as segment_header;
pub use storage::LogStorage;
pub use tear::tear;
pub use window::EntryLookup;

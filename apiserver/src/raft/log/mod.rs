//! The Raft log on disk. The log consists of files called segments, and a segment consists of checksummed frames. All
//! writes that are waiting go into one frame, which needs one fsync. `docs/decisions/index.md` explains why
//! Squall has its own log.
//!
//! - `frame` defines the frame format, `record` defines the content of a frame, and `segment` defines the file header.
//! - `recover` reads the log after a restart or crash.
//! - `writer` is the only thread that writes, and `mark` records how many frames are durable.
//! - `window` indexes the entries and caches the latest ones in memory.
//! - `storage` implements openraft's interface.
//! - `tear` injects a torn write for tests.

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
pub use storage::{CommandReader, LogStorage};
pub use tear::tear;
pub use window::EntryLookup;

//! The cache directory, which all Squall processes of a user share. It is a stored format:
//!
//! ```text
//! cache-version          the format's version
//! cache.lock             shared during an update, exclusive during a prune
//! images/HEX/            an image, by its ID
//!     root/              the flattened layers
//!     config.json        the configuration blob
//!     metadata           owners, modes and capabilities
//!     image.json         an `ImageRecord`, with a shared lock while the image is in use
//! names/HEX              a `NameRecord`, by the hash of the name
//! blobs/HEX              a downloaded layer, by its digest
//! locks/HEX              exclusive while a name, an image or a blob is being added
//! tmp/                   unfinished work
//! ```
//!
//! Everything is written in `tmp` and then renamed, so a reader sees a complete item or none.

mod directory;
mod inventory;
mod update;

pub use directory::{Cache, NameRecord, Source};
pub use inventory::{Pruned, Summary};
pub use update::Update;

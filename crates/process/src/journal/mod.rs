//! The journal: every change of the store by revision, with its author, in files that can be read while they grow.
//!
//! A journal is a chain of files. Each begins with the store's whole state at a revision and continues with the changes
//! after it, so that one file can be read alone, and several one after another. `files` appends, and `player` reads. Between
//! them, `frame` finds damage, and `packing` stores a value by its difference to the one before.

mod files;
mod frame;
mod packing;
mod player;
mod record;

pub use files::{Files, Position, Written, list};
pub use frame::Damage;
pub use player::{Change, Player, Step, Value};
pub use squall_proto::squall::journal::v1::{Author, Election};

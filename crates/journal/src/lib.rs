//! The journal: every change to the store by revision, with its author, in files that can be read while they grow.
//!
//! A journal is a sequence of files. Each file starts with a full state of the store at some revision, followed by the
//! later changes, so a file can be read alone or in sequence with others. `files` appends, and `player` reads. Both use
//! `frame` to detect corruption, and `packing` to store a value as a delta from its previous value.

// This crate reads numbers from untrusted input.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod files;
mod frame;
mod packing;
mod player;
mod record;

pub use files::{Files, NewChange, Position, list};
pub use frame::Damage;
pub use player::{Change, Player, Step, Value};
pub use squall_proto::squall::journal::v1::{Author, Election};

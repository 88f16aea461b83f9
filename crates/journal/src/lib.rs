//! The journal records every change to the store, with its revision and its author. Its files can be read while they
//! grow.
//!
//! A journal is a sequence of files. Each file starts with a full state of the store at some revision, followed by the
//! later changes. A file can therefore be read alone or in sequence with others.
//!
//! The `files` module writes a journal, and the `player` module reads it. The `frame` module detects corruption. The
//! `packing` module stores each value as a delta from its previous value.

// This crate does arithmetic on numbers from untrusted input, so overflow must be handled explicitly.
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

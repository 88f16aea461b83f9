//! A compact binary encoding for the messages between the runner and the simulator. The encoding has no versions,
//! so only the build that wrote a message may read it.
//!
//! Unlike the JSON of reports, it keeps every field. The macros in `codec` list all fields and variants of a type, so
//! one that is added later is a compile error until it is listed.
//!
//! - `codec` has the trait, and implements it for standard types.
//! - `referee` implements it for histories, evidence and verdicts.

mod codec;
mod referee;

pub use codec::{Wire, decode, encode, put_bytes, take_bytes};

pub(crate) use crate::{wire_enum, wire_json, wire_struct};

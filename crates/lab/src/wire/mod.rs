//! A compact binary encoding for the messages between the runner and the simulator. Both are the same build, so the
//! encoding has no versions and is never stored.
//!
//! Unlike the JSON of reports, it keeps every field. The macros in `codec` list all fields and variants of a type, so
//! one that is added later is a compile error until it is listed.
//!
//! - `codec` has the trait, and implements it for standard types.
//! - `referee` implements it for histories, evidence and verdicts.

mod codec;
mod referee;

pub use codec::{Wire, decode, encode};
pub(crate) use codec::{wire_enum, wire_json, wire_struct};

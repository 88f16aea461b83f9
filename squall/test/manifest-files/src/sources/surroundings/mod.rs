//! Lets each [target](crate::target) *borrow* objects: it gets a copy of what it needs from the rest of its environment.
//!
//! `keys` says what a target needs and offers, and `offers` matches the two. `callees` makes the stand-ins for the Services
//! that a target calls. `definitions` reads the CRDs that the user names, and `lapses` and `unlisted` find what cannot be
//! resolved.

mod callees;
mod definitions;
mod keys;
mod lapses;
mod offers;
mod unlisted;

pub use definitions::definitions;
pub use keys::{ATTACHED_KINDS, is_namespace_wide, named_objects, selects};
pub use lapses::{missing_objects, overlaps};
pub use offers::{Offers, add_products, share};
pub use unlisted::Unlisted;

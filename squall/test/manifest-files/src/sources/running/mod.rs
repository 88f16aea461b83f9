//! Takes the old version of each [target](crate::target), and the rest of its environment, from a cluster. The caller reads
//! the cluster.
//!
//! `collections` says what to read, and `attach` finds each target's live objects. The other live objects are lent to the
//! targets, with each quota reduced by `quotas`. `obstacles` finds what the cluster would refuse.

mod attach;
mod collections;
mod obstacles;
mod quotas;

pub use attach::attach;
pub use collections::{Collection, Listings, collections};

//! The file system of a simulated container. No path that the container uses can escape it.
//!
//! `walk` resolves a path one component at a time, and `tree` maps each component to a `host` directory, a volume, or a
//! directory of the `image`. `reading` and `writing` implement the file operations of commands, within the quota that
//! `space` enforces.

mod changing;
mod image;
mod machine;
mod problem;
mod reading;
mod space;
mod tree;
mod walk;

pub use changing::{How, Written};
pub use image::{Contents, may_be_folder};
pub use problem::Problem;
pub use reading::{Info, Listing, Nature};
pub use tree::{Files, View};
pub use walk::Last;

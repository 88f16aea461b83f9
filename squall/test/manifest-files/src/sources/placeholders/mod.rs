//! Fills in the `${VAR}` placeholders that `envsubst` would replace before the manifests are applied.
//!
//! The process environment is never read: the result must not depend on the machine, and must not reveal its secrets.

mod field;
mod fill;
mod invent;
pub mod sops;
mod substitute;
mod syntax;

pub use field::has_template_directive;
pub use fill::{Assumed, fill};
pub use substitute::{required_variables, substitute};
pub use syntax::{masked, parse_with_placeholders};

//! The cases of the rules of `squall test`. `CONTRIBUTING.md` describes how to write one.

mod case;
mod image;
pub mod snapshot;

pub use case::{Case, RULES_DIR, Run, has_helm};

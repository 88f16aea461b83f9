//! The configuration that objects pass to programs: files, variables, arguments, scripts and fields of custom kinds.
//!
//! Kubernetes accepts any text in these places. `texts` finds those texts, `syntax` checks the syntax of a text, and
//! `damage` compares two versions of a text. Nothing here knows what a particular program accepts.

mod damage;

mod syntax;
#[cfg(test)]
mod tests;
mod texts;

pub use damage::{Damage, damages};

pub use texts::{Text, Texts, texts};

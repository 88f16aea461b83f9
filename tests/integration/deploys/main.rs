//! Sweeps of Helm and of the scripts around it. They take minutes, because the programs wait in real time.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

mod project;
mod readme;
mod script;
mod wrappers;

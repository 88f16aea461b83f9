//! What the files of a real image reveal about a container.
//!
//! `files` looks up programs as the container would. `first_process` follows the container's command through shells and
//! entry scripts. `defects` finds what keeps the container from working.

pub mod defects;
pub mod files;
pub mod first_process;

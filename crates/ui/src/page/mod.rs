//! The web page, made of a picture and its surroundings by pure functions.
//!
//! `document` is the frame, which is sent once; `region` finds what changed since. All text is escaped by `maud`.

mod console;
mod document;
mod events;
mod lessons;
mod members;
mod nodes;
mod pods;
mod region;
mod workloads;
mod write;

use std::sync::Arc;

use squall_process::journal::Change;

use crate::lesson::Language;
use crate::picture::Picture;
use crate::surroundings::Surroundings;

pub use document::document;
pub use region::{Region, Sent};

/// Returns the page as it is now.
#[must_use]
pub fn live(picture: &Picture, around: &Surroundings, language: Language) -> Vec<Region> {
    vec![
        lessons::region(around, language),
        members::summary(picture, around),
        members::region(around),
        members::faults(around),
        workloads::region(picture, true),
        console::load(picture, around),
        nodes::region(picture, Some(around)),
        console::commands(around),
        events::region(picture),
    ]
}

/// Returns the page as it was at a revision, with the change that made it, and what its author had not been shown. The
/// processes of that time are not known.
#[must_use]
pub fn past(picture: &Picture, change: Option<&Change>, unseen: Option<&[Arc<Change>]>) -> Vec<Region> {
    vec![
        write::region(picture, change, unseen),
        workloads::region(picture, false),
        nodes::region(picture, None),
        events::region(picture),
    ]
}

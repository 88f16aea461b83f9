//! One change: who made it, and what it changed.

use std::sync::Arc;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use maud::{Markup, html};
use squall_api::Kind;
use squall_process::journal::Change;

use super::region::Region;
use crate::picture::Picture;
use crate::summary::{Summary, writer};

/// More fields are only counted.
const MOST: usize = 12;

/// The change that made the picture's revision.
pub fn region(picture: &Picture, change: Option<&Change>, unseen: Option<&[Arc<Change>]>) -> Region {
    let content = html! {
        h3 { "Revision " (picture.revision) }
        @match change {
            Some(change) => (of_change(change)),
            None => p.soft { "The journal begins here." },
        }
        @if let Some(unseen) = unseen { (had_been_shown(unseen)) }
    };
    Region::of_one("write", &content)
}

/// How much of the cluster the author knew.
fn had_been_shown(unseen: &[Arc<Change>]) -> Markup {
    html! {
        @if unseen.is_empty() {
            p.soft { "Its author had been shown every earlier change of pods, workloads and nodes." }
        } @else {
            p.unseen { "Its author decided without " (unseen.len()) " earlier changes, which it had not been shown yet:" }
            ul.fields {
                @for change in unseen.iter().rev().take(MOST) {
                    li { (change.revision) " " (change.key) " by " (writer(&change.author)) }
                }
                @if unseen.len() > MOST { li.soft { "and " (unseen.len().saturating_sub(MOST)) " more" } }
            }
        }
    }
}

fn of_change(change: &Change) -> Markup {
    let time = Timestamp::from_millisecond(change.author.time_ms).unwrap_or_default();
    let (collection, rest) = change.key.split_once('/').unwrap_or((&change.key, ""));
    let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
    let kind = Kind::find(group, plural).map(Kind::stored);
    let summary = Summary::of(kind, change);
    let fields: Vec<String> = summary.iter().flat_map(Summary::notable).collect();
    html! {
        p {
            time { (time.to_zoned_datetime(TimeZone::system()).strftime("%H:%M:%S%.3f")) }
            " " strong { (writer(&change.author)) }
            " " (summary.as_ref().map_or("changed", |summary| summary.did)) " " strong { (collection) " " (rest) }
        }
        ul.fields {
            @for field in fields.iter().take(MOST) { li { (field) } }
            @if fields.len() > MOST { li.soft { "and " (fields.len().saturating_sub(MOST)) " more fields" } }
        }
        @if change.value.is_some() && kind.is_some_and(squall_why::explains) {
            button.why data-why=(change.key) { "why was it so?" }
        }
    }
}

//! The web page, made of a picture and its surroundings by pure functions.
//!
//! `document` is the frame, which is sent once; `region` finds what changed since. The stage has the control `plane`, the
//! `nodes` with their `pods`, and the `wires` to them and to the users; below it is the `strip` of requests. Beside it stand
//! `lessons`, `workloads`, the `console`, and in the past the `write`. A `card` has what can be done to a thing. All text is
//! escaped by `maud`.

mod card;
mod console;
mod document;
mod lessons;
mod nodes;
mod plane;
mod pods;
mod region;
mod strip;
mod wires;
mod workloads;
mod write;

use std::sync::Arc;

use maud::{Markup, html};
use squall_process::journal::Change;

use crate::language::{Language, Text};
use crate::marks::Mark;
use crate::picture::{App, Picture, Service};
use crate::sentence::Sentence;
use crate::surroundings::Surroundings;
use crate::users::Recent;

pub use card::card;
pub use document::{Delivery, document};
pub use region::{Region, Sent};

/// The rights of a browser.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seat {
    /// It may do what the cluster's administrator may.
    Driver,
    /// It sees no commands, values of fields or messages, which may have secrets, and does nothing.
    Watcher,
}

/// The language and the rights of a browser.
#[derive(Debug, Clone, Copy)]
pub struct Audience {
    pub language: Language,
    pub seat: Seat,
}

/// The moment that is shown.
#[derive(Debug, Clone, Copy)]
pub enum Moment<'a> {
    /// The present.
    Now,
    /// The past, with the change that made it, and the changes that its author had not been shown.
    Past(Option<&'a Change>, Option<&'a [Arc<Change>]>),
}

/// Everything that is drawn.
pub struct Scene<'a> {
    picture: &'a Picture,
    around: &'a Surroundings,
    moment: Moment<'a>,
    language: Language,
    seat: Seat,
    apps: Vec<App<'a>>,
    /// The service that users ask, and what became of their last requests.
    asked: Option<(&'a Service, Recent<'a>)>,
}

impl<'a> Scene<'a> {
    /// A picture with its surroundings.
    pub fn of(picture: &'a Picture, around: &'a Surroundings, moment: Moment<'a>, audience: Audience) -> Self {
        let load = around.load.as_ref();
        let asked = load.and_then(|load| Some((picture.service(&load.service)?, Recent::of(&load.periods))));
        Self { picture, around, moment, language: audience.language, seat: audience.seat, apps: picture.apps(), asked }
    }

    /// Returns the regions of the page, with these marks on the strip.
    pub fn regions(&self, marks: &[Mark]) -> Vec<Region> {
        let mut regions = vec![
            plane::summary(self),
            plane::region(self),
            nodes::region(self),
            wires::front(self),
            wires::region(self),
            strip::region(self, marks),
            strip::on_slider(self, marks),
            workloads::region(self),
            plane::faults(self),
            console::events(self),
        ];
        match self.moment {
            Moment::Now => regions.extend([lessons::region(self), lessons::answer(self), console::commands(self)]),
            Moment::Past(change, unseen) => regions.push(write::region(self, change, unseen)),
        }
        regions
    }

    fn text(&self, text: Text) -> &'static str {
        self.language.of(text)
    }

    /// Whether the browser can change what it is shown.
    fn can_act(&self) -> bool {
        self.seat == Seat::Driver && matches!(self.moment, Moment::Now)
    }

    fn sentence(&self, app: &App<'_>) -> Sentence<'a> {
        let asked = self.asked.as_ref().filter(|(service, _)| app.pods.iter().any(|pod| service.selects(pod)));
        Sentence::of(app, self.around, asked.map(|(_, recent)| recent), self.language)
    }

    /// A button that sends one field, for those who may.
    fn button(&self, class: &str, (name, value): (&str, &str), words: &str) -> Markup {
        html! {
            @if self.can_act() { form method="post" action="do" { button class=(class) name=(name) value=(value) { (words) } } }
        }
    }
}

/// Names the namespace only if it is not the usual one.
fn place(namespace: &str, name: &str) -> String {
    if namespace == "default" { name.to_owned() } else { format!("{namespace}/{name}") }
}

/// Returns a time in milliseconds since 1970 as the clock of this machine shows it.
fn clock(time: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(time).unwrap_or_default();
    time.to_zoned_datetime(jiff::tz::TimeZone::system()).strftime("%H:%M:%S").to_string()
}

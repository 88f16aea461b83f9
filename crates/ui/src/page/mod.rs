//! Renders the web page from a [`ClusterView`] and its [`Environment`], using pure functions.
//!
//! `document` is the page skeleton, which is sent once, and `region` computes what has changed since. The cluster
//! diagram shows the control `plane`, the `nodes` with their `pods`, and the `wires` between them. Below the diagram is
//! the `request_chart`. The sidebar has `lessons`, `workloads`, the `console`, and, for a past revision, the `write`
//! that produced it. A `card` is a popup with the actions for one element. `maud` escapes all text.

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

/// The access level of a browser.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seat {
    /// Can do everything that a cluster administrator can.
    Driver,
    /// Cannot act, and does not see commands, field values or messages, which may contain secrets.
    Watcher,
}

/// The language and access level of a browser.
#[derive(Debug, Clone, Copy)]
pub struct Audience {
    pub language: Language,
    pub seat: Seat,
}

/// The point in time that is shown.
#[derive(Debug, Clone, Copy)]
pub enum Moment<'a> {
    /// The present.
    Now,
    /// A past revision, with the change that produced it and the changes that its author had not seen.
    Past(Option<&'a Change>, Option<&'a [Arc<Change>]>),
}

/// Everything that is needed to render the page.
pub struct Scene<'a> {
    picture: &'a Picture,
    around: &'a Surroundings,
    moment: Moment<'a>,
    language: Language,
    seat: Seat,
    apps: Vec<App<'a>>,
    /// The Service that is under load, and the results of its recent requests.
    asked: Option<(&'a Service, Recent<'a>)>,
}

impl<'a> Scene<'a> {
    /// Creates the context for a view and its environment.
    pub fn of(picture: &'a Picture, around: &'a Surroundings, moment: Moment<'a>, audience: Audience) -> Self {
        let load = around.load.as_ref();
        let asked = load.and_then(|load| Some((picture.service(&load.service)?, Recent::of(&load.periods))));
        Self { picture, around, moment, language: audience.language, seat: audience.seat, apps: picture.apps(), asked }
    }

    /// Renders all regions of the page, with `marks` on the request chart and the slider.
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

    /// Returns whether the browser can perform actions.
    fn can_act(&self) -> bool {
        self.seat == Seat::Driver && matches!(self.moment, Moment::Now)
    }

    fn sentence(&self, app: &App<'_>) -> Sentence<'a> {
        let asked = self.asked.as_ref().filter(|(service, _)| app.pods.iter().any(|pod| service.selects(pod)));
        Sentence::of(app, self.around, asked.map(|(_, recent)| recent), self.language)
    }

    /// Renders a button that submits one form field, if the browser can perform actions.
    fn button(&self, class: &str, (name, value): (&str, &str), words: &str) -> Markup {
        html! {
            @if self.can_act() { form method="post" action="do" { button class=(class) name=(name) value=(value) { (words) } } }
        }
    }
}

/// Formats `namespace/name`, omitting the `default` namespace.
fn place(namespace: &str, name: &str) -> String {
    if namespace == "default" { name.to_owned() } else { format!("{namespace}/{name}") }
}

/// Formats a time in Unix milliseconds in this machine's time zone.
fn clock(time: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(time).unwrap_or_default();
    time.to_zoned_datetime(jiff::tz::TimeZone::system()).strftime("%H:%M:%S").to_string()
}

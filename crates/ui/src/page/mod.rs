//! Renders the web page from a [`ClusterView`] and its [`Environment`], using pure functions. The `maud` crate escapes
//! all text.
//!
//! - `document` is the page skeleton, which is sent once. `region` computes what has changed since then.
//! - `plane`, `nodes`, `pods` and `wires` draw the cluster diagram: the control plane, the nodes, their pods and the
//!   connecting lines.
//! - `request_chart` draws the chart below the diagram.
//! - `lessons`, `workloads`, `routes` and `console` fill the sidebar. For a past revision, `write` adds the change that
//!   produced it.
//! - `card` draws a popup with the actions for one element.

mod card;
mod console;
mod document;
mod lessons;
mod nodes;
mod plane;
mod pods;
mod region;
mod request_chart;
mod routes;
mod wires;
mod workloads;
mod write;

use std::sync::Arc;

use maud::{Markup, html};
use squall_journal::Change;
use squall_why::ContainerOutput;

use crate::environment::Environment;
use crate::language::{Language, Text};
use crate::load::Recent;
use crate::marks::Mark;
use crate::status_line::StatusLine;
use crate::view::{App, ClusterView, Service};

pub use card::card;
pub use document::{Delivery, document};
pub use region::{ClientState, Region};

/// The access level of a browser.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// Can do everything that a cluster administrator can.
    Admin,
    /// Cannot act, and does not see commands, field values or messages, which may contain secrets.
    ReadOnly,
}

/// The language and access level of a browser.
#[derive(Debug, Clone, Copy)]
pub struct ViewOptions {
    pub language: Language,
    pub access: Access,
    /// How much of a container's own text an administrator sees.
    pub container_output: ContainerOutput,
}

/// The point in time that is shown.
#[derive(Debug, Clone, Copy)]
pub enum Moment<'a> {
    /// The present.
    Now,
    /// A point of the past.
    Past {
        /// Its time in Unix milliseconds, or 0 if that is unknown.
        time: i64,
        /// The change that produced its revision.
        change: Option<&'a Change>,
        /// The earlier changes that the author of that change had not yet seen.
        unseen: Option<&'a [Arc<Change>]>,
    },
}

/// Everything that is needed to render the page.
pub struct RenderContext<'a> {
    view: &'a ClusterView,
    env: &'a Environment,
    moment: Moment<'a>,
    language: Language,
    access: Access,
    container_output: ContainerOutput,
    apps: Vec<App<'a>>,
    /// The Service that is under load, and the results of its recent requests.
    under_load: Option<(&'a Service, Recent<'a>)>,
}

impl<'a> RenderContext<'a> {
    /// Creates the context for a view and its environment.
    pub fn of(view: &'a ClusterView, env: &'a Environment, moment: Moment<'a>, options: ViewOptions) -> Self {
        let load = env.load.as_ref();
        let under_load = load.and_then(|load| Some((view.service(&load.service)?, Recent::of(&load.periods))));
        let ViewOptions { language, access, container_output } = options;
        Self { view, env, moment, language, access, container_output, apps: view.apps(), under_load }
    }

    /// Renders all regions of the page, with `marks` on the request chart and the slider.
    pub fn regions(&self, marks: &[Mark]) -> Vec<Region> {
        let mut regions = vec![
            plane::summary(self),
            plane::region(self),
            nodes::region(self),
            wires::front(self),
            wires::region(self),
            request_chart::region(self, marks),
            request_chart::on_slider(self, marks),
            request_chart::shown_time(self),
            workloads::region(self),
            routes::region(self),
            plane::faults(self),
            console::events(self),
        ];
        match self.moment {
            Moment::Now => regions.extend([lessons::region(self), lessons::test_output(self), console::commands(self)]),
            Moment::Past { change, unseen, .. } => regions.push(write::region(self, change, unseen)),
        }
        regions
    }

    fn text(&self, text: Text) -> &'static str {
        self.language.select(text)
    }

    /// Returns whether the browser can perform actions.
    fn can_act(&self) -> bool {
        self.access == Access::Admin && matches!(self.moment, Moment::Now)
    }

    fn status_line(&self, app: &App<'_>) -> StatusLine<'a> {
        let under_load =
            self.under_load.as_ref().filter(|(service, _)| app.pods.iter().any(|pod| service.selects(pod)));
        StatusLine::of(app, self.env, under_load.map(|(_, recent)| recent), self.language)
    }

    /// Renders a button that submits one form field, if the browser can perform actions.
    fn button(&self, class: &str, name: &str, value: &str, label: &str) -> Markup {
        html! {
            @if self.can_act() { form method="post" action="do" { button class=(class) name=(name) value=(value) { (label) } } }
        }
    }
}

/// Formats `namespace/name`, omitting the `default` namespace.
fn qualified_name(namespace: &str, name: &str) -> String {
    if namespace == "default" { name.to_owned() } else { format!("{namespace}/{name}") }
}

/// Formats a time in Unix milliseconds in this machine's time zone.
fn clock(time: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(time).unwrap_or_default();
    time.to_zoned_datetime(jiff::tz::TimeZone::system()).strftime("%H:%M:%S").to_string()
}

//! Renders pods. The color shows the version, and the fill shows the state.

use std::collections::BTreeMap;
use std::fmt::Write;

use maud::{Markup, html};
use squall_lab::faults::ledger::Nature;

use super::RenderContext;
use crate::abbreviation::{labels, short_version};
use crate::language::{Language, Text};
use crate::view::{Counts, Palette, Pod, PodState};

/// The number of cells in a row. Each cell is one pod, and cells are `CELL_PITCH` SVG units apart.
const CELLS_PER_ROW: usize = 10;
const CELL_PITCH: usize = 8;

/// The number of characters that fit inside a pod, and below it.
const VERSION_WIDTH: usize = 12;
const CAPTION_WIDTH: usize = 16;

/// The abbreviations of the versions and the names of all pods.
#[derive(Default)]
pub struct Labels {
    versions: BTreeMap<String, String>,
    names: BTreeMap<String, String>,
}

impl Labels {
    pub fn of(ctx: &RenderContext<'_>) -> Self {
        let pods = || ctx.view.pods.values();
        Self {
            versions: labels(pods().map(|pod| short_version(&pod.version)), VERSION_WIDTH),
            names: labels(pods().map(|pod| app_name(pod, ctx).to_owned()), CAPTION_WIDTH),
        }
    }
}

/// Returns the name of a pod's workload, or of the pod itself if it has none.
fn app_name<'a>(pod: &'a Pod, ctx: &RenderContext<'a>) -> &'a str {
    let app = ctx.apps.iter().find(|app| app.pods.iter().any(|own| std::ptr::eq(*own, pod)));
    app.map_or(&pod.name, |app| app.name)
}

/// Returns the CSS classes for a version's color.
pub fn color_class(version: &str, palette: &Palette) -> String {
    match palette.color(version) {
        None => "unknown".to_owned(),
        Some(color) if color.shade() == 0 => format!("v{}", color.hue()),
        Some(color) => format!("v{} shade{}", color.hue(), color.shade()),
    }
}

/// Returns the label for a state.
pub const fn label(state: PodState) -> Text {
    match state {
        PodState::Ready => ["ready", "준비됨"],
        PodState::Unready => ["not ready", "준비 안 됨"],
        PodState::Terminating => ["terminating", "종료 중"],
        PodState::Failing => ["failing", "오류"],
        PodState::Finished => ["finished", "종료됨"],
    }
}

/// Returns the id of a pod's element, which is its key in the store.
pub fn id(pod: &Pod) -> String {
    format!("pods/{}/{}", pod.namespace, pod.name)
}

/// Returns whether the pod's last response was an error.
pub fn returns_errors(pod: &Pod, ctx: &RenderContext<'_>) -> bool {
    let under_load = ctx.under_load.as_ref().filter(|(service, _)| service.namespace == pod.namespace);
    under_load.is_some_and(|(_, recent)| recent.pods.get(pod.name.as_str()) == Some(&false))
}

/// Renders a clickable pod. The caption is its app's name, or its state if the pod is not healthy.
pub fn chip(pod: &Pod, labels: &Labels, ctx: &RenderContext<'_>) -> Markup {
    let has_errors = pod.state == PodState::Ready && returns_errors(pod, ctx);
    let fault = ctx.env.faults_on_pod(&pod.namespace, &pod.name).next();
    let caption = match pod.state {
        _ if fault.is_some() => fault.map_or("", |fault| fault.entry.name.as_str()),
        PodState::Ready if ctx.env.is_down(&pod.node) => ctx.text(["lost", "응답 없음"]),
        PodState::Ready if has_errors => ctx.text(["errors", "오류 응답"]),
        PodState::Ready => labels.names.get(app_name(pod, ctx)).map_or("", String::as_str),
        state => ctx.text(label(state)),
    };
    let version = labels.versions.get(&short_version(&pod.version)).map_or("", String::as_str);
    let tooltip = format!("{}: {}, {}", pod.name, pod.version, pod.status);
    html! {
        button.pod.(color_class(&pod.version, &ctx.view.palette)).(pod.state.as_str()).errs[has_errors || fault.is_some_and(|it| it.entry.nature != Nature::Delay)] id=(id(pod)) data-thing=(id(pod)) data-tip=(tooltip) aria-label=(tooltip) {
            i { b.long[version.chars().count() > 3] { (version) } }
            @if let Some(ordinal) = pod.ordinal { em.ordinal { (ordinal) } }
            span { (caption) }
        }
    }
}

/// Renders a pod as a small clickable square, for use outside the cluster diagram.
pub fn square(pod: &Pod, ctx: &RenderContext<'_>) -> Markup {
    html! {
        button.pod.(color_class(&pod.version, &ctx.view.palette)).(pod.state.as_str()) data-thing=(id(pod)) title=(pod.name) aria-label=(pod.name) {
            i {}
            @if let Some(ordinal) = pod.ordinal { em.ordinal { (ordinal) } }
        }
    }
}

/// Renders pods compactly, with one SVG path for each combination of version and state.
pub fn cells(counts: &Counts, palette: &Palette) -> Markup {
    let rows = counts.0.values().sum::<usize>().div_ceil(CELLS_PER_ROW).max(1);
    let mut indexes = 0..;
    let mut path = |count: usize| {
        indexes.by_ref().take(count).fold(String::new(), |mut path, index| {
            // Writing to a string cannot fail.
            write!(
                path,
                "M{} {}h5v5h-5z",
                index % CELLS_PER_ROW * CELL_PITCH + 1,
                index / CELLS_PER_ROW * CELL_PITCH + 1
            )
            .ok();
            path
        })
    };
    html! {
        svg.cells viewBox={ "0 0 " (CELLS_PER_ROW * CELL_PITCH) " " (rows * CELL_PITCH) } aria-hidden="true" {
            @for ((version, state), count) in &counts.0 { path.(color_class(version, palette)).(state.as_str()) d=(path(*count)) {} }
        }
    }
}

/// Renders pods as segments of a bar that is at least `capacity` pods wide.
pub fn bar(counts: &Counts, capacity: usize, palette: &Palette) -> Markup {
    let mut end = 0;
    let mut start = |count: usize| {
        end += count;
        end - count
    };
    let capacity = counts.0.values().sum::<usize>().max(capacity).max(1);
    html! {
        svg.bar viewBox={ "0 0 " (capacity) " 1" } preserveAspectRatio="none" aria-hidden="true" {
            @for ((version, state), count) in counts.0.iter().rev() {
                rect.(color_class(version, palette)).(state.as_str()) x=(start(*count)) width=(count) height="1" {}
            }
        }
    }
}

/// Renders the legend for the pod shapes.
pub fn legend(language: Language) -> Markup {
    html! {
        p.legend {
            @for state in PodState::ALL.into_iter().take(4) {
                span.pod.unknown.(state.as_str()) { i {} (language.select(label(state))) }
            }
        }
    }
}

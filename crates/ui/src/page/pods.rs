//! Renders pods. The color shows the version, and the fill shows the state.

use std::fmt::Write;

use maud::{Markup, html};

use super::Scene;
use crate::language::{Language, Text};
use crate::picture::{self, Counts, Pod, PodState};

/// The number of cells in a row, and the distance between cells.
const ROW: usize = 10;
const CELL: usize = 8;

/// Returns the CSS class for a version's color.
pub fn colour(version: &str) -> String {
    if version.is_empty() { "unknown".to_owned() } else { format!("v{}", picture::colour(version)) }
}

/// Returns the label for a state.
pub const fn word(state: PodState) -> Text {
    match state {
        PodState::Ready => ["ready", "준비됨"],
        PodState::Unready => ["not ready", "준비 안 됨"],
        PodState::Leaving => ["terminating", "종료 중"],
        PodState::Failing => ["failing", "오류"],
        PodState::Ended => ["finished", "종료됨"],
    }
}

/// Returns the id of a pod's element, which is its key in the store.
pub fn id(pod: &Pod) -> String {
    format!("pods/{}/{}", pod.namespace, pod.name)
}

/// Returns whether the pod's last response was an error.
pub fn errs(pod: &Pod, scene: &Scene<'_>) -> bool {
    let asked = scene.asked.as_ref().filter(|(service, _)| service.namespace == pod.namespace);
    asked.is_some_and(|(_, recent)| recent.pods.get(pod.name.as_str()) == Some(&false))
}

/// Renders a clickable pod. The caption is its app's name, or its state if the pod is not healthy.
pub fn chip(pod: &Pod, app: &str, scene: &Scene<'_>) -> Markup {
    let errs = pod.state == PodState::Ready && errs(pod, scene);
    let caption = match pod.state {
        PodState::Ready if scene.around.is_down(&pod.node) => scene.text(["lost", "응답 없음"]),
        PodState::Ready if errs => scene.text(["errors", "오류 응답"]),
        PodState::Ready => app,
        state => scene.text(word(state)),
    };
    let says = format!("{}: {}, {}", pod.name, pod.version, pod.says);
    html! {
        button.pod.(colour(&pod.version)).(pod.state.word()).errs[errs] id=(id(pod)) data-thing=(id(pod)) data-tip=(says) aria-label=(says) {
            i { b.long[pod.version.len() > 4] { (pod.version) } }
            span { (caption) }
        }
    }
}

/// Renders pods compactly, with one SVG path for each combination of version and state.
pub fn cells(counts: &Counts) -> Markup {
    let rows = counts.0.values().sum::<usize>().div_ceil(ROW).max(1);
    let mut places = 0..;
    let mut path = |count: usize| {
        places.by_ref().take(count).fold(String::new(), |mut path, place| {
            // Writing to a string cannot fail.
            write!(path, "M{} {}h5v5h-5z", place % ROW * CELL + 1, place / ROW * CELL + 1).ok();
            path
        })
    };
    html! {
        svg.cells viewBox={ "0 0 " (ROW * CELL) " " (rows * CELL) } aria-hidden="true" {
            @for ((version, state), count) in &counts.0 { path.(colour(version)).(state.word()) d=(path(*count)) {} }
        }
    }
}

/// Renders pods as segments of a bar that is at least `capacity` pods wide.
pub fn bar(counts: &Counts, room: usize) -> Markup {
    let mut end = 0;
    let mut start = |count: usize| {
        end += count;
        end - count
    };
    let room = counts.0.values().sum::<usize>().max(room).max(1);
    html! {
        svg.bar viewBox={ "0 0 " (room) " 1" } preserveAspectRatio="none" aria-hidden="true" {
            @for ((version, state), count) in counts.0.iter().rev() {
                rect.(colour(version)).(state.word()) x=(start(*count)) width=(count) height="1" {}
            }
        }
    }
}

/// Renders the legend for the pod shapes.
pub fn legend(language: Language) -> Markup {
    html! {
        p.legend {
            @for state in PodState::ALL.into_iter().take(4) {
                span.pod.unknown.(state.word()) { i {} (language.of(word(state))) }
            }
        }
    }
}

//! The frame of the page. Everything in it that changes is a region, which the live stream fills.

use maud::{DOCTYPE, Markup, html};

use crate::lesson::Language;
use crate::picture::PodState;

/// Victims to choose from. Any member or node can be typed.
const VICTIMS: [&str; 8] = [
    "raft-leader",
    "raft-follower",
    "quorum",
    "controller-leader",
    "controller-standby",
    "node-0",
    "kubelets",
    "apiserver-0",
];

/// The whole page, with empty regions.
#[must_use]
pub fn document(language: Language) -> Markup {
    let lang = match language {
        Language::English => "en",
        Language::Korean => "ko",
    };
    html! {
        (DOCTYPE)
        html lang=(lang) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { "Squall" }
                link rel="icon" href="data:,";
                link rel="stylesheet" href="page.css";
                script src="idiomorph.js" defer {}
                script src="page.js" defer {}
            }
            body {
                header {
                    h1 { "Squall" }
                    div.live { div id="summary" {} }
                    (film())
                    nav aria-label="language" { a href="?lang=en" { "English" } " " a href="?lang=ko" lang="ko" { "한국어" } }
                }
                p id="notice" role="status" aria-live="polite" {}
                main {
                    section.live aria-label="lesson" { div id="lesson" {} }
                    section.past aria-label="the change" { div id="write" {} p id="why" role="status" {} }
                    section aria-label="workloads" { h2 { "Workloads" } div id="workloads" {} (legend()) }
                    section.live aria-label="requests" { h2 { "Requests" } div id="load" {} }
                    section.live aria-label="control plane" { h2 { "Control plane" } div id="members" {} (faults()) div id="faults" {} }
                    section.wide aria-label="nodes" { h2 { "Nodes" } div id="nodes" {} }
                    section.live aria-label="commands" { h2 { "Commands" } (prompt()) div id="commands" {} }
                    section aria-label="events" { h2 { "Events" } div id="events" {} }
                }
            }
        }
    }
}

/// The buttons of the film: a slider by revision, and steps.
fn film() -> Markup {
    html! {
        div id="film" role="group" aria-label="film" {
            button id="previous" title="the write before (←)" { "‹" }
            button id="play" title="play (space)" { "play" }
            button id="next" title="the next write (→)" { "›" }
            input id="revision" type="range" min="0" max="0" value="0" aria-label="revision";
            output id="shown" {}
            button id="now" title="back to the present (Esc)" { "live" }
        }
    }
}

fn prompt() -> Markup {
    html! {
        form.prompt method="post" action="do" {
            label for="run" { code { "$ squall" } }
            input id="run" name="run" type="text" autocomplete="off" autocapitalize="off" spellcheck="false" placeholder="get pods";
            button { "run" }
        }
    }
}

/// Every fault of the lab, for any victim.
fn faults() -> Markup {
    html! {
        form.prompt method="post" action="do" {
            select id="inject" name="inject" aria-label="fault" {
                @for fault in crate::act::offered() { option value=(fault.word) title=(fault.effect) { (fault.word) } }
            }
            input id="of" name="of" type="text" value="raft-leader" list="victims" aria-label="victim" autocomplete="off";
            datalist id="victims" { @for victim in VICTIMS { option value=(victim) {} } }
            button id="break" { "inject" }
        }
    }
}

fn legend() -> Markup {
    html! {
        p.legend {
            @for state in PodState::ALL { span { i class=(format!("pod v1 {}", state.word())) {} " " (state.word()) } }
        }
    }
}

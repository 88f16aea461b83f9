//! Renders the commands that were run from the UI, and the latest events.

use std::cmp::Reverse;

use maud::{Markup, html};

use super::region::Region;
use super::{Scene, Seat, clock};
use crate::language::say;
use crate::picture::Event;
use crate::surroundings::Command;

const EVENTS: usize = 12;

/// Renders each command with the tail of its output, newest first.
pub fn commands(scene: &Scene<'_>) -> Region {
    let shown = scene.around.commands.iter().rev().filter(|_| scene.can_act());
    let item = |command: &Command| {
        let id = format!("command-{}", command.id);
        (id.clone(), html! { article id=(id) { (of_command(command, scene)) } })
    };
    Region { id: "commands", items: shown.map(item).collect() }
}

/// Renders a command with the tail of its output.
pub fn of_command(command: &Command, scene: &Scene<'_>) -> Markup {
    html! {
        div.line {
            code { "$ squall " (command.line) }
            @match command.code {
                None => (scene.button("", ("kill", &command.id.to_string()), scene.text(["Kill it", "강제 종료"]))),
                Some(0) => {},
                Some(-1) => span.bad { (scene.text(["killed", "강제 종료됨"])) },
                Some(code) => span.bad { (say!(scene.language, "exit code {code}", "종료 코드 {code}")) },
            }
        }
        @if !command.output.is_empty() { pre tabindex="0" { (command.output) } }
    }
}

/// Renders the latest events, newest first.
pub fn events(scene: &Scene<'_>) -> Region {
    let mut events: Vec<&Event> = scene.picture.events.values().collect();
    if events.len() > EVENTS {
        events.select_nth_unstable_by_key(EVENTS, |event| (Reverse(event.time), &event.about));
        events.truncate(EVENTS);
    }
    events.sort_by_key(|event| (Reverse(event.time), &event.about));
    let content = html! {
        @if events.is_empty() { p.soft { (scene.text(["There are no events.", "이벤트가 없습니다."])) } }
        ol lang="en" {
            @for event in events {
                li {
                    time { (clock(event.time.as_millisecond())) }
                    " " b.bad[event.is_warning] { (event.reason) } " " (event.about)
                    @if scene.seat == Seat::Driver { ": " (event.message) }
                    @if event.count > 1 { span.soft { " (" (event.count) " ×)" } }
                }
            }
        }
    };
    Region::of_one("events", &content)
}

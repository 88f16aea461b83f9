//! Renders the commands that were run from the UI, and the latest events.

use std::cmp::Reverse;

use maud::{Markup, html};
use squall_collections::Order;

use super::region::Region;
use super::{Access, RenderContext, clock};
use crate::environment::Command;
use crate::language::localize;
use crate::view::Event;

const MAX_EVENTS: usize = 12;

/// Renders each command with the tail of its output, newest first.
pub fn commands(ctx: &RenderContext<'_>) -> Region {
    let shown = ctx.env.commands.iter().rev().filter(|_| ctx.can_act());
    let item = |command: &Command| {
        let id = format!("command-{}", command.id);
        let markup = html! {
            article id=(id) {
                (render_command(command, ctx))
                @if !command.output.is_empty() {
                    button.quiet.expand { (ctx.text(["Expand", "크게 보기"])) }
                    button.collapse title="Esc" { (ctx.text(["Close", "닫기"])) }
                }
            }
        };
        (id, markup)
    };
    Region { id: "commands", items: shown.map(item).collect() }
}

/// Renders a command with the tail of its output.
pub fn render_command(command: &Command, ctx: &RenderContext<'_>) -> Markup {
    html! {
        div.line {
            code { "$ squall " (command.line) }
            @match command.code {
                None => (ctx.button("", "kill", &command.id.to_string(), ctx.text(["Kill it", "강제 종료"]))),
                Some(0) => {},
                Some(-1) => span.bad { (ctx.text(["killed", "강제 종료됨"])) },
                Some(code) => span.bad { (localize!(ctx.language, "exit code {code}", "종료 코드 {code}")) },
            }
        }
        @if !command.output.is_empty() { pre tabindex="0" { (command.output) } }
    }
}

/// Renders the latest events, newest first.
pub fn events(ctx: &RenderContext<'_>) -> Region {
    let mut events: Vec<&Event> = ctx.view.events.values().collect();
    if events.len() > MAX_EVENTS {
        events.select_nth_unstable_by_key(MAX_EVENTS, |event| (Reverse(event.time), &event.about));
        events.truncate(MAX_EVENTS);
    }
    events.order_by_key(|event| (Reverse(event.time), &event.about));
    let content = html! {
        @if events.is_empty() { p.soft { (ctx.text(["There are no events.", "이벤트가 없습니다."])) } }
        ol lang="en" {
            @for event in events {
                li {
                    time { (clock(event.time.as_millisecond())) }
                    " " b.bad[event.is_warning] { (event.reason) } " " (event.about)
                    @if ctx.access == Access::Admin { ": " (ctx.view.message_of(event, ctx.container_output)) }
                    @if event.count > 1 { span.soft { " (" (event.count) " ×)" } }
                }
            }
        }
    };
    Region::single("events", &content)
}

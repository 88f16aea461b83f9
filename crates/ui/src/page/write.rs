//! Renders one change: its author, and the fields that it changed.

use std::sync::Arc;

use maud::{Markup, html};
use squall_api::Kind;
use squall_journal::Change;

use super::region::Region;
use super::{Access, RenderContext, clock};
use crate::language::localize;
use crate::summary::{Summary, writer};

/// The maximum number of lines that are listed. The rest are only counted.
const MAX_LINES: usize = 12;

/// Renders the change that produced the view's revision.
pub fn region(ctx: &RenderContext<'_>, change: Option<&Change>, unseen: Option<&[Arc<Change>]>) -> Region {
    let revision = ctx.view.revision;
    let content = html! {
        h2 { (localize!(ctx.language, "Revision {revision}", "리비전 {revision}")) }
        @match change {
            Some(change) => (render_change(change, ctx)),
            None => p.soft { (ctx.text(["The journal starts here.", "저널이 여기서 시작됩니다."])) },
        }
        @if let Some(unseen) = unseen { (render_unseen(unseen, ctx)) }
    };
    Region::single("write", &content)
}

/// Renders the earlier changes that the author's watch cache had not yet received.
fn render_unseen(unseen: &[Arc<Change>], ctx: &RenderContext<'_>) -> Markup {
    let count = unseen.len();
    html! {
        @if unseen.is_empty() {
            p.soft { (ctx.text(["Its author had seen every earlier change to pods, workloads and nodes.",
                "변경 주체는 파드, 워크로드, 노드의 이전 변경을 모두 본 상태였습니다."])) }
        } @else {
            p { (localize!(ctx.language, "Its author had not yet seen {count} earlier changes:",
                "변경 주체는 아직 전달받지 못한 이전 변경 {count}개를 모른 채 결정했습니다:")) }
            (render_list(unseen.iter().rev().map(|change| format!("{} {}, {}", change.revision, change.key, writer(&change.author))), ctx))
        }
    }
}

fn render_change(change: &Change, ctx: &RenderContext<'_>) -> Markup {
    let (collection, rest) = change.key.split_once('/').unwrap_or((&change.key, ""));
    let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
    let kind = Kind::find(group, plural).map(Kind::stored);
    let summary = (ctx.access == Access::Admin).then(|| Summary::of(kind, change, ctx.container_output));
    let fields: Vec<String> = summary.iter().flatten().flat_map(Summary::notable).collect();
    let action = match (&change.previous, &change.value) {
        (None, _) => ["created", "생성:"],
        (_, None) => ["deleted", "삭제:"],
        _ => ["changed", "변경:"],
    };
    html! {
        p {
            time { (clock(change.author.time_ms)) (format!(".{:03}", change.author.time_ms.rem_euclid(1_000))) }
            " " b { (writer(&change.author)) } " " (ctx.text(action)) " " b { (collection) " " (rest) }
        }
        (render_list(fields.into_iter(), ctx))
    }
}

fn render_list(mut lines: impl ExactSizeIterator<Item = String>, ctx: &RenderContext<'_>) -> Markup {
    let more = lines.len().saturating_sub(MAX_LINES);
    html! {
        ul {
            @for line in lines.by_ref().take(MAX_LINES) { li { (line) } }
            @if more > 0 { li.soft { (localize!(ctx.language, "and {more} more", "외 {more}개")) } }
        }
    }
}

//! The page skeleton. Every part that changes is a region, which the live stream or a recording fills in.

use maud::{DOCTYPE, Markup, html};

use super::pods::legend;
use super::{Access, ViewOptions};
use crate::language::Language;

/// How the page is delivered to the browser.
#[derive(Debug, Clone, Copy)]
pub enum Delivery<'a> {
    /// From the server. An admin can share the read-only link.
    Served { read_only_link: &'a str },
    /// As a single file, with these inline styles and scripts and this content security policy.
    File { inline_assets: &'a Markup, policy: &'a str },
}

/// Renders the whole page, with empty regions.
#[must_use]
pub fn document(options: ViewOptions, delivery: Delivery<'_>) -> Markup {
    let ViewOptions { language, access, .. } = options;
    let is_file = matches!(delivery, Delivery::File { .. });
    let lost = [
        "Lost the connection to squall. If it has exited, restart it and open the new link.",
        "squall과 연결이 끊어졌습니다. 종료되었다면 다시 실행한 뒤 새 링크를 여세요.",
    ];
    html! {
        (DOCTYPE)
        html lang=(language.tag()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { "Squall" }
                link rel="icon" href="data:,";
                @if let Delivery::File { policy, .. } = delivery {
                    meta http-equiv="Content-Security-Policy" content=(policy);
                } @else {
                    link rel="stylesheet" href="page.css";
                    @for script in ["idiomorph.js", "stage.js", "page.js"] { script src=(script) defer {} }
                }
            }
            body.again[is_file].recorded[is_file] data-lost=(language.select(lost)) {
                header { h1 { "Squall" } div id="summary" {} (menu(options, delivery)) }
                main {
                    section id="stage" aria-label=(language.select(["cluster", "클러스터"])) {
                        div id="plane" {} div id="nodes" {} div id="front" {} div id="wires" {} (legend(language))
                    }
                    section id="requests" aria-label=(language.select(["requests", "요청"])) { div id="load" {} }
                    div.live id="answered" { div id="answer" {} }
                    (side(language, access))
                }
                (timeline(language, is_file))
                div id="card" popover="auto" role="dialog" aria-labelledby="card-title" tabindex="-1" { div id="card-all" {} }
                div id="tip" role="tooltip" hidden {}
                p id="notice" role="status" {}
                @if let Delivery::File { inline_assets, .. } = delivery { (inline_assets) }
            }
        }
    }
}

fn menu(ViewOptions { language, access, .. }: ViewOptions, delivery: Delivery<'_>) -> Markup {
    html! {
        nav {
            button id="talk" title=(language.select(["full screen with large type (f)", "전체 화면, 큰 글씨 (f)"])) {
                (language.select(["Present", "발표 모드"]))
            }
            @if let Delivery::Served { read_only_link } = delivery {
                @if access == Access::Admin {
                    a id="gallery" href=(read_only_link) target="_blank" { (language.select(["Read-only link", "보기 전용 링크"])) }
                    a href={ "recording?lang=" (language.tag()) } download { (language.select(["Save recording", "녹화 저장"])) }
                }
                a href={ "?lang=" (language.select(["ko", "en"])) } lang=(language.select(["ko", "en"])) { (language.select(["한국어", "English"])) }
            }
        }
    }
}

fn side(language: Language, access: Access) -> Markup {
    html! {
        aside {
            div id="workloads" {}
            div id="faults" {}
            div id="routes" {}
            div.live id="teaching" aria-live="polite" { div id="lesson" {} }
            div.past { div id="write" {} }
            @if access == Access::Admin {
                details.live id="console" open {
                    summary { (language.select(["Commands", "명령"])) }
                    form.field method="post" action="do" {
                        input id="run" name="run" type="text" autocomplete="off" autocapitalize="off" spellcheck="false"
                            placeholder="squall get pods" aria-label=(language.select(["command", "명령"]));
                        button { (language.select(["Run", "실행"])) }
                    }
                    div id="commands" {}
                }
            }
            details { summary { (language.select(["Events", "이벤트"])) } div id="events" {} }
        }
    }
}

/// Renders the timeline's buttons and slider.
fn timeline(language: Language, is_file: bool) -> Markup {
    let button = |id: &str, symbol: &str, label| {
        html! { button id=(id) title=(language.select(label)) aria-label=(language.select(label)) { (symbol) } }
    };
    html! {
        footer id="film" {
            (button("earlier", "⇤", ["previous mark ([)", "이전 마커 ([)"]))
            (button("previous", "‹", ["one step back (←)", "한 단계 뒤로 (←)"]))
            (button("play", "", ["play or pause (space)", "재생/정지 (스페이스)"]))
            (button("next", "›", ["one step forward (→)", "한 단계 앞으로 (→)"]))
            (button("later", "⇥", ["next mark (])", "다음 마커 (])"]))
            div id="track" {
                input id="revision" type="range" min="0" max="0" value="0" aria-label=(language.select(["moment", "시점"]));
                div id="marks" {}
            }
            div id="shown" role="status" {}
            @if !is_file { button id="now" title="Esc" { (language.select(["Live", "실시간"])) } }
        }
    }
}

//! Renders the requests of the last minute as a chart, with marks for the events in that time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write;

use maud::{Markup, html};
use squall_collections::Order;

use super::pods::color_class;
use super::region::Region;
use super::wires::services;
use super::{Moment, RenderContext, clock, qualified_name};
use crate::abbreviation::short_version;
use crate::environment::Load;
use crate::history::VISIBLE_PERIODS;
use crate::language::{Language, localize};
use crate::load::{PERIOD, Period, RECENT_PERIODS, Recent, Trouble};
use crate::marks::{Mark, MarkKind, Stamp};
use crate::view::Palette;

/// The height of a column in SVG units. A full column represents all requests of one period.
const COLUMN_HEIGHT: usize = 1_000;
/// The number of rows (lanes) for the labels of marks. Each row fits `CHARS_PER_LANE` characters.
const LANES: usize = 4;
const CHARS_PER_LANE: usize = 118;
/// The maximum number of Services that get their own button.
const MAX_SERVICE_BUTTONS: usize = 3;

/// Renders the chart, or buttons to start sending requests.
pub fn region(ctx: &RenderContext<'_>, marks: &[Mark]) -> Region {
    let content = match &ctx.env.load {
        Some(load) => html! { (verdict(ctx, load)) (chart(&load.periods, marks, &ctx.view.palette, ctx.language)) },
        None => load_prompt(ctx),
    };
    Region::single("load", &content)
}

fn load_prompt(ctx: &RenderContext<'_>) -> Markup {
    let reachable = || services(ctx.view).filter(|service| service.address.is_ok());
    html! {
        div.invitation {
            h2 {
                @match ctx.moment {
                    Moment::Now => (ctx.text(["No requests are being sent", "요청을 보내는 사용자가 없습니다"])),
                    Moment::Past { .. } => (ctx.text(["No requests are recorded for this moment", "이 시점에는 기록된 요청이 없습니다"])),
                }
            }
            @if ctx.can_act() && reachable().next().is_none() {
                p.soft { (ctx.text(["Create a Service to see here what its users see.", "서비스가 있으면 사용자가 겪는 일을 여기서 볼 수 있습니다."])) }
            }
            div {
                @for service in reachable().take(MAX_SERVICE_BUTTONS) {
                    @let (full_name, name) = (format!("{}/{}", service.namespace, service.name), qualified_name(&service.namespace, &service.name));
                    (ctx.button("main", "load", &full_name, &localize!(ctx.language, "Send requests to {name}", "{name}에 요청 보내기")))
                }
            }
        }
    }
}

/// Renders the figures of the recent requests, which all come from one window.
fn verdict(ctx: &RenderContext<'_>, load: &Load) -> Markup {
    let recent = Recent::of(&load.periods);
    let language = ctx.language;
    let (seconds, lost, all) = (RECENT_PERIODS as i64 * PERIOD / 1_000, recent.lost, recent.lost + recent.served());
    html! {
        div.verdict {
            @match recent.percent_lost() {
                0 if recent.served() == 0 => h2.soft { (ctx.text(["Waiting for responses", "응답을 기다리는 중"])) },
                0 => h2.good { (ctx.text(["✓ All users are served", "✓ 모든 요청 정상 처리"])) },
                100 => h2.bad { (ctx.text(["✕ Every request fails now", "✕ 현재 모든 요청 실패"])) },
                percent => h2.bad { (localize!(language, "✕ {percent} % of requests fail now", "✕ 현재 요청의 {percent}% 실패")) },
            }
            @for (version, percent) in recent.percent_served().filter(|(version, _)| !version.is_empty()) {
                span.version.(color_class(version, &ctx.view.palette)) { (short_version(version)) " " (percent) " %" }
            }
            span.total.bad[lost > 0] {
                (localize!(language, "last {seconds} s: {lost} of {all} failed", "최근 {seconds}초: {all}개 중 {lost}개 실패"))
            }
            (ctx.button("quiet", "load", "", ctx.text(["Stop the requests", "요청 중지"])))
        }
    }
}

/// Renders each period as a full-height column, divided among the outcomes of its requests.
fn chart(periods: &VecDeque<Period>, marks: &[Mark], palette: &Palette, language: Language) -> Markup {
    let end = periods.back().map_or(0, |last| last.start + PERIOD);
    let begin = end - PERIOD * VISIBLE_PERIODS as i64;
    let columns =
        periods.iter().filter(|period| period.start >= begin).map(|period| ((period.start - begin) / PERIOD, period));
    let mut paths: BTreeMap<String, String> = BTreeMap::new();
    for (x, period) in columns.clone() {
        let responses = period.succeeded.iter().map(|(version, count)| (color_class(version, palette), *count));
        let parts = responses.chain([("waits".to_owned(), period.waiting()), ("fails".to_owned(), period.failed)]);
        let mut below = 0;
        for (class, count) in parts.filter(|(_, count)| *count > 0) {
            let [from, to] = [below, below + count]
                .map(|count| COLUMN_HEIGHT - count.min(period.sent) * COLUMN_HEIGHT / period.sent.max(1));
            // Writing to a string cannot fail.
            write!(paths.entry(class).or_default(), "M{x} {from}V{to}h1V{from}z").ok();
            below += count;
        }
    }
    let fails = paths.remove("fails");
    html! {
        div.chart role="img" aria-label=(language.select(["responses and failures over time", "시간에 따른 응답과 실패"])) {
            svg.columns.failing[fails.is_some()] viewBox={ "0 0 " (VISIBLE_PERIODS) " " (COLUMN_HEIGHT) } preserveAspectRatio="none" {
                // Failures are drawn as holes in this path, through which a striped CSS background shows. Stripes
                // inside the SVG would be stretched by its scaling.
                path.blank fill-rule="evenodd" d={ "M0 0H" (VISIBLE_PERIODS) "V" (COLUMN_HEIGHT) "H0z" (fails.unwrap_or_default()) } {}
                @for (class, path) in &paths { path class=(class) d=(path) {} }
                @for (x, period) in columns.filter(|(_, period)| period.failed > 0) {
                    rect id={ "period-" (period.start) } x=(x) width="1" height=(COLUMN_HEIGHT) data-tip=(reasons(period, language)) {}
                }
            }
            (flags(marks, begin..end, language))
        }
        div.axis {
            @for seconds in [60, 45, 30, 15] { span { (localize!(language, "{seconds} s ago", "{seconds}초 전")) } }
            span { (clock(end)) }
        }
    }
}

/// Describes the failures of a period, and the state of the pods at that time.
fn reasons(period: &Period, language: Language) -> String {
    let time = clock(period.start);
    let failed = period.failed;
    let sent = period.sent;
    let first =
        localize!(language, "{time}: {failed} of {sent} requests failed", "{time}: 요청 {sent}개 중 {failed}개 실패");
    let seen = period.reasons.iter().map(|((seen, version), count)| match version.as_str() {
        "" => format!("{count} × {seen}"),
        version => format!("{count} × {seen} ({})", short_version(version)),
    });
    let meanwhile = period.trouble.iter().map(|trouble| match trouble {
        Trouble::NoPod => localize!(language, "The service had no ready pod.", "서비스에 준비된 파드가 없었습니다."),
        Trouble::DeadNode(node) => localize!(
            language,
            "{node} was down, and its pod still counted as ready.",
            "{node} 노드가 다운됐는데 그 파드는 준비 상태로 남아 있었습니다."
        ),
        Trouble::Terminating => {
            localize!(language, "A pod was terminating at the time.", "그때 종료 중인 파드가 있었습니다.")
        }
    });
    [first].into_iter().chain(seen).chain(meanwhile).collect::<Vec<_>>().join("\n")
}

/// Renders the marks in a time range, each as a vertical line with a label, on its left if that fits. Newer marks get the top rows,
/// so the line of an older mark does not cross a newer label.
fn flags(marks: &[Mark], times: std::ops::Range<i64>, language: Language) -> Markup {
    let mut shown: Vec<&Mark> =
        marks.iter().filter(|mark| times.contains(&mark.at.time) && mark.kind != MarkKind::Failures).collect();
    shown.order_by_key(|mark| std::cmp::Reverse(mark.at.time));
    // The character positions that labels occupy in each row.
    let mut taken: [BTreeSet<i64>; LANES] = Default::default();
    let mut lane = |positions: std::ops::RangeInclusive<i64>| {
        let (lane, taken) =
            taken.iter_mut().enumerate().find(|(_, taken)| taken.range(positions.clone()).next().is_none())?;
        taken.extend(positions);
        Some(lane)
    };
    html! {
        svg.flags {
            @for mark in shown {
                @let share = |of: usize| (mark.at.time - times.start) * of as i64 / (times.end - times.start);
                @let (label, (class, symbol)) = (mark.kind.describe(language), mark.kind.class_and_symbol());
                @let x = format!("{}.{}%", share(COLUMN_HEIGHT) / 10, share(COLUMN_HEIGHT) % 10);
                @let (column, width) = (share(CHARS_PER_LANE), unicode_width::UnicodeWidthStr::width(label.as_str()) as i64 + 3);
                @let fits = column >= width;
                @let lane = lane(if fits { column - width..=column } else { column..=column + width });
                @let y = |above: usize| format!("{}em", (lane.map_or(LANES, |lane| lane + 1) * 120 - above) as f64 / 100.0);
                g class=(class) data-tip={ (clock(mark.at.time)) " " (label) } {
                    line x1=(x) x2=(x) y1=(y(if lane.is_some() { 110 } else { 0 })) y2="100%" {}
                    @if lane.is_some() && fits { text x=(x) dx="-4" y=(y(25)) { tspan.words { (label) " " } (symbol) } }
                    @if lane.is_some() && !fits { text.after x=(x) dx="4" y=(y(25)) { (symbol) tspan.words { " " (label) } } }
                }
            }
        }
    }
}

/// Renders the marks on the timeline's slider. The browser positions them.
pub fn on_slider(ctx: &RenderContext<'_>, marks: &[Mark]) -> Region {
    let content = html! {
        @for Mark { at: Stamp { revision, time }, kind } in marks {
            @let (tooltip, (class, symbol)) = (format!("{} {}", clock(*time), kind.describe(ctx.language)), kind.class_and_symbol());
            button class=(class) data-revision=(revision) data-time=(time) data-tip=(tooltip) aria-label=(tooltip) tabindex="-1" { (symbol) }
        }
    };
    Region::single("marks", &content)
}

/// Renders the time beside the slider, by the same clock as every other time of the page.
pub fn shown_time(ctx: &RenderContext<'_>) -> Region {
    let content = html! { @if let Moment::Past { time: time @ 1.., .. } = ctx.moment { (clock(time)) } };
    Region::single("shown", &content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_shows_failure_share_and_reason() {
        let period = Period {
            sent: 50,
            succeeded: BTreeMap::from([("v1".to_owned(), 40)]),
            failed: 5,
            reasons: BTreeMap::from([(("HTTP 500 <b>".to_owned(), "v3".to_owned()), 5)]),
            ..Period::default()
        };
        let pod = serde_json::json!({"spec": {"containers": [{"image": "web:v1"}]}});
        let mut palette = Palette::default();
        palette.add(&crate::view::Pod::of(&serde_json::from_value(pod).unwrap()));
        let drawn = chart(&VecDeque::from([period]), &[], &palette, Language::English).into_string();
        for part in [
            "\"v1\" d=\"M119 1000V200h1",
            "\"waits\" d=\"M119 200V100h1",
            "H0zM119 100V0h1",
            "5 × HTTP 500 &lt;b&gt; (v3)",
        ] {
            assert!(drawn.contains(part), "{part} in {drawn}");
        }
    }
}

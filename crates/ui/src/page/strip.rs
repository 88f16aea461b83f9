//! Renders the requests of the last minute as a chart, with marks for the events in that time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write;

use maud::{Markup, html};

use super::pods::colour;
use super::region::Region;
use super::wires::services;
use super::{Moment, Scene, clock, place};
use crate::history::SHOWN;
use crate::language::{Language, say};
use crate::marks::{Mark, What};
use crate::surroundings::Load;
use crate::users::{PERIOD, Period, Recent, Trouble};

/// The height of a column in SVG units. It represents all requests of one period.
const FULL: usize = 1_000;
/// The number of rows for mark labels, and the number of characters that fit in a row.
const LANES: usize = 4;
const LETTERS: usize = 118;
/// The maximum number of Services that get their own button.
const OFFERED: usize = 3;

/// Renders the chart, or buttons to start sending requests.
pub fn region(scene: &Scene<'_>, marks: &[Mark]) -> Region {
    let content = match &scene.around.load {
        Some(load) => html! { (verdict(scene, load)) (chart(&load.periods, marks, scene.language)) },
        None => invitation(scene),
    };
    Region::of_one("load", &content)
}

fn invitation(scene: &Scene<'_>) -> Markup {
    let reached = || services(scene.picture).filter(|service| service.address.is_ok());
    html! {
        div.invitation {
            h2 {
                @match scene.moment {
                    Moment::Now => (scene.text(["No requests are being sent", "요청을 보내는 사용자가 없습니다"])),
                    Moment::Past(..) => (scene.text(["No requests are recorded for this moment", "이 시점에는 기록된 요청이 없습니다"])),
                }
            }
            @if scene.can_act() && reached().next().is_none() {
                p.soft { (scene.text(["Create a Service to see here what its users see.", "서비스가 있으면 사용자가 겪는 일을 여기서 볼 수 있습니다."])) }
            }
            div {
                @for service in reached().take(OFFERED) {
                    @let (whole, name) = (format!("{}/{}", service.namespace, service.name), place(&service.namespace, &service.name));
                    (scene.button("main", ("load", &whole), &say!(scene.language, "Send requests to {name}", "{name}에 요청 보내기")))
                }
            }
        }
    }
}

/// Renders the current success rate, and the share of each version.
fn verdict(scene: &Scene<'_>, load: &Load) -> Markup {
    let (recent, language) = (Recent::of(&load.periods), scene.language);
    let versions: BTreeSet<&String> = load.periods.iter().flat_map(|period| period.answered.keys()).collect();
    let all = (recent.served() + recent.lost).max(1);
    let (failed, sent) = load.periods.iter().fold((0, 0), |(failed, sent), one| (failed + one.failed, sent + one.sent));
    html! {
        div.verdict {
            @match recent.percent_lost() {
                0 if recent.served() == 0 => h2.soft { (scene.text(["Waiting for responses", "응답을 기다리는 중"])) },
                0 => h2.good { (scene.text(["✓ All users are served", "✓ 모든 요청 정상 처리"])) },
                100 => h2.bad { (scene.text(["✕ Every request fails now", "✕ 현재 모든 요청 실패"])) },
                percent => h2.bad { (say!(language, "✕ {percent} % of requests fail now", "✕ 현재 요청의 {percent}% 실패")) },
            }
            @for version in versions.into_iter().filter(|version| !version.is_empty()) {
                @let count = recent.answered.get(version.as_str()).unwrap_or(&0);
                span.version.(colour(version)) { (version) " " ((count * 100 + all / 2) / all) " %" }
            }
            @let last = load.periods.iter().rfind(|period| period.failed > 0).map(|period| reasons(period, language));
            span.total.bad[failed > 0] tabindex=[last.as_ref().map(|_| 0)] data-tip=[last] {
                (say!(language, "last minute: {failed} of {sent} failed", "최근 1분 합계: {sent}개 중 {failed}개 실패"))
            }
        }
    }
}

/// Renders each period as a full-height column, divided among the outcomes of its requests.
fn chart(periods: &VecDeque<Period>, marks: &[Mark], language: Language) -> Markup {
    let end = periods.back().map_or(0, |last| last.start + PERIOD);
    let begin = end - PERIOD * SHOWN as i64;
    let columns =
        periods.iter().filter(|period| period.start >= begin).map(|period| ((period.start - begin) / PERIOD, period));
    let mut paths: BTreeMap<String, String> = BTreeMap::new();
    for (x, period) in columns.clone() {
        let answered = period.answered.iter().map(|(version, count)| (colour(version), *count));
        let parts = answered.chain([("waits".to_owned(), period.waiting()), ("fails".to_owned(), period.failed)]);
        let mut below = 0;
        for (class, count) in parts.filter(|(_, count)| *count > 0) {
            let [from, to] =
                [below, below + count].map(|count| FULL - count.min(period.sent) * FULL / period.sent.max(1));
            // Writing to a string cannot fail.
            write!(paths.entry(class).or_default(), "M{x} {from}V{to}h1V{from}z").ok();
            below += count;
        }
    }
    let fails = paths.remove("fails");
    html! {
        div.chart role="img" aria-label=(language.of(["responses and failures over time", "시간에 따른 응답과 실패"])) {
            svg.columns.failing[fails.is_some()] viewBox={ "0 0 " (SHOWN) " " (FULL) } preserveAspectRatio="none" {
                // The stripes are a background behind the columns, because the SVG's scaling would stretch them.
                path.blank fill-rule="evenodd" d={ "M0 0H" (SHOWN) "V" (FULL) "H0z" (fails.unwrap_or_default()) } {}
                @for (class, path) in &paths { path class=(class) d=(path) {} }
                @for (x, period) in columns.filter(|(_, period)| period.failed > 0) {
                    rect id={ "period-" (period.start) } x=(x) width="1" height=(FULL) data-tip=(reasons(period, language)) {}
                }
            }
            (flags(marks, begin..end, language))
        }
        div.axis {
            @for seconds in [60, 45, 30, 15] { span { (say!(language, "{seconds} s ago", "{seconds}초 전")) } }
            span { (clock(end)) }
        }
    }
}

/// Describes the failures of a period, and the state of the pods at that time.
fn reasons(period: &Period, language: Language) -> String {
    let (time, failed, sent) = (clock(period.start), period.failed, period.sent);
    let first =
        say!(language, "{time}: {failed} of {sent} requests failed", "{time}: 요청 {sent}개 중 {failed}개 실패");
    let seen = period.reasons.iter().map(|((seen, version), count)| match version.as_str() {
        "" => format!("{count} × {seen}"),
        version => format!("{count} × {seen} ({version})"),
    });
    let meanwhile = period.meanwhile.iter().map(|trouble| match trouble {
        Trouble::NoPod => say!(language, "The service had no ready pod.", "서비스에 준비된 파드가 없었습니다."),
        Trouble::DeadNode(node) => say!(
            language,
            "{node} was down, and its pod still counted as ready.",
            "{node} 노드가 다운됐는데 그 파드는 준비 상태로 남아 있었습니다."
        ),
        Trouble::Ending => say!(language, "A pod was terminating at the time.", "그때 종료 중인 파드가 있었습니다."),
    });
    [first].into_iter().chain(seen).chain(meanwhile).collect::<Vec<_>>().join("\n")
}

/// Renders the marks in a time range, each as a vertical line with a label on its left. Newer marks take the top rows
/// first, so the lines of older marks end below the newer labels.
fn flags(marks: &[Mark], times: std::ops::Range<i64>, language: Language) -> Markup {
    let mut shown: Vec<&Mark> =
        marks.iter().filter(|mark| times.contains(&mark.time) && mark.what != What::Failures).collect();
    shown.sort_by_key(|mark| std::cmp::Reverse(mark.time));
    // The character positions that labels occupy in each row.
    let mut taken: [BTreeSet<i64>; LANES] = Default::default();
    let mut lane = |right: i64, words: &str| {
        let places = right - unicode_width::UnicodeWidthStr::width(words) as i64 - 3..=right;
        let (lane, taken) =
            taken.iter_mut().enumerate().find(|(_, taken)| taken.range(places.clone()).next().is_none())?;
        taken.extend(places);
        Some(lane)
    };
    html! {
        svg.flags {
            @for mark in shown {
                @let share = |of: usize| (mark.time - times.start) * of as i64 / (times.end - times.start);
                @let (words, (sort, sign)) = (mark.what.words(language), mark.what.sort());
                @let (x, lane) = (format!("{}.{}%", share(FULL) / 10, share(FULL) % 10), lane(share(LETTERS), &words));
                @let y = |above: usize| format!("{}em", (lane.map_or(LANES, |lane| lane + 1) * 120 - above) as f64 / 100.0);
                g class=(sort) data-tip={ (clock(mark.time)) " " (words) } {
                    line x1=(x) x2=(x) y1=(y(if lane.is_some() { 110 } else { 0 })) y2="100%" {}
                    @if lane.is_some() { text x=(x) dx="-4" y=(y(25)) { tspan.words { (words) " " } (sign) } }
                }
            }
        }
    }
}

/// Renders the marks on the timeline's slider. The browser positions them.
pub fn on_slider(scene: &Scene<'_>, marks: &[Mark]) -> Region {
    let content = html! {
        @for Mark { revision, time, what } in marks {
            @let (says, (sort, sign)) = (format!("{} {}", clock(*time), what.words(scene.language)), what.sort());
            button class=(sort) data-revision=(revision) data-time=(time) data-tip=(says) aria-label=(says) tabindex="-1" { (sign) }
        }
    };
    Region::of_one("marks", &content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_have_their_share_of_a_column_and_their_reason() {
        let period = Period {
            sent: 50,
            answered: BTreeMap::from([("v1".to_owned(), 40)]),
            failed: 5,
            reasons: BTreeMap::from([(("HTTP 500 <b>".to_owned(), "v3".to_owned()), 5)]),
            ..Period::default()
        };
        let drawn = chart(&VecDeque::from([period]), &[], Language::English).into_string();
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

//! Draws the timeline of one arm (one of a scenario's concurrent step lists). The chart shows ready pods by version,
//! available pods, client requests, faults and leaders.

use std::collections::BTreeSet;
use std::time::Duration;

use maud::{Markup, html};

use crate::runner::Record;
use crate::runner::timeline::{Mark, Point, Timeline};
use squall_referee::evidence::{ArmRecord, LeaderRole, LeaderTerm};

/// The number of colors for versions.
pub const COLORS: usize = 5;
const WIDTH: f64 = 640.0;
/// The left margin, which holds the row labels.
const MARGIN: f64 = 84.0;
const PODS_HEIGHT: f64 = 130.0;
const ROW_HEIGHT: f64 = 16.0;
const GAP: f64 = 6.0;
/// The number of time slots in the row of client requests.
const BUCKETS: usize = 120;
/// The maximum number of labels above zero on the axis of the pod count.
const MAX_POD_TICKS: usize = 6;

/// Returns the image versions that occur in any arm, so that a version has the same color in every chart.
pub fn versions(record: &Record) -> Vec<String> {
    let points = record.arms.iter().flat_map(|arm| record.timeline(arm.namespace()).points);
    let all: BTreeSet<String> = points.flat_map(|point| point.ready.into_keys()).collect();
    all.into_iter().collect()
}

/// The data for one arm's chart.
pub struct Chart<'a> {
    record: &'a Record,
    arm: &'a ArmRecord,
    points: Vec<Point>,
    marks: Vec<Mark>,
    versions: &'a [String],
    /// The largest number of pods.
    max_pods: usize,
}

impl<'a> Chart<'a> {
    /// Collects the data of one arm, given the [`versions`] of all arms.
    pub fn new(record: &'a Record, arm: &'a ArmRecord, versions: &'a [String]) -> Self {
        let Timeline { points, marks } = record.timeline(arm.namespace());
        let ready = points.iter().map(|point| point.ready.values().sum::<usize>());
        let available = points.iter().map(|point| usize::try_from(point.available).unwrap_or(0));
        let max_pods = ready.chain(available).max().unwrap_or(0).max(1);
        Self { record, arm, points, marks, versions, max_pods }
    }

    /// Draws the chart as SVG.
    pub fn draw(&self) -> Markup {
        let rows = PODS_HEIGHT + GAP;
        let below = rows + 4.0 * (ROW_HEIGHT + GAP);
        let label = format!("pods of {} over time", self.arm.name);
        html! {
            svg viewBox=(format!("0 0 {} {}", WIDTH + 8.0, below + 18.0)) role="img" aria-label=(label) {
                (self.faults(below))
                @for (index, _) in self.versions.iter().enumerate() { (self.area(index)) }
                polyline.available points=(self.steps(|point| usize::try_from(point.available).unwrap_or(0))) {}
                @for count in (0..=self.max_pods).step_by(self.max_pods.div_ceil(MAX_POD_TICKS)) {
                    text.tick x=(MARGIN - 6.0) y=(self.y(count) + 3.0) text-anchor="end" { (count) }
                }
                (row_label("clients", rows))
                (self.clients(rows))
                (row_label(LeaderRole::Controllers.as_str(), rows + ROW_HEIGHT + GAP))
                (self.leaders(LeaderRole::Controllers, rows + ROW_HEIGHT + GAP))
                (row_label(LeaderRole::Raft.as_str(), rows + 2.0 * (ROW_HEIGHT + GAP)))
                (self.leaders(LeaderRole::Raft, rows + 2.0 * (ROW_HEIGHT + GAP)))
                (row_label("events", rows + 3.0 * (ROW_HEIGHT + GAP)))
                (self.events(rows + 3.0 * (ROW_HEIGHT + GAP)))
                (self.axis(below))
            }
        }
    }

    fn x(&self, at: Duration) -> f64 {
        let share = at.as_secs_f64() / self.record.duration.as_secs_f64().max(0.001);
        MARGIN + share.min(1.0) * (WIDTH - MARGIN - 8.0)
    }

    fn y(&self, count: usize) -> f64 {
        PODS_HEIGHT - 4.0 - (count as f64 / self.max_pods as f64) * (PODS_HEIGHT - 16.0)
    }

    /// Returns the SVG coordinates of a step-shaped line that plots `value` over time.
    fn steps(&self, value: impl Fn(&Point) -> usize) -> String {
        let mut corners = Vec::new();
        let mut last = None;
        for point in &self.points {
            let x = self.x(point.at);
            let y = self.y(value(point));
            corners.extend(last.map(|last: f64| format!("{x:.1},{last:.1}")));
            corners.push(format!("{x:.1},{y:.1}"));
            last = Some(y);
        }
        corners.extend(last.map(|last| format!("{:.1},{last:.1}", self.x(self.record.duration))));
        corners.join(" ")
    }

    /// Draws the ready pods of a version, stacked on those of the preceding versions.
    fn area(&self, index: usize) -> Markup {
        let below = |point: &Point| {
            let before = self.versions[..index].iter();
            before.filter_map(|version| point.ready.get(version)).sum::<usize>()
        };
        let above = |point: &Point| below(point) + point.ready.get(&self.versions[index]).copied().unwrap_or(0);
        let back: Vec<String> = self.steps(below).split(' ').rev().map(str::to_owned).collect();
        html! {
            polygon class=(format!("v{}", index % COLORS)) points=(format!("{} {}", self.steps(above), back.join(" "))) {
                title { (self.versions[index]) " ready" }
            }
        }
    }

    fn faults(&self, height: f64) -> Markup {
        let in_arm = self.record.faults.iter().filter(|fault| fault.concerns(&self.arm.name));
        html! {
            @for fault in in_arm {
                @let (from, to) = (self.x(fault.from), self.x(fault.to));
                rect.band x=(format!("{from:.1}")) y="0" width=(format!("{:.1}", (to - from).max(1.5))) height=(height) {
                    title { (fault.text) ": " (fault.receipt.text) }
                }
                line.begin x1=(format!("{from:.1}")) x2=(format!("{from:.1}")) y1="0" y2=(height) {}
                text.fault x=(format!("{:.1}", from + 3.0)) y="9" { (fault.name) }
            }
        }
    }

    fn clients(&self, y: f64) -> Markup {
        let mut buckets = vec![(0_usize, 0_usize); BUCKETS];
        for request in &self.arm.requests.all {
            let share = request.at.as_secs_f64() / self.record.duration.as_secs_f64().max(0.001);
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "the value is between 0 and the number of buckets"
            )]
            let bucket = ((share * BUCKETS as f64) as usize).min(BUCKETS - 1);
            let (succeeded, failed) = &mut buckets[bucket];
            if request.version.is_some() { *succeeded += 1 } else { *failed += 1 }
        }
        let width = (WIDTH - MARGIN - 8.0) / BUCKETS as f64;
        html! {
            @for (index, (succeeded, failed)) in buckets.iter().enumerate().filter(|(_, (a, f))| a + f > 0) {
                @let class = if *failed > 0 { "bad" } else { "good" };
                rect class=(class) x=(format!("{:.1}", MARGIN + index as f64 * width)) y=(y) width=(format!("{width:.2}")) height=(ROW_HEIGHT) {
                    title { (succeeded) " succeeded, " (failed) " failed" }
                }
            }
        }
    }

    fn leaders(&self, role: LeaderRole, y: f64) -> Markup {
        let terms: Vec<&LeaderTerm> = self.record.terms.iter().filter(|term| term.role == role).collect();
        html! {
            @for (index, term) in terms.iter().enumerate() {
                @let (from, to) = (self.x(term.from), self.x(term.to));
                @let class = if term.leader.is_empty() { "nobody" } else if index % 2 == 0 { "lane even" } else { "lane odd" };
                rect class=(class) x=(format!("{from:.1}")) y=(y) width=(format!("{:.1}", to - from)) height=(ROW_HEIGHT) {
                    title { (term.leader) " (" (term.epoch) ")" }
                }
                @if to - from > 60.0 {
                    text.lane x=(format!("{:.1}", from + 3.0)) y=(y + 11.0) {
                        @if term.leader.is_empty() { "no leader" } @else { (term.leader) " (" (term.epoch) ")" }
                    }
                }
            }
        }
    }

    fn events(&self, y: f64) -> Markup {
        html! {
            @for Mark { at, is_warning, text } in &self.marks {
                @let class = if *is_warning { "warning" } else { "event" };
                @let x = self.x(*at);
                line class=(class) x1=(format!("{x:.1}")) x2=(format!("{x:.1}")) y1=(y) y2=(y + ROW_HEIGHT) {
                    title { (text) }
                }
            }
        }
    }

    fn axis(&self, y: f64) -> Markup {
        let duration = self.record.duration.as_secs_f64();
        let step = [1.0, 2.0, 5.0, 10.0, 20.0, 30.0, 60.0].into_iter().find(|step| duration / step <= 8.0);
        let step = step.unwrap_or_else(|| (duration / 8.0 / 60.0).ceil() * 60.0);
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "the number of ticks is small and not negative"
        )]
        let ticks = (duration / step) as u32;
        html! {
            line.axis x1=(MARGIN) x2=(WIDTH - 8.0) y1=(y) y2=(y) {}
            @for tick in 0..=ticks {
                @let at = f64::from(tick) * step;
                text.tick x=(format!("{:.1}", self.x(Duration::from_secs_f64(at)))) y=(y + 13.0) text-anchor="middle" { (format!("{at:.0} s")) }
            }
        }
    }
}

fn row_label(name: &str, y: f64) -> Markup {
    html! { text.tick x=(MARGIN - 6.0) y=(y + 11.0) text-anchor="end" { (name) } }
}

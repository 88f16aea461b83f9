//! Draws the timeline of a finding: a bar for each pod, and below them the requests that failed.

use std::ops::Range;
use std::time::Duration;

use maud::{Markup, html};
use squall_objects::escape::visible;

use super::impact::Impact;
use super::row::Row;
use crate::observation::describe_cause_kind;
use crate::observation::trace::{Phase, PodTrace, Stream};

const MAX_PODS: usize = 12;
const MAX_TICKS: u64 = 5;
/// The bar of served requests is drawn without a gap across a pause of up to this length.
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// Returns the chart of a check. A failed request is red only if `impact` lists its cause.
pub fn pod_chart(row: &Row, impact: &Impact) -> Markup {
    let (evidence, trace) = (&row.evidence, &row.evidence.trace);
    let failures = || trace.streams.iter().flat_map(|stream| &stream.failed);
    let end = failures().map(|request| request.at).fold(evidence.to, Duration::max);
    let axis = Axis(evidence.from..end);
    html! {
        details.picture open {
            summary {
                b { "Timeline: " (row.title) }
                @if let Some(loss) = impact.loss { ". " (loss.lost) " of " (loss.requests) " requests fail for this reason" }
            }
            div.lanes role="img" aria-label="pods and failed requests over time" {
                @for pod in trace.pods.iter().take(MAX_PODS) { (pod_lane(pod, &axis)) }
                @if trace.pods.len() > MAX_PODS { span { (trace.pods.len() - MAX_PODS) " more" } span {} }
                @for stream in &trace.streams { (request_lane(stream, row, impact, &axis)) }
                span {}
                (axis.ticks())
            }
            p.legend {
                span { i.key.unready {} "not ready" }
                span { i.key.ready {} "ready" }
                span { i.key.terminating {} "terminating" }
                @if !trace.streams.is_empty() { span { i.key.good {} "served" } }
                @if impact.loss.is_some() { span { i.key.bad {} "failed" } }
                @if failures().any(|it| !impact.causes.contains(&it.cause)) { span { i.key.other {} "failed for another reason" } }
                @if let Some(title) = &evidence.same_as { span { "simulated as " (visible(title)) } }
                a href={ "#run-" (evidence.run) } { "run " (evidence.run) }
            }
        }
    }
}

fn pod_lane(pod: &PodTrace, axis: &Axis) -> Markup {
    let ends = pod.phases.iter().skip(1).map(|(at, _)| *at).chain([axis.0.end]);
    let (name, node) = (visible(&pod.name), visible(&pod.node));
    html! {
        span title=(name) { "pod " (name.rsplit('-').next().unwrap_or_default()) " " small { (node) } }
        svg {
            @for ((from, phase), to) in pod.phases.iter().zip(ends).filter(|(_, to)| *to > axis.0.start) {
                @match phase {
                    Phase::NotReady => (axis.bar("unready", *from..to, "not ready")),
                    Phase::Ready => (axis.bar("ready", *from..to, "ready")),
                    Phase::Terminating => (axis.bar("terminating", *from..to, "terminating")),
                    Phase::Gone => {}
                }
            }
        }
    }
}

fn request_lane(stream: &Stream, row: &Row, impact: &Impact, axis: &Axis) -> Markup {
    let interval = Duration::from_secs(1) / row.rate.max(1);
    let served = Vec::from_iter(stream.successes().map(|(at, _)| at));
    html! {
        b { (stream.client.map_or("requests", |client| client.title())) }
        svg.requests {
            @for run in served.chunk_by(|one, next| *next <= *one + MAX_PAUSE) {
                (axis.bar("good", run[0]..run[run.len() - 1] + Stream::PERIOD, "served"))
            }
            @for run in stream.failed.chunk_by(|one, next| one.cause == next.cause && next.at < one.at + interval * 3 / 2) {
                @let class = if impact.causes.contains(&run[0].cause) { "bad" } else { "other" };
                @let tooltip = format!("{} failed: {}", run.len(), describe_cause_kind(run[0].cause));
                (axis.bar(class, run[0].at..run[run.len() - 1].at + interval, &tooltip))
            }
        }
    }
}

/// The time that a chart covers. Positions are percentages, so that the chart can stretch to any width without scaling
/// its text.
struct Axis(Range<Duration>);

impl Axis {
    fn percent(&self, time: Duration) -> f64 {
        let length = self.0.end.saturating_sub(self.0.start).max(Stream::PERIOD);
        (100.0 * time.saturating_sub(self.0.start).div_duration_f64(length)).min(100.0)
    }

    fn bar(&self, class: &str, time: Range<Duration>, tooltip: &str) -> Markup {
        let (left, right) = (self.percent(time.start), self.percent(time.end));
        // Even an instant must be visible.
        let width = (right - left).max(0.2);
        html! { rect class=(class) x=(format!("{left:.2}%")) width=(format!("{width:.2}%")) height="100%" { title { (tooltip) } } }
    }

    fn ticks(&self) -> Markup {
        let seconds = self.0.end.saturating_sub(self.0.start).as_secs();
        let step = [1, 2, 5, 10, 20, 30, 60, 120, 300]
            .into_iter()
            .find(|step| seconds / step < MAX_TICKS)
            .unwrap_or(seconds / 2);
        html! {
            svg.ticks {
                @for tick in (0..=seconds / step).map(|number| number * step) {
                    @let x = format!("{:.2}%", self.percent(self.0.start + Duration::from_secs(tick)));
                    line.event x1=(x) x2=(x) y2="4" {}
                    text x=(x) y="16" { (tick) " s" }
                }
            }
        }
    }
}

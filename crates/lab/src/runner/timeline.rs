//! Computes the pod counts of a namespace over time from the history of the store.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::names::image::NameParts;

use squall_referee::history::{ChangeType, Subject, Transition, World};
use squall_why::masking::Quoter;

/// The number of time slots in a long timeline.
const SLOTS: usize = 1_000;

/// The pod counts at one time. They stay valid until the next point in the series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Point {
    /// The time since the start of the recording.
    pub at: Duration,
    /// The number of ready pods that are not terminating, by version.
    pub ready: BTreeMap<String, usize>,
    /// The number of pods that are not terminating.
    pub active: usize,
    /// The number of available pods according to the workloads' status.
    pub available: i32,
}

/// An Event, as a chart shows it.
#[derive(Debug, Clone)]
pub struct Mark {
    /// The time since the start of the recording.
    pub at: Duration,
    /// Whether the Event is a warning.
    pub is_warning: bool,
    /// The object, the reason and the message.
    pub text: String,
}

/// What the charts show of one namespace.
#[derive(Debug, Clone)]
pub struct Timeline {
    /// One point for each change of the pod counts. The first is at time zero.
    pub points: Vec<Point>,
    /// The Events.
    pub marks: Vec<Mark>,
}

/// Extends a timeline with each change.
pub struct TimelineBuilder {
    timeline: Timeline,
    /// The number of pods that are not terminating, by version.
    active: BTreeMap<String, usize>,
    /// The current counts. Its time has no meaning.
    now: Point,
}

/// What one object adds to the counts.
#[derive(PartialEq, Eq)]
enum Share<'a> {
    Nothing,
    ActivePod { version: &'a str, is_ready: bool },
    Available(i32),
}

impl TimelineBuilder {
    /// Starts at a state.
    #[must_use]
    pub fn new(start: &World, namespace: &str) -> Self {
        let now = Point { at: Duration::ZERO, ready: BTreeMap::new(), active: 0, available: 0 };
        let timeline = Timeline { points: Vec::new(), marks: Vec::new() };
        let mut builder = Self { timeline, active: BTreeMap::new(), now };
        let objects = start.objects();
        let in_namespace = objects.iter().filter(|object| object.meta().namespace == namespace);
        in_namespace.for_each(|object| builder.count(&Share::of(object), 1));
        builder.timeline.points.push(builder.now.clone());
        builder
    }

    /// Returns the timeline so far.
    #[must_use]
    pub fn finish(self) -> Timeline {
        self.timeline
    }

    /// Follows the next change.
    pub fn observe(&mut self, step: &Transition<'_>, namespace: &str) {
        let at = step.change.at;
        match &step.change.object {
            object if object.meta().namespace != namespace => {}
            Subject::Event(event) => {
                let object = &event.involved_object;
                let is_warning = event.r#type == "Warning";
                let message = if is_warning && object.kind == "Pod" {
                    let pod = step.world.pod(&object.uid);
                    pod.map(Quoter::of).unwrap_or_default().quote_event(&event.reason, &event.message)
                } else {
                    event.message.clone()
                };
                let text = format!("{}/{} {}: {message}", object.kind, object.name, event.reason);
                self.timeline.marks.push(Mark { at, is_warning, text });
            }
            object => {
                let before = step.previous.as_ref().map_or(Share::Nothing, Share::of);
                let after =
                    if step.change.change_type == ChangeType::Stored { Share::of(object) } else { Share::Nothing };
                if before != after {
                    self.count(&before, -1);
                    self.count(&after, 1);
                    self.now.at = self.timeline.points.last().map_or(at, |last| last.at);
                    if self.timeline.points.last() != Some(&self.now) {
                        self.timeline.points.push(Point { at, ..self.now.clone() });
                    }
                }
            }
        }
    }

    /// Adds a share to the counts if `sign` is 1, and subtracts it if `sign` is -1.
    fn count(&mut self, share: &Share<'_>, sign: i8) {
        match *share {
            Share::Nothing => {}
            Share::Available(count) => {
                self.now.available = self.now.available.saturating_add(count.saturating_mul(sign.into()));
            }
            Share::ActivePod { version, is_ready } => {
                let [active, ready] =
                    [&mut self.active, &mut self.now.ready].map(|map| map.entry(version.to_owned()).or_default());
                self.now.active = self.now.active.saturating_add_signed(sign.into());
                *active = active.saturating_add_signed(sign.into());
                *ready = ready.saturating_add_signed(if is_ready { sign.into() } else { 0 });
                if *active == 0 {
                    self.active.remove(version);
                    self.now.ready.remove(version);
                }
            }
        }
    }

    /// Bounds the size of a long timeline. It keeps the last point and the first mark in each of its time slots, which are
    /// narrower than a pixel.
    pub fn thin_out(&mut self, now: Duration) {
        let slot = |at: Duration| at.as_nanos() * SLOTS as u128 / now.as_nanos().max(1);
        let Timeline { points, marks } = &mut self.timeline;
        if points.len() > 2 * SLOTS {
            let later = points.split_off(1);
            points.extend(later.chunk_by(|a, b| slot(a.at) == slot(b.at)).filter_map(<[_]>::last).cloned());
        }
        if marks.len() > 2 * SLOTS {
            marks.dedup_by_key(|mark| slot(mark.at));
        }
    }
}

impl<'a> Share<'a> {
    fn of(object: &'a Subject) -> Self {
        let available = match object {
            Subject::Pod(pod) if is_pod_active(pod) => {
                let image = pod.spec.containers.first().map_or("", |container| container.image.as_str());
                return Self::ActivePod { version: NameParts::split(image).version(), is_ready: is_pod_ready(pod) };
            }
            Subject::Deployment(workload) => workload.status.available_replicas,
            Subject::ReplicationController(workload) => workload.status.available_replicas,
            Subject::StatefulSet(workload) => workload.status.available_replicas,
            Subject::DaemonSet(workload) => workload.status.number_available,
            _ => 0,
        };
        if available == 0 { Self::Nothing } else { Self::Available(available) }
    }
}

/// Returns the point that is in effect at `time`.
#[must_use]
pub fn at(points: &[Point], time: Duration) -> &Point {
    let later = points.partition_point(|point| point.at <= time);
    // The first point is at time zero, so at least one point is at or before `time`.
    &points[later.saturating_sub(1)]
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::apps::v1::Deployment;
    use squall_api::core::v1::Pod;
    use squall_referee::history::{Change, History};

    use super::*;

    fn random_change(random: &mut fastrand::Rng) -> Change {
        let number = random.u8(..8);
        let object = json!({
            "metadata": {"uid": number.to_string(), "namespace": if number.is_multiple_of(4) { "other" } else { "own" }},
            "spec": {"containers": [{"image": random.choice(["app:v1", "app:v2"])}]},
            "status": {
                "phase": random.choice(["Running", "Running", "Failed"]),
                "conditions": [{"type": "Ready", "status": random.choice(["True", "False"])}],
                "availableReplicas": random.u8(..3),
            },
        });
        let object = match number {
            0..5 => Subject::Pod(serde_json::from_value::<Pod>(object).unwrap().into()),
            _ => Subject::Deployment(serde_json::from_value::<Deployment>(object).unwrap().into()),
        };
        let change_type = if random.u8(..4) == 0 { ChangeType::Removed } else { ChangeType::Stored };
        Change { revision: 1, object, change_type, at: Duration::ZERO }
    }

    #[test]
    fn points_agree_with_counting_each_state() {
        let mut random = fastrand::Rng::with_seed(1);
        let history =
            History { changes: (0..1_000).map(|_| random_change(&mut random)).collect(), ..History::default() };
        let mut builder = TimelineBuilder::new(&history.start, "own");
        let mut counted = builder.timeline.points.clone();
        history.walk(|step| {
            builder.observe(&step, "own");
            counted.extend(TimelineBuilder::new(step.world, "own").finish().points);
        });
        counted.dedup();
        assert_eq!(builder.finish().points, counted);
    }
}

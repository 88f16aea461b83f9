//! Renders a view as text. A pod is a square whose color shows its version and whose shape shows its state.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crossterm::style::Color;
use jiff::tz::TimeZone;
use squall_cluster::{MemberReport, ProcessState, Role};
use squall_collections::Order;
use squall_why::ContainerOutput;

use super::panel::{Line, Panel, Span, stacked};
use crate::abbreviation::short_version;
use crate::environment::Environment;
use crate::view::{ClusterView, Counts, HUES, Palette, PodState, Set};

/// The colors for versions: the closest terminal colors to those of the web UI.
const COLOURS: [Color; HUES] =
    [Color::DarkMagenta, Color::DarkBlue, Color::DarkYellow, Color::DarkGreen, Color::Magenta, Color::DarkCyan];
/// The maximum number of pods drawn as squares. Larger sets are shown as counts.
const MAX_CELLS: usize = 60;
const MAX_EVENTS: usize = 8;

/// Returns the rows of the whole screen.
pub fn rows(
    view: &ClusterView,
    env: &Environment,
    output: ContainerOutput,
    columns: usize,
    height: usize,
) -> Vec<Line> {
    let panels = [
        Panel { title: "control plane", lines: members(env), share: 0 },
        Panel { title: "workloads", lines: workloads(view), share: 2 },
        Panel { title: "nodes", lines: nodes(view), share: 2 },
        Panel { title: "events", lines: events(view, output), share: 1 },
    ];
    let mut rows = vec![summary(view)];
    rows.extend(stacked(&panels, columns, height.saturating_sub(1)));
    rows
}

fn summary(view: &ClusterView) -> Line {
    let ready = view.pods.values().filter(|pod| pod.state == PodState::Ready).count();
    let nodes = view.nodes.values().filter(|node| node.is_ready).count();
    vec![Span::from(format!(
        "revision {}   {nodes} of {} nodes ready   {ready} of {} pods ready   press q to quit",
        view.revision,
        view.nodes.len(),
        view.pods.len()
    ))]
}

fn members(env: &Environment) -> Vec<Line> {
    let is_shown = |one: &&MemberReport| matches!(one.member.role, Role::Apiserver | Role::ControllerManager);
    let mut lines: Vec<Line> = env.members.iter().filter(is_shown).map(member).collect();
    for fault in env.faults.iter().filter(|fault| fault.entry.id != 0) {
        let text = format!("{}: {} ({})", fault.entry.name, fault.entry.text, fault.effect());
        lines.push(vec![Span::coloured(text, Color::DarkRed)]);
    }
    lines.extend(env.outage.iter().map(|text| vec![Span::coloured(format!("reconnecting: {text}"), Color::DarkRed)]));
    lines.extend(env.left_out.iter().map(|text| vec![Span::from(format!("left out: {text}"))]));
    lines
}

fn member(one: &MemberReport) -> Line {
    let (text, colour) = match one.state {
        ProcessState::Running => (one.role, Color::Reset),
        ProcessState::Paused => ("frozen", Color::DarkYellow),
        ProcessState::Stopped => ("stopped", Color::DarkRed),
    };
    let raft = one.status.as_ref().map(|status| format!("term {}, {} behind", status.term, one.lag));
    let text = format!("{:<22} {text:<9} {}", one.member.to_string(), raft.unwrap_or_default());
    vec![Span { text, colour, is_bold: one.role == "leader" && one.state == ProcessState::Running }]
}

fn workloads(view: &ClusterView) -> Vec<Line> {
    let counts = Counts::by(view.pods.values().filter(|pod| !pod.owner.is_empty()), |pod| Some(pod.owner.as_str()));
    let mut lines = Vec::new();
    for one in view.deployments.values() {
        let limits = one.limits;
        lines.push(vec![Span::from(format!(
            "deployment {}/{}: {} available (at least {}), {} pods (at most {})",
            one.namespace,
            one.name,
            one.available,
            limits.min_available(),
            one.total,
            limits.max_total()
        ))]);
        let has_pods = |set: &&Set| set.desired.is_some_and(|desired| desired > 0) || counts.contains_key(&*set.uid);
        lines.extend(
            view.sets_of(&one.uid).into_iter().filter(has_pods).map(|set| set_line(set, &counts, &view.palette)),
        );
    }
    for one in view.top_level_sets() {
        let state =
            one.rollout.as_ref().map(|rollout| rollout.summary()).or(one.phase.map(|phase| phase.as_str().to_owned()));
        let phase = state.map(|state| format!(": {state}")).unwrap_or_default();
        lines.push(vec![Span::from(format!("{} {}/{}{phase}", one.kind.to_lowercase(), one.namespace, one.name))]);
        let sets = [one]
            .into_iter()
            .chain(view.sets_of(&one.uid))
            .filter(|set| set.desired.is_some() && set.rollout.is_none());
        lines.extend(sets.map(|set| set_line(set, &counts, &view.palette)));
    }
    lines
}

fn set_line(set: &Set, counts: &BTreeMap<&str, Counts>, palette: &Palette) -> Line {
    let version = short_version(set.version());
    let desired = set.desired.unwrap_or(0);
    let mut spans = vec![Span::from(format!("  {:<28} {version:<8} wants {desired:<4} ", set.name))];
    spans.extend(counts.get(set.uid.as_str()).map(|counts| cells(counts, palette)).unwrap_or_default());
    spans
}

fn cells(counts: &Counts, palette: &Palette) -> Vec<Span> {
    let few = counts.0.values().sum::<usize>() <= MAX_CELLS;
    let cell = |((version, state), count): (&(String, PodState), &usize)| {
        let text = if few {
            shape(*state).repeat(*count)
        } else {
            format!("{count} {} {} ", short_version(version), state.as_str())
        };
        Span::coloured(text, palette.color(version).map_or(Color::Reset, |color| COLOURS[color.hue()]))
    };
    counts.0.iter().map(cell).collect()
}

fn shape(state: PodState) -> &'static str {
    match state {
        PodState::Ready => "■",
        PodState::Unready => "□",
        PodState::Terminating => "▨",
        PodState::Failing => "✗",
        PodState::Finished => "·",
    }
}

fn nodes(view: &ClusterView) -> Vec<Line> {
    let counts = Counts::by(view.pods.values(), |pod| Some(pod.node.as_str()));
    let node = |node: &crate::view::Node| {
        let state = match (node.is_ready, node.is_cordoned) {
            (false, _) => Span::coloured(" not ready".to_owned(), Color::DarkRed),
            (true, true) => Span::from(" cordoned".to_owned()),
            (true, false) => Span::from(String::new()),
        };
        let mut spans = vec![Span::from(format!("{:<10} ", node.name))];
        spans.extend(counts.get(node.name.as_str()).map(|counts| cells(counts, &view.palette)).unwrap_or_default());
        spans.push(state);
        spans
    };
    view.nodes.values().map(node).collect()
}

fn events(view: &ClusterView, output: ContainerOutput) -> Vec<Line> {
    let mut events: Vec<_> = view.events.values().collect();
    events.order_by_key(|event| Reverse(event.time));
    let line = |event: &crate::view::Event| {
        let time = event.time.to_zoned_datetime(TimeZone::system()).strftime("%H:%M:%S").to_string();
        let colour = if event.is_warning { Color::DarkRed } else { Color::Reset };
        vec![Span::coloured(
            format!("{time} {} {}: {}", event.reason, event.about, view.message_of(event, output)),
            colour,
        )]
    };
    events.into_iter().take(MAX_EVENTS).map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::{Pod, WorkloadPhase};

    #[test]
    fn rollout_shows_its_step_and_what_it_waits_for() {
        let steps = serde_json::json!([{"setWeight": 20}, {"pause": {}}, {"pause": {"duration": "1m"}}]);
        for (phase, step, message, expected) in [
            ("Paused", 1, "CanaryPauseStep", "paused at step 2 of 3 (pause), waiting for promotion"),
            ("Paused", 2, "CanaryPauseStep", "paused at step 3 of 3 (pause 1m)"),
            ("Degraded", 0, "timed out", "degraded at step 1 of 3 (20%): timed out"),
        ] {
            let rollout = serde_json::json!({"metadata": {"namespace": "shop", "name": "web", "uid": "u"},
                "spec": {"strategy": {"canary": {"steps": steps}}},
                "status": {"phase": phase, "currentStepIndex": step, "message": message, "stableRS": "old"}});
            let view = ClusterView { sets: [("a".into(), Set::of_rollout(&rollout))].into(), ..ClusterView::default() };
            assert_eq!(workloads(&view)[0][0].text, format!("rollout shop/web: {expected}"));
        }
    }

    #[test]
    fn pods_are_drawn_as_squares() {
        let mut view = ClusterView { revision: 7, ..ClusterView::default() };
        let set = Set {
            kind: "StatefulSet",
            namespace: "default".to_owned(),
            name: "kubia".to_owned(),
            uid: "u".to_owned(),
            owner: String::new(),
            container: "nodejs".to_owned(),
            image: "luksa/kubia:v1".to_owned(),
            revision: 0,
            desired: Some(2),
            phase: Some(WorkloadPhase::InProgress),
            done: 2,
            update_target: None,
            update_source: None,
            rollout: None,
        };
        view.sets.insert("a".into(), set);
        for (name, state) in [("x", PodState::Ready), ("y", PodState::Unready)] {
            let pod = Pod {
                namespace: "default".to_owned(),
                name: name.to_owned(),
                node: String::new(),
                address: None,
                image: "luksa/kubia:v1".to_owned(),
                ordinal: None,
                version: "v1".to_owned(),
                owner: "u".to_owned(),
                state,
                status: String::new(),
                labels: BTreeMap::new(),
                created: jiff::Timestamp::UNIX_EPOCH,
                quoter: squall_why::masking::Quoter::default(),
            };
            view.pods.insert(name.into(), pod);
        }
        let rows = rows(&view, &Environment::default(), ContainerOutput::Recognized, 80, 30);
        assert_eq!(rows.len(), 30);
        let text: String = rows.iter().flatten().map(|span| span.text.as_str()).collect();
        assert!(text.contains("revision 7") && text.contains("1 of 2 pods ready"), "{text}");
        assert!(
            text.contains("statefulset default/kubia: in progress") && text.contains("wants 2") && text.contains("■□"),
            "{text}"
        );
    }
}

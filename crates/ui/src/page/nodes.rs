//! Renders the nodes with their pods. Larger clusters are drawn with less detail.

use std::collections::{BTreeMap, HashMap};

use maud::{Markup, html};
use squall_cluster::{ProcessState, Role};
use squall_collections::Order;

use super::RenderContext;
use super::pods::{Labels, bar, cells, chip};
use super::region::Region;
use crate::language::{Text, localize};
use crate::view::{ClusterView, Counts, Node, Pod};

/// The number of nodes in a group.
const NODES_PER_GROUP: usize = 100;

/// The level of detail at which pods are drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scale {
    /// Each pod with its version, and with a line to its Service.
    Large,
    /// Each pod as a small clickable square.
    Small,
    /// Pods as cells inside their node.
    Dense,
    /// One bar for each group of nodes.
    Groups,
}

impl Scale {
    /// Returns the level of detail that fits a cluster.
    pub fn of(view: &ClusterView) -> Self {
        match (view.nodes.len(), view.pods.len()) {
            (..=6, ..=24) => Self::Large,
            (..=24, ..=200) => Self::Small,
            (..=200, _) => Self::Dense,
            _ => Self::Groups,
        }
    }

    const fn class(self) -> &'static str {
        match self {
            Self::Large => "large",
            Self::Small => "small",
            Self::Dense => "dense",
            Self::Groups => "group",
        }
    }
}

/// Renders every node, and the unscheduled pods.
pub fn region(ctx: &RenderContext<'_>) -> Region {
    let view = ctx.view;
    let scale = Scale::of(ctx.view);
    let mut nodes: Vec<&Node> = view.nodes.values().collect();
    nodes.order_by_key(|node| sort_key(&node.name));
    if scale == Scale::Groups {
        return Region { id: "nodes", items: groups(ctx, &nodes) };
    }
    let mut pods: HashMap<&str, Vec<&Pod>> = HashMap::new();
    for pod in view.pods.values() {
        pods.entry(&pod.node).or_default().push(pod);
    }
    let labels = if scale == Scale::Large { Labels::of(ctx) } else { Labels::default() };
    let mut on = |node: &str| render_pods(pods.remove(node).unwrap_or_default(), scale, &labels, ctx);
    let mut items: Vec<_> = nodes.iter().map(|node| render_node(node, &on(&node.name), scale, ctx)).collect();
    // Always render this item, because a region is redrawn completely when its list of items changes.
    let waiting = html! {
        article.node.(scale.class()) id="unbound" hidden[view.pods.values().all(|pod| !pod.node.is_empty())] {
            h3 { (ctx.text(["no node yet", "노드 미배정"])) }
            (on(""))
        }
    };
    items.push(("unbound".to_owned(), waiting));
    Region { id: "nodes", items }
}

/// Returns a sort key that puts `node-10` after `node-9`.
fn sort_key(name: &str) -> (&str, Option<u64>) {
    name.rsplit_once('-').map_or((name, None), |(prefix, number)| (prefix, number.parse().ok()))
}

fn render_pods(mut pods: Vec<&Pod>, scale: Scale, labels: &Labels, ctx: &RenderContext<'_>) -> Markup {
    if scale >= Scale::Dense {
        return cells(&Counts::of(pods.into_iter()), &ctx.view.palette);
    }
    // Sort by age, so that a new pod does not move the others.
    pods.order_by_key(|pod| pod.created);
    html! { div.pods { @for pod in pods { (chip(pod, labels, ctx)) } } }
}

/// Returns the CSS class of a node, and its problem if it has one.
pub fn state(node: &Node, ctx: &RenderContext<'_>) -> (&'static str, Option<Text>) {
    let [runtime, kubelet] = [Role::Runtime, Role::Kubelet].map(|role| ctx.env.state_on(&node.name, role));
    match (runtime, kubelet) {
        (ProcessState::Stopped, _) if node.is_ready => {
            ("dead", Some(["✕ down, still counted as ready", "✕ 다운, 아직 감지되지 않음"]))
        }
        (ProcessState::Stopped, _) => ("dead", Some(["✕ down", "✕ 다운"])),
        (ProcessState::Paused, _) | (_, ProcessState::Paused) => ("frozen", Some(["‖ frozen", "‖ 일시 정지"])),
        (_, ProcessState::Stopped) => ("lost", Some(["✕ no kubelet", "✕ kubelet 종료됨"])),
        _ if !node.is_ready => ("lost", Some(["not ready", "NotReady"])),
        _ if node.is_cordoned => ("cordoned", Some(["cordoned", "스케줄링 차단"])),
        _ => ("up", None),
    }
}

fn render_node(node: &Node, pods: &Markup, scale: Scale, ctx: &RenderContext<'_>) -> (String, Markup) {
    let id = format!("nodes/{}", node.name);
    let (class, problem) = state(node, ctx);
    let markup = html! {
        article.node.(scale.class()).(class) id=(id) data-thing=(id) {
            h3 { button { (node.name) } @if let Some(problem) = problem { " " span { (ctx.text(problem)) } } }
            (pods)
        }
    };
    (id, markup)
}

fn groups(ctx: &RenderContext<'_>, nodes: &[&Node]) -> Vec<(String, Markup)> {
    let group: BTreeMap<&str, usize> =
        nodes.iter().enumerate().map(|(at, node)| (node.name.as_str(), at / NODES_PER_GROUP)).collect();
    let counts = Counts::by(ctx.view.pods.values(), |pod| group.get(pod.node.as_str()).copied());
    let none = Counts::default();
    let render_group = |(index, nodes): (usize, &[&Node])| {
        let id = format!("group/{index}");
        let counts = counts.get(&index).unwrap_or(&none);
        let ready = nodes.iter().filter(|node| node.is_ready).count();
        let all = nodes.len();
        let pods: usize = counts.0.values().sum();
        let name = |node: Option<&&Node>| node.map(|node| node.name.clone()).unwrap_or_default();
        let markup = html! {
            article.node.group.lost[ready < all] id=(id) {
                h3 { (name(nodes.first())) " … " (name(nodes.last())) }
                p { (localize!(ctx.language, "{ready} of {all} ready, {pods} pods", "{all}대 중 {ready}대 정상, 파드 {pods}개")) }
                (bar(counts, 0, &ctx.view.palette))
            }
        };
        (id, markup)
    };
    nodes.chunks(NODES_PER_GROUP).enumerate().map(render_group).collect()
}

//! Renders the users, the Services, and every connecting line of the cluster diagram. A line only names the elements at
//! its ends; the browser computes its position.

use maud::{Markup, html};
use squall_cluster::{End, Role};
use squall_lab::faults::ledger::ActiveFault;
use squall_server::faults::{LinkFault, Passage};

use super::nodes::Scale;
use super::region::Region;
use super::{RenderContext, pods, qualified_name};
use crate::abbreviation::labels;
use crate::environment::display_name;
use crate::language::localize;
use crate::load::RATE;
use crate::view::{ClusterView, Pod, PodState, Service};

/// The name that stands for all apiservers when it is the end of a line.
pub const STORE: &str = "apiservers";
/// The name of the user's own commands as the end of a line.
pub const CLIENT: &str = "client";
/// The maximum number of Services that are drawn.
const MAX_SERVICES: usize = 5;
const MAX_NODE_LINES: usize = 6;
/// The number of characters that are shown of the name of a Service.
const NAME_WIDTH: usize = 20;

/// Returns the Services that have a selector.
pub fn services(view: &ClusterView) -> impl Iterator<Item = &Service> + Clone {
    view.services.values().filter(|service| !service.selector.is_empty())
}

fn id(service: &Service) -> String {
    format!("services/{}/{}", service.namespace, service.name)
}

/// Returns the ready pods that a Service sends requests to.
pub fn ready_backends<'a>(service: &'a Service, view: &'a ClusterView) -> impl Iterator<Item = &'a Pod> {
    view.pods.values().filter(|pod| pod.state == PodState::Ready && service.selects(pod))
}

/// Renders the users and the Services, starting with the Service that is under load.
pub fn front(ctx: &RenderContext<'_>) -> Region {
    let under_load = ctx.under_load.as_ref().map(|(service, _)| *service);
    let mut all = under_load.into_iter().chain(services(ctx.view).filter(|service| Some(*service) != under_load));
    let full_name = |service: &Service| qualified_name(&service.namespace, &service.name);
    let names = labels(all.clone().take(MAX_SERVICES).map(full_name), NAME_WIDTH);
    let content = html! {
        button id="users" class=[under_load.is_none().then_some("idle")] data-thing="users" {
            b { (ctx.text(["Users", "사용자"])) }
            span {
                @match under_load {
                    Some(_) if ctx.env.load.as_ref().is_some_and(|load| load.is_replayed) => (ctx.text(["recorded", "기록된 요청"])),
                    Some(_) => (localize!(ctx.language, "{RATE} requests/s", "초당 요청 {RATE}개")),
                    None => (ctx.text(["none yet", "요청 없음"])),
                }
            }
        }
        div.services {
            @for service in all.by_ref().take(MAX_SERVICES) {
                @let pods = ready_backends(service, ctx.view).count();
                @let name = full_name(service);
                button.service.empty[pods == 0] id=(id(service)) data-thing=(id(service)) data-tip=(name) {
                    b { (names.get(&name).unwrap_or(&name)) }
                    span { (localize!(ctx.language, "service · {pods} ready", "서비스 · {pods}개 준비됨")) }
                }
            }
            @let more = all.count();
            @if more > 0 { button data-thing="users" { "+" (more) } }
        }
    };
    Region::single("front", &content)
}

/// Renders every line.
pub fn region(ctx: &RenderContext<'_>) -> Region {
    let names = |role| ctx.env.of_role(role).map(|one| one.member.to_string()).collect::<Vec<_>>();
    let servers = names(Role::Apiserver);
    let nodes = &ctx.view.nodes;
    let content = html! {
        svg.busy[Scale::of(ctx.view) >= Scale::Dense] {
            @for (index, one) in servers.iter().enumerate() {
                @for (distance, other) in servers.iter().skip(index + 1).enumerate() {
                    (link([one, other], [one, other], distance, ctx))
                }
            }
            @if !servers.is_empty() { (link([CLIENT, STORE], [CLIENT, STORE], 0, ctx)) }
            @for manager in &names(Role::ControllerManager) { (link([manager, STORE], [manager, STORE], 0, ctx)) }
            @if nodes.len() <= MAX_NODE_LINES && !servers.is_empty() {
                @for (key, node) in nodes { (link([&node.name, STORE], [key, STORE], 0, ctx)) }
            } @else {
                (wire("plain", "plane-all", "nodes"))
            }
            (flow(ctx))
        }
    };
    Region::single("wires", &content)
}

/// Returns the faults on the line between two ends. Each end is a cluster process, a node, [`CLIENT`] or [`STORE`].
pub fn faults_on<'a>(
    [one, other]: [&'a str; 2],
    ctx: &'a RenderContext<'_>,
) -> impl Iterator<Item = (&'a ActiveFault, &'a LinkFault)> {
    let is = |end: &str, name: &str| match end.parse() {
        Ok(End::Client(_)) => name == CLIENT,
        Ok(End::Member(member)) => display_name(member) == name || (name == STORE && member.role == Role::Apiserver),
        Err(_) => end.is_empty(),
    };
    let links = ctx.env.parts().filter_map(|(fault, part)| Some((fault, part.link.as_ref()?)));
    links.filter(move |(_, link)| {
        // An empty end means "everyone". A fault between one apiserver and everyone does not affect a client's line to
        // the store, because the client can still reach the other apiservers.
        let is_between = |from: &str, to: &str| is(from, one) && is(to, other) && (other != STORE || !from.is_empty());
        is_between(&link.from, &link.to) || is_between(&link.to, &link.from)
    })
}

/// Renders a line of the control plane. `names` are the names of its ends, and `from` and `to` are their element IDs.
/// `between` is the number of other elements that the line arcs over.
fn link(names: [&str; 2], [from, to]: [&str; 2], between: usize, ctx: &RenderContext<'_>) -> Markup {
    let class = match faults_on(names, ctx).map(|(_, link)| link.passage() != Passage::Open).max() {
        Some(true) => "cut",
        Some(false) => "slow",
        None => "plain",
    };
    let [one, other] = names;
    let thing = format!("link/{one}/{other}");
    html! {
        g.wire.(class) id=(thing) data-thing=(thing) data-from=(from) data-to=(to) data-over=(between) role="button" tabindex="0"
            aria-label=(localize!(ctx.language, "link between {one} and {other}", "{one}–{other} 연결")) {
            path.hit {} path pathLength="100" {}
            @if class == "cut" { text { "✕" } }
        }
    }
}

fn wire(class: &str, from: &str, to: &str) -> Markup {
    html! { g.wire.(class) id={ "wire/" (from) "/" (to) } data-from=(from) data-to=(to) { path {} } }
}

/// Renders the path of requests: from the users to their Service, and from there to each pod.
fn flow(ctx: &RenderContext<'_>) -> Markup {
    let only = || services(ctx.view).next().filter(|_| services(ctx.view).count() == 1);
    let Some(service) = ctx.under_load.as_ref().map(|(service, _)| *service).or_else(only) else { return html! {} };
    let class = match &ctx.under_load {
        None => "plain",
        Some((_, recent)) if recent.percent_lost() == 100 => "flow fails",
        Some(_) => "flow",
    };
    let pod_class = |pod: &Pod| match ctx.under_load {
        None => "plain".to_owned(),
        Some(_) if pods::returns_errors(pod, ctx) || ctx.env.is_down(&pod.node) => "flow fails".to_owned(),
        Some(_) => format!("{class} {}", pods::color_class(&pod.version, &ctx.view.palette)),
    };
    html! {
        (wire(class, "users", &id(service)))
        @if Scale::of(ctx.view) == Scale::Large {
            @for pod in ready_backends(service, ctx.view) { (wire(&pod_class(pod), &id(service), &pods::id(pod))) }
        } @else {
            (wire(class, &id(service), "nodes"))
        }
    }
}

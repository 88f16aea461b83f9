//! Renders the users, the Services, and every connecting line of the cluster diagram. A line only names the elements at
//! its ends; the browser computes its position.

use maud::{Markup, html};
use squall_cluster::Role;
use squall_lab::faults::by_hand::Injected;
use squall_process::faults::{LinkFault, Passage};

use super::nodes::Scale;
use super::region::Region;
use super::{Scene, place, pods};
use crate::language::say;
use crate::picture::{Picture, Pod, PodState, Service};
use crate::surroundings::shown_as;
use crate::users::RATE;

/// The name for all apiservers together, as the end of a line.
pub const STORE: &str = "apiservers";
/// The maximum number of Services that are drawn, and of nodes that get their own line.
const SERVICES: usize = 5;
const NODES: usize = 6;

/// Returns the Services that have a selector.
pub fn services(picture: &Picture) -> impl Iterator<Item = &Service> {
    picture.services.values().filter(|service| !service.selector.is_empty())
}

fn id(service: &Service) -> String {
    format!("services/{}/{}", service.namespace, service.name)
}

/// Returns the ready pods that a Service sends requests to.
pub fn behind<'a>(service: &'a Service, picture: &'a Picture) -> impl Iterator<Item = &'a Pod> {
    picture.pods.values().filter(|pod| pod.state == PodState::Ready && service.selects(pod))
}

/// Renders the users and the Services, starting with the Service that is under load.
pub fn front(scene: &Scene<'_>) -> Region {
    let asked = scene.asked.as_ref().map(|(service, _)| *service);
    let mut all = asked.into_iter().chain(services(scene.picture).filter(|service| Some(*service) != asked));
    let content = html! {
        button id="users" class=[asked.is_none().then_some("idle")] data-thing="users" {
            b { (scene.text(["Users", "사용자"])) }
            span {
                @match asked {
                    Some(_) => (say!(scene.language, "{RATE} requests/s", "초당 요청 {RATE}개")),
                    None => (scene.text(["none yet", "요청 없음"])),
                }
            }
        }
        div.services {
            @for service in all.by_ref().take(SERVICES) {
                @let pods = behind(service, scene.picture).count();
                button.service.empty[pods == 0] id=(id(service)) data-thing=(id(service)) {
                    b { (place(&service.namespace, &service.name)) }
                    span { (say!(scene.language, "service · {pods} ready", "서비스 · {pods}개 준비됨")) }
                }
            }
            @let more = all.count();
            @if more > 0 { button data-thing="users" { "+" (more) } }
        }
    };
    Region::of_one("front", &content)
}

/// Renders every line.
pub fn region(scene: &Scene<'_>) -> Region {
    let names = |role| scene.around.of_role(role).map(|one| one.member.to_string()).collect::<Vec<_>>();
    let (servers, nodes) = (names(Role::Apiserver), &scene.picture.nodes);
    let content = html! {
        svg.busy[Scale::of(scene.picture) >= Scale::Dense] {
            @for (index, one) in servers.iter().enumerate() {
                @for (distance, other) in servers.iter().skip(index + 1).enumerate() {
                    (link([one, other], [one, other], distance, scene))
                }
            }
            @for manager in &names(Role::ControllerManager) { (link([manager, STORE], [manager, STORE], 0, scene)) }
            @if nodes.len() <= NODES && !servers.is_empty() {
                @for (key, node) in nodes { (link([&node.name, STORE], [key, STORE], 0, scene)) }
            } @else {
                (wire("plain", "plane-all", "nodes"))
            }
            (flow(scene))
        }
    };
    Region::of_one("wires", &content)
}

/// Returns the faults on the line between two members, nodes, or all apiservers.
pub fn faults_on<'a>(
    [one, other]: [&'a str; 2],
    scene: &'a Scene<'_>,
) -> impl Iterator<Item = (&'a Injected, &'a LinkFault)> {
    let is = |end: &str, name: &str| {
        end.is_empty()
            || end.parse().is_ok_and(|end| shown_as(end) == name || (name == STORE && end.role == Role::Apiserver))
    };
    let links = scene.around.faults.iter().filter_map(|fault| Some((fault, fault.link.as_ref()?)));
    links.filter(move |(_, link)| {
        // If one apiserver is cut off from everything, clients can still reach the other apiservers.
        let is_between = |from: &str, to: &str| is(from, one) && is(to, other) && (other != STORE || !from.is_empty());
        is_between(&link.from, &link.to) || is_between(&link.to, &link.from)
    })
}

/// Renders a control plane link between the elements with these names and IDs. It arcs over `between` other elements.
fn link(names: [&str; 2], [from, to]: [&str; 2], between: usize, scene: &Scene<'_>) -> Markup {
    let class = match faults_on(names, scene).map(|(_, link)| link.passage() != Passage::Open).max() {
        Some(true) => "cut",
        Some(false) => "slow",
        None => "plain",
    };
    let [one, other] = names;
    let thing = format!("link/{one}/{other}");
    html! {
        g.wire.(class) id=(thing) data-thing=(thing) data-from=(from) data-to=(to) data-over=(between) role="button" tabindex="0"
            aria-label=(say!(scene.language, "link between {one} and {other}", "{one}–{other} 연결")) {
            path.hit {} path pathLength="100" {}
            @if class == "cut" { text { "✕" } }
        }
    }
}

fn wire(class: &str, from: &str, to: &str) -> Markup {
    html! { g.wire.(class) id={ "wire/" (from) "/" (to) } data-from=(from) data-to=(to) { path {} } }
}

/// Renders the path of requests: from the users to their Service, and from there to each pod.
fn flow(scene: &Scene<'_>) -> Markup {
    let only = || services(scene.picture).next().filter(|_| services(scene.picture).count() == 1);
    let Some(service) = scene.asked.as_ref().map(|(service, _)| *service).or_else(only) else { return html! {} };
    let whole = match &scene.asked {
        None => "plain",
        Some((_, recent)) if recent.percent_lost() == 100 => "flow fails",
        Some(_) => "flow",
    };
    let of_pod = |pod: &Pod| match scene.asked {
        None => "plain".to_owned(),
        Some(_) if pods::errs(pod, scene) || scene.around.is_down(&pod.node) => "flow fails".to_owned(),
        Some(_) => format!("{whole} {}", pods::colour(&pod.version)),
    };
    html! {
        (wire(whole, "users", &id(service)))
        @if Scale::of(scene.picture) == Scale::Large {
            @for pod in behind(service, scene.picture) { (wire(&of_pod(pod), &id(service), &pods::id(pod))) }
        } @else {
            (wire(whole, &id(service), "nodes"))
        }
    }
}

//! Renders the control plane and the active faults. The apiservers are drawn in the middle, between the
//! controller-managers and below the client.

use maud::{Markup, html};
use squall_cluster::{MemberReport, ProcessState, Role, own_name};
use squall_lab::faults::ledger::{ActiveFault, Part};
use squall_server::faults::Passage;

use super::RenderContext;
use super::region::Region;
use super::wires::{CLIENT, STORE, faults_on};
use crate::environment::{Environment, Freshness};
use crate::language::{Language, Text, localize};
use crate::view::PodState;

/// The maximum number of faults that are listed. The rest are only counted.
const MAX_FAULTS: usize = 8;

/// The state of a control plane member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberState {
    Leader,
    Follower,
    Standby,
    /// Running, but without a known leader.
    Leaderless,
    Frozen,
    Down,
    /// No signal had stopped it, and nothing else was recorded.
    Unknown,
}

impl MemberState {
    /// Returns the state of a member.
    pub fn of(report: &MemberReport, ctx: &RenderContext<'_>) -> Self {
        let leader = ctx.env.leader(report.member.role).map(|leader| leader.member);
        match report.state {
            ProcessState::Stopped => Self::Down,
            ProcessState::Paused => Self::Frozen,
            ProcessState::Running if ctx.env.is_unrecorded => Self::Unknown,
            ProcessState::Running if leader == Some(report.member) => Self::Leader,
            ProcessState::Running if report.role == "standby" => Self::Standby,
            ProcessState::Running if leader.is_some() && report.status.as_ref().is_some_and(|status| status.ready) => {
                Self::Follower
            }
            ProcessState::Running => Self::Leaderless,
        }
    }

    /// Returns the CSS class and the label for a member with this role.
    pub const fn class_and_label(self, role: Role) -> (&'static str, Text) {
        match self {
            Self::Leader if matches!(role, Role::Apiserver) => ("leader", ["★ Raft leader", "★ 스토어 리더"]),
            Self::Leader => ("leader", ["★ controller leader", "★ 컨트롤러 리더"]),
            Self::Follower => ("follower", ["follower", "팔로워"]),
            Self::Standby => ("standby", ["standby", "대기"]),
            Self::Leaderless => ("adrift", ["no leader", "리더 없음"]),
            Self::Frozen => ("frozen", ["‖ frozen", "‖ 일시 정지"]),
            Self::Down => ("dead", ["✕ down", "✕ 다운"]),
            Self::Unknown => ("unrecorded", ["? not recorded", "? 기록 없음"]),
        }
    }
}

/// Renders a one-line summary of the cluster.
pub fn summary(ctx: &RenderContext<'_>) -> Region {
    let RenderContext { view, env, language, .. } = *ctx;
    let ready = view.pods.values().filter(|pod| pod.state == PodState::Ready).count();
    let pods = view.pods.len();
    let up = view.nodes.values().filter(|node| node.is_ready && !env.is_down(&node.name)).count();
    let nodes = view.nodes.len();
    let content = html! {
        span { (localize!(language, "{up} of {nodes} nodes up", "노드 {nodes}대 중 {up}대 정상")) }
        span { (localize!(language, "{ready} of {pods} pods ready", "파드 {pods}개 중 {ready}개 준비됨")) }
        @if env.is_unrecorded {
            span { (ctx.text(["processes not recorded", "프로세스 기록 없음"])) }
        }
        @if let Some(problem) = staleness(env) { strong.bad.stale.removed[env.freshness == Freshness::Removed] role="alert" { (ctx.text(problem)) } }
    };
    Region::single("summary", &content)
}

/// Returns why the objects on the page may not be the current ones.
fn staleness(env: &Environment) -> Option<Text> {
    let lacks_leader = !env.is_unrecorded && !env.members.is_empty() && env.leader(Role::Apiserver).is_none();
    match env.freshness {
        Freshness::Removed => Some([
            "This cluster was deleted. To see a new one, restart squall ui.",
            "이 클러스터는 삭제되었습니다. 새 클러스터를 보려면 squall ui를 다시 실행하세요.",
        ]),
        _ if env.faults.iter().any(ActiveFault::is_stopped_cluster) => Some([
            "The cluster is stopped: this is its last state",
            "클러스터가 중지되었습니다: 마지막 상태를 표시합니다",
        ]),
        _ if lacks_leader => Some([
            "No apiserver leader: nothing can be written, so the objects may be stale",
            "리더 apiserver 없음: 변경할 수 없으므로 표시된 상태가 오래되었을 수 있습니다",
        ]),
        Freshness::Behind => Some([
            "The page has not received the latest writes, so the objects are stale",
            "최신 변경을 아직 받지 못해 표시된 상태가 오래되었습니다",
        ]),
        Freshness::Current => None,
    }
}

/// Renders the members of the control plane.
pub fn region(ctx: &RenderContext<'_>) -> Region {
    let managers = |side: usize| {
        let own = ctx.env.of_role(Role::ControllerManager).skip(side).step_by(2);
        html! { div.managers { @for report in own { (member(report, ctx)) } } }
    };
    let content = html! {
        h2 { (ctx.text(["Control plane", "컨트롤 플레인"])) }
        @if ctx.env.members.is_empty() {
            p.soft { (ctx.text(["The states of the processes are unknown.", "프로세스 상태를 알 수 없습니다."])) }
        } @else {
            @let is_cut = faults_on([CLIENT, STORE], ctx).any(|(_, link)| link.passage() != Passage::Open);
            button id=(CLIENT) data-thing={ "link/" (CLIENT) "/" (STORE) } {
                b { (ctx.text(["Client", "클라이언트"])) } " "
                @if is_cut { strong.bad { (ctx.text(["link cut", "연결 끊김"])) } } @else { span.soft { "ctl, kubectl" } }
            }
            (managers(0))
            div id="apiservers" { @for report in ctx.env.of_role(Role::Apiserver) { (member(report, ctx)) } }
            (managers(1))
        }
    };
    Region::single("plane", &content)
}

fn member(report: &MemberReport, ctx: &RenderContext<'_>) -> Markup {
    let (class, label) = MemberState::of(report, ctx).class_and_label(report.member.role);
    let is_broken =
        ctx.env.parts().any(|(_, part)| part.member == report.member && part.state.is_none() && !part.is_on_pods);
    html! {
        button.member.(class).broken[is_broken] id=(report.member) data-thing={ "member/" (report.member) } {
            b { (report.member) }
            span { (ctx.text(label)) }
        }
    }
}

/// Renders the active faults, each with a button that heals it.
pub fn faults(ctx: &RenderContext<'_>) -> Region {
    let all = &ctx.env.faults;
    let heal = ctx.text(["Heal", "복구"]);
    let more = all.len().saturating_sub(MAX_FAULTS);
    let content = html! {
        @if !all.is_empty() {
            ul {
                @for fault in all.iter().take(MAX_FAULTS) {
                    li { span { (render_fault(fault, ctx)) } (ctx.button("", "heal", &fault.entry.name, heal)) }
                }
                @if all.len() > 1 {
                    li {
                        span.soft { @if more > 0 { (localize!(ctx.language, "and {more} more", "외 {more}개")) } }
                        (ctx.button("", "heal", "", ctx.text(["Heal all", "모두 복구"])))
                    }
                }
            }
        }
    };
    Region::single("faults", &content)
}

/// Renders a fault with its effect so far.
pub fn render_fault(fault: &ActiveFault, ctx: &RenderContext<'_>) -> Markup {
    // The pods themselves have a mark.
    let effect = if fault.entry.is_on_pods() && !fault.entry.is_armed() { String::new() } else { fault.effect() };
    let korean = (ctx.language == Language::Korean).then(|| korean_effect(fault)).flatten();
    html! {
        @if let Some(effect) = korean {
            b { (effect) } span.soft { " (" (korean_origin(fault)) ")" }
        } @else {
            b lang="en" { (fault.entry.text) }
            @if !effect.is_empty() { span.soft lang="en" { " (" (effect) ")" } }
        }
    }
}

/// Says in Korean what a fault does to processes or links. Other effects are described only in English.
fn korean_effect(fault: &ActiveFault) -> Option<String> {
    if fault.is_stopped_cluster() {
        return Some("클러스터가 중지되었습니다".to_owned());
    }
    let describe = |part: &Part| match (part.state, &part.link) {
        (Some(ProcessState::Stopped), _) => Some(format!("{} 중지됨", part.member)),
        (Some(ProcessState::Paused), _) => Some(format!("{} 일시 정지됨", part.member)),
        (Some(ProcessState::Running), _) => Some(format!("{} 응답 없음", part.member)),
        (None, Some(link)) if link.passage() != Passage::Open => Some("연결 끊김".to_owned()),
        (None, Some(link)) if link.delay_ms > 0 => Some(format!("네트워크 {}ms 지연", link.delay_ms)),
        (None, _) => None,
    };
    let mut effects = fault.parts.iter().map(describe).collect::<Option<Vec<_>>>()?;
    effects.dedup();
    (!effects.is_empty()).then(|| effects.join(", "))
}

/// Says where a fault comes from. An injected fault keeps the description that `fault list` prints.
fn korean_origin(fault: &ActiveFault) -> Markup {
    html! {
        @if fault.is_stopped_cluster() {
            (own_name()) " cluster up 명령으로 다시 시작하세요"
        } @else if fault.entry.id == 0 && fault.parts.iter().all(|part| part.state.is_some()) {
            "Squall이 주입한 장애가 아닙니다"
        } @else {
            span lang="en" { (fault.entry.text) }
        }
    }
}

//! Renders the control plane, with the apiservers in the middle and the controller-managers on both sides, and the
//! active faults.

use std::collections::BTreeMap;

use maud::{Markup, html};
use squall_cluster::{ProcessState, Role, Standing};
use squall_lab::faults::by_hand::{Injected, whole};

use super::Scene;
use super::region::Region;
use crate::language::{Text, say};
use crate::picture::PodState;
use crate::surroundings::shown_as;

/// The maximum number of faults that are listed. The rest are only counted.
const FAULTS: usize = 8;

/// The state of a control plane member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Leader,
    Follower,
    Standby,
    /// Running, but without a known leader.
    Adrift,
    Frozen,
    Down,
}

impl Part {
    /// Returns the state of a member.
    pub fn of(one: &Standing, scene: &Scene<'_>) -> Self {
        let leader = scene.around.leader(one.member.role).map(|leader| leader.member);
        match one.state {
            ProcessState::Stopped => Self::Down,
            ProcessState::Paused => Self::Frozen,
            ProcessState::Running if leader == Some(one.member) => Self::Leader,
            ProcessState::Running if one.role == "standby" => Self::Standby,
            ProcessState::Running if leader.is_some() && one.status.as_ref().is_some_and(|status| status.ready) => {
                Self::Follower
            }
            ProcessState::Running => Self::Adrift,
        }
    }

    /// Returns the CSS class and the label for a member with this role.
    pub const fn words(self, role: Role) -> (&'static str, Text) {
        match self {
            Self::Leader if matches!(role, Role::Apiserver) => ("leader", ["★ Raft leader", "★ 스토어 리더"]),
            Self::Leader => ("leader", ["★ controller leader", "★ 컨트롤러 리더"]),
            Self::Follower => ("follower", ["follower", "팔로워"]),
            Self::Standby => ("standby", ["standby", "대기"]),
            Self::Adrift => ("adrift", ["no leader", "리더 없음"]),
            Self::Frozen => ("frozen", ["‖ frozen", "‖ 일시 정지"]),
            Self::Down => ("dead", ["✕ down", "✕ 다운"]),
        }
    }
}

/// Renders a one-line summary of the cluster.
pub fn summary(scene: &Scene<'_>) -> Region {
    let Scene { picture, around, language, .. } = *scene;
    let (ready, pods) = (picture.pods.values().filter(|pod| pod.state == PodState::Ready).count(), picture.pods.len());
    let up = picture.nodes.values().filter(|node| node.is_ready && !around.is_down(&node.name)).count();
    let nodes = picture.nodes.len();
    let content = html! {
        span { (say!(language, "{up} of {nodes} nodes up", "노드 {nodes}대 중 {up}대 정상")) }
        span { (say!(language, "{ready} of {pods} pods ready", "파드 {pods}개 중 {ready}개 준비됨")) }
        @if !around.members.is_empty() && around.leader(Role::Apiserver).is_none() {
            strong.bad { (scene.text(["No apiserver leader: writes are unavailable", "리더 apiserver 없음: 변경 불가"])) }
        }
    };
    Region::of_one("summary", &content)
}

/// Renders the members of the control plane.
pub fn region(scene: &Scene<'_>) -> Region {
    let managers = |side: usize| {
        let own = scene.around.of_role(Role::ControllerManager).skip(side).step_by(2);
        html! { div.managers { @for one in own { (member(one, scene)) } } }
    };
    let content = html! {
        h2 { (scene.text(["Control plane", "컨트롤 플레인"])) }
        @if scene.around.members.is_empty() {
            p.soft { (scene.text(["Process states are recorded only while the UI is running.", "프로세스 상태는 이 페이지를 연 뒤부터만 기록됩니다."])) }
        } @else {
            (managers(0))
            div id="apiservers" { @for one in scene.around.of_role(Role::Apiserver) { (member(one, scene)) } }
            (managers(1))
        }
    };
    Region::of_one("plane", &content)
}

fn member(one: &Standing, scene: &Scene<'_>) -> Markup {
    let (class, words) = Part::of(one, scene).words(one.member.role);
    let is_broken = scene.around.faults.iter().any(|fault| fault.member == one.member && !fault.is_of_process());
    html! {
        button.member.(class).broken[is_broken] id=(one.member) data-thing={ "member/" (one.member) } {
            b { (one.member) }
            span { (scene.text(words)) }
        }
    }
}

/// Renders the active faults, each with a button that heals it.
pub fn faults(scene: &Scene<'_>) -> Region {
    let mut all: BTreeMap<String, &Injected> = BTreeMap::new();
    for fault in &scene.around.faults {
        let name = if fault.is_of_process() { shown_as(fault.member) } else { whole(&fault.name).to_owned() };
        all.entry(name).or_insert(fault);
    }
    let (heal, more) = (scene.text(["Heal", "복구"]), all.len().saturating_sub(FAULTS));
    let content = html! {
        @if !all.is_empty() {
            ul {
                @for (name, fault) in all.iter().take(FAULTS) {
                    li { span { (described(fault, scene)) } (scene.button("", ("heal", name), heal)) }
                }
                @if all.len() > 1 {
                    li {
                        span.soft { @if more > 0 { (say!(scene.language, "and {more} more", "외 {more}개")) } }
                        (scene.button("", ("heal", ""), scene.text(["Heal all", "모두 복구"])))
                    }
                }
            }
        }
    };
    Region::of_one("faults", &content)
}

/// Renders a fault with its effect so far.
pub fn described(fault: &Injected, scene: &Scene<'_>) -> Markup {
    html! {
        @if fault.link.is_none() { b { (shown_as(fault.member)) } " " }
        (scene.language.fault(&fault.text))
        @if !fault.receipt.is_empty() { span.soft { " (" (fault.receipt) ")" } }
    }
}

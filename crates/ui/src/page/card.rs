//! The popup card for an element of the cluster diagram: its state, and the actions available for it.

use maud::{Markup, html};
use serde_json::json;
use squall_cluster::{ProcessState, Role};
use squall_lab::faults::ledger::{ActiveFault, Part};
use squall_why::Explanation;

use super::plane::{MemberState, render_fault};
use super::wires::{faults_on, ready_backends, services};
use super::{Access, RenderContext, nodes, pods, qualified_name, workloads};
use crate::environment::display_name;
use crate::language::{Text, localize};
use crate::view::{App, Node, Pod, Service, WorkloadPhase, repository};

/// The example image. The card offers a rollout button for each of its `VERSIONS`.
const EXAMPLE_IMAGE: &str = "luksa/kubia";
const VERSIONS: [(&str, Text); 4] = [
    ("v1", ["Roll out v1", "v1 롤아웃"]),
    ("v2", ["Roll out v2", "v2 롤아웃"]),
    ("v3", ["Roll out v3 (broken)", "v3 롤아웃 (버그 있음)"]),
    ("v4", ["Roll out v4", "v4 롤아웃"]),
];

/// The roles of all processes that the card can inject a fault into.
const ALL_ROLES: &[Role] = &[Role::Apiserver, Role::ControllerManager, Role::Kubelet];
const FAULTS: [(&str, Text, &[Role]); 12] = [
    ("kill", ["Kill", "강제 종료"], ALL_ROLES),
    ("pause", ["Freeze", "일시 정지"], ALL_ROLES),
    ("cut", ["Cut off", "네트워크 차단"], ALL_ROLES),
    ("slow", ["Delay its network", "네트워크 지연"], ALL_ROLES),
    ("terminate", ["Shut down", "정상 종료"], ALL_ROLES),
    ("restart", ["Restart", "재시작"], ALL_ROLES),
    ("slowDisk", ["Slow its disk", "디스크 지연"], &[Role::Apiserver]),
    ("fullDisk", ["Fill its disk", "디스크 가득 채우기"], &[Role::Apiserver]),
    ("tear", ["Kill during a write", "쓰기 도중 강제 종료"], &[Role::Apiserver]),
    ("hang", ["Hang its runtime", "런타임 응답 중단"], &[Role::Kubelet]),
    ("hold", ["Hold back watch events", "watch 이벤트 보류"], &[Role::ControllerManager]),
    ("clock", ["Skew its clock", "시간 오차 주입"], &[Role::Apiserver, Role::ControllerManager]),
];

/// The contents of a card.
struct Card {
    title: String,
    about: Markup,
    actions: Markup,
}

/// Renders the card for one element of the diagram. `thing` identifies the element, for example `member/apiserver-0` or
/// `pods/default/web`. `explanation` comes from `squall why`.
pub fn card(ctx: &RenderContext<'_>, thing: &str, explanation: Option<&Explanation>) -> Markup {
    let view = ctx.view;
    let found = match thing.split_once('/').unwrap_or((thing, "")) {
        ("member", name) => member_card(name, ctx),
        ("link", ends) => ends.split_once('/').map(|(one, other)| link_card([one, other], ctx)),
        ("users", _) => Some(users_card(ctx)),
        ("nodes", _) => view.nodes.get(thing).map(|node| node_card(node, ctx)),
        ("pods", _) => view.pods.get(thing).map(|pod| pod_card(pod, ctx)),
        ("services", _) => view.services.get(thing).map(|service| service_card(service, ctx)),
        _ => ctx.apps.iter().find(|app| app.key == thing).map(|app| app_card(app, ctx)),
    };
    html! {
        div id="card-all" {
            @match found {
                None => h2 id="card-title" { (ctx.text(["This no longer exists.", "더 이상 존재하지 않습니다."])) },
                Some(Card { title, about, actions }) => {
                    h2 id="card-title" { (title) }
                    (about)
                    @if let Some(explanation) = explanation {
                        p lang="en" { "It " (explanation.message) "." }
                        @if let Some(remedy) = &explanation.remedy { p.soft lang="en" { "To fix this, " (remedy) "." } }
                    }
                    @if ctx.can_act() { div.acts { (actions) } }
                },
            }
        }
    }
}

fn member_card(name: &str, ctx: &RenderContext<'_>) -> Option<Card> {
    let one = ctx.env.members.iter().find(|one| one.member.to_string() == name)?;
    let description = match (MemberState::of(one, ctx), one.member.role) {
        (MemberState::Leader, Role::Apiserver) => [
            "It is the Raft leader: it orders writes, and responds once a majority has them on disk.",
            "스토어의 리더입니다. 모든 쓰기의 순서를 정하고, 과반수가 디스크에 기록하면 응답합니다.",
        ],
        (MemberState::Leader, _) => [
            "It holds the Lease, so it runs the controllers and the scheduler.",
            "Lease를 보유하고 있어 컨트롤러와 스케줄러를 실행합니다.",
        ],
        (MemberState::Follower, _) => [
            "It keeps a replica of the store, and can be elected leader.",
            "스토어의 복제본을 유지하며 리더로 선출될 수 있습니다.",
        ],
        (MemberState::Standby, _) => {
            ["It takes over when the leader stops renewing its Lease.", "리더가 Lease를 갱신하지 못하면 이어받습니다."]
        }
        (MemberState::Leaderless, _) => [
            "It is running, but cannot reach a leader with a quorum.",
            "실행 중이지만 과반수가 따르는 리더에 연결되지 않습니다.",
        ],
        (MemberState::Frozen, _) => [
            "Its process is frozen. Its connections stay open.",
            "프로세스가 멈춰 있습니다. 연결은 열린 채로 남습니다.",
        ],
        (MemberState::Down, _) => ["Its process has exited.", "프로세스가 종료되었습니다."],
        (MemberState::Unknown, _) => [
            "Its role, and whether it had crashed, are recorded only while the UI runs.",
            "역할과 비정상 종료는 UI가 실행 중일 때만 기록됩니다.",
        ],
    };
    let term = one.status.as_ref().map(|status| status.term);
    let lag = one.lag;
    let about = html! {
        p { (ctx.text(description)) }
        @if let Some(term) = term { p.soft { (localize!(ctx.language, "Term {term}, {lag} entries behind.", "term {term}, 엔트리 {lag}개 뒤처짐")) } }
    };
    Some(Card { title: name.to_owned(), about, actions: faults(name, one.member.role, one.state, ctx) })
}

/// Renders the active faults of a member (a cluster process) or of a node, and buttons to inject more.
fn faults(name: &str, role: Role, state: ProcessState, ctx: &RenderContext<'_>) -> Markup {
    let is_own = |end: &String| end.parse().is_ok_and(|end| display_name(end) == name);
    let is_own_part = |part: &Part| match &part.link {
        Some(link) => is_own(&link.from) || is_own(&link.to),
        None => part.state.is_none() && !part.is_on_pods && display_name(part.member) == name,
    };
    html! {
        (healable(ctx.env.faults.iter().filter(|fault| fault.parts.iter().any(is_own_part)), ctx))
        @match state {
            ProcessState::Stopped => (ctx.button("main", "heal", name, ctx.text(["Start it again", "다시 시작"]))),
            ProcessState::Paused => (ctx.button("main", "heal", name, ctx.text(["Resume it", "재개"]))),
            ProcessState::Running => form method="post" action="do" {
                input type="hidden" name="of" value=(name);
                @for (fault_name, text, _) in FAULTS.iter().filter(|(_, _, roles)| roles.contains(&role)) {
                    button.harm[*fault_name == "kill"] name="inject" value=(fault_name) { (ctx.text(*text)) }
                }
            },
        }
    }
}

/// Renders faults, each with a button that heals it.
fn healable<'a>(faults: impl Iterator<Item = &'a ActiveFault>, ctx: &RenderContext<'_>) -> Markup {
    html! {
        @for fault in faults {
            p { (render_fault(fault, ctx)) }
            (ctx.button("main", "heal", &fault.entry.name, ctx.text(["Heal", "복구"])))
        }
    }
}

fn link_card(ends: [&str; 2], ctx: &RenderContext<'_>) -> Card {
    let [from, to] = ends;
    let mut own: Vec<_> = faults_on(ends, ctx).map(|(fault, _)| fault).collect();
    own.dedup_by_key(|fault| &fault.entry.name);
    let about = html! {
        @for fault in &own { p { (render_fault(fault, ctx)) } }
        @if own.is_empty() { p { (ctx.text(["The link is healthy.", "정상적으로 연결되어 있습니다."])) } }
    };
    let cut = json!({"cut": {"from": from, "to": to}});
    let reset = json!({"cut": {"from": from, "to": to, "reset": true}});
    let slow = json!({"slow": {"from": from, "to": to, "delay": "100ms"}});
    let actions = html! {
        @for fault in &own { (ctx.button("main", "heal", &fault.entry.name, ctx.text(["Restore it", "연결 복구"]))) }
        @if own.is_empty() {
            (ctx.button("harm", "fault", &cut.to_string(), ctx.text(["Cut it", "연결 끊기"])))
            (ctx.button("", "fault", &reset.to_string(), ctx.text(["Reset its connections", "연결 리셋"])))
            (ctx.button("", "fault", &slow.to_string(), ctx.text(["Delay it by 100 ms", "100ms 지연"])))
        }
    };
    Card { title: format!("{from} ↔ {to}"), about, actions }
}

fn users_card(ctx: &RenderContext<'_>) -> Card {
    let description = [
        "They send requests to one Service at a steady rate, without retries.",
        "한 서비스에 일정한 속도로 요청을 보내며, 재시도하지 않습니다.",
    ];
    let actions = html! { @for service in services(ctx.view).take(100) { (load_button(service, ctx)) } };
    Card { title: ctx.text(["Users", "사용자"]).to_owned(), about: html! { p { (ctx.text(description)) } }, actions }
}

fn service_card(service: &Service, ctx: &RenderContext<'_>) -> Card {
    let pods = ready_backends(service, ctx.view).count();
    let labels: Vec<_> = service.selector.iter().map(|(label, value)| format!("{label}={value}")).collect();
    let about = html! {
        p { (localize!(ctx.language, "Ready pods with its labels: {pods}. ", "레이블이 맞는 준비된 파드: {pods}개. "))
            @if ctx.access == Access::Admin { code { (labels.join(",")) } } }
        @if ctx.access == Access::Admin {
            @match &service.address { Ok(address) => p { code { "http://" (address) } }, Err(problem) => p.soft lang="en" { (problem) } }
        }
    };
    Card { title: qualified_name(&service.namespace, &service.name), about, actions: load_button(service, ctx) }
}

/// Renders the button that starts or stops the requests to a Service.
fn load_button(service: &Service, ctx: &RenderContext<'_>) -> Markup {
    let full_name = format!("{}/{}", service.namespace, service.name);
    let name = qualified_name(&service.namespace, &service.name);
    match &ctx.under_load {
        Some((loaded, _)) if *loaded == service => {
            ctx.button("", "load", "", ctx.text(["Stop the requests", "요청 중지"]))
        }
        _ if service.address.is_err() => html! {},
        _ => ctx.button(
            "",
            "load",
            &full_name,
            &localize!(ctx.language, "Send requests to {name}", "{name}에 요청 보내기"),
        ),
    }
}

fn node_card(node: &Node, ctx: &RenderContext<'_>) -> Card {
    let name = node.name.as_str();
    let states = [Role::Runtime, Role::Kubelet].map(|role| ctx.env.state_on(name, role));
    let state = states.into_iter().find(|state| *state != ProcessState::Running).unwrap_or(ProcessState::Running);
    let own =
        ctx.view.pods.values().filter(|pod| pod.node == name && nodes::Scale::of(ctx.view) >= nodes::Scale::Dense);
    let about = html! {
        @if let (_, Some(problem)) = nodes::state(node, ctx) { p.bad { (ctx.text(problem)) } }
        div.pods.small { @for pod in own { (pods::square(pod, ctx)) } }
    };
    let actions = html! {
        (faults(name, Role::Kubelet, state, ctx))
        (run_button(["Drain", "드레인"], &["drain", name, "--ignore-daemonsets"], ctx))
        @if node.is_cordoned { (run_button(["Uncordon", "스케줄링 허용"], &["uncordon", name], ctx)) }
        @else { (run_button(["Cordon", "스케줄링 차단"], &["cordon", name], ctx)) }
    };
    Card { title: name.to_owned(), about, actions }
}

fn pod_card(pod: &Pod, ctx: &RenderContext<'_>) -> Card {
    let name = format!("pod/{}", pod.name);
    let about = html! {
        p { span.version.(pods::color_class(&pod.version, &ctx.view.palette)) { (pod.version) } " " (pod.status) @if !pod.node.is_empty() { " · " (pod.node) } }
        @if pods::returns_errors(pod, ctx) { p.bad { (ctx.text(["It responds to requests with errors.", "사용자 요청에 오류로 응답합니다."])) } }
        @if ctx.env.is_down(&pod.node) { p.bad { (ctx.text(["Its node is down, although its status may not show it yet.", "상태 표시와 달리 노드가 다운되어 있습니다."])) } }
    };
    let commands =
        [(["Delete", "삭제"], "delete"), (["Logs", "로그"], "logs"), (["Describe", "상세 정보"], "describe")];
    let faults = || ctx.env.faults_on_pod(&pod.namespace, &pod.name);
    let actions = html! {
        @if faults().next().is_some() { (healable(faults(), ctx)) } @else { (pod_faults(&name, &pod.namespace, ctx)) }
        @for (text, subcommand) in commands { (run_button(text, &[subcommand, &name, "-n", &pod.namespace], ctx)) }
    };
    Card { title: qualified_name(&pod.namespace, &pod.name), about, actions }
}

fn app_card(app: &App<'_>, ctx: &RenderContext<'_>) -> Card {
    let name = format!("{}/{}", app.kind.to_lowercase(), app.name);
    let args = |subcommand: &[&'static str]| [subcommand, &[name.as_str(), "-n", app.namespace]].concat();
    let command_button =
        |text, subcommand: &[&'static str], last: &[&str]| run_button(text, &[&args(subcommand), last].concat(), ctx);
    let replicas = |by: i32| format!("--replicas={}", app.desired.saturating_add(by).max(0));
    let patch_status = |text, status: serde_json::Value| {
        command_button(
            text,
            &["patch"],
            &["--subresource=status", "--type=merge", "-p", &json!({"status": status}).to_string()],
        )
    };
    let versions =
        VERSIONS.iter().filter(|(version, _)| repository(app.image) == EXAMPLE_IMAGE && *version != app.version());
    let has_hit = |fault: &&ActiveFault| app.pods.iter().any(|pod| fault.hits_pod(&pod.namespace, &pod.name));
    let actions = html! {
        (healable(ctx.env.faults.iter().filter(has_hit), ctx))
        @if matches!(app.kind, "Deployment" | "StatefulSet" | "DaemonSet") {
            @for (version, text) in versions { (command_button(*text, &["set", "image"], &[&format!("{}={EXAMPLE_IMAGE}:{version}", app.container)])) }
            form.field method="post" action="do" {
                input type="hidden" name="run" value={ (command_line(&args(&["set", "image"]))) " " (app.container) "=" };
                input name="word" type="text" placeholder=(app.image) aria-label=(ctx.text(["new image", "새 이미지"])) spellcheck="false";
                button { (ctx.text(["Roll out", "롤아웃"])) }
            }
            (command_button(["Undo", "롤백"], &["rollout", "undo"], &[]))
            (command_button(["Restart", "재시작"], &["rollout", "restart"], &[]))
        }
        @if let Some(rollout) = app.rollout.filter(|rollout| rollout.is_updating()) {
            @if rollout.awaits_promotion { (patch_status(["Promote", "승격"], json!({"pauseConditions": null}))) }
            @if rollout.is_aborted { (patch_status(["Retry", "재시도"], json!({"abort": false}))) }
            @else { (patch_status(["Abort", "중단"], json!({"abort": true}))) }
        }
        @match (app.kind, app.phase) {
            ("Deployment", WorkloadPhase::Paused) => (command_button(["Resume", "재개"], &["rollout", "resume"], &[])),
            ("Deployment", _) => (command_button(["Pause", "일시 정지"], &["rollout", "pause"], &[])),
            _ => {},
        }
        @if !matches!(app.kind, "DaemonSet" | "Job" | "CronJob") {
            (command_button(["Scale up", "파드 늘리기"], &["scale"], &[&replicas(1)]))
            (command_button(["Scale down", "파드 줄이기"], &["scale"], &[&replicas(-1)]))
        }
        (command_button(["Describe", "상세 정보"], &["describe"], &[]))
        @if name.parse::<squall_lab::faults::Pods>().is_ok() {
            (pod_faults(&name, app.namespace, ctx))
            form.field method="post" action="do" {
                input type="hidden" name="run" value={ (command_line(&args(&["fault", "cut"]))) " " };
                input name="word" type="text" placeholder="deployment/db" aria-label=(ctx.text(["other pods", "상대 파드"])) spellcheck="false";
                button { (ctx.text(["Cut off from", "이 파드와 연결 끊기"])) }
            }
        }
    };
    let status = crate::status_line::StatusLine { explanation: None, fix: None, ..ctx.status_line(app) };
    Card {
        title: format!("{} {}", app.kind, qualified_name(app.namespace, app.name)),
        about: workloads::render_status(app, &status, ctx),
        actions,
    }
}

/// Renders the buttons that break a pod, or all pods of a workload.
fn pod_faults(pods: &str, namespace: &str, ctx: &RenderContext<'_>) -> Markup {
    let faults: [(Text, &[&str]); 5] = [
        (["Kill its containers", "컨테이너 강제 종료"], &["kill", pods]),
        (["Freeze its containers", "컨테이너 일시 정지"], &["pause", pods]),
        (["Make it unready", "준비 상태 해제"], &["unready", pods]),
        (["Cut its network", "네트워크 끊기"], &["cut", pods, "any"]),
        (["Delay its traffic", "트래픽 지연"], &["slow", pods, "any", "--delay=20ms"]),
    ];
    html! { @for (text, args) in faults { (run_button(text, &[&["fault"], args, &["-n", namespace]].concat(), ctx)) } }
}

/// Renders a button that runs a command.
fn run_button(text: Text, args: &[&str], ctx: &RenderContext<'_>) -> Markup {
    let command = command_line(args);
    html! { form method="post" action="do" { button name="run" value=(command) title={ "squall " (command) } { (ctx.text(text)) } } }
}

/// Joins arguments with shell quoting, because they may contain untrusted names. Only a NUL byte cannot be quoted, and
/// no name contains one.
fn command_line(args: &[&str]) -> String {
    shlex::try_join(args.iter().copied()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_lab_fault_has_card_button() {
        // The card can specify only the process to affect, which is not enough to select a request, a pod or a client.
        for row in squall_lab::faults::all()
            .into_iter()
            .filter(|row| !matches!(&*row.key, "api" | "cancel" | "loseResponse" | "unready" | "fail" | "delete"))
        {
            assert!(FAULTS.iter().any(|(fault_name, ..)| *fault_name == row.key), "{}", row.key);
        }
    }
}

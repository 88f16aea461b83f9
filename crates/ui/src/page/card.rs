//! The popup card for an element of the cluster diagram: its state, and the actions available for it.

use maud::{Markup, html};
use serde_json::json;
use squall_cluster::{ProcessState, Role};
use squall_lab::faults::by_hand::whole;
use squall_why::Answer;

use super::plane::{Part, described};
use super::wires::{behind, faults_on, services};
use super::{Scene, nodes, place, pods, workloads};
use crate::language::{Text, say};
use crate::picture::{App, Node, Pod, Service, Stage, repository};
use crate::surroundings::shown_as;

/// The example image, and its versions.
const CHAPTER: &str = "luksa/kubia";
const VERSIONS: [(&str, Text); 4] = [
    ("v1", ["Roll out v1", "v1 롤아웃"]),
    ("v2", ["Roll out v2", "v2 롤아웃"]),
    ("v3", ["Roll out v3 (broken)", "v3 롤아웃 (버그 있음)"]),
    ("v4", ["Roll out v4", "v4 롤아웃"]),
];

/// The process faults, each with the roles that it applies to.
const ANY: &[Role] = &[Role::Apiserver, Role::ControllerManager, Role::Kubelet];
const FAULTS: [(&str, Text, &[Role]); 11] = [
    ("kill", ["Kill", "강제 종료"], ANY),
    ("pause", ["Freeze", "일시 정지"], ANY),
    ("cut", ["Cut off", "네트워크 차단"], ANY),
    ("slow", ["Delay its network", "네트워크 지연"], ANY),
    ("terminate", ["Shut down", "정상 종료"], ANY),
    ("restart", ["Restart", "재시작"], ANY),
    ("slowDisk", ["Slow its disk", "디스크 지연"], &[Role::Apiserver]),
    ("fullDisk", ["Fill its disk", "디스크 가득 채우기"], &[Role::Apiserver]),
    ("tear", ["Kill during a write", "쓰기 도중 강제 종료"], &[Role::Apiserver]),
    ("hold", ["Hold back watch events", "watch 이벤트 보류"], &[Role::ControllerManager]),
    ("clock", ["Skew its clock", "시간 오차 주입"], &[Role::Apiserver, Role::ControllerManager]),
];

/// The contents of a card.
struct Card {
    title: String,
    about: Markup,
    acts: Markup,
}

/// Renders the card for the element `thing`, with the explanation from `why` if there is one.
pub fn card(scene: &Scene<'_>, thing: &str, answer: Option<&Answer>) -> Markup {
    let picture = scene.picture;
    let found = match thing.split_once('/').unwrap_or((thing, "")) {
        ("member", name) => of_member(name, scene),
        ("link", ends) => ends.split_once('/').map(|(one, other)| of_link([one, other], scene)),
        ("users", _) => Some(of_users(scene)),
        ("nodes", _) => picture.nodes.get(thing).map(|node| of_node(node, scene)),
        ("pods", _) => picture.pods.get(thing).map(|pod| of_pod(pod, scene)),
        ("services", _) => picture.services.get(thing).map(|service| of_service(service, scene)),
        _ => scene.apps.iter().find(|app| app.key == thing).map(|app| of_app(app, scene)),
    };
    html! {
        div id="card-all" {
            @match found {
                None => h2 id="card-title" { (scene.text(["This no longer exists.", "더 이상 존재하지 않습니다."])) },
                Some(Card { title, about, acts }) => {
                    h2 id="card-title" { (title) }
                    (about)
                    @if let Some(answer) = answer {
                        p lang="en" { "It " (answer.says) "." }
                        @if let Some(remedy) = answer.remedy() { p.soft lang="en" { "To fix this, " (remedy) "." } }
                    }
                    @if scene.can_act() { div.acts { (acts) } }
                },
            }
        }
    }
}

fn of_member(name: &str, scene: &Scene<'_>) -> Option<Card> {
    let one = scene.around.members.iter().find(|one| one.member.to_string() == name)?;
    let says = match (Part::of(one, scene), one.member.role) {
        (Part::Leader, Role::Apiserver) => [
            "It is the Raft leader: it orders writes, and responds once a majority has them on disk.",
            "스토어의 리더입니다. 모든 쓰기의 순서를 정하고, 과반수가 디스크에 기록하면 응답합니다.",
        ],
        (Part::Leader, _) => [
            "It holds the Lease, so it runs the controllers and the scheduler.",
            "Lease를 보유하고 있어 컨트롤러와 스케줄러를 실행합니다.",
        ],
        (Part::Follower, _) => [
            "It keeps a replica of the store, and can be elected leader.",
            "스토어의 복제본을 유지하며 리더로 선출될 수 있습니다.",
        ],
        (Part::Standby, _) => {
            ["It takes over when the leader stops renewing its Lease.", "리더가 Lease를 갱신하지 못하면 이어받습니다."]
        }
        (Part::Adrift, _) => [
            "It is running, but cannot reach a leader with a quorum.",
            "실행 중이지만 과반수가 따르는 리더에 연결되지 않습니다.",
        ],
        (Part::Frozen, _) => [
            "Its process is frozen. Its connections stay open.",
            "프로세스가 멈춰 있습니다. 연결은 열린 채로 남습니다.",
        ],
        (Part::Down, _) => ["Its process has exited.", "프로세스가 종료되었습니다."],
    };
    let (term, lag) = (one.status.as_ref().map(|status| status.term), one.lag);
    let about = html! {
        p { (scene.text(says)) }
        @if let Some(term) = term { p.soft { (say!(scene.language, "Term {term}, {lag} entries behind.", "term {term}, 엔트리 {lag}개 뒤처짐")) } }
    };
    Some(Card { title: name.to_owned(), about, acts: faults(name, one.member.role, one.state, scene) })
}

/// Renders the active faults of a member or node, and buttons to inject more.
fn faults(name: &str, role: Role, state: ProcessState, scene: &Scene<'_>) -> Markup {
    let is_possible = |(word, _, roles): &&(&str, Text, &[Role])| {
        roles.contains(&role) && (scene.around.has_links || !matches!(*word, "cut" | "slow"))
    };
    let is_own = |end: &String| end.parse().is_ok_and(|end| shown_as(end) == name);
    let mut own: Vec<_> = scene
        .around
        .faults
        .iter()
        .filter(|fault| match &fault.link {
            Some(link) => is_own(&link.from) || is_own(&link.to),
            None => !fault.is_of_process() && shown_as(fault.member) == name,
        })
        .collect();
    own.dedup_by_key(|fault| whole(&fault.name).to_owned());
    html! {
        @for fault in own {
            p { (described(fault, scene)) }
            (scene.button("main", ("heal", whole(&fault.name)), scene.text(["Heal", "복구"])))
        }
        @match state {
            ProcessState::Stopped => (scene.button("main", ("heal", name), scene.text(["Start it again", "다시 시작"]))),
            ProcessState::Paused => (scene.button("main", ("heal", name), scene.text(["Resume it", "재개"]))),
            ProcessState::Running => form method="post" action="do" {
                input type="hidden" name="of" value=(name);
                @for (word, text, _) in FAULTS.iter().filter(is_possible) {
                    button.harm[*word == "kill"] name="inject" value=(word) { (scene.text(*text)) }
                }
            },
        }
    }
}

fn of_link(ends: [&str; 2], scene: &Scene<'_>) -> Card {
    let [from, to] = ends;
    let mut own: Vec<_> = faults_on(ends, scene).map(|(fault, _)| fault).collect();
    let about = html! {
        @for fault in &own { p { (described(fault, scene)) } }
        @if own.is_empty() { p { (scene.text(["The link is healthy.", "정상적으로 연결되어 있습니다."])) } }
        @if !scene.around.has_links {
            p.soft { (scene.text(["To cut links, create the cluster with ", "연결을 끊으려면 클러스터를 이렇게 만드세요: "])) code { "squall cluster up --links" } }
        }
    };
    own.dedup_by_key(|fault| whole(&fault.name).to_owned());
    let (cut, slow) =
        (json!({"cut": {"from": from, "to": to}}), json!({"slow": {"from": from, "to": to, "delay": "100ms"}}));
    let acts = html! {
        @for fault in &own { (scene.button("main", ("heal", whole(&fault.name)), scene.text(["Restore it", "연결 복구"]))) }
        @if own.is_empty() && scene.around.has_links {
            (scene.button("harm", ("fault", &cut.to_string()), scene.text(["Cut it", "연결 끊기"])))
            (scene.button("", ("fault", &slow.to_string()), scene.text(["Delay it by 100 ms", "100ms 지연"])))
        }
    };
    Card { title: format!("{from} ↔ {to}"), about, acts }
}

fn of_users(scene: &Scene<'_>) -> Card {
    let says = [
        "They send requests to one Service at a steady rate, without retries.",
        "한 서비스에 일정한 속도로 요청을 보내며, 재시도하지 않습니다.",
    ];
    let acts = html! { @for service in services(scene.picture).take(100) { (load(service, scene)) } };
    Card { title: scene.text(["Users", "사용자"]).to_owned(), about: html! { p { (scene.text(says)) } }, acts }
}

fn of_service(service: &Service, scene: &Scene<'_>) -> Card {
    let pods = behind(service, scene.picture).count();
    let labels: Vec<_> = service.selector.iter().map(|(label, value)| format!("{label}={value}")).collect();
    let about = html! {
        p { (say!(scene.language, "Ready pods with its labels: {pods}. ", "레이블이 맞는 준비된 파드: {pods}개. ")) code { (labels.join(",")) } }
        @match &service.address { Ok(address) => p { code { "http://" (address) } }, Err(problem) => p.soft lang="en" { (problem) } }
    };
    Card { title: place(&service.namespace, &service.name), about, acts: load(service, scene) }
}

/// Renders the button that starts or stops the requests to a Service.
fn load(service: &Service, scene: &Scene<'_>) -> Markup {
    let (whole, name) = (format!("{}/{}", service.namespace, service.name), place(&service.namespace, &service.name));
    match &scene.asked {
        Some((asked, _)) if *asked == service => {
            scene.button("", ("load", ""), scene.text(["Stop the requests", "요청 중지"]))
        }
        _ if service.address.is_err() => html! {},
        _ => {
            scene.button("", ("load", &whole), &say!(scene.language, "Send requests to {name}", "{name}에 요청 보내기"))
        }
    }
}

fn of_node(node: &Node, scene: &Scene<'_>) -> Card {
    let name = node.name.as_str();
    let states = [Role::Runtime, Role::Kubelet].map(|role| scene.around.state_on(name, role));
    let state = states.into_iter().find(|state| *state != ProcessState::Running).unwrap_or(ProcessState::Running);
    let own = scene
        .picture
        .pods
        .values()
        .filter(|pod| pod.node == name && nodes::Scale::of(scene.picture) >= nodes::Scale::Dense);
    let about = html! {
        @if let (_, Some(matter)) = nodes::state(node, scene) { p.bad { (scene.text(matter)) } }
        div.pods.small {
            @for pod in own {
                button.pod.(pods::colour(&pod.version)).(pod.state.word()) data-thing=(pods::id(pod)) title=(pod.name) aria-label=(pod.name) { i {} }
            }
        }
    };
    let acts = html! {
        (faults(name, Role::Kubelet, state, scene))
        (run(["Drain", "드레인"], &["drain", name, "--ignore-daemonsets"], scene))
        @if node.is_cordoned { (run(["Uncordon", "스케줄링 허용"], &["uncordon", name], scene)) }
        @else { (run(["Cordon", "스케줄링 차단"], &["cordon", name], scene)) }
    };
    Card { title: name.to_owned(), about, acts }
}

fn of_pod(pod: &Pod, scene: &Scene<'_>) -> Card {
    let name = format!("pod/{}", pod.name);
    let about = html! {
        p { span.version.(pods::colour(&pod.version)) { (pod.version) } " " (pod.says) @if !pod.node.is_empty() { " · " (pod.node) } }
        @if pods::errs(pod, scene) { p.bad { (scene.text(["It responds to requests with errors.", "사용자 요청에 오류로 응답합니다."])) } }
        @if scene.around.is_down(&pod.node) { p.bad { (scene.text(["Its node is down, although its status may not show it yet.", "상태 표시와 달리 노드가 다운되어 있습니다."])) } }
    };
    let verbs = [(["Delete", "삭제"], "delete"), (["Logs", "로그"], "logs"), (["Describe", "상세 정보"], "describe")];
    let acts = html! { @for (text, verb) in verbs { (run(text, &[verb, &name, "-n", &pod.namespace], scene)) } };
    Card { title: place(&pod.namespace, &pod.name), about, acts }
}

fn of_app(app: &App<'_>, scene: &Scene<'_>) -> Card {
    let name = format!("{}/{}", app.kind.to_lowercase(), app.name);
    let words = |verb: &[&'static str]| [verb, &[name.as_str(), "-n", app.namespace]].concat();
    let does = |text, verb: &[&'static str], last: &[&str]| run(text, &[&words(verb), last].concat(), scene);
    let replicas = |by: i32| format!("--replicas={}", app.desired.saturating_add(by).max(0));
    let versions = VERSIONS.iter().filter(|(version, _)| repository(app.image) == CHAPTER && *version != app.version());
    let acts = html! {
        @if matches!(app.kind, "Deployment" | "StatefulSet" | "DaemonSet") {
            @for (version, text) in versions { (does(*text, &["set", "image"], &[&format!("{}={CHAPTER}:{version}", app.container)])) }
            form.field method="post" action="do" {
                input type="hidden" name="run" value={ (line(&words(&["set", "image"]))) " " (app.container) "=" };
                input name="word" type="text" placeholder=(app.image) aria-label=(scene.text(["new image", "새 이미지"])) spellcheck="false";
                button { (scene.text(["Roll out", "롤아웃"])) }
            }
            (does(["Undo", "롤백"], &["rollout", "undo"], &[]))
            (does(["Restart", "재시작"], &["rollout", "restart"], &[]))
        }
        @match (app.kind, app.stage) {
            ("Deployment", Stage::Paused) => (does(["Resume", "재개"], &["rollout", "resume"], &[])),
            ("Deployment", _) => (does(["Pause", "일시 정지"], &["rollout", "pause"], &[])),
            _ => {},
        }
        @if !matches!(app.kind, "DaemonSet" | "Job" | "CronJob") {
            (does(["Scale up", "파드 늘리기"], &["scale"], &[&replicas(1)]))
            (does(["Scale down", "파드 줄이기"], &["scale"], &[&replicas(-1)]))
        }
        (does(["Describe", "상세 정보"], &["describe"], &[]))
    };
    let sentence = crate::sentence::Sentence { answer: None, ..scene.sentence(app) };
    Card {
        title: format!("{} {}", app.kind, place(app.namespace, app.name)),
        about: workloads::said(&sentence, scene),
        acts,
    }
}

/// Renders a button that runs a command.
fn run(text: Text, words: &[&str], scene: &Scene<'_>) -> Markup {
    let line = line(words);
    html! { form method="post" action="do" { button name="run" value=(line) title={ "squall " (line) } { (scene.text(text)) } } }
}

/// Joins arguments with shell quoting, because they may contain untrusted names. Only a NUL byte cannot be quoted, and
/// no name contains one.
fn line(words: &[&str]) -> String {
    shlex::try_join(words.iter().copied()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_of_the_lab_is_on_a_card() {
        // API faults need more parameters than a victim.
        for row in squall_lab::faults::all().into_iter().filter(|row| row.word != "api") {
            assert!(FAULTS.iter().any(|(word, ..)| *word == row.word), "{}", row.word);
        }
    }
}

//! The lesson on rolling updates, based on chapter 9 of "Kubernetes in Action".
//!
//! It kills a client-driven update halfway, and cuts the client's network before it can resume. It then kills the
//! controller-manager during a Deployment rollout. Both updates pause after their first pod until the user continues.
//!
//! The lesson changes objects only in its own namespace.

use squall_cluster::{End, ProcessState, Role};
use squall_lab::faults::ledger::{ActiveFault, Part};
use squall_server::faults::Passage;

use super::manifests::{SAMPLE, sample};
use super::{Step, StepAction, last_command};
use crate::environment::Environment;
use crate::view::{ClusterView, Deployment, Pod, PodState, tag};

/// The namespace of the lesson's objects. Its faults have the same name.
pub const NAMESPACE: &str = "squall-lesson";
/// The command that deletes everything that the lesson creates.
pub const CLEAN_UP: &str =
    "delete rc/kubia-v1 rc/kubia-v2 service/kubia deployment/kubia --ignore-not-found -n squall-lesson";
/// The client-driven update.
pub const UPDATE: &str = "rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=24h -n squall-lesson";
/// The attempt to resume the update. It starts with [`UPDATE`], so the lesson cleans up both together.
const RESUME: &str =
    "rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=24h -n squall-lesson --request-timeout=2s";
/// The fault that the user can also inject by clicking a controller-manager.
pub const KILL_LEADER: StepAction = StepAction::Fault(r#"{"kill":"controller-leader"}"#);
const SERVICE: &str = "squall-lesson/kubia";
/// The `minReadySeconds` that keeps a rollout waiting. It is ten days, so it lasts one day when cluster time runs ten
/// times faster.
const HOLD_MIN_READY_SECONDS: i32 = 864_000;

/// Returns the manifests that the lessons use.
pub fn files() -> [(&'static str, String); 5] {
    let deployment = include_str!("../../../../examples/chapter/kubia-deployment-v1.yaml");
    let with = |fields: &str| deployment.replace("  replicas: 3\n", &format!("  replicas: 3\n{fields}"));
    let held = with(&format!("  minReadySeconds: {HOLD_MIN_READY_SECONDS}\n  progressDeadlineSeconds: {}\n", i32::MAX));
    [
        (
            "kubia-rc-and-service-v1.yaml",
            include_str!("../../../../examples/chapter/kubia-rc-and-service-v1.yaml").to_owned(),
        ),
        (SAMPLE, sample()),
        ("kubia-deployment-v1.yaml", deployment.to_owned()),
        ("kubia-deployment-slow-v1.yaml", with("  minReadySeconds: 20\n")),
        ("kubia-deployment-patient-v2.yaml", held.replace("kubia:v1", "kubia:v2")),
    ]
}

pub const STEPS: &[Step] = &[
    Step {
        holds: |view, _| view.service(SERVICE).is_none() && is_empty(view),
        title: ["Run version 1", "버전 1 실행하기"],
        text: [
            "A ReplicationController keeps three pods running, and a Service gives them one address. The pods will \
             appear on the nodes, and fill with color when they are ready.",
            "레플리케이션컨트롤러가 파드 세 개를 유지하고, 서비스가 이 파드들을 하나의 주소로 묶습니다. 파드는 노드 위에 \
             나타나고, 준비가 끝나면 색이 채워집니다.",
        ],
        button: Some((
            ["Create them", "만들기"],
            StepAction::Run("create -f kubia-rc-and-service-v1.yaml -n squall-lesson"),
        )),
    },
    Step {
        holds: |view, _| view.service(SERVICE).is_some() && ready_pods(view) == [3, 0],
        title: ["Send traffic", "사용자 요청 보내기"],
        text: [
            "Three pods run version 1. Send requests to the Service. The chart shows which version responds, and \
             marks failures with red stripes.",
            "파드 세 개가 버전 1을 실행 중입니다. 서비스에 요청을 보내 보세요. 요청 그래프에 응답한 버전이 표시되고, 실패한 \
             요청은 빨간 빗금으로 나타납니다.",
        ],
        button: Some((["Send requests", "요청 보내기"], StepAction::Load(SERVICE))),
    },
    Step {
        holds: |view, env| is_under_load(view, env) && ready_pods(view) == [3, 0] && !is_updating(env),
        title: ["Update from the client", "클라이언트에서 업데이트하기"],
        text: [
            "kubectl rolling-update ran on your laptop and drove every step from there. Here it waits a day \
             after each step, so take your time.",
            "kubectl rolling-update는 내 노트북에서 실행되면서 서버에 단계를 하나하나 지시했습니다. 여기서는 한 단계마다 \
             하루씩 쉬도록 했으니 천천히 보세요.",
        ],
        button: Some((["Start the update", "업데이트 시작"], StepAction::Run(UPDATE))),
    },
    Step {
        holds: |view, env| is_under_load(view, env) && ready_pods(view) == [3, 1] && is_updating(env),
        title: ["Close the laptop", "노트북 덮기"],
        text: [
            "The first pod of version 2 is serving, and the client is waiting for its next step. Kill the client now.",
            "버전 2의 첫 파드가 응답하고 있고, 클라이언트는 다음 단계를 앞두고 쉬는 중입니다. 지금 강제 종료해 보세요.",
        ],
        button: Some((["Kill the client", "클라이언트 강제 종료"], StepAction::Kill(UPDATE))),
    },
    Step {
        holds: |view, env| is_half_done(view, env) && !is_client_cut_off(env) && !has_resume_failed(env),
        title: ["Lose the network", "네트워크 끊기"],
        text: [
            "The client is dead, and the update has stopped. The same command can resume it, but needs the network for \
             every step. Cut the link between the client and the apiservers.",
            "클라이언트가 죽자 업데이트도 멈췄습니다. 같은 명령으로 이어 갈 수 있지만 단계마다 네트워크가 필요합니다. \
             클라이언트와 apiserver 사이의 연결을 끊어 보세요.",
        ],
        button: Some((["Cut the network", "네트워크 끊기"], StepAction::Fault(r#"{"cut":{"from":"client"}}"#))),
    },
    Step {
        holds: |view, env| is_half_done(view, env) && is_client_cut_off(env) && !has_resume_failed(env),
        title: ["Try to resume", "이어서 진행해 보기"],
        text: [
            "The client's link is crossed out. The cluster is healthy, and still serves its users. Run the update again.",
            "클라이언트의 연결선에 ✕가 표시되었습니다. 클러스터는 정상이고 사용자 요청도 계속 처리합니다. 업데이트를 다시 \
             실행해 보세요.",
        ],
        button: Some((["Resume the update", "업데이트 재개"], StepAction::Run(RESUME))),
    },
    Step {
        holds: |view, env| is_half_done(view, env) && is_client_cut_off(env) && has_resume_failed(env),
        title: ["No network, no update", "네트워크 없이는 진행되지 않습니다"],
        text: [
            "The command reached no apiserver, and gave up. Restore the network, and see whether the update continues.",
            "명령이 어느 apiserver에도 닿지 못하고 끝났습니다. 네트워크를 복구하고 업데이트가 이어지는지 보세요.",
        ],
        button: Some((["Restore the network", "네트워크 복구"], StepAction::Heal)),
    },
    Step {
        holds: |view, env| is_half_done(view, env) && !is_client_cut_off(env) && has_resume_failed(env),
        title: ["The update is stuck", "아무도 마무리하지 않습니다"],
        text: [
            "Two versions are serving, and nothing in the cluster will finish the update. This is why rolling-update \
             was removed. Delete both controllers.",
            "두 버전이 섞여 응답하는 상태가 계속됩니다. 이 업데이트를 이어서 진행할 서버가 없기 때문입니다. rolling-update가 \
             폐기된 이유입니다. 두 컨트롤러를 삭제하세요.",
        ],
        button: Some((["Delete them", "삭제하기"], StepAction::Run("delete rc kubia-v1 kubia-v2 -n squall-lesson"))),
    },
    Step {
        holds: |view, env| is_under_load(view, env) && is_empty(view),
        title: ["Declare a state", "원하는 상태 선언하기"],
        text: [
            "Without pods, every request fails. Now try a Deployment: you declare the state that you want, and the \
             cluster makes it happen.",
            "파드가 없으니 요청이 모두 실패합니다. 이번에는 디플로이먼트를 써 봅시다. 원하는 상태만 선언하면 서버가 그 상태를 \
             만들어 줍니다.",
        ],
        button: Some((
            ["Create a Deployment", "디플로이먼트 만들기"],
            StepAction::Run("apply -f kubia-deployment-slow-v1.yaml -n squall-lesson"),
        )),
    },
    Step {
        holds: |view, env| is_under_load(view, env) && is_complete(view, "v1"),
        title: ["The same update, declared", "같은 업데이트를 선언형으로"],
        text: [
            "Requests succeed again. Declare version 2; the command returns immediately. This manifest requires each \
             new pod to stay ready for days (minReadySeconds), so the rollout will wait after the first pod.",
            "요청이 다시 처리됩니다. 버전 2를 선언해 보세요. 명령은 바로 끝납니다. 이 매니페스트는 새 파드를 며칠씩 지켜보도록 \
             (minReadySeconds) 되어 있어서 롤아웃이 첫 파드에서 대기합니다.",
        ],
        button: Some((
            ["Declare version 2", "버전 2 선언하기"],
            StepAction::Run("apply -f kubia-deployment-patient-v2.yaml -n squall-lesson"),
        )),
    },
    Step {
        holds: |view, env| is_held(view, env) && killed(env) == Some(0),
        title: ["Kill the controller", "롤아웃을 맡은 프로세스 종료하기"],
        text: [
            "Again, one pod of version 2 is serving. This time the leading controller-manager (with the star) drives \
             the update. Kill it, and watch the standby.",
            "이번에도 버전 2 파드 하나가 응답합니다. 다만 업데이트를 맡은 것은 별표가 붙은 컨트롤러 매니저입니다. 이 프로세스를 \
             강제 종료하고 다른 쪽을 지켜보세요.",
        ],
        button: Some((["Kill the leader", "리더 강제 종료"], KILL_LEADER)),
    },
    Step {
        holds: |view, env| is_held(view, env) && killed(env) == Some(1),
        title: ["The standby takes over", "다른 프로세스가 이어받습니다"],
        text: [
            "The star has moved. The new leader needed no handover, because it reads the desired state. Shorten the \
             wait for each pod, and it will finish the rollout.",
            "별표가 옮겨 갔습니다. 새 리더는 인수인계 없이 선언된 상태만 읽었습니다. 파드별 대기 시간을 줄이면 죽은 리더가 \
             시작한 롤아웃을 마무리합니다.",
        ],
        button: Some((
            ["Continue the rollout", "계속 진행하기"],
            StepAction::Run(r#"patch deployment kubia -n squall-lesson -p '{"spec":{"minReadySeconds":20}}'"#),
        )),
    },
    Step {
        holds: |view, env| is_under_load(view, env) && is_complete(view, "v2"),
        title: ["Roll back", "롤백하기"],
        text: [
            "All pods run version 2. The old ReplicaSet is still there without pods, so one command brings version 1 back. \
             A request may fail if a pod stops before all nodes have removed its endpoint.",
            "모든 파드가 버전 2입니다. 이전 레플리카셋이 파드 없이 남아 있어서 명령 하나로 버전 1로 돌아갈 수 있습니다. 엔드포인트 \
             변경이 모든 노드에 반영되기 전에 파드가 종료되면 요청이 몇 개 실패할 수 있습니다.",
        ],
        button: Some((["Undo it", "롤백하기"], StepAction::Run("rollout undo deployment kubia -n squall-lesson"))),
    },
    Step {
        holds: |view, _| is_complete(view, "v1"),
        title: ["Repair the cluster", "장애 복구하기"],
        text: [
            "Version 1 is back, and one controller-manager is still down. Restart it.",
            "버전 1로 돌아왔지만 컨트롤러 매니저 하나는 아직 죽어 있습니다. 다시 시작하세요.",
        ],
        button: Some((["Start it", "다시 시작"], StepAction::Heal)),
    },
    Step {
        holds: |view, env| is_complete(view, "v1") && killed(env) == Some(0),
        title: ["Summary", "핵심 정리"],
        text: [
            "A client-driven update stays half done if the client dies or loses its network. A declared state is \
             reached even if a process dies. Now click a node, a process or a link, and inject any fault you like.",
            "클라이언트가 주도하는 업데이트는 클라이언트가 죽거나 네트워크가 끊기면 중간에 멈춥니다. \
             선언한 상태는 어떤 프로세스가 죽어도 결국 반영됩니다. \
             이제 노드, 프로세스, 연결선을 눌러 마음껏 장애를 내 보세요.",
        ],
        button: None,
    },
];

/// The store keys of the lesson's workloads.
const WORKLOAD_KEYS: [&str; 3] = [
    "replicationcontrollers/squall-lesson/kubia-v1",
    "replicationcontrollers/squall-lesson/kubia-v2",
    "deployments.apps/squall-lesson/kubia",
];

/// Returns a workload outside the lesson whose pods the lesson's Service would also select.
pub fn conflicting_workload(view: &ClusterView) -> Option<String> {
    let is_kubia = |pod: &&Pod| pod.namespace == NAMESPACE && pod.labels.get("app").is_some_and(|app| app == "kubia");
    let other =
        view.apps().into_iter().find(|app| !WORKLOAD_KEYS.contains(&app.key) && app.pods.iter().any(is_kubia))?;
    Some(format!("{}/{}", other.kind.to_lowercase(), other.name))
}

/// Returns whether none of the lesson's workloads exists, and its Service selects no pod.
fn is_empty(view: &ClusterView) -> bool {
    let is_served = |pod| view.service(SERVICE).is_some_and(|service| service.selects(pod));
    view.apps().iter().all(|app| !WORKLOAD_KEYS.contains(&app.key)) && !view.pods.values().any(is_served)
}

/// Returns whether requests are being sent to the lesson's Service.
fn is_under_load(view: &ClusterView, env: &Environment) -> bool {
    view.service(SERVICE).is_some() && env.load.as_ref().is_some_and(|load| load.service == SERVICE)
}

fn is_half_done(view: &ClusterView, env: &Environment) -> bool {
    is_under_load(view, env) && ready_pods(view) == [3, 1] && !is_updating(env)
}

/// Returns whether a fault breaks what the lesson's own faults break: the client's link, or a controller-manager.
pub fn is_like_own_fault(fault: &ActiveFault) -> bool {
    let stops_manager = |part: &Part| {
        part.member.role == Role::ControllerManager && part.state.is_some_and(|state| state != ProcessState::Running)
    };
    fault.parts.iter().any(|part| cuts_client(part) || stops_manager(part))
}

fn is_client_cut_off(env: &Environment) -> bool {
    env.parts().any(|(_, part)| cuts_client(part))
}

fn cuts_client(part: &Part) -> bool {
    let cut = part.link.as_ref().filter(|link| link.passage() != Passage::Open);
    cut.is_some_and(|link| matches!(link.from.parse(), Ok(End::Client(_))))
}

fn has_resume_failed(env: &Environment) -> bool {
    last_command(env, RESUME).is_some_and(|command| command.code.is_some_and(|code| code != 0))
}

fn is_updating(env: &Environment) -> bool {
    last_command(env, UPDATE).is_some_and(|command| command.code.is_none())
}

/// Returns the number of ready pods of each ReplicationController, as `[v1, v2]`.
fn ready_pods(view: &ClusterView) -> [usize; 2] {
    ["v1", "v2"].map(|version| {
        let set = view.sets.get(format!("replicationcontrollers/squall-lesson/kubia-{version}").as_str());
        let ready = view.pods.values().filter(|pod| pod.state == PodState::Ready);
        ready.filter(|pod| set.is_some_and(|set| set.uid == pod.owner)).count()
    })
}

fn deployment(view: &ClusterView) -> Option<&Deployment> {
    view.deployments.get("deployments.apps/squall-lesson/kubia")
}

fn is_complete(view: &ClusterView, version: &str) -> bool {
    deployment(view).is_some_and(|item| tag(&item.image) == version && item.is_complete() && item.limits.desired > 0)
}

/// Returns whether the Deployment is waiting after its first pod of version 2.
fn is_held(view: &ClusterView, env: &Environment) -> bool {
    let waits =
        deployment(view).is_some_and(|item| item.min_ready_seconds == HOLD_MIN_READY_SECONDS && !item.is_paused);
    let has_one = view.apps().iter().any(|app| {
        app.namespace == NAMESPACE && app.name == "kubia" && app.version() == "v2" && app.is_rolling && app.done == 1
    });
    is_under_load(view, env) && waits && has_one
}

/// Returns how many controller-managers are not running, or `None` if there is no leader.
fn killed(env: &Environment) -> Option<usize> {
    env.leader(Role::ControllerManager)?;
    Some(env.of_role(Role::ControllerManager).filter(|item| item.state != ProcessState::Running).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_names_the_namespace_of_the_lesson() {
        let lines = STEPS.iter().filter_map(|step| match step.button?.1 {
            StepAction::Run(line) => Some(line),
            _ => None,
        });
        for line in lines.chain([CLEAN_UP]) {
            assert!(line.contains(&format!(" -n {NAMESPACE}")), "{line}");
        }
    }
}

//! A one-line status for a workload, like "stuck: config map settings is missing".
//!
//! The status is based on the pods' states first. An explanation from [`stalled`](crate::stalled) is used only
//! while the workload stays unchanged.

use squall_lab::faults::ledger::{ActiveFault, Nature};
use squall_why::{Explanation, Reason};

use crate::abbreviation::short_version;
use crate::environment::{Environment, Fix};
use crate::language::{Language, Text, localize};
use crate::load::Recent;
use crate::view::{App, Pod, PodState, WorkloadPhase};

/// The problems that do not resolve by themselves, as `(gate, description)`. A gate is the name that `squall why` gives
/// to a problem.
const CAUSES: [(Reason, Text); 9] = [
    (Reason::Image, ["the image cannot be pulled", "이미지를 가져올 수 없음"]),
    (Reason::CrashLoop, ["a container keeps crashing", "컨테이너가 계속 비정상 종료됨"]),
    (Reason::Config, ["a container's configuration is missing", "컨테이너 설정이 없음"]),
    (Reason::Scheduling, ["a pod fits on no node", "파드를 배치할 노드가 없음"]),
    (Reason::SchedulingGates, ["a scheduling gate blocks a pod", "스케줄링 게이트에 막힘"]),
    (Reason::ReplicaFailure, ["its pods are rejected", "파드 생성이 거부됨"]),
    (Reason::Claim, ["a claim is missing", "PVC가 없음"]),
    (Reason::EarlierTemplate, ["a broken old pod is not replaced", "고장 난 이전 파드가 교체되지 않음"]),
    (Reason::NewTemplate, ["a new pod does not become ready", "새 파드가 준비되지 않음"]),
];

/// The problems that no fault causes.
const OWN_CAUSES: [Reason; 5] =
    [Reason::Image, Reason::Config, Reason::SchedulingGates, Reason::ReplicaFailure, Reason::Claim];

/// The severity of a status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The user needs to act.
    Bad,
    /// Waiting for the user, but nothing is broken.
    Held,
    /// In progress.
    Moving,
    /// Healthy.
    Good,
}

impl Severity {
    /// Returns the CSS class and the symbol.
    pub const fn class_and_symbol(self) -> (&'static str, &'static str) {
        match self {
            Self::Bad => ("bad", "✕"),
            Self::Held => ("held", "‖"),
            Self::Moving => ("moving", "▲"),
            Self::Good => ("good", "✓"),
        }
    }
}

/// The status of a workload as one line of text.
#[derive(Debug)]
pub struct StatusLine<'a> {
    pub severity: Severity,
    pub text: String,
    /// The explanation from `why` for this state.
    pub explanation: Option<&'a Explanation>,
    /// Its fix, with the commands.
    pub fix: Option<&'a Fix>,
}

impl<'a> StatusLine<'a> {
    /// Describes a workload's status. `requests` are the recent requests to its pods, if any.
    pub fn of(app: &App<'_>, env: &'a Environment, requests: Option<&Recent<'_>>, language: Language) -> Self {
        let current = env.explanations.get(app.uid).filter(|explained| explained.fingerprint == app.fingerprint());
        let explanation = current.map(|explained| &explained.explanation);
        let fix = current.and_then(|explained| explained.fix.as_ref());
        let (cause, harm) = (cause(app, explanation, language), hidden_problem(app, env, requests, language));
        let is_own = cause.is_some() && has_own_problem(app, env, explanation);
        if let Some(fault) = env.faults.iter().find(|fault| !is_own && does_harm(fault, app, env, requests)) {
            let (fault, state) = (&fault.entry.name, harm.unwrap_or_else(|| progress(app, language).1));
            let text = localize!(language, "hit by the fault {fault}: {state}", "장애 {fault}의 영향: {state}");
            // The explanation would blame the workload.
            return Self { severity: Severity::Bad, text, explanation: None, fix: None };
        }
        let (severity, text) = match cause {
            Some(cause) => (Severity::Bad, localize!(language, "stuck: {cause}", "멈춤: {cause}")),
            None => progress(app, language),
        };
        let text = match explanation.and_then(|explanation| explanation.gate) {
            Some(Reason::MinReadySeconds) => {
                localize!(language, "{text}, held by minReadySeconds", "{text}, minReadySeconds 대기 중")
            }
            _ => text,
        };
        let Some(harm) = harm else { return Self { severity, text, explanation, fix } };
        let text = match severity {
            Severity::Good if app.desired > 0 => localize!(language, "complete, but {harm}", "완료됐지만 {harm}"),
            Severity::Bad => localize!(language, "{text}, and {harm}", "{text}, {harm}"),
            Severity::Good | Severity::Held | Severity::Moving => {
                localize!(language, "{text}, but {harm}", "{text}, 단 {harm}")
            }
        };
        Self { severity: Severity::Bad, text, explanation, fix }
    }

    /// Returns the explanation from `squall why` without its countdown, because a countdown would go stale on the
    /// screen.
    pub fn reason(&self) -> Option<&str> {
        let explanation = self.explanation.filter(|explanation| explanation.gate != Some(Reason::MinReadySeconds))?;
        Some(explanation.message_without_countdown())
    }

    /// Returns the suggested fix, unless the workload may recover by itself.
    pub fn remedy(&self) -> Option<String> {
        self.explanation.filter(|_| self.severity <= Severity::Held)?.remedy.clone()
    }
}

fn hits(fault: &ActiveFault, pod: &Pod) -> bool {
    fault.hits_pod(&pod.namespace, &pod.name) || fault.hits_node(&pod.node)
}

/// Returns whether a stuck workload would be stuck without the faults too. A delay keeps no pod from starting.
fn has_own_problem(app: &App<'_>, env: &Environment, explanation: Option<&Explanation>) -> bool {
    let is_hit = |pod: &Pod| env.faults.iter().any(|fault| fault.entry.nature != Nature::Delay && hits(fault, pod));
    let mut unready = app.pods.iter().filter(|pod| matches!(pod.state, PodState::Unready | PodState::Failing));
    explanation.and_then(|explanation| explanation.gate).is_some_and(|gate| OWN_CAUSES.contains(&gate))
        || unready.any(|pod| !pod.node.is_empty() && !is_hit(pod))
}

/// Returns whether a pod that a fault has hit is broken, or may be what loses requests.
fn does_harm(fault: &ActiveFault, app: &App<'_>, env: &Environment, requests: Option<&Recent<'_>>) -> bool {
    let has_unanswered = requests.is_some_and(|recent| recent.lost > recent.failed.values().sum());
    let is_broken = |pod: &Pod| {
        let returns_errors = requests.is_some_and(|recent| recent.pods.get(pod.name.as_str()) == Some(&false));
        pod.state != PodState::Ready || env.is_down(&pod.node) || returns_errors
    };
    let mut victims = app.pods.iter().filter(|pod| hits(fault, pod));
    victims.any(|pod| match fault.entry.nature {
        Nature::Delay => has_unanswered && pod.state == PodState::Ready,
        Nature::Freeze => true,
        Nature::Outage | Nature::Instant => has_unanswered || is_broken(pod),
    })
}

/// Returns why a workload is stuck.
fn cause(app: &App<'_>, explanation: Option<&Explanation>, language: Language) -> Option<String> {
    if app.phase != WorkloadPhase::InProgress {
        return None;
    }
    if let Some((kind, name)) = explanation.and_then(Explanation::missing_dependency) {
        return Some(localize!(language, "{kind} {name} is missing", "{kind} {name} 없음"));
    }
    let known = CAUSES.iter().find(|(gate, _)| explanation.is_some_and(|explanation| explanation.gate == Some(*gate)));
    let failing = app.pods.iter().find(|pod| pod.state == PodState::Failing && pod.version == app.version());
    match (known, failing) {
        // The `NewTemplate` gate also appears during a normal StatefulSet rollout, so report it only if a pod is
        // failing.
        (Some((gate, text)), _) if *gate != Reason::NewTemplate || failing.is_some() => {
            Some(language.select(*text).to_owned())
        }
        (_, Some(pod)) if app.kind != "Job" => {
            let status = &pod.status;
            Some(localize!(language, "a pod has the status {status}", "파드 상태 {status}"))
        }
        _ if app.deployment.is_some_and(|one| one.is_overdue && one.is_observed) => {
            Some(localize!(language, "no progress within its deadline", "기한 안에 진행되지 않음"))
        }
        _ => None,
    }
}

fn progress(app: &App<'_>, language: Language) -> (Severity, String) {
    let done = app.done;
    let desired = app.desired;
    let version = short_version(app.version());
    if let Some(all) = app.update_target {
        let text = localize!(
            language,
            "{done} of {all}: only a client can finish this update",
            "{all}개 중 {done}개: 클라이언트만 끝낼 수 있는 업데이트"
        );
        return (Severity::Held, text);
    }
    let is_unseen = app.deployment.is_some_and(|one| !one.is_observed)
        || app.rollout.is_some_and(|rollout| rollout.phase.is_empty());
    match (app.phase, app.kind) {
        _ if app.rollout.is_some_and(|rollout| rollout.is_aborted) => {
            (Severity::Bad, localize!(language, "aborted the update to {version}", "{version} 업데이트 중단됨"))
        }
        (WorkloadPhase::Paused, "Job" | "CronJob") => (Severity::Held, localize!(language, "suspended", "일시 중단됨")),
        (_, "CronJob") => (Severity::Good, localize!(language, "is scheduled", "스케줄 등록됨")),
        (WorkloadPhase::Failed, _) => (
            Severity::Bad,
            localize!(language, "failed: {done} of {desired} done", "실패: {desired}개 중 {done}개 완료"),
        ),
        (WorkloadPhase::Complete, "Job") => {
            (Severity::Good, localize!(language, "complete: {done} done", "완료: {done}개 성공"))
        }
        (WorkloadPhase::InProgress, "Job") => (
            Severity::Moving,
            localize!(language, "running: {done} of {desired} done", "실행 중: {desired}개 중 {done}개 완료"),
        ),
        (WorkloadPhase::Paused, _) => (
            Severity::Held,
            localize!(
                language,
                "paused: {done} of {desired} run {version}",
                "일시 정지: {desired}개 중 {done}개가 {version} 실행 중"
            ),
        ),
        (WorkloadPhase::Complete, _) if desired == 0 => {
            (Severity::Good, localize!(language, "scaled to zero", "파드 0개로 설정됨"))
        }
        (WorkloadPhase::Complete, _) => (
            Severity::Good,
            localize!(
                language,
                "complete: {done} of {desired} run {version}",
                "완료: {desired}개 중 {done}개가 {version} 실행 중"
            ),
        ),
        (WorkloadPhase::InProgress, _) if is_unseen => (
            Severity::Moving,
            localize!(language, "changed, waiting for a controller", "변경됨, 컨트롤러를 기다리는 중"),
        ),
        (WorkloadPhase::InProgress, _) if app.is_rolling => (
            Severity::Moving,
            localize!(
                language,
                "rolling out {version}: {done} of {desired}",
                "{version} 롤아웃 중: {desired}개 중 {done}개"
            ),
        ),
        (WorkloadPhase::InProgress, _) => (
            Severity::Moving,
            localize!(language, "{done} of {desired} pods are ready", "파드 {desired}개 중 {done}개 준비됨"),
        ),
    }
}

/// Returns a problem that the workload's own status does not show.
fn hidden_problem(
    app: &App<'_>,
    env: &Environment,
    requests: Option<&Recent<'_>>,
    language: Language,
) -> Option<String> {
    if let Some(recent) = requests.filter(|recent| recent.lost > 0) {
        let is_broken = |version: &&&str| {
            !recent.succeeded.contains_key(**version) && app.pods.iter().any(|pod| pod.version == **version)
        };
        return Some(match (recent.failed.keys().find(is_broken), recent.percent_lost()) {
            (Some(version), _) => {
                let version = short_version(version);
                localize!(language, "every request to {version} fails", "{version} 파드로 가는 요청이 모두 실패")
            }
            (None, 100) => localize!(language, "every request fails", "요청이 모두 실패"),
            (None, percent) => localize!(language, "{percent} % of requests fail", "요청의 {percent}%가 실패"),
        });
    }
    let node = &app.pods.iter().find(|pod| pod.state == PodState::Ready && env.is_down(&pod.node))?.node;
    Some(localize!(language, "a pod is on {node}, which is down", "다운된 노드 {node}에 파드가 있음"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::Described;
    use squall_api::apps::v1::{Deployment, ReplicaSet};
    use squall_api::core::v1::Pod;

    use super::*;
    use crate::environment::{Explained, Explanations};
    use crate::view::ClusterView;

    /// Returns a view of a three-replica Deployment that is updating to v2. It has one ready pod for each entry of
    /// `versions`, and `status` is the Deployment's status.
    fn view(versions: &[u8], status: &Value) -> ClusterView {
        let template = |version| json!({"spec": {"containers": [{"image": format!("a:v{version}")}]}});
        let meta = |uid: &str, owner: &str, revision: u8| {
            let annotations = json!({"deployment.kubernetes.io/revision": revision.to_string()});
            json!({"name": uid, "uid": uid, "annotations": annotations, "ownerReferences": [{"uid": owner, "controller": true}]})
        };
        let mut view = ClusterView::default();
        let mut put = |key: String, bytes: Vec<u8>| view.put(&key.into(), Some(&bytes));
        let one =
            json!({"metadata": meta("d", "", 2), "spec": {"replicas": 3, "template": template(2)}, "status": status});
        put("deployments.apps/d".to_owned(), serde_json::from_value::<Deployment>(one).unwrap().to_protobuf());
        for version in [1, 2] {
            let set = json!({"metadata": meta(&format!("s{version}"), "d", version), "spec": {"template": template(version)}});
            put(
                format!("replicasets.apps/{version}"),
                serde_json::from_value::<ReplicaSet>(set).unwrap().to_protobuf(),
            );
        }
        for (number, version) in versions.iter().enumerate() {
            let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
            let meta = meta(&format!("p{number}"), &format!("s{version}"), 0);
            let pod = json!({"metadata": meta, "spec": template(*version)["spec"], "status": status});
            put(format!("pods/{number}"), serde_json::from_value::<Pod>(pod).unwrap().to_protobuf());
        }
        view
    }

    fn status_text(view: &ClusterView, env: &Environment, requests: Option<&Recent<'_>>) -> String {
        StatusLine::of(&view.apps()[0], env, requests, Language::English).text
    }

    #[test]
    fn status_line_shows_progress_and_request_failures() {
        let complete = json!({"replicas": 3, "updatedReplicas": 3, "availableReplicas": 3});
        let none = json!({});
        let overdue = json!({"conditions": [{"type": "Progressing", "reason": "ProgressDeadlineExceeded"}]});
        let requests = |succeeded: &[(&'static str, usize)], failed: &[(&'static str, usize)], lost| {
            let succeeded = succeeded.iter().copied().collect();
            let failed = failed.iter().copied().collect();
            Some(Recent { succeeded, failed, lost, ..Recent::default() })
        };
        for (pods, status, requests, text) in [
            (&[2, 2, 2][..], &complete, None, "complete: 3 of 3 run v2"),
            (&[1, 1, 2, 2], &none, requests(&[("v1", 5)], &[], 0), "rolling out v2: 2 of 3"),
            (&[2, 2], &complete, None, "2 of 3 pods are ready"),
            (&[2], &none, None, "1 of 3 pods are ready"),
            (&[1, 1, 1], &overdue, None, "stuck: no progress within its deadline"),
            (&[2, 2, 2], &complete, requests(&[], &[("v2", 9)], 9), "complete, but every request to v2 fails"),
            (&[2, 2, 2], &complete, requests(&[("v2", 3)], &[("v2", 1)], 1), "complete, but 25 % of requests fail"),
            (
                &[1, 1, 2],
                &none,
                requests(&[("v1", 6)], &[("v2", 3)], 3),
                "rolling out v2: 1 of 3, but every request to v2 fails",
            ),
        ] {
            assert_eq!(status_text(&view(pods, status), &Environment::default(), requests.as_ref()), text);
        }
    }

    #[test]
    fn fault_is_blamed_only_for_what_it_causes() {
        use Nature::{Delay, Freeze, Outage};
        let (blamed, crashing) = ("hit by the fault f: ", "stuck: a pod has the status");
        // The pods p0 to p2 run v1. The new pod p3 fails, unless the row has no gate.
        for (nature, victim, gate, expected) in [
            (Delay, "p0", Some(Reason::Image), "stuck: the image cannot be pulled"),
            (Outage, "p3", Some(Reason::Image), "stuck: the image cannot be pulled"),
            (Delay, "p3", Some(Reason::Surge), crashing),
            (Freeze, "p0", Some(Reason::Surge), crashing),
            (Outage, "p3", Some(Reason::CrashLoop), blamed),
            (Delay, "p0", None, "rolling out v2"),
            (Outage, "p0", None, "rolling out v2"),
            (Freeze, "p0", None, blamed),
        ] {
            let mut view = view(&[1, 1, 1, 2], &json!({}));
            let new = view.pods.get_mut("pods/3").unwrap();
            (new.node, new.state) =
                ("node-0".to_owned(), if gate.is_some() { PodState::Failing } else { PodState::Ready });
            let explanation = Explanation { gate, ..Explanation::default() };
            let explained = Explained { fingerprint: view.apps()[0].fingerprint(), explanation, fix: None };
            let entry = json!({"name": "f", "nature": nature, "from": 0, "harm": {"pods": [format!("/{victim}")]}});
            let env = Environment {
                faults: vec![ActiveFault::recorded(serde_json::from_value(entry).unwrap())],
                explanations: Explanations::new([("d".to_owned(), explained)].into()),
                ..Environment::default()
            };
            let text = status_text(&view, &env, None);
            assert!(text.starts_with(expected), "{nature:?} on {victim} with {gate:?}: {text}");
        }
    }

    #[test]
    fn explanation_applies_only_while_fingerprint_matches() {
        let stuck = view(&[1, 1, 1], &json!({}));
        let missing = Some(squall_why::Target::new(squall_api::Kind::ConfigMap, "default", "settings"));
        let explanation = Explained {
            fingerprint: stuck.apps()[0].fingerprint(),
            explanation: Explanation { gate: Some(Reason::Config), missing, ..Explanation::default() },
            fix: None,
        };
        let env = Environment {
            explanations: Explanations::new([("d".to_owned(), explanation)].into()),
            ..Environment::default()
        };
        assert_eq!(status_text(&stuck, &env, None), "stuck: config map settings is missing");
        assert_eq!(status_text(&view(&[1, 1, 1, 2], &json!({})), &env, None), "rolling out v2: 1 of 3");
    }
}

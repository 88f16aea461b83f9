//! A one-line status for a workload, like "stuck: config map settings is missing".
//!
//! The status is based on the pods' states first. `why` is queried only when a workload has stalled, and its
//! explanation is used only while the workload stays unchanged.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use squall_client::Client;
use squall_why::Answer;
use tokio::sync::watch;

use crate::film::Film;
use crate::language::{Language, Text, say};
use crate::picture::{App, Picture, PodState, Stage};
use crate::surroundings::{Answers, Surroundings};
use crate::users::Recent;

/// The minimum time between `why` queries, and the age at which an explanation is refreshed even if nothing changed.
const PAUSE: Duration = Duration::from_secs(1);
const OLD: Duration = Duration::from_secs(15);
/// A query of a large cluster is slow, so wait this many times its duration before the next.
const REST: u32 = 10;

/// The gates of `why` that do not resolve by themselves, with their descriptions.
const CAUSES: [(&str, Text); 9] = [
    ("Image", ["the image cannot be pulled", "이미지를 가져올 수 없음"]),
    ("CrashLoop", ["a container keeps crashing", "컨테이너가 계속 비정상 종료됨"]),
    ("Config", ["a container's configuration is missing", "컨테이너 설정이 없음"]),
    ("Scheduling", ["a pod fits on no node", "파드를 배치할 노드가 없음"]),
    ("SchedulingGates", ["a scheduling gate blocks a pod", "스케줄링 게이트에 막힘"]),
    ("ReplicaFailure", ["its pods are rejected", "파드 생성이 거부됨"]),
    ("Claim", ["a claim is missing", "PVC가 없음"]),
    ("EarlierTemplate", ["a broken old pod is not replaced", "고장 난 이전 파드가 교체되지 않음"]),
    ("NewTemplate", ["a new pod does not become ready", "새 파드가 준비되지 않음"]),
];

/// The severity of a status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    /// The user needs to act.
    Bad,
    /// Waiting for the user, but nothing is broken.
    Held,
    /// In progress.
    Moving,
    /// Healthy.
    Good,
}

impl Tone {
    /// Returns the CSS class and the symbol.
    pub const fn sort(self) -> (&'static str, &'static str) {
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
pub struct Sentence<'a> {
    pub tone: Tone,
    pub says: String,
    /// The explanation from `why` for this state.
    pub answer: Option<&'a Answer>,
}

impl<'a> Sentence<'a> {
    /// Describes a workload's status. `requests` are the recent requests to its pods, if any.
    pub fn of(app: &App<'_>, around: &'a Surroundings, requests: Option<&Recent<'_>>, language: Language) -> Self {
        let asked = around.answers.get(app.uid).filter(|(fingerprint, _)| *fingerprint == app.fingerprint());
        let answer = asked.map(|(_, answer)| answer);
        let (tone, says) = match cause(app, answer, language) {
            Some(cause) => (Tone::Bad, say!(language, "stuck: {cause}", "멈춤: {cause}")),
            None => progress(app, language),
        };
        let says = match answer.and_then(|answer| answer.gate) {
            Some("MinReadySeconds") => {
                say!(language, "{says}, held by minReadySeconds", "{says}, minReadySeconds 대기 중")
            }
            _ => says,
        };
        let Some(harm) = hidden_problem(app, around, requests, language) else { return Self { tone, says, answer } };
        let says = match tone {
            Tone::Good if app.desired > 0 => say!(language, "complete, but {harm}", "완료됐지만 {harm}"),
            Tone::Bad => say!(language, "{says}, and {harm}", "{says}, {harm}"),
            Tone::Good | Tone::Held | Tone::Moving => say!(language, "{says}, but {harm}", "{says}, 단 {harm}"),
        };
        Self { tone: Tone::Bad, says, answer }
    }

    /// Returns the explanation from `why` without its countdowns, which would go stale while it is displayed.
    pub fn reason(&self) -> Option<&str> {
        let answer = self.answer.filter(|answer| answer.gate != Some("MinReadySeconds"))?;
        answer.says.split("; its progress deadline is in ").next()
    }

    /// Returns the suggested fix, unless the workload may recover by itself.
    pub fn remedy(&self) -> Option<String> {
        self.answer.filter(|_| self.tone <= Tone::Held)?.remedy()
    }
}

/// Returns why a workload is stuck.
fn cause(app: &App<'_>, answer: Option<&Answer>, language: Language) -> Option<String> {
    if app.stage != Stage::InProgress {
        return None;
    }
    if let Some((kind, name)) = answer.and_then(Answer::lacks) {
        return Some(say!(language, "{kind} {name} is missing", "{kind} {name} 없음"));
    }
    let known = CAUSES.iter().find(|(gate, _)| answer.is_some_and(|answer| answer.gate == Some(gate)));
    let failing = app.pods.iter().find(|pod| pod.state == PodState::Failing && pod.version == app.version());
    match (known, failing) {
        // A StatefulSet waits for every new pod, so this gate is a problem only if a pod is failing.
        (Some((gate, text)), _) if *gate != "NewTemplate" || failing.is_some() => Some(language.of(*text).to_owned()),
        (_, Some(pod)) if app.kind != "Job" => {
            let status = &pod.says;
            Some(say!(language, "a pod has the status {status}", "파드 상태 {status}"))
        }
        _ if app.deployment.is_some_and(|one| one.is_overdue && one.is_observed) => {
            Some(say!(language, "no progress within its deadline", "기한 안에 진행되지 않음"))
        }
        _ => None,
    }
}

fn progress(app: &App<'_>, language: Language) -> (Tone, String) {
    let (done, desired, version) = (app.done, app.desired, app.version());
    if let Some(all) = app.to_reach {
        let says = say!(
            language,
            "{done} of {all}: only a client can finish this update",
            "{all}개 중 {done}개: 클라이언트만 끝낼 수 있는 업데이트"
        );
        return (Tone::Held, says);
    }
    let is_unseen = app.deployment.is_some_and(|one| !one.is_observed);
    match (app.stage, app.kind) {
        (Stage::Paused, "Job" | "CronJob") => (Tone::Held, say!(language, "suspended", "일시 중단됨")),
        (_, "CronJob") => (Tone::Good, say!(language, "is scheduled", "스케줄 등록됨")),
        (Stage::Failed, _) => {
            (Tone::Bad, say!(language, "failed: {done} of {desired} done", "실패: {desired}개 중 {done}개 완료"))
        }
        (Stage::Complete, "Job") => (Tone::Good, say!(language, "complete: {done} done", "완료: {done}개 성공")),
        (Stage::InProgress, "Job") => {
            (Tone::Moving, say!(language, "running: {done} of {desired} done", "실행 중: {desired}개 중 {done}개 완료"))
        }
        (Stage::Paused, _) => (
            Tone::Held,
            say!(
                language,
                "paused: {done} of {desired} run {version}",
                "일시 정지: {desired}개 중 {done}개가 {version} 실행 중"
            ),
        ),
        (Stage::Complete, _) if desired == 0 => (Tone::Good, say!(language, "scaled to zero", "파드 0개로 설정됨")),
        (Stage::Complete, _) => (
            Tone::Good,
            say!(
                language,
                "complete: {done} of {desired} run {version}",
                "완료: {desired}개 중 {done}개가 {version} 실행 중"
            ),
        ),
        (Stage::InProgress, _) if is_unseen => {
            (Tone::Moving, say!(language, "changed, waiting for a controller", "변경됨, 컨트롤러를 기다리는 중"))
        }
        (Stage::InProgress, _) if app.is_rolling => (
            Tone::Moving,
            say!(
                language,
                "rolling out {version}: {done} of {desired}",
                "{version} 롤아웃 중: {desired}개 중 {done}개"
            ),
        ),
        (Stage::InProgress, _) => {
            (Tone::Moving, say!(language, "{done} of {desired} pods are ready", "파드 {desired}개 중 {done}개 준비됨"))
        }
    }
}

/// Returns a problem that the workload's own status does not show.
fn hidden_problem(app: &App<'_>, around: &Surroundings, requests: Option<&Recent<'_>>, language: Language) -> Option<String> {
    if let Some(recent) = requests.filter(|recent| recent.lost > 0) {
        let is_broken = |version: &&&str| {
            !recent.answered.contains_key(**version) && app.pods.iter().any(|pod| pod.version == **version)
        };
        return Some(match (recent.refused.keys().find(is_broken), recent.percent_lost()) {
            (Some(version), _) => {
                say!(language, "every request to {version} fails", "{version} 파드로 가는 요청이 모두 실패")
            }
            (None, 100) => say!(language, "every request fails", "요청이 모두 실패"),
            (None, percent) => say!(language, "{percent} % of requests fail", "요청의 {percent}%가 실패"),
        });
    }
    let node = &app.pods.iter().find(|pod| pod.state == PodState::Ready && around.is_down(&pod.node))?.node;
    Some(say!(language, "a pod is on {node}, which is down", "다운된 노드 {node}에 파드가 있음"))
}

/// Queries `why` whenever a workload has stalled, and publishes the explanations.
pub async fn keep_asking(film: &Film, client: &Client, answers: &watch::Sender<Answers>) {
    let (mut before, mut pause, mut looked) = (BTreeMap::new(), PAUSE, None);
    let mut asked: Option<(u64, Instant)> = None;
    loop {
        tokio::time::sleep(pause).await;
        let moved = film.moved();
        if before.is_empty() && looked.replace(moved) == Some(moved) {
            continue;
        }
        let open = film.look(unsettled);
        let stands_still = open.iter().any(|(uid, fingerprint)| before.get(uid) == Some(fingerprint));
        pause = PAUSE;
        if stands_still && asked.is_none_or(|(revision, time)| revision != moved || time.elapsed() > OLD) {
            let start = Instant::now();
            match squall_why::survey(client, "", Timestamp::now()).await {
                Ok(stuck) => {
                    let known = stuck.into_iter().filter_map(|(object, answer)| {
                        let (uid, fingerprint) = open.get_key_value(&object.meta().uid)?;
                        Some((uid.clone(), (*fingerprint, answer)))
                    });
                    answers.send_replace(Answers::new(known.collect()));
                }
                Err(error) => tracing::debug!(%error, "failed to explain stalled workloads"),
            }
            (asked, pause) = (Some((moved, start)), PAUSE.max(start.elapsed() * REST));
        }
        before = open;
    }
}

/// Returns the fingerprints of the incomplete workloads, by UID.
fn unsettled(picture: &Picture) -> BTreeMap<String, u64> {
    let open = picture.apps().into_iter().filter(|app| app.stage != Stage::Complete);
    open.map(|app| (app.uid.to_owned(), app.fingerprint())).collect()
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use serde_json::{Value, json};
    use squall_api::apps::v1::{Deployment, ReplicaSet};
    use squall_api::core::v1::Pod;

    use super::*;

    /// Returns a view of a three-pod Deployment that is updating to v2, with ready pods of these versions and this
    /// status.
    fn picture(versions: &[u8], status: &Value) -> Picture {
        let template = |version| json!({"spec": {"containers": [{"image": format!("a:v{version}")}]}});
        let meta = |uid: &str, owner: &str, revision: u8| {
            let annotations = json!({"deployment.kubernetes.io/revision": revision.to_string()});
            json!({"name": uid, "uid": uid, "annotations": annotations, "ownerReferences": [{"uid": owner, "controller": true}]})
        };
        let mut picture = Picture::default();
        let mut put = |key: String, bytes: Vec<u8>| picture.put(&key.into(), Some(&bytes));
        let one =
            json!({"metadata": meta("d", "", 2), "spec": {"replicas": 3, "template": template(2)}, "status": status});
        put("deployments.apps/d".to_owned(), serde_json::from_value::<Deployment>(one).unwrap().encode_to_vec());
        for version in [1, 2] {
            let set = json!({"metadata": meta(&format!("s{version}"), "d", version), "spec": {"template": template(version)}});
            put(
                format!("replicasets.apps/{version}"),
                serde_json::from_value::<ReplicaSet>(set).unwrap().encode_to_vec(),
            );
        }
        for (number, version) in versions.iter().enumerate() {
            let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
            let meta = meta(&format!("p{number}"), &format!("s{version}"), 0);
            let pod = json!({"metadata": meta, "spec": template(*version)["spec"], "status": status});
            put(format!("pods/{number}"), serde_json::from_value::<Pod>(pod).unwrap().encode_to_vec());
        }
        picture
    }

    fn said(picture: &Picture, around: &Surroundings, requests: Option<&Recent<'_>>) -> String {
        Sentence::of(&picture.apps()[0], around, requests, Language::English).says
    }

    #[test]
    fn a_sentence_says_how_far_a_rollout_is_and_what_users_see() {
        let (complete, none) = (json!({"replicas": 3, "updatedReplicas": 3, "availableReplicas": 3}), json!({}));
        let overdue = json!({"conditions": [{"type": "Progressing", "reason": "ProgressDeadlineExceeded"}]});
        let requests = |answered: &[(&'static str, usize)], refused: &[(&'static str, usize)], lost| {
            let (answered, refused) = (answered.iter().copied().collect(), refused.iter().copied().collect());
            Some(Recent { answered, refused, lost, ..Recent::default() })
        };
        for (pods, status, requests, says) in [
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
            assert_eq!(said(&picture(pods, status), &Surroundings::default(), requests.as_ref()), says);
        }
    }

    #[test]
    fn an_answer_holds_only_for_the_state_that_it_is_about() {
        let stuck = picture(&[1, 1, 1], &json!({}));
        let says = "has container c waiting: configmap \"settings\" not found".to_owned();
        let answer = (stuck.apps()[0].fingerprint(), Answer { gate: Some("Config"), says, evidence: Vec::new() });
        let around =
            Surroundings { answers: Answers::new([("d".to_owned(), answer)].into()), ..Surroundings::default() };
        assert_eq!(said(&stuck, &around, None), "stuck: config map settings is missing");
        assert_eq!(said(&picture(&[1, 1, 1, 2], &json!({})), &around, None), "rolling out v2: 1 of 3");
    }
}

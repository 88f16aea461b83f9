//! The result in words, from which every form of it is made.

use serde::Serialize;
use serde_json::Value;
use squall_referee::evidence::Breaker;

use super::super::answer::{Answer, Cause, Evidence, OVERDUE};
use super::super::app::App;
use super::super::findings::Finding;
use super::super::rules::{Change, Symptom};
use super::super::run::Outcome;
use super::super::stack::{Refused, Stack};
use super::flow::flow;
use crate::scenario::Rolled;

/// With `fast` timing, a second of the lab is so many of a real cluster.
const REAL: f64 = 10.0;

/// Problems that no field solves. Each text says what helps instead.
const ALONE: &str = "its only pod is gone while it is replaced, and no field cures that: run several that replicate, or change \
                     it when few people use it";
const ERRORS: &str = "no field cures a version that answers errors while its probes pass: send it a few users first, or have its probe ask for what \
                      users ask for";
const CRASH: &str = "no field cures a version that crashes after it was ready: let the ingress retry";
const NODES: &str = "no field cures nodes that die: let the ingress retry";
const BROKEN_POD: &str = "a StatefulSet waits for its broken pod, also after an undo: delete that pod";

/// The result as a whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Users saw no error.
    Pass,
    /// Users saw errors, or something does not work.
    Fail,
    /// The machine was too busy to say.
    Inconclusive,
}

/// The result in words.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Told {
    /// The result as a whole.
    pub verdict: Verdict,
    /// The result in a sentence.
    pub sentence: String,
    /// Each app, and what happened to it.
    pub apps: Vec<ToldApp>,
    /// What mends something, each tried.
    pub mends: Vec<Mend>,
    /// What no field cures.
    pub keeps: Vec<Keep>,
    /// The objects that no cluster takes.
    pub refused: Vec<(String, String)>,
    /// What had no effect in this test.
    pub untested: Vec<String>,
    /// What was assumed.
    pub assumed: Vec<String>,
    /// What makes the result uncertain.
    pub doubts: Vec<String>,
    /// How long the test took, in seconds.
    pub seconds: f64,
}

/// An app, and what happened to it.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ToldApp {
    /// Its title.
    pub title: String,
    /// What it is: `3 pods behind service web`.
    pub about: String,
    /// Where its workload stands.
    pub at: String,
    /// What users saw, question by question.
    pub rows: Vec<Row>,
    /// Why nothing could be asked about it.
    pub unsettled: Option<String>,
}

/// What users saw while something happened.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// The question's name.
    pub question: String,
    /// What happened.
    pub title: String,
    /// The requests.
    pub requests: usize,
    /// Those that failed.
    pub lost: usize,
    /// Why.
    pub why: String,
    /// Whether something went wrong that other manifests might have prevented.
    pub is_bad: bool,
    /// Where that is in the run.
    pub evidence: Evidence,
    /// The causes, with the first request that each has broken.
    pub causes: Vec<Cause>,
}

/// A change that mends something.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Mend {
    /// The name of the rule.
    pub rule: String,
    /// The app.
    pub app: String,
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// The object or the container that the line is about.
    pub about: String,
    /// What is wrong.
    pub why: String,
    /// The change, as YAML.
    pub change: String,
    /// What it did: `drain 8 → 0`.
    pub tried: String,
    /// Whether it helped.
    pub is_proven: bool,
    /// How bad it was in all questions together, and how bad it is with the change.
    pub sums: (usize, usize),
}

/// Something that no field cures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Keep {
    /// The app.
    pub app: String,
    /// What it is, and what else would help.
    pub text: String,
    /// The lost requests without and with the remedy: `240 → 0`. Empty if the test did not try it.
    pub tried: String,
}

/// Puts the result into words.
#[must_use]
pub fn tell(stack: &Stack, outcome: &Outcome) -> Told {
    let apps: Vec<ToldApp> = outcome.apps.iter().map(|app| of_app(stack, app, outcome)).collect();
    let mends: Vec<Mend> = outcome.findings.iter().map(|finding| mend(stack, finding, outcome)).collect();
    let refused: Vec<(String, String)> =
        stack.refused.iter().map(|Refused { at, problem }| (at.clone(), problem.clone())).collect();
    let (verdict, sentence) = judge(&apps, &mends, refused.len(), outcome);
    Told {
        verdict,
        sentence,
        apps,
        mends,
        keeps: keeps(stack, outcome),
        refused,
        untested: stack.untested.iter().cloned().chain(idle_services(stack, outcome)).collect(),
        assumed: stack.assumed.clone(),
        doubts: outcome.doubts.clone(),
        seconds: outcome.took.as_secs_f64(),
    }
}

/// Names the services that no request could be sent to, unless a change gives them their pods.
fn idle_services<'a>(stack: &'a Stack, outcome: &'a Outcome) -> impl Iterator<Item = String> {
    let is_changed = |service: usize| {
        outcome
            .findings
            .iter()
            .any(|finding| matches!(finding.patch.change, Change::Set { part, .. } if part == service))
    };
    let idle = stack.services_without_pods().filter(move |(number, _)| !is_changed(*number));
    idle.map(|(_, service)| {
        format!("{} ({}: it selects no pod of these files)", service.title(), service.at("/spec/selector"))
    })
}

fn judge(apps: &[ToldApp], mends: &[Mend], refused: usize, outcome: &Outcome) -> (Verdict, String) {
    let rows = || apps.iter().flat_map(|app| &app.rows);
    let (all, bad) = (rows().count(), rows().filter(|row| row.is_bad).count());
    let silent = apps.iter().filter(|app| app.unsettled.is_some()).count();
    if bad + silent + refused == 0 {
        return match outcome.doubts.first() {
            Some(doubt) => (Verdict::Inconclusive, doubt.clone()),
            None if apps.is_empty() => (Verdict::Pass, "there is no workload to test".to_owned()),
            None if rows().all(|row| row.lost == 0) => (Verdict::Pass, format!("users see no error in {all} cases")),
            None => {
                let lost = outcome
                    .questions
                    .iter()
                    .filter(|asked| rows().any(|row| row.question == asked.name && row.lost > 0));
                let lost: Vec<&str> = lost.map(|asked| asked.title.as_str()).collect();
                let text = format!("in {all} cases, users see errors only where no field helps: {}", lost.join("; "));
                (Verdict::Pass, text)
            }
        };
    }
    let mut parts = Vec::new();
    if bad > 0 {
        let lines = mends.iter().filter(|mend| mend.is_proven).count();
        let mended = match lines {
            0 => String::new(),
            1 => "; one change mends what fields can mend".to_owned(),
            _ => format!("; {lines} changes mend what fields can mend"),
        };
        parts.push(format!("users see errors in {bad} of {all} cases{mended}"));
    }
    if silent > 0 {
        parts.push(counted(silent, "workload never works", "workloads never work"));
    }
    if refused > 0 {
        parts.push(counted(refused, "object or file is not taken", "objects or files are not taken"));
    }
    (Verdict::Fail, parts.join("; "))
}

fn counted(count: usize, one: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}

fn of_app(stack: &Stack, app: &App, outcome: &Outcome) -> ToldApp {
    let pods = if app.replicas == 1 { "1 pod".to_owned() } else { format!("{} pods", app.replicas) };
    let about = match &app.front {
        Some(front) if !front.host.is_empty() => format!("{pods} behind service {} and {}", front.service, front.host),
        Some(front) => format!("{pods} behind service {}", front.service),
        None => format!("{pods} without a service"),
    };
    let own = outcome.answers.iter().filter(|answer| answer.app == app.title);
    let rows = own.map(|answer| {
        let title = outcome.questions.iter().find(|question| question.name == answer.question);
        Row {
            question: answer.question.clone(),
            title: title.map_or_else(String::new, |question| question.title.clone()),
            requests: answer.requests,
            lost: answer.lost,
            why: why(answer),
            is_bad: answer.is_bad(app.is_alone(stack)) && !is_held_crash(answer, outcome),
            evidence: answer.evidence.clone(),
            causes: answer.causes.clone(),
        }
    });
    let silent = outcome.unsettled.iter().find(|(title, _)| *title == app.title);
    let rows: Vec<Row> = rows.collect();
    let mut patches = outcome.findings.iter().map(|finding| &finding.patch);
    let unreachable = patches.find(|patch| patch.app == app.title && patch.symptom == Symptom::Unreachable);
    let unsettled =
        silent.filter(|_| rows.is_empty()).map(|(_, why)| why).or(unreachable.map(|patch| &patch.why)).cloned();
    // An app that no user reaches loses no request, which is no good news.
    let rows = if unreachable.is_some() { Vec::new() } else { rows };
    let at = stack.parts.get(app.part).map(|part| part.at("")).unwrap_or_default();
    ToldApp { title: app.title.clone(), about, at, rows, unsettled }
}

/// Whether a version that crashes has lost only what its first pods were sent, so that no rule has anything to change.
fn is_held_crash(answer: &Answer, outcome: &Outcome) -> bool {
    let has_patch = outcome.findings.iter().any(|finding| finding.patch.symptom_in(answer) > 0);
    let only_crashes = answer.lost > 0 && answer.causes.iter().all(|cause| cause.breaker == Breaker::Crash);
    answer.question == "crash" && only_crashes && answer.stuck.is_empty() && !has_patch
}

/// Says why requests failed, or what did not end.
pub fn why(answer: &Answer) -> String {
    if answer.shrunk > 0 {
        return format!("{} pods were gone afterwards", answer.shrunk);
    }
    // No field cures a dead node, so what is stuck beside it matters more.
    let Some(cause) = answer.causes.first().filter(|cause| cause.breaker != Breaker::Fault || answer.stuck.is_empty())
    else {
        return answer.stuck.first().map(String::as_str).map(unfinished).unwrap_or_default();
    };
    match cause.breaker {
        Breaker::EarlyEnd => "pods end while they are still sent requests".to_owned(),
        Breaker::EarlyStart => "new pods get requests before they listen".to_owned(),
        Breaker::Crash => "pods are sent requests while their program restarts".to_owned(),
        Breaker::BadAnswer => "new pods count as ready, and answer with errors".to_owned(),
        Breaker::Gap => "the service has no ready pod for a while".to_owned(),
        Breaker::Fault => {
            let listed = answer.evidence.to.saturating_sub(answer.evidence.from).as_secs_f64() * REAL;
            format!("a dead node's pods stay listed until it counts as not ready (the case took {listed:.0} s)")
        }
        Breaker::Unknown => format!("unknown; {}: {}", cause.first, cause.error),
    }
}

/// What a step waited for in vain, without the wait itself.
fn unfinished(stuck: &str) -> String {
    if stuck == OVERDUE {
        return stuck.to_owned();
    }
    let first = stuck.lines().next().unwrap_or_default();
    let seen = first.split_once("last seen: ").map_or(first, |(_, seen)| seen);
    format!("it does not end: {seen}")
}

fn mend(stack: &Stack, finding: &Finding, outcome: &Outcome) -> Mend {
    let patch = &finding.patch;
    let app = outcome.apps.iter().find(|app| app.title == patch.app);
    let (file, line, about, change) = match &patch.change {
        Change::Add(object) => {
            let beside = app.and_then(|app| stack.parts.get(app.part));
            let place = beside.map(|part| (part.file.clone(), part.place.line(""))).unwrap_or_default();
            (place.0, place.1, beside.map(|part| format!("beside {}", part.title())).unwrap_or_default(), flow(object))
        }
        Change::Set { part, field, value } => place(stack, app, *part, field, Some(value)),
        Change::Remove { part, field } => place(stack, app, *part, field, None),
    };
    let tried = finding.proofs.iter().map(|proof| {
        if patch.symptom == Symptom::Together {
            let after = if proof.after == Some(0) { "apart" } else { "as before" };
            return format!("{}: all pods together → {after}", proof.question);
        }
        let after = proof.after.map_or_else(|| "?".to_owned(), |after| after.to_string());
        match patch.symptom {
            Symptom::Unreachable => format!("{}: nobody is served → {after} lost", proof.question),
            Symptom::Stuck if proof.after == Some(0) => format!("{}: stuck → done", proof.question),
            _ => format!("{} {} → {after}", proof.question, proof.before),
        }
    });
    Mend {
        rule: patch.rule.to_owned(),
        app: patch.app.clone(),
        file,
        line,
        about,
        why: patch.why.clone(),
        change,
        tried: tried.collect::<Vec<_>>().join(", "),
        is_proven: finding.is_proven(),
        sums: (
            finding.proofs.iter().map(|proof| proof.before).sum(),
            finding.proofs.iter().filter_map(|proof| proof.after).sum(),
        ),
    }
}

/// Returns the file, the line, what that is about, and the change in its place.
fn place(
    stack: &Stack,
    app: Option<&App>,
    part: usize,
    field: &str,
    value: Option<&Value>,
) -> (String, u64, String, String) {
    let Some(object) = stack.parts.get(part) else { return Default::default() };
    let container = app.filter(|app| app.part == part).map(App::container_pointer);
    let is_in_container = container.is_some_and(|container| field.starts_with(&container));
    let about = match app.filter(|_| is_in_container) {
        Some(app) => format!("container {}", app.container_name),
        None => object.title(),
    };
    let change = match value {
        Some(value) => {
            let names = missing(&object.json, field);
            let inner = names.iter().skip(1).rev().fold(flow(value), |inner, name| format!("{{{name}: {inner}}}"));
            format!("{}: {inner}", names.first().copied().unwrap_or_default())
        }
        None => format!("remove {}", field.rsplit('/').next().unwrap_or_default()),
    };
    (object.file.clone(), object.place.line(field), about, change)
}

/// Returns the names of a field's pointer from the first one on that an object does not have; at least the last one.
fn missing<'a>(object: &Value, field: &'a str) -> Vec<&'a str> {
    let ends = field.match_indices('/').map(|(at, _)| at).chain([field.len()]).skip(1);
    let there = ends.take_while(|end| field.get(..*end).and_then(|parent| object.pointer(parent)).is_some()).last();
    let end = there.filter(|end| *end < field.len()).or_else(|| if there.is_some() { field.rfind('/') } else { None });
    field.get(end.unwrap_or(0)..).unwrap_or_default().split('/').skip(1).collect()
}

/// What is left that no field cures, with what else would help.
fn keeps(stack: &Stack, outcome: &Outcome) -> Vec<Keep> {
    let mut keeps: Vec<Keep> = Vec::new();
    for app in &outcome.apps {
        let mut keep = |text: &str, tried: String| {
            keeps.push(Keep { app: app.title.clone(), text: text.to_owned(), tried });
        };
        let answers = || outcome.answers.iter().filter(|answer| answer.app == app.title);
        let is_broken_by = |breaker| answers().flat_map(|answer| &answer.causes).any(|cause| cause.breaker == breaker);
        if app.is_alone(stack) {
            if answers().any(|answer| answer.lost > 0) {
                keep(ALONE, String::new());
            }
            continue;
        }
        if is_broken_by(Breaker::BadAnswer) {
            keep(ERRORS, String::new());
        }
        if answers().any(|answer| is_held_crash(answer, outcome)) {
            keep(CRASH, String::new());
        }
        if is_broken_by(Breaker::Fault) {
            let retried = outcome.retried.iter().filter(|retried| retried.app == app.title);
            let mut better = retried.filter_map(|retried| {
                let once = answers().find(|once| once.question == retried.question && once.lost > retried.lost)?;
                Some(format!("{} → {}", once.lost, retried.lost))
            });
            keep(NODES, better.next().unwrap_or_default());
        }
        // A dead node or a drain holds it up for another reason.
        let waits = |answer: &&Answer| answer.question == "never-ready" && !answer.stuck.is_empty();
        if app.kind == Rolled::StatefulSet && answers().any(|answer| waits(&answer)) {
            keep(BROKEN_POD, String::new());
        }
    }
    keeps
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_change_is_shown_from_where_it_begins() {
        let object = json!({"spec": {"ports": [{"port": 80}], "strategy": {"type": "Recreate"}}});
        for (field, names) in [
            ("/spec/ports/0/port", vec!["port"]),
            ("/spec/ports/0/targetPort", vec!["targetPort"]),
            ("/spec/strategy", vec!["strategy"]),
            ("/spec/template/spec/x", vec!["template", "spec", "x"]),
            ("/data", vec!["data"]),
        ] {
            assert_eq!(missing(&object, field), names, "{field}");
        }
    }
}

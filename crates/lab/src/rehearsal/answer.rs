//! What users of an app saw while something happened, as the record of a run has it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_referee::evidence::{ArmRecord, Breaker, FailedRequest};
use squall_referee::history::{History, Subject, World};

use super::app::App;
use super::question::Question;
use super::script::end_of;
use super::stack::Stack;
use crate::stage::{ProgramLog, Record};

/// The result of a rollout that exceeds its deadline and still succeeds.
pub const OVERDUE: &str = "ProgressDeadlineExceeded: a rollout that is only slow counts as failed";

/// An app in the history of a run.
#[derive(Default)]
struct Life {
    /// The nodes of its ready pods, from each moment on.
    ready: Vec<(Duration, Vec<String>)>,
    /// When its rollouts came to count as failed.
    overdue: Vec<Duration>,
}

/// The answer to a question about an app.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Answer {
    /// The question's name.
    pub question: String,
    /// The app's title.
    pub app: String,
    /// The requests of its users.
    pub requests: usize,
    /// Those that failed.
    pub lost: usize,
    /// What broke them, most first.
    pub causes: Vec<Cause>,
    /// What did not come to its end in time, and why.
    pub stuck: Vec<String>,
    /// The number of ready pods at the beginning.
    pub pods: usize,
    /// The smallest number of ready pods meanwhile.
    pub fewest: usize,
    /// Whether all of several pods were on one node, or in the zone that went.
    pub together: bool,
    /// So many of them were gone in the end though nobody wanted that. Only some questions ask this.
    pub shrunk: usize,
    /// Where this is in the run.
    pub evidence: Evidence,
}

impl Answer {
    /// Whether something went wrong that other manifests might have prevented. `is_alone`: the app cannot have a second pod.
    #[must_use]
    pub fn is_bad(&self, is_alone: bool) -> bool {
        let may_be_cured = |cause: &Cause| !is_alone && !matches!(cause.breaker, Breaker::Fault | Breaker::BadAnswer);
        self.causes.iter().any(may_be_cured) || self.shrunk > 0 || !self.stuck.is_empty()
    }
}

/// What broke requests, and how many.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cause {
    /// The sort of cause.
    pub breaker: Breaker,
    /// The number of requests.
    pub lost: usize,
    /// The cause of the first of them, in words.
    pub first: String,
    /// What its client saw.
    pub error: String,
    /// When that was in the run.
    #[serde(with = "squall_api::duration")]
    pub at: Duration,
    /// The last lines of the pod that lost it, if that runs a real program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<String>,
}

/// Where an answer comes from.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Evidence {
    /// The run: the number of its cluster, from 1 on.
    pub run: usize,
    /// The first and the last revision meanwhile.
    pub revisions: (u64, u64),
    /// The beginning, since the start of the run.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The end.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
}

/// Returns the answers of a run, question by question. An app that a question does not concern has none, nor has one that
/// never came so far.
#[must_use]
pub fn answers(record: &Record, stack: &Stack, apps: &[App], questions: &[&Question], run: usize) -> Vec<Answer> {
    let arms = apps.iter().filter_map(|app| {
        let arm = record.arms.iter().find(|arm| arm.name == app.title)?;
        Some((arm, app, Life::of(&record.history, app)))
    });
    let arms: Vec<(&ArmRecord, &App, Life)> = arms.collect();
    let answers = questions.iter().flat_map(|question| {
        let concerned = arms.iter().filter(|(_, app, _)| question.concerns(stack, app));
        concerned.filter_map(|(arm, app, life)| answer(record, (arm, app, life), question, run))
    });
    answers.collect()
}

impl Life {
    /// Follows the pods of an app that are ready and not being deleted, and its rollouts.
    fn of(history: &History, app: &App) -> Self {
        let is_its = |pod: &Pod| {
            let labels = &pod.metadata.labels;
            pod.metadata.namespace == app.namespace
                && app.labels.iter().all(|(key, value)| labels.get(key) == Some(value))
        };
        let nodes = |world: &World| -> Vec<String> {
            let ready = world.pods().filter(|pod| is_its(pod) && is_pod_active(pod) && is_pod_ready(pod));
            ready.map(|pod| pod.spec.node_name.clone()).collect()
        };
        let (mut life, mut is_overdue) =
            (Self { ready: vec![(Duration::ZERO, nodes(&history.start))], ..Self::default() }, false);
        history.walk(|step| match &step.change.subject {
            Subject::Pod(pod) if is_its(pod) => life.ready.push((step.change.at, nodes(step.world))),
            Subject::Deployment(deployment)
                if (deployment.metadata.namespace.as_str(), deployment.metadata.name.as_str())
                    == (app.namespace.as_str(), app.name.as_str()) =>
            {
                let conditions = &deployment.status.conditions;
                let now = conditions.iter().any(|condition| condition.reason == "ProgressDeadlineExceeded");
                life.overdue.extend((now && !is_overdue).then_some(step.change.at));
                is_overdue = now;
            }
            _ => {}
        });
        life
    }
}

/// Whether all of several pods would go with a node, or with the zone that a question is about.
fn are_together(nodes: &[String], question: &Question) -> bool {
    let place = |node: &String| match question.zone.contains(node) {
        true => question.zone.first().cloned().unwrap_or_default(),
        false => node.clone(),
    };
    let places: BTreeSet<String> = nodes.iter().map(place).collect();
    nodes.len() > 1 && places.len() == 1
}

fn answer(
    record: &Record,
    (arm, app, life): (&ArmRecord, &App, &Life),
    question: &Question,
    run: usize,
) -> Option<Answer> {
    let step = |text: &str| arm.steps.iter().position(|step| step.text == format!("meet {text}"));
    let (first, last) = (step(&question.name)?, step(&end_of(&question.name))?);
    // After the end, the app still has to recover.
    let steps = arm.steps.get(first..).unwrap_or_default().iter().take(last.saturating_sub(first) + 3);
    let (from, to) = (arm.steps.get(first)?.to, steps.clone().map(|step| step.to).max()?);
    let within = |at: Duration| from <= at && at < to;
    // A command may fail, such as the deletion of a pod that is gone.
    let awaited = steps.filter(|step| !step.text.starts_with("ctl "));
    let failures: Vec<&FailedRequest> = arm.requests.failures.iter().filter(|failure| within(failure.at)).collect();
    let nodes = life.ready.iter().take_while(|(at, _)| *at <= from).last().map_or(&[][..], |(_, nodes)| nodes);
    let before = nodes.len();
    let meanwhile: Vec<usize> = life.ready.iter().filter(|(at, _)| within(*at)).map(|(_, nodes)| nodes.len()).collect();
    let most = meanwhile.iter().copied().fold(before, usize::max);
    let left = meanwhile.last().copied().unwrap_or(before);
    let mut stuck: Vec<String> =
        awaited.filter_map(|step| step.missed.clone()).chain(undrained(record, app, question)).collect();
    let succeeds = stuck.is_empty() && question.app.iter().any(|step| step.get("await").is_some());
    if succeeds && life.overdue.iter().any(|at| within(*at)) {
        stuck.push(OVERDUE.to_owned());
    }
    let revisions = record.history.changes.iter().filter(|change| within(change.at)).map(|change| change.revision);
    Some(Answer {
        question: question.name.clone(),
        app: app.title.clone(),
        requests: arm.requests.all.iter().filter(|request| within(request.at)).count(),
        lost: failures.len(),
        causes: causes(&failures, &record.logs),
        stuck,
        together: are_together(nodes, question),
        pods: before,
        fewest: meanwhile.into_iter().fold(before, usize::min),
        shrunk: if question.keeps_size { most.saturating_sub(left) } else { 0 },
        evidence: Evidence {
            run,
            revisions: (revisions.clone().min().unwrap_or(0), revisions.max().unwrap_or(0)),
            from,
            to,
        },
    })
}

/// Returns what was said of drains of the whole cluster that pods of an app have blocked.
fn undrained(record: &Record, app: &App, question: &Question) -> Vec<String> {
    let (begin, end) = (format!("meet {}", question.name), format!("meet {}", end_of(&question.name)));
    let pods = format!(" {}-", app.name);
    let mut blocked = Vec::new();
    for arm in record.arms.iter().filter(|arm| arm.namespace() == app.namespace && arm.name != app.title) {
        let during = arm.steps.iter().skip_while(|step| step.text != begin).take_while(|step| step.text != end);
        // A budget is there to slow a drain of all nodes down.
        let drains = during.filter(|step| step.text.starts_with("drain node-")).filter_map(|step| step.missed.clone());
        blocked.extend(drains.filter(|missed| missed.contains(&pods)));
    }
    blocked
}

/// Sums failed requests up by what broke them.
fn causes(failures: &[&FailedRequest], logs: &[ProgramLog]) -> Vec<Cause> {
    let mut causes: BTreeMap<Breaker, Cause> = BTreeMap::new();
    for failure in failures {
        let cause = causes.entry(failure.breaker).or_insert_with(|| Cause {
            breaker: failure.breaker,
            lost: 0,
            first: failure.charged_to.clone(),
            error: failure.error.clone(),
            at: failure.at,
            log: ProgramLog::until(logs, failure),
        });
        cause.lost += 1;
    }
    let mut causes: Vec<Cause> = causes.into_values().collect();
    causes.sort_by_key(|cause| std::cmp::Reverse(cause.lost));
    causes
}

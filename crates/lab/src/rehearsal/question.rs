//! The questions of `squall test`, as `questions.yaml` has them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::app::App;
use super::stack::Stack;
use crate::scenario::Rolled;

const QUESTIONS: &str = include_str!("questions.yaml");
/// Seconds on a dead node that are too many to wait for, and no more than Kubernetes gives every pod.
const UNASKED: RangeInclusive<u64> = 31..=300;

/// Something that may happen to an app that is deployed.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Question {
    /// The word for it on the command line.
    pub name: String,
    /// The words for it in a report.
    pub title: String,
    /// What happens.
    pub explain: String,
    /// What an app needs for it to matter.
    #[serde(default)]
    pub needs: Vec<Need>,
    /// How long it takes in the lab, in seconds: about.
    pub takes: u32,
    /// It is also asked with clients that try another pod when one refuses them.
    #[serde(default)]
    pub retried: bool,
    /// The nodes that go together.
    #[serde(default)]
    pub zone: Vec<String>,
    /// In the end, the app must have as many pods as it had at most.
    #[serde(default)]
    pub keeps_size: bool,
    /// Other versions of the app's image, by their tags: what is different about them.
    #[serde(default)]
    pub versions: BTreeMap<String, Map<String, Value>>,
    /// The steps that happen to the cluster.
    #[serde(default)]
    pub cluster: Vec<Value>,
    /// The steps that happen to each app meanwhile.
    #[serde(default)]
    pub app: Vec<Value>,
    /// The steps that happen to each app that others need.
    #[serde(default)]
    pub back_end: Vec<Value>,
    /// The steps that end what happened to the cluster.
    #[serde(default)]
    pub after: Vec<Value>,
}

/// What an app needs for a question to matter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Need {
    /// Users who reach it by a service.
    Service,
    /// A number of pods that somebody chooses. Nobody adds pods to one that has the only disk.
    Replicas,
    /// A quota in its namespace.
    Quota,
    /// An autoscaler.
    Autoscaler,
    /// New versions that its owners make. A database that others connect to has none.
    Versions,
    /// A rollout that an undo ends. A StatefulSet goes on waiting for its broken pod.
    Undo,
    /// Other apps that it connects to.
    BackEnd,
    /// An admission webhook that is asked about its pods.
    Webhook,
    /// Pods that could be replaced, and say themselves how long they stay on a dead node.
    Patience,
}

impl Need {
    fn is_met(self, stack: &Stack, app: &App) -> bool {
        match self {
            Self::Service => app.front.is_some(),
            Self::Replicas => app.kind != Rolled::DaemonSet && !app.is_alone(stack),
            Self::Quota => stack.of_kind("ResourceQuota").any(|(_, part)| part.namespace() == app.namespace),
            Self::Autoscaler => autoscaler(stack, app).is_some(),
            Self::Versions => !app.is_back_end,
            Self::Undo => app.kind != Rolled::StatefulSet,
            Self::Patience => app.patience(stack).is_some_and(|seconds| !UNASKED.contains(&seconds)),
            Self::BackEnd => !app.needs.is_empty(),
            Self::Webhook => stack.parts.iter().any(|part| part.webhooks().any(|(_, hook)| is_asked(hook, app))),
        }
    }
}

/// Whether a webhook is asked about an app or its pods.
pub fn is_asked(hook: &Value, app: &App) -> bool {
    let rules = hook.get("rules").and_then(Value::as_array).into_iter().flatten();
    let resources = rules.filter_map(|rule| rule.get("resources")?.as_array()).flatten().filter_map(Value::as_str);
    let kind = app.kind.kind().info().plural;
    resources.map(|resource| resource.trim_end_matches("/*")).any(|resource| ["*", "pods", kind].contains(&resource))
}

/// Returns the number of the autoscaler of an app in the stack.
pub fn autoscaler(stack: &Stack, app: &App) -> Option<usize> {
    let mut found = stack.of_kind("HorizontalPodAutoscaler").filter(|(_, part)| {
        let target = (part.text("/spec/scaleTargetRef/kind"), part.text("/spec/scaleTargetRef/name"));
        part.namespace() == app.namespace && target == (app.kind.kind().info().kind, app.name.as_str())
    });
    found.next().map(|(number, _)| number)
}

impl Question {
    /// Whether it can matter for an app.
    #[must_use]
    pub fn concerns(&self, stack: &Stack, app: &App) -> bool {
        self.needs.iter().all(|need| need.is_met(stack, app))
    }
}

/// Returns every question, in the order in which they are told.
///
/// # Errors
/// If `questions.yaml` is wrong, which a test rules out.
pub fn questions() -> anyhow::Result<Vec<Question>> {
    squall_api::manifest::typed(QUESTIONS).map_err(|mistake| anyhow::anyhow!(mistake.in_file("questions.yaml")))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_question_has_a_name_of_its_own_and_a_title_that_fits_a_line() {
        let all = questions().unwrap();
        let names: BTreeSet<&str> = all.iter().map(|question| question.name.as_str()).collect();
        assert_eq!(names.len(), all.len());
        assert_eq!(all[0].name, "rollout", "the first one is what the others are compared with");
        for question in &all {
            assert!(question.title.len() <= 26 && question.explain.ends_with('.'), "{question:?}");
        }
    }
}

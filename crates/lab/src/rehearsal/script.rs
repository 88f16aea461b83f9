//! Makes a scenario of questions: the apps are deployed and under load, and what the questions say happens to all of them, one
//! question after the other.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::app::App;
use super::behaviour::{FAST, PROCESS};
use super::question::{Question, autoscaler};
use super::stack::{Part, Stack, text};
use crate::scenario::Rolled;

/// The file of the objects that are in no namespace.
const CLUSTER: &str = "cluster.yaml";
/// The file of the admission webhooks, which only a question about them applies.
const WEBHOOKS: &str = "webhooks.yaml";
/// The zones of the nodes. The first one has two.
const ZONES: [&str; 4] = ["zone-a", "zone-a", "zone-b", "zone-c"];
/// The label of a node with its zone.
const ZONE: &str = "topology.kubernetes.io/zone";
/// So many clients share the apps.
const CLIENTS: usize = 4;
/// The rest of each client between two requests, and what each app adds to it: together, they should not fill the machine.
const PAUSE_MILLIS: usize = 10;
const FURTHER_MILLIS: usize = 3;
/// The field of an image with its start, and that of a new version without a readiness probe.
const START: &str = "startTime";
const UNASKED: &str = "300ms";
/// So many pods are added by a user who scales an app.
const ADDED: i64 = 2;
/// A pod that starts slowly may take so many seconds after its first probe until it is ready, and so many in all.
const SLOWLY: u64 = 120;
const LONGEST: u64 = 450;

/// A scenario, and the files that its commands use.
#[derive(Debug, Clone)]
pub struct Script {
    /// The scenario, as a file has it.
    pub scenario: Value,
    /// The texts of the files, by name.
    pub files: BTreeMap<String, String>,
}

impl Script {
    /// Has clients try another pod when one refuses them.
    pub fn retry(&mut self) {
        if let Some(cluster) = self.scenario.get_mut("cluster").and_then(Value::as_object_mut) {
            cluster.insert("retryBackends".to_owned(), true.into());
        }
    }
}

/// The words that stand for an app in the steps of a question.
type Words = BTreeMap<&'static str, String>;

/// The end of a question, where all arms meet.
#[must_use]
pub fn end_of(question: &str) -> String {
    format!("{question} is over")
}

/// Returns a scenario that asks these questions about all apps.
#[must_use]
pub fn script(stack: &Stack, apps: &[App], questions: &[&Question]) -> Script {
    let mut files = BTreeMap::new();
    let (webhooks, in_cluster): (Vec<&Part>, Vec<&Part>) =
        stack.parts.iter().filter(|part| !part.is_namespaced()).partition(|part| part.is_webhooks());
    for (name, parts) in [(WEBHOOKS, webhooks), (CLUSTER, in_cluster)] {
        if !parts.is_empty() {
            files.insert(name.to_owned(), text(parts));
        }
    }
    let mut arms = Vec::new();
    for namespace in stack.namespaces() {
        let here = stack.parts.iter().filter(|part| part.is_namespaced() && part.namespace() == namespace);
        files.insert(file_of(namespace), text(here));
        let is_first = arms.is_empty();
        let has_file = is_first && files.contains_key(CLUSTER);
        arms.push(cluster_arm(stack, apps, questions, namespace, (has_file, is_first)));
    }
    arms.extend(apps.iter().map(|app| app_arm(stack, apps, app, questions)));
    let names: Vec<&str> = questions.iter().map(|question| question.name.as_str()).collect();
    let explain: Vec<&str> = questions.iter().map(|question| question.explain.as_str()).collect();
    let title = questions.first().map_or("deployed", |question| question.title.as_str());
    let scenario = json!({
        "name": names.join("-"),
        "title": title,
        "explain": explain.join(" "),
        "cluster": {"links": false, "nodes": ZONES.len(), "lateServices": true},
        "limit": "5m",
        "settle": "20s",
        "images": images(stack, apps, questions),
        "arms": arms,
    });
    Script { scenario, files }
}

fn file_of(namespace: &str) -> String {
    format!("in-{namespace}.yaml")
}

/// The tag of the new version that a question rolls out.
fn next_of(question: &Question) -> String {
    if question.name == "rollout" { "next".to_owned() } else { format!("next-{}", question.name) }
}

/// The images of the apps: other versions, and what annotations say of all.
fn images(stack: &Stack, apps: &[App], questions: &[&Question]) -> Vec<Value> {
    let of_app = |app: &App, tag: &str, what: &Map<String, Value>| {
        let mut image = app.behaviour.clone();
        image.extend(what.clone());
        image.insert("name".to_owned(), format!("{}:{tag}", app.repository()).into());
        if app.is_real() && !what.is_empty() {
            // Nobody has a broken version of the program, so a simulated one stands for that.
            image.remove(PROCESS);
        } else {
            image.insert("like".to_owned(), app.image.clone().into());
        }
        Value::Object(image)
    };
    let versions = questions.iter().flat_map(|question| &question.versions);
    let versions = versions.flat_map(|(tag, what)| apps.iter().map(move |app| of_app(app, tag, what)));
    // The catalogue may know an app by its present tag alone.
    let next = questions.iter().flat_map(|question| {
        apps.iter().map(move |app| {
            // A start that is as short as the nodes' delay would lose requests in one run, and none in the next.
            let is_unasked = app.container_field(stack, "/readinessProbe").is_none()
                && !app.behaviour.contains_key(START)
                && !app.is_real();
            of_app(
                app,
                &next_of(question),
                &is_unasked.then(|| (START.to_owned(), UNASKED.into())).into_iter().collect(),
            )
        })
    });
    let described = apps.iter().filter(|app| !app.behaviour.is_empty());
    // The tag `*` stands for every other one.
    let described = described.map(|app| of_app(app, "*", &Map::new()));
    let mut images: Vec<Value> = Vec::new();
    for image in versions.chain(next).chain(described) {
        if images.iter().all(|other| other["name"] != image["name"]) {
            images.push(image);
        }
    }
    images
}

/// The arm that deploys the objects of a namespace. The first one also does what happens to the whole cluster.
fn cluster_arm(
    stack: &Stack,
    apps: &[App],
    questions: &[&Question],
    namespace: &str,
    (has_file, is_first): (bool, bool),
) -> Value {
    let mut steps = if is_first { labels(stack) } else { Vec::new() };
    if has_file {
        steps.push(json!({"ctl": format!("apply -f {CLUSTER}"), "exit": "any"}));
    }
    steps.push(json!({"ctl": format!("apply -f {}", file_of(namespace)), "exit": "any"}));
    let pods: i64 = apps.iter().filter(|app| app.namespace == namespace).map(|app| app.replicas).sum();
    let words: Words = [("pods", pods.to_string())].into();
    for question in questions {
        steps.push(json!({"meet": question.name}));
        let happens = question.cluster.iter().filter(|step| is_first || concerns_namespace(step));
        steps.extend(happens.map(|step| filled(step, &words)));
        steps.push(json!({"meet": end_of(&question.name)}));
        steps.extend(question.after.iter().map(|step| filled(step, &words)));
    }
    let name = if is_first { "cluster".to_owned() } else { format!("cluster-{namespace}") };
    json!({"name": name, "namespace": namespace, "steps": steps})
}

/// Gives the nodes the labels that pods want, and zones. The first one is that which pods ask for.
fn labels(stack: &Stack) -> Vec<Value> {
    let wanted = stack.node_labels.iter().filter(|(label, _)| *label != ZONE);
    let labels = wanted.map(|(label, value)| format!("label nodes --all {label}={value}"));
    let wanted = stack.node_labels.get(ZONE).map(String::as_str);
    let zones = ZONES.iter().enumerate().map(|(node, zone)| {
        format!("label node node-{node} {ZONE}={}", wanted.filter(|_| *zone == ZONES[0]).unwrap_or(zone))
    });
    labels.chain(zones).map(|line| json!({"ctl": line})).collect()
}

/// Whether a step works on the objects of its own namespace, so that it is taken in each.
fn concerns_namespace(step: &Value) -> bool {
    ["drain", "heal", "apply", "ctl", "meet"].iter().any(|head| step.get(head).is_some())
}

/// The arm of an app: it is under load, and rolls when a question says so.
fn app_arm(stack: &Stack, apps: &[App], app: &App, questions: &[&Question]) -> Value {
    let is_well = |within: &str| json!({"await": {"rolledOut": {rolled(app.kind): app.name}}, "within": within, "optional": true});
    let mut steps = vec![json!({"await": {"rolledOut": {rolled(app.kind): app.name}}, "within": "45s"})];
    if let Some(front) = &app.front {
        steps.push(json!({"await": {"endpoints": {"service": front.service, "ready": ">=1"}}, "within": "5s"}));
        if autoscaler(stack, app).is_some() {
            let scaled = json!({"endpoints": {"service": front.service, "ready": format!(">={}", app.replicas)}});
            steps.push(json!({"await": scaled, "within": "15s", "optional": true}));
        }
        let pause = format!("{}ms", PAUSE_MILLIS + FURTHER_MILLIS * apps.len());
        let clients = (CLIENTS / apps.len().max(1)).clamp(2, CLIENTS);
        let load = json!({
            "service": front.service, "port": front.port, "host": front.host, "path": front.path, "clients": clients, "pause": pause,
        });
        steps.push(json!({"load": load, "within": "5s"}));
    }
    for question in questions {
        steps.push(json!({"meet": question.name}));
        let words = words(stack, app, question);
        if apps.iter().any(|other| other.needs.contains(&app.title)) {
            steps.extend(question.back_end.iter().map(|step| filled(step, &words)));
        }
        if question.concerns(stack, app) {
            steps.extend(question.app.iter().map(|step| filled(step, &words)));
            if app.kind == Rolled::StatefulSet && !question.versions.is_empty() {
                // A StatefulSet waits for a broken pod for ever, also after an undo, until somebody deletes it.
                steps.push(is_well("5s"));
                let last = app.replicas.saturating_sub(1);
                steps.push(json!({"ctl": format!("delete pod {}-{last} --ignore-not-found", app.name), "exit": "any"}));
            }
        }
        steps.push(json!({"meet": end_of(&question.name)}));
        steps.push(is_well("20s"));
        // Nodes hear of the last pods that end, and those end, before the next question.
        steps.push(json!({"rest": "300ms"}));
    }
    // The requests of the last question go on until its pods have ended.
    json!({"name": app.title, "namespace": app.namespace, "clientsMayFail": true, "steps": steps})
}

/// The field of a condition that names a workload of a kind.
const fn rolled(kind: Rolled) -> &'static str {
    match kind {
        Rolled::Deployment => "deployment",
        Rolled::StatefulSet => "statefulSet",
        Rolled::DaemonSet => "daemonSet",
    }
}

fn words(stack: &Stack, app: &App, question: &Question) -> Words {
    let most =
        autoscaler(stack, app).and_then(|number| stack.parts.get(number)?.json.pointer("/spec/maxReplicas")?.as_i64());
    let tag = next_of(question);
    let delay = |probe| app.container_field(stack, &format!("/{probe}/initialDelaySeconds"))?.as_u64();
    let unasked = ["startupProbe", "readinessProbe"].into_iter().filter_map(delay).max().unwrap_or(0);
    [
        ("kind", app.kind.kind().info().singular.to_owned()),
        ("rolled", rolled(app.kind).to_owned()),
        ("name", app.name.clone()),
        ("container", app.container_name.clone()),
        ("repository", app.repository().to_owned()),
        ("version", format!("{}:{tag}", app.repository())),
        ("replicas", app.replicas.to_string()),
        ("more", app.replicas.saturating_add(ADDED).to_string()),
        ("most", most.unwrap_or(app.replicas).to_string()),
        ("slowly", format!("{}s", SLOWLY.saturating_add(unasked).min(LONGEST) / u64::from(FAST))),
        ("file", file_of(&app.namespace)),
    ]
    .into()
}

/// The step with the words of an app in the place of `${name}`, in the names of fields too.
fn filled(step: &Value, words: &Words) -> Value {
    let replaced = |text: &str| {
        words.iter().fold(text.to_owned(), |text, (name, word)| text.replace(&format!("${{{name}}}"), word))
    };
    match step {
        Value::String(text) => replaced(text).into(),
        Value::Array(items) => items.iter().map(|item| filled(item, words)).collect(),
        Value::Object(fields) => {
            Value::Object(fields.iter().map(|(name, field)| (replaced(name), filled(field, words))).collect())
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use squall_api::manifest;

    use super::super::question::questions;
    use super::super::stack::fixtures::{SHOP, stack};
    use super::*;
    use crate::scenario::Scenario;

    #[test]
    fn a_slow_start_is_awaited_from_the_first_probe_on() {
        let questions = questions().unwrap();
        let slow = questions.iter().find(|question| question.name == "slow-start").unwrap();
        for (seconds, within) in [(0, "12s"), (180, "30s"), (i32::MAX, "45s")] {
            let mut stack = stack(SHOP);
            let web = App::all(&stack).remove(0);
            let container = stack.parts[web.part].json.pointer_mut(&web.container_pointer()).unwrap();
            container["readinessProbe"] = json!({"initialDelaySeconds": seconds});
            assert_eq!(filled(&slow.app[1], &words(&stack, &web, slow))["within"], within);
        }
    }

    #[test]
    fn each_question_makes_a_scenario_that_can_be_read() {
        let (stack, questions) = (stack(SHOP), questions().unwrap());
        let apps = App::all(&stack);
        for question in &questions {
            let script = script(&stack, &apps, &[question]);
            let text = manifest::to_yaml(&script.scenario);
            let scenario =
                Scenario::read(&text, "x.yaml", Path::new(".")).unwrap_or_else(|error| panic!("{error}\n{text}"));
            let arms: Vec<&str> = scenario.arms.iter().map(|arm| arm.name.as_str()).collect();
            assert_eq!(arms, ["cluster", "cluster-default", "web", "db"]);
            assert!(!text.contains("${"), "{text}");
        }
        let all: Vec<&Question> = questions.iter().collect();
        let script = script(&stack, &apps, &all);
        assert_eq!(script.files.keys().collect::<Vec<_>>(), ["in-data.yaml", "in-default.yaml"]);
        Scenario::read(&manifest::to_yaml(&script.scenario), "x.yaml", Path::new(".")).unwrap();
    }
}

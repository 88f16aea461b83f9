//! What mends what users saw: for each cause the smallest change to the manifests. A second run has to prove it.
//!
//! Each rule looks at the answers about one app and at its fields: `endings`, `probes`, `copies`, `pace`, `reach` and
//! `refusals` have them by what they are about.

mod copies;
mod endings;
mod pace;
mod probes;
mod reach;
mod refusals;

use serde::Serialize;
use serde_json::{Map, Value};
use squall_referee::evidence::Breaker;

use super::answer::Answer;
use super::app::App;
use super::stack::Stack;

/// A change to the manifests.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Change {
    /// A field of an object gets a value.
    Set {
        /// The number of the object in the stack.
        part: usize,
        /// The field's JSON pointer.
        field: String,
        /// The value.
        value: Value,
    },
    /// A field of an object goes.
    Remove {
        /// The number of the object in the stack.
        part: usize,
        /// The field's JSON pointer.
        field: String,
    },
    /// Another object.
    Add(Value),
}

/// What a change is to cure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Symptom {
    /// Requests that something broke.
    Lost(Breaker),
    /// Requests that anything broke.
    AnyLost,
    /// Something that does not come to its end.
    Stuck,
    /// Pods that all go at once, with the node or the zone that they share.
    Together,
    /// Pods that went though they were needed.
    Shrunk,
    /// An app that cannot be reached at all.
    Unreachable,
}

impl Symptom {
    /// Returns how bad it is in an answer.
    #[must_use]
    pub fn of(self, answer: &Answer) -> usize {
        match self {
            Self::Lost(breaker) => {
                answer.causes.iter().filter(|cause| cause.breaker == breaker).map(|cause| cause.lost).sum()
            }
            Self::AnyLost => answer.lost,
            Self::Stuck => answer.stuck.len(),
            Self::Together => usize::from(answer.together && answer.lost > 0),
            Self::Shrunk => answer.shrunk,
            Self::Unreachable => 0,
        }
    }
}

/// A change to the manifests that may mend something.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Patch {
    /// The name of the rule that proposes it.
    pub rule: &'static str,
    /// The questions that show it; all, if none is named.
    #[serde(skip)]
    pub about: &'static [&'static str],
    /// The title of the app.
    pub app: String,
    /// What is wrong, in words.
    pub why: String,
    /// The change.
    pub change: Change,
    /// What it is to cure.
    pub symptom: Symptom,
}

impl Patch {
    /// Returns how bad what it is to cure is in an answer.
    #[must_use]
    pub fn symptom_in(&self, answer: &Answer) -> usize {
        let is_about =
            answer.app == self.app && (self.about.is_empty() || self.about.contains(&answer.question.as_str()));
        if is_about { self.symptom.of(answer) } else { 0 }
    }
}

/// What is known of an app.
#[derive(Clone, Copy)]
pub struct Case<'a> {
    /// The objects.
    pub stack: &'a Stack,
    /// The app.
    pub app: &'a App,
    /// All apps.
    pub apps: &'a [App],
    /// Every answer; those about other apps too.
    pub answers: &'a [Answer],
}

/// What a rule proposes: what is wrong, the change, and what it is to cure.
type Proposal = (String, Change, Symptom);

/// A rule: its name, the questions that it is about (all, if there are none), and how it finds a change.
type Rule = (&'static str, &'static [&'static str], fn(&Case<'_>) -> Option<Proposal>);

/// Every rule. One that makes an app reachable comes first.
const RULES: &[Rule] = &[
    ("selector", &[], reach::selector),
    ("target-port", &[], reach::target_port),
    ("readiness", &[], probes::readiness),
    ("startup", &["slow-start"], probes::startup),
    ("deep-liveness", &["back-end"], probes::deep_liveness),
    ("deep-readiness", &["back-end"], probes::deep_readiness),
    ("pre-stop", &[], endings::pre_stop),
    ("grace-period", &[], endings::grace_period),
    ("strategy", &["rollout"], copies::strategy),
    ("replicas", copies::NODES, copies::replicas),
    ("spread", &["node-dies", "zone"], copies::spread),
    ("one-zone", &["zone"], copies::one_zone),
    ("dead-node", &["node-lost"], copies::dead_node),
    ("autoscaled", &[], copies::autoscaled),
    ("budget", &["drain"], refusals::missing),
    ("blocking-budget", &["drain"], refusals::blocking),
    ("min-ready", &["crash"], pace::min_ready),
    ("deadline", &[], pace::deadline),
    ("webhook", &["webhook"], refusals::must_answer),
];

/// Returns the names of all rules.
pub fn names() -> impl Iterator<Item = &'static str> {
    RULES.iter().map(|(name, ..)| *name)
}

/// Returns the changes that may mend what the answers say.
#[must_use]
pub fn propose(stack: &Stack, apps: &[App], answers: &[Answer]) -> Vec<Patch> {
    let mut patches: Vec<Patch> = Vec::new();
    for app in apps {
        let case = Case { stack, app, apps, answers };
        for (rule, about, find) in RULES {
            let Some((why, change, symptom)) = find(&case) else { continue };
            // Nobody takes over from a pod that is alone, however it ends.
            if matches!(symptom, Symptom::Lost(_)) && app.is_alone(stack) {
                continue;
            }
            // Two apps may share what is wrong, such as a service.
            if patches.iter().all(|patch| patch.change != change) {
                patches.push(Patch { rule, about, app: app.title.clone(), why, change, symptom });
            }
        }
    }
    patches
}

impl<'a> Case<'a> {
    /// Returns the answers about the app.
    pub fn own(&self) -> impl Iterator<Item = &'a Answer> + use<'a> {
        let (answers, title) = (self.answers, &self.app.title);
        answers.iter().filter(move |answer| answer.app == *title)
    }

    /// Returns how bad a symptom is in the answers to some questions; to all, if none is named.
    pub fn symptom(&self, symptom: Symptom, questions: &[&str]) -> usize {
        let asked = self.own().filter(|answer| questions.is_empty() || questions.contains(&answer.question.as_str()));
        asked.map(|answer| symptom.of(answer)).sum()
    }

    /// Whether nothing could be asked about the app.
    pub fn is_silent(&self) -> bool {
        self.own().next().is_none()
    }

    /// Returns a field of the workload.
    pub fn field(&self, pointer: &str) -> Option<&'a Value> {
        self.app.field(self.stack, pointer)
    }

    /// Returns a field of the container that gets new versions.
    pub fn container(&self, pointer: &str) -> Option<&'a Value> {
        self.app.container_field(self.stack, pointer)
    }

    /// A change of a field of the workload.
    pub fn set(&self, field: &str, value: Value) -> Change {
        Change::Set { part: self.app.part, field: field.to_owned(), value }
    }

    /// A change of a field of the container that gets new versions.
    pub fn set_in_container(&self, field: &str, value: Value) -> Change {
        self.set(&format!("{}{field}", self.app.container_pointer()), value)
    }

    /// Returns the port on which the app's users reach its container.
    pub fn port(&self) -> Option<Value> {
        let front = self.app.front.as_ref()?;
        let ports = self.stack.parts.get(front.part)?.json.pointer("/spec/ports")?.as_array()?;
        let port = ports.iter().find(|port| port.get("port").and_then(Value::as_u64) == Some(front.port.into()))?;
        port.get("targetPort").or_else(|| port.get("port")).cloned()
    }
}

impl Change {
    /// Makes the change.
    pub fn apply(&self, objects: &mut Vec<Value>) {
        match self {
            Self::Add(object) => objects.push(object.clone()),
            Self::Set { part, field, value } => {
                if let Some(place) = objects.get_mut(*part).and_then(|object| entry(object, field)) {
                    *place = value.clone();
                }
            }
            Self::Remove { part, field } => {
                let Some((parent, name)) = field.rsplit_once('/') else { return };
                let parent = objects.get_mut(*part).and_then(|object| object.pointer_mut(parent));
                if let Some(fields) = parent.and_then(Value::as_object_mut) {
                    fields.remove(&unescaped(name));
                }
            }
        }
    }
}

/// Returns the name of a field as a JSON pointer means it.
fn unescaped(name: &str) -> String {
    name.replace("~1", "/").replace("~0", "~")
}

/// Returns the place of a field, and makes the objects that it is in. The items of lists are there.
fn entry<'a>(object: &'a mut Value, pointer: &str) -> Option<&'a mut Value> {
    pointer.split('/').skip(1).try_fold(object, |at, name| {
        if at.is_null() {
            *at = Value::Object(Map::new());
        }
        match at {
            Value::Array(items) => items.get_mut(name.parse::<usize>().ok()?),
            Value::Object(fields) => Some(fields.entry(unescaped(name)).or_insert(Value::Null)),
            _ => None,
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::answer::Cause;
    use super::super::stack::fixtures::stack;
    use super::*;

    #[test]
    fn a_change_makes_what_is_missing_and_keeps_the_rest() {
        let mut objects = vec![json!({"spec": {"containers": [{"name": "a"}, {"name": "b"}], "replicas": 3}})];
        let set = |field: &str, value| Change::Set { part: 0, field: field.to_owned(), value };
        set("/spec/containers/1/lifecycle/preStop", json!({"sleep": {"seconds": 5}})).apply(&mut objects);
        set("/metadata/labels/a~1b", json!("c")).apply(&mut objects);
        set("/spec/containers/7/name", json!("none")).apply(&mut objects);
        Change::Remove { part: 0, field: "/spec/replicas".to_owned() }.apply(&mut objects);
        Change::Add(json!({"kind": "New"})).apply(&mut objects);
        let containers = json!([{"name": "a"}, {"name": "b", "lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}]);
        let changed = json!({"spec": {"containers": containers}, "metadata": {"labels": {"a/b": "c"}}});
        assert_eq!(objects, [changed, json!({"kind": "New"})]);
    }

    /// A workload that follows all advice.
    const GOOD: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  minReadySeconds: 10
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule}, {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}]
      containers:
      - name: web
        image: shop/web:1
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        readinessProbe: {tcpSocket: {port: 8080}}
        livenessProbe: {tcpSocket: {port: 8080}}
        startupProbe: {tcpSocket: {port: 8080}, failureThreshold: 30}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: other}
spec: {maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: other}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: postgres}]}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: sidecars}
webhooks:
- name: sidecars.example.com
  failurePolicy: Ignore
  sideEffects: None
  admissionReviewVersions: [v1]
  clientConfig: {service: {name: sidecars, namespace: default}}
  rules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
";

    /// What was seen: a question and a symptom.
    fn seen(question: &str, symptom: Symptom) -> Answer {
        let cause = |breaker| Cause {
            log: Vec::new(),
            breaker,
            lost: 9,
            first: String::new(),
            error: String::new(),
            at: std::time::Duration::ZERO,
        };
        let (mut answer, question, app) = (Answer::default(), question.to_owned(), "web".to_owned());
        match symptom {
            Symptom::Lost(breaker) => (answer.lost, answer.causes) = (9, vec![cause(breaker)]),
            Symptom::AnyLost => answer.lost = 9,
            Symptom::Stuck => answer.stuck = vec!["ProgressDeadlineExceeded".to_owned()],
            Symptom::Together => (answer.together, answer.lost) = (true, 9),
            Symptom::Shrunk => answer.shrunk = 2,
            Symptom::Unreachable => {}
        }
        Answer { question, app, ..answer }
    }

    /// The rule that finds a fault, a text and what stands for it, the question, and what was seen.
    type Planted = (&'static str, &'static str, &'static str, &'static str, Symptom);

    const PLANTED: &[Planted] = &[
        (
            "pre-stop",
            "        lifecycle: {preStop: {sleep: {seconds: 5}}}\n",
            "",
            "rollout",
            Symptom::Lost(Breaker::EarlyEnd),
        ),
        ("pre-stop", "{sleep: {seconds: 5}}", "{sleep: {seconds: 1}}", "drain", Symptom::Lost(Breaker::EarlyEnd)),
        (
            "pre-stop",
            "{sleep: {seconds: 5}}",
            "{exec: {command: [sh, -c, sleep 2]}}",
            "drain",
            Symptom::Lost(Breaker::EarlyEnd),
        ),
        (
            "grace-period",
            "{sleep: {seconds: 5}}",
            "{exec: {command: [sh, -c, sleep 45]}}",
            "rollout",
            Symptom::Lost(Breaker::EarlyEnd),
        ),
        (
            "grace-period",
            "{sleep: {seconds: 5}}}\n",
            "{exec: {command: [sleep, \"30\"]}}}\n",
            "drain",
            Symptom::Lost(Breaker::EarlyEnd),
        ),
        (
            "readiness",
            "readinessProbe: {tcpSocket: {port: 8080}}",
            "stdin: false",
            "rollout",
            Symptom::Lost(Breaker::EarlyStart),
        ),
        ("readiness", "readinessProbe: {tcpSocket: {port: 8080}}", "stdin: false", "never-ready", Symptom::AnyLost),
        (
            "startup",
            "startupProbe: {tcpSocket: {port: 8080}, failureThreshold: 30}",
            "stdin: false",
            "slow-start",
            Symptom::Stuck,
        ),
        ("strategy", "  minReady", "  strategy: {type: Recreate}\n  minReady", "rollout", Symptom::Lost(Breaker::Gap)),
        (
            "strategy",
            "  minReady",
            "  strategy: {rollingUpdate: {maxUnavailable: 100%}}\n  minReady",
            "rollout",
            Symptom::Lost(Breaker::Gap),
        ),
        (
            "strategy",
            "  minReady",
            "  strategy: {rollingUpdate: {maxUnavailable: 3}}\n  minReady",
            "rollout",
            Symptom::Lost(Breaker::Gap),
        ),
        ("replicas", "replicas: 3", "replicas: 1", "drain", Symptom::Lost(Breaker::Gap)),
        ("replicas", "replicas: 3", "paused: false", "node-dies", Symptom::Lost(Breaker::Gap)),
        ("spread", "topologySpreadConstraints", "tolerations: []\n      #", "node-dies", Symptom::Together),
        (
            "dead-node",
            "      containers",
            "      tolerations: [{operator: Exists}]\n      containers",
            "node-lost",
            Symptom::Stuck,
        ),
        ("autoscaled", "kind: Deployment, name: other", "kind: Deployment, name: web", "autoscaler", Symptom::Shrunk),
        (
            "budget",
            "{maxUnavailable: 1, selector: {matchLabels: {app: web}}}",
            "{maxUnavailable: 1, selector: {matchLabels: {app: x}}}",
            "drain",
            Symptom::Lost(Breaker::Gap),
        ),
        ("blocking-budget", "{maxUnavailable: 1", "{minAvailable: 3", "drain", Symptom::Stuck),
        ("blocking-budget", "{maxUnavailable: 1", "{maxUnavailable: 0", "drain", Symptom::Stuck),
        ("min-ready", "minReadySeconds: 10", "minReadySeconds: 0", "crash", Symptom::AnyLost),
        ("deadline", "  minReady", "  progressDeadlineSeconds: 20\n  minReady", "slow-start", Symptom::Stuck),
        ("spread", "topology.kubernetes.io/zone, when", "example.com/rack, when", "zone", Symptom::Together),
        (
            "one-zone",
            "      containers",
            "      nodeSelector: {topology.kubernetes.io/zone: a}\n      containers",
            "zone",
            Symptom::Lost(Breaker::Gap),
        ),
        (
            "deep-readiness",
            "readinessProbe: {tcpSocket: {port: 8080}}",
            "readinessProbe: {exec: {command: [pg_isready, -h, db]}}",
            "back-end",
            Symptom::Lost(Breaker::Gap),
        ),
        (
            "deep-liveness",
            "livenessProbe: {tcpSocket: {port: 8080}}",
            "livenessProbe: {exec: {command: [nc, -z, db, '5432']}}",
            "back-end",
            Symptom::Lost(Breaker::Crash),
        ),
        ("webhook", "failurePolicy: Ignore", "timeoutSeconds: 5", "webhook", Symptom::Stuck),
        ("target-port", "targetPort: 8080", "targetPort: 8081", "", Symptom::Unreachable),
        ("selector", "selector: {app: web}, ports", "selector: {app: wep}, ports", "", Symptom::Unreachable),
    ];

    fn found(text: &str, answers: &[Answer]) -> Vec<&'static str> {
        let stack = stack(text);
        assert!(stack.refused.is_empty(), "{:?}", stack.refused);
        propose(&stack, &App::all(&stack), answers).iter().map(|patch| patch.rule).collect()
    }

    #[test]
    fn a_service_without_pods_is_given_to_an_app_only_if_it_is_meant_for_it() {
        let own = "metadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}";
        let second = GOOD.split("---").next().unwrap().replace("web", "admin");
        let rollout =
            "\n{apiVersion: argoproj.io/v1alpha1, kind: Rollout, spec: {template: {metadata: {labels: {app: x}}}}}";
        for (name, port, others, expected) in [
            ("web-svc", 9000, "", &["selector"][..]),
            ("shop", 8080, "", &["selector"]),
            ("shop", 9000, "", &[]),
            ("shop", 8080, rollout, &[]),
            ("shop", 8080, second.as_str(), &[]),
        ] {
            let service =
                format!("metadata: {{name: {name}}}\nspec: {{selector: {{app: x}}, ports: [{{port: {port}}}]}}");
            let text = format!("{}---{others}", GOOD.replacen(own, &service, 1));
            assert_eq!(found(&text, &[]), expected, "{name}, {port}");
        }
    }

    #[test]
    fn an_autoscaler_for_one_pod_is_not_asked_to_keep_two() {
        let gap = [seen("drain", Symptom::Lost(Breaker::Gap))];
        let scaled =
            GOOD.replacen("replicas: 3", "replicas: 1", 1).replace("Deployment, name: other", "Deployment, name: web");
        assert_eq!(found(&scaled, &gap), ["replicas"]);
        assert!(found(&scaled.replace("maxReplicas: 9", "maxReplicas: 1"), &gap).is_empty());
    }

    /// Each breaks one thing in what is good.
    #[test]
    fn each_planted_fault_is_found_by_its_rule_and_by_no_other() {
        for (rule, from, to, question, symptom) in PLANTED.iter().copied() {
            assert!(GOOD.contains(from), "{from}");
            let answers = if question.is_empty() { Vec::new() } else { vec![seen(question, symptom)] };
            assert_eq!(found(&GOOD.replacen(from, to, 1), &answers), [rule], "{to}");
            // What follows the advice has no finding, whatever was seen.
            let blameless = found(GOOD, &answers);
            assert!(blameless.is_empty(), "{rule}: {blameless:?}");
        }
    }
}

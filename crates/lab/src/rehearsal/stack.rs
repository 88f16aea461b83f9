//! The objects of the manifests, and where each stands.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use squall_api::field::Errors;
use squall_api::place::Place;
use squall_api::{Kind, Object, decode, manifest, meta};

use super::behaviour::behaviour;
use super::surroundings;

/// The kinds that have the apiserver ask other programs before it stores something.
const WEBHOOKS: [&str; 2] = ["ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"];
/// The namespace of objects that name none.
const DEFAULT: &str = "default";

/// An object of the manifests.
#[derive(Debug, Clone)]
pub struct Part {
    /// The object, as its file has it.
    pub json: Value,
    /// The name of the file.
    pub file: String,
    /// Its place in the file.
    pub place: Place,
}

impl Part {
    /// Returns a text of the object, such as its `kind`; empty if it has none.
    #[must_use]
    pub fn text(&self, pointer: &str) -> &str {
        self.json.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }

    /// Returns the object's name.
    #[must_use]
    pub fn name(&self) -> &str {
        manifest::meta(&self.json, "name")
    }

    /// Returns the object's namespace, also if it names none.
    #[must_use]
    pub fn namespace(&self) -> &str {
        match manifest::meta(&self.json, "namespace") {
            "" => DEFAULT,
            named => named,
        }
    }

    /// Returns the object's kind, if it is a built-in one.
    #[must_use]
    pub fn kind(&self) -> Option<Kind> {
        Kind::of_manifest(self.text("/apiVersion"), self.text("/kind"))
    }

    /// Returns where a field of the object stands, by its JSON pointer: `k8s/web.yaml:43`.
    #[must_use]
    pub fn at(&self, field: &str) -> String {
        format!("{}:{}", self.file, self.place.line(field))
    }

    /// Returns the admission webhooks that it configures, with their numbers.
    pub fn webhooks(&self) -> impl Iterator<Item = (usize, &Value)> {
        let hooks = self.json.get("webhooks").filter(|_| self.is_webhooks()).and_then(Value::as_array);
        hooks.into_iter().flatten().enumerate()
    }

    /// Whether it configures admission webhooks.
    #[must_use]
    pub fn is_webhooks(&self) -> bool {
        WEBHOOKS.contains(&self.text("/kind"))
    }

    /// Returns the labels by which a service selects its pods; `None` if somebody else keeps its endpoints.
    fn selector(&self) -> Option<&Map<String, Value>> {
        let selector = self.json.pointer("/spec/selector")?.as_object()?;
        (!selector.is_empty() && self.text("/spec/type") != "ExternalName").then_some(selector)
    }

    /// Whether this service selects a pod, or the pods of a workload.
    #[must_use]
    pub fn selects(&self, other: &Self) -> bool {
        let labels = other.json.pointer(match other.text("/kind") {
            "Pod" => "/metadata/labels",
            "CronJob" => "/spec/jobTemplate/spec/template/metadata/labels",
            _ => "/spec/template/metadata/labels",
        });
        let has = |(key, value): (&String, &Value)| labels.and_then(|labels| labels.get(key)) == Some(value);
        self.namespace() == other.namespace() && self.selector().is_some_and(|selector| selector.iter().all(has))
    }

    /// Names the object: `Deployment web`.
    #[must_use]
    pub fn title(&self) -> String {
        format!("{} {}", self.text("/kind"), self.name())
    }
}

/// An object that no cluster would take.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refused {
    /// Where it is wrong: `k8s/web.yaml:43`.
    pub at: String,
    /// The object, and what is wrong.
    pub problem: String,
}

/// The objects that are tested together.
#[derive(Debug, Clone, Default)]
pub struct Stack {
    /// The objects that a cluster takes, in their order.
    pub parts: Vec<Part>,
    /// The objects that it does not take.
    pub refused: Vec<Refused>,
    /// The objects that are not deployed: the refused ones, and those of unknown kinds. They may have pods elsewhere.
    pub left_out: Vec<Part>,
    /// The objects that have no effect here, each with the reason.
    pub untested: Vec<String>,
    /// What the objects take for granted.
    pub assumed: Vec<String>,
    /// The labels that nodes must have.
    pub node_labels: BTreeMap<String, String>,
}

impl Stack {
    /// Sorts out the objects of manifests.
    #[must_use]
    pub fn of(parts: Vec<Part>) -> Self {
        let defined: BTreeSet<(String, String)> = parts.iter().filter_map(defined).collect();
        let mut stack = Self::default();
        for part in parts {
            let group = part.text("/apiVersion").split('/').next().unwrap_or_default().to_owned();
            match part.kind() {
                Some(kind) => match problem(&part, kind) {
                    Some(refused) => {
                        stack.refused.push(refused);
                        stack.left_out.push(part);
                    }
                    None => {
                        stack.untested.extend(without_effect(&part, kind));
                        stack.parts.push(part);
                    }
                },
                None if part.text("/kind").is_empty() || part.text("/apiVersion").is_empty() => {
                    stack.refused.push(Refused {
                        at: part.at(""),
                        problem: "an object needs `kind` and `apiVersion`".to_owned(),
                    });
                }
                None if defined.contains(&(group, part.text("/kind").to_owned())) => stack.parts.push(part),
                None => {
                    let api = part.text("/apiVersion");
                    stack.untested.push(format!("{} (these files do not define its kind in {api})", part.title()));
                    stack.left_out.push(part);
                }
            }
        }
        surroundings::complete(&mut stack);
        stack
    }

    /// Returns the namespaces of the objects, in order.
    #[must_use]
    pub fn namespaces(&self) -> BTreeSet<&str> {
        self.parts.iter().filter(|part| part.is_namespaced()).map(Part::namespace).collect()
    }

    /// Returns the objects of a kind with their numbers.
    pub fn of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = (usize, &'a Part)> {
        self.parts.iter().enumerate().filter(move |(_, part)| part.text("/kind") == kind)
    }

    /// Returns the services whose selector matches no pod of these objects, with their numbers.
    pub fn services_without_pods(&self) -> impl Iterator<Item = (usize, &Part)> {
        let selecting = self.of_kind("Service").filter(|(_, service)| service.selector().is_some());
        selecting.filter(|(_, service)| !self.parts.iter().chain(&self.left_out).any(|part| service.selects(part)))
    }
}

impl Part {
    /// Whether it is in a namespace. A custom kind is, as far as anybody knows here.
    #[must_use]
    pub fn is_namespaced(&self) -> bool {
        self.kind().is_none_or(|kind| kind.info().is_namespaced())
    }
}

/// Returns objects as one file of YAML.
pub fn text<'a>(parts: impl IntoIterator<Item = &'a Part>) -> String {
    let texts: Vec<String> = parts.into_iter().map(|part| manifest::to_yaml(&part.json)).collect();
    texts.join("---\n")
}

/// The group and the kind that a definition defines.
fn defined(part: &Part) -> Option<(String, String)> {
    let is_definition = part.text("/kind") == "CustomResourceDefinition";
    is_definition.then(|| (part.text("/spec/group").to_owned(), part.text("/spec/names/kind").to_owned()))
}

/// Returns why an apiserver would not take an object.
fn problem(part: &Part, kind: Kind) -> Option<Refused> {
    let refused = |field: &str, problem: String| Refused { at: part.at(&pointer(field)), problem };
    let decoded = match decode::from_json(kind, part.json.clone(), decode::FieldValidation::Strict) {
        Ok(decoded) => decoded,
        Err(error) => {
            let text = error.to_string();
            // The field stands in quotes: `unknown field "spec.replica"`.
            let field = text.split("unknown field \"").nth(1).and_then(|rest| rest.split('"').next());
            return Some(refused(field.unwrap_or_default(), format!("{}: {text}", part.title())));
        }
    };
    let mut object: Object = decoded.object;
    object.meta_mut().namespace = if kind.info().is_namespaced() { part.namespace().to_owned() } else { String::new() };
    object.set_defaults();
    object.prepare_create();
    let mut errors = Errors::default();
    meta::validate(kind, object.meta(), &mut errors);
    object.validate(&mut errors);
    if let Err(problem) = behaviour(part) {
        return Some(refused("spec.template.metadata.annotations", format!("{}: {problem}", part.title())));
    }
    let first = errors.iter().next()?;
    Some(refused(&first.cause().field, format!("{}: {first}", part.title())))
}

/// Converts a field path such as `spec.containers[0].name` to a JSON pointer.
fn pointer(path: &str) -> String {
    path.split(['.', '[', ']']).filter(|part| !part.is_empty()).map(|part| format!("/{part}")).collect()
}

/// Returns what is said of an object that nothing acts on here. An Ingress has an effect: requests follow it.
fn without_effect(part: &Part, kind: Kind) -> Option<String> {
    let Kind::Kept(kept) = kind else { return None };
    let why = kept.description().without;
    let has_none = !why.is_empty() && part.text("/kind") != "Ingress";
    has_none.then(|| format!("{} ({why})", part.title()))
}

#[cfg(test)]
pub mod fixtures {
    use super::*;

    /// An app with an Ingress, and a database in another namespace.
    pub const SHOP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, tier: front}}
    spec:
      containers:
      - {name: proxy, image: 'example.com:5000/proxy:1'}
      - {name: app, image: 'example.com:5000/shop/web@sha256:0', ports: [{name: http, containerPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: direct}
spec: {selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  rules:
  - host: shop.example.com
    http: {paths: [{path: /cart, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: data}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: postgres}]}}
";

    /// Reads manifests as `squall test` does.
    pub fn stack(text: &str) -> Stack {
        let placed = manifest::placed(text).unwrap();
        Stack::of(placed.into_iter().map(|(json, place)| Part { json, file: "x.yaml".to_owned(), place }).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::fixtures::stack;
    use super::*;

    #[test]
    fn what_no_cluster_takes_is_told_with_its_line_and_the_rest_goes_on() {
        let text = "
apiVersion: v1
kind: ConfigMap
metadata: {name: good}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: Bad_Name
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replica: 3
  selector: {matchLabels: {a: b}}
  template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: b}]}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: api-only}
spec: {podSelector: {}}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: web}
";
        let stack = stack(text);
        assert_eq!(
            stack.parts.iter().map(Part::title).collect::<Vec<_>>(),
            ["ConfigMap good", "NetworkPolicy api-only"]
        );
        let at: Vec<&str> = stack.refused.iter().map(|refused| refused.at.as_str()).collect();
        assert_eq!(at, ["x.yaml:9", "x.yaml:15"], "{:?}", stack.refused);
        assert_eq!(stack.untested.len(), 2, "{:?}", stack.untested);
        assert!(stack.untested[1].starts_with("ServiceMonitor web ("), "{:?}", stack.untested);
    }
}

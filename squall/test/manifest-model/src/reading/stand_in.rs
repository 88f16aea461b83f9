//! Builds a *stand-in* for a workload of a custom kind. A stand-in is an equivalent built-in workload, which Squall
//! tests instead. For example, the stand-in for an Argo Rollout is a Deployment.

use std::collections::HashMap;

use serde_json::{Value, json};
use squall_api::intstr::IntOrString;
use squall_api::limits::rounded_up;
use squall_manifest_files::target::Document;
use squall_workload::content::json::{items, text};
use squall_workload::object::Object;

use super::pod_template::{self, Unusable};
use super::rollout;
use super::rollout_validation::{self, Mistake};
use super::validation::{self, Rejection};
use crate::custom::{Custom, Dialect, Field};
use crate::manifests::{MAX_WORKLOADS, Manifests};

/// The label by which a stand-in selects its pods if the custom object has no selector.
const OWNER_LABEL: &str = "squall.test/owner";
/// The `spec` fields that are copied to the stand-in unchanged.
const COPIED_FIELDS: [&str; 4] = ["minReadySeconds", "paused", "progressDeadlineSeconds", "replicas"];
/// The default port of a Knative container.
const KNATIVE_PORT: i64 = 8080;
/// How many seconds Knative's proxy delays the app's SIGTERM, so that requests can drain.
const KNATIVE_DRAIN_SECONDS: u64 = 30;
/// Knative's default request timeout, in seconds. Knative also uses it as the grace period.
const KNATIVE_GRACE_SECONDS: u64 = 300;

/// A built-in workload, and the custom object that it stands in for.
pub struct StandIn {
    pub object: Object,
    pub custom: Custom,
}

/// Why an object gets no stand-in.
enum Failure {
    /// The object runs no pods.
    NoWorkload,
    /// Squall cannot test the object, for this reason.
    Skipped(String),
    /// The object has a mistake.
    Rejected(Mistake),
}

/// A map from a namespace, a kind and a name to a document index.
type Documents<'a> = HashMap<[&'a str; 3], usize>;

/// Returns the stand-ins for the custom objects of a model. Also records which objects cannot be tested.
pub fn collect(manifests: &mut Manifests) -> Vec<StandIn> {
    let objects = manifests.objects.iter();
    let accepted: Documents<'_> =
        objects.map(|object| ([&*object.namespace, object.kind_name(), &*object.name], object.document)).collect();
    let mut stand_ins = Vec::new();
    let mut failures = Vec::new();
    for index in &manifests.custom {
        // Limit the number of stand-ins to bound memory. Many Rollouts can refer to one large template, and each
        // stand-in has a copy of it.
        let result = describe(manifests, *index, &accepted).and_then(|custom| match stand_ins.len() > MAX_WORKLOADS {
            true => Err(Failure::Skipped(format!("its target has more than {MAX_WORKLOADS} workloads"))),
            false => build(manifests, *index, custom),
        });
        match result {
            Ok(stand_in) => stand_ins.push(stand_in),
            Err(failure) => failures.push((*index, failure)),
        }
    }
    for (index, failure) in failures {
        match failure {
            Failure::NoWorkload => {}
            Failure::Skipped(reason) => manifests.skip(index, &reason),
            Failure::Rejected(Mistake { pointer, message }) => {
                manifests.reject(index, &pointer, format!("Argo Rollouts rejects it: {message}"));
            }
        }
    }
    stand_ins
}

/// Recognizes the kind of a custom object (its [`Dialect`]), and finds its pod template.
fn describe(manifests: &Manifests, index: usize, accepted: &Documents<'_>) -> Result<Custom, Failure> {
    let document = manifests.document(index);
    let dialect = match (document.group(), document.kind()) {
        ("argoproj.io", "Rollout")
            if ["template", "workloadRef"].iter().all(|it| document.json["spec"][it].is_null()) =>
        {
            return Err(Failure::Skipped(Unusable::Missing.reason().to_owned()));
        }
        ("argoproj.io", "Rollout") => {
            rollout_validation::validate(&document.json["spec"]).map_err(Failure::Rejected)?;
            Dialect::Rollout(Box::new(rollout::read(&document.json["spec"]["strategy"])))
        }
        ("apps.kruise.io", "CloneSet") => Dialect::CloneSet,
        ("apps.openshift.io" | "", "DeploymentConfig") => Dialect::DeploymentConfig,
        ("serving.knative.dev", "Service" | "Configuration") => Dialect::Knative,
        _ => Dialect::Unknown,
    };
    let (template, spec) = if matches!(dialect, Dialect::Rollout(_)) {
        (rollout_template(manifests, index, accepted)?, "/spec".to_owned())
    } else {
        let pointer = pod_template::find(document).map_err(|unusable| match unusable {
            Unusable::Missing if !validation::runs_pods(document) => Failure::NoWorkload,
            unusable => Failure::Skipped(unusable.reason().to_owned()),
        })?;
        let spec = pointer.rsplit_once('/').map_or("", |(parent, _)| parent).to_owned();
        (Field { document: index, pointer }, spec)
    };
    let kind = document.kind().to_owned();
    Ok(Custom { kind, dialect, template, spec, has_selector: false, has_strategy: false, service: None })
}

fn rollout_template(manifests: &Manifests, index: usize, accepted: &Documents<'_>) -> Result<Field, Failure> {
    let document = manifests.document(index);
    let (kind, name) = (document.text("/spec/workloadRef/kind"), document.text("/spec/workloadRef/name"));
    let pointer = if kind == "PodTemplate" { "/template" } else { "/spec/template" }.to_owned();
    if !document.json["spec"]["workloadRef"].is_object() {
        return Ok(Field { document: index, pointer });
    }
    let found = accepted.get(&[document.namespace_or(&manifests.target.namespace), kind, name]);
    let missing = || Failure::Skipped(format!("these files have no valid {kind} {name}, which its workloadRef names"));
    Ok(Field { document: *found.ok_or_else(missing)?, pointer })
}

fn build(manifests: &Manifests, index: usize, mut custom: Custom) -> Result<StandIn, Failure> {
    let document = manifests.document(index);
    let source = manifests.document(custom.template.document);
    let own = document.json.pointer(&custom.spec).unwrap_or(&Value::Null);
    let written = source.json.pointer(&custom.template.pointer).unwrap_or(&Value::Null);
    let mapping = |value: &Value| value.as_object().cloned().unwrap_or_default();
    let (labels, annotations) = (&written["metadata"]["labels"], &written["metadata"]["annotations"]);
    let metadata = json!({"labels": mapping(labels), "annotations": mapping(annotations)});
    let mut spec = json!({"template": {"metadata": metadata, "spec": mapping(&written["spec"])}});
    for field in COPIED_FIELDS.into_iter().filter(|field| !own[field].is_null()) {
        spec[field] = own[field].clone();
    }
    let selector = selector(&custom.dialect, own, source, labels);
    custom.has_selector = selector.is_some();
    let owner: String = document.name().chars().take(50).chain("-pods".chars()).collect();
    spec["selector"] = selector.unwrap_or_else(|| json!({"matchLabels": {OWNER_LABEL: owner}}));
    if !custom.has_selector {
        spec["template"]["metadata"]["labels"][OWNER_LABEL] = owner.as_str().into();
    }
    let kind = ["DaemonSet", "StatefulSet"].into_iter().find(|kind| custom.kind.ends_with(kind));
    let strategy = strategy(&custom, document, own).filter(|_| kind.is_none());
    custom.has_strategy = strategy.is_some();
    spec["strategy"] = strategy.unwrap_or_else(|| json!({}));
    let namespace = document.namespace_or(&manifests.target.namespace);
    let admit = |api_version: &str, kind: &str, spec: Value| {
        let metadata = json!({"name": document.name()});
        let json = json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec});
        validation::admit_generated(&json, index, namespace)
    };
    if !matches!(custom.dialect, Dialect::Rollout(_)) {
        complete_pod(&mut spec["template"]["spec"], own);
    }
    if matches!(custom.dialect, Dialect::Knative) {
        let port = add_knative_defaults(&mut spec);
        let service = json!({"selector": {OWNER_LABEL: owner}, "ports": [{"port": 80, "targetPort": port}]});
        custom.service = Some(admit("v1", "Service", service).map_err(|rejection| invalid(&custom, &rejection))?);
    }
    let object =
        admit("apps/v1", kind.unwrap_or("Deployment"), spec).map_err(|rejection| invalid(&custom, &rejection))?;
    Ok(StandIn { object, custom })
}

/// Decides whether to reject or to skip a custom object whose stand-in fails validation.
///
/// A Rollout is rejected, because Argo Rollouts validates it like a Deployment. Other kinds are only skipped, because
/// their controllers may fill in the missing fields.
fn invalid(custom: &Custom, rejection: &Rejection) -> Failure {
    match custom.dialect {
        Dialect::Rollout(_) => Failure::Rejected(Mistake {
            pointer: rejection.pointer().replace("/strategy/rollingUpdate", "/strategy/canary"),
            message: rejection.message.replace("strategy.rollingUpdate", "strategy.canary"),
        }),
        Dialect::CloneSet | Dialect::DeploymentConfig | Dialect::Knative | Dialect::Unknown => {
            Failure::Skipped(format!("it cannot be tested as a built-in kind: {}", rejection.message))
        }
    }
}

/// Returns the label selector of the pods. `source` is the document with the pod template, and `labels` are the
/// template's labels.
fn selector(dialect: &Dialect, spec: &Value, source: &Document, labels: &Value) -> Option<Value> {
    let written = spec["selector"].as_object().filter(|selector| !selector.is_empty());
    match (dialect, written) {
        (Dialect::Rollout(_), Some(selector)) => Some(json!(selector)),
        (Dialect::Rollout(_), None) => Some(source.json["spec"]["selector"].clone()),
        (Dialect::DeploymentConfig, None) => Some(json!({"matchLabels": labels})),
        (Dialect::Knative, _) | (Dialect::CloneSet | Dialect::Unknown, None) => None,
        (_, Some(plain)) if plain.values().all(Value::is_string) => Some(json!({"matchLabels": plain})),
        (_, Some(selector)) => Some(json!(selector)),
    }
}

/// Returns a Deployment strategy that allows as many surge and unavailable pods as the custom object's strategy.
/// Returns `None` if those numbers are unknown.
fn strategy(custom: &Custom, document: &Document, spec: &Value) -> Option<Value> {
    let limits = custom.limits_pointer().and_then(|pointer| document.json.pointer(pointer)).unwrap_or(&Value::Null);
    let limit = |name: &str, default: &str| if limits[name].is_null() { json!(default) } else { limits[name].clone() };
    let rolling =
        |surge: Value, unavailable: Value| json!({"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}});
    match (&custom.dialect, text(spec, "/strategy/type")) {
        (Dialect::Rollout(rollout), _) if rollout.switches_service() => Some(rolling("100%".into(), 0.into())),
        (Dialect::Knative, _) => Some(rolling("100%".into(), 0.into())),
        (Dialect::Rollout(_), _) | (Dialect::DeploymentConfig, "" | "Rolling") => {
            Some(rolling(limit("maxSurge", "25%"), limit("maxUnavailable", "25%")))
        }
        (Dialect::CloneSet, _) => {
            let replicas = spec["replicas"].as_i64().and_then(|count| count.try_into().ok()).unwrap_or(1);
            let pods = |amount| serde_json::from_value::<IntOrString>(amount).ok().map(|it| rounded_up(&it, replicas));
            let (surge, unavailable) = (limit("maxSurge", "0%"), limit("maxUnavailable", "20%"));
            // Without surge pods, a CloneSet rounds `maxUnavailable` up.
            let unavailable = if pods(surge.clone())? == 0 { pods(unavailable)?.max(1).into() } else { unavailable };
            Some(rolling(surge, unavailable))
        }
        (Dialect::DeploymentConfig | Dialect::Unknown, "Recreate") => Some(json!({"type": "Recreate"})),
        (Dialect::Unknown, "RollingUpdate") => Some(spec["strategy"].clone()),
        (Dialect::DeploymentConfig | Dialect::Unknown, _) => None,
    }
}

/// Adds what controllers commonly fill in: container names, images, and a volume for each claim template.
fn complete_pod(pod: &mut Value, spec: &Value) {
    for list in ["containers", "initContainers"] {
        let containers = pod.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten();
        for (index, container) in containers.filter(|container| container.is_object()).enumerate() {
            if text(container, "/name").is_empty() {
                container["name"] = format!("{}-{index}", list.trim_end_matches('s').to_lowercase()).into();
            }
            if text(container, "/image").trim().is_empty() {
                container["image"] = container["name"].clone();
            }
        }
    }
    let claims = items(spec, "/volumeClaimTemplates").map(|claim| {
        json!({"name": claim["metadata"]["name"], "ephemeral": {"volumeClaimTemplate": {"spec": claim["spec"]}}})
    });
    pod["volumes"] = items(pod, "/volumes").cloned().chain(claims).collect();
}

/// Imitates a Knative revision: sets the replicas, a readiness probe and a `preStop` sleep. Returns the port that
/// serves requests.
fn add_knative_defaults(spec: &mut Value) -> i64 {
    let annotations = &spec["template"]["metadata"]["annotations"];
    let scale = |name| annotations[format!("autoscaling.knative.dev/{name}")].as_str()?.parse::<i32>().ok();
    spec["replicas"] = scale("min-scale").or_else(|| scale("minScale")).unwrap_or(1).max(1).into();
    let pod = &mut spec["template"]["spec"];
    pod["terminationGracePeriodSeconds"] = pod["timeoutSeconds"].as_u64().unwrap_or(KNATIVE_GRACE_SECONDS).into();
    let serving = items(pod, "/containers").position(|container| container["ports"][0].is_object()).unwrap_or(0);
    let port = pod["containers"][serving]["ports"][0]["containerPort"].as_i64().unwrap_or(KNATIVE_PORT);
    let containers = pod["containers"].as_array_mut().into_iter().flatten().enumerate();
    for (index, container) in containers.filter(|(_, container)| container.is_object()) {
        container["lifecycle"] = json!({"preStop": {"sleep": {"seconds": KNATIVE_DRAIN_SECONDS}}});
        if index != serving {
            continue;
        }
        container["ports"] = json!([{"containerPort": port}]);
        if container["readinessProbe"].is_null() {
            container["readinessProbe"] = json!({"tcpSocket": {}, "periodSeconds": 1});
        }
        for probe in ["readinessProbe", "livenessProbe", "startupProbe"] {
            for handler in ["httpGet", "tcpSocket", "grpc"] {
                if let Some(Value::Object(action)) = container.pointer_mut(&format!("/{probe}/{handler}")) {
                    action.insert("port".to_owned(), port.into());
                }
            }
        }
    }
    port
}

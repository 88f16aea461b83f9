//! Diagnoses the objects that are named in messages, log lines and the fields of custom objects.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_api::core::v1::{Event, Pod};
use squall_api::{Kind, Object};
use squall_collections::Order;

use super::wait::{self, MAX_FOLLOWED};
use super::{extension, service, webhook};
use crate::finding::Finding;
use crate::log::Log;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, as_event, as_pod, event_time};
use crate::survey::explainable_kinds;
use crate::text::{between, items, mentions, string, trimmed};

/// At most this many references are followed from one object.
const MAX_REFERENCES: usize = 1_000;

/// Follows an error message to the webhook, API or blocked object that it names.
pub fn in_text(snapshot: &Snapshot, namespace: &str, text: &str) -> Option<Finding> {
    follow(snapshot, namespace, text, &str::to_owned)
}

/// Like [`in_text`], for a line in the log of `pod`.
pub fn in_log(snapshot: &Snapshot, namespace: &str, pod: &Pod, log: &Log, line: &str) -> Option<Finding> {
    in_output(snapshot, namespace, pod, line, |error| snapshot.quoter(pod).quote_line(log, error))
}

/// Like [`in_text`], for a text that a container of `pod` may have written. The finding repeats that text only through
/// `quote`, and has no name that only the text has.
fn in_output(
    snapshot: &Snapshot,
    namespace: &str,
    pod: &Pod,
    text: &str,
    quote: impl Fn(&str) -> String,
) -> Option<Finding> {
    let finding = follow(snapshot, namespace, text, &quote)?;
    let quoter = snapshot.quoter(pod);
    let names = finding.chain.iter().flat_map(|link| [&link.target.name, &link.target.namespace]);
    let private = BTreeSet::from_iter(names.filter(|it| text.contains(*it) && !quoter.may_show(it)).cloned());
    Some(private.iter().fold(finding, |finding, name| finding.hiding(name)))
}

fn follow(snapshot: &Snapshot, namespace: &str, text: &str, quote: &dyn Fn(&str) -> String) -> Option<Finding> {
    let text = &text.replace("\\\"", "\"");
    if let Some(group) = between(text, "conversion webhook for ", "/") {
        return extension::failed_conversion(
            snapshot,
            snapshot.kind(&format!("{}.{group}", between(text, "Kind=", " ")?))?,
        );
    }
    if mentions(text, &["complete list of server apis", "stale groupversion"]) {
        return extension::unavailable_api(snapshot);
    }
    webhook::in_error(snapshot, text, quote)
        .or_else(|| in_api_error(snapshot, text))
        .or_else(|| called_service(snapshot, text))
        .or_else(|| {
            wait::worst(named_in(snapshot, namespace, text).into_iter().filter_map(|target| {
                match snapshot.find(&target)? {
                    Some(object) => wait::related(snapshot, object),
                    None => text.contains(&format!("{}\" not found", target.name)).then(|| absent(snapshot, target)),
                }
            }))
        })
}

/// Follows an error of the apiserver to a deleted namespace, or to a ServiceAccount that is gone.
fn in_api_error(snapshot: &Snapshot, text: &str) -> Option<Finding> {
    if let Some(name) = between(text, "new content in namespace ", " ") {
        return wait::related(snapshot, snapshot.get(Kind::Namespace, "", name)?);
    }
    let (namespace, name) = between(text, "\"system:serviceaccount:", "\"")?.split_once(':')?;
    let account = Target::new(Kind::ServiceAccount, namespace, name);
    (snapshot.find(&account) == Some(None)).then(|| absent(snapshot, account))
}

/// Follows a URL like `http://NAME.NAMESPACE.svc` to a Service without a ready pod.
fn called_service(snapshot: &Snapshot, text: &str) -> Option<Finding> {
    let (name, namespace) =
        between(text, "\"http", "\"")?.split_once("://")?.1.split_once(".svc")?.0.split_once('.')?;
    service::unreachable(snapshot, &snapshot.get(Kind::Service, namespace, name)?.into(), None)
}

/// Returns the objects that a text names in a form such as `job/NAME`, `Job/NAMESPACE/NAME`, `batch/Job/NAME` or
/// `jobs.batch "NAME"`.
pub fn named_in(snapshot: &Snapshot, namespace: &str, text: &str) -> BTreeSet<Target> {
    let text = text.replace(" \"", "/").replace(" '", "/").replace(" job ", " job/");
    let words = text.split(|letter: char| !letter.is_alphanumeric() && !"/.-".contains(letter));
    let targets = words.filter_map(|word| {
        let (kind, namespace, name) = match word.trim_end_matches('.').split('/').collect::<Vec<_>>()[..] {
            [_, kind, name] if kind.starts_with(char::is_uppercase) => (kind, namespace, name),
            [kind, name] => (kind, namespace, name),
            [kind, namespace, name] if !namespace.is_empty() && !namespace.contains('.') => (kind, namespace, name),
            _ => return None,
        };
        let may_be_custom = kind.starts_with(char::is_uppercase) || kind.contains('.');
        let kind = if may_be_custom { snapshot.kind(kind) } else { Kind::from_user_name(kind) };
        Some(Target::new(kind?, namespace, name))
    });
    snapshot.at_most(MAX_FOLLOWED, "objects that a message names", targets).collect()
}

/// Reports the newest warning event of an object. If the warning names a blocked object, adds that as the cause.
pub fn last_warning(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let meta = object.meta();
    let grace = meta.deletion_grace_period_seconds.unwrap_or(0);
    let deleted =
        meta.deletion_timestamp.map(|time| squall_api::timing::shifted(time.timestamp(), grace.saturating_neg()));
    let mut events = snapshot.events(meta).into_iter();
    let event = events.find(|it| {
        (it.r#type == "Warning" || mentions(&it.reason, &["error", "fail", "blocked"]))
            && Some(event_time(it)) >= deleted
    })?;
    let quotation = quote_warning(snapshot, as_pod(object), event);
    let message = format!("has the warning {}: {quotation}", event.reason);
    let finding = Finding::stuck(Reason::Condition, object, message).advise("remove the cause that the warning names");
    let cause = match as_pod(object) {
        Some(pod) => in_output(snapshot, &meta.namespace, pod, &event.message, |_| quotation.clone()),
        None => in_text(snapshot, &meta.namespace, &event.message),
    };
    Some(finding.because(cause).external())
}

/// Quotes the message of an event about any object. `pod` is that object, if it is a pod and still exists.
pub fn quote_warning(snapshot: &Snapshot, pod: Option<&Pod>, event: &Event) -> String {
    match pod.is_some() || event.involved_object.kind == "Pod" {
        true => snapshot.quoter(pod).quote_event(&event.reason, &event.message),
        false => trimmed(&event.message).to_owned(),
    }
}

/// Finds a warning event about a deleted child of `owner`. A child is recognized by its name, which starts with the
/// owner's name. Events older than `age_seconds` are ignored.
pub fn deleted_child(snapshot: &Snapshot, owner: &Target, age_seconds: i64) -> Option<Finding> {
    let warnings = snapshot.selected(Kind::Event, &owner.namespace, "", "type=Warning")?.iter().filter_map(as_event);
    let recent = warnings.filter(|it| snapshot.seconds_since(event_time(it)) <= age_seconds.saturating_add(1));
    let mut events: Vec<_> =
        recent.filter(|it| it.involved_object.name.starts_with(&format!("{}-", owner.name))).collect();
    events.order_by_key(|it| (it.involved_object.kind == "Pod", it.message.len()));
    snapshot.at_most(MAX_FOLLOWED, "warnings about deleted objects", events.into_iter().rev()).find_map(|event| {
        let about = &event.involved_object;
        let target = Target::new(Kind::from_user_name(&about.kind)?, &owner.namespace, &about.name);
        let message =
            format!("was deleted, but had the warning {}: {}", event.reason, quote_warning(snapshot, None, event));
        (snapshot.find(&target) == Some(None)).then(|| Finding::stuck(Reason::Failed, target, message))
    })
}

/// Reports a missing object as the root cause. A missing Secret may have a deeper cause, such as a blocked Certificate.
pub fn absent(snapshot: &Snapshot, target: Target) -> Finding {
    let cause = producer(snapshot, &target);
    let namespace = snapshot.known(&Target::new(Kind::Namespace, "", &target.namespace));
    let advice = match namespace.is_some_and(|it| it.meta().deletion_timestamp.is_some()) {
        true => format!(
            "{target} cannot be restored, because its namespace is being deleted; do the cleanup that needs it by hand"
        ),
        false => format!("create or restore {target}, or correct the reference to it"),
    };
    Finding::missing(Reason::NotFound, target).advise(advice).because(cause).external()
}

/// Finds a blocked Certificate, ExternalSecret or similar object that should create a Secret.
pub fn producer(snapshot: &Snapshot, secret: &Target) -> Option<Finding> {
    let kinds = (secret.kind == Kind::Secret).then(|| snapshot.custom_kinds())?.iter().map(|served| served.kind);
    let kinds = kinds.filter(|kind| creates_secrets(*kind));
    let mut producers = kinds.filter_map(|kind| snapshot.list(kind, &secret.namespace)).flatten().filter(|object| {
        let spec = &object.to_json()["spec"];
        spec["secretName"].as_str().or(spec["target"]["name"].as_str()).unwrap_or(&object.meta().name) == secret.name
    });
    producers.find_map(|object| wait::related(snapshot, object)).map(Finding::external)
}

/// Returns whether the name of a kind suggests that its controller creates Secrets.
pub fn creates_secrets(kind: Kind) -> bool {
    kind.info().is_namespaced() && mentions(kind.info().kind, &["secret", "certificate"])
}

/// Returns the existing objects that a custom object refers to or has deployed.
pub fn objects<'a>(snapshot: &'a Snapshot, object: &Object) -> Vec<&'a Object> {
    let mut targets = in_fields(snapshot, object, &["spec", "status"]);
    targets.extend(deployed(snapshot, object));
    existing(snapshot, targets)
}

/// Returns the `targets` that exist. If there are too many, those that have a state come before plain configuration.
pub fn existing(snapshot: &Snapshot, mut targets: Vec<Target>) -> Vec<&Object> {
    if targets.len() > MAX_REFERENCES {
        targets.order_by_key(|it| (explainable_kinds().all(|kind| kind != it.kind), !it.kind.is_custom()));
    }
    snapshot.existing(&Vec::from_iter(snapshot.at_most(MAX_REFERENCES, "referenced objects", targets)))
}

/// Finds a reference to a missing object in the spec of a custom object.
pub fn missing(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let targets = object.kind().is_custom().then(|| in_fields(snapshot, object, &["spec"]))?;
    // The controller may create the referenced object later. So report a missing object only if:
    // - the status of `object` names the missing object or says "not found",
    // - the missing object is a class, such as a StorageClass, or
    // - `object` is being deleted.
    let status = object.to_json()["status"].to_string();
    let needs_all = object.meta().deletion_timestamp.is_some() || mentions(&status, &["not found"]);
    let is_needed = |it: &Target| needs_all || it.kind.info().kind.ends_with("Class") || status.contains(&it.name);
    let mut missed = targets.into_iter().filter(is_needed);
    Some(absent(snapshot, missed.find(|target| snapshot.find(target) == Some(None))?))
}

/// Finds a custom object whose spec names `object`. Many finalizers wait until nothing refers to their object.
///
/// Searches the API group of `object`, and the groups that share a word with `finalizer`.
pub fn user(snapshot: &Snapshot, object: &Object, finalizer: &str) -> Option<Finding> {
    let meta = object.meta();
    let is_related = |group: &str| {
        group == object.kind().info().group || group.split('.').any(|word| word.len() > 3 && finalizer.contains(word))
    };
    let kinds = snapshot.custom_kinds().iter().map(|served| served.kind);
    let kinds = kinds.filter(|kind| is_related(kind.info().group) && *kind != object.kind());
    let all = kinds.flat_map(|kind| snapshot.all(&kind.info().plural_group(), &meta.namespace));
    let users = all.filter(|other| other.to_json()["spec"].to_string().contains(&format!(":\"{}\"", meta.name)));
    let mut found: Vec<Finding> = snapshot
        .at_most(MAX_FOLLOWED, "objects that refer to a deleted one", users)
        .map(|user| {
            let message = format!("still refers to {}, so the finalizer may wait for it", meta.name);
            Finding::stuck(Reason::InUse, user, message)
                .advise(format!("if {} is meant to go, first move or finish what refers to it", meta.name))
                .because(wait::related(snapshot, user))
        })
        .collect();
    found.order_by_key(|it| it.chain.len());
    found.pop()
}

/// Returns the targets of fields like `sourceRef: {kind, name}`, `secretRef: {name}` and `nodeName`.
fn in_fields(snapshot: &Snapshot, object: &Object, parts: &[&str]) -> Vec<Target> {
    let json = object.to_json();
    let mut pending: Vec<(&str, &Value)> = parts.iter().map(|part| (*part, &json[part])).collect();
    let mut targets = Vec::new();
    while let Some((field, value)) = pending.pop() {
        match (field.strip_suffix("Ref"), value) {
            (Some(kind), _) => targets.extend(target(snapshot, value, kind, &object.meta().namespace)),
            (None, Value::String(name)) if field == "helmChart" => {
                let chart = snapshot.kind("helmcharts.source.toolkit.fluxcd.io").zip(name.split_once('/'));
                targets.extend(chart.map(|(kind, (namespace, name))| Target::new(kind, namespace, name)));
            }
            (None, Value::String(name)) if field.ends_with("Name") => {
                let kind = snapshot.kind(&field.trim_start_matches("bound").trim_end_matches("Name").to_lowercase());
                // Ignore fields like `secretName` and `roleName`. They often name an object that is yet to be created,
                // or something outside the cluster.
                let is_input = mentions(field, &["nodename", "accountname", "classname", "claimname"]);
                let kind = kind
                    .filter(|it| *it != object.kind() && (is_input || it.info().group == object.kind().info().group));
                targets.extend(kind.map(|kind| Target::new(kind, &object.meta().namespace, name)));
            }
            (None, Value::String(name)) if field == "project" && object.kind().info().group == "argoproj.io" => {
                targets
                    .extend(snapshot.kind("AppProject").map(|kind| Target::new(kind, &object.meta().namespace, name)));
            }
            (None, Value::Object(fields)) if field != "values" => {
                pending.extend(fields.iter().map(|(field, value)| (field.as_str(), value)));
            }
            _ => {}
        }
    }
    snapshot.at_most(MAX_REFERENCES, "referenced objects", targets).collect()
}

/// Reads an object reference. `kind` and `namespace` are the defaults for fields that the reference omits.
pub fn target(snapshot: &Snapshot, reference: &Value, kind: &str, namespace: &str) -> Option<Target> {
    let field = |name: &str| reference[name].as_str().filter(|text| !text.is_empty());
    let group = field("group").or(field("apiGroup")).or_else(|| Some(field("apiVersion")?.split_once('/')?.0));
    let kind = format!("{}.{}", field("kind").unwrap_or(kind), group.unwrap_or_default());
    let kind = snapshot.kind(kind.trim_end_matches('.'))?;
    Some(Target::new(kind, field("namespace").unwrap_or(namespace), string(&reference["name"])))
}

/// Returns whether an object deploys to another cluster. If so, the local cluster's objects cannot explain its state.
pub fn is_remote(json: &Value) -> bool {
    let destination = &json["spec"]["destination"];
    !json["spec"]["kubeConfig"].is_null()
        || destination["server"].as_str().is_some_and(|it| !it.is_empty() && !it.contains("kubernetes.default"))
        || !["", "in-cluster"].contains(&string(&destination["name"]))
}

/// Returns the hooks, resources and health checks that an Application or a Flux object may be waiting for.
pub fn deployed(snapshot: &Snapshot, object: &Object) -> Vec<Target> {
    let json = object.to_json();
    let status = &json["status"];
    let is_deleted = object.meta().deletion_timestamp.is_some();
    let hooks = items(&status["operationState"]["syncResult"]["resources"]).iter();
    let hooks = hooks.filter(|it| it["hookPhase"] != "Succeeded");
    let resources = items(&status["resources"]).iter().filter(|it| {
        is_deleted || it["health"]["status"] != "Healthy" || it["group"] == "apps" || it["requiresPruning"] == true
    });
    let listed = hooks.chain(items(&json["spec"]["healthChecks"])).chain(resources);
    let listed = listed.filter(|_| !is_remote(&json));
    listed.filter_map(|it| target(snapshot, it, "", destination(object, &json))).collect()
}

/// Returns the namespace to which an object deploys.
pub fn destination<'a>(object: &'a Object, json: &'a Value) -> &'a str {
    let spec = &json["spec"];
    spec["destination"]["namespace"].as_str().or(spec["targetNamespace"].as_str()).unwrap_or(&object.meta().namespace)
}

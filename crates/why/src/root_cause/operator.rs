//! Finds and diagnoses the controller that is responsible for a finalizer or a custom object.
//!
//! Kubernetes does not record which workload is a controller. This module therefore guesses. It takes the words of the
//! finalizer or the API group, and looks for them in each workload's name, namespace and images. The output marks the
//! result as a guess.

use std::collections::BTreeSet;

use squall_api::Object;
use squall_api::kinds::is_pod_ready;
use squall_api::metav1::v1::OwnerReference;
use squall_api::names::image::NameParts;

use super::workload::{self, Workload};
use super::{output, reference, wait};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::status;
use crate::text::{items, mentions, string};

/// Words that say nothing about which controller is meant.
const COMMON_WORDS: &str = "com org net dev k8s sigs kubernetes example finalizer finalizers cleanup protection \
                            resource resources controller operator manager system app apps api delete deletion";
const CONTROLLER_WORDS: [&str; 5] = ["operator", "controller", "manager", "provider", "provisioner"];

/// In a log line, these words suggest that a controller is postponing or skipping work.
const DELAYS: [&str; 7] = ["skip", "keeping", "still ", "in use", "remaining", "ignoring", "panic"];
/// Logs are read from at most this many pods of a controller.
const MAX_REPLICAS: usize = 3;

/// Guesses the controller for `duty`, which is a finalizer, a provisioner or an API group.
pub fn find<'a>(snapshot: &'a Snapshot, object: &Object, duty: &str) -> Option<&'a Object> {
    // Listing the workloads of all namespaces is expensive, so wait until everything else has been read.
    if !snapshot.is_settled() {
        return None;
    }
    let info = object.kind().info();
    let provisioner = object.meta().annotations.get("pv.kubernetes.io/provisioned-by").map_or("", String::as_str);
    let text = format!("{duty} {}", if object.kind().is_custom() { info.group } else { provisioner }).to_lowercase();
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    let words = words.filter(|word| is_distinctive(word));
    let words: BTreeSet<&str> = words.map(|word| word.trim_end_matches("proj")).filter(|it| !it.is_empty()).collect();
    let score = |workload: &Object| {
        let meta = workload.meta();
        let shared = |text: &str| words.iter().filter(|word| text.replace('-', "").contains(**word)).count();
        let mut marks = object.meta().annotations.keys().chain(object.meta().labels.keys());
        let is_marked = |key: &String| key.split(['.', '/']).any(|part| part == meta.name) && shared(key) > 0;
        let is_writer = meta.name.split('-').any(is_distinctive)
            && (object.meta().managed_fields.iter().any(|entry| entry.manager == meta.name)
                || (mentions(&meta.name, &CONTROLLER_WORDS) && marks.any(is_marked)));
        let is_controller = mentions(&meta.name, &CONTROLLER_WORDS) && !meta.name.contains("webhook");
        let is_operand = meta.owner_references.iter().any(|owner| owner.uid == object.meta().uid);
        let is_evident = is_writer || shared(&meta.name) > 0;
        if is_operand || meta.uid == object.meta().uid || !(is_evident || is_controller) {
            return None;
        }
        let json = workload.to_json();
        let images = items(&json["spec"]["template"]["spec"]["containers"]).iter().map(|it| string(&it["image"]));
        // An ordinary app may share a word with the duty. A controller is named like one, or has no other subject.
        let is_of_duty = |word: &str| !is_distinctive(word) || text.contains(word) || info.plural.starts_with(word);
        let programs = images.clone().filter_map(|image| NameParts::split(image).name.rsplit('/').next());
        let is_dedicated = programs
            .chain([meta.name.as_str()])
            .any(|name| shared(name) > 0 && (name.split('-').all(is_of_duty) || mentions(name, &CONTROLLER_WORDS)));
        if !(is_writer || is_controller || is_dedicated) {
            return None;
        }
        let in_context = shared(&images.chain([meta.namespace.as_str()]).collect::<Vec<_>>().join(" "));
        let names_kind = object.kind().is_custom()
            && meta
                .name
                .split('-')
                .any(|word| word == info.singular || (word.len() > 3 && info.singular.starts_with(word)));
        let in_name = shared(&meta.name).saturating_add(names_kind.into());
        let is_similar = is_evident || in_name.max(in_context) > 0;
        let is_stopped = json["spec"]["replicas"] == 0;
        let is_near = meta.namespace == object.meta().namespace;
        let rank =
            (is_similar, is_writer, is_controller, in_name, in_context, is_near, std::cmp::Reverse(meta.name.len()));
        (is_similar || (is_stopped && is_near)).then_some(rank)
    };
    let all = [workload::workloads(snapshot, ""), workload::workloads(snapshot, &object.meta().namespace)].concat();
    let scored = all.into_iter().filter_map(|workload| Some((score(workload)?, workload)));
    scored.max_by_key(|(score, _)| *score).map(|(_, workload)| workload)
}

fn is_distinctive(word: &str) -> bool {
    word.len() > 2 && COMMON_WORDS.split(' ').all(|common| common != word)
}

/// Finds why the controller for `duty` cannot work at all.
pub fn outage(snapshot: &Snapshot, object: &Object, duty: &str) -> Option<Finding> {
    let controller = find(snapshot, object, duty).filter(|it| !snapshot.walk().path.contains(&(*it).into()))?;
    let workload = Workload::of(snapshot, controller)?;
    let role = role(controller, duty);
    let Some(ready) = workload.active_pods().find(|pod| is_pod_ready(pod)) else {
        return Some(
            wait::unavailable(snapshot, controller)?.so(controller, format!("{role}, and is down")).external(),
        );
    };
    let account = workload.neighbor(squall_api::Kind::ServiceAccount, &ready.spec.service_account_name);
    (snapshot.find(&account) == Some(None))
        .then(|| reference::absent(snapshot, account).so(controller, format!("{role}, and has lost its access")))
}

/// Finds why the controller for `duty` does not handle an object. The controller may be down, log an error, or watch
/// only other namespaces.
pub fn blocker(snapshot: &Snapshot, object: &Object, duty: &str) -> Option<Finding> {
    if let Some(outage) = outage(snapshot, object, duty) {
        return Some(outage);
    }
    let controller = find(snapshot, object, duty)?;
    let (workload, meta) = (Workload::of(snapshot, controller)?, object.meta());
    let found = |what: String| {
        Finding::stuck(Reason::Controller, controller, format!("{}, {what}", role(controller, duty))).external()
    };
    // Read the logs of several replicas, because any of them may be the leader.
    let pods = snapshot.at_most(MAX_REPLICAS, "logs of a controller", workload.active_pods());
    let logs: Vec<_> = pods
        .flat_map(|pod| {
            pod.status.container_statuses.iter().filter_map(move |it| Some((pod, status::log(snapshot, pod, it)?)))
        })
        .collect();
    let lines = || logs.iter().flat_map(|source| source.1.newest_first().map(move |line| (source, line)));
    let is_about_object = |line: &str| {
        line.split(|it: char| !it.is_alphanumeric() && !"-.".contains(it))
            .any(|word| word.trim_end_matches('.') == meta.name)
            && (mentions(line, &output::TROUBLE) || mentions(line, &DELAYS))
    };
    let subjects =
        [object.kind().info().singular, "finalizer", "forbidden", "unauthorized", "leader", "no matches for"];
    // A logged error that does not name the object may be unrelated. Use it only if the object is being deleted, or its
    // status reports no failure of its own.
    let is_silent =
        meta.deletion_timestamp.is_some() || !mentions(&object.to_json()["status"].to_string(), &["fail", "error"]);
    let general =
        || lines().find(|(_, line)| is_silent && mentions(line, &subjects) && mentions(line, &output::TROUBLE));
    if let Some((&(pod, log), line)) = lines().find(|(_, line)| is_about_object(line)).or_else(general) {
        let finding = found(format!("and logs: {}", snapshot.quoter(pod).quote_line(log, line)))
            .advise("remove the cause that the controller logs");
        return Some(finding.because(reference::in_log(snapshot, &meta.namespace, pod, log, line)).external());
    }
    let mut variables = workload.template.spec.containers.iter().flat_map(|it| &it.env);
    let scope =
        variables.find(|it| it.name.contains("WATCH") && it.name.trim_end_matches('S').ends_with("NAMESPACE"))?;
    let field = scope.value_from.as_ref().and_then(|from| from.field_ref.as_ref());
    let watched = if field.is_some_and(|it| it.field_path == "metadata.namespace") {
        &controller.meta().namespace
    } else {
        &scope.value
    };
    (!watched.is_empty() && !watched.contains('*') && !watched.contains(&meta.namespace)).then(|| {
        found(format!("but its {} leaves out the namespace {}", scope.name, meta.namespace))
            .advise("make the controller watch this namespace")
    })
}

/// For an object that an operator owns, finds why the operator makes no progress.
pub fn of_operand(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let reference = serde_json::json!(operator_of(object)?);
    let owner = snapshot.find(&reference::target(snapshot, &reference, "", &object.meta().namespace)?)??;
    wait::related(snapshot, owner).or_else(|| blocker(snapshot, owner, owner.kind().info().group))
}

fn role(controller: &Object, duty: &str) -> String {
    format!("(in namespace {}) seems to be the controller for {duty}", controller.meta().namespace)
}

/// Returns a clause that describes the controller for `duty`. Use it when [`blocker`] has found no problem.
pub fn describe(snapshot: &Snapshot, object: &Object, duty: &str) -> String {
    let is_read = snapshot.is_settled();
    match find(snapshot, object, duty) {
        Some(found) => format!(
            "{} in namespace {} seems to be its controller, and runs, but has not removed the finalizer",
            Target::from(found),
            found.meta().namespace
        ),
        None if is_read && snapshot.list(squall_api::Kind::Deployment, "").is_some() => {
            let namespace = snapshot.get(squall_api::Kind::Namespace, "", &object.meta().namespace);
            let fate = match namespace.and_then(|it| it.meta().deletion_timestamp) {
                Some(_) => "was deleted with the namespace",
                None => "runs outside the cluster",
            };
            format!("no workload looks like its controller, which is probably uninstalled or {fate}")
        }
        None => "its controller may be in a namespace that could not be read".to_owned(),
    }
}

/// Returns the custom resource that owns `object`, if any.
pub fn operator_of(object: &Object) -> Option<&OwnerReference> {
    // The built-in kinds that own pods or workloads have no domain in their API group.
    object.meta().owner_references.iter().find(|owner| owner.api_version.contains('.'))
}

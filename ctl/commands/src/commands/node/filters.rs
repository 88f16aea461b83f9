//! Decides which pods a drain removes. These are kubectl's filters, with the same order and messages.

use std::collections::BTreeMap;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::meta::controller_of;

/// Marks the mirror of a static pod, which cannot be removed through the API.
const MIRROR_ANNOTATION: &str = "kubernetes.io/config.mirror";

/// The drain flags that decide which pods are removed.
#[derive(Debug, Clone, Default)]
pub struct DrainRules {
    pub force: bool,
    pub ignore_daemon_sets: bool,
    pub delete_empty_dirs: bool,
    /// Skip pods whose deletion is overdue by more than this many seconds. 0 skips none.
    pub skip_deleted_seconds: i64,
    pub now: Timestamp,
    /// The pods whose DaemonSet cannot be read, keyed by pod UID.
    pub orphans: BTreeMap<String, Orphan>,
}

/// Why the DaemonSet of a pod cannot be read.
#[derive(Debug, Clone)]
pub struct Orphan {
    pub is_gone: bool,
    pub text: String,
}

/// A filter's decision about a pod. Filters run until one skips or rejects the pod, and the last decision counts.
enum Decision {
    Remove,
    RemoveWithWarning(String),
    Skip,
    SkipWithWarning(&'static str),
    Reject(String),
}

/// The pods to remove, and an optional warning about them.
#[derive(Debug, Default)]
pub struct Selected {
    pub pods: Vec<Pod>,
    pub warning: Option<String>,
}

/// Selects the pods to remove. Fails if removing a pod requires a flag that is not set. The error has one message for
/// each missing flag.
pub fn select_pods(pods: Vec<Pod>, rules: &DrainRules) -> Result<Selected, Vec<String>> {
    let mut warnings = PodMessages::default();
    let mut problems = PodMessages::default();
    let mut selected = Vec::new();
    for pod in pods {
        match decide(&pod, rules) {
            Decision::Remove => selected.push(pod),
            Decision::RemoveWithWarning(text) => {
                warnings.add(text, &pod);
                selected.push(pod);
            }
            Decision::Skip => {}
            Decision::SkipWithWarning(text) => warnings.add(text.to_owned(), &pod),
            Decision::Reject(text) => problems.add(format!("cannot delete {text}"), &pod),
        }
    }
    if !problems.0.is_empty() {
        return Err(problems.texts());
    }
    let warnings = warnings.texts();
    Ok(Selected { pods: selected, warning: (!warnings.is_empty()).then(|| warnings.join("; ")) })
}

/// Joins errors like Go's aggregate errors.
pub fn join_errors(errors: &[String]) -> String {
    match errors {
        [one] => one.clone(),
        many => format!("[{}]", many.join(", ")),
    }
}

/// Messages, each with the pods that it applies to.
#[derive(Default)]
struct PodMessages(Vec<(String, Vec<String>)>);

impl PodMessages {
    fn add(&mut self, text: String, pod: &Pod) {
        let name = format!("{}/{}", pod.metadata.namespace, pod.metadata.name);
        match self.0.iter_mut().find(|(known, _)| *known == text) {
            Some((_, names)) => names.push(name),
            None => self.0.push((text, vec![name])),
        }
    }

    fn texts(&self) -> Vec<String> {
        self.0.iter().map(|(text, names)| format!("{text}: {}", names.join(", "))).collect()
    }
}

fn decide(pod: &Pod, rules: &DrainRules) -> Decision {
    let mut decision = Decision::Remove;
    for filter in [deleted, daemon_set, mirror, local_storage, unreplicated] {
        decision = filter(pod, rules);
        if !matches!(decision, Decision::Remove | Decision::RemoveWithWarning(_)) {
            break;
        }
    }
    decision
}

fn deleted(pod: &Pod, rules: &DrainRules) -> Decision {
    let since = pod.metadata.deletion_timestamp.map(|time| rules.now.duration_since(time.timestamp()).as_secs());
    let is_stuck = rules.skip_deleted_seconds > 0 && since.is_some_and(|since| since > rules.skip_deleted_seconds);
    if is_stuck { Decision::Skip } else { Decision::Remove }
}

/// Returns whether a pod has finished. A finished pod can always be removed.
fn is_finished(pod: &Pod) -> bool {
    matches!(pod.status.phase.as_str(), "Succeeded" | "Failed")
}

/// Returns whether a pod is controlled by a DaemonSet and has not finished. The DaemonSet would immediately recreate
/// such a pod on the same node.
pub fn has_daemon_set(pod: &Pod) -> bool {
    let is_daemon_set = |kind: &str, group: &str| kind == "DaemonSet" && group.starts_with("apps/");
    !is_finished(pod)
        && controller_of(&pod.metadata).is_some_and(|owner| is_daemon_set(&owner.kind, &owner.api_version))
}

fn daemon_set(pod: &Pod, rules: &DrainRules) -> Decision {
    if !has_daemon_set(pod) {
        return Decision::Remove;
    }
    match rules.orphans.get(&pod.metadata.uid) {
        Some(orphan) if orphan.is_gone && rules.force => Decision::RemoveWithWarning(orphan.text.clone()),
        Some(orphan) => Decision::Reject(orphan.text.clone()),
        None if rules.ignore_daemon_sets => Decision::SkipWithWarning("ignoring DaemonSet-managed Pods"),
        None => Decision::Reject("DaemonSet-managed Pods (use --ignore-daemonsets to ignore)".to_owned()),
    }
}

fn mirror(pod: &Pod, _: &DrainRules) -> Decision {
    if pod.metadata.annotations.contains_key(MIRROR_ANNOTATION) { Decision::Skip } else { Decision::Remove }
}

fn local_storage(pod: &Pod, rules: &DrainRules) -> Decision {
    if is_finished(pod) || !pod.spec.volumes.iter().any(|volume| volume.volume_source.empty_dir.is_some()) {
        return Decision::Remove;
    }
    if rules.delete_empty_dirs {
        return Decision::RemoveWithWarning("deleting Pods with local storage".to_owned());
    }
    Decision::Reject("Pods with local storage (use --delete-emptydir-data to override)".to_owned())
}

fn unreplicated(pod: &Pod, rules: &DrainRules) -> Decision {
    if is_finished(pod) || controller_of(&pod.metadata).is_some() {
        return Decision::Remove;
    }
    if rules.force {
        return Decision::RemoveWithWarning("deleting Pods that declare no controller".to_owned());
    }
    Decision::Reject("Pods that declare no controller (use --force to override)".to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::{Kind, Object};

    use super::*;

    fn pod(name: &str, owner: &str, mut json: Value) -> Pod {
        json["metadata"]["name"] = name.into();
        json["metadata"]["namespace"] = "n".into();
        json["metadata"]["uid"] = name.into();
        if !owner.is_empty() {
            json["metadata"]["ownerReferences"] =
                json!([{"apiVersion": "apps/v1", "kind": owner, "name": "o", "uid": "o", "controller": true}]);
        }
        Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap()
    }

    fn pods() -> Vec<Pod> {
        let scratch = json!({"spec": {"volumes": [{"name": "s", "emptyDir": {}}]}});
        vec![
            pod("web", "ReplicaSet", json!({})),
            pod("agent", "DaemonSet", json!({})),
            pod("agent-2", "DaemonSet", scratch.clone()),
            pod("bare", "", json!({})),
            pod("cache", "ReplicaSet", scratch.clone()),
            pod("both", "", scratch),
            pod("ended", "", json!({"status": {"phase": "Succeeded"}})),
            pod("ended-agent", "DaemonSet", json!({"status": {"phase": "Failed"}})),
            pod("static", "", json!({"metadata": {"annotations": {MIRROR_ANNOTATION: "x"}}})),
        ]
    }

    fn names(rules: &DrainRules) -> Result<(String, String), String> {
        let selected = select_pods(pods(), rules).map_err(|texts| join_errors(&texts))?;
        let names: Vec<String> = selected.pods.into_iter().map(|pod| pod.metadata.name).collect();
        Ok((names.join(" "), selected.warning.unwrap_or_default()))
    }

    #[test]
    fn protected_pods_are_rejected_without_their_flag() {
        let error = "[cannot delete DaemonSet-managed Pods (use --ignore-daemonsets to ignore): n/agent, n/agent-2, \
                       cannot delete Pods that declare no controller (use --force to override): n/bare, cannot delete \
                       Pods with local storage (use --delete-emptydir-data to override): n/cache, n/both]";
        assert_eq!(names(&DrainRules::default()), Err(error.to_owned()));
        let all =
            DrainRules { force: true, ignore_daemon_sets: true, delete_empty_dirs: true, ..DrainRules::default() };
        let warning = "ignoring DaemonSet-managed Pods: n/agent, n/agent-2; deleting Pods that declare no controller: \
                       n/bare, n/both";
        assert_eq!(names(&all), Ok(("web bare cache both ended ended-agent".to_owned(), warning.to_owned())));
        let lacks_one = DrainRules { ignore_daemon_sets: false, ..all };
        let error = "cannot delete DaemonSet-managed Pods (use --ignore-daemonsets to ignore): n/agent, n/agent-2";
        assert_eq!(names(&lacks_one), Err(error.to_owned()));
    }

    #[test]
    fn orphaned_daemon_set_pod_requires_force() {
        let gone = Orphan { is_gone: true, text: "daemonsets.apps \"o\" not found".to_owned() };
        let orphans = BTreeMap::from([("agent".to_owned(), gone)]);
        let rules = DrainRules { ignore_daemon_sets: true, orphans, ..DrainRules::default() };
        let agent = || vec![pod("agent", "DaemonSet", json!({}))];
        let error = select_pods(agent(), &rules).unwrap_err();
        assert_eq!(error, ["cannot delete daemonsets.apps \"o\" not found: n/agent"]);
        assert_eq!(select_pods(agent(), &DrainRules { force: true, ..rules }).unwrap().pods.len(), 1);
    }

    #[test]
    fn overdue_pod_is_skipped_with_skip_timeout() {
        let terminating =
            || vec![pod("a", "ReplicaSet", json!({"metadata": {"deletionTimestamp": "1970-01-01T00:00:10Z"}}))];
        let at = |seconds, skip| {
            let now = Timestamp::from_second(seconds).unwrap();
            select_pods(terminating(), &DrainRules { now, skip_deleted_seconds: skip, ..DrainRules::default() })
                .unwrap()
                .pods
                .len()
        };
        assert_eq!((at(100, 0), at(15, 5), at(16, 5)), (1, 1, 0));
    }
}

//! Marks on the time axis for rollouts, faults, leader changes and failed requests.

use std::collections::VecDeque;

use squall_cluster::{MemberName, Role};
use squall_journal::Change;

use crate::abbreviation::short_version;
use crate::language::{Language, localize};
use crate::view::{ClusterView, PodState, tag};

/// The maximum number of marks that are retained. Those of injected faults come from the ledger, and have no limit.
const MAX_MARKS: usize = 200;
/// Pods that a user deletes within this many milliseconds share a mark.
const DELETION_WINDOW_MS: i64 = 1_000;

/// A point on the timeline. The revision decides the order, because a fault can skew the clock that dates writes. The
/// time orders what happens between two writes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stamp {
    /// The revision of the store.
    pub revision: u64,
    /// The time, in Unix milliseconds.
    pub time: i64,
}

/// An event on the timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    pub at: Stamp,
    pub kind: MarkKind,
}

/// The kind of event that a mark represents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MarkKind {
    /// A workload started to roll out a version.
    Rollout { name: String, version: String },
    /// A fault started. Holds its description.
    FaultStarted(String),
    /// A fault ended. Holds its description.
    FaultEnded(String),
    /// A user killed a command of the UI.
    ClientKilled,
    /// A user deleted this pod.
    PodDeleted(String),
    /// The cluster marked a node as not ready.
    NodeLost(String),
    /// A member became the leader.
    NewLeader(MemberName),
    /// Requests started to fail.
    Failures,
}

impl MarkKind {
    /// Returns whether the event is a write, whose time comes from the clock of an apiserver.
    pub const fn is_write(&self) -> bool {
        match self {
            Self::Rollout { .. } | Self::PodDeleted(_) | Self::NodeLost(_) => true,
            // A poll reports an election too, but only the journal knows those before the UI started.
            Self::NewLeader(member) => matches!(member.role, Role::ControllerManager),
            Self::FaultStarted(_) | Self::FaultEnded(_) | Self::ClientKilled | Self::Failures => false,
        }
    }

    /// Returns the CSS class and the symbol for the event.
    pub const fn class_and_symbol(&self) -> (&'static str, &'static str) {
        match self {
            Self::Rollout { .. } => ("rollout", "▲"),
            Self::FaultStarted(_) | Self::ClientKilled | Self::PodDeleted(_) | Self::NodeLost(_) => ("fault", "✕"),
            Self::FaultEnded(_) => ("healed", "✓"),
            Self::NewLeader(_) => ("takeover", "★"),
            Self::Failures => ("failures", "!"),
        }
    }

    /// Returns a short description of the event.
    pub fn describe(&self, language: Language) -> String {
        match self {
            Self::Rollout { name, version } => {
                localize!(language, "{name} rolls out {version}", "{name} {version} 롤아웃")
            }
            Self::FaultStarted(fault) => fault.clone(),
            Self::FaultEnded(fault) => localize!(language, "ended: {fault}", "종료: {fault}"),
            Self::ClientKilled => localize!(language, "client killed", "클라이언트 강제 종료"),
            Self::PodDeleted(name) => localize!(language, "{name} deleted", "{name} 삭제"),
            Self::NodeLost(name) => localize!(language, "{name} marked not ready", "{name} NotReady 판정"),
            Self::NewLeader(name) => localize!(language, "{name} takes over", "{name} 리더 승계"),
            Self::Failures => localize!(language, "requests start failing", "요청 실패 시작"),
        }
    }
}

/// The latest marks.
#[derive(Debug, Default)]
pub struct Marks {
    all: VecDeque<Mark>,
    /// The controller-manager that made the most recent write.
    writer: Option<MemberName>,
}

impl Marks {
    /// Returns all marks, oldest first.
    pub fn all(&self) -> Vec<Mark> {
        self.all.iter().cloned().collect()
    }

    /// Adds a mark. A leader change is reported twice, by the journal and by polling, so the second report replaces the
    /// first.
    pub fn add(&mut self, mark: Mark) {
        if let Some(duplicate) = self.find_duplicate(&mark.kind) {
            self.all.remove(duplicate);
        }
        self.all.push_back(mark);
        if self.all.len() > MAX_MARKS {
            self.all.pop_front();
        }
    }

    fn find_duplicate(&self, kind: &MarkKind) -> Option<usize> {
        let MarkKind::NewLeader(new) = kind else { return None };
        let last =
            self.all.iter().rposition(|mark| matches!(mark.kind, MarkKind::NewLeader(old) if old.role == new.role))?;
        (self.all.get(last)?.kind == *kind).then_some(last)
    }

    /// Applies a change to `view`. Adds a mark if the change starts a rollout, marks a node as not ready, is a user's
    /// deletion of a pod, or comes from a new leader.
    pub fn apply(&mut self, change: &Change, view: &mut ClusterView) {
        let key = &change.key;
        let revision = view.deployments.get(key).map_or(0, |item| item.revision);
        let image = view.sets.get(key).map(|set| set.image.clone());
        let hash = rollout_hash(view, key).map(str::to_owned);
        let was_ready = view.nodes.get(key).is_some_and(|node| node.is_ready);
        let pod = view.pods.get(key).filter(|pod| pod.state != PodState::Terminating).map(|pod| pod.name.clone());
        view.put(key, change.value.as_ref().map(|value| &*value.bytes));

        let rollout =
            |name: &str, image: &str| MarkKind::Rollout { name: name.to_owned(), version: short_version(tag(image)) };
        let deployment = view.deployments.get(key).filter(|item| revision > 0 && item.revision > revision);
        let set = view.sets.get(key).filter(|set| match &image {
            Some(image) => *image != set.image && matches!(set.kind, "StatefulSet" | "DaemonSet"),
            None => set.update_target.is_some(),
        });
        let has_new_hash = hash.zip(rollout_hash(view, key)).is_some_and(|(old, new)| old != new);
        let argo = has_new_hash.then(|| view.apps().into_iter().find(|app| app.key == &**key)).flatten();
        let node = view.nodes.get(key).filter(|node| was_ready && !node.is_ready);
        let is_deleted = view.pods.get(key).is_none_or(|pod| pod.state == PodState::Terminating);
        let found = [
            pod.filter(|_| is_deleted && self.is_new_deletion(change)).map(MarkKind::PodDeleted),
            self.takeover(change),
            deployment.map(|item| rollout(&item.name, &item.image)),
            set.map(|set| rollout(&set.name, &set.image)),
            argo.map(|app| rollout(app.name, app.image)),
            node.map(|node| MarkKind::NodeLost(node.name.clone())),
        ];
        for kind in found.into_iter().flatten() {
            self.add(Mark { at: Stamp { revision: change.revision, time: change.author.time_ms }, kind });
        }
    }

    fn is_new_deletion(&self, Change { author, .. }: &Change) -> bool {
        let is_shared = |last: &Mark| {
            matches!(last.kind, MarkKind::PodDeleted(_)) && (author.time_ms - last.at.time).abs() < DELETION_WINDOW_MS
        };
        author.elected.is_none() && !author.user.starts_with("system:") && !self.all.back().is_some_and(is_shared)
    }

    fn takeover(&mut self, change: &Change) -> Option<MarkKind> {
        let writer: MemberName = change.author.elected.as_ref()?.holder.parse().ok()?;
        let before = self.writer.replace(writer)?;
        Some(MarkKind::NewLeader(writer)).filter(|kind| before != writer && self.find_duplicate(kind).is_none())
    }
}

/// Returns the hash of the newest template, if the key belongs to an Argo Rollout that has one.
fn rollout_hash<'a>(view: &'a ClusterView, key: &str) -> Option<&'a str> {
    Some(view.sets.get(key)?.rollout.as_ref()?.current_hash.as_str()).filter(|hash| !hash.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::Described;
    use squall_api::apps::v1::Deployment;
    use squall_api::author::Election;
    use squall_journal::{Author, Value};

    use super::*;

    #[test]
    fn journal_changes_mark_rollouts_and_leader_changes() {
        let mut marks = Marks::default();
        let mut view = ClusterView::default();
        let writes = [(1, "v1", 0), (1, "v2", 0), (2, "v2", 0), (2, "v2", 1), (2, "v2", 1), (3, "v1", 1)];
        for (revision, (number, version, manager)) in (1..).zip(writes) {
            let annotations = json!({"deployment.kubernetes.io/revision": number.to_string()});
            let spec = json!({"template": {"spec": {"containers": [{"image": format!("a:{version}")}]}}});
            let item = json!({"metadata": {"name": "web", "annotations": annotations}, "spec": spec});
            let bytes = serde_json::from_value::<Deployment>(item).unwrap().to_protobuf().into();
            let elected = Some(Election { holder: format!("controller-manager-{manager}"), ..Election::default() });
            let value = Some(Value { bytes, create_revision: 1, mod_revision: revision });
            let key = "deployments.apps/default/web".into();
            let author = Author { elected, ..Author::default() };
            marks.apply(&Change { revision, key, previous: None, value, author }, &mut view);
        }
        // Polling observes the same leader change a little later.
        let at = Stamp { revision: 7, time: 0 };
        marks.add(Mark { at, kind: MarkKind::NewLeader("controller-manager-1".parse().unwrap()) });
        let described = marks
            .all()
            .into_iter()
            .map(|mark| format!("{} {}", mark.at.revision, mark.kind.describe(Language::English)));
        assert_eq!(
            described.collect::<Vec<_>>(),
            ["3 web rolls out v2", "6 web rolls out v1", "7 controller-manager-1 takes over"]
        );
    }
}

//! What each condition reads, so that it is checked again only when that has changed.

use std::collections::BTreeMap;

use squall_checkers::Update;
use squall_referee::history::Subject;

use super::condition::Condition;

impl Condition {
    /// Returns whether a change to a recorded object can affect the condition of an arm in `namespace`.
    #[must_use]
    pub fn reads(&self, namespace: &str, update: Update<'_>) -> bool {
        let Update { object, root_name } = update;
        let meta = object.meta();
        let has_labels =
            |labels: &BTreeMap<String, String>| labels.iter().all(|(key, value)| meta.labels.get(key) == Some(value));
        let is_read = match self {
            Self::RolledOut(rollout) => meta.name == rollout.name,
            Self::ArgoRollout(rollout) => root_name == rollout.name || meta.name == rollout.name,
            Self::NewReplicaSet { deployment, .. } | Self::OldReplicaSets { deployment, .. } => {
                root_name == deployment || meta.name == *deployment
            }
            Self::Controller { name, .. } | Self::NoController(name) => meta.name == *name,
            Self::Job(_) | Self::Jobs(_) | Self::Claim(_) => true,
            Self::Pods { labels, .. } | Self::Restarts { labels, .. } => {
                matches!(object, Subject::Pod(_)) && has_labels(labels)
            }
            Self::Settled => !matches!(object, Subject::Event(_)),
            Self::AllSettled { .. } => return !matches!(object, Subject::Event(_) | Subject::Lease(_)),
            Self::Gone { .. } => matches!(object, Subject::Pod(_)),
            Self::Endpoints { service, .. } => object.is_slice_of(namespace, service),
            Self::Events { reason, .. } => matches!(object, Subject::Event(event) if event.reason == *reason),
            Self::All(conditions) => conditions.iter().any(|condition| condition.reads(namespace, update)),
            Self::Objects(_)
            | Self::Command { .. }
            | Self::Served { .. }
            | Self::FailedRequests(_)
            | Self::Requests(_)
            | Self::Acknowledged(_) => false,
        };
        is_read && meta.namespace == namespace
    }

    /// Returns whether the condition reads something other than objects.
    #[must_use]
    pub fn needs_polling(&self) -> bool {
        match self {
            Self::Command { .. }
            | Self::Served { .. }
            | Self::FailedRequests(_)
            | Self::Requests(_)
            | Self::Acknowledged(_) => true,
            Self::All(conditions) => conditions.iter().any(Self::needs_polling),
            _ => false,
        }
    }
}

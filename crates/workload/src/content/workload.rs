//! The fields of a Deployment, a StatefulSet or a DaemonSet. The pod template is not included.

use serde_json::Value;
use squall_api::intstr::IntOrString;
use squall_api::metav1::v1::LabelSelector;

use super::json::{field, items, text};
use super::storage::Claim;

/// The `spec` of a workload, with Kubernetes' defaults.
#[derive(Debug, Clone)]
pub struct WorkloadFields {
    /// `replicas`, which a DaemonSet does not have.
    pub replicas: Option<i32>,
    /// `paused`.
    pub is_paused: bool,
    /// `selector`.
    pub selector: LabelSelector,
    /// `strategy` or `updateStrategy`.
    pub update: UpdateFields,
    /// `minReadySeconds`.
    pub min_ready_seconds: i32,
    /// `progressDeadlineSeconds` of a Deployment.
    pub progress_deadline_seconds: Option<i32>,
    /// Whether `revisionHistoryLimit` keeps at least one old revision.
    pub keeps_history: bool,
    /// `volumeClaimTemplates` of a StatefulSet.
    pub claim_templates: Vec<Claim>,
    /// Whether the deletion of a StatefulSet deletes its claims.
    pub deletes_claims: bool,
}

/// The strategy of a workload. A field is zero if it does not apply to the workload's kind or strategy type.
#[derive(Debug, Clone)]
pub struct UpdateFields {
    /// `type`.
    pub method: String,
    /// `rollingUpdate.maxSurge`.
    pub max_surge: IntOrString,
    /// `rollingUpdate.maxUnavailable`.
    pub max_unavailable: IntOrString,
    /// `rollingUpdate.partition`.
    pub partition: i32,
}

impl WorkloadFields {
    pub fn read(json: &Value) -> Self {
        let spec = &json["spec"];
        let strategy = &spec[if json["kind"] == "Deployment" { "strategy" } else { "updateStrategy" }];
        Self {
            replicas: field(spec, "/replicas"),
            is_paused: field(spec, "/paused"),
            selector: field(spec, "/selector"),
            update: UpdateFields {
                method: field(strategy, "/type"),
                max_surge: field(strategy, "/rollingUpdate/maxSurge"),
                max_unavailable: field(strategy, "/rollingUpdate/maxUnavailable"),
                partition: field(strategy, "/rollingUpdate/partition"),
            },
            min_ready_seconds: field(spec, "/minReadySeconds"),
            progress_deadline_seconds: field(spec, "/progressDeadlineSeconds"),
            keeps_history: spec["revisionHistoryLimit"] != 0,
            claim_templates: items(spec, "/volumeClaimTemplates").map(Claim::read).collect(),
            deletes_claims: text(spec, "/persistentVolumeClaimRetentionPolicy/whenDeleted") == "Delete",
        }
    }
}

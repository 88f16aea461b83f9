//! Decides which fields the documents mark as required. Helm and kubectl reject a manifest that lacks one.
//!
//! Most fields that are always written to JSON are required. The exceptions are those of Kubernetes 1.36.

use squall_proto::schema::{Field, Kind, MESSAGES, Message};

/// The only timestamps that are required.
const REQUIRED_TIMES: &[(&str, &str)] = &[
    ("events.v1.Event", "eventTime"),
    ("events.v1.EventSeries", "lastObservedTime"),
    ("meta.v1.Condition", "lastTransitionTime"),
];

/// The other fields that are optional although they are always written.
const OPTIONAL: &[(&str, &str)] = &[
    ("apiextensions.v1.CustomResourceDefinitionStatus", "conditions"),
    ("apiextensions.v1.CustomResourceDefinitionStatus", "storedVersions"),
    ("apps.v1.StatefulSetOrdinals", "start"),
    ("apps.v1.StatefulSetSpec", "serviceName"),
    ("apps.v1.StatefulSetStatus", "availableReplicas"),
    ("authentication.v1.TokenRequest", "spec"),
    ("authentication.v1.TokenRequestSpec", "audiences"),
    ("authentication.v1.TokenRequestStatus", "token"),
    ("autoscaling.v2.HorizontalPodAutoscalerStatus", "currentMetrics"),
    ("batch.v1.PodFailurePolicyOnPodConditionsPattern", "status"),
    ("core.v1.AzureFilePersistentVolumeSource", "secretNamespace"),
    ("core.v1.ContainerImage", "names"),
    ("core.v1.Event", "reportingComponent"),
    ("core.v1.Event", "reportingInstance"),
    ("core.v1.GRPCAction", "service"),
    ("core.v1.NodeRuntimeHandler", "name"),
    ("core.v1.ProjectedVolumeSource", "sources"),
    ("core.v1.TypedLocalObjectReference", "apiGroup"),
    ("core.v1.TypedObjectReference", "apiGroup"),
    ("discovery.v1.EndpointSlice", "endpoints"),
    ("discovery.v1.EndpointSlice", "ports"),
    ("flowcontrol.v1.FlowSchemaSpec", "matchingPrecedence"),
    ("flowcontrol.v1.LimitedPriorityLevelConfiguration", "nominalConcurrencyShares"),
    ("flowcontrol.v1.QueuingConfiguration", "handSize"),
    ("flowcontrol.v1.QueuingConfiguration", "queueLengthLimit"),
    ("flowcontrol.v1.QueuingConfiguration", "queues"),
    ("flowcontrol.v1.ResourcePolicyRule", "namespaces"),
    ("networking.v1.IngressClassParametersReference", "scope"),
    ("networking.v1.NetworkPolicySpec", "podSelector"),
    ("policy.v1.PodDisruptionBudgetStatus", "currentHealthy"),
    ("policy.v1.PodDisruptionBudgetStatus", "desiredHealthy"),
    ("policy.v1.PodDisruptionBudgetStatus", "disruptionsAllowed"),
    ("policy.v1.PodDisruptionBudgetStatus", "expectedPods"),
    ("rbac.v1.ClusterRole", "rules"),
    ("rbac.v1.Role", "rules"),
    ("rbac.v1.RoleRef", "apiGroup"),
    ("resource.v1.AllocatedDeviceStatus", "conditions"),
    ("resource.v1.CapacityRequestPolicy", "default"),
    ("resource.v1.DeviceClaim", "requests"),
    ("resource.v1.ResourceClaimSpec", "devices"),
    ("scheduling.v1.PriorityClass", "value"),
    ("storage.v1.CSINodeDriver", "topologyKeys"),
];

pub(super) fn is_required(message: &Message, field: &Field) -> bool {
    let name = (message.name, field.json);
    match field.kind {
        Kind::Message(index) if matches!(MESSAGES[index].name, "meta.v1.Time" | "meta.v1.MicroTime") => {
            REQUIRED_TIMES.contains(&name)
        }
        _ => field.required && !OPTIONAL.contains(&name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_exception_names_a_field_that_is_always_written() {
        for (message, field) in REQUIRED_TIMES.iter().chain(OPTIONAL) {
            let found = Message::find(message).and_then(|message| message.field(field));
            assert!(found.is_some_and(|field| field.required), "{message}.{field}");
        }
    }
}

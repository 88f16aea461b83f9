//! Reads the HorizontalPodAutoscalers, and the ScaledObjects of KEDA.

use std::collections::HashMap;

use serde_json::Value;
use squall_manifest_files::target::Document;

use crate::manifests::Manifests;

/// The annotation that makes KEDA hold a workload at a number of pods.
const PAUSED_REPLICAS: &str = "/metadata/annotations/autoscaling.keda.sh~1paused-replicas";
/// The annotation that makes KEDA leave a workload alone.
const PAUSED: &str = "/metadata/annotations/autoscaling.keda.sh~1paused";
/// KEDA's default for `maxReplicaCount`.
const KEDA_MAX: i32 = 100;

/// A HorizontalPodAutoscaler, or a ScaledObject of KEDA.
#[derive(Debug, Clone)]
pub struct Autoscaler {
    /// The index of its document.
    pub document: usize,
    /// The JSON pointer of the minimum number of replicas.
    pub min_pointer: &'static str,
    /// The minimum number of replicas. It is at least 1, except when the maximum is 0.
    pub min: i32,
    /// Whether an idle workload has no pods.
    pub scales_to_zero: bool,
    /// The maximum number of replicas.
    pub max: i32,
}

/// A map from a workload's namespace, kind and name to its autoscaler.
pub type Autoscalers = HashMap<[String; 3], Autoscaler>;

/// Returns the autoscalers in the manifests.
pub fn by_workload(manifests: &Manifests) -> Autoscalers {
    let mut autoscalers = HashMap::new();
    // KEDA generates a HorizontalPodAutoscaler from each ScaledObject. If the manifests contain both, the ScaledObject
    // wins, because `accepted` lists custom kinds last.
    for index in manifests.accepted() {
        let document = manifests.document(index);
        let Some(autoscaler) = Autoscaler::new(index, document) else { continue };
        let kind = Some(document.text("/spec/scaleTargetRef/kind")).filter(|kind| !kind.is_empty());
        let namespace = document.namespace_or(&manifests.target.namespace);
        let key = [namespace, kind.unwrap_or("Deployment"), document.text("/spec/scaleTargetRef/name")];
        autoscalers.insert(key.map(str::to_owned), autoscaler);
    }
    autoscalers
}

impl Autoscaler {
    /// Reads a document. Returns `None` unless it is an autoscaler that sets the number of pods.
    fn new(index: usize, document: &Document) -> Option<Self> {
        let number = |pointer| i32::try_from(document.json.pointer(pointer).and_then(Value::as_u64)?).ok();
        let between = |min_pointer, default_min, max: i32| {
            let stated = number(min_pointer).unwrap_or(default_min);
            let scales_to_zero = stated == 0 || number("/spec/idleReplicaCount") == Some(0);
            Self { document: index, min_pointer, min: stated.max(1), scales_to_zero, max: max.max(stated).max(1) }
        };
        match (document.kind(), document.text(PAUSED_REPLICAS).parse::<u16>().map(i32::from)) {
            ("HorizontalPodAutoscaler", _) => Some(between("/spec/minReplicas", 1, number("/spec/maxReplicas")?)),
            ("ScaledObject", Ok(pods)) => Some(Self {
                document: index,
                min_pointer: PAUSED_REPLICAS,
                min: pods,
                scales_to_zero: false,
                max: pods,
            }),
            ("ScaledObject", Err(_)) if document.text(PAUSED) != "true" => {
                Some(between("/spec/minReplicaCount", 0, number("/spec/maxReplicaCount").unwrap_or(KEDA_MAX)))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::fixtures::{edited, model};

    #[test]
    fn scaled_object_decides_the_number_of_pods() {
        for (replicas, annotations, spec, expected) in [
            (3, "", "", "1 pods, up to 100, to zero: true"),
            (0, "", "minReplicaCount: 2, maxReplicaCount: 9", "2 pods, up to 9, to zero: false"),
            (3, "", "minReplicaCount: 2, idleReplicaCount: 0", "2 pods, up to 100, to zero: true"),
            (3, "autoscaling.keda.sh/paused: 'true'", "minReplicaCount: 2", "3 pods"),
            (3, "autoscaling.keda.sh/paused-replicas: '5'", "", "5 pods, up to 5, to zero: false"),
            (3, "autoscaling.keda.sh/paused-replicas: '0'", "", "its ScaledObject is paused at 0 replicas"),
        ] {
            let scaler = format!(
                "{{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {{name: a, annotations: {{{annotations}}}}}, \
                 spec: {{scaleTargetRef: {{name: web}}, {spec}}}}}"
            );
            let model = model(&edited(&[["replicas: 3", &format!("replicas: {replicas}")], ["+", &scaler]]));
            let actual = match model.workloads.first().map(|workload| (workload.replicas, &workload.autoscaler)) {
                Some((pods, Some(it))) => format!("{pods} pods, up to {}, to zero: {}", it.max, it.scales_to_zero),
                Some((pods, None)) => format!("{pods} pods"),
                None => model.skipped[0].reason.clone(),
            };
            assert_eq!(actual, expected, "{scaler}");
        }
    }
}

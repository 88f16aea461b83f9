//! Tests Argo Rollouts in a simulated cluster, together with the other controllers and an edge.

use serde_json::json;
use squall_lab::argo;
use squall_tests::runs::{Workdir, outcome, reasons};

/// Each arm replaces `STRATEGY`.
const APP: &str = "
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: web}
spec:
  replicas: 2
  workloadRef: {apiVersion: apps/v1, kind: Deployment, name: template}
  strategy: STRATEGY
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: template}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {squall.dev/cpu: 100m}}
    spec:
      terminationGracePeriodSeconds: 20
      containers:
      - name: app
        image: luksa/kubia:v1
        resources: {requests: {cpu: 100m}}
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2}
        lifecycle: {preStop: {sleep: {seconds: 15}}}
---
{apiVersion: v1, kind: Service, metadata: {name: main}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: next}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
";
const ROUTED: &str = "
    canary:
      stableService: main
      canaryService: next
      canaryMetadata: {labels: {role: canary}}
      trafficRouting: {plugins: {argoproj-labs/gatewayAPI: {httpRoute: web}}}
      steps: [{setWeight: 20}, {pause: {}}, {setWeight: 50}, {pause: {duration: 1h}}]";

const SCENARIO: &str = r#"
name: argo
title: Argo Rollouts
explain: Each strategy is updated, and no request fails.
arms:
- name: routed
  steps:
  - apply: DEFINITIONS
  - barrier: defined
  - ctl: apply -f routed.yaml
  - apply:
      apiVersion: gateway.networking.k8s.io/v1
      kind: HTTPRoute
      metadata: {name: web}
      spec: {rules: [{backendRefs: [{name: main, port: 8080}, {name: next, port: 8080}]}]}
  - await: {argoRollout: {name: web}}
  - load: {service: main, port: 8080, rate: 20, edge: {}}
  - ctl: set image deployment template app=luksa/kubia:v2
  - await: {argoRollout: {name: web, is: paused}}
  - await: {all: [{served: {version: v2, requests: ">=3"}}, {pods: {labels: {role: canary}, ready: 1}}]}
  - ABORT
  - await: {argoRollout: {name: web, is: aborted}}
  - ctl: patch rollout web --subresource=status --type=merge -p '{"status":{"abort":false}}'
  - fault: {kill: controller-leader}
    for: 1s
  - await: {argoRollout: {name: web, image: "luksa/kubia:v2", promote: true}}
  - await: {pods: {labels: {role: canary}, active: 0}}
- name: blue-green
  steps:
  - barrier: defined
  - ctl: apply -f blue-green.yaml
  - await: {argoRollout: {name: web}}
  - load: {service: main, rate: 20}
  - ctl: set image deployment template app=luksa/kubia:v2
  - await: {argoRollout: {name: web, is: paused}}
  - await: {served: {version: v2, requests: 0}}
  - await: {argoRollout: {name: web, image: "luksa/kubia:v2", promote: true}}
- name: basic
  steps:
  - barrier: defined
  - ctl: apply -f basic.yaml
  - apply:
    - apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: web}
      spec: {scaleTargetRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: web}, maxReplicas: 3}
    - apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: {name: web}
      spec: {selector: {matchLabels: {app: web}}, maxUnavailable: 1}
  - await: {objects: {kind: PodDisruptionBudget, where: "object.status.expectedPods == 3 && object.status.disruptionsAllowed == 1"}}
  - drain: node-0
  - heal: node-0
  - ctl: set resources deployment template --requests=cpu=1000
  - {await: {argoRollout: {name: web}}, failFast: true, optional: true}
  - ctl: delete rollout web
  - await: {pods: {active: 0}}
"#;

#[tokio::test]
async fn rollouts_work_with_routes_autoscalers_budgets_and_garbage_collection() {
    let dir = Workdir::new();
    let blue_green = "{blueGreen: {activeService: main, previewService: next, autoPromotionEnabled: false}}";
    for (name, strategy) in [("routed", ROUTED), ("blue-green", blue_green), ("basic", "{canary: {}}")] {
        std::fs::write(dir.path().join(format!("{name}.yaml")), APP.replace("STRATEGY", strategy)).unwrap();
    }
    let definitions = json!([argo::rollout_definition(), argo::http_route_definition()]).to_string();
    let scenario =
        SCENARIO.replace("DEFINITIONS", &definitions).replace("ABORT", &json!(argo::abort("web")).to_string());
    std::fs::write(dir.path().join("argo.yaml"), scenario).unwrap();
    let record = &dir.simulate("chaos run argo.yaml").await.records[0];
    assert_eq!(outcome(record), "pass", "{}", reasons(record));
    assert!(record.to_string().contains("the rollout is blocked: web is Progressing"), "{record:#}");
}

//! Tests `squall test` on workloads whose routes, load balancers and Services have mistakes.

use anyhow::Context;
use serde_json::Value;
use squall_tests::Ctl;

use crate::SERIAL;

/// A workload that follows all recommendations for a rollout, and its Service. Each test app replaces `NAME`.
const APP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: NAME, component: server}}
  template:
    metadata:
      labels: {app: NAME, component: server}
      annotations: {squall.dev/on-sigterm: finish}
    spec:
      terminationGracePeriodSeconds: 120
      containers:
      - name: app
        image: shop/NAME:1
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: NAME, namespace: shop}
spec: {selector: {app: NAME}, ports: [{port: 80, targetPort: 8080}]}
---
";
/// What surrounds the apps. Only `careful` has no mistake, although its route has much that the test cluster lacks.
const SURROUNDINGS: &str = "
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: shop}
spec:
  parentRefs: [{name: public, namespace: gateways}]
  hostnames: [shop.example.com]
  rules:
  - matches: [{path: {value: /old}}]
    filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]
  - matches: [{path: {value: /careful}}]
    backendRefs: [{name: careful, port: 80, weight: 1}, {name: not-in-these-files, port: 80, weight: 9}]
  - matches: [{path: {value: /misrouted}}]
    backendRefs: [{name: misrouted, port: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: ungated
  namespace: shop
  annotations: {alb.ingress.kubernetes.io/target-type: ip}
spec:
  ingressClassName: alb
  defaultBackend: {service: {name: ungated, port: {number: 80}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker, namespace: shop}
spec:
  selector: {matchLabels: {app: shared, component: worker}}
  template:
    metadata: {labels: {app: shared, component: worker}}
    spec: {containers: [{name: worker, image: 'shop/shared:1', args: [work]}]}
";

#[tokio::test]
async fn mistakes_in_front_of_the_pods_are_found_and_their_fixes_verified() {
    let _serial = SERIAL.lock().await;
    let app = |name: &str| APP.replace("NAME", name);
    let manifests = [
        app("careful"),
        app("misrouted"),
        // The hook is long enough for the load balancer, so only the gate is missing.
        app("ungated").replace("seconds: 5", "seconds: 80"),
        app("shared"),
        app("unready").replace("spec: {selector", "spec: {publishNotReadyAddresses: true, selector"),
        SURROUNDINGS.to_owned(),
    ];
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("k8s.yaml"), manifests.concat()).unwrap();
    std::fs::write(dir.path().join("squall.yaml"), "apps: {worker: {users: false}}").unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("test k8s.yaml -o json --only rollout").await.unwrap();
    let report: Value = serde_json::from_str(&output.stdout).with_context(|| format!("{output:?}")).unwrap();

    let errors = report["findings"].as_array().unwrap().iter().filter(|finding| finding["severity"] == "error");
    let describe = |finding: &Value| {
        let [workload, rule] = ["workload", "rule"].map(|field| finding[field].as_str().unwrap_or_default());
        format!("{workload}: {rule}{}", if finding["fix"].is_object() { "" } else { " without a fix" })
    };
    let mut errors: Vec<String> = errors.map(describe).collect();
    errors.sort();
    let expected =
        ["misrouted: route", "shared: shared-selector", "ungated: readiness-gate", "unready: not-ready-addresses"];
    assert_eq!(errors, expected, "{report:#}");
    assert_eq!(output.code, 1);
    assert!(report["assumed"].to_string().contains("the controller of HTTPRoute shop is unknown"), "{report:#}");
}

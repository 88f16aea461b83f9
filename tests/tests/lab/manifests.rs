//! Tests manifests as a user does, who has mistakes in them.

use serde_json::Value;
use squall_tests::Ctl;

use crate::ALONE;

/// All pods of `web` end before a new one starts; nobody can reach `api`; nobody takes `typo`.
const SHOP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  strategy:
    type: Recreate
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:1
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers:
      - {name: api, image: 'shop/api:1', ports: [{containerPort: 9000}], readinessProbe: {tcpSocket: {port: 9000}}}
---
apiVersion: v1
kind: Service
metadata: {name: api}
spec:
  selector: {app: api}
  ports:
  - port: 80
    targetPort: 9001
---
apiVersion: v1
kind: ConfigMap
metadata: {name: typo}
dta: {a: b}
";

#[tokio::test]
async fn a_service_that_selects_no_pod_fails_though_no_request_is_lost() {
    let _alone = ALONE.lock().await;
    let folder = tempfile::tempdir().unwrap();
    let service = "{apiVersion: v1, kind: Service, metadata: {name: web-svc}, spec: {selector: {app: wep}, ports: [{port: 8080}]}}";
    std::fs::write(folder.path().join("web.yaml"), format!("{}---\n{service}", SHOP.split("---").next().unwrap()))
        .unwrap();
    let output = Ctl::in_folder(folder.path()).unwrap().run("test web.yaml --only undo").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("selector: {app: web}"), "{output:?}");
}

#[tokio::test]
async fn mistakes_in_manifests_are_found_by_what_users_see_and_mended_with_proof() {
    let _alone = ALONE.lock().await;
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("shop.yaml"), SHOP).unwrap();
    let ctl = Ctl::in_folder(folder.path()).unwrap();
    let output = ctl.run("test shop.yaml --only rollout -o json --sarif out.sarif --report out.html").await.unwrap();
    assert_eq!(output.code, 1, "{}{}", output.stdout, output.stderr);
    let told: Value = serde_json::from_str(&output.stdout).unwrap();
    let mends = told["mends"].as_array().unwrap();
    let found = mends.iter().map(|mend| {
        let text = |field: &str| mend[field].as_str().unwrap();
        (
            text("rule"),
            text("file"),
            mend["line"].as_u64().unwrap(),
            text("change"),
            mend["isProven"].as_bool().unwrap(),
        )
    });
    let expected = [
        ("strategy", "shop.yaml", 7, "strategy: {type: RollingUpdate}", true),
        ("target-port", "shop.yaml", 43, "targetPort: 9000", true),
    ];
    assert_eq!(found.collect::<Vec<_>>(), expected, "{told:#}");
    assert_eq!(told["refused"][0][0], "shop.yaml:48", "{told:#}");
    let rows = &told["apps"][0]["rows"][0];
    assert!(rows["lost"].as_u64() > Some(0) && rows["causes"][0]["breaker"] == "gap", "{told:#}");
    assert!(told["apps"][1]["unsettled"].is_string(), "{told:#}");
    let sarif: Value =
        serde_json::from_str(&std::fs::read_to_string(folder.path().join("out.sarif")).unwrap()).unwrap();
    let lines = sarif["runs"][0]["results"].as_array().unwrap().iter();
    let lines = lines.map(|result| result["locations"][0]["physicalLocation"]["region"]["startLine"].as_u64().unwrap());
    assert!(lines.take(3).eq([7, 43, 48]), "{sarif:#}");
    assert!(std::fs::read_to_string(folder.path().join("out.html")).unwrap().contains("shop.yaml:7"));
}

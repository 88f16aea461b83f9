//! Breaks one link of a request's path at a time. `squall why` must name that link in the cluster, `squall test` must
//! name it in the files, and the first fix must restore the requests. A fix for a rollout must keep them.

use serde_json::Value;

use crate::ingress::{address_of, wait_for_response};
use crate::verified_fixes::Shop;

const URL: &str = "https://shop.example/cart";
const APP: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web, role: server}}
  template:
    metadata: {labels: {app: web, role: server}}
    spec: {containers: [{name: app, image: 'luksa/kubia:v1', ports: [{name: http, containerPort: 8080}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: storefront}
spec: {selector: {app: web, role: server}, ports: [{port: PORT, targetPort: http}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  ingressClassName: nginx
  rules:
  - host: shop.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: storefront, port: {number: PORT}}}}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: only-http}
spec: {podSelector: {matchLabels: {app: web}}, ingress: [{ports: [{port: 8080}]}]}
";

/// A mistake in `APP`, with the root cause of `squall why` and the rule of `squall test`.
struct Mistake {
    right: &'static str,
    wrong: &'static str,
    root: &'static str,
    rule: &'static str,
}

const MISTAKES: [Mistake; 6] = [
    Mistake { right: "name: storefront,", wrong: "name: storefrnot,", root: "service/storefrnot", rule: "route" },
    Mistake { right: "number: PORT", wrong: "number: 81", root: "service/storefront", rule: "route" },
    Mistake { right: "server}, ports", wrong: "sever}, ports", root: "service/storefront", rule: "selector" },
    Mistake { right: "targetPort: http", wrong: "targetPort: web", root: "service/storefront", rule: "target-port" },
    Mistake { right: "targetPort: http", wrong: "targetPort: 81", root: "service/storefront", rule: "target-port" },
    Mistake { right: "{port: 8080}", wrong: "{port: PORT}", root: "networkpolicy", rule: "network-policy" },
];

#[tokio::test]
async fn broken_link_is_named_by_why_and_by_test() {
    const SEED: u64 = 1;
    let mut random = fastrand::Rng::with_seed(SEED);
    let mut mistakes = MISTAKES;
    random.shuffle(&mut mistakes);
    let port = random.u16(1024..8000).to_string();
    let shop = Shop::with_nodes(1).await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("shop.yaml").display().to_string();
    let apply = async |manifests: &str| {
        std::fs::write(&file, manifests.replace("PORT", &port)).unwrap();
        shop.run(&format!("apply -f {file}")).await;
    };
    apply(APP).await;
    let address = address_of(&shop.ctl, "ingress shop -n shop").await.unwrap();
    wait_for_response(address, "shop.example", "This is v1").await;
    for Mistake { right, wrong, root, rule } in mistakes {
        let healthy: Value = serde_json::from_str(&shop.run(&format!("why {URL} -o json")).await).unwrap();
        assert!(healthy["outlook"] == "complete" && healthy["otherCauses"][0].is_null(), "{healthy}");

        let purpose = format!("{wrong}, seed {SEED}");
        apply(&APP.replace(right, wrong)).await;
        wait_for_response(address, "shop.example", "squall-edge-failure").await;
        let tested = shop.ctl.run(&format!("test {file} --only rollout")).await.unwrap();
        assert!(tested.stdout.contains(&format!("[{rule}]")), "{purpose}: {tested:?}");
        assert!(shop.run("why").await.contains(root), "{purpose}");
        shop.fix_root(URL, root, &purpose).await;
        wait_for_response(address, "shop.example", "This is v1").await;
    }
    for (args, error) in
        [("https://shpo.example", "did you mean shop.example?"), ("https://shop.example --wait", "URL")]
    {
        let output = shop.ctl.run(&format!("why {args}")).await.unwrap();
        assert!(output.code == 1 && output.stderr.contains(error), "{output:?}");
    }
}

#[tokio::test]
async fn fix_is_verified_only_if_requests_succeed() {
    let shop = Shop::with_nodes(1).await;
    let serving_on = |port: u16| {
        format!("containers: [{{name: app, image: 'shop/web:{port}', ports: [{{name: http, containerPort: {port}}}]}}]")
    };
    shop.deploy("Deployment", "", &serving_on(8080)).await;
    shop.run("rollout status deploy/web").await;
    shop.deploy("Deployment", "paused: true", &serving_on(9090)).await;
    // The target port fits both revisions, neither revision, or only the old one.
    for (target_port, expected) in [
        ("http", "Fix (verified in a simulation): resume"),
        ("7070", "the rollout completed, but requests to service/web would still fail"),
        ("8080", "do not resume the rollout yet: 100% of the requests to service/web would fail"),
    ] {
        let spec = format!("spec: {{selector: {{app: web}}, ports: [{{port: 80, targetPort: {target_port}}}]}}");
        shop.apply("v1", "Service", "web", &spec).await;
        let output = shop.ctl.wait_for_text("why deploy/web -n shop", expected).await.unwrap();
        assert_eq!(output.contains("(verified"), target_port == "http", "{output}");
        assert_eq!(output.contains("rollout resume deployment"), target_port != "8080", "{output}");
    }
}

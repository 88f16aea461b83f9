//! Tests that Ingresses and Gateway API route requests in a running cluster.

use std::net::SocketAddr;
use std::time::Duration;

use squall_server::ports;
use squall_tests::{Ctl, Lab, holds, wait_for};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

const APP: &str = "
apiVersion: v1
kind: Service
metadata: {name: VERSION}
spec: {selector: {app: VERSION}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: VERSION, labels: {app: VERSION}}
spec: {containers: [{name: app, image: 'luksa/kubia:VERSION'}]}
---
";

const INGRESSES: &str = "
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: foreign}
spec:
  ingressClassName: haproxy
  rules: [{host: foreign.example}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  ingressClassName: alb
  rules:
  - host: shop.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: v1, port: {name: http}}}}]}
";

const DEFINITION: &str = "
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: PLURAL.gateway.networking.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
spec:
  group: gateway.networking.k8s.io
  scope: Namespaced
  names: {kind: KIND, plural: PLURAL}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
";

const GATEWAY: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public}
spec: {gatewayClassName: eg, listeners: [{name: http, protocol: HTTP, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: beta}
spec:
  parentRefs: [{name: public}]
  hostnames: [beta.example]
  rules: [{backendRefs: [{name: v1, port: 80, weight: 0}, {name: v2, port: 80}]}]
";

const POLICY: &str = "
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny}
spec: {podSelector: {matchLabels: {app: v2}}}
";

async fn get(address: SocketAddr, host: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(format!("GET / HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n").as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}

/// Waits until an Ingress has an address.
pub async fn address_of(ctl: &Ctl, ingress: &str) -> anyhow::Result<SocketAddr> {
    let entry = ".status.loadBalancer.ingress[0]";
    let query = format!("get {ingress} -o jsonpath={{{entry}.ip}}:{{{entry}.ports[0].port}}");
    let address = ctl.wait_for_output(&query, |text| text.trim().parse::<SocketAddr>().is_ok()).await?;
    Ok(address.trim().parse()?)
}

pub async fn wait_for_response(address: SocketAddr, host: &str, text: &str) {
    let has_text = || async {
        let response = get(address, host).await.unwrap_or_else(|error| error.to_string());
        holds(response.contains(text), response)
    };
    let waited = wait_for(&format!("{host} to respond with {text:?}"), has_text).await;
    assert!(waited.is_ok(), "{waited:?}");
}

#[tokio::test]
async fn ingress_and_gateway_route_requests_without_controller_managers() {
    let lab = Lab::with_size(1, 2, 1).await.unwrap();
    let ctl = lab.ctl().unwrap();
    lab.create(&(["v1", "v2"].map(|version| APP.replace("VERSION", version)).concat() + INGRESSES)).await.unwrap();
    let address = address_of(&ctl, "ingress shop").await.unwrap();
    wait_for_response(address, "shop.example", "This is v1").await;
    wait_for_response(address, "other.example", "squall-edge-failure: no-route").await;

    let definitions = [("Gateway", "gateways"), ("HTTPRoute", "httproutes")]
        .map(|(kind, plural)| DEFINITION.replace("KIND", kind).replace("PLURAL", plural));
    for manifest in [definitions.concat().as_str(), GATEWAY] {
        let is_applied = || async {
            let applied = ctl.run_with_input("apply -f -", manifest).await.unwrap();
            holds(applied.code == 0, applied.stderr)
        };
        wait_for("the manifest to apply", is_applied).await.unwrap();
    }
    let ip = address.ip().to_string();
    ctl.wait_for_text("get gateway public -o jsonpath={.status.addresses[0].value}", &ip).await.unwrap();
    ctl.wait_for_text("get httproute beta -o jsonpath={.status.parents[0].conditions[0].type}", "Accepted")
        .await
        .unwrap();
    wait_for_response(address, "beta.example", "This is v2").await;
    let foreign = ctl.succeed("get ingress foreign -o json").await.unwrap().stdout;
    assert!(!foreign.contains(&ip), "another controller's Ingress got the address: {foreign}");

    ctl.succeed("fault kill controller-managers").await.unwrap();
    wait_for_response(address, "shop.example", "This is v1").await;
    lab.create(POLICY).await.unwrap();
    wait_for_response(address, "beta.example", "squall-edge-failure: blocked").await;
}

#[tokio::test]
async fn broken_node_gets_no_requests_for_a_service_or_an_ingress() {
    const REQUESTS: usize = 30;
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    let ctl = lab.ctl().unwrap();
    ctl.succeed("cordon node-1").await.unwrap();
    lab.create(&(APP.replace("VERSION", "v1") + INGRESSES)).await.unwrap();
    let service = ctl.succeed("get service v1 -o jsonpath={.spec.clusterIP}:80").await.unwrap().stdout;
    let addresses = [ports::locate(service.trim().parse().unwrap()), address_of(&ctl, "ingress shop").await.unwrap()];
    let serves_all = || async {
        for address in addresses.repeat(REQUESTS) {
            let response = timeout(Duration::from_secs(1), get(address, "shop.example")).await;
            holds(
                matches!(&response, Ok(Ok(text)) if text.contains("This is v1")),
                format!("{address}: {response:?}"),
            )?;
        }
        Ok::<(), String>(())
    };
    for fault in ["kill kubelet-1", "pause node-1", "cut node-1 any", "pause controller-managers"] {
        ctl.succeed(&format!("fault {fault}")).await.unwrap();
        if fault.starts_with("kill") {
            // The new pod has another address.
            ctl.succeed("delete pod v1").await.unwrap();
            ctl.succeed("run v1 --image=luksa/kubia:v1 --labels=app=v1").await.unwrap();
        }
        wait_for(fault, serves_all).await.unwrap();
        ctl.succeed("fault heal --all").await.unwrap();
    }
    // node-1 is back in the load balancer, or the address would now be closed.
    ctl.succeed("fault kill node-0").await.unwrap();
    wait_for_response(addresses[1], "other.example", "squall-edge-failure: no-route").await;
}

//! Tests how clients reach pods and Services: the address range, the proxy, and admission of connections.

use http_body_util::BodyExt;
use serde_json::json;

use crate::pod_server::{self, POD_ADDRESS};
use crate::server::Server;

const PROXY: &str = "/api/v1/namespaces/rest/services/https:backend:443/proxy";

#[tokio::test]
async fn default_service_cidr_shows_the_range() {
    let found = Server::start().await.read("/apis/networking.k8s.io/v1/servicecidrs/kubernetes", &[]).await;
    assert_eq!(found["spec"]["cidrs"], json!(["127.64.0.0/20"]));
    assert_eq!(found["status"]["conditions"][0]["status"], "True");
}

#[tokio::test]
async fn https_proxy_rewrites_links_and_claims_no_identity() {
    let server = Server::start().await;
    pod_server::start(&server, POD_ADDRESS).await;
    for (path, code, location) in [("?a=b", 301, "/?a=b"), ("/moved", 307, "/page")] {
        let response = server.get(&format!("{PROXY}{path}"), &[]).await;
        assert_eq!(response.status(), code);
        assert_eq!(response.headers()["location"], format!("{PROXY}{location}"));
    }
    let page = server.get(&format!("{PROXY}/page"), &[]).await;
    assert_eq!(page.headers()["front-proxy"], "0");
    assert_eq!(page.collect().await.unwrap().to_bytes(), format!("<a href='{PROXY}/next'>"));
    assert_eq!(server.read(&format!("{PROXY}/"), &[("x-remote-user", "admin")]).await, json!([]));
}

#[tokio::test]
async fn admission_sees_the_parameters_of_a_connection() {
    let server = Server::start().await;
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CONNECT"], "resources": ["pods/*"]});
    let validation = json!({"messageExpression": "request.kind.kind + ' ' + object.kind",
        "expression": "has(object.command) && object.command == ['ls', '/'] && !has(object.tty)"});
    for (plural, spec) in [
        ("policies", json!({"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]})),
        ("policybindings", json!({"policyName": "a", "validationActions": ["Deny"]})),
    ] {
        let path = format!("/apis/admissionregistration.k8s.io/v1/validatingadmission{plural}");
        server.create(&path, json!({"metadata": {"name": "a"}, "spec": spec})).await;
    }
    for (path, denied) in [
        ("exec?command=ls&command=/&tty=false", None),
        ("exec?command=ls&command=/&tty=true", Some("PodExecOptions")),
        ("attach", Some("PodAttachOptions")),
        ("portforward?ports=80", Some("PodPortForwardOptions")),
        ("proxy/a", Some("PodProxyOptions")),
    ] {
        let status = server.read(&format!("/api/v1/namespaces/rest/pods/a/{path}"), &[]).await;
        let reason = status["message"].as_str().unwrap().split("denied request: ").nth(1);
        assert_eq!(reason, denied.map(|kind| format!("{kind} {kind}")).as_deref(), "{status}");
    }
}

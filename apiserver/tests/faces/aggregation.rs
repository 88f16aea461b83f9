//! Tests APIServices, and requests to an extension apiserver.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use squall_apiserver::aggregation::monitor_availability;
use squall_platform::task;

use crate::pod_server::{self, POD_ADDRESS};
use crate::server::Server;

const API_SERVICES: &str = "/apis/apiregistration.k8s.io/v1/apiservices";
const GROUP: &str = "sea.example.com";
const FISH: &str = "/apis/sea.example.com/v1/fish";
const REASON: &str = "/status/conditions/0/reason";

async fn start() -> Server {
    let server = Server::start().await;
    let registry = server.registry.clone();
    task::spawn(async move { tokio::join!(monitor_availability(&registry), registry.run_definition_reconciler()) });
    server
}

fn api_service(group: &str, version: &str) -> Value {
    json!({"metadata": {"name": format!("{version}.{group}")}, "spec": {"group": group, "version": version,
        "groupPriorityMinimum": 100, "versionPriority": 1, "service": {"namespace": "rest", "name": "backend"}}})
}

/// Returns the preferred version of a group in aggregated discovery.
async fn discover(server: &Server, group: &str) -> Option<Value> {
    let accept = ("accept", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList");
    let list = server.read("/apis", &[accept]).await;
    let found = list["items"].as_array().unwrap().iter().find(|item| item["metadata"]["name"] == group);
    found.map(|item| item["versions"][0].clone())
}

#[tokio::test]
async fn trusted_backend_gets_authorized_requests_with_the_callers_identity() {
    let server = start().await;
    let certificate = pod_server::start(&server, POD_ADDRESS).await;
    let path = format!("{API_SERVICES}/v1.{GROUP}");
    let mut api = api_service(GROUP, "v1");
    api["spec"]["caBundle"] = BASE64_STANDARD.encode(&server.registry.front_proxy().unwrap().ca).into();
    server.create(API_SERVICES, api).await;
    server.wait_for(&path, REASON, "FailedDiscoveryCheck").await;
    server.patch(&path, json!({"spec": {"caBundle": BASE64_STANDARD.encode(certificate)}})).await;
    server.wait_for(&path, REASON, "Passed").await;

    assert_eq!(discover(&server, GROUP).await.unwrap()["resources"][0]["resource"], "fish");
    assert_eq!(server.read("/apis/sea.example.com/v1", &[]).await["resources"][0]["name"], "fish");
    assert_eq!(server.get("/openapi/v3/apis/sea.example.com/v1", &[]).await.headers()["front-proxy"], "1");
    let headers = [
        ("impersonate-group", "system:masters"),
        ("impersonate-user", "eve"),
        ("authorization", "Bearer secret"),
        ("x-remote-user", "admin"),
        ("x-remote-group", "admins"),
        ("x-remote-extra-scope", "all"),
    ];
    let expected = ["x-remote-group: system:authenticated", "x-remote-group: system:masters", "x-remote-user: eve"];
    assert_eq!(server.read(FISH, &headers).await, json!(expected));
    assert_eq!(server.get(FISH, &headers[1..]).await.status(), 403);
    assert_eq!(server.get(&format!("{FISH}/moved"), &[]).await.status(), 503);
    let mut watch = server.get(&format!("{FISH}?watch=1"), &[]).await;
    assert_eq!(watch.frame().await.unwrap().unwrap().into_data().unwrap(), "event");
}

#[tokio::test]
async fn backend_that_is_not_a_pod_is_unavailable_and_breaks_no_other_api() {
    let server = start().await;
    pod_server::start(&server, "127.64.255.1").await;
    for (group, version, reason) in [(GROUP, "v1", "FailedDiscoveryCheck"), ("metrics.k8s.io", "v1beta1", "Local")] {
        let mut api = api_service(group, version);
        api["spec"]["insecureSkipTLSVerify"] = true.into();
        server.create(API_SERVICES, api).await;
        let path = format!("{API_SERVICES}/{version}.{group}");
        server.wait_for(&path, REASON, reason).await;
        assert!(server.read(&path, &[]).await.to_string().contains("is not a pod address"));
    }
    assert_eq!(server.get(FISH, &[]).await.status(), 503);
    assert_eq!(discover(&server, GROUP).await, None);
    assert_eq!(discover(&server, "metrics.k8s.io").await.unwrap()["freshness"], "Current");
    assert_eq!(server.get("/apis/metrics.k8s.io/v1beta1/nodes", &[]).await.status(), 200);
}

#[tokio::test]
async fn local_api_services_follow_the_served_groups() {
    const CRDS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    let server = start().await;
    let version =
        json!({"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}});
    let spec =
        json!({"group": GROUP, "scope": "Cluster", "names": {"plural": "fish", "kind": "Fish"}, "versions": [version]});
    server.create(CRDS, json!({"metadata": {"name": "fish.sea.example.com"}, "spec": spec})).await;
    for name in ["v1.", "v2.autoscaling", "v1.sea.example.com"] {
        server.wait_for(&format!("{API_SERVICES}/{name}"), REASON, "Local").await;
    }
    server.send("DELETE", &format!("{CRDS}/fish.{GROUP}"), "application/json", "").await;
    server.wait_for(&format!("{API_SERVICES}/v1.{GROUP}"), "/reason", "NotFound").await;
}

#[tokio::test]
async fn invalid_api_services_are_rejected() {
    let server = Server::start().await;
    for (spec, field) in [
        (json!({"version": "v2"}), "metadata.name"),
        (json!({"versionPriority": 1001}), "spec.versionPriority"),
        (json!({"caBundle": "eA=="}), "spec.caBundle"),
        (json!({"service": {"name": "a"}}), "spec.service.namespace"),
        (json!({"service": {"namespace": "a", "name": "a", "port": 0}}), "spec.service.port"),
    ] {
        let patch = json!({"spec": spec}).to_string();
        let (_, status) =
            server.http("PATCH", &format!("{API_SERVICES}/v1.apps"), "application/merge-patch+json", patch).await;
        assert_eq!(status["details"]["causes"][0]["field"], field, "{status}");
    }
}

#[tokio::test]
async fn reader_role_allows_a_list_only_of_its_config_map() {
    let server = Server::start().await;
    let binding = json!({"metadata": {"name": "a"}, "subjects": [{"kind": "User", "name": "eve"}],
        "roleRef": {"kind": "Role", "name": "extension-apiserver-authentication-reader"}});
    server.create("/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system/rolebindings", binding).await;
    for (selector, code) in [
        ("metadata.name=extension-apiserver-authentication", 200),
        ("metadata.name=extension-apiserver-authentication&watch=1", 200),
        ("metadata.name!=extension-apiserver-authentication", 403),
        ("metadata.name=other", 403),
        ("", 403),
    ] {
        let path = format!("/api/v1/namespaces/kube-system/configmaps?fieldSelector={selector}");
        assert_eq!(server.get(&path, &[("impersonate-user", "eve")]).await.status(), code, "{selector}");
    }
}

#[tokio::test]
async fn quota_on_config_maps_does_not_fail_the_bootstrap() {
    let server = Server::start().await;
    let quota = json!({"metadata": {"name": "a"}, "spec": {"hard": {"configmaps": "0"}}});
    server.create("/api/v1/namespaces/kube-system/resourcequotas", quota).await;
    let map = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication";
    assert_eq!(server.send("DELETE", map, "application/json", "").await.status(), 200);
    server.registry.bootstrap().await.unwrap();
}

//! Tests of the exact responses that Kubernetes' own clients rely on.

use std::time::Duration;

use axum::body::Body;
use futures_util::StreamExt;
use http_body_util::BodyExt;
use serde_json::{Value, json};

use super::server::Server;

const JSON: &str = "application/json";

/// Generated clients add a trailing slash to paths, so it must be accepted.
#[tokio::test]
async fn trailing_slash_in_path_is_ignored() {
    let server = Server::start().await;
    for (path, expected) in [
        ("/version/", 200),
        ("/api/v1/pods/", 200),
        ("/api/v1/namespaces/rest/", 200),
        ("/livez/ping", 200),
        ("/readyz/etcd", 200),
        ("/readyz?verbose&exclude=etcd", 200),
        ("/livez/nosuch", 404),
    ] {
        let (code, response) = server.http("GET", path, JSON, Body::empty()).await;
        assert_eq!(code, expected, "{path}: {response}");
    }
}

#[tokio::test]
async fn put_with_uid_does_not_recreate_deleted_object() {
    let server = Server::start().await;
    let path = "/apis/coordination.k8s.io/v1/namespaces/rest/leases/leader";
    let lease = |uid: &str| json!({"metadata": {"name": "leader", "uid": uid}, "spec": {"holderIdentity": "a"}});
    let (code, rejected) = server.http("PUT", path, JSON, lease("1-2").to_string()).await;
    let message = rejected["message"].as_str().unwrap_or_default();
    let expected = "Precondition failed: UID in precondition: 1-2, UID in object meta: ";
    assert!(code == 409 && message.ends_with(expected), "{code} {rejected}");
    assert_eq!(server.http("PUT", path, JSON, lease("").to_string()).await.0, 201);
    let map = json!({"metadata": {"name": "m", "uid": "1-2"}}).to_string();
    assert_eq!(server.http("PUT", "/api/v1/namespaces/rest/configmaps/m", JSON, map).await.0, 404);
}

#[tokio::test]
async fn legacy_bindings_resource_binds_pod() {
    let server = Server::start().await;
    let pods = "/api/v1/namespaces/rest/pods";
    let pod = json!({"metadata": {"name": "web"}, "spec": {"containers": [{"name": "web", "image": "a"}]}});
    let (code, response) = server.http("POST", pods, JSON, pod.to_string()).await;
    assert_eq!(code, 201, "{response}");
    let bindings = "/api/v1/namespaces/rest/bindings";
    let binding = json!({"metadata": {"name": "web", "annotations": {"by": "me"}}, "target": {"name": "node-1"}});
    let (code, response) = server.http("POST", bindings, JSON, binding.to_string()).await;
    assert_eq!((code, &response["kind"], &response["status"]), (201, &json!("Status"), &json!("Success")));
    let (_, bound) = server.http("GET", &format!("{pods}/web"), JSON, Body::empty()).await;
    assert_eq!((&bound["spec"]["nodeName"], &bound["metadata"]["annotations"]["by"]), (&json!("node-1"), &json!("me")));
    let (code, response) = server.http("POST", bindings, JSON, binding.to_string()).await;
    assert!(code == 409 && response["message"].as_str().unwrap().contains("already assigned to node"), "{response}");
    assert_eq!(server.http("GET", bindings, JSON, Body::empty()).await.0, 405);
}

/// Reads the first events of a watch that begins with all objects.
async fn first_events(server: &Server, query: &str, count: usize) -> Vec<Value> {
    let path = format!("/api/v1/namespaces?watch=1&fieldSelector=metadata.name%3Drest&{query}");
    let mut chunks = server.send("GET", &path, JSON, Body::empty()).await.into_body().into_data_stream();
    let mut text = Vec::new();
    while text.iter().filter(|byte| **byte == b'\n').count() < count {
        text.extend_from_slice(&chunks.next().await.unwrap().unwrap());
    }
    let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    lines.map(|line| serde_json::from_slice(line).unwrap()).collect()
}

#[tokio::test]
async fn watch_marks_end_of_initial_events() {
    let server = Server::start().await;
    for query in [
        "allowWatchBookmarks=1",
        "allowWatchBookmarks=1&resourceVersion=0",
        "allowWatchBookmarks=1&sendInitialEvents=1&resourceVersionMatch=NotOlderThan",
    ] {
        let events = first_events(&server, query, 2).await;
        assert_eq!((&events[0]["type"], &events[1]["type"]), (&json!("ADDED"), &json!("BOOKMARK")), "{query}");
        let mark = &events[1]["object"]["metadata"]["annotations"]["k8s.io/initial-events-end"];
        assert_eq!(mark, "true", "{query}");
    }
}

/// Runs an apiserver without controllers, as operator tests do.
#[tokio::test]
async fn crd_lifecycle_needs_no_controller_manager() {
    let server = Server::start().await;
    let registry = server.registry.clone();
    let reconciler = squall_platform::task::spawn(async move { registry.run_definition_reconciler().await });
    let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    let version =
        json!({"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}});
    let definition = json!({"metadata": {"name": "boxes.example.com"}, "spec": {"group": "example.com",
        "scope": "Namespaced", "names": {"plural": "boxes", "kind": "Box"}, "versions": [version]}});
    let (code, response) = server.http("POST", definitions, JSON, definition.to_string()).await;
    assert_eq!(code, 201, "{response}");
    let boxes = "/apis/example.com/v1/namespaces/rest/boxes";
    let held =
        json!({"apiVersion": "example.com/v1", "kind": "Box", "metadata": {"name": "a", "finalizers": ["b.c/d"]}});
    let deadline = tokio::time::Instant::now() + Duration::from_secs(30);
    // Retry until the kind is established.
    while server.http("POST", boxes, JSON, held.to_string()).await.0 != 201 {
        assert!(tokio::time::Instant::now() < deadline, "the custom kind was not established in time");
        tokio::task::yield_now().await;
    }
    let definition_path = format!("{definitions}/boxes.example.com");
    assert_eq!(server.http("DELETE", &definition_path, JSON, Body::empty()).await.0, 200);
    let remove_finalizers = json!({"metadata": {"finalizers": null}}).to_string();
    let mut is_held = true;
    loop {
        let (code, current) = server.http("GET", &definition_path, JSON, Body::empty()).await;
        let reasons = current["status"]["conditions"].to_string();
        if is_held && reasons.contains("InstanceDeletionInProgress") {
            is_held = false;
            // The CRD waits for the object, so remove the object's finalizer.
            let (code, _) = server
                .http("PATCH", &format!("{boxes}/a"), "application/merge-patch+json", remove_finalizers.clone())
                .await;
            assert_eq!(code, 200);
        }
        if code == 404 {
            break;
        }
        assert!(tokio::time::Instant::now() < deadline, "{current}");
        tokio::task::yield_now().await;
    }
    reconciler.abort();
    let response = server.send("GET", boxes, JSON, Body::empty()).await;
    assert_eq!((response.status().as_u16(), response.into_body().collect().await.is_ok()), (404, true));
}

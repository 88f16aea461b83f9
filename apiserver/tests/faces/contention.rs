//! Tests many concurrent writes that rest on the same object.

use futures_util::future::join_all;
use serde_json::json;

use crate::server::Server;

/// More than the rounds that one write may take.
const WRITERS: usize = 110;
const PODS: &str = "/api/v1/namespaces/rest/pods";
const BUDGETS: &str = "/apis/policy/v1/namespaces/rest/poddisruptionbudgets";

#[tokio::test]
async fn all_pods_of_a_full_node_are_evicted_under_one_budget() {
    let server = Server::start().await;
    let pods = (0..WRITERS).map(async |number| {
        let spec = json!({"nodeName": "a", "containers": [{"name": "a", "image": "a"}]});
        server.create(PODS, json!({"metadata": {"name": format!("p{number}")}, "spec": spec})).await;
        server.patch(&format!("{PODS}/p{number}/status"), json!({"status": {"phase": "Running"}})).await;
    });
    join_all(pods).await;
    server.create(BUDGETS, json!({"metadata": {"name": "all"}, "spec": {"selector": {}, "maxUnavailable": 500}})).await;
    let status = json!({"status": {"observedGeneration": 1, "disruptionsAllowed": 500}});
    server.patch(&format!("{BUDGETS}/all/status"), status).await;

    let evictions = (0..WRITERS).map(async |number| {
        let eviction =
            json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": format!("p{number}")}});
        server.http("POST", &format!("{PODS}/p{number}/eviction"), "application/json", eviction.to_string()).await.0
    });
    assert_eq!(join_all(evictions).await, [201; WRITERS]);
    let budget = server.read(&format!("{BUDGETS}/all"), &[]).await;
    assert_eq!(budget["status"]["disruptionsAllowed"], 500 - WRITERS);
}

#[tokio::test]
async fn all_patches_of_one_object_are_applied() {
    let server = Server::start().await;
    let maps = "/api/v1/namespaces/rest/configmaps";
    server.create(maps, json!({"metadata": {"name": "shared"}})).await;
    let path = format!("{maps}/shared");
    join_all((0..WRITERS).map(|number| server.patch(&path, json!({"data": {format!("k{number}"): "v"}})))).await;
    assert_eq!(server.read(&path, &[]).await["data"].as_object().unwrap().len(), WRITERS);
}

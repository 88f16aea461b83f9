//! Tests the shared address: a single address at which any apiserver of the cluster can accept a connection. It is the
//! `server` in the kubeconfig.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_client::WAIT_TIMEOUT;
use squall_cluster::{MemberName, Role, wait_until_ready};
use squall_tests::{Lab, Rest, Scratch, holds, wait_for};

/// Sends a request on a new connection and returns the status code.
async fn request(rest: &Rest) -> anyhow::Result<u16> {
    Ok(rest.send("GET", "/api/v1/namespaces/default", "", &Value::Null).await?.0)
}

async fn wait_until_serving(rest: &Rest) {
    let response = wait_for("a response from the shared address", || async {
        let response = request(rest).await;
        holds(matches!(response, Ok(200)), format!("{response:?}"))
    });
    response.await.unwrap();
}

#[tokio::test]
async fn shared_address_serves_while_any_apiserver_runs() {
    let mut lab = Lab::with_size(3, 1, 0).await.unwrap();
    let rest = Rest::from_kubeconfig(&lab.cluster.kubeconfig()).unwrap();
    wait_until_serving(&rest).await;
    // The loop restarts every apiserver. If the address still works at the end, the listener was handed over from the
    // original processes to the new ones.
    for index in 0..3 {
        let apiserver = MemberName { role: Role::Apiserver, index };
        lab.cluster.kill(apiserver).unwrap();
        wait_until_serving(&rest).await;
        lab.cluster.start(apiserver).unwrap();
        wait_until_ready(&mut lab.cluster, &lab.client, WAIT_TIMEOUT).await.unwrap();
    }
    let leader = lab.raft_leader().await.unwrap();
    lab.cluster.pause(leader).unwrap();
    for _ in 0..5 {
        wait_until_serving(&rest).await;
    }
    lab.cluster.resume(leader).unwrap();
}

#[tokio::test]
async fn client_behind_link_proxy_also_has_a_shared_address() {
    let (scratch, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --links --controller-managers 1 --nodes 0").await.unwrap();
    let rest = Rest::from_kubeconfig(&scratch.path().join(".squall/run/client-0.kubeconfig")).unwrap();
    wait_until_serving(&rest).await;
    ctl.succeed("fault kill apiserver-0").await.unwrap();
    wait_until_serving(&rest).await;
    ctl.succeed("fault cut client any --reset").await.unwrap();
    assert!(request(&rest).await.is_err(), "the client is cut off");
    ctl.succeed("fault heal --all").await.unwrap();
    wait_until_serving(&rest).await;
    ctl.succeed("cluster down --delete").await.unwrap();
}

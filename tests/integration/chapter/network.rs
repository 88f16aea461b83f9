//! Tests network faults that are injected by hand into a default cluster, and how clients behave during them.

use anyhow::{Result, ensure};
use serde_json::Value;
use squall_tests::{Ctl, Lab, Rest, holds, wait_for};

const NAMESPACE: &str = "/api/v1/namespaces/default";

async fn wait_for_error(ctl: &Ctl, command: &str, text: &str) -> Result<()> {
    let failed = wait_for(text, || async {
        let output = ctl.run(&format!("{command} --request-timeout=1s")).await.map_err(|error| error.to_string())?;
        holds(output.code == 1 && output.stderr.contains(text), format!("{output:?}"))
    });
    Ok(failed.await?)
}

async fn heal(ctl: &Ctl, effect: &str) -> Result<()> {
    let healed = ctl.succeed("fault heal --all").await?;
    ensure!(healed.stdout.contains(effect), "{healed:?}");
    Ok(())
}

#[tokio::test]
async fn own_client_is_cut_reset_and_slowed() -> Result<()> {
    let lab = Lab::with_size(3, 1, 0).await?;
    let ctl = lab.ctl()?;
    ctl.succeed("fault cut client any").await?;
    heal(&ctl, "no effect").await?;

    ctl.succeed("fault cut client any").await?;
    wait_for_error(&ctl, "get namespaces", "no response in time").await?;
    ctl.succeed("cluster check").await?;
    heal(&ctl, "bytes held back").await?;

    ctl.succeed("fault cut client any --reset").await?;
    let kubectl = Rest::from_kubeconfig(&lab.cluster.kubeconfig())?;
    ensure!(kubectl.text(NAMESPACE).await.is_err());
    wait_for_error(&ctl, "rolling-update web --image=web:v2", "has changed nothing").await?;
    heal(&ctl, "connections broken off").await?;

    ctl.succeed("fault cut client apiserver-0 --reset").await?;
    ctl.succeed("fault slow client any --delay 10ms").await?;
    ctl.succeed("get namespaces").await?;
    heal(&ctl, "bytes delayed").await
}

#[tokio::test]
async fn fault_holds_for_a_member_that_starts_or_resumes_later() -> Result<()> {
    let lab = Lab::with_size(1, 1, 0).await?;
    let ctl = lab.ctl()?;
    for signal in ["pause", "kill"] {
        ctl.succeed(&format!("fault {signal} apiserver-0")).await?;
        ctl.succeed("fault cut client any").await?;
        ctl.succeed("fault heal apiserver-0").await?;
        wait_for_error(&ctl, "get namespaces", "no response in time").await?;
        heal(&ctl, "bytes held back").await?;
    }
    for command in ["fault cut client any", "cluster down", "cluster up --detach", "get namespaces"] {
        ctl.succeed(command).await?;
    }
    Ok(())
}

#[tokio::test]
async fn members_lose_their_links() -> Result<()> {
    let lab = Lab::with_size(1, 2, 2).await?;
    let ctl = lab.ctl()?;
    let leader = lab.controller_leader().await?.to_string();
    ctl.succeed(&format!("fault cut {leader} apiservers")).await?;
    ctl.succeed("create deployment kubia --image=luksa/kubia:v1 --replicas=2").await?;
    ctl.succeed("expose deployment kubia --port=8080").await?;
    ctl.succeed("rollout status deployment kubia").await?;
    ensure!(lab.controller_leader().await?.to_string() != leader);
    heal(&ctl, "bytes held back").await?;

    ctl.succeed("fault cut node-0 node-1 --reset").await?;
    let service = ctl.succeed("get service kubia -o jsonpath={.spec.clusterIP}:8080").await?.stdout;
    let crossed = wait_for("a request from one node to the other", || async {
        let _connection = squall_server::ports::connect(service.trim().parse().unwrap()).await;
        let list = ctl.succeed("fault list").await.map_err(|error| error.to_string())?.stdout;
        holds(list.contains("connections broken off"), list)
    });
    crossed.await?;

    ctl.succeed("fault cut node-1 any").await?;
    ctl.wait_for_text("get node node-1", "NotReady").await?;
    heal(&ctl, "bytes held back").await?;
    ctl.wait_for_text("get node node-1", " Ready").await.map(drop)
}

#[tokio::test]
async fn member_without_a_quorum_says_so_and_clients_move_on() -> Result<()> {
    let lab = Lab::sturdy(3, 1, 0).await?;
    let ctl = lab.ctl()?;
    ctl.succeed("fault cut apiserver-2 apiservers").await?;
    let isolated = format!("get namespaces --server {}", lab.cluster.apiserver_url(2));
    wait_for_error(&ctl, &isolated, "no quorum").await?;
    let (code, status) = Rest::for_member(&lab, 2)?.send("GET", NAMESPACE, "", &Value::Null).await?;
    ensure!(code == 503 && status.to_string().contains("NoQuorum"), "{status}");
    lab.client.with_first_endpoint(2).failing_fast().kinds("").await?;

    ctl.succeed("fault kill apiserver-0").await?;
    for command in ["get namespaces", "create configmap lost", "why"] {
        wait_for_error(&ctl, command, "fault heal --all").await?;
    }
    heal(&ctl, "apiserver-0 runs again").await?;
    ctl.succeed(&isolated).await.map(drop)
}

//! Tests a cluster beside other programs and other clusters. Each test has a network namespace of its own.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use squall_client::Kubeconfig;
use squall_server::ports::COMMON_PORTS;
use squall_tests::own_network::{self, OtherPrograms};
use squall_tests::walkthrough::check_page;
use squall_tests::{Ctl, Scratch, running_members, wait_for};

const UP: &str = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1";
const APP: &str = "
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  containers:
  - name: web
    image: luksa/kubia:v1
    readinessProbe: {httpGet: {port: 8080}}
    livenessProbe: {tcpSocket: {port: 8080}}
    lifecycle: {preStop: {httpGet: {host: 127.0.0.1, port: 8080}}}
---
apiVersion: v1
kind: Pod
metadata: {name: closed}
spec:
  containers:
  - {name: web, image: 'luksa/kubia:v1', readinessProbe: {tcpSocket: {port: 443}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
";

fn server_of(kubeconfig: &Path) -> Result<SocketAddr> {
    Ok(Kubeconfig::read(kubeconfig)?.server()?.trim_start_matches("https://").parse()?)
}

/// Waits until the app answers at the address that Squall prints for port 80 of the IP address that `get` finds.
async fn wait_for_app(ctl: &Ctl, get: &str) -> Result<()> {
    let ip = ctl.wait_for_text(get, "127.").await?;
    let address = ctl.succeed(&format!("cluster address {ip}:80")).await?.stdout;
    let request = || -> Result<()> {
        let mut stream = TcpStream::connect(address.trim())?;
        stream.write_all(b"GET / HTTP/1.0\r\nHost: web\r\n\r\n")?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        ensure!(response.contains("This is v1"), "{response}");
        Ok(())
    };
    Ok(wait_for("a response from the app", || async { request().map_err(|error| error.to_string()) }).await?)
}

async fn serves_beside_other_programs(up: &str) -> Result<()> {
    let (scratch, ctl) = Scratch::new()?;
    let note = ctl.succeed(up).await?.stderr;
    let server = server_of(&scratch.path().join(".squall/kubeconfig"))?;
    ensure!(note.contains("8080 becomes 48080") && note.contains(&format!("https://{server}")), "{note}");
    TcpStream::connect(server)?;
    if up.contains("--links") {
        TcpStream::connect(server_of(&scratch.path().join(".squall/run/client-0.kubeconfig"))?)?;
    }
    ensure!(ctl.run_with_input("create -f -", APP).await?.code == 0);
    ctl.succeed("wait pod/web --for=condition=Ready --timeout=60s").await?;
    wait_for_app(&ctl, "get service web -o jsonpath={.spec.clusterIP}").await?;
    wait_for_app(&ctl, "get ingress web -o jsonpath={.status.loadBalancer.ingress[0].ip}").await?;
    ctl.wait_for_text("logs web", "listens on").await?;
    ctl.wait_for_text("events --for pod/closed", "Connection refused").await?;
    ctl.succeed("delete pod web").await?;
    ctl.succeed("fault kill apiservers").await?;
    let refused = ctl.run("get pods --request-timeout=1s").await?;
    ensure!(refused.stderr.contains("was refused"), "{refused:?}");
    ctl.succeed("cluster down --delete").await.map(drop)
}

#[tokio::test]
async fn root_sends_nothing_to_other_programs() -> Result<()> {
    if own_network::enter() {
        let others = OtherPrograms::listen_on(&COMMON_PORTS)?;
        serves_beside_other_programs(UP).await?;
        serves_beside_other_programs(&format!("{UP} --multi-node-kubelet")).await?;
        others.assert_undisturbed();
    }
    Ok(())
}

#[tokio::test]
async fn ordinary_user_sends_nothing_to_other_programs() -> Result<()> {
    if own_network::enter() {
        let others = OtherPrograms::listen_on(&[&COMMON_PORTS[..], &[40_080, 46_443]].concat())?;
        own_network::become_ordinary_user();
        serves_beside_other_programs(&format!("{UP} --links")).await?;
        check_page("README.md", None).await;
        others.assert_undisturbed();
    }
    Ok(())
}

#[tokio::test]
async fn port_of_the_api_changes_only_while_the_cluster_is_stopped() -> Result<()> {
    if !own_network::enter() {
        return Ok(());
    }
    let (scratch, ctl) = Scratch::new()?;
    let port = async || {
        ctl.succeed("get namespace default").await?;
        let server = server_of(&scratch.path().join(".squall/kubeconfig"))?;
        wait_for("the shared address", || async { TcpStream::connect(server).map_err(|error| error.to_string()) })
            .await?;
        anyhow::Ok(server.port())
    };
    ctl.succeed(UP).await?;
    ensure!(port().await? == 6443);
    ctl.succeed("cluster down").await?;
    let other = OtherPrograms::listen_on(&[6443])?;
    ctl.succeed(UP).await?;
    ensure!(port().await? == 46_443);
    other.assert_undisturbed();
    ctl.succeed("fault restart apiserver-0").await?;
    ctl.wait_for_text("get namespace default", "Active").await?;
    ensure!(port().await? == 46_443);
    ctl.succeed("cluster down").await?;
    ctl.succeed(UP).await?;
    ensure!(port().await? == 6443);
    Ok(())
}

#[tokio::test]
async fn cluster_keeps_its_addresses_while_any_member_lives() -> Result<()> {
    if !own_network::enter() {
        return Ok(());
    }
    let (scratch, ctl) = Scratch::new()?;
    let (rival_dir, rival) = Scratch::new()?;
    let rival = rival.with_env("TMPDIR", rival_dir.path().to_str().context("a path that is not UTF-8")?);
    let restore = format!("snapshot restore {}/saved --apiservers 1 --nodes 1", scratch.path().display());
    ctl.succeed(UP).await?;
    ctl.succeed("snapshot save saved").await?;
    ctl.succeed("cluster down").await?;
    rival.succeed(&restore).await?;
    ctl.succeed(UP).await?;
    for survivor in ["controller-manager-0", "kubelet-0", "runtime-0"] {
        let victims: Vec<String> = running_members(&ctl).await?.into_keys().filter(|name| name != survivor).collect();
        ctl.succeed(&format!("fault kill {}", victims.join(" "))).await?;
        for command in [&format!("{restore} --dir another"), "cluster up --detach"] {
            let output = rival.run(command).await?;
            ensure!(output.code == 1 && output.stderr.contains("in use by another cluster"), "{command}: {output:?}");
        }
        ensure!(TcpListener::bind("0.0.0.0:6443").is_err(), "another program took the port from {survivor}");
        let connected = TcpStream::connect(server_of(&scratch.path().join(".squall/kubeconfig"))?);
        ensure!(connected.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused));
        ctl.succeed(UP).await?;
    }
    Ok(())
}

#[tokio::test]
async fn doctor_reports_taken_ports() -> Result<()> {
    if !own_network::enter() {
        return Ok(());
    }
    let (_scratch, ctl) = Scratch::new()?;
    let problem = async || {
        let output = ctl.run("doctor -o json").await?;
        let report: Value = serde_json::from_str(&output.stdout)?;
        let check = report["checks"].as_array().into_iter().flatten().find(|check| check["name"] == "ports");
        anyhow::Ok((
            output.code,
            check.context("no check of ports")?["problem"].as_str().unwrap_or_default().to_owned(),
        ))
    };
    ensure!(problem().await? == (0, String::new()));
    let some = OtherPrograms::listen_on(&COMMON_PORTS)?;
    let (code, text) = problem().await?;
    ensure!(code == 0 && COMMON_PORTS.iter().all(|port| text.contains(&format!(" {port}: another program"))), "{text}");
    let rest = OtherPrograms::listen_on(&[46_443, 54_362, 62_281])?;
    ensure!(problem().await?.0 == 1);
    let output = ctl.run(UP).await?;
    ensure!(output.code == 1 && output.stderr.contains("other programs listen on all of them"), "{output:?}");
    some.assert_undisturbed();
    rest.assert_undisturbed();
    Ok(())
}

#[tokio::test]
async fn commands_change_only_the_cluster_that_is_named() -> Result<()> {
    if !own_network::enter() {
        return Ok(());
    }
    let (scratch, ctl) = Scratch::new()?;
    ctl.succeed(UP).await?;
    ctl.succeed(&format!("{UP} --dir other")).await?;
    let before = running_members(&ctl).await?;

    ctl.succeed("create namespace there --dir other").await?;
    ctl.succeed("get namespace there --kubeconfig other/kubeconfig").await?;
    let output = ctl.run("cluster down --delete --dir .squall --kubeconfig other/kubeconfig").await?;
    ensure!(output.code == 1 && output.stderr.contains("does not name the cluster in .squall"), "{output:?}");
    let exported = ctl.clone().with_env("KUBECONFIG", "other/kubeconfig");
    exported.succeed("fault kill kubelet-0 --context squall").await?;
    ctl.wait_for_text("fault list --dir other", "kubelet-0").await?;
    ensure!(running_members(&ctl).await? == before);

    std::fs::create_dir(scratch.path().join("squall-plan"))?;
    for command in ["cluster down --delete", "cluster remove node-0", "cluster leave host"] {
        let output = exported.run(command).await?;
        ensure!(output.code == 1 && output.stderr.contains("but KUBECONFIG names another"), "{command}: {output:?}");
    }
    let note = exported.succeed("fault pause kubelet-0").await?.stderr;
    ensure!(note.contains("KUBECONFIG names another cluster") && note.contains("acts on the one in .squall"), "{note}");
    ctl.succeed("cluster down --delete --kubeconfig other/kubeconfig").await?;
    ensure!(!scratch.path().join("other").exists() && running_members(&ctl).await? == before);
    Ok(())
}

//! Seven real servers start from their unchanged manifests, roll under load, and leave nothing behind.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;
use rustix::process::Signal;
use squall_server::ports;
use squall_tests::images::{self, Registry};
use squall_tests::processes::{processes_in, send_signal};
use squall_tests::{holds, wait_for};

use super::host::{HTTP_GET, Host, User, exchange};

const SERVERS: [&str; 7] = ["nginx", "redis", "postgres", "gunicorn", "node", "java", "static"];
const REQUEST_INTERVAL: Duration = Duration::from_millis(100);

#[tokio::test]
async fn servers_roll_as_root() {
    check_servers(User::Root).await;
}

#[tokio::test]
async fn servers_roll_with_subordinate_ids() {
    check_servers(User::WithSubordinateIds).await;
}

#[tokio::test]
async fn servers_roll_with_a_single_id() {
    check_servers(User::WithoutSubordinateIds).await;
}

async fn check_servers(user: User) {
    let Some(host) = Host::new(user) else { return };
    let registry = Registry::start().await.unwrap();
    host.up(&format!("--timing k8s --real-images={}/*", registry.host)).await;
    join_all(SERVERS.map(|name| roll_under_load(&host, &registry, name))).await;

    let events = host.stdout("get events").await;
    assert!(events.contains("bytes. (real image)") && !events.contains("simulated"), "{events}");
    assert!(!events.contains("BackOff") && !events.contains(" Failed "), "{events}");
    assert_eq!(events.contains("It starts as postgres"), user == User::WithoutSubordinateIds, "{events}");
    let java = host.stdout("logs deployment/java").await;
    let heap_mib: u32 = java.split(' ').nth(1).unwrap().parse().unwrap();
    assert!(heap_mib <= 128 && java.contains(" 1 CPUs"), "{java}");

    // Freeze all processes before killing them, so that no process can clean up after another.
    let members = processes_in(host.scratch.path());
    let programs: Vec<PathBuf> = members.iter().flat_map(|pid| descendants(&pid.to_string())).collect();
    assert!(programs.len() > SERVERS.len(), "{programs:?}");
    for signal in [Signal::STOP, Signal::KILL] {
        // A process may have died with its parent.
        members.iter().for_each(|pid| drop(send_signal(u32::try_from(*pid).ok(), signal)));
    }
    let gone = wait_for("all programs to die", || async {
        let alive: Vec<_> = programs.iter().flat_map(|dir| dir.join("exe").read_link()).collect();
        holds(alive.is_empty(), alive)
    });
    gone.await.unwrap();
    host.down().await;
    host.stdout("image prune --all").await;
    assert!(!host.stdout("image list").await.contains("nginx"));
}

#[expect(clippy::panic, reason = "tests panic on failure")]
async fn roll_under_load(host: &Host, registry: &Registry, name: &str) {
    registry.push(&format!("{name}:v1")).await.unwrap();
    let next = registry.push(&format!("{name}:v2")).await.unwrap();
    // A pause of the machine can outlast any short hook. The old pods therefore serve until the test ends their hook.
    let manifest = images::manifest(name)
        .unwrap()
        .replace("sleep: {seconds: 5}", "sleep: {seconds: 3600}")
        .replace("containers:", "terminationGracePeriodSeconds: 3600\n      containers:");
    host.apply(&manifest.replace(images::HOST, &registry.host)).await;
    let rolled_out = async || {
        let status = host.ctl.run(&format!("rollout status deployment {name} --timeout 150s")).await.unwrap();
        assert_eq!(status.code, 0, "{}", host.stdout(&format!("describe pods -l app={name}")).await);
        let counts =
            format!("get pods -l app={name} -o jsonpath={{.items[*].status.containerStatuses[0].restartCount}}");
        assert_eq!(host.stdout(&counts).await.replace('0', "").trim(), "", "{name} restarted");
    };
    rolled_out().await;
    let address =
        host.stdout(&format!("get service {name} -o jsonpath={{.spec.clusterIP}}:{{.spec.ports[0].port}}")).await;
    let (request, expected): (&[u8], _) = match name {
        "redis" => (b"SET a b\r\nQUIT\r\n", "+OK\r\n+OK"),
        // A startup message without a user, which a new backend process rejects.
        "postgres" => (b"\0\0\0\x09\0\x03\0\0\0", "no PostgreSQL user name"),
        _ => (HTTP_GET, " 200 "),
    };
    let send = async || match exchange(address.trim(), request).await {
        Ok(response) if response.contains(expected) => Ok(response),
        other => Err(format!("{name}: {other:?}")),
    };
    wait_for("the Service to respond", &send).await.unwrap();
    let load = async {
        let mut ticks = tokio::time::interval(REQUEST_INTERVAL);
        loop {
            ticks.tick().await;
            if let Err(error) = send().await {
                break error;
            }
        }
    };
    let rollout = async {
        let old = host.stdout(&format!("get pods -l app={name} -o jsonpath={{.items[*].metadata.name}}")).await;
        host.stdout(&format!("set image deployment/{name} main={next}")).await;
        rolled_out().await;
        wait_until_unrouted(host, name, &old).await;
        host.stdout(&format!("delete pods {old} --grace-period 1 --timeout 120s")).await;
    };
    tokio::select! {
        error = load => {
            let slices = host.stdout(&format!("get endpointslices -l kubernetes.io/service-name={name} -o yaml")).await;
            panic!("{error}\n{slices}\n{}", host.stdout("get events").await);
        }
        () = rollout => {}
    }
    let response = send().await.unwrap();
    assert!(request != HTTP_GET || response.contains("v2"), "{response}");
}

/// Waits until no node routes the connections of the Service `name` to one of `pods`.
async fn wait_until_unrouted(host: &Host, name: &str, pods: &str) {
    let ready = "{.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}";
    let command = format!("get endpointslices -l kubernetes.io/service-name={name} -o jsonpath={ready}");
    let is_updated = |ready: &str| ready.contains(name) && !pods.split_whitespace().any(|pod| ready.contains(pod));
    host.ctl.wait_for_output(&command, is_updated).await.unwrap();
    // A node applies the changes of all slices in order. Once it serves a later Service, it has applied that change too.
    host.stdout(&format!("expose deployment {name} --name {name}-later --type NodePort")).await;
    let port = host.stdout(&format!("get service {name}-later -o jsonpath={{.spec.ports[0].nodePort}}")).await;
    for node in host.stdout("get nodes -o jsonpath={.items[*].status.addresses[0].address}").await.split_whitespace() {
        let address = format!("{node}:{}", port.trim()).parse().unwrap();
        let connect = async || ports::connect(address).await.map_err(|error| error.to_string());
        wait_for("a node to serve the later Service", connect).await.unwrap();
    }
}

/// Returns the `/proc` directories of all processes below a process.
fn descendants(pid: &str) -> Vec<PathBuf> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let children: String = threads.flat_map(|thread| fs::read_to_string(thread.path().join("children"))).collect();
    let with_descendants = |child| descendants(child).into_iter().chain([format!("/proc/{child}").into()]);
    children.split_whitespace().flat_map(with_descendants).collect()
}

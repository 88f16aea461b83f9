//! Tests Squall as an unprivileged user, who cannot listen on port 80 and needs a user namespace for a sandbox.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use squall_client::WAIT_TIMEOUT;
use squall_tests::{Ctl, Scratch, require, wait_for};

/// The UID of the user `nobody`, which exists on every machine.
const NOBODY_UID: u32 = 65_534;
const SERVICE: &str = "examples/chapter/kubia-deployment-and-service-v1.yaml";
const PYTHON_SERVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/processes/server.py");

/// Makes the binaries accessible to all users, because the checkout may be in a private home directory.
fn share_binaries(from: &Path, to: &Path) {
    for binary in ["apiserver", "controller-manager", "kubelet-sim", "ctl", "squall"] {
        fs::hard_link(from.join(binary), to.join(binary))
            .or_else(|_| fs::copy(from.join(binary), to.join(binary)).map(drop))
            .unwrap();
    }
}

/// Returns a [`Ctl`] that runs as a non-root user.
pub fn unprivileged_ctl(scratch: &Scratch) -> Ctl {
    let ctl = Ctl::in_dir(scratch.path()).unwrap();
    if !rustix::process::geteuid().is_root() {
        return ctl;
    }
    let bin_dir = scratch.path().join("programs");
    fs::create_dir(&bin_dir).unwrap();
    share_binaries(ctl.binary().parent().unwrap(), &bin_dir);
    fs::set_permissions(scratch.path(), fs::Permissions::from_mode(0o755)).unwrap();
    chown(scratch.path(), Some(NOBODY_UID), Some(NOBODY_UID)).unwrap();
    ctl.as_user(NOBODY_UID, bin_dir.join("ctl"))
}

/// Returns whether the user of [`unprivileged_ctl`] can create the namespaces of a sandbox.
pub fn can_create_namespaces() -> bool {
    let mut unshare = Command::new("unshare");
    unshare.args(["-Urnmpf", "--mount-proc", "true"]).current_dir("/");
    if rustix::process::geteuid().is_root() {
        unshare.uid(NOBODY_UID).gid(NOBODY_UID);
    }
    unshare.status().is_ok_and(|status| status.success())
}

fn http_get(address: &str) -> std::io::Result<String> {
    let mut connection = TcpStream::connect(address)?;
    connection.set_read_timeout(Some(WAIT_TIMEOUT))?;
    connection.write_all(b"GET / HTTP/1.1\r\nHost: kubia\r\nConnection: close\r\n\r\n")?;
    let mut text = String::new();
    connection.read_to_string(&mut text)?;
    Ok(text)
}

#[tokio::test]
async fn privileged_port_is_remapped_and_reported() {
    let first_unprivileged_port = fs::read_to_string("/proc/sys/net/ipv4/ip_unprivileged_port_start").unwrap();
    let may_listen = first_unprivileged_port.trim().parse::<u16>().unwrap() <= 80;
    let (scratch, _) = Scratch::new().unwrap();
    let ctl = unprivileged_ctl(&scratch);
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(SERVICE);
    fs::copy(manifest, scratch.path().join("app.yaml")).unwrap();

    let up = ctl.succeed("cluster up --detach --nodes 2").await.unwrap();
    assert_eq!(up.stderr.contains("80 becomes 40080"), !may_listen, "{}", up.stderr);
    ctl.succeed("create -f app.yaml").await.unwrap();
    ctl.succeed("rollout status deployment kubia").await.unwrap();
    let event_messages = wait_for("an event about port 80", || async {
        let events = ctl.succeed("get events -o jsonpath={.items[*].message}").await.unwrap().stdout;
        if may_listen || events.contains("Ordinary users may not listen on port 80") { Ok(events) } else { Err(events) }
    });
    let event_messages = event_messages.await.unwrap();
    let ip = ctl.succeed("get svc kubia -o jsonpath={.status.loadBalancer.ingress[0].ip}").await.unwrap().stdout;
    let address = if may_listen { format!("{ip}:80") } else { format!("{ip}:40080") };
    assert!(may_listen || event_messages.contains(&format!("{ip}:80 is served at {address}")), "{event_messages}");
    // The endpoints can lag behind the status of the Deployment, and without one the proxy resets a connection.
    let response = wait_for("a response", || async { http_get(&address) }).await.unwrap();
    assert!(response.contains("This is v1 running in pod"), "{response}");
    ctl.succeed("cluster down --delete").await.unwrap();
}

#[tokio::test]
async fn sandboxed_program_serves_a_request() {
    if !require("user namespaces for unprivileged users", can_create_namespaces()) {
        return;
    }
    let (scratch, _) = Scratch::new().unwrap();
    let ctl = unprivileged_ctl(&scratch);
    let server = scratch.path().join("web");
    fs::copy(PYTHON_SERVER, &server).unwrap();
    fs::set_permissions(&server, fs::Permissions::from_mode(0o755)).unwrap();
    let up = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1 --process-images isolated";
    ctl.succeed(up).await.unwrap();

    let containers = json!([
        {"name": "web", "image": "process:./web", "ports": [{"containerPort": 8080}],
            "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1}},
        {"name": "identity", "image": "process:/bin/sh", "args": ["-c", "uname -n; exec sleep 1000"]},
    ]);
    let spec = json!({"containers": containers});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "confined"}, "spec": spec});
    let applied = ctl.run_with_input("apply -f -", &pod.to_string()).await.unwrap();
    assert_eq!(applied.code, 0, "{applied:?}");
    ctl.wait_for_text("get pod confined", "2/2").await.unwrap();
    // The kernel reports the pod's name as the host name only inside a sandbox.
    ctl.wait_for_value("logs confined -c identity", "confined").await.unwrap();

    let ip = ctl.succeed("get pod confined -o jsonpath={.status.podIP}").await.unwrap().stdout;
    let response = http_get(&format!("{ip}:8080")).unwrap();
    assert!(response.contains("This is python running in pod confined"), "{response}");
    ctl.succeed("cluster down --delete").await.unwrap();
}

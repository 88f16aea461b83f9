//! Tests Squall as an unprivileged user, who cannot listen on port 80.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;

use squall_tests::{Ctl, Output, Scratch, wait_for};

/// The UID of the user `nobody`, which exists on every machine.
const NOBODY_UID: u32 = 65_534;
const SERVICE: &str = "examples/chapter/kubia-deployment-and-service-v1.yaml";

/// Makes the binaries accessible to all users, because the checkout may be in a private home directory.
fn share_binaries(from: &Path, to: &Path) {
    for binary in ["apiserver", "controller-manager", "kubelet-sim", "ctl"] {
        fs::hard_link(from.join(binary), to.join(binary))
            .or_else(|_| fs::copy(from.join(binary), to.join(binary)).map(drop))
            .unwrap();
    }
}

/// Returns a [`Ctl`] that runs as a non-root user.
fn unprivileged_ctl(scratch: &Scratch) -> Ctl {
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

async fn succeed(ctl: &Ctl, args: &str) -> Output {
    let output = ctl.run(args).await.unwrap();
    assert_eq!(output.code, 0, "{args}: {}", output.stderr);
    output
}

fn http_get(address: &str) -> String {
    let mut connection = TcpStream::connect(address).unwrap();
    connection.write_all(b"GET / HTTP/1.1\r\nHost: kubia\r\nConnection: close\r\n\r\n").unwrap();
    let mut text = String::new();
    connection.read_to_string(&mut text).unwrap();
    text
}

#[tokio::test]
async fn privileged_port_is_remapped_and_reported() {
    let first_unprivileged_port = fs::read_to_string("/proc/sys/net/ipv4/ip_unprivileged_port_start").unwrap();
    let may_listen = first_unprivileged_port.trim().parse::<u16>().unwrap() <= 80;
    let (scratch, _) = Scratch::new().unwrap();
    let ctl = unprivileged_ctl(&scratch);
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(SERVICE);
    fs::copy(manifest, scratch.path().join("app.yaml")).unwrap();

    let up = succeed(&ctl, "cluster up --detach --nodes 2").await;
    assert_eq!(up.stderr.contains("80 becomes 40080"), !may_listen, "{}", up.stderr);
    succeed(&ctl, "create -f app.yaml").await;
    succeed(&ctl, "rollout status deployment kubia").await;
    let event_messages = wait_for("an event about port 80", || async {
        let events = succeed(&ctl, "get events -o jsonpath={.items[*].message}").await.stdout;
        if may_listen || events.contains("Ordinary users may not listen on port 80") { Ok(events) } else { Err(events) }
    });
    let event_messages = event_messages.await.unwrap();
    let ip = succeed(&ctl, "get svc kubia -o jsonpath={.status.loadBalancer.ingress[0].ip}").await.stdout;
    let address = if may_listen { format!("{ip}:80") } else { format!("{ip}:40080") };
    assert!(may_listen || event_messages.contains(&format!("{ip}:80 is served at {address}")), "{event_messages}");
    assert!(http_get(&address).contains("This is v1 running in pod"), "{}", http_get(&address));
    succeed(&ctl, "cluster down --delete").await;
}

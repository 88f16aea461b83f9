//! Tests `squall doctor` on this host, and inside a user namespace that denies further ones.

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use squall_tests::{Ctl, Scratch, require};

#[tokio::test]
async fn only_a_missing_required_feature_is_a_failure() {
    let (scratch, ctl) = Scratch::new().unwrap();
    let cache = scratch.path().join("cache");
    let missing = cache.to_str().unwrap();
    let ctl = ctl.with_env("PATH", missing).with_env("SQUALL_IMAGE_CACHE", missing);
    let report: Value = serde_json::from_str(&ctl.succeed("doctor -o json").await.unwrap().stdout).unwrap();
    let check = |name: &str| report["checks"].as_array().unwrap().iter().find(|check| check["name"] == name).unwrap();
    assert_eq!(check("helm")["problem"], "there is no helm in PATH");
    assert_eq!(check("image-cache")["available"], true);
    assert!(!cache.exists());

    let output = ctl.with_env("TMPDIR", "/proc").run("doctor").await.unwrap();
    assert!(output.code == 1 && output.stdout.contains("set TMPDIR to another directory"), "{output:?}");
}

#[test]
fn printed_remedy_enables_namespaces() {
    let in_user_namespace = |script: &str| {
        let (_scratch, ctl) = Scratch::new().unwrap();
        Command::new("unshare").args(["--user", "--map-root-user", "bash", "-ec", script]).arg(ctl.binary()).output()
    };
    if !require("user namespaces", in_user_namespace("true").is_ok_and(|output| output.status.success())) {
        return;
    }
    // The limit belongs to the new user namespace, so the host is unaffected.
    let script = r#"
        PATH=$PATH:/usr/sbin
        sysctl -qw user.max_user_namespaces=0
        report=$("$0" doctor)
        grep '^namespaces ' <<<"$report"
        $(grep -oP 'run: sudo \Ksysctl -w user\.\S+$' <<<"$report") >&2
        "$0" doctor | grep '^namespaces '"#;
    let output = in_user_namespace(script).unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let states: Vec<_> = text.lines().filter_map(|line| line.split_whitespace().nth(1)).collect();
    assert_eq!(states, ["no", "yes"], "{output:?}");
}

#[tokio::test]
async fn directory_without_sockets_is_reported() {
    let output = Ctl::in_dir(Path::new("/proc")).unwrap().succeed("doctor").await.unwrap();
    assert!(output.stdout.contains("creating a Unix socket in /proc") && output.stdout.contains("--dir"), "{output:?}");
}

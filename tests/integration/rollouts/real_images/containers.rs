//! What a program sees in a real container, and what a user sees if the container cannot run.

use serde_json::{Value, json};
use squall_tests::images::Registry;
use squall_tests::processes::processes_in;
use squall_tests::{holds, wait_for};

use super::host::{Host, User};

/// Runs the scripts of `cases` in one pod, and asserts that each prints the line beside it.
async fn check(host: &Host, name: &str, mut container: Value, spec: Value, cases: &[(&str, &str)]) {
    let script: String = cases.iter().map(|(script, _)| format!("echo $( ({script}) 2>&1)\n")).collect();
    container["command"] = json!(["bash", "-c", script + "echo finished"]);
    host.create_pod(name, container, spec).await;
    let log = host.ctl.wait_for_text(&format!("logs {name} -c main"), "finished").await;
    assert!(log.is_ok(), "{}", host.stdout(&format!("describe pod {name}")).await);
    for ((script, expected), line) in cases.iter().zip(log.unwrap().lines()) {
        assert!(line.trim_end().ends_with(expected), "{name}: {script} printed {line:?}, not {expected:?}");
    }
}

#[tokio::test]
async fn container_follows_its_image_and_security_context() {
    let Some(host) = Host::new(User::WithSubordinateIds) else { return };
    let registry = Registry::start().await.unwrap();
    let image = registry.push("redis:v1").await.unwrap();
    host.up(&format!("--real-images={image}")).await;
    let limits = json!({"limits": {"cpu": "500m", "memory": "64Mi"}});
    let as_root = [
        ("id -u; echo $HOME $PWD ${PORT-unset}", "0 /root /data unset"),
        ("grep -E '^(CapEff|Seccomp):' /proc/self/status", "00000000a80425fb Seccomp: 2"),
        ("stat -c %U /data; grep -c ' /data ' /proc/mounts", "redis 1"),
        ("echo changed > /etc/version; cat /etc/version", "changed"),
        ("gosu redis sh -c 'mkdir -m 700 a && : > a/b && id -un'", "redis"),
        ("stat -L -c %a /proc/1/fd/1", "666"),
        ("cat /sys/fs/cgroup/{memory,cpu}.max", "67108864 50000 100000"),
        ("exec 3<>/dev/ptmx; ls /dev/pts", "0 ptmx"),
    ];
    check(&host, "root", json!({"image": image, "resources": limits}), json!({}), &as_root).await;

    host.stdout("create secret generic key --from-literal=key=secret").await;
    let context = json!({"runAsUser": 1_000_680_000, "runAsGroup": 5, "fsGroup": 2_000, "supplementalGroups": [7]});
    let volumes =
        json!([{"name": "a", "emptyDir": {}}, {"name": "key", "secret": {"secretName": "key", "defaultMode": 0o400}}]);
    let mounts = json!([{"name": "a", "mountPath": "/tmp/a", "subPath": "part"}, {"name": "key", "mountPath": "/key"}]);
    let container = json!({"image": image, "volumeMounts": mounts, "tty": true, "securityContext": {"readOnlyRootFilesystem": true}});
    let restricted = [
        ("id -u; id -G; echo $HOME", "1000680000 5 7 2000 /"),
        ("grep CapEff /proc/self/status", "0000000000000000"),
        ("cat /etc/version /key/key", "v1 secret"),
        ("cd /tmp/a; mkdir -m 700 b; : > b/c; stat -c %g b", "2000"),
        ("stat -c %a /tmp", "1777"),
        (": > /tmp/b", "Read-only file system"),
        (": > /data/b", "Permission denied"),
        ("test /proc/1/fd/0 -ef /dev/pts/0; echo $?", "0"),
        (": > /dev/termination-log && cat /var/run/secrets/*/*/namespace", "default"),
    ];
    check(&host, "restricted", container, json!({"securityContext": context, "volumes": volumes}), &restricted).await;
    let switching = [("setpriv --reuid 33 --regid 33 --clear-groups id -un", "www-data")];
    check(&host, "program", json!({"image": "process:bash"}), json!({}), &switching).await;

    // All containers of a pod agree on owners, and a process image can still use root's files.
    let mounts = json!([{"name": "a", "mountPath": "/a"}, {"name": "zone", "mountPath": "/etc/hostname"}]);
    let volumes = json!([{"name": "a", "emptyDir": {}}, {"name": "zone", "hostPath": {"path": "/etc/hostname"}}]);
    let script = "umask 77; echo given > /a/given; echo kept > /a/kept; chown 1000 /a/given";
    let first = json!([{"name": "first", "image": image, "command": ["sh", "-c", script], "volumeMounts": mounts}]);
    let context = json!({"runAsUser": 1_000, "privileged": true});
    let container = json!({"image": "process:bash", "volumeMounts": mounts, "securityContext": context});
    let shared = [
        ("stat -c %u /a /a/*; test -r /a/kept && cat /a/*", "1000 1000 0 given kept"),
        ("cat /etc/hostname", "shared"),
    ];
    check(&host, "shared", container, json!({"initContainers": first, "volumes": volumes}), &shared).await;
    for event in ["ignores privileged", "keeps its own /etc/hostname"] {
        host.ctl.wait_for_text("get events", event).await.unwrap();
    }

    let members = processes_in(host.scratch.path()).into_iter();
    let binaries = members.flat_map(|pid| rustix::fs::statvfs(format!("/proc/{pid}/exe")));
    let read_only = binaries.filter(|mount| mount.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY));
    assert_ne!(read_only.count(), 0, "the supervisor runs from a read-only mount");

    host.stdout("delete pod root restricted program shared").await;
    let removed = wait_for("the files of the pods to be removed", || async {
        let count = host.scratch.path().join(".squall/data/pods").read_dir().unwrap().count();
        holds(count == 0, count)
    });
    removed.await.unwrap();
    host.down().await;
}

#[tokio::test]
async fn pulls_stop_signals_and_errors_follow_kubernetes() {
    let Some(host) = Host::new(User::Root) else { return };
    let registry = Registry::start().await.unwrap();
    let image = registry.push("nginx:v1").await.unwrap();
    let catalog = json!({"images": [{"name": "alias:*", "real": image}]});
    std::fs::write(host.scratch.path().join("images.yaml"), catalog.to_string()).unwrap();
    let flags = format!("--timing k8s --images images.yaml --real-images={}/*", registry.host);
    assert!(host.up(&flags).await.contains("other images are simulated"));
    assert!(host.up(&flags).await.contains("found a cluster"));
    for (name, container, expected) in [
        ("never", json!({"image": image, "imagePullPolicy": "Never"}), "ErrImageNeverPull"),
        ("absent", json!({"image": image.replace(":v1", ":v9")}), "ErrImagePull"),
        ("root", json!({"image": image, "securityContext": {"runAsNonRoot": true}}), "CreateContainerConfigError"),
        ("cached", json!({"image": image, "imagePullPolicy": "Never"}), "already present on machine (real image)"),
        ("typo", json!({"image": image, "command": ["ngnix"]}), "executable file not found"),
        ("other", json!({"image": "shop:v1"}), "bytes. (simulated)"),
    ] {
        host.create_pod(name, container, json!({})).await;
        host.ctl.wait_for_text(&format!("describe pod {name}"), expected).await.unwrap();
    }
    let script = "trap 'exit 3' QUIT; trap 'exit 10' USR1; echo up; sleep 1000 & wait";
    // The image's signal applies, because the apiserver drops `stopSignal`.
    for (name, lifecycle, code) in [("quit", json!({}), "3"), ("usr1", json!({"stopSignal": "SIGUSR1"}), "3")] {
        let container = json!({"image": "alias:latest", "command": ["sh", "-c", script], "lifecycle": lifecycle});
        host.create_pod(name, container, json!({"os": {"name": "linux"}})).await;
        host.ctl.wait_for_text(&format!("logs {name}"), "up").await.unwrap();
        host.stdout(&format!(r#"patch pod {name} -p {{"spec":{{"activeDeadlineSeconds":1}}}}"#)).await;
        let exit_code =
            format!("get pod {name} -o jsonpath={{.status.containerStatuses[0].state.terminated.exitCode}}");
        host.ctl.wait_for_value(&exit_code, code).await.unwrap();
    }
    host.down().await;
}

#[tokio::test]
async fn without_namespaces_images_are_simulated_with_the_remedy() {
    let Some(host) = Host::new(User::WithoutNamespaces) else { return };
    let host = Host { ctl: host.ctl.with_env("SQUALL_OFFLINE", "true"), ..host };
    let remedy = "sysctl -w user.max_user_namespaces";
    let output = host.up("--real-images").await;
    assert!(output.contains("all images are simulated") && output.contains(remedy), "{output}");
    host.stdout("run web --image=example.test/web:v1").await;
    assert!(host.ctl.wait_for_text("get events", "The container is simulated").await.unwrap().contains(remedy));
    assert!(!host.scratch.path().join("cache").exists());
    host.down().await;
}

#[tokio::test]
async fn real_containers_feel_the_faults_on_pods() {
    let Some(host) = Host::new(User::WithSubordinateIds) else { return };
    let registry = Registry::start().await.unwrap();
    let image = registry.push("redis:v1").await.unwrap();
    host.up(&format!("--real-images={image}")).await;
    host.create_pod("db", json!({"image": image}), json!({})).await;
    host.stdout("wait pod/db --for=condition=Ready --timeout=120s").await;
    let address = host.stdout("get pod db -o jsonpath={.status.podIP}").await;
    let call = format!("exec 3<>/dev/tcp/{}/6379 && echo PING >&3 && read -u 3", address.trim());
    let probe = json!({"exec": {"command": ["bash", "-c", call]}, "failureThreshold": 1});
    host.create_pod("app", json!({"image": image, "readinessProbe": probe}), json!({})).await;
    for fault in ["pause pod/db", "cut pod/app pod/db", "slow pod/db any --delay 2s", "fail pod/db"] {
        host.stdout("wait pod/app --for=condition=Ready --timeout=120s").await;
        host.stdout(&format!("fault {fault}")).await;
        host.stdout("wait pod/app --for=condition=Ready=false").await;
        host.stdout("fault heal --all").await;
    }
    host.stdout("wait pod/app --for=condition=Ready").await;
    host.stdout("fault kill pod/db").await;
    host.stdout("wait pod/db --for=jsonpath={.status.containerStatuses[0].state.terminated.exitCode}=137").await;
    host.down().await;
}

//! Tests that data written by earlier releases loads intact. `tests/data/fixtures` has a cluster directory and a snapshot of
//! each release. Workloads that those releases stored without running them must now get pods.
//!
//! Each fixture has fixed addresses, which any new cluster might pick. These tests therefore have their own binary, and
//! run one at a time.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use squall_client::Kubeconfig;
use squall_tests::kubectl::Kubectl;
use squall_tests::{Ctl, Rest, Scratch, holds, require, wait_for};
use tokio::sync::Mutex;

static SERIAL: Mutex<()> = Mutex::const_new(());

/// The fixture of one release, and its expected contents.
struct Release {
    name: &'static str,
    /// The names of the cluster directory and the snapshot file.
    dir: &'static str,
    snapshot: &'static str,
    /// A Deployment that the release has rolled out, as `NAMESPACE/NAME` unless it is beside the ConfigMap `settings`.
    deployment: &'static str,
    /// Queries and their expected output.
    queries: &'static [(&'static str, &'static str)],
    /// Workloads that the release stored but did not run.
    newly_running: &'static [NewlyRunning],
}

/// A check that a workload now runs: after the command `wait` succeeds, `query` must print `expected`.
struct NewlyRunning {
    wait: &'static str,
    query: &'static str,
    expected: &'static str,
}

const B4FD6EA: Release = Release {
    name: "b4fd6ea",
    dir: "squall-b4fd6ea",
    snapshot: "b4fd6ea.snapshot",
    deployment: "web",
    queries: &[
        ("get cm settings -o jsonpath={.data.a}", "40"),
        ("get cm settings -o jsonpath={.metadata.annotations.note}", "über, 한글, \u{1f600}"),
        ("get cm settings -o jsonpath={.binaryData.b}", "AAEC/w=="),
        ("get deployment web -o jsonpath={.spec.template.spec.containers[0].image}", "luksa/kubia:v2"),
        ("get train express -o jsonpath={.spec.cars}", "4"),
        ("get statefulset db -o jsonpath={.spec.serviceName}", "db"),
    ],
    newly_running: &[
        NewlyRunning {
            wait: "rollout status statefulset db",
            query: "get pods -l app=db -o jsonpath={.items[*].metadata.name}",
            expected: "db-0 db-1",
        },
        NewlyRunning {
            wait: "rollout status statefulset db",
            query: "get pvc -o jsonpath={.items[*].status.phase}",
            expected: "Bound Bound",
        },
        NewlyRunning {
            wait: "wait --for=condition=complete job/migrate --timeout=120s",
            query: "get pods -l job-name=migrate -o jsonpath={.items[*].status.phase}",
            expected: "Succeeded",
        },
    ],
};

const COMMIT_5881AA6: Release = Release {
    name: "5881aa6",
    dir: "c",
    snapshot: "old.snapshot",
    deployment: "web",
    queries: &[
        ("get cm settings -o jsonpath={.data.a}", "30"),
        ("get deployment web -o jsonpath={.metadata.name}", "web"),
    ],
    newly_running: &[],
};

const COMMIT_7C5FFF9: Release = Release {
    name: "7c5fff9",
    dir: "squall-7c5fff9",
    snapshot: "7c5fff9.snapshot",
    deployment: "web",
    queries: &[
        ("get cm settings -o jsonpath={.data.a}", "3"),
        ("get deployment web -o jsonpath={.spec.template.spec.containers[0].image}", "luksa/kubia:v1"),
        ("get pvc -o jsonpath={.items[*].metadata.name}", "data-db-0 data-db-1"),
        ("get job migrate -o jsonpath={.status.succeeded}", "1"),
    ],
    newly_running: &[],
};

const COMMIT_3031791: Release = Release {
    name: "3031791",
    dir: "squall-3031791",
    snapshot: "3031791.snapshot",
    deployment: "tool",
    queries: &[
        ("get cm settings -o jsonpath={.data.a}", "3"),
        ("get cm settings --at 113 -o jsonpath={.data.a}", "2"),
        ("get nodes -o jsonpath={.items[*].metadata.name}", "node-0 node-2 node-3"),
    ],
    newly_running: &[],
};

const COMMIT_45E38A3: Release = Release {
    name: "45e38a3",
    dir: "squall-45e38a3",
    snapshot: "45e38a3.snapshot",
    deployment: "web",
    queries: &[("get cm settings -o jsonpath={.data.a}", "3")],
    newly_running: &[],
};

const COMMIT_E15634E: Release = Release {
    name: "e15634e",
    dir: "squall-e15634e",
    snapshot: "e15634e.snapshot",
    deployment: "default/tool",
    ..COMMIT_45E38A3
};

impl Release {
    /// Unpacks the files of the release.
    fn unpack(&self) -> (Scratch, Ctl) {
        let (scratch, ctl) = Scratch::new().unwrap();
        let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("data/fixtures/{}.tar.gz", self.name));
        let status = Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(scratch.path()).status().unwrap();
        assert!(status.success(), "failed to unpack {}", self.name);
        (scratch, ctl)
    }

    /// Starts the cluster in `dir`, and asserts that its objects are intact and its rollout completes.
    async fn assert_opens(&self, ctl: &Ctl, dir: &str) {
        // The flag is refused unless a stored cluster has kept the recovery of its release.
        let recovery = if dir == "restored" || dir == COMMIT_E15634E.dir { "kubernetes" } else { "squall" };
        ctl.succeed(&format!("cluster up --detach --dir {dir} --recovery {recovery}")).await.unwrap();
        let namespace = format!("--kubeconfig {dir}/kubeconfig -n {}", self.namespace(ctl, dir).await);
        for (query, expected) in self.queries {
            let found = ctl.succeed(&format!("{query} {namespace}")).await.unwrap().stdout;
            assert_eq!(&found, expected, "{}: {query}", self.name);
        }
        let deployment = match self.deployment.split_once('/') {
            Some((own, name)) => format!("{name} --kubeconfig {dir}/kubeconfig -n {own}"),
            None => format!("{} {namespace}", self.deployment),
        };
        ctl.succeed(&format!("rollout status deployment {deployment}")).await.unwrap();
        for NewlyRunning { wait, query, expected } in self.newly_running {
            ctl.succeed(&format!("{wait} {namespace}")).await.unwrap();
            let found = ctl.succeed(&format!("{query} {namespace}")).await.unwrap().stdout;
            assert_eq!(&found, expected, "{}: {query}", self.name);
        }
    }

    async fn namespace(&self, ctl: &Ctl, dir: &str) -> String {
        let query =
            "get configmaps -A --field-selector metadata.name=settings -o jsonpath={.items[0].metadata.namespace}";
        ctl.succeed(&format!("{query} --kubeconfig {dir}/kubeconfig")).await.unwrap().stdout
    }

    /// Restores the snapshot as a new cluster, and asserts that the Secret is restored too.
    async fn assert_restores(&self, ctl: &Ctl) {
        ctl.succeed(&format!("snapshot restore {} --dir restored", self.snapshot)).await.unwrap();
        self.assert_opens(ctl, "restored").await;
        let query = "get secrets -A -o jsonpath={.items[*].metadata.name} --kubeconfig restored/kubeconfig";
        let secrets = ctl.succeed(query).await.unwrap().stdout;
        assert!(secrets.split(' ').any(|name| name == "key"), "{secrets}");
        ctl.succeed("cluster down --dir restored --delete").await.unwrap();
    }
}

/// These releases wrote the apiservers as a bare list. `cluster up` converts its own kubeconfig, but nothing converts a
/// copy, or the kubeconfig of a plan for several hosts.
#[test]
fn kubeconfig_with_a_bare_list_names_every_apiserver() {
    for release in [COMMIT_5881AA6, B4FD6EA] {
        let (scratch, _) = release.unpack();
        let kubeconfig = Kubeconfig::read(&scratch.path().join(release.dir).join("kubeconfig")).unwrap();
        assert_eq!(kubeconfig.current().unwrap().endpoints.len(), 3, "{}", release.name);
    }
}

#[tokio::test]
async fn data_from_b4fd6ea_loads_with_its_journal() {
    let _serial = SERIAL.lock().await;
    let (scratch, ctl) = B4FD6EA.unpack();
    let dir = B4FD6EA.dir;
    B4FD6EA.assert_opens(&ctl, dir).await;
    let kubeconfig = scratch.path().join(dir).join("kubeconfig");
    let server = Kubeconfig::read(&kubeconfig).unwrap().server().unwrap().to_owned();
    assert!(server.ends_with(".48.254:6443"), "the apiservers should now share one address: {server}");
    assert_eq!(Rest::from_kubeconfig(&kubeconfig).unwrap().send("GET", "/api", "", &Value::Null).await.unwrap().0, 200);
    let shop = format!("-n shop --kubeconfig {dir}/kubeconfig");
    let before = ctl.succeed(&format!("get cm settings --at 300 -o jsonpath={{.data.a}} {shop}")).await.unwrap();
    assert_eq!(before.stdout, "18");
    let history = ctl.succeed(&format!("history cm/settings {shop}")).await.unwrap().stdout;
    let first = history.lines().find(|line| line.contains("settings")).unwrap_or_default();
    assert!(first.contains("created"), "{history}");
    let gone = ctl.run(&format!("get secret key {shop}")).await.unwrap();
    assert!(gone.stderr.contains("not found"), "{gone:?}");
    ctl.succeed(&format!("cluster down --dir {dir} --delete")).await.unwrap();
    B4FD6EA.assert_restores(&ctl).await;
}

#[tokio::test]
async fn data_from_5881aa6_loads() {
    let _serial = SERIAL.lock().await;
    let (_scratch, ctl) = COMMIT_5881AA6.unpack();
    COMMIT_5881AA6.assert_opens(&ctl, COMMIT_5881AA6.dir).await;
    ctl.succeed(&format!("cluster down --dir {} --delete", COMMIT_5881AA6.dir)).await.unwrap();
    COMMIT_5881AA6.assert_restores(&ctl).await;
}

#[tokio::test]
async fn data_from_7c5fff9_loads_with_its_journal_and_volumes() {
    let _serial = SERIAL.lock().await;
    let (scratch, ctl) = COMMIT_7C5FFF9.unpack();
    let dir = COMMIT_7C5FFF9.dir;
    COMMIT_7C5FFF9.assert_opens(&ctl, dir).await;
    let shop = format!("-n shop --kubeconfig {dir}/kubeconfig");
    let before = ctl.succeed(&format!("get cm settings --at 233 -o jsonpath={{.data.a}} {shop}")).await.unwrap();
    assert_eq!(before.stdout, "2");
    if let Some(kubectl) = Kubectl::require_newest() {
        let shell = kubectl.shell(scratch.path(), &scratch.path().join(dir).join("kubeconfig"));
        let read = wait_for("db-1 to read the file in its volume", || async {
            let output = shell.run("kubectl exec -n shop db-1 -- cat /data/who").await.unwrap();
            holds(output.stdout.trim() == "mine", output)
        });
        read.await.unwrap();
    }
    ctl.succeed(&format!("cluster down --dir {dir} --delete")).await.unwrap();
    COMMIT_7C5FFF9.assert_restores(&ctl).await;
}

#[tokio::test]
async fn cluster_from_3031791_loads_with_its_fault() {
    let _serial = SERIAL.lock().await;
    let (_scratch, ctl) = COMMIT_3031791.unpack();
    let dir = COMMIT_3031791.dir;
    COMMIT_3031791.assert_opens(&ctl, dir).await;
    ctl.succeed(&format!("fault heal --all --dir {dir}")).await.unwrap();
    let image = format!("get pods -n shop -l app=tool -o jsonpath={{.items[*].spec.containers[0].image}} --dir {dir}");
    ctl.wait_for_value(&image, "luksa/kubia:v1").await.unwrap();
    ctl.succeed(&format!("cluster down --dir {dir} --delete")).await.unwrap();
}

#[tokio::test]
async fn cluster_from_45e38a3_loads_with_its_journal_and_ledger() {
    assert_loads_with_journal_and_ledger(&COMMIT_45E38A3, 146).await;
}

#[tokio::test]
async fn cluster_from_e15634e_loads_with_its_journal_and_ledger() {
    assert_loads_with_journal_and_ledger(&COMMIT_E15634E, 130).await;
}

/// At `revision`, the ConfigMap `settings` of the release had its previous value.
async fn assert_loads_with_journal_and_ledger(release: &Release, revision: u64) {
    let _serial = SERIAL.lock().await;
    let (_scratch, ctl) = release.unpack();
    let dir = release.dir;
    release.assert_opens(&ctl, dir).await;
    let run = async |command: &str| ctl.succeed(&format!("{command} --dir {dir}")).await.unwrap().stdout;
    assert_eq!(run(&format!("get cm settings -n shop --at {revision} -o jsonpath={{.data.a}}")).await, "2");
    let faults = run("fault list").await;
    assert!(faults.contains("fail-1") && faults.lines().count() == 2, "{faults}");
    run("fault heal fail-1").await;
    let image = format!("get pods -l app=tool -o jsonpath={{.items[*].spec.containers[0].image}} --dir {dir}");
    ctl.wait_for_value(&image, "luksa/kubia:v1").await.unwrap();
    run("cluster down --delete").await;
    ctl.succeed(&format!("snapshot restore {} --dir restored", release.snapshot)).await.unwrap();
    release.assert_opens(&ctl, "restored").await;
    ctl.succeed("cluster down --dir restored --delete").await.unwrap();
}

#[tokio::test]
async fn sweep_results_of_version_1_are_merged() {
    for release in [COMMIT_45E38A3, COMMIT_E15634E] {
        let (scratch, ctl) = release.unpack();
        let output = ctl.run("chaos merge sweep/1.json sweep/2.json -o json").await.unwrap();
        let merged: Value = serde_json::from_str(&output.stdout).unwrap();
        let stored = std::fs::read(scratch.path().join("sweep/merged.json")).unwrap();
        assert_eq!(merged["updates"], serde_json::from_slice::<Value>(&stored).unwrap()["updates"]);
    }
}

#[tokio::test]
async fn sweep_results_without_a_version_are_merged() {
    let (scratch, ctl) = COMMIT_3031791.unpack();
    let output = ctl.run("chaos merge sweep/1.json sweep/2.json -o json").await.unwrap();
    assert_eq!(output.code, 3, "{output:?}");
    let mut merged: Value = serde_json::from_str(&output.stdout).unwrap();
    let stored: Value =
        serde_json::from_slice(&std::fs::read(scratch.path().join("sweep/merged.json")).unwrap()).unwrap();
    assert!(stored.as_object().unwrap().keys().all(|key| merged.get(key).is_some()), "{merged}");
    assert_eq!((&merged["updates"], &merged["formatVersion"]), (&stored["updates"], &1.into()));
    merged["formatVersion"] = 2.into();
    std::fs::write(scratch.path().join("later.json"), merged.to_string()).unwrap();
    let refused = ctl.run("chaos merge later.json").await.unwrap();
    assert!(refused.code == 2 && refused.stderr.contains("format version 2"), "{refused:?}");
}

#[tokio::test]
async fn download_cache_without_a_version_is_used() {
    let (scratch, ctl) = COMMIT_3031791.unpack();
    let tools = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools");
    if !require("Helm", tools.join("helm").exists()) {
        return;
    }
    let ctl = ctl.in_subdir("remote").with_env("XDG_CACHE_HOME", scratch.path().join("cache").to_str().unwrap());
    let ctl = ctl.with_env("PATH", &format!("{}:{}", tools.display(), std::env::var("PATH").unwrap()));
    let output = ctl.run("test new.yaml --from old.yaml --offline --only upgrade").await.unwrap();
    assert!(output.code == 1 && !output.stdout.contains("--fetch"), "{output:?}");
}

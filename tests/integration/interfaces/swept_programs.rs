//! Sweeps of real programs, and the sandbox that makes them safe to try. Squall's own commands are swept in `lab`.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use std::os::unix::net::UnixListener;

use serde_json::Value;
use squall_api::Kind;
use squall_tests::kubectl::Kubectl;
use squall_tests::processes::wait_for_no_processes_in;
use squall_tests::runs::Workdir;
use squall_tests::walkthrough::in_repository;
use squall_tests::{Ctl, Lab, Output, require};

/// A working directory, and a command that finds kubectl and Helm.
fn workdir() -> Option<(Workdir, Ctl)> {
    let kubectl = Kubectl::require_newest()?;
    let workdir = Workdir::new();
    let programs = workdir.path().join("programs");
    ["programs", "project"].iter().for_each(|name| std::fs::create_dir(workdir.path().join(name)).unwrap());
    std::os::unix::fs::symlink(kubectl.binary(), programs.join("kubectl")).unwrap();
    let path = format!("{}:{}:/usr/bin:/bin", programs.display(), in_repository("target/tools").display());
    let ctl = workdir.ctl.in_subdir("project").with_env("PATH", &path);
    require("namespaces", squall_lab::host::probe_namespaces().is_ok()).then_some((workdir, ctl))
}

fn write(workdir: &Workdir, name: &str, text: &str) {
    std::fs::write(workdir.path().join("project").join(name), text).unwrap();
}

/// Returns what a second run made of each cell, or `finished` if it needed none.
fn results(output: &Output) -> Vec<String> {
    let map: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let result = |cell: &Value| cell["secondRun"]["result"].as_str().unwrap_or("finished").to_owned();
    map["updates"][0]["cells"].as_array().unwrap().iter().map(result).collect()
}

#[tokio::test]
async fn only_the_careless_example_needs_a_person() {
    let Some((workdir, ctl)) = workdir() else { return };
    for name in ["blue.yaml", "green.yaml", "careless.sh", "careful.sh"] {
        let source = in_repository(&format!("examples/blue-green/{name}"));
        std::fs::copy(source, workdir.path().join("project").join(name)).unwrap();
    }
    for (script, result) in [("careless", "needsPerson"), ("careful", "repaired")] {
        let output = ctl.run(&format!("chaos sweep -o json -f blue.yaml --fault kill-client -- ./{script}.sh")).await;
        assert_eq!(results(&output.unwrap()), [result, result, "finished"]);
    }
}

#[tokio::test]
async fn killed_helm_leaves_its_release_pending_until_a_rollback() {
    let Some((workdir, ctl)) = workdir().filter(|_| require("Helm", in_repository("target/tools/helm").exists()))
    else {
        return;
    };
    std::fs::create_dir(workdir.path().join("project/templates")).unwrap();
    write(&workdir, "Chart.yaml", "{apiVersion: v2, name: web, version: 1.0.0}");
    write(
        &workdir,
        "templates/a.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: v{{ .Values.a }}}",
    );
    write(&workdir, "install.sh", "helm install web .");
    write(&workdir, "rollback.sh", "helm rollback web");
    let sweep = "chaos sweep -o json --fault kill-client --install sh\tinstall.sh";
    let repeated = ctl.run(&format!("{sweep} -- helm upgrade web . --set a=2")).await.unwrap();
    assert_eq!(results(&repeated), ["needsPerson", "needsPerson", "needsPerson", "finished"]);
    for text in ["Helm release default/web is pending-upgrade", "another operation (install/upgrade/rollback)"] {
        assert!(repeated.stdout.contains(text), "{repeated:?}");
    }
    let undone = ctl.run(&format!("{sweep} --repair sh\trollback.sh -- helm upgrade web . --set a=2")).await.unwrap();
    assert_eq!(results(&undone), ["rolledBack", "rolledBack", "rolledBack", "finished"]);
}

#[tokio::test]
async fn cancelled_program_can_clean_up_and_a_killed_one_cannot() {
    let Some((workdir, ctl)) = workdir() else { return };
    let script = "set -e; trap 'kubectl delete configmap lock; exit 1' TERM; kubectl create configmap lock
        sleep 2; kubectl create configmap done; trap - TERM; kubectl delete configmap lock";
    write(&workdir, "deploy.sh", script);
    for (fault, result) in [("kill-client", "needsPerson"), ("cancel-client", "repaired")] {
        let output = ctl.run(&format!("chaos sweep -o json --fault {fault} -- sh deploy.sh")).await.unwrap();
        assert_eq!(results(&output)[0], result, "{output:?}");
    }
}

#[tokio::test]
async fn program_reaches_nothing_of_the_user_unless_a_flag_names_it() {
    let Some((workdir, ctl)) = workdir() else { return };
    let other = Lab::with_size(1, 1, 0).await.unwrap();
    let [home, socket] = ["home", "agent.sock"].map(|name| workdir.path().join(name));
    std::fs::create_dir(&home).and_then(|()| std::fs::write(home.join("key"), "private")).unwrap();
    let _agent = UnixListener::bind(&socket).unwrap();
    std::fs::copy(other.cluster.kubeconfig(), workdir.path().join("project/production")).unwrap();
    let ctl = ctl.with_env("HOME", home.to_str().unwrap()).with_env("CLOUD_LOGIN", "marked-login");
    let script = format!(
        "[ -e {home}/key ] && echo has-home; [ -S {socket} ] && echo has-socket; [ -n \"$CLOUD_LOGIN\" ] && echo has-$CLOUD_LOGIN
        kubectl --kubeconfig production create configmap $1 && echo has-network
        echo changed >> deploy.sh; touch {home}/new; setsid sleep 1000 >/dev/null 2>&1 &
        kubectl create secret generic db --from-literal=a=$(echo marked-value); echo read marked-value; exit 7\n",
        home = home.display(),
        socket = socket.display(),
    );
    write(&workdir, "deploy.sh", &script);
    let allowing = format!(
        "--allow-path {} --allow-path {} --allow-env CLOUD_LOGIN --allow-network",
        home.display(),
        socket.display()
    );
    for (flags, name, is_allowed) in [("--quick", "denied", false), (allowing.as_str(), "allowed", true)] {
        let Output { code, stderr, .. } =
            ctl.run(&format!("chaos sweep {flags} -- sh deploy.sh {name}")).await.unwrap();
        assert!(code == 2 && stderr.contains("exited with 7") && stderr.contains("read ***"), "{stderr}");
        for text in ["has-home", "has-socket", "has-***", "has-network"] {
            assert_eq!(stderr.contains(text), is_allowed, "{text}: {stderr}");
        }
        let objects = other.list(Kind::ConfigMap).await.unwrap();
        assert_eq!(objects.iter().any(|object| object.meta().name == name), is_allowed);
        assert!(!stderr.contains("marked-") && !home.join("new").exists(), "{stderr}");
        assert_eq!(std::fs::read_to_string(workdir.path().join("project/deploy.sh")).unwrap(), script);
        wait_for_no_processes_in(workdir.path()).await.unwrap();
    }
}

#[tokio::test]
async fn sweep_stops_unless_the_first_run_updates_its_cluster() {
    let Some((workdir, ctl)) = workdir() else { return };
    for (flags, script, problem) in [
        ("--quick", "kubectl get pods", "wrote nothing"),
        ("--no-sandbox", "kubectl get pods", "wrote nothing"),
        (
            "--quick",
            "kubectl create configmap a; kubectl config set-cluster $(kubectl config current-context) --server https://127.0.0.1:1",
            "changed its kubeconfig, which now names https://127.0.0.1:1",
        ),
        ("--timeout 2s", "sleep 1000", "did not end within 2s"),
        ("--quick", "echo first; echo last; exit 1", "first\n    last"),
    ] {
        write(&workdir, "deploy.sh", script);
        let output = ctl.run(&format!("chaos sweep {flags} -- sh deploy.sh")).await.unwrap();
        assert!(output.code == 2 && output.stderr.contains(problem), "{script}: {output:?}");
    }
}

//! The usual remedies for a pending release get the ratings that they deserve.

use crate::project::{INSTALL, Project};

const UPDATE: &str = "-- sh deploy.sh --set version=2,extra=yes";
const NEXT: &str = "--next 'sh deploy.sh --set version=3'";

/// Returns a project whose `deploy.sh` runs `remedy` before the upgrade if the release is pending.
fn wrapped(remedy: &str) -> Option<Project> {
    let project = Project::new()?;
    let script = format!(
        "set -e; pending='owner=helm,status in (pending-install,pending-upgrade)'
        since=$(kubectl get secrets -l \"$pending\" -o jsonpath='{{.items[*].metadata.creationTimestamp}}')
        if [ -n \"$since\" ]; then {remedy}; fi
        helm upgrade --install web chart \"$@\""
    );
    project.write("deploy.sh", &script);
    Some(project)
}

#[tokio::test]
async fn uninstalling_does_damage() {
    let Some(project) = wrapped("helm uninstall web") else { return };
    let map = project.sweep(&format!("--fault kill-client {INSTALL} {UPDATE}")).await;
    assert_eq!(map.second_runs("repairedWithDamage")[0]["damage"][0], "ConfigMap default/web", "{map:?}");
}

#[tokio::test]
async fn deleting_the_record_orphans_an_object_and_lets_an_older_run_win() {
    let Some(project) = wrapped("kubectl delete secrets -l \"$pending\"") else { return };
    project.sweep(&format!("--fault kill-client {INSTALL} {UPDATE}")).await.assert_safe();
    let map = project.sweep(&format!("--fault client {NEXT} {INSTALL} {UPDATE}")).await;
    map.assert_needs_person("ConfigMap default/extra is left over");
    let overlap = map.cells().iter().find(|cell| cell["id"] == "update/overlap@1").unwrap();
    assert_eq!(overlap["secondRun"]["cause"]["kind"], "overlap", "{overlap}");
    assert!(overlap["secondRun"]["left"].to_string().contains("v2, not v3"), "{overlap}");
}

#[tokio::test]
async fn rolling_back_removes_the_orphan_but_cannot_recover_a_first_install() {
    let Some(project) = wrapped("helm rollback web") else { return };
    project.sweep(&format!("--fault kill-client {NEXT} {INSTALL} {UPDATE}")).await.assert_safe();
    project.sweep(&format!("--fault kill-client {UPDATE}")).await.assert_needs_person("pendingRelease");
}

#[tokio::test]
async fn taking_over_only_an_old_record_is_safe_if_the_next_run_comes_late() {
    let Some(project) = wrapped("[ $(($(date +%s) - $(date +%s -d $since))) -lt 30 ] || helm rollback web") else {
        return;
    };
    let arguments = format!("--fault kill-client {NEXT} {INSTALL} {UPDATE}");
    project.sweep(&arguments).await.assert_needs_person("pendingRelease");
    project.sweep(&format!("--next-after 30s --fault overlap --for 5s {arguments}")).await.assert_safe();
}

#[tokio::test]
async fn hook_must_be_deleted_before_its_creation() {
    let Some(project) = wrapped("helm rollback web") else { return };
    let arguments = format!("--fault kill-client {INSTALL} {UPDATE},hook=pre-upgrade");
    project.sweep(&format!("{arguments},policy=hook-succeeded")).await.assert_needs_person("hookLeftover");
    project.sweep(&arguments).await.assert_safe();
}

#[tokio::test]
async fn failure_path_has_the_old_version_as_its_goal() {
    let Some(project) = Project::new() else { return };
    let update =
        |flags: &str| format!("--fault kill-client {INSTALL} -- helm upgrade web chart --set version=2{flags}");
    let map = project.sweep(&format!("--expect-failure {}", update(",broken=yes --atomic"))).await;
    map.assert_needs_person("pending-upgrade");
    map.assert_needs_person("pending-rollback");
    for (arguments, problem) in [
        (update(",broken=yes --atomic"), "--expect-failure"),
        (format!("--expect-failure {}", update("")), "exited with 0"),
        (format!("--expect-failure {}", update(",broken=yes")), "does not restore the old version"),
    ] {
        let output = project.shell(&format!("squall chaos sweep {arguments}")).await;
        assert!(output.code == 2 && output.stderr.contains(problem), "{arguments}: {output:?}");
    }
}

#[tokio::test]
async fn stuck_lock_is_not_the_expected_failure() {
    let Some(project) = Project::new() else { return };
    let lease = "{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: lock}}";
    let script = "kubectl create -f lock.yaml || exit 1
        kubectl create configmap a; kubectl delete configmap a; kubectl delete -f lock.yaml; exit 1";
    project.write("lock.yaml", lease);
    project.write("deploy.sh", script);
    project
        .sweep("--fault kill-client --expect-failure -- sh deploy.sh")
        .await
        .assert_needs_person("before its first write");
}

#[tokio::test]
async fn remedy_that_is_not_enough_is_not_called_verified() {
    let Some(project) = Project::new() else { return };
    let update = "helm upgrade web chart --set version=2,hook=pre-upgrade,policy=hook-succeeded";
    let output = project.shell(&format!("squall chaos sweep --quick --fault kill-client {INSTALL} -- {update}")).await;
    let text = Vec::from_iter(output.stdout.split_whitespace()).join(" ");
    assert!(!text.contains("Verified") && text.contains("It is not enough for"), "{output:?}");
    assert!(text.contains("before-hook-creation"), "{output:?}");
}

#[tokio::test]
async fn remedy_for_a_first_install_whose_hook_never_runs_is_not_called_verified() {
    let Some(project) = Project::new() else { return };
    let update = "helm install web chart --set version=1,hook=post-install";
    let output = project.shell(&format!("squall chaos sweep --quick --fault kill-client -- {update}")).await;
    let text = Vec::from_iter(output.stdout.split_whitespace()).join(" ");
    assert!(!text.contains("Verified") && text.contains("It is not enough for"), "{output:?}");
    assert!(text.contains("Job default/migrate"), "{output:?}");
}

//! Each safeguard of `examples/helm-deploy.sh` has a check that passes with it, and fails without it.

use crate::project::{INSTALL, Project};

const SCRIPT: &str = include_str!("../../../examples/helm-deploy.sh");
const DEPLOY: &str = "sh helm-deploy.sh web chart --set";

/// What shows a safeguard.
#[derive(Clone, Copy)]
enum Check<'a> {
    /// A sweep with these flags, of an update with these values, needs no person.
    Sweep(&'a str, &'a str),
    /// This script succeeds. `deploy` calls the script under test, and `state` prints the state of the newest revision.
    Live(&'a str),
}

/// Runs a check with the script, and with each of the `edits` that remove a safeguard.
async fn assert_needed(check: Check<'_>, edits: &[(&str, &str)]) {
    let Some(project) = Project::new() else { return };
    let edited = edits.iter().map(|(safeguard, replacement)| {
        assert_eq!(SCRIPT.matches(safeguard).count(), 1, "{safeguard}");
        (*safeguard, SCRIPT.replace(safeguard, replacement))
    });
    for (missing, script) in [("", SCRIPT.to_owned())].into_iter().chain(edited) {
        project.write("helm-deploy.sh", &script);
        let (has_passed, evidence) = match check {
            Check::Sweep(flags, values) => {
                let map = project.sweep(&format!("{flags} -- {DEPLOY} {values}")).await;
                assert!(map.is_safe() || !map.second_runs("needsPerson").is_empty(), "{missing}: {}", map.0);
                (map.is_safe(), map.0.to_string())
            }
            Check::Live(steps) => {
                let functions = format!(
                    "deploy() {{ {DEPLOY} \"$@\"; }}; state() {{ helm status web | sed -n 's/^STATUS: //p'; }}
                    wait_for() {{ for _ in $(seq 600); do \"$@\" && return; sleep 0.1; done; false; }}"
                );
                let output = project.on_cluster(&format!("{functions}\n{steps}")).await;
                (output.code == 0, format!("{output:?}"))
            }
        };
        assert_eq!(has_passed, missing.is_empty(), "without {missing:?}: {evidence}");
    }
}

#[tokio::test]
async fn peer_that_renews_its_lease_is_excluded() {
    let flags = format!("--fault overlap {INSTALL} --next '{DEPLOY} version=3'");
    let edits = [(r#"[ -n "$holder" ] &&"#, "false &&"), ("renew_lease >/dev/null", "sleep 1000 >/dev/null")];
    assert_needed(Check::Sweep(&flags, "version=2"), &edits).await;
}

#[tokio::test]
async fn killed_run_is_taken_over_and_its_leftovers_are_removed() {
    let flags = format!("--fault kill-client {INSTALL} --next '{DEPLOY} version=3'");
    let edits = [
        (r#"-le "${seconds:-$duration}""#, "-ge 0"),
        (r#"set_state "${newest% *}" "$state""#, "true"),
        (r#"kubectl delete -f "$object""#, "true"),
        ("kubectl apply set-last-applied", "true"),
    ];
    assert_needed(Check::Sweep(&flags, "version=2,extra=yes,field=yes"), &edits).await;
}

#[tokio::test]
async fn first_install_runs_its_hooks() {
    let edits = [("state=uninstalled ", "")];
    assert_needed(Check::Sweep("--fault kill-client", "version=1,hook=post-install"), &edits).await;
}

#[tokio::test]
async fn failing_version_is_rolled_back_after_any_interruption() {
    let flags = format!("--fault kill-client --fault interrupt-client --expect-failure {INSTALL}");
    let edits = [("'' | deployed | uninstalled)", "'' | deployed | uninstalled | pending-rollback)")];
    assert_needed(Check::Sweep(&flags, "version=2,extra=yes,broken=yes --atomic"), &edits).await;
}

#[tokio::test]
async fn lost_response_does_not_lose_the_lease() {
    let steps = r#"mkdir -p lossy; printf '#!/bin/sh\n%s "$@" && [ "${2-}" != create ]' "$(command -v kubectl)" >lossy/kubectl
        chmod +x lossy/kubectl; PATH=$PWD/lossy:$PATH; deploy version=1"#;
    assert_needed(Check::Live(steps), &[("else create_lease; fi || true", "else create_lease; fi")]).await;
}

#[tokio::test]
async fn run_that_cannot_renew_its_lease_stops_helm() {
    let steps = format!(
        r#"{DEPLOY} version=1,hook=pre-install,seconds=100000 --timeout 30s 2>errors & run=$!
        wait_for kubectl get job migrate
        kubectl patch lease helm-deploy-web --type=merge -p '{{"spec": {{"holderIdentity": "other"}}}}'
        wait $run || true; grep 'could not be renewed' errors; [ "$(state)" = pending-install ]"#
    );
    assert_needed(Check::Live(&steps), &[("-lt $((duration - 3))", "-ge 0")]).await;
}

#[tokio::test]
async fn signalled_run_keeps_its_lease_until_helm_has_cleaned_up() {
    let steps = format!(
        r#"deploy version=1; {DEPLOY} version=2,hook=pre-upgrade,seconds=100000 --timeout 60s >log 2>&1 & run=$!
        wait_for kubectl get job migrate; kill $run; wait $run || true
        [ "$(state)" = failed ]; [ -z "$(kubectl get lease helm-deploy-web -o jsonpath={{.spec.holderIdentity}})" ]"#
    );
    let edits = [
        (r#"{ kill "$helm"; wait "$helm"; }"#, r#"kill -KILL "$helm""#),
        (r#"set_holder /spec/holderIdentity "$me" ''"#, "true"),
    ];
    assert_needed(Check::Live(&steps), &edits).await;
}

#[tokio::test]
async fn leftovers_are_remembered_past_a_rollback() {
    let steps = "deploy version=1; deploy version=2,extra=yes,broken=yes || true
        deploy version=3,broken=yes --atomic || true; kubectl get configmap extra
        deploy version=4; [ -z \"$(kubectl get configmap extra --ignore-not-found)\" ]";
    let edits = [(r#"on_lease annotate --overwrite lease "$lease" "good-revision=$good""#, "true")];
    assert_needed(Check::Live(steps), &edits).await;
}

#[tokio::test]
async fn object_that_is_kept_wanted_or_foreign_is_no_leftover() {
    let failed = "deploy version=1; deploy version=2,broken=yes,extra=yes";
    let foreign = "kubectl annotate --overwrite configmap extra meta.helm.sh/release-name=other";
    for (steps, edit) in [
        (format!("{failed},keep=yes || true"), (r"{.metadata.annotations.helm\\.sh/resource-policy}", "")),
        (
            format!("{failed} || true; {foreign}"),
            (r#"[ "$owner" != "$release/$(helm env HELM_NAMESPACE)/" ]"#, "false"),
        ),
        (format!("{failed} || true"), (r#"echo "$wanted" | grep -q "$uid""#, "false")),
    ] {
        let steps = format!("{steps}; deploy version=3; kubectl get configmap web; [ $(state) = deployed ]");
        let kept = if steps.contains("keep") || steps.contains("other") { "; kubectl get configmap extra" } else { "" };
        assert_needed(Check::Live(&(steps + kept)), &[edit]).await;
    }
}

#[tokio::test]
async fn helm_and_kubectl_use_the_same_cluster_and_namespace() {
    let steps = "deploy version=1 -n shop --create-namespace; kubectl get lease helm-deploy-web -n shop
        if deploy version=1 --kubeconfig \"$KUBECONFIG\" || (export HELM_DRIVER=configmap; deploy version=1); then false; fi";
    let edits =
        [("kubectl config set-context", "true"), ("--kube* | --dry-run*)", "--dry-run*)"), ("/ | /secret*)", "*)")];
    assert_needed(Check::Live(steps), &edits).await;
}

#[tokio::test]
async fn helm_does_not_outlive_a_killed_script() {
    let steps = format!(
        r#"{DEPLOY} version=1,hook=pre-install,seconds=100000 --timeout 20s >log 2>&1 & run=$!
        wait_for kubectl get job migrate; helm=$(pgrep -P $run -x helm); kill -KILL $run; wait $run || true
        has_ended() {{ ! ps -o stat= -p $helm | grep -qv Z; }}; wait_for has_ended; [ "$(state)" = pending-install ]"#
    );
    assert_needed(Check::Live(&steps), &[(r#"kill -KILL "$(cat "$tmp/helm")""#, "true")]).await;
}

#[tokio::test]
async fn recovery_of_a_first_install_never_uninstalls() {
    let steps = "deploy version=1,hook=post-install,seconds=100000 --timeout 1s || true
        deploy version=2,broken=yes --atomic || true; kubectl get configmap web";
    assert_needed(Check::Live(steps), &[("argument=--wait", "true")]).await;
}

#[tokio::test]
async fn helm_gets_the_standard_input() {
    let steps = "echo 'extra: true' | deploy version=1 -f -; kubectl get configmap extra";
    assert_needed(Check::Live(steps), &[(" <&3", "")]).await;
}

#[tokio::test]
async fn failed_rollback_does_not_make_the_bad_version_the_next_target() {
    let flags = format!("--fault lose-response --expect-failure {INSTALL}");
    let check = Check::Sweep(&flags, "version=2,broken=yes --atomic");
    assert_needed(check, &[(r#"set_state "$revision" failed"#, "true")]).await;
}

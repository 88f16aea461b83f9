//! Each safeguard of `examples/helm-deploy.sh` has a check that passes with it, and fails without it. The comparison
//! `helm.script` shows that the script otherwise does what Helm does.

use crate::project::{INSTALL, Project};

const SCRIPT: &str = include_str!("../../../examples/helm-deploy.sh");
const DEPLOY: &str = "sh helm-deploy.sh web chart --set";
/// The values of a version whose hook never ends, so that Helm waits until its timeout.
const ENDLESS: &str = "hook=pre-upgrade,seconds=100000";

/// The functions of a [`Check::Live`]. After `outage`, the kubectl in `flaky` fails until the file `down` is removed. The
/// one in `counted` also counts its calls.
const FUNCTIONS: &str = r#"
    export HELM_DEPLOY_LEASE_SECONDS=12
    deploy() { sh helm-deploy.sh web chart --set "$@"; }
    state() { helm status web | sed -n 's/^STATUS: //p'; }
    live() { kubectl get configmap web -o jsonpath={.data.version}; }
    holder() { kubectl get lease helm-deploy-web -o jsonpath={.spec.holderIdentity}; }
    hold() { kubectl patch lease helm-deploy-web --type=merge -p "{\"spec\": {\"holderIdentity\": \"$1\"}}"; }
    wait_for() { end=$(($(date +%s) + 60)); until "$@"; do [ $(date +%s) -lt $end ] || return; sleep 0.2; done; }
    is_suspended() { ps -o stat= -p "$(pgrep -P $1 -x helm)" | grep -q T; }
    wrap() { mkdir -p $1; printf '#!/bin/sh\nreal=%s\n%s\n' "$(command -v kubectl)" "$2" >$1/kubectl; chmod +x $1/kubectl; }
    wrap flaky '[ ! -e down ] && exec $real "$@"'
    wrap counted 'echo >>calls; exec flaky/kubectl "$@"'
    has_calls() { [ $(wc -l <calls) -ge $1 ]; }
    outage() { touch down; }
    trap 'rm -f down; pkill -KILL -P $$ || true' EXIT
    rm -f log *.log; : >calls"#;

/// What shows a safeguard.
#[derive(Clone, Copy)]
enum Check<'a> {
    /// A sweep with these flags, of an update with these values, needs no person.
    Sweep(&'a str, &'a str),
    /// This script succeeds. It can call the [`FUNCTIONS`].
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
                let output = project.on_cluster(&format!("{FUNCTIONS}\nset -x\n{steps}")).await;
                let log = std::fs::read_to_string(project.path("log")).ok();
                (output.code == 0, format!("{output:?} {log:?}"))
            }
        };
        assert_eq!(has_passed, missing.is_empty(), "without {missing:?}: {evidence}");
    }
}

/// Returns the steps that start a deploy whose hook never ends, as `$run`. Its requests for the Lease can have an `outage`.
fn endless_deploy(flags: &str) -> String {
    format!(
        "deploy version=1; PATH=$PWD/flaky:$PATH {DEPLOY} version=2,{ENDLESS} {flags} >log 2>&1 & run=$!
        wait_for kubectl get job migrate"
    )
}

#[tokio::test]
async fn peer_that_renews_its_lease_is_excluded() {
    let flags = format!("--fault overlap --for 45s {INSTALL} --next '{DEPLOY} version=3'");
    let edits = [(r#"[ "$unchanged" -ge "${seconds:-$duration}" ]"#, "true")];
    assert_needed(Check::Sweep(&flags, "version=2"), &edits).await;
}

#[tokio::test]
async fn run_that_outlasts_its_lease_is_not_taken_over() {
    let start = endless_deploy("");
    let steps = format!(
        "{start}; PATH=$PWD/counted:$PATH {DEPLOY} version=3 2>newer.log & newer=$!
        wait_for has_calls 10; grep \"waiting for $(holder),\" newer.log; kill $run; wait $newer; [ $(live) = v3 ]"
    );
    assert_needed(Check::Live(&steps), &[("|| unchanged=0 changed_at", "|| changed_at")]).await;
}

#[tokio::test]
async fn killed_run_is_taken_over_and_its_revision_is_marked_as_failed() {
    let flags = format!("--fault kill-client {INSTALL} --next '{DEPLOY} version=3'");
    let edits = [("unchanged=$((unchanged + interval))", "true"), ("\nfail_pending_revision\n", "\n")];
    assert_needed(Check::Sweep(&flags, "version=2"), &edits).await;
}

#[tokio::test]
async fn failing_version_is_rolled_back_after_any_interruption() {
    let flags = format!("--fault kill-client --fault interrupt-client --expect-failure {INSTALL}");
    assert_needed(Check::Sweep(&flags, "version=2,broken=yes --atomic"), &[("' pending-'*", "' pending-upgrade'")])
        .await;
}

/// The header lists each of these limits.
#[tokio::test]
async fn sweep_finds_what_helm_leaves_after_a_dead_run() {
    let Some(project) = Project::new() else { return };
    project.write("helm-deploy.sh", SCRIPT);
    let newer = format!("--fault kill-client {INSTALL} --next '{DEPLOY} version=3'");
    for (flags, values, left) in [
        (newer.as_str(), "version=2,extra=yes", "ConfigMap default/extra is left over"),
        (&newer, "version=2,field=yes", ".data.field"),
        ("--fault kill-client", "version=1,hook=post-install", "Job default/migrate"),
        (&format!("--fault lose-response --expect-failure {INSTALL}"), "version=2,broken=yes --atomic", "v2, not v1"),
    ] {
        project.sweep(&format!("{flags} -- {DEPLOY} {values}")).await.assert_needs_person(left);
    }
}

#[tokio::test]
async fn older_waiting_run_never_deploys_after_a_newer_one() {
    let steps = r#"deploy version=1; hold other
        PATH=$PWD/flaky:$PATH deploy version=2 2>log & older=$!
        wait_for grep -q waiting log; outage
        deploy version=3 2>newer.log & newer=$!
        wait_for grep -q waiting newer.log; hold ''; wait $newer; rm down
        wait $older || grep superseded log; [ $(live) = v3 ]"#;
    assert_needed(Check::Live(steps), &[(r#"[ "$newest" = "$me" ]"#, "true")]).await;
}

#[tokio::test]
async fn lost_response_does_not_lose_the_lease() {
    let steps = r#"rm -f lost; wrap lossy '$real "$@" && { [ $1 != patch ] || [ -e lost ] || ! touch lost; }'
        PATH=$PWD/lossy:$PATH deploy version=1 2>log; [ -e lost ]; ! grep waiting log"#;
    assert_needed(Check::Live(steps), &[(r#"if [ "${holder:-$me}" = "$me" ]"#, r#"if [ -z "$holder" ]"#)]).await;
}

#[tokio::test]
async fn outage_suspends_helm_and_cancels_neither_it_nor_its_rollback() {
    let start = endless_deploy("--atomic --timeout 30s");
    let steps = format!(
        "{start}; PATH=$PWD/counted:$PATH {DEPLOY} version=3 2>newer.log & newer=$!
        wait_for grep -q waiting newer.log; outage; : >calls; wait_for has_calls 8; is_suspended $run; rm down
        wait $run || true; grep 'has been rolled back' log; wait $newer; [ $(live) = v3 ]"
    );
    let edits = [(r#"kill -STOP "$helm""#, "true"), (r#"kill -STOP "$helm""#, "exit")];
    assert_needed(Check::Live(&steps), &edits).await;
}

#[tokio::test]
async fn run_gives_up_after_a_long_outage() {
    let start = endless_deploy("--timeout 20s");
    let steps = format!(
        "export HELM_DEPLOY_OUTAGE_SECONDS=1; {start}; outage
        wait_for grep -q 'cannot be renewed' log; ! wait $run"
    );
    assert_needed(Check::Live(&steps), &[("-lt $((safe + max_outage))", "-ge 0")]).await;
}

#[tokio::test]
async fn run_that_has_lost_its_lease_stops_writing() {
    let start = endless_deploy("--atomic --timeout 20s");
    let steps = format!(
        "{start}; outage; deploy version=3; rm down
        wait_for grep -q 'is lost' log; wait $run || true; [ $(live) = v3 ]; [ $(state) = deployed ]"
    );
    assert_needed(Check::Live(&steps), &[("&& echo lost", "")]).await;
}

#[tokio::test]
async fn slow_run_does_not_mark_the_revision_of_the_run_that_has_taken_over() {
    let steps = format!(
        r#"deploy version=1; rm -f listing; outage
        wrap slow '[ "$2" != secrets ] || {{ touch listing; while [ -e down ]; do sleep 0.1; done; }}; exec $real "$@"'
        PATH=$PWD/slow:$PATH deploy version=2 2>log & slow=$!; wait_for [ -e listing ]
        {DEPLOY} version=3,{ENDLESS} >newer.log 2>&1 & newer=$!; wait_for kubectl get job migrate
        rm down; wait $slow || true; state=$(state); kill $newer; [ $state = pending-upgrade ]"#
    );
    assert_needed(Check::Live(&steps), &[("    take_lease\n    say", "    say")]).await;
}

#[tokio::test]
async fn signalled_run_keeps_its_lease_until_helm_has_cleaned_up() {
    let start = endless_deploy("--timeout 60s");
    let steps = format!(
        r#"{start}; kill $run; wait $run || [ $? = 1 ]
        [ "$(state)" = failed ]; [ -z "$(holder)" ]"#
    );
    let edits = [(r#"kill "$helm""#, r#"kill -KILL "$helm""#), (r#"set_holder /spec/holderIdentity "$me" """#, "true")];
    assert_needed(Check::Live(&steps), &edits).await;
}

#[tokio::test]
async fn helm_does_not_outlive_a_killed_script() {
    let start = endless_deploy("--timeout 20s");
    let steps = format!(
        r#"{start}; helm=$(pgrep -P $run -x helm); kill -KILL $run; wait $run || true
        has_ended() {{ ! ps -o stat= -p $helm | grep -qv Z; }}; wait_for has_ended; [ "$(state)" = pending-upgrade ]"#
    );
    assert_needed(Check::Live(&steps), &[(r#"trap 'kill -KILL "$helm"' EXIT"#, "")]).await;
}

#[tokio::test]
async fn credentials_reach_no_file_and_no_command_line() {
    let steps = r#"kubectl create serviceaccount ci; kubectl create rolebinding ci --clusterrole=edit --serviceaccount=default:ci
        token=$(kubectl create token ci); wrap spy 'echo "$@" >>log; exec $real "$@"'; mkdir -p scratch
        export HELM_KUBEAPISERVER=$(kubectl config view --minify -o jsonpath={..server}) HELM_KUBEINSECURE_SKIP_TLS_VERIFY=true
        TMPDIR=$PWD/scratch KUBECONFIG=none HELM_KUBETOKEN=$token PATH=$PWD/spy:$PATH deploy version=1
        rmdir scratch; grep -q lease log; ! grep -rF "$token" log "$HOME""#;
    let on_command_line = r#"exec kubectl "$@" --token="$env_HELM_KUBETOKEN" 3"#;
    assert_needed(Check::Live(steps), &[(r#"exec kubectl "$@" --user=helm-deploy 3"#, on_command_line)]).await;
}

#[tokio::test]
async fn slow_login_only_makes_the_deploy_slow() {
    let steps = r#"wrap slow 'sleep 5; exec $real "$@"'; unset HELM_DEPLOY_LEASE_SECONDS
        export HELM_DEPLOY_OUTAGE_SECONDS=10; PATH=$PWD/slow:$PATH deploy version=1"#;
    assert_needed(Check::Live(steps), &[("SECONDS:-30", "SECONDS:-6")]).await;
}

#[tokio::test]
async fn helm_gets_the_standard_input() {
    let steps = "echo 'extra: true' | deploy version=1 -f -; kubectl get configmap extra";
    assert_needed(Check::Live(steps), &[(" <&9", "")]).await;
}

//! Runs the link scenarios on the mechanism of a default cluster, in which the members apply link faults themselves.
//!
//! `controller-killed` is left out, because it kills the member that has counted the effects of its link faults.

use squall_tests::Scratch;

#[tokio::test]
async fn link_scenarios_pass_without_the_link_proxy() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    for scenario in [
        "client-interrupted --arm imperative-cut-off",
        "client-interrupted --arm declarative-cut-off",
        "controller-paused",
        "job-interrupted",
        "lagging-apiserver",
        "leader-isolated",
        "node-isolated",
        "nodes-apart",
        "stateful-set-isolated",
    ] {
        ctl.succeed(&format!("chaos run {scenario} --no-link-proxy")).await.unwrap();
    }
}

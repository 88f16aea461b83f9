//! Tests the rollout and rollback of a broken version, with and without a readiness probe.

use squall_tests::{Lab, Traffic, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");
const V3_PROBED: &str = include_str!("../../../examples/chapter/kubia-deployment-v3-with-readinesscheck.yaml");

/// As in section 9.3.6 of "Kubernetes in Action", the readiness probe alone stops the rollout of a bad version.
#[tokio::test]
async fn bad_version_is_stopped_by_readiness_probe_and_undone() {
    let lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    lab.set_image("kubia", "luksa/kubia:v2").await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let address = lab.service_address().await.unwrap();
    let file = lab.cluster.dir().join("v3.yaml");
    std::fs::write(
        &file,
        V3_PROBED.replace("minReadySeconds: 10", "minReadySeconds: 10\n  progressDeadlineSeconds: 15"),
    )
    .unwrap();
    let ctl = lab.ctl().unwrap();
    ctl.run(&format!("apply -f {}", file.display())).await.unwrap();
    wait_for("the progress deadline to be exceeded", || async {
        let status = lab.deployments().get("kubia").await.map_err(|error| error.to_string())?.status;
        let exceeded = status.conditions.iter().any(|condition| condition.reason == "ProgressDeadlineExceeded");
        holds(exceeded, format!("{:?}", status.conditions))
    })
    .await
    .unwrap();
    let deployment = lab.deployments().get("kubia").await.unwrap();
    assert_eq!(
        (deployment.status.updated_replicas, deployment.status.available_replicas),
        (1, 3),
        "one canary, unready"
    );
    let traffic = Traffic::start(address, 2);
    wait_for("responses", || async { holds(traffic.tally().succeeded() > 200, traffic.tally()) }).await.unwrap();
    let undone = ctl.run("rollout undo deployment kubia").await.unwrap();
    assert_eq!(undone.code, 0, "{}", undone.stderr);
    lab.wait_for_rollout("kubia").await.unwrap();
    let tally = traffic.stop().await;
    assert_eq!(
        (tally.failed, tally.by_version.keys().map(String::as_str).collect::<Vec<_>>()),
        (0, vec!["v2"]),
        "{tally:?}"
    );
}

/// As in section 9.3.3 of "Kubernetes in Action", a bad version without a probe is rolled out, and then rolled back.
#[tokio::test]
async fn bad_version_without_probe_rolls_out_and_is_undone() {
    let lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    lab.set_image("kubia", "luksa/kubia:v3").await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let traffic = Traffic::start(lab.service_address().await.unwrap(), 2);
    wait_for("failures", || async { holds(traffic.tally().failed > 0, traffic.tally()) }).await.unwrap();
    traffic.stop().await;
    let undone = lab.ctl().unwrap().run("rollout undo deployment kubia").await.unwrap();
    assert_eq!(undone.code, 0, "{}", undone.stderr);
    lab.wait_for_rollout("kubia").await.unwrap();
    let address = lab.service_address().await.unwrap();
    // Without a readiness probe, a pod gets requests before it listens.
    wait_for("only v1 to respond", || async {
        let traffic = Traffic::start(address, 1);
        let enough = || async { holds(traffic.tally().succeeded() + traffic.tally().failed > 20, traffic.tally()) };
        wait_for("some responses", enough).await.map_err(|error| format!("{error:?}"))?;
        let tally = traffic.stop().await;
        holds(tally.failed == 0 && tally.by_version.keys().eq(["v1"]), format!("{tally:?}"))
    })
    .await
    .unwrap();
}

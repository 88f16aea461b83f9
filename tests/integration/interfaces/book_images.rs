//! Tests that the images of "Kubernetes in Action" behave as their programs do.

use squall_tests::Lab;
use squall_tests::kubectl::Kubectl;

const PODS: &str = "
{apiVersion: v1, kind: Pod, metadata: {name: waits}, spec: {containers: [{name: a, image: luksa/kubia,
  readinessProbe: {exec: {command: [ls, /var/ready]}}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: fails}, spec: {containers: [{name: a, image: luksa/kubia-unhealthy,
  livenessProbe: {httpGet: {port: 8080}, periodSeconds: 2}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: monitor}, spec: {containers: [{name: a, image: luksa/ssd-monitor}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: batch}, spec: {restartPolicy: Never,
  containers: [{name: a, image: luksa/batch-job}]}}";

#[tokio::test]
async fn pods_behave_as_in_the_book() -> anyhow::Result<()> {
    let Some(kubectl) = Kubectl::require_newest() else { return Ok(()) };
    let lab = Lab::with_size(1, 1, 1).await?;
    lab.create(PODS).await?;
    let ctl = lab.ctl()?;
    ctl.wait_for_text("logs monitor", "SSD OK\nSSD OK\n").await?;
    ctl.wait_for_text("events --for pod/waits", "Readiness probe failed").await?;
    let kubeconfig = lab.cluster.kubeconfig();
    let shell = kubectl.shell(&ctl.shell(&kubeconfig).dir, &kubeconfig);
    assert_eq!(shell.run("kubectl exec waits -- touch /var/ready").await?.code, 0);
    ctl.wait_for_text("get pod waits", "1/1").await?;
    ctl.wait_for_value("get pod fails -o jsonpath={.status.containerStatuses[0].lastState.terminated.exitCode}", "137")
        .await?;
    ctl.wait_for_text("get pod batch", "Completed").await?;
    ctl.wait_for_text("logs batch", "Finished").await.map(drop)
}

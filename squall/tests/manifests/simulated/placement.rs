//! Tests `squall test` with rollouts that find no place for a new pod: volumes, host ports, anti-affinity and full
//! nodes.

use anyhow::Context;
use serde_json::Value;
use squall_tests::Ctl;

use crate::SERIAL;

const ANTI_AFFINITY: &str = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                             [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: NAME}}}]}},";

/// Returns a Deployment. `pod` and `container` are further fields, in which `NAME` stands for the name.
fn deployment(name: &str, replicas: u32, pod: &str, container: &str) -> String {
    let text = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: NAME}, spec: {replicas: REPLICAS, selector: \
                {matchLabels: {app: NAME}}, template: {metadata: {labels: {app: NAME}}, spec: {POD containers: \
                [{CONTAINER name: app, image: shop/app}]}}}}\n---\n";
    let text = text.replace("REPLICAS", &replicas.to_string()).replace("POD", pod).replace("CONTAINER", container);
    text.replace("NAME", name)
}

/// Returns a Deployment and its claim.
fn with_claim(name: &str, replicas: u32, mode: &str, class: &str) -> String {
    let claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: NAME}, spec: {accessModes: [MODE], \
                 storageClassName: CLASS, resources: {requests: {storage: 1Gi}}}}\n---\n";
    let volumes = "volumes: [{name: data, persistentVolumeClaim: {claimName: NAME}}],";
    let workload = deployment(name, replicas, volumes, "volumeMounts: [{name: data, mountPath: /data}],");
    workload + &claim.replace("NAME", name).replace("MODE", mode).replace("CLASS", class)
}

/// Runs the checks `rollout` and `no-room`, and returns the sorted findings other than notes.
async fn findings(project: &str, manifests: &[String]) -> anyhow::Result<Vec<String>> {
    findings_in("rollout,no-room", project, manifests).await
}

async fn findings_in(checks: &str, project: &str, manifests: &[String]) -> anyhow::Result<Vec<String>> {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir()?;
    std::fs::write(dir.path().join("squall.yaml"), project)?;
    std::fs::write(dir.path().join("k8s.yaml"), manifests.concat())?;
    let output = Ctl::in_dir(dir.path())?.run(&format!("test k8s.yaml -o json --only {checks}")).await?;
    let report: Value = serde_json::from_str(&output.stdout).with_context(|| format!("{output:?}"))?;
    assert_eq!(report["doubts"], Value::Array(Vec::new()), "{output:?}");
    let all = report["findings"].as_array().into_iter().flatten().filter(|finding| finding["severity"] != "note");
    let describe = |finding: &Value| {
        let [workload, rule, severity] =
            ["workload", "rule", "severity"].map(|key| finding[key].as_str().unwrap_or("?"));
        format!("{workload} {rule} {severity}{}", if finding["fix"].is_object() { " fix" } else { "" })
    };
    let mut found: Vec<String> = all.map(describe).collect();
    found.sort();
    Ok(found)
}

#[tokio::test]
async fn default_cluster_shows_disks_and_host_ports_that_block_a_rollout() -> anyhow::Result<()> {
    let manifests = [
        with_claim("disk", 1, "ReadWriteOnce", "unknown"),
        with_claim("disks", 2, "ReadWriteOnce", "unknown"),
        with_claim("local", 1, "ReadWriteOnce", "local-path"),
        with_claim("many", 2, "ReadWriteMany", "unknown"),
        deployment("pinned", 1, "nodeName: edge-1,", "ports: [{containerPort: 80, hostPort: 80}],"),
        deployment("spread", 2, ANTI_AFFINITY, ""),
    ];
    let expected = [
        "disk shared-disk error",
        "disks shared-disk error",
        "local shared-disk advice",
        "pinned host-port error",
        "spread anti-affinity advice fix",
    ];
    assert_eq!(findings("", &manifests).await?, expected);
    Ok(())
}

#[tokio::test]
async fn stated_nodes_make_selectors_taints_and_requests_count() -> anyhow::Result<()> {
    let project = "cluster:\n  nodes:\n  - {count: 2, allocatable: {cpu: 4}, free: {cpu: 500m}}\n  \
                   - {labels: {pool: db}, taints: ['db:NoSchedule']}\n";
    let manifests = [
        deployment("large", 1, "", "resources: {requests: {cpu: 1}},"),
        deployment("small", 1, "", "resources: {requests: {cpu: 500m}},"),
        deployment("spread", 2, ANTI_AFFINITY, ""),
        deployment("tolerant", 1, "nodeSelector: {pool: db}, tolerations: [{key: db, operator: Exists}],", ""),
        deployment("untolerant", 1, "nodeSelector: {pool: db},", ""),
    ];
    let expected = ["large surge-room error", "spread anti-affinity error fix", "untolerant never-works error"];
    assert_eq!(findings(project, &manifests).await?, expected);
    Ok(())
}

#[tokio::test]
async fn each_single_pod_loses_its_node_although_the_pods_cannot_share_one() -> anyhow::Result<()> {
    let service = "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, selector: {tier: \
                   web}, ports: [{port: 80}]}}\n---\n";
    let anti_affinity = ANTI_AFFINITY.replace("app: NAME", "tier: web");
    let toleration = "tolerations: [{operator: Exists}],";
    for (pod, port) in [(anti_affinity.as_str(), ""), ("", "hostPort: 80")] {
        let [blue, green] = ["blue", "green"].map(|name| {
            deployment(name, 1, &format!("{toleration} {pod}"), &format!("ports: [{{containerPort: 80, {port}}}],"))
                .replace("{labels: {", "{labels: {tier: web, ")
        });
        let found = findings_in("node-lost", "", &[blue, green, service.to_owned()]).await?;
        assert_eq!(found.iter().filter(|finding| finding.contains("dead-node")).count(), 2, "{found:?}");
    }
    Ok(())
}

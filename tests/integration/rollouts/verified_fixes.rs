//! Tests that the fix that `squall why` calls verified ends the stall when a shell runs it, and tests `why --wait`.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::{Ctl, Lab, holds, wait_for};

pub const APP: &str = "containers: [{name: app, image: 'example.com/app:1'}]";
const HOST_PORT: &str =
    "containers: [{name: app, image: 'example.com/app:1', ports: [{containerPort: 80, hostPort: 8099}]}]";
const CRASHING: &str = "containers: [{name: app, image: busybox, command: [sh, -c, 'echo no database; exit 1']}]";
const WITH_CLAIM: &str = "containers: [{name: app, image: 'example.com/app:1', volumeMounts: [{name: data, mountPath: /d}]}], \
                          volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]";

/// A cluster with one workload, `web`. It is in the namespace `shop`, so that a command without a namespace fails.
pub struct Shop {
    lab: Lab,
    pub ctl: Ctl,
}

impl Shop {
    pub async fn with_nodes(nodes: usize) -> Self {
        let lab = Lab::with_size(1, 1, nodes).await.unwrap();
        let ctl = lab.ctl().unwrap();
        ctl.succeed("create namespace shop").await.unwrap();
        Self { lab, ctl }
    }

    pub async fn run(&self, args: &str) -> String {
        self.ctl.succeed(&format!("{args} -n shop")).await.unwrap().stdout
    }

    pub async fn apply(&self, api_version: &str, kind: &str, name: &str, fields: &str) {
        let manifest = format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: {name}}}\n{fields}");
        let output = self.ctl.run_with_input("apply -n shop -f -", &manifest).await.unwrap();
        assert_eq!(output.code, 0, "{output:?}");
    }

    pub async fn deploy(&self, kind: &str, spec: &str, pod: &str) {
        let template =
            format!("{{metadata: {{labels: {{app: web}}}}, spec: {{terminationGracePeriodSeconds: 1, {pod}}}}}");
        let spec = format!("spec: {{selector: {{matchLabels: {{app: web}}}}, template: {template}, {spec}}}");
        self.apply("apps/v1", kind, "web", &spec).await;
    }

    /// Waits for the first version, and starts an update.
    async fn update(&self, object: &str) {
        self.run(&format!("rollout status {object}")).await;
        self.run(&format!("set image {object} app=example.com/app:2")).await;
    }

    async fn wait_for_field(&self, object: &str, field: &str, value: &str) {
        self.ctl.wait_for_value(&format!("get {object} -n shop -o jsonpath={{{field}}}"), value).await.unwrap();
    }

    /// Waits for a verified fix whose report contains `text`, and runs it in another directory. Returns the fix.
    async fn fix(&self, object: &str, text: &str) -> Value {
        let why = format!("why {object} -o json --kubeconfig {}", self.lab.cluster.kubeconfig().display());
        let fix = wait_for("a verified fix", || async {
            let output = self.run(&why).await;
            let fix = serde_json::from_str::<Value>(&output).unwrap()["fixes"][0].clone();
            holds(fix["status"] == "verified" && output.contains(text), output).map(|()| fix)
        });
        let fix = fix.await.unwrap();
        assert_eq!(fix["rollback"], false, "{fix}");
        self.apply_fix(&fix).await;
        fix
    }

    async fn apply_fix(&self, fix: &Value) {
        for command in fix["commands"].as_array().unwrap() {
            let mut shell = tokio::process::Command::new("/bin/sh");
            shell.args(["-c", command.as_str().unwrap()]).current_dir("/").env_clear();
            let path = format!("{}:/usr/bin:/bin", self.ctl.binary().parent().unwrap().display());
            let output = shell.env("PATH", path).output().await.unwrap();
            assert!(output.status.success(), "{command}: {output:?}");
        }
    }

    /// Waits until `why` names `root` as the root cause and has a fix for it, and runs that fix.
    pub async fn fix_root(&self, object: &str, root: &str, purpose: &str) -> Value {
        let why = format!("why {object} --no-verify -o json --kubeconfig {}", self.lab.cluster.kubeconfig().display());
        let what = format!("a fix for {root} ({purpose})");
        let fix = wait_for(&what, || async {
            let report: Value = serde_json::from_str(&self.run(&why).await).unwrap();
            let (cause, fix) = (report["chain"][0]["object"].as_str().unwrap(), &report["fixes"][0]);
            holds(cause.starts_with(root) && fix["rollback"] == false, report.to_string()).map(|()| fix.clone())
        });
        let fix = fix.await.unwrap();
        self.apply_fix(&fix).await;
        fix
    }

    async fn fix_and_complete(&self, object: &str, text: &str) -> Value {
        let fix = self.fix(object, text).await;
        self.run(&format!("rollout status {object}")).await;
        fix
    }
}

#[tokio::test]
async fn tainted_node_counts_in_a_spread() {
    let shop = Shop::with_nodes(3).await;
    shop.run("taint node node-0 node-role.kubernetes.io/control-plane:NoSchedule").await;
    let spread = "maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}";
    shop.deploy("Deployment", "replicas: 4", &format!("{APP}, topologySpreadConstraints: [{{{spread}}}]")).await;
    let fix = shop.fix_and_complete("deploy/web", "node-0").await;
    assert!(fix["commands"].to_string().contains("nodeTaintsPolicy"), "{fix}");
    assert!(!shop.run("get pods -o wide").await.contains("node-0"));
}

#[tokio::test]
async fn old_pod_holds_the_host_port() {
    let shop = Shop::with_nodes(2).await;
    shop.deploy("Deployment", "replicas: 2", HOST_PORT).await;
    shop.update("deploy/web").await;
    let waited = shop.ctl.run("why deploy/web -n shop --wait -v 6").await.unwrap();
    assert!(waited.code == 1 && waited.stdout.contains("Fix (verified in a simulation)"), "{waited:?}");
    let has_sent = |verb| waited.stderr.contains(verb);
    assert!(has_sent("GET") && !["POST", "PUT", "PATCH", "DELETE"].into_iter().any(has_sent), "{waited:?}");
    for (args, reason) in
        [("web --no-verify", "turned off"), ("web --verify-timeout 1ms", "out of time"), ("-A", "no object was named")]
    {
        let output = shop.run(&format!("why {args}")).await;
        assert!(output.contains("Fix (unverified)") && output.contains(reason), "{output}");
    }
    let fix = shop.fix_and_complete("deploy/web", "8099").await;
    assert_eq!(fix["cost"]["fewestReady"], 1, "{fix}");
    assert_eq!(fix["assumptions"][0], "the image example.com/app:2 starts and becomes ready");
}

#[tokio::test]
async fn temporary_strategy_is_restored() {
    let shop = Shop::with_nodes(2).await;
    let term = "{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}";
    let affinity = format!("podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{term}]}}");
    shop.deploy("Deployment", "replicas: 6", &format!("{APP}, affinity: {{{affinity}}}")).await;
    shop.wait_for_field("deploy/web", ".status.availableReplicas", "2").await;
    shop.fix_and_complete("deploy/web", "maxUnavailable 5").await;
    shop.wait_for_field("deploy/web", ".spec.strategy.rollingUpdate.maxUnavailable", "25%").await;
}

#[tokio::test]
async fn second_blocker_is_fixed_together_with_the_first() {
    let shop = Shop::with_nodes(1).await;
    shop.apply("v1", "ResourceQuota", "pods", "spec: {hard: {pods: 3}}").await;
    // The neighbor counts against the quota. That it cannot run the new image must not count against the fix.
    let missing_key = "env: [{name: A, valueFrom: {secretKeyRef: {name: empty, key: a}}}]";
    shop.run("create secret generic empty").await;
    shop.apply(
        "v1",
        "Pod",
        "neighbor",
        &format!("spec: {{containers: [{{name: app, image: 'example.com/app:2', {missing_key}}}]}}"),
    )
    .await;
    shop.deploy("Deployment", "replicas: 2", APP).await;
    shop.run("rollout status deploy/web").await;
    shop.run("rollout pause deploy/web").await;
    shop.update("deploy/web").await;
    let fix = shop.fix_and_complete("deploy/web", r#""status":"failed""#).await;
    assert_eq!(fix["commands"].as_array().unwrap().len(), 2, "{fix}");
}

#[tokio::test]
async fn dead_node_uses_up_max_unavailable() {
    let mut shop = Shop::with_nodes(3).await;
    shop.deploy("DaemonSet", "", &format!("{APP}, tolerations: [{{operator: Exists, effect: NoSchedule}}]")).await;
    shop.run("rollout status ds/web").await;
    let node = shop.lab.cluster.named("node-2").unwrap();
    shop.lab.cluster.kill_all(&node).unwrap();
    shop.wait_for_field("ds/web", ".status.numberReady", "2").await;
    shop.run("set image ds/web app=example.com/app:2").await;
    shop.fix("ds/web", "node-2").await;
    shop.wait_for_field("ds/web", ".status.updatedNumberScheduled", "2").await;
}

#[tokio::test]
async fn old_pod_holds_the_volume() {
    let shop = Shop::with_nodes(2).await;
    shop.apply("storage.k8s.io/v1", "StorageClass", "disk", "provisioner: disk.example.com").await;
    let claim = "spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";
    shop.apply("v1", "PersistentVolumeClaim", "data", claim).await;
    let on = |node| format!("{WITH_CLAIM}, nodeSelector: {{kubernetes.io/hostname: {node}}}");
    shop.deploy("Deployment", "", &on("node-0")).await;
    shop.run("rollout status deploy/web").await;
    shop.deploy("Deployment", "", &on("node-1")).await;
    let fix = shop.fix_and_complete("deploy/web", "Volumes").await;
    assert_eq!(fix["cost"]["fewestReady"], 0, "{fix}");
}

#[tokio::test]
async fn released_volume_keeps_its_claim_reference() {
    let shop = Shop::with_nodes(1).await;
    let class = "storageClassName: '', accessModes: [ReadWriteOnce]";
    let volume =
        "capacity: {storage: 1Gi}, hostPath: {path: /data}, claimRef: {namespace: shop, name: data, uid: gone}";
    shop.apply("v1", "PersistentVolume", "disk", &format!("spec: {{{class}, {volume}}}")).await;
    shop.wait_for_field("pv/disk", ".status.phase", "Released").await;
    shop.apply(
        "v1",
        "PersistentVolumeClaim",
        "data",
        &format!("spec: {{{class}, resources: {{requests: {{storage: 1Gi}}}}}}"),
    )
    .await;
    shop.deploy("Deployment", "", WITH_CLAIM).await;
    shop.fix_and_complete("deploy/web", "claimRef").await;
}

#[tokio::test]
async fn crash_is_unverified_but_replacing_the_outdated_pod_is_verified() {
    let shop = Shop::with_nodes(1).await;
    shop.deploy("StatefulSet", "minReadySeconds: 5", CRASHING).await;
    let output = shop.ctl.wait_for_text("why sts/web -n shop --show-container-output", "| no database").await.unwrap();
    assert!(output.contains("(unverified)") && !output.contains("(verified"), "{output}");
    shop.deploy("StatefulSet", "minReadySeconds: 5", APP).await;
    shop.fix_and_complete("sts/web", "web-0").await;
}

#[tokio::test]
async fn half_finished_rolling_update_is_resumed() {
    let shop = Shop::with_nodes(1).await;
    let spec = format!("spec: {{replicas: 2, template: {{metadata: {{labels: {{app: web}}}}, spec: {{{APP}}}}}}}");
    shop.apply("v1", "ReplicationController", "old", &spec).await;
    shop.wait_for_field("rc/old", ".status.readyReplicas", "2").await;
    let mut update =
        shop.ctl.start("rolling-update old new -n shop --image=example.com/app:2 --update-period=1h").unwrap();
    shop.wait_for_field("rc/new", ".status.readyReplicas", "1").await;
    update.kill().await.unwrap();
    assert!(shop.run("why").await.contains("rolling-update old new"));
    shop.ctl.wait_for_text("why rc/old -n shop", "Fix (verified in a simulation)").await.unwrap();
}

#[tokio::test]
async fn custom_object_is_explained_by_its_condition() {
    let shop = Shop::with_nodes(1).await;
    let schema = "{openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}";
    let names = "group: shop.test, names: {kind: Oven, plural: ovens}, scope: Namespaced";
    let spec = format!("spec: {{{names}, versions: [{{name: v1, served: true, storage: true, schema: {schema}}}]}}");
    shop.apply("apiextensions.k8s.io/v1", "CustomResourceDefinition", "ovens.shop.test", &spec).await;
    shop.run("wait --for=condition=Established crd/ovens.shop.test").await;
    let condition = "type: Ready, status: 'False', message: no chimney, lastTransitionTime: '2026-01-01T00:00:00Z'";
    shop.apply("shop.test/v1", "Oven", "one", &format!("status: {{conditions: [{{{condition}}}]}}")).await;
    for args in ["why oven one", "why"] {
        assert!(shop.run(args).await.contains("no chimney"), "{args}");
    }
}

#[tokio::test]
async fn wait_ignores_a_stale_status_and_follows_a_slow_rollout() {
    let shop = Shop::with_nodes(1).await;
    shop.deploy("Deployment", "", APP).await;
    shop.run("why --wait").await;
    let controllers = shop.lab.controller_leader().await.unwrap();
    shop.lab.cluster.pause(controllers).unwrap();
    shop.deploy("Deployment", "minReadySeconds: 50", &APP.replace(":1", ":2")).await;
    let stale = shop.ctl.run("why web -n shop --wait --timeout 1s").await.unwrap();
    assert!(stale.code == 1 && stale.stderr.contains("timed out"), "{stale:?}");
    shop.lab.cluster.resume(controllers).unwrap();
    assert!(shop.run("why web --wait -o json").await.contains(r#""outlook":"complete""#));
    assert!(shop.run("rollout status deploy/web --watch=false").await.contains("successfully"));
}

#[tokio::test]
async fn fix_that_also_ends_a_back_off_is_verified() {
    let shop = Shop::with_nodes(1).await;
    shop.deploy("Deployment", "replicas: 1", &format!("{APP}, serviceAccountName: agent")).await;
    shop.fix_and_complete("deploy/web", "squall.dev/retry").await;
}

#[tokio::test]
async fn fix_for_a_drain_is_verified_only_if_the_pods_find_another_node() {
    let shop = Shop::with_nodes(2).await;
    shop.run("taint node node-1 reserved:NoSchedule").await;
    shop.deploy("Deployment", "", APP).await;
    shop.run("rollout status deploy/web").await;
    shop.run("create pdb web --selector app=web --min-available 1").await;
    shop.run("cordon node-0").await;
    let output = shop.ctl.wait_for_text("why node/node-0", "failed in a simulation").await.unwrap();
    assert!(!output.contains("(verified"), "{output}");
    shop.run("taint node node-1 reserved-").await;
    assert_eq!(shop.fix("node/node-0", "poddisruptionbudget").await["cost"]["fewestReady"], 1);
    shop.run("drain node-0").await;
}

#[tokio::test]
async fn fix_for_a_deletion_is_verified() {
    let shop = Shop::with_nodes(1).await;
    shop.apply(
        "v1",
        "PersistentVolumeClaim",
        "data",
        "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}",
    )
    .await;
    let pod = WITH_CLAIM.replace("'example.com/app:1'", "busybox, command: [echo]");
    shop.apply("v1", "Pod", "fill", &format!("spec: {{restartPolicy: Never, {pod}}}")).await;
    shop.wait_for_field("pod/fill", ".status.phase", "Succeeded").await;
    shop.run("delete pvc/data --wait=false").await;
    shop.fix("pvc/data", "pod/fill").await;
    shop.run("wait --for=delete pvc/data").await;
}

#[tokio::test]
async fn fix_for_a_release_covers_all_its_workloads() {
    let shop = Shop::with_nodes(1).await;
    shop.run("create secret generic sh.helm.release.v1.web.v1").await;
    shop.run("label secret sh.helm.release.v1.web.v1 owner=helm status=deployed").await;
    for (kind, class) in [("Deployment", "gold"), ("DaemonSet", "silver")] {
        shop.deploy(kind, "", &format!("{APP}, priorityClassName: {class}")).await;
        shop.run(&format!("annotate {kind} web meta.helm.sh/release-name=web")).await;
    }
    let fix = shop.fix("release/web", "silver").await;
    assert_eq!(fix["commands"].as_array().unwrap().len(), 2, "{fix}");
    shop.run("why release/web --wait").await;
}

#[tokio::test]
async fn profile_finds_addresses_and_concerns() {
    let shop = Shop::with_nodes(1).await;
    shop.run("create service clusterip store --tcp 5432").await;
    shop.run("create configmap settings --from-literal app.ini=url=postgres://store/shop").await;
    let mounted = "cannot connect; exit 1'], volumeMounts: [{name: s, mountPath: /s}]}], \
                   volumes: [{name: s, configMap: {name: settings}}]";
    shop.deploy("Deployment", "", &CRASHING.replace("no database; exit 1']}]", mounted)).await;
    shop.ctl.wait_for_text("why deploy/web -n shop", "service/store has no endpoint").await.unwrap();
    shop.deploy("StatefulSet", "", &CRASHING.replace("busybox", "busybox, env: [{name: MODE, value: <no value>}]"))
        .await;
    shop.ctl.wait_for_text("why sts/web -n shop", "may fail because").await.unwrap();
}

/// Builds a chain of servers, each of which has a blocker and waits for the next server. A Job or a drain waits for
/// the first server.
#[tokio::test]
async fn random_blockers_are_named_and_removed_in_turn() {
    // The root cause, the fields of the Deployment, and those of its pods. NAME is the name of the server.
    const BLOCKERS: [(&str, &str, &str); 7] = [
        ("deployment.apps/NAME", "paused: true", ""),
        ("serviceaccount/NAME", "", "serviceAccountName: NAME"),
        ("priorityclass.scheduling.k8s.io/NAME", "", "priorityClassName: NAME"),
        ("persistentvolumeclaim/NAME", "", "volumes: [{name: data, persistentVolumeClaim: {claimName: NAME}}]"),
        ("pod/NAME", "", "schedulingGates: [{name: example.com/gate}]"),
        ("pod/NAME", "", "schedulerName: absent"),
        ("deployment.apps/NAME", "replicas: 0", ""),
    ];
    let waiting_for = |server: usize| {
        format!(
            "initContainers: [{{name: wait, image: busybox, command: [sh, -c, 'until nc -z s{server} 80; do sleep 1; done']}}]"
        )
    };
    for seed in 0..6 {
        let mut random = fastrand::Rng::with_seed(seed);
        let shop = Shop::with_nodes(2).await;
        let is_drain = seed % 2 == 0;
        if is_drain {
            shop.run("cordon node-1").await;
            shop.deploy("Deployment", "", APP).await;
            shop.run("rollout status deploy/web").await;
            shop.run("cordon node-0").await;
            shop.run("uncordon node-1").await;
            shop.deploy("StatefulSet", "", &format!("{APP}, {}", waiting_for(0))).await;
            shop.apply(
                "policy/v1",
                "PodDisruptionBudget",
                "web",
                "spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}",
            )
            .await;
        } else {
            let work = "restartPolicy: Never, containers: [{name: app, image: busybox, command: [echo]}]";
            shop.apply(
                "batch/v1",
                "Job",
                "web",
                &format!("spec: {{template: {{spec: {{{work}, {}}}}}}}", waiting_for(0)),
            )
            .await;
        }
        let servers = random.usize(2..=3);
        let mut roots = Vec::new();
        for server in 0..servers {
            let name = format!("s{server}");
            let (root, spec, pod) = random.choice(BLOCKERS).unwrap();
            let next = if server + 1 < servers { waiting_for(server + 1) + "," } else { String::new() };
            let app = HOST_PORT.replace(", hostPort: 8099", "");
            let template = format!("{{metadata: {{labels: {{app: NAME}}}}, spec: {{{app}, {next} {pod}}}}}");
            let spec = format!("spec: {{selector: {{matchLabels: {{app: NAME}}}}, template: {template}, {spec}}}");
            shop.apply("apps/v1", "Deployment", &name, &spec.replace("NAME", &name)).await;
            shop.run(&format!("expose deploy/{name}")).await;
            roots.push(root.replace("NAME", &name));
        }
        for root in roots {
            shop.fix_root(if is_drain { "node/node-0" } else { "job/web" }, &root, &format!("seed {seed}")).await;
        }
        shop.run(if is_drain { "drain node-0" } else { "wait --for=condition=Complete job/web" }).await;
    }
}

#[tokio::test]
async fn output_has_no_credential() {
    let shop = Shop::with_nodes(1).await;
    let pod = CRASHING.replace(
        "no database; exit 1']",
        "no quorum at $URL; exit 1'], env: [{name: URL, value: 'db://a:made-up@b.example.com'}]",
    );
    shop.deploy("StatefulSet", "replicas: 2, minReadySeconds: 60", &pod).await;
    let output = shop.ctl.wait_for_text("why sts/web -n shop --show-container-output", "db://a:***@").await.unwrap();
    assert!(!output.contains("made-up"), "{output}");
    assert!(!shop.run("why sts/web --no-logs").await.contains("quorum"));
    shop.fix_root("sts/web", "pod/web-0", "members that start together").await;
    shop.wait_for_field("sts/web", ".status.replicas", "2").await;
}

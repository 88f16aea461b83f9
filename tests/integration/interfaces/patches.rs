//! Tests `ctl patch` with each patch type, and the patch that `ctl apply` computes, against a real server.

use squall_tests::{Lab, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-v1.yaml");

#[tokio::test]
async fn merge_strategic_and_json_patches_apply() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    let ctl = lab.ctl().unwrap();
    for (arguments, printed) in [
        ("--type merge -p {\"spec\":{\"minReadySeconds\":10}}", "deployment.apps/kubia patched\n"),
        (
            "-p {\"spec\":{\"template\":{\"spec\":{\"containers\":[{\"name\":\"more\",\"image\":\"x:1\"}]}}}}",
            "deployment.apps/kubia patched\n",
        ),
        ("--type json -p [{\"op\":\"remove\",\"path\":\"/spec/minReadySeconds\"}]", "deployment.apps/kubia patched\n"),
    ] {
        let output = ctl.run(&format!("patch deployment kubia {arguments}")).await.unwrap();
        assert_eq!((output.code, output.stdout.as_str()), (0, printed), "{arguments}: {}", output.stderr);
    }
    // Retry, because a controller may write between `ctl`'s read and its patch. `ctl` then reports a change.
    wait_for("a patch that changes nothing", || async {
        let output = ctl.run("patch deployment kubia -p {\"spec\":{\"paused\":false}}").await.unwrap();
        holds(output.stdout == "deployment.apps/kubia patched (no change)\n", output.stdout)
    })
    .await
    .unwrap();
    let spec = lab.deployments().get("kubia").await.unwrap().spec;
    let names: Vec<&str> = spec.template.spec.containers.iter().map(|container| container.name.as_str()).collect();
    assert_eq!((names.as_slice(), spec.min_ready_seconds), (&["more", "nodejs"][..], 0), "lists merge by name");
    let rejected = ctl
        .run("patch deployment kubia --type json -p [{\"op\":\"test\",\"path\":\"/spec/replicas\",\"value\":99}]")
        .await
        .unwrap();
    assert_eq!(rejected.code, 1, "{}", rejected.stdout);
}

#[tokio::test]
async fn apply_keeps_fields_added_by_others() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let file = lab.cluster.dir().join("kubia.yaml");
    let apply = async |manifest: &str| {
        std::fs::write(&file, manifest).unwrap();
        let output = ctl.run(&format!("apply -f {}", file.display())).await.unwrap();
        assert_eq!(output.stderr, "");
        output.stdout
    };
    assert_eq!(apply(KUBIA).await, "deployment.apps/kubia created\n");
    let sidecar =
        "{\"spec\":{\"template\":{\"spec\":{\"containers\":[{\"name\":\"sidecar\",\"image\":\"luksa/kubia:v1\"}]}}}}";
    ctl.run(&format!("patch deployment kubia -p {sidecar}")).await.unwrap();
    assert_eq!(apply(KUBIA).await, "deployment.apps/kubia unchanged\n");
    assert_eq!(apply(&KUBIA.replace("kubia:v1", "kubia:v2")).await, "deployment.apps/kubia configured\n");
    let kubia = lab.deployments().get("kubia").await.unwrap();
    let containers = &kubia.spec.template.spec.containers;
    let images: Vec<(&str, &str)> =
        containers.iter().map(|container| (container.name.as_str(), container.image.as_str())).collect();
    assert_eq!(images, [("sidecar", "luksa/kubia:v1"), ("nodejs", "luksa/kubia:v2")]);
    let managers: Vec<&str> = kubia.metadata.managed_fields.iter().map(|entry| entry.manager.as_str()).collect();
    assert!(managers.contains(&"kubectl-client-side-apply"), "{managers:?}");
}

#[tokio::test]
async fn apply_omits_null_fields_like_kubectl() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let manifest =
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, annotations: {a: ~}}, data: {a: ~, b: c}, unknown: ~}";
    let output = lab.ctl().unwrap().run_with_input("apply -f - -o json", manifest).await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    let created: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(created["data"], serde_json::json!({"b": "c"}));
    assert_eq!(created["metadata"]["annotations"]["a"], "");
}

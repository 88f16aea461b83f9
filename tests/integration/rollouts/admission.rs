//! Tests admission together with the controllers that it affects.

use serde_json::{Value, json};
use squall_tests::{Lab, Rest};

const STORAGE: &str = "
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com}
---
{apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, metadata: {name: fast}, driverName: disk.example.com,
 parameters: {iops: many}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  storageClassName: disk
  volumeAttributesClassName: fast
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
";
const CLAIM_USER: &str = "{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {
    containers: [{name: db, image: nginx}], volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}";

#[tokio::test]
async fn restricted_namespace_warns_about_a_deployment_and_rejects_its_pods() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let ctl = lab.ctl().unwrap();
    ctl.succeed("label namespace default pod-security.kubernetes.io/enforce=restricted").await.unwrap();
    let created = ctl.succeed("create deployment web --image=nginx").await.unwrap();
    assert!(created.stderr.contains("would violate PodSecurity \"restricted:latest\""), "{created:?}");
    ctl.wait_for_text("get deployment web -o yaml", "violates").await.unwrap();
    let why = ctl.run("why deployment web").await.unwrap();
    assert!(why.stdout.contains("enforces PodSecurity"), "{why:?}");
}

#[tokio::test]
async fn claim_grows_if_its_class_allows_it_and_protects_its_attributes_class() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let created = ctl.run_with_input("create -f -", STORAGE).await.unwrap();
    assert!(created.stderr.contains("Squall ignores fields of PersistentVolumeClaim"), "{created:?}");
    ctl.wait_for_text("get pvc data", "Bound").await.unwrap();
    ctl.succeed("delete volumeattributesclass fast --wait=false").await.unwrap();

    let grow = r#"patch pvc data -p {"spec":{"resources":{"requests":{"storage":"2Gi"}}}}"#;
    assert!(ctl.run(grow).await.unwrap().stderr.contains("must support resize"));
    ctl.succeed(r#"patch storageclass disk -p {"allowVolumeExpansion":true}"#).await.unwrap();
    ctl.succeed(grow).await.unwrap();
    ctl.wait_for_text("get pvc data -o yaml", "FileSystemResizePending").await.unwrap();
    assert_eq!(ctl.run_with_input("create -f -", CLAIM_USER).await.unwrap().code, 0);
    ctl.wait_for_value("get pvc data -o jsonpath={.status.capacity.storage}", "2Gi").await.unwrap();

    ctl.succeed("get volumeattributesclass fast").await.unwrap();
    ctl.succeed("delete pod/db pvc/data --wait=false").await.unwrap();
    ctl.wait_for_value("get volumeattributesclasses -o jsonpath={.items}", "[]").await.unwrap();
}

/// Returns a policy that denies writes to a subresource unless `expression` holds.
fn denying_policy(resource: &str, expression: &str) -> String {
    let name = resource.replace('/', "-");
    format!(
        r#"
{{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {{name: {name}}}, spec: {{
  matchConstraints: {{resourceRules: [{{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: [{resource}]}}]}},
  validations: [{{expression: "{expression}"}}]}}}}
---
{{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {{name: {name}}},
 spec: {{policyName: {name}, validationActions: [Deny]}}}}
"#
    )
}

#[tokio::test]
async fn policies_see_what_subresources_take() -> anyhow::Result<()> {
    let lab = Lab::with_size(1, 1, 1).await?;
    let (ctl, rest) = (lab.ctl()?, Rest::from_kubeconfig(&lab.cluster.kubeconfig())?);
    ctl.succeed("create deployment web --image=nginx --replicas=0").await?;
    ctl.succeed(r#"run web --image=nginx --overrides={"spec":{"schedulerName":"none"}}"#).await?;
    for (resource, expression) in [
        ("deployments/scale", "request.kind.kind == 'Scale' && oldObject.kind == 'Scale' && object.spec.replicas <= 2"),
        ("pods/binding", "object.target.name == 'node-0'"),
        ("pods/eviction", "request.kind.group == 'policy' && has(object.deleteOptions)"),
        ("serviceaccounts/token", "object.spec.expirationSeconds != 7200"),
    ] {
        let created = ctl.run_with_input("create -f -", &denying_policy(resource, expression)).await?;
        assert_eq!(created.code, 0, "{created:?}");
    }
    let (scale, pod) =
        ("/apis/apps/v1/namespaces/default/deployments/web/scale", "/api/v1/namespaces/default/pods/web");
    let token = "/api/v1/namespaces/default/serviceaccounts/default/token";
    let named = |mut body: Value| {
        body["metadata"] = json!({"name": "web"});
        body
    };
    let replicas = |count| named(json!({"apiVersion": "autoscaling/v1", "kind": "Scale", "spec": {"replicas": count}}));
    let (plain, merge, apply) = ("application/json", "application/merge-patch+json", "application/apply-patch+yaml");
    for (method, path, content_type, [denied, allowed]) in [
        ("PUT", scale.to_owned(), plain, [3, 1].map(replicas)),
        ("PATCH", scale.to_owned(), merge, [3, 2].map(replicas)),
        ("PATCH", format!("{scale}?fieldManager=me&force=true"), apply, [3, 1].map(replicas)),
        ("POST", token.to_owned(), plain, [7200, 3600].map(|seconds| json!({"spec": {"expirationSeconds": seconds}}))),
        (
            "POST",
            format!("{pod}/binding"),
            plain,
            ["node-1", "node-0"].map(|node| named(json!({"target": {"name": node}}))),
        ),
        (
            "POST",
            format!("{pod}/eviction"),
            plain,
            [json!({}), json!({"deleteOptions": {"gracePeriodSeconds": 1}})].map(named),
        ),
    ] {
        let (code, status) = rest.send(method, &path, content_type, &denied).await?;
        assert!(code == 422 && status.to_string().contains("ValidatingAdmissionPolicy"), "{method} {path}: {status}");
        let (code, status) = rest.send(method, &path, content_type, &allowed).await?;
        assert!(code < 300, "{method} {path}: {status}");
    }
    Ok(())
}

#[tokio::test]
async fn fields_behind_disabled_gates_are_dropped_and_a_large_object_is_refused() -> anyhow::Result<()> {
    let lab = Lab::with_size(1, 1, 0).await?;
    let ctl = lab.ctl()?;
    let set = "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {a: b}},
        updateStrategy: {rollingUpdate: {maxUnavailable: 2}}, template: {metadata: {labels: {a: b}},
        spec: {containers: [{name: db, image: nginx, lifecycle: {stopSignal: SIGUSR1}}]}}}}";
    let stored = ctl.run_with_input("create -f - -o yaml", set).await?.stdout;
    assert!(
        stored.contains("partition") && !stored.contains("maxUnavailable") && !stored.contains("lifecycle"),
        "{stored}"
    );
    let large = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"a": "x".repeat(4_000_000)}});
    let refused = ctl.run_with_input("create -f -", &large.to_string()).await?;
    assert!(refused.stderr.contains("RequestEntityTooLarge"), "{refused:?}");
    Ok(())
}

//! Tests `squall why` without an object, which surveys a namespace.

use crate::ingress::address_of;
use crate::verified_fixes::{APP, Shop};

#[tokio::test]
async fn survey_knows_releases_and_namespaces() {
    let shop = Shop::with_nodes(1).await;
    assert!(shop.ctl.succeed("why -n shop").await.unwrap().stderr.contains("Examined 1 node"));
    for args in ["why -n shpo", "why release/web -n shop"] {
        assert_eq!(shop.ctl.run(args).await.unwrap().code, 1, "{args}");
    }
    shop.run("create secret generic sh.helm.release.v1.web.v1").await;
    shop.run("label secret sh.helm.release.v1.web.v1 owner=helm status=pending-install").await;
    for args in ["why", "why -A", "why web", "why release/web"] {
        assert!(shop.run(args).await.contains("web is pending-install"), "{args}");
    }
    shop.run("label secret sh.helm.release.v1.web.v1 status=deployed --overwrite").await;
    shop.run("why release web --wait").await;
    shop.deploy("Deployment", "replicas: 0", APP).await;
    shop.run("rollout status deploy/web").await;
    let output = shop.ctl.succeed("why -n shop").await.unwrap().stderr;
    assert!(output.contains("web is scaled to 0") && !output.contains("Nothing"), "{output}");
}

#[tokio::test]
async fn survey_shows_an_unused_claim_only_if_a_release_waits_for_it() {
    let shop = Shop::with_nodes(1).await;
    let class = "provisioner: example.com/disk\nvolumeBindingMode: WaitForFirstConsumer";
    shop.apply("storage.k8s.io/v1", "StorageClass", "late", class).await;
    let spec = "spec: {storageClassName: late, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";
    shop.apply("v1", "PersistentVolumeClaim", "export", spec).await;
    shop.run("annotate pvc export meta.helm.sh/release-name=web meta.helm.sh/release-namespace=shop").await;
    assert_eq!(shop.run("why").await, "");
    shop.run("create secret generic sh.helm.release.v1.web.v1").await;
    shop.run("label secret sh.helm.release.v1.web.v1 owner=helm status=failed").await;
    let output = shop.run("why").await;
    assert!(
        output.contains("export is waiting for its first consumer") && output.contains("web has failed"),
        "{output}"
    );
}

#[tokio::test]
async fn survey_shows_a_failed_health_check_of_a_load_balancer() {
    let shop = Shop::with_nodes(1).await;
    shop.apply("v1", "Service", "web", "spec: {type: ExternalName, externalName: shop.example}").await;
    let spec = "spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}";
    shop.apply("networking.k8s.io/v1", "Ingress", "web", spec).await;
    address_of(&shop.ctl, "ingress web -n shop").await.unwrap();
    for (state, is_shown) in [("HEALTHY", false), ("UNHEALTHY", true)] {
        let annotation = format!(r#"ingress.kubernetes.io/backends={{"web":"{state}"}}"#);
        shop.run(&format!("annotate ingress web --overwrite {annotation}")).await;
        let output = shop.run("why").await;
        assert_eq!(output.contains("health check fails for web"), is_shown, "{output}");
    }
}

#[tokio::test]
async fn survey_follows_an_application_in_another_namespace() {
    let shop = Shop::with_nodes(1).await;
    let schema = "{openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}";
    let names = "group: argoproj.io, names: {kind: Application, plural: applications}, scope: Namespaced";
    let spec =
        format!("spec: {{{names}, versions: [{{name: v1alpha1, served: true, storage: true, schema: {schema}}}]}}");
    shop.apply("apiextensions.k8s.io/v1", "CustomResourceDefinition", "applications.argoproj.io", &spec).await;
    shop.run("wait --for=condition=Established crd/applications.argoproj.io").await;
    for (destination, is_shown) in [("default", true), ("elsewhere", false)] {
        let status = "status: {operationState: {phase: Failed, message: no chart}}";
        let fields = format!("spec: {{destination: {{name: in-cluster, namespace: {destination}}}}}\n{status}");
        shop.apply("argoproj.io/v1alpha1", "Application", "web", &fields).await;
        let output = shop.ctl.succeed("why -n default").await.unwrap();
        assert_eq!(format!("{output:?}").contains("no chart"), is_shown, "{output:?}");
    }
}

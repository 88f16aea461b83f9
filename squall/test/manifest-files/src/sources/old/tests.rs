//! Tests of the comparison of two versions. None of them runs Helm or kustomize.

use super::{OldTree, OldVersion, compare};
use crate::deploy_tool::DeployTool;
use crate::sources::Discovery;
use crate::sources::running::{self, Listings};
use crate::sources::tests::{Tree, deployment, object, service, target};
use crate::target::{OtherVersion, Target, TargetKind};

/// Describes a target as `name: old objects -> new objects`.
fn describe(target: &Target) -> String {
    let names = |target: &Target| target.documents.iter().map(|it| it.name()).collect::<Vec<_>>().join(" ");
    let old = match &target.other_version {
        Some(OtherVersion::Previous(old) | OtherVersion::Running(old) | OtherVersion::Next(old)) => names(old),
        None => "?".to_owned(),
    };
    format!("{}: {old} -> {}", target.name, names(target))
}

/// Compares the directories `old` and `new`.
async fn changes(files: &[(&str, &str)]) -> Vec<String> {
    let tree = Tree::new(files);
    let requests = vec![tree.request(&["new"])];
    let old = OldTree::at_paths(&[tree.path("new")], &[tree.path("old")], &tree.boundary()).unwrap();
    let old = OldVersion {
        requests: old.relocate(requests.clone()),
        earlier_requests: requests.clone(),
        tree: old,
        only: None,
    };
    let found = compare(requests, old).await.unwrap();
    let base = found.base.unwrap();
    let unchanged = base.unchanged.iter().map(|name| format!("{name} is unchanged"));
    let skipped = base.gaps.iter().map(|gap| format!("{} is skipped", gap.skipped.what));
    let lines = found.targets.iter().map(describe).chain(unchanged).chain(skipped);
    lines.map(|line| tree.short(line).replace("new/", "")).collect()
}

#[tokio::test]
async fn targets_are_paired_by_path_and_then_by_objects() {
    let web = &*deployment("web");
    let api = &*deployment("api");
    let changed = &*web.replace("image: a", "image: b");
    let settings = &*object("ConfigMap", "settings");
    let front = &*service("web").replacen("web", "front", 1);
    let wrong_front = &*front.replace("web", "wbe");
    let broken = &*format!("{web}  a: [");
    for (mut files, expected) in [
        (vec![("old/a/w.yaml", web), ("new/a/w.yaml", changed)], vec!["a: web -> web"]),
        (vec![("old/a/w.yaml", web), ("new/b/w.yaml", changed)], vec!["b: web -> web"]),
        (vec![("old/a/w.yaml", web), ("new/b/x.yaml", web)], vec!["b is unchanged"]),
        (vec![("new/a/w.yaml", web)], vec!["a:  -> web"]),
        (vec![("old/a/w.yaml", web)], vec!["a: web -> "]),
        // An object that moves is not deleted.
        (
            vec![("old/a/w.yaml", web), ("new/a/w.yaml", web), ("old/a/c.yaml", settings), ("new/z/c.yaml", settings)],
            vec!["a is unchanged"],
        ),
        // Nothing moves between two environments.
        (
            vec![
                ("old/a/w.yaml", web),
                ("new/a/w.yaml", web),
                ("old/b/w.yaml", web),
                ("new/b/w.yaml", web),
                ("old/a/x.yaml", settings),
                ("new/b/x.yaml", settings),
            ],
            vec!["a: web settings -> web", "b: web -> web settings"],
        ),
        // An object counts as deleted even if another environment still has it.
        (vec![("old/a/a.yaml", api)], vec!["a: api -> "]),
        // A Service stays with its workload when the change breaks its selector.
        (
            vec![
                ("old/k/d/w.yaml", web),
                ("new/k/d/w.yaml", web),
                ("old/k/s/s.yaml", front),
                ("new/k/s/s.yaml", wrong_front),
            ],
            vec!["k/d: web front -> web front"],
        ),
        (vec![("old/a/w.yaml", broken), ("new/a/w.yaml", web)], vec!["a: ? -> web", "the upgrade of a is skipped"]),
        (vec![("old/a/w.yaml", web), ("new/a/w.yaml", broken)], vec!["a: ? -> "]),
        (vec![("old/a/w.yaml", broken), ("new/a/w.yaml", broken)], vec![]),
        // Identical inputs are not rendered. Rendering this chart or this kustomization would fail.
        (vec![("old/a/Chart.yaml", "{}"), ("new/a/Chart.yaml", "{}")], vec!["a is unchanged"]),
        (vec![("old/a/kustomization.yaml", "a: b"), ("new/a/kustomization.yaml", "a: b")], vec!["a is unchanged"]),
    ] {
        files.extend([("old/z/a.yaml", api), ("new/z/a.yaml", api)]);
        let mut lines = changes(&files).await;
        assert_eq!(lines.extract_if(.., |line| line == "z is unchanged").count(), 1, "{files:?}");
        assert_eq!(lines, expected, "{files:?}");
    }
}

#[tokio::test]
async fn running_version_has_the_dropped_objects_of_the_same_owner() {
    let live = target(
        "cluster",
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: by-helm, annotations: {meta.helm.sh/release-name: shop, \
          meta.helm.sh/release-namespace: default}}}\n---\n\
         {apiVersion: v1, kind: ConfigMap, metadata: {name: by-argo, labels: {argocd.argoproj.io/instance: shop}}}\n---\n\
         {apiVersion: v1, kind: ConfigMap, metadata: {name: other, labels: {argocd.argoproj.io/instance: blog}}}\n---\n\
         {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-0, labels: {app.kubernetes.io/instance: shop}}}\n---\n\
         {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default, \
          annotations: {argocd.argoproj.io/tracking-id: 'shop:apps/Deployment:default/web'}}}",
    );
    let manifests = format!("{}---\n{}stringData: {{a: b}}", deployment("web"), object("Secret", "key"));
    for (tool, expected) in [
        (DeployTool::KUBECTL, "shop: web key -> web key"),
        (DeployTool::HELM, "shop: web by-helm key -> web key"),
        (DeployTool::ARGOCD, "shop: web by-argo key -> web key"),
    ] {
        let kind = TargetKind::Chart { release: "shop".to_owned() };
        let mut found =
            Discovery { targets: vec![Target { tool, kind, ..target("shop", &manifests) }], ..Discovery::default() };
        assert!(running::attach(&mut found, &Listings::default(), &[]).await.is_err());
        let mut listings = Listings::default();
        for collection in running::collections(&found.targets) {
            let objects = live.documents.iter().filter(|it| it.kind() == collection.kind).map(|it| it.json.clone());
            listings.objects.insert(collection.clone(), objects.collect());
        }
        running::attach(&mut found, &listings, &[]).await.unwrap();
        assert_eq!(describe(&found.targets[0]), expected);
    }
}

#[tokio::test]
async fn target_that_was_last_applied_is_unchanged() {
    let mut found = Discovery { targets: vec![target("shop", &deployment("web"))], ..Discovery::default() };
    let mut live = found.targets[0].documents[0].json.clone();
    live["metadata"] = crate::sources::tests::yaml("{name: web, namespace: default, annotations: {}}");
    live["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"] = live.to_string().into();
    live["spec"]["replicas"] = 7.into();
    let collection = running::collections(&found.targets).into_iter().find(|it| it.kind == "Deployment").unwrap();
    let listings = Listings { objects: [(collection, vec![live])].into(), ..Listings::default() };
    running::attach(&mut found, &listings, &[]).await.unwrap();
    assert_eq!(found.base.unwrap().unchanged, ["shop"]);
}

#[tokio::test]
async fn untestable_application_is_reported_only_if_it_changed() {
    let old = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: a}\nspec: {source: {path: lib}}";
    let with_new =
        async |new: &str| changes(&[("old/a.yaml", old), ("new/a.yaml", new), ("new/lib/a.jsonnet", "")]).await;
    assert_eq!(with_new(old).await, [""; 0]);
    let moved = old.replace("lib", "other");
    assert_eq!(with_new(&moved).await, ["Application a is skipped"]);
}

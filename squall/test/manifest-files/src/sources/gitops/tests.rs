//! Tests of how releases and deploy tools are read. None of them runs Helm.

use std::collections::HashSet;

use expect_test::expect;

use super::{Catalog, ChartSource, Roots, Scope, releases};
use crate::boundary::Boundary;
use crate::deploy_tool::DeployTool;
use crate::sources::tests::{Tree, deployment, target};
use crate::sources::{Request, Role, discover};

const HELM_RELEASE: &str = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: web}";
const APPLICATION: &str = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: web}";
const KUSTOMIZATION: &str = "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: web}";
const SOURCES: &str = "\
    {kind: HelmRepository, metadata: {name: a}, spec: {url: 'https://a.test'}}\n---\n\
    {kind: OCIRepository, metadata: {name: a}, spec: {url: 'oci://a.test/web', ref: {tag: 1.0.0}}}\n---\n\
    {kind: GitRepository, metadata: {name: tagged}, spec: {ref: {tag: v1}}}\n---\n\
    {kind: ConfigMap, metadata: {name: a}, data: {values.yaml: 'a: 1', hosts: 'x,y'}}\n---\n\
    {kind: Secret, metadata: {name: a}, data: {values.yaml: YjogMg==}}";

/// Combines `header` with each of `specs`, and describes what the resulting object installs.
fn installations(header: &str, specs: &[&str]) -> String {
    let files = ["repo/.git/config", "repo/web/Chart.yaml", "repo/web/prod.yaml", "outside/Chart.yaml"];
    let tree = Tree::new(&files.map(|file| (file, "")));
    std::os::unix::fs::symlink(tree.path("outside"), tree.path("repo/link")).unwrap();
    let request = Request { boundary: Boundary::default().with([tree.path("repo")]), ..tree.request(&["repo"]) };
    let own_sources = &HashSet::new();
    let describe = |spec: &&str| {
        let targets = [target("apps", &format!("{header}\nspec: {{{spec}}}")), target("sources", SOURCES)];
        let scope = Scope {
            catalog: &Catalog::new(&targets, own_sources),
            target: &targets[0],
            roots: Roots::of(&request),
            own_sources,
        };
        let line = releases(&targets[0].documents[0], &scope).remove(0).installation.map(|it| {
            let chart = match it.chart {
                ChartSource::Local(path) => path.display().to_string(),
                ChartSource::Remote(chart) => format!("{} {chart}", chart.repository),
            };
            let others = [it.options.set, it.options.set_string, it.assumptions];
            format!("{}/{}: {chart} {:?} {others:?}", it.namespace, it.options.release.unwrap(), it.values)
        });

        tree.short(line.unwrap_or_else(|reason| reason)) + "\n"
    };
    specs.iter().map(describe).collect()
}

#[test]
fn helm_releases_are_read() {
    let specs = [
        "targetNamespace: shop, chart: {spec: {chart: web, version: 1.x, sourceRef: {kind: HelmRepository, name: a}}}",
        "releaseName: blue, chartRef: {kind: OCIRepository, name: a}",
        "chart: {spec: {chart: ./web, valuesFiles: [web/prod.yaml]}}, values: {c: 3}, valuesFrom: [{kind: ConfigMap, name: a}]",
        "chart: {spec: {chart: web}}, valuesFrom: [{kind: ConfigMap, name: a, valuesKey: hosts, targetPath: a.b}]",
        "chart: {spec: {chart: web}}, valuesFrom: [{kind: Secret, name: a}, {kind: Secret, name: b}]",
        "chart: {spec: {chart: web}}, valuesFrom: [{kind: ConfigMap, name: b}]",
        "chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: b}}}",
        "chart: {spec: {chart: web, sourceRef: {kind: GitRepository, name: tagged}}}",
        "chart: {spec: {chart: ../outside, sourceRef: {kind: GitRepository, name: a}}}",
        "chart: {spec: {chart: link, sourceRef: {kind: GitRepository, name: a}}}",
        "chart: 5",
    ];
    expect![[r#"
        shop/shop-web: https://a.test web 1.x [] [[], [], []]
        default/blue: oci://a.test web 1.0.0 [] [[], [], []]
        default/web: repo/web [File("repo/web/prod.yaml"), Inline("a: 1"), Inline("{\"c\":3}")] [[], [], []]
        default/web: repo/web [] [["a.b=x\\,y"], [], []]
        default/web: repo/web [Inline("b: 2")] [[], [], ["the values in Secret b cannot be read here, and were left out"]]
        it takes values from the key values.yaml of ConfigMap b, which is not in the manifests
        its HelmRepository b is not in the manifests; add the path that defines it
        its chart comes from the git revision v1; check that out and test the chart
        its chart ../outside of GitRepository a is not in this repository
        its chart link of GitRepository a is not in this repository
        it names no chart
    "#]].assert_eq(&installations(HELM_RELEASE, &specs));
}

#[test]
fn applications_are_read() {
    let specs = [
        "destination: {namespace: shop}, source: {path: web, helm: {valueFiles: [prod.yaml], values: 'a: 1'}}",
        "source: {path: web, helm: {releaseName: blue, values: 'a: 1', valuesObject: {b: 2}}}",
        "source: {path: web, helm: {parameters: [{name: a, value: $ARGOCD_APP_NAME}, {name: b, value: '1', forceString: true}]}}",
        "sources: [{ref: v}, {repoURL: a.test, chart: web, targetRevision: 1.0.0, helm: {valueFiles: [$v/web/prod.yaml]}}]",
        "source: {path: web, helm: {valueFiles: [none.yaml], ignoreMissingValueFiles: true}}",
        "source: {path: web, helm: {valueFiles: [../../outside/Chart.yaml]}}",
        "source: {path: web, helm: {valueFiles: [/.git/config]}}",
        "source: {path: web, targetRevision: v1.2.0}",
        "source: {path: elsewhere, helm: {}}",
    ];
    expect![[r#"
        shop/web: repo/web [File("repo/web/prod.yaml"), Inline("a: 1")] [[], [], []]
        default/blue: repo/web [Inline("{\"b\":2}")] [[], [], []]
        default/web: repo/web [] [["a=web"], ["b=1"], []]
        default/web: oci://a.test web 1.0.0 [File("repo/web/prod.yaml")] [[], [], []]
        default/web: repo/web [] [[], [], []]
        its values file ../../outside/Chart.yaml is not in this repository
        its values file /.git/config is not in this repository
        its chart comes from the git revision v1.2.0; check that out and test the chart
        its chart elsewhere is not in this repository
    "#]]
    .assert_eq(&installations(APPLICATION, &specs));
}

#[tokio::test]
async fn deploy_tool_is_inferred() {
    let web = &deployment("web");
    let in_wave = &web.replacen("name: web", "name: web, annotations: {argocd.argoproj.io/sync-wave: '1'}", 1);
    for (manifest, header, spec, expected) in [
        (web, APPLICATION, "source: {path: elsewhere}", DeployTool::KUBECTL),
        (in_wave, APPLICATION, "source: {path: elsewhere}", DeployTool::ARGOCD),
        (in_wave, APPLICATION, "source: {path: apps/web}", DeployTool::ARGOCD_NO_PRUNE),
        (web, APPLICATION, "source: {path: apps/web}, syncPolicy: {automated: {prune: true}}", DeployTool::ARGOCD),
        (web, KUSTOMIZATION, "path: ./apps, prune: true, sourceRef: {kind: GitRepository}", DeployTool::FLUX),
        (web, KUSTOMIZATION, "path: ./web, prune: true, sourceRef: {kind: OCIRepository}", DeployTool::FLUX),
    ] {
        let sync = format!("{header}\nspec: {{{spec}}}");
        let tree = Tree::new(&[(".git/HEAD", ""), ("apps/web/web.yaml", manifest), ("sync/web.yaml", &sync)]);
        let mut requests = [tree.request(&[""])];
        assert_eq!(discover(&requests, Role::Only).await.unwrap().targets[0].tool, expected, "{spec}");
        for name in DeployTool::NAMES {
            requests[0].tool = name.parse().ok();
            assert_eq!(Some(discover(&requests, Role::Only).await.unwrap().targets[0].tool), requests[0].tool);
        }
    }
}

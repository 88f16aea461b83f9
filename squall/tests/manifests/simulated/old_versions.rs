//! Tests where `squall test` finds the old version, with real git and Helm. The charts have no workloads, so that no
//! test cluster is needed.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use squall_tests::Ctl;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::repositories::repository;

const CHART: &str = "apiVersion: v2\nname: web\nversion: 1.0.0\n";
const SETTINGS: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: {{ .Chart.Name }} }\ndata:\n  \
                        level: '{{ .Values.level }}'\n  chart: '{{ .Chart.Version }}'\n  key: '{{ randAlphaNum 20 }}'\n";
pub const COMMIT: &str = "git add . && git -c user.name=a -c user.email=a@example.com commit -qm a";

pub fn shell(directory: &Path, script: &str) {
    let path = format!("{}/../../target/tools:{}", env!("CARGO_MANIFEST_DIR"), std::env::var("PATH").unwrap());
    let mut command = Command::new("sh");
    command.args(["-ec", script]).current_dir(directory).env_clear().env("PATH", path).env("HOME", directory);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}

/// Returns the names of the targets that changed, and the reasons for what was skipped.
async fn changed(ctl: &Ctl, args: &str) -> Vec<String> {
    let output = ctl.succeed(&format!("test {args} --fail-on never -o json")).await.unwrap();
    let result: Value = serde_json::from_str(&output.stdout).unwrap();
    let targets = result["targets"].as_array().unwrap().iter().map(|target| &target["name"]);
    let skipped = result["skipped"].as_array().unwrap().iter().map(|skipped| &skipped["reason"]);
    targets.chain(skipped).map(|text| text.as_str().unwrap().to_owned()).collect()
}

/// Serves the files of a directory over HTTP.
async fn serve(listener: TcpListener, directory: PathBuf) {
    loop {
        let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
        let request = lines.next_line().await.unwrap().unwrap();
        while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
        let body = fs::read(directory.join(request.split([' ', '/']).nth(2).unwrap())).unwrap();
        lines.get_mut().write_all(&[b"HTTP/1.0 200 OK\r\n\r\n".as_slice(), &body].concat()).await.unwrap();
    }
}

#[tokio::test]
async fn base_is_the_commit_where_the_branch_began() {
    let (directory, ctl) = repository(&[
        (".gitignore", "charts/\n"),
        ("squall.yaml", "targets: [{path: a, values: [prod.yaml]}, {path: b, set: [level=1]}, {path: c}, {path: d}]"),
        ("prod.yaml", "level: 1"),
        ("a/Chart.yaml", CHART),
        ("a/templates/settings.yaml", SETTINGS),
    ]);
    let run = |script: &str| shell(directory.path(), script);
    run(&format!(
        "rm -r .git; git init -qb main; for chart in b c d lib; do cp -r a $chart; done; sed -i s/web/lib/ lib/Chart.yaml
         echo 'dependencies: [{{name: lib, version: 1.0.0, repository: \"file://../lib\"}}]' >>d/Chart.yaml
         helm package lib -d d/charts; {COMMIT}
         git branch change; echo 'level: 2' >c/values.yaml; {COMMIT}; git checkout -q change
         echo '# Only a comment.' >>c/Chart.yaml"
    ));
    assert_eq!(changed(&ctl, "--base main").await, [""; 0]);

    run("sed -i s/1/2/ prod.yaml squall.yaml; cp prod.yaml lib/values.yaml; helm package lib -d d/charts");
    let index = fs::read(directory.path().join(".git/index")).unwrap();
    assert_eq!(changed(&ctl.in_subdir("tmp"), "--base main").await, ["../a", "../b", "../d"]);
    assert_eq!(fs::read(directory.path().join(".git/index")).unwrap(), index);
    assert_eq!(changed(&ctl, "c --from-set level=3").await, ["c"]);

    run("git clone -q --depth 1 --no-single-branch file://$PWD shallow");
    for (args, expected) in [
        ("a --base mian", "git does not know that revision"),
        ("shallow --base origin/main", "fetch-depth: 0"),
        ("d/charts --base main", "git does not track"),
        ("a --from /dev/null", "/dev/null has no manifests"),
        ("tmp --from-set a=b", "need a chart"),
        ("a --from main", "for a git revision, use --base"),
    ] {
        let output = ctl.run(&format!("test {args}")).await.unwrap();
        assert!(output.code == 2 && output.stderr.contains(expected), "{output:?}");
    }
}

#[tokio::test]
async fn both_charts_of_a_helm_release_are_downloaded_and_cached() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let release = format!(
        "apiVersion: source.toolkit.fluxcd.io/v1\nkind: HelmRepository\nmetadata: {{name: a}}\nspec: {{url: 'http://{}'}}\n\
         ---\napiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {{name: web}}\n\
         spec: {{chart: {{spec: {{chart: web, version: 1.0.0, sourceRef: {{kind: HelmRepository, name: a}}}}}}}}\n",
        listener.local_addr().unwrap()
    );
    let (directory, ctl) = repository(&[
        ("web/Chart.yaml", CHART),
        ("web/templates/settings.yaml", SETTINGS),
        ("old/web.yaml", &release),
        ("new/web.yaml", &release.replace("1.0.0", "2.0.0")),
    ]);
    shell(directory.path(), "helm package web; helm package web --version 2.0.0; helm repo index .");
    let home = directory.path().join("tmp").display().to_string();
    let ctl = ctl.with_env("XDG_CACHE_HOME", &home).with_env("XDG_CONFIG_HOME", &home).with_env("SQUALL_OFFLINE", "0");
    let server = tokio::spawn(serve(listener, directory.path().to_owned()));

    let reason = "the chart web 2.0.0 cannot be downloaded: --offline is set, and it is not in the cache; run with --fetch first";
    assert_eq!(changed(&ctl, "new --from old --offline").await, [reason]);
    assert_eq!(changed(&ctl, "new --from old").await, ["new (HelmRelease web)"]);
    server.abort();
    changed(&ctl, "new --offline --fixed fixed.yaml").await;
    let fixed = fs::read_to_string(directory.path().join("fixed.yaml")).unwrap();
    assert!(fixed.contains("kind: HelmRelease") && !fixed.contains("kind: ConfigMap"), "{fixed}");
    assert_eq!(changed(&ctl, "new --from old --offline").await, ["new (HelmRelease web)"]);
}

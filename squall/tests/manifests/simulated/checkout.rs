//! A real git repository with a chart, a library chart, overlays and plain manifests, for the tests of `squall test` on
//! pull requests.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use serde_json::Value;
use squall_tests::Ctl;
use tempfile::TempDir;

/// A sound app. `NAME` and `IMAGE` are to be replaced.
const APP: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: NAME
spec:
  replicas: 2
  selector: {matchLabels: {app: NAME}}
  template:
    metadata:
      labels: {app: NAME}
      annotations: {squall.dev/on-sigterm: finish, squall.dev/traffic: '{rate: 2, keepAlive: false}'}
    spec:
      containers:
      - name: app
        image: IMAGE
        ports: [{containerPort: 8080}]
        readinessProbe: {httpGet: {path: /ready, port: 8080}, periodSeconds: 2}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata:
  name: NAME
spec:
  selector: {app: NAME}
  ports: [{port: 80, targetPort: 8080}]
";
const PROJECT: &str = "targets:\n- {path: .}\n- {path: chart, name: prod, values: [prod.yaml]}\n";
const CHART: &str = "apiVersion: v2\nname: chart\nversion: 1.0.0\ndependencies: [{name: lib, version: 1.0.0, repository: 'file://../lib'}]\n";
const LIBRARY: &str = "{{- define \"lib.image\" }}example.com/web:1{{ .Values.suffix }}{{ end }}\n";

/// Returns the manifests of a sound app.
pub fn app(name: &str) -> String {
    APP.replace("NAME", name).replace("IMAGE", &format!("example.com/{name}:1"))
}

/// A temporary directory with the repository in `repo`. Everything else in it is outside the project.
pub struct Checkout {
    directory: TempDir,
    squall: PathBuf,
}

impl Checkout {
    /// Creates the repository, with one commit. The subchart in `chart/charts` is built, and ignored by git.
    pub fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let squall = Ctl::in_dir(directory.path()).unwrap().binary().with_file_name("squall");
        let checkout = Self { directory, squall };
        for (name, text) in [
            (".gitignore", "charts/\nChart.lock\n"),
            ("squall.yaml", PROJECT),
            ("prod.yaml", "suffix: -prod\n"),
            ("chart/Chart.yaml", CHART),
            ("chart/values.yaml", "suffix: ''\n"),
            ("chart/templates/web.yaml", &APP.replace("NAME", "web").replace("IMAGE", "{{ include \"lib.image\" . }}")),
            ("lib/Chart.yaml", "apiVersion: v2\nname: lib\nversion: 1.0.0\ntype: library\n"),
            ("lib/templates/_image.tpl", LIBRARY),
            ("base/kustomization.yaml", "resources: [api.yaml]\n"),
            ("base/api.yaml", &app("api")),
            ("overlays/dev/kustomization.yaml", "resources: [../../base]\nnamespace: dev\n"),
            ("overlays/prod/kustomization.yaml", "resources: [../../base]\nnamespace: prod\n"),
            ("plain/shop.yaml", &app("shop")),
            (
                "settings/flags.yaml",
                "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: flags\ndata: {level: 'v:1'}\n",
            ),
            ("../tmp/.keep", ""),
            ("../home/.gitconfig", "[user]\nname = a\nemail = a@example.com\n[init]\ndefaultBranch = main\n"),
        ] {
            checkout.write(name, text);
        }
        checkout.shell("helm package lib -d chart/charts; git init -q; git add -A; git commit -qm old");
        checkout
    }

    /// Returns the path of a file, which is given relative to the repository.
    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().canonicalize().unwrap().join("repo").join(name)
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    /// Returns a bash script as a command that runs in the repository, with `squall`, Helm and kubectl on its `PATH`.
    pub fn command(&self, script: &str) -> Command {
        let installed = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target");
        let own = self.squall.parent().unwrap().display();
        let path = format!("{own}:{installed}/tools:{installed}/kubectl/1.36/bin:{}", std::env::var("PATH").unwrap());
        let root = self.directory.path().canonicalize().unwrap();
        let mut command = Command::new("bash");
        command.args(["-ec", script]).current_dir(self.path("")).env_clear().env("PATH", path);
        command.env("HOME", root.join("home")).env("TMPDIR", root.join("tmp")).env("OUTSIDE", root.join("outside"));
        command
    }

    /// Runs a script that may fail.
    pub fn run(&self, script: &str) -> Output {
        self.command(script).output().unwrap()
    }

    /// Runs a script that must succeed, and returns its standard output.
    pub fn shell(&self, script: &str) -> String {
        let output = self.run(script);
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs `squall test` with the cheapest check, and returns the exit code and the result.
    pub fn test(&self, arguments: &str) -> (i32, Value) {
        let output = self.run(&format!("squall test --offline --only rollout --skip rollback -o json {arguments}"));
        let result = serde_json::from_slice(&output.stdout);
        (output.status.code().unwrap(), result.unwrap_or_else(|_| String::from_utf8_lossy(&output.stderr).into()))
    }

    /// Returns the repository to its first commit.
    pub fn reset(&self) {
        self.shell(
            "git reset -q --hard $(git rev-list --max-parents=0 HEAD); git clean -qffdx; helm package lib -d chart/charts",
        );
    }
}

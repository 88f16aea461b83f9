//! A directory with a small chart and `helm-deploy.sh`, in which commands find Helm and kubectl.

use std::os::unix::fs::symlink;
use std::path::PathBuf;

use serde_json::Value;
use squall_tests::kubectl::Kubectl;
use squall_tests::runs::Workdir;
use squall_tests::walkthrough::in_repository;
use squall_tests::{Lab, Output, require};
use tokio::process::Command;

/// Each value adds an object or a field. `broken` makes the upgrade fail after its ConfigMaps.
const TEMPLATE: &str = r#"
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data: {version: v{{ .Values.version }}{{ if .Values.field }}, field: set{{ end }}}
{{- if .Values.extra }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: extra}
{{- end }}
{{- if .Values.broken }}
---
apiVersion: v1
kind: Service
metadata: {name: broken}
spec: {ports: [port: 0]}
{{- end }}
{{- if .Values.hook }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {helm.sh/hook: {{ .Values.hook }}, helm.sh/hook-delete-policy: {{ .Values.policy | default "before-hook-creation" }}}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: a, image: busybox, command: [sleep, "{{ .Values.seconds | default 0 }}"]}]}
{{- end }}
"#;

pub const INSTALL: &str = "--install 'helm install web chart --set version=1'";

pub struct Project {
    workdir: Workdir,
}

/// The JSON result of a sweep.
#[derive(Debug)]
pub struct Map(pub Value);

impl Project {
    pub fn new() -> Option<Self> {
        let (kubectl, helm) = (Kubectl::require_newest()?, in_repository("target/tools/helm"));
        if !require("Helm", helm.exists()) || !require("namespaces", squall_lab::host::probe_namespaces().is_ok()) {
            return None;
        }
        let project = Self { workdir: Workdir::new() };
        let programs = project.workdir.path().join("programs");
        std::fs::create_dir(&programs).and_then(|()| std::fs::create_dir_all(project.path("chart/templates"))).unwrap();
        let squall = project.workdir.ctl.binary().with_file_name("squall");
        for (name, target) in [("kubectl", kubectl.binary()), ("helm", &helm), ("squall", &squall)] {
            symlink(target, programs.join(name)).unwrap();
        }
        project.write("chart/Chart.yaml", "{apiVersion: v2, name: web, version: 1.0.0}");
        project.write("chart/templates/all.yaml", TEMPLATE);
        Some(project)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.workdir.path().join("project").join(name)
    }

    pub fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    pub async fn shell(&self, script: &str) -> Output {
        let mut command = Command::new("sh");
        let path = format!("{}:/usr/bin:/bin", self.workdir.path().join("programs").display());
        command.args(["-ec", script]).current_dir(self.path("")).env_clear().env("PATH", path);
        command.env("HOME", self.workdir.path().join("home")).env("TMPDIR", self.workdir.path());
        let pipe = std::process::Stdio::piped;
        Output::collect(command.stdout(pipe()).stderr(pipe()).kill_on_drop(true).spawn().unwrap()).await.unwrap()
    }

    /// Runs a script against a new cluster.
    pub async fn on_cluster(&self, script: &str) -> Output {
        let lab = Lab::with_size(1, 1, 1).await.unwrap();
        self.shell(&format!("export KUBECONFIG={}\n{script}", lab.cluster.kubeconfig().display())).await
    }

    pub async fn sweep(&self, arguments: &str) -> Map {
        let output = self.shell(&format!("squall chaos sweep -o json --quick {arguments}")).await;
        Map(serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{arguments}: {output:?}")))
    }
}

impl Map {
    pub fn cells(&self) -> &[Value] {
        self.0["updates"][0]["cells"].as_array().unwrap()
    }

    /// Returns the second runs with this result.
    pub fn second_runs(&self, result: &str) -> Vec<&Value> {
        self.cells().iter().map(|cell| &cell["secondRun"]).filter(|run| run["result"] == result).collect()
    }

    /// Returns whether each cell has been hit, and has finished or has been repaired without damage.
    pub fn is_safe(&self) -> bool {
        let is_repaired = |cell: &Value| cell["outcome"] == "finished" || cell["secondRun"]["result"] == "repaired";
        self.cells().iter().any(is_repaired)
            && self.cells().iter().all(|it| is_repaired(it) || it["outcome"] == "noEffect")
    }

    /// Fails unless a cell needs a person, and its second run mentions `text`.
    #[track_caller]
    pub fn assert_needs_person(&self, text: &str) {
        assert!(self.second_runs("needsPerson").iter().any(|run| run.to_string().contains(text)), "{text}: {}", self.0);
    }

    #[track_caller]
    pub fn assert_safe(&self) {
        assert!(self.is_safe(), "{}", self.0);
    }
}

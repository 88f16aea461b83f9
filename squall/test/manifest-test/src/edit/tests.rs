//! Tests of the edits of plain manifests, overlays and values files. None of them runs Helm or kustomize.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::time::SystemTime;

use expect_test::expect;
use serde_json::json;
use squall_manifest_files::change::Change;
use squall_manifest_files::rewrite::{self, Files, Rewrite, rewrites};
use squall_manifest_files::target::Location;
use squall_manifest_model::Model;

use super::overlay::Overlay;
use super::selection::Selection;
use super::translator::{Translator, VerifiedFix};
use crate::finding::Finding;
use crate::fixtures::{GOOD, model, target};
use crate::rule::Rule;

const HOOK: &str = "/spec/template/spec/containers/0/lifecycle/preStop/sleep/seconds";

/// A project with the file `web.yaml`. Tests can put files outside the project in the temporary parent directory.
struct Project {
    _directory: tempfile::TempDir,
    root: PathBuf,
    file: PathBuf,
    model: Model,
}

impl Project {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("project");
        let file = root.join("web.yaml");
        fs::create_dir(&root).unwrap();
        fs::write(&file, GOOD).unwrap();
        let mut model = model(GOOD);
        model.target.documents.iter_mut().for_each(|document| document.file = file.display().to_string());
        Self { _directory: directory, root, file, model }
    }

    fn files(&self) -> Files {
        Files::new(&self.root, SystemTime::now())
    }

    /// Plans two fixes: one adds a replica, and the other adds a budget that depends on that replica. Returns the
    /// edits, and the reason for each fix that is left out.
    async fn plan(&self) -> (Vec<Rewrite>, Vec<String>) {
        let (replicas, budget) = (finding(Rule::named("replicas")), finding(Rule::named("budget")));
        let changes = [set("/spec/replicas", 4), Change::Add(json!({"kind": "New"}))];
        let fixes = [fix(&replicas, &changes[..1]), fix(&budget, &changes[1..])];
        let mut files = self.files();
        let mut selection = Selection::new(&self.model, &fixes, &|_| Ok(()), &mut files).await;
        (rewrites(&selection.confirm(&mut files).await).unwrap(), selection.obstacles.into_values().collect())
    }
}

fn finding(rule: Rule) -> Finding {
    Finding { workload: Some(0), ..Finding::new(rule, String::new(), Location::default(), String::new()) }
}

fn fix<'a>(finding: &'a Finding, changes: &'a [Change]) -> VerifiedFix<'a> {
    VerifiedFix { finding, changes, symbolic: changes.to_vec() }
}

fn set(pointer: &str, value: u32) -> Change {
    Change::Set { document: 0, pointer: pointer.to_owned(), value: value.into() }
}

fn replace_by_link(project: &Project, destination: &str) {
    fs::rename(&project.file, project.root.join(destination)).unwrap();
    symlink(destination, &project.file).unwrap();
}

#[tokio::test]
async fn file_keeps_its_mode_and_its_link() {
    let project = Project::new();
    replace_by_link(&project, "real.yaml");
    fs::set_permissions(&project.file, Permissions::from_mode(0o640)).unwrap();
    rewrite::write(&project.plan().await.0).unwrap();
    let expected = GOOD.replace("replicas: 3", "replicas: 4") + "---\nkind: New\n";
    assert_eq!(fs::read_to_string(&project.file).unwrap(), expected);
    assert_eq!(project.file.metadata().unwrap().permissions().mode() & 0o777, 0o640);
    assert!(project.file.is_symlink() && fs::read_dir(&project.root).unwrap().count() == 2);
}

#[tokio::test]
async fn unsafe_edit_is_left_out_with_the_fixes_that_need_it() {
    type Preparation = fn(&mut Project);
    let cases: [(Preparation, &str); 5] = [
        (|project| fs::write(&project.file, format!("{GOOD}---\nsops: {{mac: a}}\n")).unwrap(), "SOPS"),
        (|project| replace_by_link(project, "../outside.yaml"), "outside the project"),
        (|project| fs::set_permissions(&project.file, Permissions::from_mode(0o444)).unwrap(), "read-only"),
        (|project| fs::write(&project.file, GOOD.replace("replicas: 3", "replicas: 9")).unwrap(), "has changed"),
        (
            |project| {
                let text = GOOD.replace("replicas: 3", "replicas: ${PODS}");
                project.model.target.documents[0].symbolic = Some(target(&text).documents.remove(0).json);
                fs::write(&project.file, text).unwrap();
            },
            "change the variable",
        ),
    ];
    for (prepare, reason) in cases {
        let mut project = Project::new();
        prepare(&mut project);
        let (rewrites, obstacles) = project.plan().await;
        assert!(rewrites.is_empty() && obstacles.len() == 2 && obstacles[0].contains(reason), "{obstacles:?}");
    }
}

#[test]
fn file_of_an_untested_target_is_not_edited() {
    let project = Project::new();
    let mut files = project.files();
    files.protect(&squall_manifest_files::base::Inputs { files: [project.file.clone()].into(), release: None });
    assert!(files.open(&project.file).is_err_and(|error| format!("{error:#}").contains("unchanged target")));
}

#[tokio::test]
async fn diff_in_a_report_hides_the_neighbors_of_passwords() {
    for (fields, is_shown) in [
        ("kind: ConfigMap", true),
        ("kind: Secret", false),
        ("kind: HelmRelease", false),
        ("kind: Kustomization", false),
        ("password: a", false),
    ] {
        let project = Project::new();
        fs::write(&project.file, format!("{GOOD}---\n{{apiVersion: v1, {fields}}}\n")).unwrap();
        let diff = super::edits::printable_diff(&project.plan().await.0[0]);
        assert!(diff.contains("+  replicas: 4") && diff.contains("minReadySeconds: 10") == is_shown, "{diff}");
    }
}

#[tokio::test]
async fn diff_in_a_report_hides_a_password_on_a_last_line_without_a_line_break() {
    let project = Project::new();
    fs::write(&project.file, format!("{GOOD}---\napiVersion: v1\nkind: Secret\nstringData:\n  a: CANARY")).unwrap();
    let diff = super::edits::printable_diff(&project.plan().await.0[0]);
    assert!(diff.contains("+kind: New") && diff.contains("-  replicas: 3") && !diff.contains("CANARY"), "{diff}");
}

#[tokio::test]
async fn file_that_changes_before_it_is_written_is_kept() {
    let project = Project::new();
    let (rewrites, _) = project.plan().await;
    fs::write(&project.file, "# newer").unwrap();
    assert!(format!("{:#}", rewrite::write(&rewrites).unwrap_err()).contains("has changed"));
    assert_eq!(fs::read_to_string(&project.file).unwrap(), "# newer");
}

#[tokio::test]
async fn shared_file_is_edited_only_if_the_targets_agree() {
    let project = Project::new();
    let finding = finding(Rule::named("pre-stop"));
    for (seconds, conflicts) in [(9, 0), (20, 1)] {
        let changes = [set(HOOK, 9), set(HOOK, seconds)];
        let fixes = [fix(&finding, &changes[..1]), fix(&finding, &changes[1..])];
        let mut files = project.files();
        let first = Selection::new(&project.model, &fixes[..1], &|_| Ok(()), &mut files).await;
        let both = [first, Selection::new(&project.model, &fixes[1..], &|_| Ok(()), &mut files).await];
        assert_eq!(both[0].conflicts(&both).len(), conflicts);
    }
}

#[test]
fn custom_kind_gets_a_json_patch_and_the_replicas_field_is_edited() {
    let mut project = Project::new();
    fs::write(project.root.join("kustomization.yaml"), "namePrefix: a-\nreplicas:\n- {name: web, count: 3}\n").unwrap();
    let rollout = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": "a-web"}});
    super::merge::merge(&mut project.model.target.documents[0].json, &rollout);
    project.model.target.boundary = squall_manifest_files::boundary::Boundary::default().with([&project.root]);
    let (finding, changes) = (finding(Rule::named("pre-stop")), [set(HOOK, 9), set("/spec/replicas", 4)]);
    let fixes = [fix(&finding, &changes)];
    let changes = Overlay::new(&project.model, &project.root, &fixes).changes(&[0], &mut project.files());
    expect![[r#"
        namePrefix: a-
        replicas:
        - {name: web, count: 4}
        patches:
        - target:
            kind: Rollout
            name: web
          patch: |-
            - op: test
              path: /spec/template/spec/containers/0/name
              value: web
            - op: replace
              path: /spec/template/spec/containers/0/lifecycle/preStop/sleep/seconds
              value: 9
    "#]]
    .assert_eq(&rewrites(&changes.unwrap()).unwrap()[0].text);
}

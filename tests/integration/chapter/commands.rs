//! Runs the commands in `docs/tour.md` and in the transcripts in `tests/data/ctl`. The output of each command must match the
//! output recorded in the file.
//!
//! `UPDATE_TRANSCRIPTS=1` rewrites the recorded output in all of these files.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::path::{Path, PathBuf};

use squall_tests::page::Page;
use squall_tests::transcript::{Shell, Transcript};
use squall_tests::{Ctl, Lab, Scratch, require};

fn root() -> PathBuf {
    squall_tests::walkthrough::in_repository("")
}

fn is_update() -> bool {
    std::env::var_os("UPDATE_TRANSCRIPTS").is_some()
}

/// Copies `examples/chapter` to the same relative path in a directory.
fn copy_manifests(to: &Path) {
    let dir = to.join("examples/chapter");
    std::fs::create_dir_all(&dir).unwrap();
    for entry in std::fs::read_dir(root().join("examples/chapter")).unwrap() {
        let path = entry.unwrap().path();
        std::fs::copy(&path, dir.join(path.file_name().unwrap())).unwrap();
    }
}

fn shell(lab: &Lab, dir: &Path) -> Shell {
    Ctl::in_dir(dir).unwrap().shell(&lab.cluster.kubeconfig())
}

fn assert_same(name: &str, expected: &str, printed: &str, full_output: &str) {
    let first = expected.lines().zip(printed.lines()).find(|(expected, printed)| expected != printed);
    assert!(expected == printed, "{name} differs, first in {first:#?}\nactual output:\n{full_output}");
}

#[tokio::test]
async fn tour_output_matches_docs() {
    let lab = Lab::start().await.unwrap();
    copy_manifests(lab.cluster.dir().parent().unwrap());
    let shell = lab.ctl().unwrap().squall_shell(&lab.cluster.kubeconfig());
    let curl = shell.run("command -v curl").await.unwrap();
    if !require("curl", curl.code == 0) {
        return;
    }
    let file = root().join("docs/tour.md");
    let page = Page::parse(&std::fs::read_to_string(&file).unwrap());
    assert!(page.commands().len() > 50, "too few commands found in the tour");
    let actual = page.run(&shell).await.unwrap();
    if is_update() {
        std::fs::write(&file, actual.text()).unwrap();
        return;
    }
    assert_same("the tour", &page.normalized().unwrap(), &actual.normalized().unwrap(), &actual.text());
}

/// The Korean translation must have the same commands, in the same order, with the same output.
#[test]
fn korean_tour_matches_english_tour() {
    let read = |name: &str| Page::parse(&std::fs::read_to_string(root().join("docs").join(name)).unwrap());
    let english = read("tour.md");
    let korean = read("tour.ko.md");
    assert_eq!(english.commands(), korean.commands());
    assert_eq!(english.outputs(), korean.outputs());
}

async fn check_transcript(name: &str) {
    let lab = Lab::start().await.unwrap();
    let (scratch, _) = Scratch::new().unwrap();
    copy_manifests(scratch.path());
    let file = root().join("tests/data/ctl").join(name);
    let expected = std::fs::read_to_string(&file).unwrap();
    let printed = Transcript::parse(&expected).run(&shell(&lab, scratch.path())).await.unwrap();
    if is_update() {
        std::fs::write(&file, &printed).unwrap();
        return;
    }
    assert_same(name, &expected, &printed, &printed);
}

#[tokio::test]
async fn command_output_matches_kubectl() {
    check_transcript("verbs.txt").await;
}

#[tokio::test]
async fn error_output_matches_kubectl() {
    check_transcript("errors.txt").await;
}

#[tokio::test]
async fn rollout_output_matches_kubectl() {
    check_transcript("rollouts.txt").await;
}

#[tokio::test]
async fn rolling_update_output_matches_kubectl_1_17() {
    check_transcript("rolling-update.txt").await;
}

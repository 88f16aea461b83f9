//! The manifests to test: files and folders, standard input, a kustomize folder, a helm chart.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;
use squall_api::manifest;
use squall_api::place::Place;
use squall_lab::rehearsal::{Part, Refused};
use tokio::process::Command;

use super::origin;
use crate::cli::TestArgs;
use crate::failure::Failure;
use crate::manifests::{self, Depth};

/// The files by which a kustomize folder is known.
pub const KUSTOMIZE: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
/// The file by which a chart is known.
const CHART: &str = "Chart.yaml";
/// The release of a chart that is tested.
const RELEASE: &str = "test";

/// Reads all objects, and returns them with the files that cannot be read: these fail the test, and the rest goes on.
pub async fn read(args: &TestArgs) -> Result<(Vec<Part>, Vec<Refused>), Failure> {
    let paths: Vec<&PathBuf> = args.paths.iter().chain(&args.filename).collect();
    if paths.is_empty() {
        return Err(Failure::usage(
            "test",
            "name the manifests to test: a file, a folder, a chart, or - for standard input",
        ));
    }
    let (mut parts, mut failures) = (Vec::new(), Vec::new());
    for path in paths {
        match texts(path, args).await {
            Ok(texts) => texts.iter().for_each(|(file, text)| match manifest::placed(text) {
                Ok(placed) => parts.extend(parts_of(path, file, text, placed)),
                Err(problem) => failures.push((file.clone(), Failure::error(format!("{file}: {problem}")))),
            }),
            Err(failure) => failures.push((path.display().to_string(), failure)),
        }
    }
    if parts.is_empty() {
        Failure::all(failures.into_iter().map(|(_, failure)| failure).collect())?;
        return Err(Failure::error("there are no objects to test"));
    }
    let unread = failures.into_iter().map(|(at, failure)| {
        let text = failure.text();
        let problem = text.trim_start_matches("error: ").trim_start_matches(&format!("{at}: ")).to_owned();
        Refused { at, problem }
    });
    Ok((parts, unread.collect()))
}

/// The objects of a text, each with the file that people can change.
fn parts_of(path: &Path, file: &str, text: &str, placed: Vec<(Value, Place)>) -> Vec<Part> {
    let part = |(json, place)| Part { json, file: file.to_owned(), place };
    let mut parts: Vec<Part> = placed.into_iter().map(part).collect();
    if is_kustomize(path) {
        origin::in_kustomize(path, &mut parts);
    } else if path.join(CHART).is_file() {
        origin::in_chart(path, text, &mut parts);
    }
    for part in &mut parts {
        part.file = part.file.strip_prefix("./").unwrap_or(&part.file).to_owned();
    }
    parts
}

fn is_kustomize(path: &Path) -> bool {
    KUSTOMIZE.iter().any(|name| path.join(name).is_file())
}

/// Returns the manifests at a path: the name and the text of each file.
async fn texts(path: &Path, args: &TestArgs) -> Result<Vec<(String, String)>, Failure> {
    let folder = path.display().to_string();
    if is_kustomize(path) {
        let programs: [(&str, &[&str]); 2] = [("kustomize", &["build"]), ("kubectl", &["kustomize"])];
        return rendered(path, &programs, std::slice::from_ref(&folder)).await;
    }
    if path.join(CHART).is_file() {
        let values = args.values.iter().flat_map(|file| ["--values".to_owned(), file.display().to_string()]);
        let set = args.set.iter().flat_map(|value| ["--set".to_owned(), value.clone()]);
        let words: Vec<String> = std::iter::once(folder.clone()).chain(values).chain(set).collect();
        return rendered(path, &[("helm", &["template", RELEASE])], &words).await;
    }
    let here = manifests::texts(path, Depth::Folder).await?;
    if here.is_empty() { manifests::texts(path, Depth::Tree).await } else { Ok(here) }
}

/// Has the first program that is installed render a folder.
async fn rendered(
    path: &Path,
    programs: &[(&str, &[&str])],
    words: &[String],
) -> Result<Vec<(String, String)>, Failure> {
    for (program, verb) in programs {
        let started =
            Command::new(program).args(*verb).args(words).stdin(Stdio::null()).kill_on_drop(true).output().await;
        let output = match started {
            Ok(output) => output,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            Err(error) => return Err(Failure::error(format!("{program}: {error}"))),
        };
        if !output.status.success() {
            let said = String::from_utf8_lossy(&output.stderr);
            let last = said.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or_default();
            return Err(Failure::error(format!("{program} cannot render {}: {last}", path.display())));
        }
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        return Ok(vec![(format!("{program} {} {}", verb.join(" "), path.display()), text)]);
    }
    let names: Vec<&str> = programs.iter().map(|(program, _)| *program).collect();
    Err(Failure::error(format!("{} needs {}, which is not installed here", path.display(), names.join(" or "))))
}

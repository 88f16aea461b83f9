//! Reads the cases from the directories of the rules, and runs one with the real binary.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use serde_json::Value;
use similar::{ChangeTag, TextDiff};

use super::image;
use squall_tests::{Ctl, Output};

/// The directory with one subdirectory for each rule, relative to the repository.
pub const RULES_DIR: &str = "squall/test/manifest-test/src/rules";
/// The file that is tested in a case that is a directory.
const MAIN_FILE: &str = "manifest.yaml";

/// Manifests, and what one rule must say about them.
#[derive(Clone)]
pub struct Case {
    /// The identifier of the rule.
    pub rule: String,
    /// The rule and the name of the case, such as `pre-stop/no-hook`.
    pub id: String,
    /// The severity that the rule must report; `None` if the rule must not fire.
    pub severity: Option<String>,
    /// The flags of `squall test`.
    pub flags: Vec<String>,
    /// The text of each file, by its name.
    pub files: BTreeMap<String, String>,
    /// The file with the expected findings.
    pub snapshot: PathBuf,
    /// The name of the file that is tested.
    main_file: String,
}

/// The result of `squall test`.
pub struct Run {
    pub exit_code: i32,
    pub report: Value,
}

impl Case {
    /// Reads the cases of all rules, in alphabetical order.
    pub fn all() -> anyhow::Result<Vec<Self>> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).context("locating the repository")?;
        let mut cases = Vec::new();
        for rule_dir in entries(&root.join(RULES_DIR))?.iter().filter(|dir| dir.join("cases").is_dir()) {
            let rule = file_name(rule_dir).replace('_', "-");
            for path in entries(&rule_dir.join("cases"))? {
                if path.extension().is_some_and(|extension| extension == "expected") {
                    let has_case = path.with_extension("yaml").is_file() || path.with_extension("").is_dir();
                    ensure!(has_case, "the snapshot {} has no case", path.display());
                } else {
                    cases.push(Self::read(&rule, &path).with_context(|| format!("reading {}", path.display()))?);
                }
            }
        }
        Ok(cases)
    }

    fn read(rule: &str, path: &Path) -> anyhow::Result<Self> {
        let (main_file, paths) =
            if path.is_dir() { (MAIN_FILE.to_owned(), entries(path)?) } else { (file_name(path), vec![path.into()]) };
        let mut files = BTreeMap::new();
        for path in paths {
            files.insert(file_name(&path), fs::read_to_string(&path)?);
        }
        let text = files.get(&main_file).with_context(|| format!("the directory has no {MAIN_FILE}"))?;
        let header =
            |key: &str| text.lines().map_while(|line| line.strip_prefix("# ")).find_map(|line| line.strip_prefix(key));
        let severity = match header("expect: ") {
            Some(severity @ ("error" | "advice" | "note")) => Some(severity.to_owned()),
            Some("none") => None,
            _ => bail!("the header needs a line `# expect: ` with error, advice, note or none"),
        };
        Ok(Self {
            rule: rule.to_owned(),
            id: format!("{rule}/{}", file_name(&path.with_extension(""))),
            severity,
            flags: header("flags: ").unwrap_or_default().split_whitespace().map(str::to_owned).collect(),
            snapshot: path.with_extension("expected"),
            main_file,
            files,
        })
    }

    /// Returns whether the case needs Helm.
    pub fn is_chart(&self) -> bool {
        self.files.values().any(|text| is_template(text))
    }

    /// Tests the case on a backend.
    pub async fn run(&self, backend: &str) -> anyhow::Result<Run> {
        let output = self.output(&format!("-o json --backend {backend}")).await?;
        let report = serde_json::from_str(&output.stdout).with_context(|| format!("reading the report: {output:?}"))?;
        Ok(Run { exit_code: output.code, report })
    }

    /// Runs `squall test` with further flags on a copy of the case in a temporary directory, where neither a repository
    /// nor a cache affects the result.
    pub async fn output(&self, flags: &str) -> anyhow::Result<Output> {
        let (dir, cache) = (tempfile::tempdir()?, tempfile::tempdir()?);
        for (name, text) in &self.files {
            if name == image::DECLARATION {
                let archive = image::archive(text).with_context(|| format!("building the image of {name}"))?;
                fs::write(dir.path().join(image::ARCHIVE), archive)?;
            } else if is_template(text) {
                let chart = dir.path().join(name);
                fs::create_dir_all(chart.join("templates"))?;
                fs::write(chart.join("Chart.yaml"), "apiVersion: v2\nname: case\nversion: 1.0.0\n")?;
                fs::write(chart.join("templates/all.yaml"), text)?;
            } else {
                fs::write(dir.path().join(name), text)?;
            }
        }
        let ctl = Ctl::in_dir(dir.path())?
            .with_env("PATH", &search_path())
            .with_env("SQUALL_IMAGE_CACHE", &cache.path().join("images").to_string_lossy())
            .with_env("SQUALL_IMAGE_ENGINES", "")
            .with_env("SQUALL_OFFLINE", "true");
        ctl.run(format!("test {} {flags} {}", self.main_file, self.flags.join(" ")).trim_end()).await
    }

    /// Returns the number of lines that are removed or added between the files of two cases, without comments.
    pub fn distance(&self, other: &Self) -> usize {
        let [own, other] = [self, other].map(|case| {
            let lines = case.files.values().flat_map(|text| text.lines());
            lines.filter(|line| !line.starts_with('#')).collect::<Vec<_>>()
        });
        TextDiff::from_slices(&own, &other).iter_all_changes().filter(|line| line.tag() != ChangeTag::Equal).count()
    }
}

impl Run {
    /// Returns the items of a list in the report, such as `findings`.
    pub fn list(&self, key: &str) -> impl Iterator<Item = &Value> {
        self.report[key].as_array().into_iter().flatten()
    }
}

/// Returns whether the cases that are charts can run.
pub fn has_helm() -> bool {
    std::env::split_paths(&search_path()).any(|dir| dir.join("helm").is_file())
}

/// Returns `PATH` with the tools that `./check` installs.
fn search_path() -> String {
    format!("{}/../../target/tools:{}", env!("CARGO_MANIFEST_DIR"), std::env::var("PATH").unwrap_or_default())
}

fn is_template(text: &str) -> bool {
    text.contains("{{")
}

/// Returns the sorted paths in a directory, without hidden ones.
fn entries(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir).with_context(|| format!("listing {}", dir.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<anyhow::Result<Vec<_>>>()?;
    paths.retain(|path| !file_name(path).starts_with('.'));
    paths.sort();
    Ok(paths)
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

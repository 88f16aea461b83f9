//! Makes the scenario of a sweep if the user has written none.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};
use squall_api::manifest;
use squall_lab::scenario::{Ctl, Exit, Scenario, Step, built_in, command_line};

/// The requests per second. Even a second without one pod of three then loses some.
const RATE: u32 = 10;

/// Manifests, and a command that updates their objects.
pub struct Manifests<'a> {
    /// Files and directories, relative to the working directory.
    pub paths: &'a [PathBuf],
    /// The arguments of `squall`.
    pub command: &'a [String],
    /// The Service that gets requests. By default, it is the first one with a selector.
    pub service: Option<&'a str>,
    /// By default, the first namespace that the manifests name.
    pub namespace: Option<&'a str>,
    /// The namespace if they name none.
    pub fallback_namespace: &'a str,
}

/// Returns the two kinds of update in the chapter. The built-in files must have been unpacked into `dir`.
pub fn chapter(dir: &Path) -> anyhow::Result<Scenario> {
    Scenario::read(include_str!("chapter.yaml"), "chapter", &built_in::scenario_dir(dir)).map_err(anyhow::Error::msg)
}

impl Manifests<'_> {
    /// Returns a scenario that applies the manifests, and then runs the command under load.
    pub fn scenario(&self) -> anyhow::Result<Scenario> {
        let mut objects = Vec::new();
        let mut apply = vec!["apply".to_owned()];
        for path in self.paths {
            objects.extend(read(path).with_context(|| format!("reading {}", path.display()))?);
            apply.extend(["-f".to_owned(), path.to_string_lossy().into_owned()]);
        }
        let named = objects.iter().map(|object| manifest::meta(object, "namespace")).find(|name| !name.is_empty());
        let first = objects.iter().find(|object| object["kind"] == "Service" && object["spec"]["selector"].is_object());
        let service = self.service.or(first.map(|service| manifest::meta(service, "name")));
        let command = match self.command {
            [program, rest @ ..] if ["kubectl", "squall", "ctl"].contains(&program.as_str()) => rest,
            command => command,
        };
        let step = Step::Ctl(Ctl { args: command.to_vec(), background: None, exit: Exit::Success });
        ensure!(step.is_mutating(), "the command changes nothing; name an update, like: apply -f v2.yaml");
        let command = command_line::join(command);
        let mut steps = vec![json!({"ctl": command_line::join(&apply)}), json!({"await": "settled"})];
        steps.extend(service.map(|service| json!({"load": {"service": service, "rate": RATE}})));
        steps.push(json!(step));
        let arm = json!({"name": "update", "namespace": self.namespace.or(named).unwrap_or(self.fallback_namespace), "steps": steps});
        let file = json!({"name": "manifests", "title": command, "explain": "", "cluster": {"lean": true}, "limit": "10m", "arms": [arm]});
        let dir = std::env::current_dir().context("finding the working directory")?;
        Scenario::read(&file.to_string(), "the command line", &dir).map_err(anyhow::Error::msg)
    }
}

/// Reads the objects that `apply -f` would find.
fn read(path: &Path) -> anyhow::Result<Vec<Value>> {
    let mut files = vec![path.to_owned()];
    if path.is_dir() {
        files = path.read_dir()?.map(|entry| Ok(entry?.path())).collect::<anyhow::Result<_>>()?;
        files.retain(|file| {
            file.extension().is_some_and(|found| ["yaml", "yml", "json"].iter().any(|known| found == *known))
        });
        files.sort_unstable();
    } else if path == Path::new("-") || path.exists() && !path.is_file() {
        bail!("a sweep reads its manifests several times; save them to a file");
    }
    let mut objects = Vec::new();
    for file in files {
        for document in manifest::documents(&squall_client::files::text(file)?).map_err(anyhow::Error::msg)? {
            objects.extend(document["items"].as_array().cloned().unwrap_or_else(|| vec![document]));
        }
    }
    Ok(objects)
}

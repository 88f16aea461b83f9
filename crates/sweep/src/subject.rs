//! Makes the scenario of a sweep if the user has written none.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use serde_json::{Map, Value, json};
use squall_api::manifest;
use squall_lab::scenario::{Apply, Arm, Client, ClusterConfig, Condition, Images, Objects, Scenario, Step, built_in};

use crate::cell::Afterwards;
use crate::row::ClientKind;
use crate::update::Update;

/// How long the workloads may take to settle. It is ten minutes of cluster time, the default deadline of a rollout.
const SETTLE: Duration = Duration::from_secs(60);

/// What the cluster has before the update.
#[derive(Debug, Default)]
pub struct Manifests {
    /// The objects that the others need, such as definitions of kinds.
    pub preparation: Vec<Value>,
    /// The user's objects, and stand-ins for those that they refer to.
    pub objects: Vec<Value>,
    /// The entries of the image catalog.
    pub images: Vec<Map<String, Value>>,
    /// The number of nodes, if the user has described them.
    pub nodes: Option<usize>,
}

/// An update from the command line.
pub struct Subject {
    /// What is applied first.
    pub manifests: Manifests,
    /// The command that then installs the old version.
    pub install: Option<Step>,
    /// The command that updates it.
    pub command: Step,
    /// The default namespace of the commands.
    pub namespace: String,
    /// How long each command may take.
    pub timeout: Duration,
    /// The working directory.
    pub dir: PathBuf,
}

/// Returns the two kinds of update in the chapter. The built-in files must have been unpacked into `dir`.
pub fn chapter(dir: &Path) -> anyhow::Result<Scenario> {
    Scenario::read(include_str!("chapter.yaml"), "chapter", &built_in::scenario_dir(dir)).map_err(anyhow::Error::msg)
}

impl Subject {
    /// Returns the update. It sends no requests yet.
    #[must_use]
    pub fn update(self) -> Update {
        let Self { manifests, install, command, namespace, timeout, dir } = self;
        let Manifests { preparation, objects, images, nodes } = manifests;
        let named: BTreeSet<&str> = objects.iter().map(|object| manifest::meta(object, "namespace")).collect();
        let namespaces = named.into_iter().filter(|name| !name.is_empty() && *name != namespace);
        let namespaces =
            namespaces.map(|name| json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}));
        let preparation: Vec<Value> = namespaces.chain(preparation).collect();
        let settled = Condition::AllSettled { promote: true };
        let steps = [apply(preparation), apply(objects), install].into_iter().flatten().collect();
        let arm = Arm {
            name: "update".to_owned(),
            namespace: Some(namespace),
            steps: vec![Step::Client(Client::new(steps, timeout)), Step::until(settled.clone(), SETTLE)],
            expect: Vec::new(),
            clients_may_fail: false,
            rollouts_may_be_stuck: true,
            never_fewer: Vec::new(),
        };
        let usual = ClusterConfig { lean: true, late_services: true, ..ClusterConfig::default() };
        let setup = Scenario {
            name: "manifests".to_owned(),
            title: command.to_string(),
            explain: String::new(),
            cluster: ClusterConfig { nodes: nodes.unwrap_or(usual.nodes), ..usual },
            limit: timeout.saturating_add(2 * SETTLE),
            settle: SETTLE,
            mutant: None,
            arms: vec![arm],
            faults_may_miss: true,
            images: (!images.is_empty()).then_some(Images::Inline(images)),
            dir,
        };
        let client = Client { optional: true, repair: vec![command.clone()], ..Client::new(vec![command], timeout) };
        Update {
            name: "update".to_owned(),
            setup,
            client,
            afterwards: Afterwards::Repeat,
            settled,
            expect: Vec::new(),
            timed_for: ClientKind::Commands,
            has_timeout: true,
            settle: None,
        }
    }
}

fn apply(objects: Vec<Value>) -> Option<Step> {
    let objects: Vec<_> = objects.into_iter().filter_map(|object| object.as_object().cloned()).collect();
    (!objects.is_empty()).then_some(Step::Apply(Apply { objects: Objects::Many(objects), background: None }))
}

impl Manifests {
    /// Reads plain manifests, without any stand-ins.
    pub fn read(paths: &[PathBuf]) -> anyhow::Result<Self> {
        let objects = paths.iter().map(|path| read(path).with_context(|| format!("reading {}", path.display())));
        Ok(Self { objects: objects.collect::<anyhow::Result<Vec<_>>>()?.concat(), ..Self::default() })
    }

    /// Returns the namespace of the update: `fallback` if an object is in it, or else the first that the objects name.
    #[must_use]
    pub fn namespace<'a>(&'a self, fallback: &'a str) -> &'a str {
        let names = self.objects.iter().map(|object| manifest::meta(object, "namespace"));
        names.filter(|name| !name.is_empty()).min_by_key(|name| *name != fallback).unwrap_or(fallback)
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
    let mut used = manifest::Footprint::default();
    for file in files {
        let text = squall_client::files::text(file)?;
        for document in manifest::documents_within(&text, &mut used).map_err(anyhow::Error::msg)? {
            objects.extend(document["items"].as_array().cloned().unwrap_or_else(|| vec![document]));
        }
    }
    Ok(objects)
}

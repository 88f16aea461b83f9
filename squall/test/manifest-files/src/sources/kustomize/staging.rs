//! Rewrites the copy of a kustomization, so that kustomize can build it without plugins, options or a network.
//!
//! Remote resources come from the cache, `helmCharts` are rendered, ksops gets stand-ins, and files from other directories
//! are copied in. A part that cannot be rendered is left out, along with the patches that need it.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, bail, ensure};
use serde_json::{Value, json};
use squall_api::manifest;

use super::charts::Inflation;
use super::copy::Inputs;
use super::file::{RESOURCE_FIELDS, for_each_path};
use super::remote::Remote;
use super::select::Graph;
use super::{ksops, partial};
use crate::boundary::{self, Boundary};
use crate::quoted_input::without_url_credentials;
use crate::sources::rendered::Rendered;
use crate::sources::tool::Outcome;
use crate::sources::workload::items;
use crate::sources::workspace::Workspace;
use crate::sources::{helm, paths, patterns};
use crate::target::{Skipped, UnknownPart};

/// The option with which kustomize reads files outside a kustomization's directory.
pub const LOAD_OPTION: &str = "--load-restrictor LoadRestrictionsNone";
/// The maximum number of remote resources and charts in one build.
const MAX_REMOTE_PARTS: usize = 200;

/// The result of a build.
pub struct Built {
    pub outcome: Outcome,
    pub unknown: Vec<UnknownPart>,
    /// The options that kustomize would have needed for the original files.
    pub options: BTreeSet<&'static str>,
}

#[derive(Default)]
struct Staging {
    inputs: Inputs,
    /// The kustomization files that are still to be rewritten, each with the files that it may read.
    pending: Vec<(PathBuf, Boundary)>,
    /// Where each remote entry was written to.
    downloaded: BTreeMap<String, PathBuf>,
    unknown: Vec<UnknownPart>,
    options: BTreeSet<&'static str>,
    workspace: Workspace,
}

/// The kustomization that is being rewritten.
struct Layer {
    file: PathBuf,
    directory: PathBuf,
    json: Value,
    boundary: Boundary,
}

/// Builds a kustomization.
pub async fn build(inputs: Inputs) -> Result<Built> {
    let pending = inputs.kustomizations.keys().map(|file| (file.clone(), inputs.boundary.clone())).collect();
    let mut staging = Staging { inputs, pending, ..Staging::default() };
    let outcome = match staging.rewrite_all().await {
        Ok(()) => staging.inputs.build().await?,
        Err(error) => Outcome::Failed(format!("{error:#}")),
    };
    Ok(Built { outcome, unknown: staging.unknown, options: staging.options })
}

impl Staging {
    /// Fails only for a mistake in the files.
    async fn rewrite_all(&mut self) -> Result<()> {
        let mut layers = Vec::new();
        while let Some((file, boundary)) = self.pending.pop().filter(|_| self.inputs.refused.is_empty()) {
            let Some(json) = self.inputs.kustomizations.get(&file).filter(|it| it.is_object()).cloned() else {
                continue;
            };
            let mut layer = Layer { directory: file.with_file_name(""), file, json, boundary };
            self.download_resources(&mut layer).await;
            self.inflate_charts(&mut layer).await?;
            self.replace_generators(&mut layer)?;
            self.drop_private_secrets(&mut layer);
            layers.push(layer);
        }
        for mut layer in layers {
            if !self.unknown.is_empty() {
                let dropped = partial::drop_dependents(&mut layer.json, &layer.directory, &self.inputs);
                self.unknown.iter_mut().for_each(|part| part.inputs.push_str(&dropped));
            }
            self.import_outside_files(&mut layer);
            if self.inputs.outline(&layer.directory).is_partial {
                // kustomize rejects a kustomization without any content.
                self.add_resource(&mut layer, String::new());
            }
            self.inputs.kustomizations.insert(layer.file, layer.json);
        }
        Ok(())
    }

    async fn download_resources(&mut self, layer: &mut Layer) {
        for field in RESOURCE_FIELDS {
            let Some(Value::Array(entries)) = layer.json.get(field).cloned() else { continue };
            let mut kept = Vec::new();
            for value in entries {
                let entry = value.as_str().unwrap_or_default();
                let index = self.inputs.remotes.iter().position(|remote| remote == entry);
                let Some((index, remote)) = index.zip(Remote::parse(entry)) else {
                    kept.push(value);
                    continue;
                };
                self.inputs.remotes.swap_remove(index);
                match self.download(entry, &remote, layer).await {
                    Ok(path) => kept.push(path.to_string_lossy().into()),
                    Err(error) => {
                        self.leave_out(layer, format!("the remote resource {entry}"), &error, &value);
                    }
                }
            }
            layer.json[field] = kept.into();
        }
    }

    /// Returns the entry that replaces a remote one.
    async fn download(&mut self, entry: &str, remote: &Remote, layer: &Layer) -> Result<PathBuf> {
        if let Remote::File(_) = remote {
            let bytes = remote.contents(&layer.boundary).await?.files.into_values().next().unwrap_or_default();
            return Ok(self.add_manifests(layer, String::from_utf8_lossy(&bytes).into_owned()));
        }
        if !self.downloaded.contains_key(entry) {
            ensure!(
                self.downloaded.len() < MAX_REMOTE_PARTS,
                "the build has more than {MAX_REMOTE_PARTS} remote bases"
            );
            let root = self.workspace.directory()?;
            remote.contents(&layer.boundary).await?.write(&root).context("writing to the temporary directory")?;
            let (path, boundary) = (remote.path_in(&root), layer.boundary.only(&root));
            let graph = Graph::read_with(&path, None, &boundary);
            let base = Inputs::new(&path, &graph.visit([path.as_path()], &mut HashSet::new()), &boundary);
            ensure!(!base.kustomizations.is_empty(), "its directory has no kustomization in that revision");
            ensure!(base.refused.is_empty(), "it names a path outside its repository");
            ensure!(base.remotes.iter().all(|it| Remote::parse(it).is_some()), "it names a local repository");
            self.pending.extend(base.kustomizations.keys().map(|file| (file.clone(), boundary.clone())));
            self.inputs.merge(base);
            self.downloaded.insert(entry.to_owned(), path);
        }
        let path = &self.downloaded[entry];
        self.inputs.outline(&layer.directory).bases.push(path.clone());
        Ok(layer.directory.iter().skip(1).map(|_| "..".as_ref()).chain(path.iter().skip(1)).collect())
    }

    async fn inflate_charts(&mut self, layer: &mut Layer) -> Result<()> {
        let (original, directory) = (layer.json.clone(), layer.directory.clone());
        let charts = Inflation::all(&original, &directory);
        ensure!(
            charts.len() <= MAX_REMOTE_PARTS,
            "it has more than {MAX_REMOTE_PARTS} charts, which is Squall's limit"
        );
        for chart in charts {
            self.options.insert("--enable-helm");
            layer.json["helmCharts"] = json!([]);
            let what = format!("the chart {}", chart.remote());
            if chart.entry["valuesFile"].as_str().is_some_and(|file| file.contains("://")) {
                self.leave_out(layer, what, &Error::msg("its values file is remote"), chart.entry);
                continue;
            }
            let values = chart.values(&layer.boundary)?;
            let reason = match chart.render(&values, &layer.boundary, &self.workspace).await {
                Ok(Rendered::Target(target)) => {
                    match target.errors.first().map(|it| it.message.split_once('\n').map_or(&*it.message, |it| it.1)) {
                        Some(cause) if chart.local().is_some() || helm::is_fault_of_values(cause) => {
                            bail!("{what}: {cause}")
                        }
                        Some(cause) => Error::msg(cause.to_owned()),
                        None => {
                            let texts = Vec::from_iter(target.documents.iter().map(|it| manifest::to_yaml(&it.json)));
                            self.add_resource(layer, texts.join("---\n"));
                            self.inputs.outline(&directory).is_partial |= !target.unknown.is_empty();
                            self.unknown.extend(target.unknown);
                            continue;
                        }
                    }
                }
                Ok(Rendered::Skipped(it) | Rendered::NotInstalled(it)) => Error::msg(it.reason),
                Ok(Rendered::Nothing | Rendered::Releases(_)) => continue,
                Err(error) => error,
            };
            let values = Vec::from_iter(values.iter().map(|text| manifest::parse(text).unwrap_or_default()));
            self.leave_out(layer, what, &reason, &json!([chart.entry, values]));
        }
        Ok(())
    }

    fn replace_generators(&mut self, layer: &mut Layer) -> Result<()> {
        for entry in items(&layer.json, "/generators").to_vec() {
            let path = entry.as_str().unwrap_or_default();
            let text = layer.boundary.text(&layer.directory.join(path)).unwrap_or_else(|_| path.to_owned());
            let configs = manifest::documents(&text).unwrap_or_default();
            if configs.is_empty() || configs.iter().any(|it| it["apiVersion"].as_str().is_none_or(|it| it == "builtin"))
            {
                continue;
            }
            self.options.insert("--enable-alpha-plugins");
            layer.edit("generators", |list| list.retain(|other| *other != entry));
            for config in &configs {
                let what = format!("the generator {}", manifest::meta(config, "name"));
                if !ksops::is_config(config) {
                    self.leave_out(layer, what, &Error::msg("Squall runs no plugins of kustomize"), config);
                    continue;
                }
                for generator in ksops::generators(config, &layer.directory, &layer.boundary)? {
                    let Some(ksops::Generator { field, entry }) = generator else {
                        let reason = Error::msg("it decrypts more than the values of Secrets and ConfigMaps");
                        self.leave_out(layer, what.clone(), &reason, config);
                        continue;
                    };
                    layer.edit(field, |list| list.push(entry));
                }
            }
        }
        Ok(())
    }

    /// Leaves out each Secret that is generated from a file that git ignores and this checkout lacks.
    fn drop_private_secrets(&mut self, layer: &mut Layer) {
        for entry in items(&layer.json, "/secretGenerator").to_vec() {
            let sources = items(&entry, "/envs").iter().chain(items(&entry, "/files")).filter_map(Value::as_str);
            let private = sources.map(|source| ksops::key_and_path(source).1).find(|source| {
                let file = boundary::clean(&layer.directory.join(source));
                !file.exists() && patterns::is_ignored(&file, ".gitignore", &layer.boundary)
            });
            let Some(file) = private else { continue };
            layer.edit("secretGenerator", |list| list.retain(|other| *other != entry));
            let what = format!("Secret {}", entry["name"].as_str().unwrap_or_default());
            let reason = Error::msg(format!("git ignores its file {file}, which is not in this checkout"));
            self.leave_out(layer, what, &reason, &entry).kind = Some("Secret".to_owned());
        }
    }

    /// Turning kustomize's load restriction off would let a plugin's configuration read any file of this machine.
    fn import_outside_files(&mut self, Layer { json, directory, .. }: &mut Layer) {
        for_each_path(json, &mut |_, entry| {
            let listed = boundary::clean(&directory.join(&*entry));
            let real = self.inputs.links.get(&listed).unwrap_or(&listed).clone();
            if self.inputs.files.contains(&real) && !real.starts_with(&*directory) {
                self.options.insert(LOAD_OPTION);
                // A generator takes the key of a file from its name.
                let name = listed.file_name().unwrap_or_default().to_string_lossy();
                *entry = format!(".imported-{}/{name}", self.inputs.imports.len());
                self.inputs.imports.insert(directory.join(&*entry), real);
            }
        });
    }

    fn add_resource(&mut self, layer: &mut Layer, text: String) {
        let path = self.add_manifests(layer, text);
        layer.edit("resources", |list| list.push(path.to_string_lossy().into()));
    }

    fn add_manifests(&mut self, layer: &Layer, text: String) -> PathBuf {
        let name = PathBuf::from(format!(".rendered-{}.yaml", self.inputs.texts.len()));
        let file = layer.directory.join(&name);
        self.inputs.outline(&layer.directory).added_files.push(file.clone());
        self.inputs.texts.insert(file, text);
        name
    }

    fn leave_out(&mut self, layer: &Layer, what: String, reason: &Error, inputs: &Value) -> &mut UnknownPart {
        self.inputs.outline(&layer.directory).is_partial = true;
        let file: &Path = if self.inputs.boundary.permits(&layer.file) { &layer.file } else { &self.inputs.directory };
        let [what, reason] = [what, format!("{reason:#}")].map(|text| without_url_credentials(&text));
        let reason =
            reason.strip_prefix(&format!("{what} ")).map_or_else(|| reason.clone(), |rest| format!("it {rest}"));
        let skipped = Skipped { what, location: paths::first_line(&paths::shorten(file)), reason };
        let index = self.unknown.len();
        self.unknown.push(UnknownPart { skipped, inputs: inputs.to_string(), kind: None });
        &mut self.unknown[index]
    }
}

impl Layer {
    /// Edits a top-level list, and creates it if necessary.
    fn edit(&mut self, field: &str, edit: impl FnOnce(&mut Vec<Value>)) {
        let mut list = items(&self.json[field], "").to_vec();
        edit(&mut list);
        self.json[field] = list.into();
    }
}

//! Replaces a ksops generator by kustomize's own generators. The names and keys of SOPS files are in clear text, so
//! nothing has to be decrypted. The fields are those of `ksops.go` in viaduct-ai/kustomize-sops.

use std::path::Path;

use anyhow::{Context, Error, Result};
use serde_json::{Value, json};
use squall_api::manifest;

use crate::boundary::Boundary;
use crate::sources::placeholders::sops;
use crate::sources::workload::items;

const BEHAVIOR: &str = "kustomize.config.k8s.io/behavior";
const NEEDS_HASH: &str = "kustomize.config.k8s.io/needs-hash";

/// An entry to add to a kustomization.
pub struct Generator {
    /// `secretGenerator` or `configMapGenerator`.
    pub field: &'static str,
    pub entry: Value,
}

/// Returns whether a document configures ksops.
pub fn is_config(config: &Value) -> bool {
    config["kind"] == "ksops"
}

/// Returns the paths that a generator reads.
pub fn files(config: &Value) -> impl Iterator<Item = &str> {
    let lists = items(config, "/secretFrom")
        .iter()
        .flat_map(|it| ["/files", "/binaryFiles", "/envs"].map(|list| items(it, list)));
    let entries = items(config, "/files").iter().chain(lists.flatten()).filter_map(Value::as_str);
    entries.map(|entry| key_and_path(entry).1)
}

/// Returns a generator for each object, or `None` for one that is no Secret or ConfigMap with a readable name.
pub fn generators(config: &Value, directory: &Path, boundary: &Boundary) -> Result<Vec<Option<Generator>>> {
    let read = |path: &str| boundary.text(&directory.join(path)).with_context(|| format!("ksops cannot read {path}"));
    let mut objects = Vec::new();
    for path in items(config, "/files").iter().filter_map(Value::as_str) {
        objects
            .extend(manifest::documents(&read(path)?).map_err(Error::msg).with_context(|| format!("reading {path}"))?);
    }
    for source in items(config, "/secretFrom") {
        let mut data = json!({});
        for entry in [items(source, "/files"), items(source, "/binaryFiles")].concat().iter().filter_map(Value::as_str)
        {
            let (key, path) = key_and_path(entry);
            // The checksum of a SOPS file changes with its content.
            data[key] = read(path)?
                .rsplit("ENC[")
                .next()
                .and_then(|it| it.split(']').next())
                .map(|it| format!("ENC[{it:.200}]"))
                .into();
        }
        for path in items(source, "/envs").iter().filter_map(Value::as_str) {
            let text = read(path)?;
            let lines = text.lines().filter(|line| !line.starts_with('#') && !line.starts_with("sops_"));
            lines.filter_map(|line| line.split_once('=')).for_each(|(key, value)| data[key.trim()] = value.into());
        }
        objects.push(json!({"kind": "Secret", "metadata": source["metadata"], "type": source["type"], "data": data}));
    }
    Ok(objects.iter().map(generator).collect())
}

pub fn key_and_path(entry: &str) -> (&str, &str) {
    entry.split_once('=').unwrap_or((entry.rsplit('/').next().unwrap_or(entry), entry))
}

fn generator(object: &Value) -> Option<Generator> {
    let field = match object["kind"].as_str()? {
        "ConfigMap" => "configMapGenerator",
        "Secret" => "secretGenerator",
        _ => return None,
    };
    let metadata = &object["metadata"];
    let name = metadata["name"].as_str().filter(|name| !sops::is_encrypted(name))?;
    let mut annotations = metadata["annotations"].as_object().cloned().unwrap_or_default();
    let [behavior, needs_hash] = [BEHAVIOR, NEEDS_HASH].map(|key| annotations.remove(key).unwrap_or_default());
    let mut data = serde_json::Map::new();
    data.extend(["data", "binaryData", "stringData"].iter().filter_map(|it| object[it].as_object().cloned()).flatten());
    let literals =
        data.iter().map(|(key, value)| format!("{key}={}", sops::stand_in(key, value.as_str().unwrap_or_default())));
    let mut entry = json!({
        "name": name,
        "namespace": metadata["namespace"],
        "type": object["type"],
        "behavior": behavior,
        "literals": Vec::from_iter(literals),
        "options": {"labels": metadata["labels"], "annotations": annotations, "disableNameSuffixHash": needs_hash != "true"},
    });
    manifest::remove_nulls(&mut entry);
    Some(Generator { field, entry })
}

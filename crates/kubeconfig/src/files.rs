//! Reads and merges kubeconfig files. An entry is decoded only when it is selected, so an unused entry may be
//! incomplete.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_api::manifest;
use squall_client::files;

use crate::entries::{User, remove_unset};
use crate::{Overrides, Target};

/// The fields that hold a file path. A relative path starts from the directory of the kubeconfig.
const PATH_FIELDS: [&str; 4] = ["certificate-authority", "client-certificate", "client-key", "tokenFile"];

/// The merged contents of kubeconfig files. The first file that defines a name wins.
#[derive(Default)]
pub struct Kubeconfigs {
    current_context: Option<String>,
    /// The entries by section (`cluster`, `context` or `user`) and name.
    entries: BTreeMap<(&'static str, String), Entry>,
    /// The memory that the files need together.
    footprint: manifest::Footprint,
}

struct Entry {
    fields: Value,
    file: PathBuf,
}

/// A kubeconfig context. Its cluster is optional, because a flag can supply it.
#[derive(Default, Deserialize)]
struct Context {
    cluster: Option<String>,
    user: Option<String>,
    namespace: Option<String>,
}

impl Kubeconfigs {
    /// Reads files, all of which must exist.
    pub fn read(paths: &[PathBuf]) -> anyhow::Result<Self> {
        let mut merged = Self::default();
        for path in paths {
            let mut read = || merged.add(&files::text(path)?, &std::path::absolute(path)?);
            read().with_context(|| format!("error loading config file {:?}", path.display().to_string()))?;
        }
        Ok(merged)
    }

    /// Returns whether a file defines this context.
    #[must_use]
    pub fn has_context(&self, name: &str) -> bool {
        self.entry("context", name).is_some()
    }

    /// Returns the selected cluster and user, or `None` if neither the files nor the flags select any.
    pub fn select(&self, overrides: &Overrides) -> anyhow::Result<Option<Target>> {
        let name = overrides.context().or(self.current_context.as_deref());
        let context: Context = name.map(|name| self.decode("context", name)).transpose()?.unwrap_or_default();
        // An undefined cluster or user is an error in a flag, but is treated as an empty entry in a context.
        let choose = |section, flag: &Option<String>, from_context: &Option<String>| {
            let flag = flag.clone().filter(|name| !name.is_empty());
            flag.or_else(|| from_context.clone().filter(|name| self.entry(section, name).is_some()))
        };
        let cluster = choose("cluster", &overrides.cluster, &context.cluster);
        let user = choose("user", &overrides.user, &context.user);
        let mut target = Target {
            context: name.map(str::to_owned),
            namespace: context.namespace,
            cluster: cluster.as_ref().map(|name| self.decode("cluster", name)).transpose()?.unwrap_or_default(),
            user: user.as_ref().map(|name| self.user(name)).transpose()?.unwrap_or_default(),
            user_file: user.as_ref().and_then(|name| self.entry("user", name)).map(|entry| entry.file.clone()),
            cluster_name: cluster.or(context.cluster).unwrap_or_default(),
            user_name: user.unwrap_or_default(),
        };
        overrides.apply(&mut target);
        if target.cluster.server.is_some() {
            return Ok(Some(target));
        }
        ensure!(target.cluster_name.is_empty(), "the kubeconfig has no server for cluster {:?}", target.cluster_name);
        Ok(None)
    }

    /// Returns the entry of a user.
    pub fn user(&self, name: &str) -> anyhow::Result<User> {
        self.decode("user", name)
    }

    fn add(&mut self, text: &str, file: &Path) -> anyhow::Result<()> {
        // kubectl ignores all documents but the first.
        let Some(document) =
            manifest::documents_within(text, &mut self.footprint).map_err(anyhow::Error::msg)?.into_iter().next()
        else {
            return Ok(());
        };
        let is_config = document["kind"].as_str().is_none_or(|kind| ["", "Config"].contains(&kind));
        ensure!(document.is_object() && is_config, "this is not a kubeconfig");
        if self.current_context.is_none() {
            self.current_context = document["current-context"].as_str().filter(|name| !name.is_empty()).map(Into::into);
        }
        for section in ["cluster", "context", "user"] {
            let entries = match &document[format!("{section}s")] {
                Value::Null => continue,
                Value::Array(entries) => entries,
                _ => bail!("\"{section}s\" must be a list"),
            };
            let mut names = BTreeSet::new();
            for entry in entries {
                let name = entry["name"].as_str().unwrap_or_default();
                ensure!(names.insert(name), "the {section} {name:?} is defined twice");
                let entry = || Entry { fields: entry[section].clone(), file: file.to_owned() };
                self.entries.entry((section, name.to_owned())).or_insert_with(entry);
            }
        }
        Ok(())
    }

    fn entry(&self, section: &'static str, name: &str) -> Option<&Entry> {
        self.entries.get(&(section, name.to_owned()))
    }

    fn decode<T: DeserializeOwned + Default>(&self, section: &'static str, name: &str) -> anyhow::Result<T> {
        let entry = self.entry(section, name).with_context(|| format!("the kubeconfig has no {section} {name:?}"))?;
        let mut fields = entry.fields.clone();
        remove_unset(&mut fields);
        resolve_paths(&mut fields, entry.file.parent().unwrap_or(&entry.file));
        let decoded: Option<T> = serde_json::from_value(fields)
            .with_context(|| format!("invalid {section} {name:?} in {}", entry.file.display()))?;
        Ok(decoded.unwrap_or_default())
    }
}

fn resolve_paths(fields: &mut Value, directory: &Path) {
    let resolve = |path: &mut String| *path = directory.join(&*path).display().to_string();
    for name in PATH_FIELDS {
        if let Some(Value::String(path)) = fields.get_mut(name) {
            resolve(path);
        }
    }
    // A command without a slash is looked up in PATH.
    if let Some(Value::String(command)) = fields.pointer_mut("/exec/command")
        && command.contains('/')
    {
        resolve(command);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_entry() {
        let context = "current-context: a\ncontexts: [{name: a, context: {cluster: b}}]";
        for (text, expected) in [
            ("kind: Pod", "this is not a kubeconfig"),
            ("users: {a: b}", "\"users\" must be a list"),
            ("users: [{name: a}, {name: a}]", "the user \"a\" is defined twice"),
            ("current-context: a", "the kubeconfig has no context \"a\""),
            (context, "the kubeconfig has no server for cluster \"b\""),
            (&format!("{context}\nclusters: [7, {{name: b, cluster: 7}}]"), "invalid cluster \"b\" in /config"),
        ] {
            let mut files = Kubeconfigs::default();
            let selected = files.add(text, Path::new("/config")).and_then(|()| files.select(&Overrides::default()));
            assert_eq!(selected.err().unwrap().to_string(), expected);
        }
    }
}

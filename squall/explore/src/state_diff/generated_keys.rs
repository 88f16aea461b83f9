//! Recognizes map keys that differ in every run, such as the key under which a process registers itself.

use std::collections::{BTreeMap, BTreeSet};

use squall_lab::objects::fields::Path;

/// Replaces a generated key in a path.
pub const ANY_KEY: &str = "*";

/// The maps of one object that have generated keys. Each map is stored with its other keys, which all runs share.
#[derive(Debug, Default)]
pub struct GeneratedKeys(BTreeMap<Path, BTreeSet<String>>);

impl GeneratedKeys {
    /// Finds the maps in which every run has a key that another run lacks. `runs` holds the object's paths in each run.
    pub fn find(runs: &[BTreeSet<Path>]) -> Self {
        let mut found = Self::default();
        if runs.iter().all(|paths| Some(paths) == runs.first()) {
            return found;
        }
        // Outer maps come first, because the path of an inner map may contain a generated key.
        for depth in 1..runs.iter().flatten().map(Vec::len).max().unwrap_or(0) {
            let mut maps: BTreeMap<Path, BTreeMap<usize, BTreeSet<String>>> = BTreeMap::new();
            for (run, paths) in runs.iter().enumerate() {
                for (parent, key) in paths.iter().filter_map(|path| path.get(..depth).zip(path.get(depth))) {
                    maps.entry(found.generalize(parent)).or_default().entry(run).or_default().insert(key.clone());
                }
            }
            for (path, keys_by_run) in maps {
                let shared = keys_by_run.values().cloned().reduce(|one, other| &one & &other).unwrap_or_default();
                if keys_by_run.values().all(|keys| keys.len() > shared.len()) {
                    found.0.insert(path, shared);
                }
            }
        }
        found
    }

    /// Returns `path` with [`ANY_KEY`] in place of each generated key.
    pub fn generalize(&self, path: &[String]) -> Path {
        let mut general = Path::new();
        for key in path {
            let is_generated = self.0.get(&general).is_some_and(|shared| !shared.contains(key));
            general.push(if is_generated { ANY_KEY.to_owned() } else { key.clone() });
        }
        general
    }
}

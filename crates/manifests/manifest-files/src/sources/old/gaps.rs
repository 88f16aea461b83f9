//! Decides which of the untestable parts of a change could not be tested in the old version either.

use std::collections::HashSet;
use std::path::Path;

use super::pairing::{self, TargetKey};
use super::rendering::Comparison;
use crate::files::FileUse;
use crate::sources::paths;
use crate::target::Skipped;

impl Comparison {
    /// Returns the targets and the files that neither version can test. Call it before the targets are paired.
    pub fn existing_gaps(&self) -> Vec<Skipped> {
        self.unrendered_before().chain(self.skipped_before()).cloned().collect()
    }

    fn unrendered_before(&self) -> impl Iterator<Item = &Skipped> {
        let gaps = pairing::gaps(&self.old);
        // A target that has moved has another name, but fails in the same way.
        let gone = self.old.unrendered.iter().filter(|(name, _)| !self.new.records.contains_key(*name));
        let moved: HashSet<&String> = gone.map(|(_, skipped)| &skipped.reason).collect();
        self.new.unrendered.iter().filter_map(move |(name, skipped)| {
            let owners = self.new.owners.lineages.get(name).into_iter().flat_map(|lineage| &lineage.names);
            let has_gap = |name: &String| gaps.contains_key(&TargetKey::of(name));
            let is_hidden = owners.into_iter().any(has_gap) || moved.contains(&skipped.reason);
            (has_gap(name) || (is_hidden && !self.old.records.contains_key(name))).then_some(skipped)
        })
    }

    /// A new file counts too if it joins others that were skipped, such as the templates of another tool.
    fn skipped_before(&self) -> impl Iterator<Item = &Skipped> {
        let files = self.old.skipped.iter().map(|it| paths::absolute(&self.tree.to_new(Path::new(&it.location.file))));
        let files: HashSet<_> = files.collect();
        let directories: HashSet<_> = files.iter().map(|file| file.with_file_name("")).collect();
        self.new.skipped.iter().filter(move |skipped| {
            let file = paths::absolute(Path::new(&skipped.location.file));
            let usage = self.tree.to_old(&file).filter(|old| old.exists()).map(|old| self.old.files.of(&old));
            match usage {
                _ if files.contains(&file) => true,
                None => directories.contains(&file.with_file_name("")),
                Some(Some(FileUse::Read(_))) => false,
                // No target read the file. That is no old gap if the change itself has excluded the file.
                Some(_) => self.requests.iter().any(|request| request.covers(&file)),
            }
        })
    }
}

//! Decides whether an untestable part of a change had the same obstacle in the old version.
//!
//! A name is no proof of that: a chart that could not be downloaded may now lack its source altogether. The reasons of both
//! versions are compared instead.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use super::pairing::{self, Pair, Previous, TargetKey};
use super::rendering::Comparison;
use super::unknown;
use crate::files::FileUse;
use crate::gap::{Cause, Gap};
use crate::sources::{generator, paths};
use crate::target::{Skipped, UnknownPart};

/// Returns the cause of an obstacle, given whether the old version had it too.
pub const fn obstacle(is_existing: bool) -> Cause {
    if is_existing { Cause::ExistingObstacle } else { Cause::NewObstacle }
}

impl Comparison {
    /// Returns the gaps of the targets that cannot be rendered. Call it before the targets are paired.
    pub fn unrendered_targets(&self) -> Vec<Gap> {
        let broken = pairing::gaps(&self.old);
        let unrendered = HashMap::<_, _>::from_iter(self.old.unrendered.iter().map(|it| (TargetKey::of(it.0), it.1)));
        // A target that has moved has another name, but fails in the same way.
        let gone = self.old.unrendered.iter().filter(|(name, _)| !self.new.records.contains_key(*name));
        let moved: HashSet<&String> = gone.map(|(_, skipped)| &skipped.reason).collect();
        let is_existing = |name: &String, skipped: &Skipped| {
            let is_broken = |name: &String| broken.contains_key(&TargetKey::of(name));
            let mut owners = self.new.owners.lineages.get(name).into_iter().flat_map(|lineage| &lineage.names);
            match unrendered.get(&TargetKey::of(name)) {
                // Only the options of this test keep the helmfile from being rendered, so that gap would never close.
                _ if skipped.reason.ends_with(generator::NEEDS_NETWORK) => false,
                Some(old) => self.has_same_reason(old, skipped),
                None if self.old.records.contains_key(name) => is_broken(name),
                None => is_broken(name) || owners.any(is_broken) || moved.contains(&skipped.reason),
            }
        };
        let gaps = self.new.unrendered.iter().filter_map(|(name, skipped)| {
            let record = self.new.records.get(name);
            let gap = obstacle(is_existing(name, skipped)).of(skipped.clone());
            let gap = gap.within(record.and_then(|it| it.environment.as_ref()));
            record.is_none_or(|it| !it.is_optional()).then_some(gap)
        });
        gaps.collect()
    }

    /// Returns the gaps of the changed files that were skipped. A new file has an existing obstacle if it joins others that
    /// have the same one, such as the templates of another tool.
    pub fn skipped_files(&self) -> Vec<Gap> {
        let new_path = |old: &Skipped| paths::absolute(&self.tree.to_new(Path::new(&old.location.file)));
        let before = Vec::from_iter(self.old.skipped.iter().map(|old| (new_path(old), old)));
        let is_existing = |skipped: &Skipped| {
            let file = paths::absolute(Path::new(&skipped.location.file));
            let mut alike = before.iter().filter(|(_, old)| self.has_same_reason(old, skipped)).map(|(path, _)| path);
            match self.tree.to_old(&file).filter(|old| old.exists()).map(|old| self.old.files.of(&old)) {
                _ if before.iter().any(|(path, _)| *path == file) => alike.any(|path| *path == file),
                None => alike.any(|path| path.parent() == file.parent()),
                Some(Some(FileUse::Read(_))) => false,
                // No target read the file. That is no old gap if the change itself has excluded the file.
                Some(_) => self.requests.iter().any(|request| request.covers(&file)),
            }
        };
        self.new.skipped.iter().map(|skipped| obstacle(is_existing(skipped)).of(skipped.clone())).collect()
    }

    /// Returns the gaps of the parts of a target that cannot be rendered. Each old part excuses only one new part.
    pub fn unknown_parts(&self, Pair { new, previous }: &Pair) -> Vec<Gap> {
        let is_existing = |part: &UnknownPart| {
            let Previous::Known(old) = previous else { return true };
            let alike = |all: &[UnknownPart]| {
                all.iter().filter(|other| self.has_same_reason(&other.skipped, &part.skipped)).count()
            };
            alike(&new.unknown) <= alike(&old.unknown)
        };
        let cause = |part| match unknown::is_changed(part, previous) {
            true => obstacle(is_existing(part)),
            false => Cause::UnknownPart,
        };
        new.unknown.iter().map(|part| cause(part).of(part.skipped.clone()).within(new.environment.as_ref())).collect()
    }

    /// Whether two reasons differ at most in paths, addresses, versions and line numbers.
    pub fn has_same_reason(&self, old: &Skipped, new: &Skipped) -> bool {
        let words = |reason: &str| {
            let all = reason.split(|c: char| c.is_whitespace() || "`'\"()[]".contains(c)).filter(|it| !it.is_empty());
            // A branch or a tag is a version too.
            let named = [""].into_iter().chain(all.clone()).zip(all).filter(|(before, _)| *before != "revision");
            let in_new = named.map(|(_, word)| match word.contains('/') && !word.contains("://") {
                true => paths::display(&self.tree.to_new(Path::new(word))),
                false => word.to_owned(),
            });
            Vec::from_iter(in_new.filter(|word| !word.contains(|c: char| c == '/' || c.is_ascii_digit())))
        };
        words(&old.reason) == words(&new.reason)
    }
}

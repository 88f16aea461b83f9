//! Handles the read errors that occur in both the old and the new manifests. The change did not cause them, so they
//! must not fail the test.

use std::collections::HashMap;
use std::path::Path;

use super::pairing::TargetKey;
use super::tree::OldTree;
use crate::sources::paths;
use crate::sources::version::Version;
use crate::target::{ReadError, Skipped, Target, TargetKind};

/// Removes the errors that both versions of a [target](crate::target) have.
///
/// A chart or an overlay that cannot be rendered is reported as skipped, because its change is untested. A broken file
/// that the change does not touch is left out of its target.
pub fn set_aside(version: &mut Version, old: &mut Version, tree: &OldTree) {
    let mut old: HashMap<TargetKey, &mut Target> =
        old.targets.iter_mut().map(|target| (TargetKey::of(&target.name), target)).collect();
    version.targets.retain_mut(|new| {
        let Some(old) = old.get_mut(&TargetKey::of(&new.name)).filter(|old| old.errors.len() == new.errors.len())
        else {
            return true;
        };
        let mut pairs = new.errors.iter().zip(&old.errors);
        if let Some(error) = new.errors.first().filter(|_| !new.is_plain() && new.documents.is_empty()) {
            let is_chart = matches!(new.kind, TargetKind::Chart { .. });
            let is_lasting =
                pairs.all(|(new, old)| is_same_failure(new, old, tree) || (is_chart && is_uncovered(new, old, tree)));
            version.unrendered.extend(is_lasting.then(|| (new.name.clone(), skipped(new, error))));
            return !is_lasting;
        }
        if pairs.all(|(new, old)| new.message == old.message && !tree.has_changed(Path::new(&new.location.file))) {
            old.errors.clear();
            let describe = |error: ReadError| format!("{} is left out: neither version can be read", error.location);
            new.assumptions.extend(new.errors.drain(..).map(describe));
        }
        true
    });
}

/// Helm reports only its first error. The next one is not new if the change leaves its line alone, or if that line failed
/// before.
fn is_uncovered(new: &ReadError, old: &ReadError, tree: &OldTree) -> bool {
    let file = Path::new(&new.location.file);
    let is_template = file.iter().any(|part| part == "templates");
    let text = |file: &Path| tree.boundary.text(file).unwrap_or_default();
    let (after, before) = (text(file), tree.to_old(file).map(|old| text(&old)).unwrap_or_default());
    let line = after.lines().zip(1..).find(|(_, number)| *number == new.location.line).map(|(line, _)| line);
    let count = |text: &str| text.lines().filter(|it| Some(*it) == line).count();
    is_template
        && ((line.is_some() && count(&after) == count(&before))
            || (is_in_same_file(new, old, tree) && new.location.line == old.location.line))
}

fn is_same_failure(new: &ReadError, old: &ReadError, tree: &OldTree) -> bool {
    is_in_same_file(new, old, tree) && cause(new).eq(cause(old))
}

fn is_in_same_file(new: &ReadError, old: &ReadError, tree: &OldTree) -> bool {
    let old_file = tree.to_new(Path::new(&old.location.file));
    paths::absolute(Path::new(&new.location.file)) == paths::absolute(&old_file)
}

/// Returns the words of a tool's error. Omits paths, line numbers and the heading with the target's name, because these
/// differ between versions.
fn cause(error: &ReadError) -> impl Iterator<Item = &str> {
    let output = error.message.split_once(":\n").map_or(error.message.as_str(), |(_heading, output)| output);
    output.split_whitespace().filter(|word| !word.contains(|c: char| c == '/' || c.is_ascii_digit()))
}

fn skipped(target: &Target, error: &ReadError) -> Skipped {
    let message = Vec::from_iter(error.message.split_whitespace()).join(" ");
    let reason = format!("neither version can be rendered: {message}");
    Skipped { what: target.name.clone(), location: error.location.clone(), reason }
}

//! Reports whether each file was tested.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use squall_manifest_files::files::{FileUse, has_target};
use squall_manifest_files::gap::Cause;
use squall_manifest_files::sources::shorten;
use squall_objects::escape::visible;

use super::data::{FileReport, FileStatus};
use crate::engine::{Outcome, TargetOutcome};
use crate::phrases::first_few;
use crate::verdict::{Entry, State};

const ONLY_VALIDATED: &str = "its objects are valid, but no tested workload uses them";

/// The files of a test, and the sentences that summarize them.
#[derive(Default)]
pub struct FileSummary {
    pub files: Vec<FileReport>,
    /// Sentences about untested files. A file is left out if the report mentions it elsewhere.
    pub untested: Vec<String>,
    pub no_effect: Vec<String>,
    /// The account of each file, except those in `explained`.
    pub entries: Vec<Entry>,
    /// The untested files that an untested object or target accounts for.
    pub explained: Vec<Entry>,
}

/// Whether a chart, overlay or group of manifests counts as tested. It does if a check ran one of its workloads, or if
/// one of its findings fails the test.
pub fn is_tested(target: &TargetOutcome) -> bool {
    target.behaviors.iter().any(|behavior| behavior.start_failure.is_some() || !behavior.observations.is_empty())
        || !target.application.components.is_empty()
        || target.findings.iter().any(|finding| finding.fails())
}

/// Decides from the results of the targets whether each file was tested, was not tested, or has no effect.
pub fn summarize(outcome: &Outcome) -> FileSummary {
    let tested = || outcome.targets.iter().filter(|target| is_tested(target)).map(|target| &target.model.target);
    let names: BTreeSet<&str> = tested().map(|target| target.name.as_str()).collect();
    let borrowed: BTreeSet<&Path> =
        tested().flat_map(|target| &target.documents).map(|document| Path::new(&document.file)).collect();
    let mut skipped: BTreeMap<&Path, &str> = BTreeMap::new();
    for model in outcome.targets.iter().map(|target| &target.model) {
        skipped.extend(model.skipped.iter().map(|it| (Path::new(&it.location.file), it.reason.as_str())));
    }
    let with_workloads: BTreeSet<&Path> = (outcome.targets.iter().map(|target| &target.model))
        .flat_map(|model| model.workloads.iter().map(|it| Path::new(&model.document(it.object.document).file)))
        .collect();

    let mut summary = FileSummary::default();
    let mut groups: BTreeMap<(FileStatus, &str), Vec<String>> = BTreeMap::new();
    for (path, usage) in outcome.files.iter() {
        let short = shorten(path);
        let spellings = [short.as_path(), path];
        let is_in = |files: &BTreeSet<&Path>| spellings.iter().any(|it| files.contains(it));
        let skip_reason = spellings.iter().find_map(|it| skipped.get(it)).filter(|_| !is_in(&with_workloads));
        // `is_listed` means that the report covers the file elsewhere, so it needs no sentence here.
        let (status, reason, is_listed) = match (usage, skip_reason) {
            (FileUse::Read(_), Some(reason)) => (FileStatus::NotTested, *reason, true),
            (FileUse::Read(targets), None) if targets.iter().any(|it| has_target(&names, it)) || is_in(&borrowed) => {
                (FileStatus::Tested, "", true)
            }
            (FileUse::Read(_), None) => (FileStatus::NotTested, ONLY_VALIDATED, outcome.base.is_some()),
            (FileUse::Skipped(reason), _) => (FileStatus::NotTested, reason.as_str(), true),
            (FileUse::LeftOut(reason), _) => (FileStatus::NotTested, *reason, false),
            (FileUse::NoEffect(reason), _) => (FileStatus::NoEffect, *reason, false),
        };
        let file = visible(&short.to_string_lossy());
        if !is_listed {
            groups.entry((status, reason)).or_default().push(file.clone());
        }
        let reason = visible(&reason.split_whitespace().collect::<Vec<_>>().join(" "));
        let (state, list) = match status {
            FileStatus::Tested => (State::Tested, &mut summary.entries),
            FileStatus::NoEffect => (State::NoEffect, &mut summary.entries),
            FileStatus::NotTested if is_listed => (State::NotTested(Cause::NoCheck), &mut summary.explained),
            FileStatus::NotTested => (State::NotTested(Cause::NotRead), &mut summary.entries),
        };
        list.push(Entry {
            state,
            what: file.clone(),
            environment: None,
            file: file.clone(),
            line: 1,
            reason: reason.clone(),
        });
        summary.files.push(FileReport { file, status, reason: (status != FileStatus::Tested).then_some(reason) });
    }
    for ((status, reason), files) in groups {
        let list = if status == FileStatus::NoEffect { &mut summary.no_effect } else { &mut summary.untested };
        list.push(format!("{} ({reason})", first_few(&files)));
    }
    summary
}

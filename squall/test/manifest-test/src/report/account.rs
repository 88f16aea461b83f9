//! Accounts for each part of a change: it was tested, has no effect, or was not tested for a known cause.

use std::collections::{BTreeMap, BTreeSet};

use squall_manifest_files::gap::{Cause, Gap};
use squall_manifest_files::target::{Document, Location, Skipped, Target, may_share_cluster};
use squall_manifest_model::Model;
use squall_objects::ObjectId;
use squall_objects::escape::visible;

use super::change::{changed_but_skipped, changed_objects, removed_workloads, untested_upgrades};
use super::data::SkippedReport;
use super::files::{FileSummary, is_tested};
use super::omission::Omission;
use super::skipped::{has_run, is_followed, skipped_report, unfinished};
use crate::engine::{Outcome, TargetOutcome};
use crate::finding::Finding;
use crate::phrases::first_few;
use crate::upgrade::{Fate, Release, Transition};
use crate::verdict::{Entry, State};

/// An object of these kinds is tested only through the pods that use it, or the requests that reach it.
const PASSIVE_KINDS: [&str; 6] =
    ["ConfigMap", "HorizontalPodAutoscaler", "PersistentVolumeClaim", "Secret", "Service", "ServiceAccount"];
const NO_EFFECT_SHOWN: &str = "no check shows its effect on a workload";

/// The entries of a change.
#[derive(Default)]
pub struct Entries {
    pub all: BTreeSet<Entry>,
    /// The sentences about the untested entries that the report lists nowhere else.
    pub omissions: Vec<Omission>,
}

/// The objects that took part in a check, by their file and title, each with the targets in whose checks it did.
struct Participants<'a>(BTreeMap<(&'a str, String), Vec<(&'a Target, &'a Document)>>);

/// Returns the entry of something that no check has run.
pub fn skipped_entry(SkippedReport { file, line, what, reason }: SkippedReport) -> Entry {
    Entry { state: State::NotTested(Cause::NoCheck), what, environment: None, file, line, reason }
}

fn gap_entry(Gap { skipped, cause, environment }: &Gap) -> Entry {
    let environment = environment.as_deref().map(visible);
    Entry { state: State::NotTested(*cause), environment, ..skipped_entry(skipped_report(skipped)) }
}

impl Entries {
    /// Accounts for the change that `outcome` is about.
    pub fn of_change(outcome: &Outcome, files: &FileSummary) -> Self {
        let Some(base) = &outcome.base else { return Self::default() };
        let mut entries = Self { all: base.gaps.iter().map(gap_entry).collect(), omissions: Vec::new() };
        let participants = Participants::of(outcome);
        for target in &outcome.targets {
            let transition = Transition::of(&target.model);
            let skipped = changed_but_skipped(&target.model, transition.as_ref()).into_iter().cloned();
            let skipped = Vec::from_iter(skipped.chain(unfinished(target)));
            skipped.iter().for_each(|it| entries.add_gap(target, obstacle(target, it), it.clone()));
            untested_upgrades(target, &outcome.checks)
                .into_iter()
                .for_each(|it| entries.add_gap(target, Cause::NoCheck, it));
            let Some(transition) = transition else { continue };
            let mut named = entries.add_removals(target, &transition);
            named.extend(skipped.into_iter().map(|skipped| skipped.what));
            // The objects of a cluster have fields from its server, so nothing tells which of them have changed.
            let changed = changed_objects(&transition).map(|item| item.document).filter(|_| !base.is_cluster);
            let changed = Vec::from_iter(changed.filter(|it| !named.contains(&it.title())));
            entries.add_application_gaps(target, &changed);
            entries.add_objects(target, changed.into_iter(), &participants);
        }
        if !base.is_cluster {
            // An untested file is listed on its own only if none of its objects stands for it.
            let has_gaps = entries.all.iter().any(Entry::is_gap);
            entries.all.extend(files.entries.iter().chain(files.explained.iter().filter(|_| !has_gaps)).cloned());
        } else if outcome.targets.iter().any(is_tested) {
            // Whatever was skipped is then assumed to be unchanged.
            let assumed = |it: Entry| Entry { state: State::NotTested(Cause::NotRead), ..it };
            entries.all = entries.all.into_iter().map(assumed).collect();
        }
        entries
    }

    fn add_gap(&mut self, target: &TargetOutcome, cause: Cause, skipped: Skipped) {
        self.all.insert(gap_entry(&cause.of(skipped).within(Some(&target.model.target.place().to_owned()))));
    }

    /// Adds the removed workloads, and returns their titles.
    fn add_removals(&mut self, target: &TargetOutcome, transition: &Transition<'_>) -> BTreeSet<String> {
        let mut titles = BTreeSet::new();
        for item in removed_workloads(transition) {
            let fate = if transition.fate(item) == Fate::Deleted { "deletes it" } else { "leaves it running" };
            let (what, location) = (format!("the removal of {}", item.document.title()), item.document.location(""));
            let reason = format!("{} {fate}", transition.tool.title());
            let sentence = visible(&format!("{what} from {} ({location}: {reason})", target.model.target.name));
            self.omissions.push(Omission { sentence, names: vec![what.clone()], reason: reason.clone() });
            self.add_gap(target, Cause::NoCheck, Skipped { what, location, reason });
            titles.insert(item.document.title());
        }
        titles
    }

    /// Adds what the check `application` has left out, as far as the change touches it.
    fn add_application_gaps(&mut self, target: &TargetOutcome, changed: &[&Document]) {
        let model = &target.model;
        let affected = model.workloads.iter().filter(|it| !model.is_unaffected(it));
        let touched = affected.map(|it| model.document(it.object.document)).chain(changed.iter().copied());
        let touched = BTreeMap::from_iter(touched.map(|it| (it.id(&model.target.namespace), it)));
        for gap in &target.application.gaps {
            let document = gap.subject.as_ref().map_or_else(|| changed.first(), |subject| touched.get(subject));
            if let Some(location) = document.map(|it| it.location("")) {
                self.add_gap(
                    target,
                    Cause::NoCheck,
                    Skipped { what: gap.what.clone(), location, reason: gap.reason.clone() },
                );
            }
        }
    }

    fn add_objects<'a>(
        &mut self,
        target: &TargetOutcome,
        changed: impl Iterator<Item = &'a Document>,
        participants: &Participants<'_>,
    ) {
        let model = &target.model;
        let versions = model.old_version().into_iter().chain([model]);
        let ignored = versions.flat_map(|it| it.uninterpreted()).filter(|it| !is_followed(target, it));
        let ignored = BTreeSet::from_iter(ignored.map(Document::title));
        let mut titles = Vec::new();
        for document in changed {
            let (what, location) = (document.title(), document.location(""));
            if let Some(skipped) = model.skipped.iter().find(|it| it.what == what && !has_run(target, it)) {
                self.add_gap(target, Cause::NoCheck, skipped.clone());
            } else if participants.contains(document, &model.target) && !ignored.contains(&what) {
                self.all.insert(tested_entry(&what, &location, &model.target));
            } else {
                titles.push(what.clone());
                self.add_gap(target, Cause::NoCheck, Skipped { what, location, reason: NO_EFFECT_SHOWN.to_owned() });
            }
        }
        if !titles.is_empty() {
            let what = format!("the change to {} in {}", first_few(&titles), model.target.name);
            self.omissions.push(Omission { names: titles, ..Omission::new(what, NO_EFFECT_SHOWN) });
        }
    }
}

fn tested_entry(what: &str, Location { file, line }: &Location, target: &Target) -> Entry {
    let environment = Some(visible(target.place()));
    Entry {
        state: State::Tested,
        what: visible(what),
        environment,
        file: visible(file),
        line: *line,
        reason: String::new(),
    }
}

/// Returns whether a skipped workload has an obstacle that the change has put there.
fn obstacle(target: &TargetOutcome, skipped: &Skipped) -> Cause {
    let position = |model: &Model| {
        model.workloads.iter().position(|it| model.document(it.object.document).title() == skipped.what)
    };
    let is_new = target.model.old_version().is_some_and(|old| match position(old) {
        Some(_) => position(&target.model).is_none_or(|index| !target.never_started.contains(&index)),
        None => {
            let was_rejected = old.refused.iter().any(|index| old.document(*index).title() == skipped.what);
            !was_rejected && old.skipped.iter().any(|it| it.what == skipped.what && it.reason != skipped.reason)
        }
    });
    if is_new { Cause::NewObstacle } else { Cause::ExistingObstacle }
}

impl<'a> Participants<'a> {
    fn of(outcome: &'a Outcome) -> Self {
        let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for target in outcome.targets.iter().filter(|target| is_tested(target)) {
            let models = || target.model.old_version().into_iter().chain([&target.model]);
            // A target with a new error has to be edited and tested again anyway.
            let used = (!target.findings.iter().any(Finding::fails)).then(|| used_objects(target));
            let workloads =
                BTreeSet::from_iter(target.model.workloads.iter().map(|it| id(&target.model, it.object.document)));
            for (model, document) in models().flat_map(|model| model.target.documents.iter().map(move |it| (model, it)))
            {
                let id = document.id(&model.target.namespace);
                let needs_use = PASSIVE_KINDS.iter().any(|kind| id.is(kind)) || workloads.contains(&id);
                if !needs_use || used.as_ref().is_none_or(|used| used.contains(&id)) {
                    all.entry((&*document.file, document.title())).or_default().push((&target.model.target, document));
                }
            }
        }
        Self(all)
    }

    /// Whether an object of `owner` took part in a check of that target, or of one in its environment that borrows the object.
    fn contains(&self, document: &Document, owner: &Target) -> bool {
        let all: &BTreeMap<(&str, String), _> = &self.0;
        all.get(&(document.file.as_str(), document.title())).into_iter().flatten().any(|(user, copy)| {
            let is_borrowed =
                copy.lender.is_some() && may_share_cluster(user.environment.as_ref(), owner.environment.as_ref());
            user.name == owner.name || is_borrowed
        })
    }
}

fn id(model: &Model, document: usize) -> ObjectId {
    model.document(document).id(&model.target.namespace)
}

/// Returns the workloads and Jobs that ran, the objects that their pods use in either version, and the Services that got requests.
fn used_objects(target: &TargetOutcome) -> BTreeSet<ObjectId> {
    let model = &target.model;
    let mut ran = BTreeSet::from_iter(target.application.components.iter().cloned());
    let mut used = target.other_services.clone();
    for (workload, behavior) in
        model.workloads.iter().zip(&target.behaviors).filter(|(_, it)| !it.observations.is_empty())
    {
        ran.insert(id(model, workload.object.document));
        let entry = workload.entry.as_ref().filter(|_| behavior.observations.values().any(|it| it.requests > 0));
        used.extend(entry.map(|entry| model.services[entry.service].object.id()));
    }
    for version in model.old_version().into_iter().chain([model]) {
        let release = Release::new(version);
        used.extend(ran.iter().filter_map(|id| release.get(id)).flat_map(|item| item.needs()).map(|need| need.object));
        let running = version.workloads.iter().filter(|it| ran.contains(&id(version, it.object.document)));
        used.extend(running.filter_map(|it| Some(id(version, it.autoscaler.as_ref()?.document))));
        // The check `application` sends a request to each port of each Service.
        let called =
            version.services.iter().filter(|it| !it.selects_nothing && !target.application.components.is_empty());
        used.extend(called.map(|service| service.object.id()));
    }
    used.extend(ran);
    used
}

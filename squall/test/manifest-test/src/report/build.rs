//! Builds the [`Report`] of an [`Outcome`].

use std::collections::BTreeSet;

use squall_lab::runner::Backend;
use squall_manifest_files::change::Change;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::target::{Skipped, TargetKind};
use squall_manifest_model::Model;
use squall_objects::escape::visible;

use super::account::{Entries, skipped_entry};
use super::change::{change_report, untested_upgrades};
use super::containers::{container_reports, failed_jobs, real_run_reports};
use super::data::{DecisionReport, FindingReport, FindingStatus, FixReport, Report, SkippedReport, TargetReport};
use super::expressions::Expressions;
use super::impact::Impact;
use super::omission::Omission;
use super::skipped::{has_run, omission, skipped_report, unfinished, untested_objects};
use super::workload::{baseline_notes, workload_report};
use super::{files, patch};
use crate::baseline::baseline_line;
use crate::check::Check;
use crate::engine::{Outcome, TargetOutcome};
use crate::finding::{Comparison, Finding, Fix, Remedy, Severity, Status, Symptom};
use crate::observation::Behavior;
use crate::phrases::count;
use crate::plan;
use crate::rule::Property;

/// A fix's description names at most this many checks in which the fix removed the problem.
const MAX_COMPARISONS: usize = 2;

impl Report {
    /// Builds the report of a test. `skipped_inputs` lists the inputs that could not be loaded.
    #[must_use]
    pub fn new(outcome: &Outcome, skipped_inputs: &[Skipped], repository: &Repository) -> Self {
        let mut report = Self {
            seconds: outcome.duration.as_secs_f64(),
            method: describe_method(outcome),
            seed: outcome.seed,
            warnings: all_visible(&outcome.warnings),
            untested: all_visible(&outcome.untested),
            ..Self::default()
        };
        let files = files::summarize(outcome);
        let Entries { all: entries, omissions: changes } = Entries::of_change(outcome, &files);
        let mut entries = Vec::from_iter(entries);
        report.change = change_report(outcome, &entries);
        let gaps = outcome.base.iter().flat_map(|base| &base.gaps).map(|gap| &gap.skipped);
        let mut skipped: BTreeSet<SkippedReport> = skipped_inputs.iter().chain(gaps).map(skipped_report).collect();
        let mut seen = BTreeSet::new();
        for target in &outcome.targets {
            let model = &target.model;
            let prefix = if outcome.targets.len() > 1 { format!("{}: ", model.target.name) } else { String::new() };
            let prefixed = |texts: Vec<String>| {
                texts.into_iter().map(|text| visible(&format!("{prefix}{text}"))).collect::<Vec<_>>()
            };
            report.targets.push(TargetReport {
                name: visible(&model.target.name),
                about: describe_target(model),
                backend: target.backend,
                connections: target.application.connections.clone(),
                application: target.application.components.iter().map(|id| visible(&id.to_string())).collect(),
            });
            report.workloads.extend((0..model.workloads.len()).filter_map(|index| workload_report(target, index)));
            let idle = model.skipped.iter().filter(|it| !has_run(target, it)).cloned();
            skipped.extend(idle.chain(unfinished(target)).map(|it| skipped_report(&it)));
            let upgrades = untested_upgrades(target, &outcome.checks).into_iter();
            for mut omission in upgrades.map(|it| Omission::new(it.what, &it.reason)).chain(untested_objects(target)) {
                omission.sentence = visible(&format!("{prefix}{}", omission.sentence));
                report.untested.push(omission.sentence.clone());
                report.omissions.push(omission);
            }
            report.assumed.extend(prefixed(plan::assumptions(model)));
            report.assumed.extend(prefixed(baseline_notes(target)));
            report.programs.extend(all_visible(&model.programs));
            report.containers.extend(container_reports(model));
            report.real_runs.extend(real_run_reports(target));
            report.untested.extend(prefixed(target.unconfirmed.clone()));
            report.untested.extend(prefixed(failed_jobs(model)));
            // Several groups of plain manifests may share a file, which is still deployed only once.
            let is_group = model.target.is_plain() && model.target.owners.is_empty();
            let is_first = |finding: &&Finding| {
                let key = (model.target.environment.clone(), finding.location.clone(), finding.message.clone());
                finding.workload.is_some() || !is_group || seen.insert((key, finding.fails()))
            };
            target.findings.iter().filter(is_first).for_each(|finding| report.add_finding(target, finding, repository));
        }
        report.skipped = skipped.into_iter().collect();
        let skipped = Vec::from_iter(report.skipped.iter().map(omission));
        report.untested.splice(0..0, skipped.iter().map(|it| it.sentence.clone()));
        report.untested.extend(changes.iter().map(|it| it.sentence.clone()).chain(files.untested));
        report.omissions.extend(skipped.into_iter().chain(changes));
        (report.files, report.no_effect) = (files.files, files.no_effect);
        if outcome.base.is_none() {
            entries.extend(report.skipped.iter().cloned().map(skipped_entry));
        }
        report.conclude(entries, outcome);
        report
    }

    fn add_finding(&mut self, target: &TargetOutcome, finding: &Finding, repository: &Repository) {
        let mut entry = finding_report(target, finding, repository);
        entry.standing = self.change.is_some().then_some(finding.standing);
        let is_plain_note = finding.severity == Severity::Note && finding.fix().is_none() && entry.decision.is_none();
        if is_plain_note && finding.rule.has(Property::HiddenByRetries) {
            let tried = finding.workload.and_then(|index| effect_of_retries(&target.behaviors[index]));
            entry.details.extend(tried.map(|tried| format!("with retries: {tried}")));
        }
        self.findings.push(entry);
    }
}

fn all_visible(texts: &[String]) -> Vec<String> {
    texts.iter().map(|text| visible(&text.split_whitespace().collect::<Vec<_>>().join(" "))).collect()
}

fn describe_method(outcome: &Outcome) -> Vec<String> {
    let ran = |target: &&TargetOutcome| {
        !target.application.components.is_empty()
            || target
                .behaviors
                .iter()
                .any(|behavior| behavior.start_failure.is_some() || !behavior.observations.is_empty())
    };
    let sentences = outcome.targets.iter().filter(ran).map(|target| {
        let cluster = match target.backend {
            Backend::Simulation => format!("simulation with seed {}", outcome.seed),
            Backend::Processes => "real processes in real time".to_owned(),
        };
        let exception = match &target.model {
            model if model.runs_images() => ", except for your programs and images",
            model if !model.programs.is_empty() => ", except for your programs",
            model if model.workloads.iter().any(|workload| matches!(workload.measurement, Some(Ok(_)))) => {
                " from measurements of the real ones"
            }
            _ => "",
        };
        format!("{cluster}, at Kubernetes' timings; containers are simulated{exception}")
    });
    let unaltered: usize = outcome.targets.iter().map(|target| target.unaltered.len()).sum();
    let note = (unaltered > 0).then(|| {
        format!("{} left out, because the change cannot alter the result; see --exhaustive", count(unaltered, "check"))
    });
    sentences.collect::<BTreeSet<_>>().into_iter().chain(note).collect()
}

fn describe_target(model: &Model) -> String {
    let objects = count(model.target.own_documents().count(), "object");
    match &model.target.kind {
        TargetKind::Manifests => objects,
        TargetKind::Kustomization => format!("kustomization, {objects}"),
        TargetKind::Chart { release } => {
            visible(&format!("chart as release {release} in namespace {}, {objects}", model.target.namespace))
        }
    }
}

fn finding_report(target: &TargetOutcome, finding: &Finding, repository: &Repository) -> FindingReport {
    let model = &target.model;
    let workload = finding.workload.map(|index| &model.workloads[index]);
    let expressions = Expressions::for_finding(model, finding);
    let restored = |changes: &[Change]| Vec::from_iter(changes.iter().map(|change| expressions.restore(change)));
    let yaml = |changes: &[Change]| patch::yaml(&model.target, &restored(changes));
    let excerpt = |changes: &[Change]| patch::excerpt(&model.target, &restored(changes));
    let verified = finding.fix().filter(|fix| fix.verification.is_verified());
    let decision = match (&finding.remedy, finding.fix()) {
        (Remedy::Decision { text, changes }, _) => {
            Some(DecisionReport { text: visible(text), yaml: yaml(changes), excerpt: excerpt(changes) })
        }
        (_, Some(fix)) if verified.is_none() => {
            let result = match fix.verification.regressions.as_slice() {
                [] if fix.symptom.counts_requests() => {
                    format!("could not verify it (failed requests without → with it: {})", describe_verification(fix))
                }
                [] => format!("could not verify it ({})", describe_verification(fix)),
                regressions => format!("it makes something else worse ({})", visible(&regressions.join("; "))),
            };
            let text = format!("{} Squall tried that, but {result}.", finding.rule.remedy());
            Some(DecisionReport { text, ..DecisionReport::default() })
        }
        _ => None,
    };
    let basis = match (&finding.basis, finding.assumption) {
        (Some(basis), _) => visible(basis),
        (None, Some(assumption)) => format!("assumes that {assumption}"),
        (None, None) => {
            let real = workload.filter(|workload| workload.is_real() && !finding.checks.is_empty());
            real.map_or("the manifests", |workload| workload.real_basis()).to_owned()
        }
    };
    let (status, reason) = match &finding.status {
        Status::New => (FindingStatus::New, None),
        Status::Known => (FindingStatus::Known, None),
        Status::Existing => (FindingStatus::Existing, None),
        Status::Ignored(reason) => (FindingStatus::Ignored, Some(visible(reason.trim()))),
    };
    FindingReport {
        rule: finding.rule,
        severity: finding.severity,
        status,
        standing: None,
        reason,
        target: visible(&model.target.name),
        workload: workload.map(|workload| visible(&workload.title)),
        object: visible(&finding.object),
        file: visible(&finding.location.file),
        line: finding.location.line,
        message: visible(&finding.message),
        details: finding.details.iter().map(|line| visible(&line.replace('\t', "    "))).collect(),
        checks: finding.checks.clone(),
        basis,
        fix: verified.map(|fix| FixReport {
            yaml: yaml(&fix.changes),
            verified: describe_verification(fix),
            trade_off: fix.trade_off.clone(),
            edits: Vec::new(),
            excerpt: excerpt(&fix.changes),
            obstacle: None,
            remaining: caveats(fix),
        }),
        decision,
        id: baseline_line(model, finding, repository),
        impact: Impact::of(target, finding),
        log: finding.log.clone(),
        source: None,
        is_conditional: finding.is_conditional(model),
    }
}

fn describe_verification(fix: &Fix) -> String {
    let verification = &fix.verification;
    let all = verification.comparisons.iter().enumerate();
    // A problem that occurs only with real containers has no simulated result to compare.
    let all = all.filter(|(_, comparison)| comparison.before > 0 || verification.real.is_none());
    let listed = all.filter(|(index, comparison)| *index < MAX_COMPARISONS || comparison.after != Some(0));
    let describe = |comparison: &Comparison| {
        let (before, gone) = match fix.symptom {
            Symptom::Lost(_)
            | Symptom::ClientLost(..)
            | Symptom::LostByAny(_)
            | Symptom::Misrouted
            | Symptom::AnyLost
            | Symptom::Shrunk => (comparison.before.to_string(), "0"),
            Symptom::Stall | Symptom::EvictionRejected => ("stuck".to_owned(), "done"),
            Symptom::NoReadyPod => ("no ready pod".to_owned(), "always one"),
            Symptom::DeadlineExceeded | Symptom::InApplication => ("failed".to_owned(), "done"),
            Symptom::Concentrated => ("together".to_owned(), "apart"),
            Symptom::Restarts => (count(comparison.before, "restart"), "0"),
            Symptom::Replaced { .. } => (format!("{} replaced", count(comparison.before, "pod")), "0"),
            Symptom::Unreachable | Symptom::EdgeUnreachable => ("unreachable".to_owned(), "served"),
        };
        let after = match comparison.after {
            Some(0) => gone.to_owned(),
            Some(after) if after == comparison.before => "unchanged".to_owned(),
            Some(after) => after.to_string(),
            None => "no result".to_owned(),
        };
        format!("{} {before} → {after}", comparison.check)
    };
    let real = verification.real.iter().map(|comparison| format!("{} with real containers", describe(comparison)));
    let comparisons = listed.map(|(_, comparison)| describe(comparison)).chain(real);
    let mut parts: Vec<String> = comparisons.chain(verification.regressions.iter().map(|text| visible(text))).collect();
    parts.extend(verification.unfinished.iter().map(|check| format!("{check} did not finish")));
    if verification.is_verified() && verification.checks > 0 {
        let nothing = if verification.costs.is_empty() { "nothing" } else { "nothing else" };
        parts.push(format!("{nothing} worse in {}", count(verification.checks, "check")));
    }
    if parts.is_empty() {
        return "no check could be repeated".to_owned();
    }
    match caveats(fix).as_slice() {
        [] => parts.join(", "),
        remaining => format!("{}; but {}", parts.join(", "), remaining.join(", and ")),
    }
}

/// Returns what a harmless fix makes worse, and what the fix does not solve.
fn caveats(fix: &Fix) -> Vec<String> {
    let costs = fix.verification.costs.values().filter(|_| fix.verification.is_harmless());
    costs.chain(&fix.verification.remaining).map(|text| visible(text)).collect()
}

fn effect_of_retries(behavior: &Behavior) -> Option<String> {
    let without = behavior.trials(Check::NodeDies).first()?.lost();
    let with = behavior.with_retries.get(&Check::NodeDies)?.lost();
    (with < without).then(|| format!("{without} → {with}"))
}

//! Masks what a report quotes from its input, before any format lays it out.
//!
//! The names of files, targets and objects are kept, because tools use them to locate a finding.

use squall_application::Peer;
use squall_why::masking::Origin;

use super::data::{FindingReport, Report};
use crate::redaction::SecretValues;
use crate::runner::ReportedRuns;

const MASKED_FIX: &str = "`***` stands for a secret value, which you have to fill in";

impl Report {
    /// Masks the credentials in the report, and in the timelines of its runs.
    pub fn redact(&mut self, runs: &mut ReportedRuns, secrets: &SecretValues) {
        let mut secrets = secrets.clone();
        for line in self.logs() {
            // Details and timelines quote these lines too.
            secrets.masker.add_input(line);
            *line = secrets.redacted(line, Origin::Input);
        }
        // A reason may be the error of a tool such as Helm, which can repeat any value.
        self.skipped.iter().for_each(|skipped| secrets.masker.add_input(&skipped.reason));
        let redacted = |text: &str| secrets.redacted(text, Origin::Squall);
        let without_values = |text: &str| secrets.masker.mask(text, Origin::Squall);
        for finding in &mut self.findings {
            if let Some(fix) = finding.fix.as_mut().filter(|fix| redacted(&fix.yaml) != fix.yaml) {
                fix.trade_off =
                    Some(fix.trade_off.iter().flat_map(|it| [it.as_str(), "; "]).chain([MASKED_FIX]).collect());
            }
            if let [rule, subject, cause] = Vec::from_iter(finding.id.split('\t'))[..] {
                finding.id = [rule, subject, &without_values(cause)].join("\t");
            }
        }
        self.texts().into_iter().for_each(|text| *text = redacted(text));
        for html in runs.timelines.values_mut() {
            // Keep the tags apart from the text, so that a mask never swallows a tag.
            let redact = |part: &str| match part.split_once('>') {
                Some((tag, text)) => format!("{tag}>{}", redacted(&without_values(text).replace("&quot;", "\""))),
                None => part.to_owned(),
            };
            *html = Vec::from_iter(html.split('<').map(redact)).join("<");
        }
    }

    /// Returns each line of a container's log.
    fn logs(&mut self) -> Vec<&mut String> {
        let rows = self.workloads.iter_mut().flat_map(|workload| &mut workload.rows);
        let causes = rows.flat_map(|row| row.clients.iter_mut().flat_map(|it| &mut it.causes).chain(&mut row.causes));
        let mut lines = Vec::from_iter(causes.flat_map(|cause| &mut cause.log));
        lines.extend(self.containers.iter_mut().flat_map(|container| &mut container.log));
        lines.extend(self.findings.iter_mut().flat_map(|finding| &mut finding.log));
        lines
    }

    /// Returns each text of Squall's that may quote the input or a log.
    fn texts(&mut self) -> Vec<&mut String> {
        let mut texts = vec![&mut self.sentence];
        let lists =
            [&mut self.untested, &mut self.no_effect, &mut self.programs, &mut self.assumed, &mut self.warnings];
        texts.extend(lists.into_iter().flatten());
        texts.extend(self.findings.iter_mut().flat_map(finding_texts));
        if let Some(change) = &mut self.change {
            texts
                .extend(change.untested.iter_mut().chain(&mut change.existing_gaps).map(|skipped| &mut skipped.reason));
            texts.extend(change.account.iter_mut().map(|entry| &mut entry.reason));
            texts.extend(change.fixed.iter_mut().chain(&mut change.self_accepted).map(|mention| &mut mention.message));
        }
        texts.extend(self.skipped.iter_mut().map(|skipped| &mut skipped.reason));
        texts.extend(
            self.omissions.iter_mut().flat_map(|it| it.names.iter_mut().chain([&mut it.sentence, &mut it.reason])),
        );
        texts.extend(self.files.iter_mut().flat_map(|file| &mut file.reason));
        texts.extend(self.containers.iter_mut().map(|container| &mut container.about));
        texts.extend(self.real_runs.iter_mut().map(|run| &mut run.about));
        for connection in self.targets.iter_mut().flat_map(|target| &mut target.connections) {
            texts.extend(&mut connection.failure);
            if let Peer::Address(address) = &mut connection.callee {
                texts.push(address);
            }
        }
        for workload in &mut self.workloads {
            texts.extend(workload.failure.iter_mut().chain([&mut workload.about]));
            for row in &mut workload.rows {
                let causes = row.clients.iter_mut().flat_map(|client| &mut client.causes).chain(&mut row.causes);
                texts.extend(causes.flat_map(|it| [&mut it.first, &mut it.error]));
                texts.push(&mut row.why);
            }
        }
        texts
    }
}

fn finding_texts(finding: &mut FindingReport) -> Vec<&mut String> {
    let FindingReport { message, details, basis, reason, source, impact, fix, decision, .. } = finding;
    let mut texts = vec![message, basis];
    texts.extend(details.iter_mut().chain(reason).chain(source).chain(&mut impact.sentence));
    texts.extend(decision.iter_mut().flat_map(|it| [&mut it.text, &mut it.yaml, &mut it.excerpt]));
    if let Some(fix) = fix {
        texts.extend([&mut fix.yaml, &mut fix.excerpt, &mut fix.verified]);
        texts.extend(fix.remaining.iter_mut().chain(&mut fix.trade_off).chain(&mut fix.obstacle));
        texts.extend(fix.edits.iter_mut().flat_map(|it| it.diff.iter_mut().chain([&mut it.instruction, &mut it.yaml])));
    }
    texts
}

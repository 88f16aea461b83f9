//! Formats a [`Report`] for a terminal. The diagnosis is separate from the fixes, so that it can be printed first.

use squall_why::Outlook;

use crate::judge::Verdict;
use crate::operation::Operation;
use crate::report::{Fix, Report};
use crate::trial::Cost;

/// How many unverified or failed fixes are shown. The JSON output has all of them.
const MAX_SHOWN: usize = 3;
/// How many other causes and how many changed fields are shown.
const MAX_LISTED: usize = 8;

impl Report {
    /// Returns the root cause, its consequences, and the log.
    #[must_use]
    pub fn diagnosis_lines(&self) -> Vec<String> {
        let indents = std::iter::once("").chain(std::iter::repeat("  -> "));
        let links = self.chain.iter().zip(indents);
        let mut lines: Vec<String> =
            links.map(|(link, indent)| format!("{indent}{} {}.", link.object, link.message)).collect();
        lines
            .extend(shortened(self.other_causes.iter().map(|link| format!("Also: {} {}.", link.object, link.message))));
        lines.extend(shortened(self.changes.iter().map(|change| format!("In {change}."))));
        if let Some(log) = &self.log {
            let run = if log.previous { ", before its last restart" } else { "" };
            let heading = if log.verbatim { "Last log lines" } else { "Recognized errors in the log" };
            if !log.lines.is_empty() {
                lines.push(format!("{heading} of container {} in pod/{}{run}:", log.container, log.pod));
            }
            lines.extend(log.lines.iter().map(|line| format!("  | {line}")));
            lines.extend((!log.verbatim).then(|| format!("To read the log: {}", log.command)));
        }
        lines.extend(self.unread.iter().map(|unread| format!("Could not read {unread}.")));
        lines
    }

    /// Returns the lines that describe the verified fix. If there is no such fix, the lines show the evidence and the
    /// unverified fixes.
    #[must_use]
    pub fn fix_lines(&self) -> Vec<String> {
        let verified = self.fixes.first().filter(|fix| fix.is_verified());
        let mut lines = if verified.is_some() { Vec::new() } else { self.evidence_lines() };
        if self.outlook == Outlook::Progressing.as_str() && !self.fixes.is_empty() {
            lines.push("This may still clear by itself. If it does not:".to_owned());
        }
        // Show other fixes after a verified rollback, because the user still needs to repair the new version.
        let is_repaired = verified.is_some_and(|fix| !fix.rollback);
        let shown = self.fixes.get(..if is_repaired { 1 } else { MAX_SHOWN }).unwrap_or(&self.fixes);
        for (index, fix) in shown.iter().enumerate() {
            lines.extend(fix.lines(if index == 0 { "Fix" } else { "Or" }, self.operation));
            let is_repeated = shown.get(index.saturating_add(1)).is_some_and(|next| next.verdict == fix.verdict);
            if let (Verdict::Unverified { reason }, false) = (&fix.verdict, is_repeated) {
                lines.push(format!("Unverified because {reason}."));
            }
        }
        lines.extend(self.advice.iter().map(|advice| format!("Advice (unverified): {advice}.")));
        if !is_repaired {
            lines.extend(
                self.rejected_fixes.iter().take(MAX_SHOWN).flat_map(|fix| fix.lines("Not recommended", self.operation)),
            );
        }
        lines.extend(self.examined.iter().map(|examined| format!("Examined {examined}.")));
        lines
    }

    fn evidence_lines(&self) -> Vec<String> {
        let width = self.evidence.iter().map(|fact| fact.object.chars().count()).max().unwrap_or(0);
        let facts = self
            .evidence
            .iter()
            .map(|fact| format!("  {:<width$}  {} (version {})", fact.object, fact.says, fact.resource_version));
        let needs_heading = !self.evidence.is_empty() && self.diagnosis_lines().len() > 1;
        needs_heading.then(|| "Evidence:".to_owned()).into_iter().chain(facts).collect()
    }
}

impl Fix {
    fn lines(&self, heading: &str, operation: Operation) -> Vec<String> {
        let status = match &self.verdict {
            Verdict::Verified { .. } => "verified in a simulation",
            Verdict::Unverified { .. } => "unverified",
            Verdict::Failed { reason } => {
                return vec![
                    format!("{heading} (failed in a simulation): {}.", self.summary),
                    format!("  Result: {reason}."),
                ];
            }
        };
        let mut lines = vec![format!("{heading} ({status}): {}.", self.summary)];
        lines.extend(self.trade_offs.iter().map(|trade_off| format!("  Trade-off: {trade_off}.")));
        // Join with `&&`. People paste the whole block, and a command may be safe only if the earlier ones succeeded.
        lines.push(format!("  {}", self.commands.join(" &&\n  ")));
        if let Verdict::Verified { complete, cost, assumptions } = &self.verdict {
            let end = if *complete { operation.success() } else { "all ready nodes were updated" };
            lines.push(format!("  Result: {end}; {}.", describe(cost)));
            lines.extend(
                (!assumptions.is_empty()).then(|| format!("  Assumes that {}.", assumptions.join(", and that "))),
            );
        }
        lines.extend(self.cleanup.iter().map(|it| format!("  Once {}, undo it with: {}", it.when, it.command)));
        lines
    }
}

fn shortened(lines: impl ExactSizeIterator<Item = String>) -> impl Iterator<Item = String> {
    let hidden = lines.len().saturating_sub(MAX_LISTED);
    lines.take(MAX_LISTED).chain((hidden > 0).then(|| format!("... and {hidden} more; -o json lists them all.")))
}

fn describe(cost: &Cost) -> String {
    let Cost { ready_before, fewest_ready, ready_after, disrupts_other_pods, deleted_volumes } = *cost;
    let mut parts =
        vec![format!("ready pods: {ready_before} now, {fewest_ready} at the lowest, {ready_after} at the end")];
    parts.extend((ready_before > 0 && fewest_ready == 0).then(|| "this means downtime".to_owned()));
    parts.extend(disrupts_other_pods.then(|| "pods of other workloads were deleted".to_owned()));
    parts.extend((deleted_volumes > 0).then(|| "a volume was deleted with its data".to_owned()));
    parts.join("; ")
}

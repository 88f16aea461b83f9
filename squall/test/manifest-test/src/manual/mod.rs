//! The manual pages of the checks and rules, as Markdown.
//!
//! `--explain` and SARIF output include these pages, and the `tests` module writes them to `docs/reference`. The text
//! of a rule is in `page.md` in the rule's directory, and the text of a check is in the `checks` module.

mod checks;
#[cfg(test)]
mod tests;

use squall_cluster::own_name;

use crate::check::Check;
use crate::rule::{Proof, Rule};

/// With this prefix, an `--explain` topic selects a rule. The prefix is needed if a check has the same name as the
/// rule.
const RULE_PREFIX: &str = "rules/";

/// Returns the rule that an `--explain` topic names. Returns `None` if the topic is the name of a check, even if a rule
/// has the same name.
#[must_use]
pub fn find_rule(topic: &str) -> Option<Rule> {
    let id = topic.strip_prefix(RULE_PREFIX).unwrap_or(topic);
    Rule::ALL.iter().copied().find(|rule| rule.id() == id).filter(|_| topic.parse::<Check>().is_err())
}

/// Returns a reference to a rule's page: the command that prints the page, and the page's path.
#[must_use]
pub fn rule_reference(rule: Rule) -> String {
    format!("{} test --explain {} ({})", own_name(), rule_topic(rule), rule_path(rule))
}

/// Returns the path of a rule's page in Squall's repository.
#[must_use]
pub fn rule_path(rule: Rule) -> String {
    format!("docs/reference/rules/{rule}.md")
}

/// Returns the path of a check's page in Squall's repository.
#[must_use]
pub fn check_path(check: Check) -> String {
    format!("docs/reference/checks/{check}.md")
}

/// Returns the page of a rule.
#[must_use]
pub fn rule_page(rule: Rule) -> String {
    let fix = format!("## Fix\n\n{}\n\n", rule.remedy());
    let proof = match rule.proof {
        Proof::Manifests => "the manifests",
        Proof::Image => "the real image",
        Proof::PatternAndRun => "a pattern in the manifests, which a run must confirm",
        Proof::Run => "a run",
    };
    let preview = if rule.is_preview { " The rule is in preview, so it never fails a test." } else { "" };
    let sections = rule.documentation().replacen("## Fix\n\n", &fix, 1);
    format!("# Rule `{rule}`\n\n{}\n\nDecided by: {proof}.{preview}\n\n{sections}", rule.problem())
}

/// Returns the page of a check.
#[must_use]
pub fn check_page(check: Check) -> String {
    let text = checks::text(check);
    let shown = example_rule(check);
    let remedies: Vec<String> =
        rules_of(check).map(|rule| format!("- [`{rule}`](../rules/{rule}.md): {}", rule.remedy())).collect();
    let fix = if remedies.is_empty() {
        format!("The fix for the example above: {}", shown.map_or("", Rule::remedy))
    } else {
        format!("The fix depends on the rule that reports the finding:\n\n{}", remedies.join("\n"))
    };
    let sections = [
        format!("# Check `{check}`\n\n{}", check.description()),
        format!("Applies to: {}.", text.applies_to),
        format!("## Problem\n\n{}", text.problem),
        format!("## Failing example\n\n{}", shown.map_or("", example)),
        format!("## Fix\n\n{fix}"),
        format!("## Limits\n\n{}\n", text.limits),
    ];
    sections.join("\n\n")
}

/// Returns the rules that use the results of a check.
fn rules_of(check: Check) -> impl Iterator<Item = Rule> {
    Rule::ALL.iter().copied().filter(move |rule| rule.checks.contains(&check))
}

/// Returns the rule that supplies the failing example on a check's page.
fn example_rule(check: Check) -> Option<Rule> {
    Rule::ALL.iter().copied().find(|rule| rule.example_of.contains(&check))
}

/// Returns the `--explain` topic of a rule.
fn rule_topic(rule: Rule) -> String {
    if rule.id().parse::<Check>().is_ok() { format!("{RULE_PREFIX}{rule}") } else { rule.id().to_owned() }
}

/// Returns the body of the "Failing example" section of a rule: a sentence and a manifest.
fn example(rule: Rule) -> &'static str {
    let mut sections = rule.documentation().split("\n## ");
    sections.find_map(|section| section.strip_prefix("Failing example")).unwrap_or_default().trim()
}

//! Tests for the mistakes and upgrades that have no example in a rule's `cases` directory. Most are in the directory
//! `tables`. These tests use invented check results, so a new example in `cases` is usually better.

use serde_json::Value;
use squall_manifest_files::change::Change;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_model::Context;
use squall_manifest_model::table::{self, Version};

use super::*;
use crate::finding::Remedy;
use crate::fixtures::{edited, model, upgraded, worst_behaviors};
use crate::observation::Observation;
use crate::observation::fixtures::behavior;
use crate::rule::Property;
use crate::{existing, verification};

/// The field `findings` of a table.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Selection {
    /// Keeps the findings with one of these rules, severities or kinds of remedy.
    only: Vec<String>,
    /// Drops the findings with one of these rules, severities or kinds of remedy.
    without: Vec<String>,
    limit: Option<usize>,
    /// The parts that describe a finding. The default is its rule and its severity.
    show: Option<Vec<String>>,
}

#[test]
fn tables_pass() {
    table::run(concat!(env!("CARGO_MANIFEST_DIR"), "/src/rules/tables"), observe);
}

fn observe(case: &table::Case, tool: DeployTool, name: &str) -> Value {
    let selection: Selection = serde_json::from_value(case.findings.clone().into()).unwrap();
    // The findings that result if every check goes wrong.
    let findings = |model: &Model| selection.select(find(model, &worst_behaviors(model)));
    let upgrade = || upgraded(&case.text(Version::Old), &case.text(Version::New), tool);
    let fixed = || {
        let model = case.model(tool);
        verification::apply(&model.target, findings(&model).iter().filter_map(Finding::fix))
    };
    match name {
        "findings" => selection.describe(&findings(&case.model(tool))),
        "upgrade-findings" | "compared-findings" => {
            let model = upgrade();
            let (transition, behaviors) =
                (Transition::of(&model).unwrap(), vec![Behavior::default(); model.workloads.len()]);
            let mut found = find_in_upgrade(&transition, &behaviors, Check::ALL, &[]);
            if name == "compared-findings" {
                existing::Observed { transition: &transition, before: &[], after: &[] }.compare(Vec::new(), &mut found);
            }
            selection.describe(&selection.select(found))
        }
        "unaffected" => upgrade().upgrade.unwrap().unaffected.into_iter().collect(),
        "findings-after-fixes" => {
            let model = Model::new(fixed(), &Context::default());
            assert_eq!(model.problems, [], "{case:?}");
            selection.describe(&findings(&model))
        }
        // Any other name is a JSON pointer into the list of the fixed documents.
        _ => Value::from_iter(fixed().documents.into_iter().map(|it| it.json)).pointer(name).cloned().unwrap(),
    }
}

impl Selection {
    fn select(&self, mut findings: Vec<Finding>) -> Vec<Finding> {
        findings.retain(|finding| {
            let is_in =
                |list: &[String]| ["rule", "severity", "remedy"].iter().any(|it| list.contains(&part(finding, it)));
            (self.only.is_empty() || is_in(&self.only)) && !is_in(&self.without)
        });
        findings.truncate(self.limit.unwrap_or(usize::MAX));
        findings
    }

    fn describe(&self, findings: &[Finding]) -> Value {
        let names = self.show.clone().unwrap_or_else(|| vec!["rule".to_owned(), "severity".to_owned()]);
        let describe =
            |finding| Vec::from_iter(names.iter().map(|name| part(finding, name))).join(" ").trim().to_owned();
        Vec::from_iter(findings.iter().map(describe)).join(", ").into()
    }
}

fn part(finding: &Finding, name: &str) -> String {
    let (remedy, changes) = match &finding.remedy {
        Remedy::None => ("none", &[][..]),
        Remedy::Fix(fix) => ("fix", &fix.changes[..]),
        Remedy::Decision { changes, .. } => ("decision", &changes[..]),
    };
    match name {
        "rule" => finding.rule.to_string(),
        "severity" => format!("{:?}", finding.severity).to_lowercase(),
        "status" => format!("{:?}", finding.status).to_lowercase(),
        "remedy" => remedy.to_owned(),
        "cause" => finding.cause.rsplit('/').next().unwrap().to_owned(),
        "line" => finding.location.line.to_string(),
        "message" => finding.message.clone(),
        "details" => finding.details.join("\n"),
        "change" => match changes.first() {
            Some(Change::Set { document, pointer, .. }) => format!("/{document}{pointer}"),
            other => other.map(|change| format!("{change:?}")).unwrap_or_default(),
        },
        _ => panic!("no part of a finding is named {name}"),
    }
}

#[test]
fn note_says_how_many_users_a_broken_version_reaches() {
    for (strategy, expected) in [
        ("{canary: {}}", "soon reaches all users"),
        ("{canary: {steps: [{setWeight: 30}, {pause: {}}]}}", "(about 30% of the pods) until it is promoted"),
        (
            "{canary: {steps: [{setWeight: 1}, {pause: {duration: 1h}}]}}",
            "(one pod in 4, though its weight is 1%) for 1h",
        ),
        (
            "{canary: {trafficRouting: {}, steps: [{setWeight: 1}, {pause: {duration: 5}}, {setWeight: 9}, {analysis: {}}]}}",
            "(9% of the requests) until its analysis ends",
        ),
        ("{blueGreen: {activeService: web}}", "soon reaches all users"),
        ("{blueGreen: {activeService: web, autoPromotionEnabled: false}}", "no users until it is promoted"),
    ] {
        let kind = ["apps/v1\nkind: Deployment", "argoproj.io/v1alpha1\nkind: Rollout"];
        let rollout = edited(&[kind, ["replicas: 3", &format!("replicas: 3\n  strategy: {strategy}")]]);
        let found = find(&model(&rollout), &[behavior([(Check::Errors, Observation::default())])]);
        let note = found.iter().find(|finding| finding.rule == Rule::named("bad-version")).unwrap();
        assert!(note.message.contains(expected), "{strategy}: {}", note.message);
    }
}

#[test]
fn declarations_are_complete_and_name_only_rules_that_exist() {
    for rule in Rule::ALL {
        assert!(rule.problem.ends_with('.') && rule.remedy.ends_with('.'), "{rule}");
        assert_eq!(Rule::ALL.iter().filter(|other| *other == rule).count(), 1, "{rule}");
        let needed = rule.properties.iter().filter_map(|property| match property {
            Property::FixNeeds(id) | Property::ChartNeeds(id) => Some(id),
            _ => None,
        });
        for id in rule.supersedes.iter().chain(needed) {
            assert!(Rule::ALL.iter().any(|other| other.id == *id), "{rule} names {id}");
        }
    }
}

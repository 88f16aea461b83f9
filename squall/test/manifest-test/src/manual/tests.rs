//! Tests that the failing examples fail, and that the pages in `docs/reference` are current.
//!
//! Run with `UPDATE_EXPECT=1` to write the pages.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use expect_test::expect_file;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_model::{Context, Model};
use squall_referee::evidence::{Blocker, CauseKind, Obstacle};

use super::*;
use crate::fixtures::{target, upgraded, with_image, worst_behaviors};
use crate::observation::fixtures::{behavior, losing};
use crate::observation::{Behavior, Observation, StartFailure};
use crate::rules;
use crate::upgrade::Transition;

const GENERATED: &str = "<!-- Generated from squall/test/manifest-test/src. \
    To update: UPDATE_EXPECT=1 cargo test -p squall-manifest-test -->\n\n";

const RULES_INTRODUCTION: &str = "\
# Rules

A *rule* turns the manifests and the results of the [checks](../checks/index.md) into a finding. Use the names below
under `ignore` in the [project file](../test.md#project-file). `squall test --explain RULE` prints a rule's page.

A rule offers a [verified fix](../../concepts/manifest-tests.md#how-a-fix-is-verified) only if the change preserves
everything that the manifest did. Otherwise it prints a [decision](../../concepts/manifest-tests.md#fixes-and-decisions).

The failing examples are minimal, so most of them also trigger other rules.

| Rule | Problem |
| --- | --- |
";

const CHECKS_INTRODUCTION: &str = "\
# Checks

A *check* is an event that [`squall test`](../test.md) applies to a workload. [Rules](../rules/index.md) turn the results
into findings. Select checks with `--only` and `--skip`. `squall test PATH --explain CHECK` prints a check's scenario.

Checks that roll out a new version do not apply to workloads with the `OnDelete` strategy.

| Check | What happens | Applies to |
| --- | --- | --- |
";

const RULE_LINKS: &str = "\
- [App facts](../test.md#app-facts), and how to ignore a rule in the [project file](../test.md#project-file)
- [Which workloads have users](../../concepts/manifest-tests.md#which-workloads-have-users), and
  [which are singletons](../../concepts/manifest-tests.md#which-workloads-are-singletons)
- [All rules](index.md)
";

#[test]
fn failing_example_of_each_rule_triggers_the_rule() {
    // `not-deployed` needs the files of a repository. Its example is a case in `squall/tests/gitops/rendering.sh`.
    for &rule in
        Rule::ALL.iter().filter(|rule| rule.checks.first() != Some(&Check::Application) && rule.id != "not-deployed")
    {
        let model = example_model(rule);
        let found = found_rules(&model, &symptoms(rule, &model));
        assert!(found.contains(&rule), "the example of {rule} triggers only {found:?}");
    }
}

/// The examples for rules of the `application` check fail only in a simulation, which this test does not run. Other
/// tests simulate the files in each rule's `cases` directory. This test checks that each example is one of the failing
/// cases there.
#[test]
fn failing_example_of_each_rule_about_applications_is_a_failing_case() {
    for &rule in Rule::ALL.iter().filter(|rule| rule.checks.first() == Some(&Check::Application)) {
        let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/rules");
        let paths =
            fs::read_dir(rules.join(rule.id.replace('-', "_")).join("cases")).unwrap().map(|it| it.unwrap().path());
        let texts = paths.map(|path| fs::read_to_string(if path.is_dir() { path.join("manifest.yaml") } else { path }));
        let mut failing =
            texts.map(Result::unwrap).filter(|text| text.starts_with('#') && !text.contains("expect: none"));
        let example = example_model(rule);
        let is_example = |text: String| {
            target(&text).documents.iter().map(|it| &it.json).eq(example.target.documents.iter().map(|it| &it.json))
        };
        assert!(failing.any(is_example), "{rule}");
    }
}

#[test]
fn failing_example_of_each_check_needs_only_that_check() {
    for &check in Check::ALL.iter().filter(|check| !check.is_of_application()) {
        let rule = example_rule(check).unwrap();
        let model = example_model(rule);
        assert!(check.applies(&model, &model.workloads[0]), "{check} does not apply to its example");
        let mut behaviors = symptoms(rule, &model);
        for behavior in &mut behaviors {
            behavior.observations.retain(|observed, _| *observed == check);
        }
        let found = found_rules(&model, &behaviors);
        assert_eq!(found.contains(&rule), rule.checks.contains(&check), "{check}: {found:?}");
    }
}

#[test]
fn each_rule_has_all_sections_and_a_topic_that_selects_it() {
    for &rule in Rule::ALL {
        let headings: Vec<&str> = rule.documentation().lines().filter_map(|line| line.strip_prefix("## ")).collect();
        assert_eq!(headings, ["Problem", "Failing example", "Fix", "Limits"], "{rule}");
        assert_eq!(find_rule(&rule_topic(rule)), Some(rule));
    }
    assert_eq!(find_rule("webhook"), None, "the name of a check selects the check");
}

#[test]
fn rule_pages_are_current() {
    let mut index = RULES_INTRODUCTION.to_owned();
    let mut pages = Vec::new();
    for &rule in Rule::ALL {
        index.push_str(&format!("| [`{rule}`]({rule}.md) | {} |\n", rule.problem()));
        let checks = rule.checks.iter();
        let checks: Vec<String> = checks.map(|check| format!("[`{check}`](../checks/{check}.md)")).collect();
        let checks = if checks.is_empty() { String::new() } else { format!("- Checks: {}\n", checks.join(", ")) };
        pages.push((rule_path(rule), format!("{}\n## See also\n\n{checks}{RULE_LINKS}", rule_page(rule))));
    }
    assert_current("docs/reference/rules", index, pages);
}

#[test]
fn check_pages_are_current() {
    let mut index = CHECKS_INTRODUCTION.to_owned();
    let mut pages = Vec::new();
    for &check in Check::ALL {
        let applies_to = checks::text(check).applies_to;
        index.push_str(&format!("| [`{check}`]({check}.md) | {} | {applies_to} |\n", check.description()));
        pages.push((check_path(check), check_page(check)));
    }
    assert_current("docs/reference/checks", index, pages);
}

#[test]
fn table_of_contents_lists_the_checks_and_the_rules() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/SUMMARY.md");
    let checks: Vec<&str> = Check::ALL.iter().map(|check| check.name()).collect();
    let rules: Vec<&str> = Rule::ALL.iter().map(|rule| rule.id()).collect();
    let mut summary = String::new();
    for line in fs::read_to_string(&path).unwrap().lines() {
        match [("checks", &checks), ("rules", &rules)]
            .iter()
            .find(|(dir, _)| line.contains(&format!("(reference/{dir}/")))
        {
            Some((dir, names)) if line.ends_with("/index.md)") => {
                summary.push_str(&format!("{line}\n"));
                summary.extend(names.iter().map(|name| format!("  - [{name}](reference/{dir}/{name}.md)\n")));
            }
            Some(_) => {}
            None => summary.push_str(&format!("{line}\n")),
        }
    }
    expect_file![path].assert_eq(&summary);
}

/// Asserts that `dir` contains exactly the index and the pages.
fn assert_current(dir: &str, index: String, mut pages: Vec<(String, String)>) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    pages.push((format!("{dir}/index.md"), index));
    for (path, text) in &pages {
        expect_file![root.join(path)].assert_eq(&format!("{GENERATED}{text}"));
    }
    let expected: BTreeSet<PathBuf> = pages.iter().map(|(path, _)| root.join(path)).collect();
    let present: BTreeSet<PathBuf> = fs::read_dir(root.join(dir)).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert_eq!(present, expected, "{dir} has a page that is not generated");
}

/// Returns the model of a rule's failing example.
fn example_model(rule: Rule) -> Model {
    if let Some((_, diff)) = example(rule).split_once("```diff\n") {
        let [old, new] = ['-', '+']
            .map(|sign| diff.lines().filter_map(|line| line.strip_prefix([' ', sign])).collect::<Vec<_>>().join("\n"));
        let mut model = upgraded(&old, &new, DeployTool::HELM);
        // Helm does not run here, so mark `password` by hand as a value that each rendering generates again.
        model.target.documents.iter_mut().for_each(|document| document.regenerated = vec!["password".to_owned()]);
        return model;
    }
    let (_, manifest) = example(rule).split_once("```yaml\n").unwrap();
    let setting = rule.documentation().split('`').find_map(|code| code.strip_prefix("availability: "));
    let availability = setting.map(|text| squall_api::manifest::typed(text).unwrap()).unwrap_or_default();
    let model =
        Model::new(target(manifest.strip_suffix("```").unwrap()), &Context { availability, ..Context::default() });
    if !matches!(rule.id, "refused" | "duplicate") {
        assert_eq!(model.problems, [], "the example of {rule} is invalid");
    }
    match rule.proof {
        Proof::Image => with_image(model, "Cmd: [server], User: app"),
        _ => model,
    }
}

/// Returns made-up check results that trigger `rule`. For most rules, [`worst_behaviors`] is enough.
fn symptoms(rule: Rule, model: &Model) -> Vec<Behavior> {
    let obstacle = |blocker| Obstacle { blocker, ..Obstacle::default() };
    let stalled = |blocker| Observation { stall: Some(obstacle(blocker)), ..Observation::default() };
    let (check, observation) = match rule.id {
        "never-works" => {
            let failure = StartFailure::NotReady(obstacle(Some(Blocker::Unschedulable)));
            return vec![Behavior { start_failure: Some(failure), ..Behavior::default() }];
        }
        "stuck" => (Check::Rollout, stalled(Some(Blocker::PodsRejected))),
        "lost-requests" => (Check::Rollout, losing(CauseKind::Gap, 9)),
        "bad-version" => (Check::Errors, losing(CauseKind::ErrorResponse, 9)),
        "node-failure" => (Check::NodeDies, losing(CauseKind::Fault, 9)),
        "stateful-set-undo" => (Check::NeverReady, stalled(None)),
        "host-port" | "anti-affinity" | "surge-room" => (Check::NoRoom, stalled(Some(Blocker::Unschedulable))),
        "quota" => (Check::Quota, stalled(None)),
        _ => return worst_behaviors(model),
    };
    assert!(check.applies(model, &model.workloads[0]), "{check} does not apply to the example of {rule}");
    vec![behavior([(check, observation)])]
}

fn found_rules(model: &Model, behaviors: &[Behavior]) -> BTreeSet<Rule> {
    let of_upgrade =
        Transition::of(model).map(|transition| rules::find_in_upgrade(&transition, behaviors, Check::ALL, &[]));
    rules::find(model, behaviors).iter().chain(of_upgrade.iter().flatten()).map(|finding| finding.rule).collect()
}

//! Tests of how findings are accepted, grouped, ranked and printed.

use squall_manifest_files::repository::Repository;
use squall_manifest_model::{Context, Model};
use squall_referee::evidence::CauseKind;

use super::problem::problems;
use super::*;
use crate::acceptance::accept;
use crate::check::Check;
use crate::engine::{Outcome, TargetOutcome};
use crate::fixtures::target;
use crate::observation::Observation;
use crate::observation::fixtures::{behavior, losing};
use crate::project::Project;
use crate::rules;

/// Returns the manifests of a server without a `preStop` hook or a PodDisruptionBudget. If `host` is not empty, they
/// include an Ingress.
fn app(name: &str, replicas: u32, host: &str) -> String {
    let server = "---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: NAME}, spec: {replicas: REPLICAS,
  selector: {matchLabels: {app: NAME}}, template: {metadata: {labels: {app: NAME}}, spec: {containers: [
    {name: main, image: nginx, ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: NAME}, spec: {selector: {app: NAME}, ports: [{port: 80}]}}
";
    let ingress = "---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: NAME}, spec: {rules: [{host: HOST, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: NAME, port: {number: 80}}}}]}}]}}
";
    let text = [server, if host.is_empty() { "" } else { ingress }].concat();
    text.replace("NAME", name).replace("REPLICAS", &replicas.to_string()).replace("HOST", host)
}

/// Returns the report of a made-up test. Each workload is down for 1 s in a rollout. In a drain, it is down for 13 s:
/// 1 s from the same cause as in the rollout, and 12 s from another cause.
fn report(manifests: &str, project: &str) -> Report {
    let project: Project = squall_api::manifest::typed(project).unwrap();
    let model = Model::new(target(manifests), &Context { availability: project.availability, ..Context::default() });
    let rollout = Observation { rate: 10, ..losing(CauseKind::EarlyEnd, 10) };
    let causes = [losing(CauseKind::Gap, 120).causes, rollout.causes.clone()].concat();
    let drain = Observation { causes, ..rollout.clone() };
    let behaviors = vec![behavior([(Check::Rollout, rollout), (Check::Drain, drain)]); model.workloads.len()];
    let mut findings = rules::find(&model, &behaviors);
    accept(&[], &model, &behaviors, &mut findings);
    let targets = vec![TargetOutcome { model, behaviors, findings, ..TargetOutcome::default() }];
    Report::new(&Outcome { targets, ..Outcome::default() }, &[], &Repository::default())
}

fn company() -> String {
    [app("wiki", 1, ""), app("shop", 1, "shop.example.com"), app("site", 2, "example.com")].concat()
}

fn outline(report: &Report) -> Vec<String> {
    let errors = problems(report).into_iter().filter(|problem| problem.first.fails());
    let lines = errors.map(|problem| {
        let names = problem.occurrences().map(|it| format!(" {}", it.subject()));
        let consequences = problem.consequences.iter().map(|it| format!(" +{}/{}", it.subject(), it.rule));
        format!("{}{}", problem.first.rule, String::from_iter(names.chain(consequences)))
    });
    lines.collect()
}

#[test]
fn public_site_comes_first_and_single_pods_come_last() {
    let report = report(&company(), "{}");
    assert_eq!(
        outline(&report),
        ["pre-stop site shop", "budget site", "replicas shop wiki +wiki/pre-stop +shop/budget +wiki/budget"]
    );
    assert!(report.sentence.starts_with("3 errors"), "{}", report.sentence);
}

#[test]
fn printed_line_accepts_the_single_pods_and_nothing_else() {
    let line = problems(&report(&company(), "{}")).iter().find_map(problem::Problem::accepting_line).unwrap();
    assert_eq!(outline(&report(&company(), &line)), ["pre-stop site", "budget site"]);
}

#[test]
fn last_matching_entry_decides_which_downtime_fails_the_test() {
    for (entries, expected) in [
        ("{mayBeDown: true}", ""),
        ("{mayBeDown: true, namespaces: [default], labels: {app: site}}", ""),
        ("{mayBeDown: true, namespaces: [default], labels: {app: wiki}}", "pre-stop budget"),
        ("{mayBeDown: true, workloads: []}", "pre-stop budget"),
        ("{mayBeDown: true}, {workloads: [default/site]}", "pre-stop budget"),
        ("{maxDowntime: {rollout: 1s}}", "budget"),
        ("{maxDowntime: {drain: 13s}}", "pre-stop"),
        ("{maxDowntime: {rollout: 1s, drain: 12s}}", "pre-stop budget +site/downtime"),
        ("{mayBeDown: true, maxDowntime: {rollout: 0s}}", "pre-stop +site/downtime"),
    ] {
        let report = report(&app("site", 2, ""), &format!("availability: [{entries}]"));
        assert_eq!(outline(&report).join(" ").replace(" site", ""), expected, "{entries}");
    }
}

#[test]
fn lasting_outage_comes_first_and_is_never_brief() {
    let broken = app("wiki", 1, "").replace("[{port: 80}]", "[{port: 80, targetPort: missing}]");
    let manifests = app("site", 2, "example.com") + &broken;
    for project in ["{}", "availability: [{mayBeDown: true}]"] {
        assert_eq!(outline(&report(&manifests, project))[0], "target-port wiki");
    }
}

#[test]
fn each_error_counts_only_its_own_losses() {
    let report = report(&app("site", 2, "example.com"), "{}");
    for page in [brief(&report, Terminal::default()), text(&report, Terminal::default())] {
        assert!(page.contains("in every rollout, users of example.com lose about 1 s of requests"), "{page}");
        assert!(page.contains("when nodes are drained, users of example.com lose about 12 s of requests"), "{page}");
    }
}

#[test]
fn wrapping_keeps_every_word_and_starts_no_command_of_a_ci_runner() {
    let mut report = report(&company(), "{}");
    report.warnings.push("::error::x ".repeat(20));
    let words = |page: &str| Vec::from_iter(page.split_whitespace().filter(|it| *it != "|").map(str::to_owned));
    for layout in [brief, text] {
        for columns in 60..=100 {
            let page = layout(&report, Terminal { columns: Some(columns), has_color: false });
            assert_eq!(words(&page), words(&layout(&report, Terminal::default())));
            assert!(page.lines().all(|line| !line.trim_start().starts_with("::")), "{page}");
            assert!(page.lines().all(|line| line.chars().count() <= columns || line.contains("::")), "{page}");
        }
    }
}

#[test]
fn finding_that_moved_to_another_rule_is_accepted_under_its_former_name() {
    let manifests = include_str!("../rules/replicas/cases/stateful-set-rollout.yaml");
    let project: Project = squall_api::manifest::typed("ignore: [{rule: lost-requests, reason: known}]").unwrap();
    let line = "lost-requests\tTARGET: StatefulSet default/shop\trollout/gap";
    for (ignores, line, fails) in [(&[][..], "", true), (&project.ignore, "", false), (&[], line, false)] {
        let model = Model::new(target(manifests), &Context::default());
        let behaviors = vec![behavior([(Check::Rollout, losing(CauseKind::Gap, 120))])];
        let mut findings = rules::find(&model, &behaviors);
        accept(ignores, &model, &behaviors, &mut findings);
        let line = line.replace("TARGET", &Repository::default().relative(&model.target.name));
        let baseline = crate::baseline::Baseline::parse(&format!("# squall test baseline, format 2\n{line}")).unwrap();
        let targets = vec![TargetOutcome { model, behaviors, findings, ..TargetOutcome::default() }];
        let mut outcome = Outcome { targets, ..Outcome::default() };
        baseline.apply(&mut outcome, &Repository::default());
        let finding = outcome.targets[0].findings.iter().find(|it| it.rule.id == "replicas").unwrap();
        assert_eq!(finding.fails(), fails, "{ignores:?} {line}");
    }
}

#[test]
fn error_that_the_old_version_has_too_is_named() {
    let mut report = report(&app("site", 2, "example.com"), "{}");
    report.findings.iter_mut().for_each(|finding| finding.status = FindingStatus::Existing);
    let page = brief(&report, Terminal::default());
    assert!(
        page.contains("EXISTING: pre-stop (site: pods exit while nodes still send them requests), budget"),
        "{page}"
    );
}

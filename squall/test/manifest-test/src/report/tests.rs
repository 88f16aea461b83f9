//! Tests of the output formats and the baseline.

use squall_lab::runner::Backend;
use squall_manifest_files::repository::Repository;
use squall_manifest_model::{Context, Model};
use squall_referee::evidence::CauseKind;

use super::*;
use crate::baseline::Baseline;
use crate::check::Check;
use crate::engine::{Outcome, TargetOutcome};
use crate::finding::{Comparison, Remedy};
use crate::fixtures::{GOOD, edited, target};
use crate::observation::fixtures::{behavior, client_losing, losing};
use crate::observation::{Behavior, ClientKind, Observation};
use crate::rules;

const NO_HOOK: [&str; 2] = ["lifecycle: {preStop: {sleep: {seconds: 5}}}", "tty: false"];
const HOSTILE: &str = r#"{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: "a\e[31m\n::error::<b>"}}"#;

/// Returns the outcome of a rollout in which each workload lost 22 requests because of `cause_kind`. With the fixes
/// applied, each workload still lost `after` requests.
fn outcome(text: &str, cause_kind: CauseKind, after: usize) -> Outcome {
    let model = Model::new(target(text), &Context::default());
    let behaviors: Vec<Behavior> =
        model.workloads.iter().map(|_| behavior([(Check::Rollout, losing(cause_kind, 22))])).collect();
    let mut findings = rules::find(&model, &behaviors);
    for finding in &mut findings {
        if let Remedy::Fix(fix) = &mut finding.remedy {
            fix.verification.comparisons = vec![Comparison { check: Check::Rollout, before: 22, after: Some(after) }];
        }
    }
    Outcome {
        targets: vec![TargetOutcome {
            model,
            backend: Backend::Simulation,
            behaviors,
            findings,
            ..TargetOutcome::default()
        }],
        ..Outcome::default()
    }
}

fn report(outcome: &Outcome) -> Report {
    Report::new(outcome, &[], &Repository::default())
}

fn formats(report: &Report) -> [String; 7] {
    let sarif = sarif(report, &Repository::default()).to_string();
    [
        text(report, Terminal::default()),
        brief(report, Terminal::default()),
        markdown(report),
        junit(report),
        html(report, &[].into()),
        sarif,
        serde_json::to_string(report).unwrap(),
    ]
}

#[test]
fn every_format_has_the_fix_and_the_skipped_workload_and_no_control_character() {
    let report = report(&outcome(&edited(&[NO_HOOK, ["+", HOSTILE]]), CauseKind::EarlyEnd, 0));
    for format in formats(&report) {
        assert!(format.contains("seconds: 5") && format.contains("no pod template"), "{format}");
        assert!(
            !format.contains('\u{1b}') && !format.lines().any(|line| line.trim_start().starts_with("::")),
            "{format}"
        );
    }
    assert_eq!(
        text(&report, Terminal::default()).lines().last(),
        Some("FAIL: 1 error, 1 with a verified fix; 1 workload tested in 1 check; 1 skipped (0 s)")
    );
}

#[test]
fn text_and_sarif_refer_to_the_page_of_the_rule() {
    let report = report(&outcome(&edited(&[NO_HOOK]), CauseKind::EarlyEnd, 0));
    let reference = "test --explain pre-stop (docs/reference/rules/pre-stop.md)";
    assert!(text(&report, Terminal::default()).contains(reference), "{}", text(&report, Terminal::default()));
    let sarif = sarif(&report, &Repository::default());
    let rules = sarif["runs"][0]["tool"]["driver"]["rules"].as_array().unwrap();
    let help = &rules.iter().find(|rule| rule["id"] == "pre-stop").unwrap()["help"];
    assert!(help["text"].as_str().unwrap().contains(reference), "{help}");
    assert!(help["markdown"].as_str().unwrap().contains("## Failing example"), "{help}");
}

#[test]
fn fix_that_only_reduces_the_symptom_is_not_offered() {
    let outcome = outcome(&edited(&[NO_HOOK]), CauseKind::EarlyEnd, 19);
    let text = text(&report(&outcome), Terminal::default());
    assert!(
        text.contains("could not verify it (failed requests without → with it: rollout 22 → 19)")
            && !text.contains("FIX"),
        "{text}"
    );
    assert!(!fixed_manifests(&outcome).contains("preStop"));
}

#[test]
fn harmful_fix_is_not_offered_and_the_harm_is_named() {
    let mut outcome = outcome(&edited(&[NO_HOOK]), CauseKind::EarlyEnd, 0);
    let Remedy::Fix(fix) = &mut outcome.targets[0].findings[0].remedy else { panic!("no fix") };
    fix.verification.regressions.push("drain: the drain is blocked".to_owned());
    let text = text(&report(&outcome), Terminal::default());
    assert!(
        text.contains("makes something else worse (drain: the drain is blocked)") && !text.contains("FIX"),
        "{text}"
    );
}

#[test]
fn row_gives_the_share_the_outage_and_the_seeds() {
    let mut outcome = outcome(&edited(&[NO_HOOK]), CauseKind::EarlyEnd, 0);
    let down = Observation { outage: std::time::Duration::from_secs(12), ..losing(CauseKind::Gap, 120) };
    outcome.targets[0].behaviors[0] =
        behavior([losing(CauseKind::Gap, 0), down, losing(CauseKind::Gap, 3)].map(|trial| (Check::Drain, trial)));
    let report = report(&outcome);
    for format in [text(&report, Terminal::default()), markdown(&report), junit(&report), html(&report, &[].into())] {
        assert!(format.contains("120 of 1000 requests (12.0%) at 10/s, 12 s outage, 2 of 3 seeds"), "{format}");
        assert!(format.contains("simulation with seed 0"), "{format}");
    }
}

#[test]
fn losses_of_an_additional_client_are_shown_in_every_table_and_on_the_line_of_a_passing_workload() {
    let mut outcome = outcome(GOOD, CauseKind::Fault, 0);
    outcome.targets[0].behaviors[0] =
        behavior([(Check::Rollout, client_losing(ClientKind::Kept, CauseKind::CutShort, 2))]);
    let report = report(&outcome);
    for format in [text(&report, Terminal::default()), markdown(&report), html(&report, &[].into())] {
        assert!(format.contains("kept connections") && format.contains("2 of 1000 requests"), "{format}");
    }
    let row = serde_json::to_value(&report.workloads[0].rows[0]).unwrap();
    assert!(row["lost"] == 0 && row["clients"][0]["client"] == "kept" && row["clients"][0]["lost"] == 2, "{row}");
}

#[test]
fn each_workload_gets_its_own_patch() {
    let web = edited(&[NO_HOOK]);
    let text = text(
        &report(&outcome(&format!("{web}---\n{}", web.replace("web", "cart")), CauseKind::EarlyEnd, 0)),
        Terminal::default(),
    );
    assert!(text.contains("- name: web\n") && text.contains("- name: cart\n"), "{text}");
}

#[test]
fn run_without_tested_workload_or_with_warning_is_inconclusive() {
    let untested = report(&outcome(HOSTILE, CauseKind::Fault, 0));
    assert_eq!(untested.verdict, Verdict::Inconclusive);
    assert_eq!(sarif(&untested, &Repository::default())["runs"][0]["invocations"][0]["executionSuccessful"], false);
    assert!(junit(&untested).contains("<error "));
    let good = || outcome(GOOD, CauseKind::Fault, 0);
    assert_eq!(report(&good()).verdict, Verdict::Pass);
    assert_eq!(report(&Outcome { warnings: vec!["busy".to_owned()], ..good() }).verdict, Verdict::Inconclusive);
}

#[test]
fn accepted_finding_hides_no_other() {
    let repository = Repository::default();
    let verdict = |baseline: &str, mut outcome: Outcome| {
        Baseline::parse(baseline).unwrap().apply(&mut outcome, &repository);
        report(&outcome).verdict
    };
    let known = || outcome(&edited(&[NO_HOOK]), CauseKind::EarlyEnd, 0);
    let baseline = Baseline::of(&known(), &repository).to_text();
    assert_eq!(baseline, "# squall test baseline, format 3\npre-stop\tk8s.yaml: Deployment default/web\tno-hook\n");
    assert_eq!(verdict(&baseline.replace('\n', "\r\n"), known()), Verdict::Pass);
    let recreate = edited(&[NO_HOOK, ["replicas: 3", "replicas: 3\n  strategy: {type: Recreate}"]]);
    assert_eq!(verdict(&baseline, outcome(&recreate, CauseKind::Gap, 0)), Verdict::Fail);
    assert_eq!(verdict("web: rollout\n", known()), Verdict::Pass, "format 1");
    assert_eq!(verdict("web: drain\n", known()), Verdict::Fail, "format 1");
    assert!(Baseline::parse("# squall test baseline, format 4\n").is_err());
}

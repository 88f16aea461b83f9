//! Tests of what the Markdown summary and the HTML report show first.

use super::*;
use crate::finding::Severity;
use crate::rule::Rule;

fn finding(message: &str, severity: Severity, status: FindingStatus) -> FindingReport {
    FindingReport {
        rule: Rule::named("selector"),
        severity,
        status,
        standing: None,
        reason: None,
        target: "shop".to_owned(),
        workload: None,
        object: "Service web".to_owned(),
        file: "web.yaml".to_owned(),
        line: 7,
        message: message.to_owned(),
        details: Vec::new(),
        checks: Vec::new(),
        basis: "the manifests".to_owned(),
        fix: None,
        decision: None,
        id: String::new(),
        impact: impact::Impact::default(),
        source: None,
        log: Vec::new(),
        is_conditional: false,
    }
}

fn error_with_edits(edits: Vec<EditReport>) -> FindingReport {
    let fix =
        FixReport { yaml: "the: patch\n".to_owned(), verified: "3 → 0".to_owned(), edits, ..FixReport::default() };
    FindingReport { fix: Some(fix), ..finding("new error", Severity::Error, FindingStatus::New) }
}

fn edit(diff: Option<&str>) -> EditReport {
    EditReport {
        file: "values.yaml".to_owned(),
        instruction: "set in values.yaml".to_owned(),
        yaml: "the: value\n".to_owned(),
        diff: diff.map(str::to_owned),
    }
}

#[test]
fn verdict_and_new_errors_come_before_everything_else() {
    let report = Report {
        verdict: Verdict::Fail,
        change: Some(ChangeReport {
            from: "origin/main".to_owned(),
            unchanged: vec!["cart".to_owned()],
            ..ChangeReport::default()
        }),
        findings: vec![
            finding("old error", Severity::Error, FindingStatus::Existing),
            finding("new advice", Severity::Advice, FindingStatus::New),
            error_with_edits(Vec::new()),
        ],
        ..Report::default()
    };
    let order = ["FAIL", "origin/main", "Introduced", "new error", "the: patch", "new advice", "old error"];
    for page in [markdown(&report), html(&report, &[].into())] {
        assert!(order.map(|text| page.find(text).expect(text)).is_sorted(), "{page}");
    }
}

#[test]
fn only_a_complete_test_is_green() {
    let change = Some(ChangeReport { unchanged: vec!["cart".to_owned()], ..ChangeReport::default() });
    for (coverage, is_green) in [(Coverage::Complete, true), (Coverage::Partial, false)] {
        let report = Report { verdict: Verdict::Pass, coverage, change: change.clone(), ..Report::default() };
        let page = markdown(&report);
        assert_eq!(page.contains('✅'), is_green);
        assert!(page.contains("1 unchanged") && !page.contains("cart"), "{page}");
        assert_eq!(html(&report, &[].into()).contains(r#"class="verdict pass""#), is_green);
    }
}

#[test]
fn fix_is_shown_once_in_its_most_direct_form() {
    let forms = ["+the: diff", "the: value", "the: patch"];
    let edits = [vec![edit(Some("@@ -0,0 +1 @@\n+the: diff\n"))], vec![edit(None)], Vec::new()];
    for (edits, expected) in edits.into_iter().zip(forms) {
        let report = Report { findings: vec![error_with_edits(edits)], ..Report::default() };
        for page in [markdown(&report), html(&report, &[].into())] {
            assert!(forms.into_iter().filter(|form| page.contains(form)).eq([expected]), "{page}");
        }
    }
}

#[test]
fn huge_report_fits_in_a_github_comment_and_keeps_every_section() {
    let error = error_with_edits(vec![edit(Some(&"+한\n".repeat(2_000)))]);
    let report = Report {
        sentence: "|".repeat(100_000),
        findings: (0..2_000).map(|number| FindingReport { message: number.to_string(), ..error.clone() }).collect(),
        untested: vec!["Job migrate".to_owned(); 5_000],
        warnings: vec!["busy".to_owned(); 5_000],
        method: vec!["simulation".to_owned()],
        ..Report::default()
    };
    let page = markdown(&report);
    assert!(page.len() < 65_536, "{} bytes", page.len());
    for text in ["block is truncated", "More findings", "more did not fit", "Job migrate", "Method: simulation"] {
        assert!(page.contains(text), "{text}");
    }
    assert_eq!(page.matches("```diff\n").count(), page.matches("\n```\n").count());
}

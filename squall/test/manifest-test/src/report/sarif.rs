//! The report as SARIF 2.1.0. With this format, a site such as GitHub can show each finding at its line.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use squall_manifest_files::repository::Repository;

use super::data::{FindingReport, Report, Verdict};
use super::repository_files::{RepositoryFiles, Source};
use super::text::explanation;
use crate::finding::Severity;
use crate::manual;
use crate::rule::Rule;

/// The SARIF rule ID for workloads that were not tested.
const NOT_TESTED: &str = "not-tested";

/// Returns the report as SARIF. Every location is a file in the repository. Paths are relative to the repository's
/// root.
///
/// Only new findings become SARIF results. SARIF can mark a result as suppressed, but GitHub opens an alert for it
/// regardless.
#[must_use]
pub fn sarif(report: &Report, repository: &Repository) -> Value {
    let files = RepositoryFiles::new(repository, report.change.as_ref().map(|change| change.from.as_str()));
    let finding_result = |finding: &FindingReport| {
        let subject = finding.workload.as_ref().unwrap_or(&finding.object);
        let headline =
            if subject.is_empty() { finding.message.clone() } else { format!("{subject}: {}", finding.message) };
        let text = [headline].into_iter().chain(explanation(finding)).collect::<Vec<_>>().join("\n");
        let level = if finding.severity == Severity::Error { "error" } else { "warning" };
        let source = Source { file: &finding.file, line: finding.line, target: Some(&finding.target) };
        let mut result = result(finding.rule.id(), level, &text, source, &files);
        result["partialFingerprints"] = json!({"squall/v1": finding.id});
        result
    };
    // A mistake in a file that several targets share needs only one annotation.
    let mut seen = BTreeSet::new();
    let open = report.findings.iter().filter(|finding| finding.is_open());
    let findings = open.filter(|it| it.workload.is_some() || seen.insert(it.headline())).map(finding_result);
    let skipped = report.skipped.iter().map(|skipped| {
        let text = format!("{} was not tested: {}", skipped.what, skipped.reason);
        result(NOT_TESTED, "note", &text, Source { file: &skipped.file, line: skipped.line, target: None }, &files)
    });
    let rules = Rule::ALL.iter().map(|rule| rule_descriptor(*rule));
    let rules = rules.chain([descriptor(
        NOT_TESTED,
        "A workload, chart or overlay was not tested.",
        "See the reason in the message.",
    )]);
    let is_inconclusive = report.verdict == Verdict::Inconclusive;
    let problems =
        (is_inconclusive && report.warnings.is_empty()).then_some(&report.sentence).into_iter().chain(&report.warnings);
    let notifications: Vec<Value> = problems.map(|text| json!({"level": "error", "message": message(text)})).collect();
    let mut properties = json!({"method": report.method, "seed": report.seed});
    if !report.containers.is_empty() {
        properties["containers"] = json!(report.containers);
        properties["realRuns"] = json!(report.real_runs);
    }
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "properties": properties,
            "tool": {"driver": {"name": "Squall", "version": env!("CARGO_PKG_VERSION"), "rules": rules.collect::<Vec<_>>()}},
            "invocations": [{"executionSuccessful": notifications.is_empty(), "toolExecutionNotifications": notifications}],
            "results": findings.chain(skipped).collect::<Vec<_>>(),
        }],
    })
}

/// Returns one entry of the SARIF `results` list.
///
/// GitHub rejects a whole upload if one result has no location. If `source` is not a file in the repository, the result
/// therefore points to a related file, and its message names the real source.
fn result(rule: &str, level: &str, text: &str, source: Source<'_>, files: &RepositoryFiles<'_>) -> Value {
    let (file, line, text) = match files.exact(source.file) {
        Some(file) => (Some(file), source.line.max(1), text.to_owned()),
        None => (files.substitute(source), 1, format!("{text}\nSource: {}:{}", source.file, source.line.max(1))),
    };
    let location = |file: PathBuf| {
        let physical = json!({"artifactLocation": {"uri": uri(&file)}, "region": {"startLine": line}});
        json!({"physicalLocation": physical})
    };
    json!({"ruleId": rule, "level": level, "message": message(&text), "locations": Vec::from_iter(file.map(location))})
}

/// Describes a rule, with its whole manual page as the help. `helpUri` is omitted because it must be an absolute URI,
/// and the manual has no fixed address.
fn rule_descriptor(rule: Rule) -> Value {
    let reference = manual::rule_reference(rule);
    let mut descriptor = descriptor(rule.id(), rule.problem(), rule.remedy());
    descriptor["help"] = json!({
        "text": format!("{} See: {reference}", rule.remedy()),
        "markdown": format!("{}\nSee: `{reference}`\n", manual::rule_page(rule)),
    });
    descriptor
}

fn descriptor(id: &str, problem: &str, remedy: &str) -> Value {
    json!({
        "id": id,
        "shortDescription": {"text": problem},
        "fullDescription": {"text": format!("{problem} {remedy}")},
        "help": {"text": remedy, "markdown": remedy},
    })
}

/// Returns a SARIF message. Braces and brackets are escaped, because SARIF reads them as placeholders and links.
fn message(text: &str) -> Value {
    json!({"text": text.replace('{', "{{").replace('}', "}}").replace("](", "\\](")})
}

fn uri(path: &Path) -> String {
    const ENCODED: &percent_encoding::AsciiSet = &squall_api::url::RESERVED.remove(b'/');
    percent_encoding::percent_encode(path.as_os_str().as_encoded_bytes(), ENCODED).to_string()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::report::{ChangeReport, FindingStatus, SkippedReport};

    fn finding(file: &str, target: &str, status: FindingStatus) -> FindingReport {
        FindingReport {
            impact: crate::report::impact::Impact::default(),
            source: None,
            log: Vec::new(),
            is_conditional: false,
            rule: Rule::named("pre-stop"),
            severity: Severity::Error,
            status,
            standing: None,
            reason: None,
            target: target.to_owned(),
            workload: None,
            object: String::new(),
            file: file.to_owned(),
            line: 7,
            message: file.to_owned(),
            details: Vec::new(),
            checks: Vec::new(),
            basis: String::new(),
            fix: None,
            decision: None,
            id: String::new(),
        }
    }

    /// Creates files in a directory whose subdirectory `repo` is a repository.
    fn directory_with(files: &[&str]) -> tempfile::TempDir {
        let directory = tempfile::tempdir().unwrap();
        for file in files.iter().chain(&["repo/.git/a.yaml", "outside.yaml"]).map(|file| directory.path().join(file)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        directory
    }

    fn results(report: &Report, working_directory: &Path) -> Vec<Value> {
        sarif(report, &Repository::containing(working_directory))["runs"][0]["results"].as_array().unwrap().clone()
    }

    fn location(result: &Value) -> String {
        let location = &result["locations"][0]["physicalLocation"];
        format!("{}:{}", location["artifactLocation"]["uri"].as_str().unwrap(), location["region"]["startLine"])
    }

    #[test]
    fn only_new_findings_are_results() {
        use FindingStatus::{Existing, Ignored, Known, New};
        let directory = directory_with(&["repo/a.yaml"]);
        for (status, expected) in [(New, 1), (Known, 0), (Existing, 0), (Ignored, 0)] {
            let report = Report { findings: vec![finding("a.yaml", ".", status)], ..Report::default() };
            assert_eq!(results(&report, &directory.path().join("repo")).len(), expected, "{status:?}");
        }
    }

    #[test]
    fn every_location_is_a_file_of_the_repository() {
        let directory = directory_with(&[
            "repo/k8s/app/a.yaml",
            "repo/k8s/app/my web.yaml",
            "repo/k8s/chart/Chart.yaml",
            "repo/k8s/chart/templates/a.yaml",
            "repo/k8s/prod/a.yaml",
            "repo/k8s/prod/kustomization.yaml",
            "repo/k8s/shop/README.md",
            "repo/k8s/shop/web.yml",
        ]);
        let working_directory = directory.path().join("repo/k8s");
        symlink("../../outside.yaml", working_directory.join("leaves.yaml")).unwrap();
        symlink("app", working_directory.join("linked")).unwrap();
        for (file, target, expected) in [
            ("app/my web.yaml", "app", "k8s/app/my%20web.yaml:7"),
            ("linked/a.yaml", "linked", "k8s/app/a.yaml:7"),
            // The old version: a file that still exists, and deleted files and directories.
            ("origin/main:k8s/app/my web.yaml", "app", "k8s/app/my%20web.yaml:1"),
            ("origin/main:k8s/shop/gone.yaml", ".", "k8s/shop/web.yml:1"),
            ("origin/main:k8s/chart/templates/gone.yaml", "chart", "k8s/chart/Chart.yaml:1"),
            ("origin/main:k8s/gone/a.yaml", "prod", "k8s/prod/kustomization.yaml:1"),
            ("origin/main:gone/a.yaml", "../gone", "k8s/app/a.yaml:1"),
            ("cluster:deployment/web", "shop/web.yml", "k8s/shop/web.yml:1"),
            ("cluster:deployment/web", "shop", "k8s/shop/web.yml:1"),
            ("STDIN", "STDIN", "k8s/app/a.yaml:1"),
            ("https://example.com/a.yaml", "prod", "k8s/prod/kustomization.yaml:1"),
            ("../../outside.yaml", "../../outside.yaml", "k8s/app/a.yaml:1"),
            ("leaves.yaml", "leaves.yaml", "k8s/app/a.yaml:1"),
            ("../.git/a.yaml", "../.git", "k8s/app/a.yaml:1"),
            ("chart", "chart", "k8s/chart/Chart.yaml:1"),
        ] {
            let report = Report {
                change: Some(ChangeReport {
                    from: "origin/main".to_owned(),
                    unchanged: Vec::new(),
                    ..ChangeReport::default()
                }),
                findings: vec![finding(file, target, FindingStatus::New)],
                skipped: vec![SkippedReport { file: file.into(), line: 7, what: "a".into(), reason: "b".into() }],
                ..Report::default()
            };
            let results = results(&report, &working_directory);
            assert_eq!((location(&results[0]).as_str(), results.len()), (expected, 2), "{file}");
            for result in &results {
                let location = location(result).replace("%20", " ");
                let (path, line) = location.split_once(':').unwrap();
                assert!(directory.path().join("repo").join(path).is_file(), "{result}");
                let names_source = result["message"]["text"].as_str().unwrap().ends_with(&format!("Source: {file}:7"));
                assert_eq!(names_source, line == "1", "{result}");
            }
        }
    }

    #[test]
    fn repository_without_manifests_has_a_location_if_it_has_any_file() {
        let report = Report { findings: vec![finding("STDIN", "STDIN", FindingStatus::New)], ..Report::default() };
        let result = |files: &[&str]| results(&report, &directory_with(files).path().join("repo")).remove(0);
        assert_eq!(location(&result(&["repo/src/main.go"])), "src/main.go:1");
        assert_eq!(result(&[])["locations"], json!([]));
    }

    #[test]
    fn messages_are_escaped() {
        assert_eq!(message("{a: {b: 1}}")["text"], "{{a: {{b: 1}}}}");
    }
}

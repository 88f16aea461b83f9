//! Tests how `squall test` reads the repositories of Flux, Argo CD and helmfile, with real Helm and kustomize. The cases
//! are in `squall/tests/gitops`.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;

use super::checkout::Checkout;

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/gitops");

/// Runs each case of a file in an empty repository. A case starts with `## `, and the text before the first one is shared.
fn run_cases(file: &str) {
    let text = fs::read_to_string(format!("{DIRECTORY}/{file}")).unwrap();
    let (shared, cases) = text.split_once("\n## ").unwrap();
    let checkout = Checkout::new();
    let mut failures = Vec::new();
    for case in cases.split("\n## ") {
        let output = checkout.run(&format!(". '{DIRECTORY}/functions.sh'\n{shared}\n# {case}"));
        if !output.status.success() {
            failures.push(format!("{}\n{}", case.lines().next().unwrap(), String::from_utf8_lossy(&output.stderr)));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn settings_of_flux_and_argo_cd_are_applied() {
    run_cases("settings.sh");
}

#[test]
fn baselines_are_written_on_request_and_migrated() {
    run_cases("baselines.sh");
}

#[test]
fn fixes_leave_unchanged_targets_alone() {
    run_cases("fixes.sh");
}

#[test]
fn application_sets_are_expanded() {
    run_cases("application-sets.sh");
}

#[test]
fn objects_that_lose_their_owner_are_reported() {
    run_cases("owners.sh");
}

#[test]
fn commands_run_only_if_allowed() {
    run_cases("commands.sh");
}

#[test]
fn helmfiles_are_rendered() {
    if squall_tests::require("helmfile", Checkout::new().run("command -v helmfile").status.success()) {
        run_cases("helmfile.sh");
    }
}

#[test]
fn environments_are_the_unit() {
    run_cases("environments.sh");
}

#[test]
fn deployed_form_is_rendered() {
    run_cases("rendering.sh");
}

#[test]
fn refusals_of_deploy_tools_are_errors() {
    run_cases("refusals.sh");
}

#[test]
fn custom_objects_are_understood() {
    run_cases("operators.sh");
}

#[test]
fn cluster_is_a_source_of_the_environment() {
    run_cases("cluster.sh");
}

#[test]
fn remote_sources_are_fetched() {
    let has_servers = Checkout::new().run("hash docker-registry python3").status.success();
    if squall_tests::require("docker-registry and Python", has_servers) {
        run_cases("fetch.sh");
    }
}

#[test]
fn green_means_tested() {
    run_cases("coverage.sh");
}

#[test]
fn change_answers_only_for_what_it_makes_worse() {
    run_cases("verdicts.sh");
}

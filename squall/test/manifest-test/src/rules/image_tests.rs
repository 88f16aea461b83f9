//! Tests what the rules conclude from the configuration and the files of an image. More cases are in
//! `tables/images.yaml`.

use squall_lab::runner::measurement::{ContainerTrace, Failure};
use squall_manifest_files::change;
use squall_manifest_model::{Measured, Model};

use crate::finding::{Finding, Remedy};
use crate::fixtures::{model, with_image, worst_behaviors};
use crate::rule::Rule;
use crate::rules;

const RULES: [Rule; 6] = [
    super::missing_program::RULE,
    super::hook_program::RULE,
    super::run_as_non_root::RULE,
    super::file_capability::RULE,
    super::shell_signal::RULE,
    super::never_works::RULE,
];

/// Returns a model with one container. The container has the given `fields`, and its image has the configuration
/// `config`.
fn inspected(config: &str, fields: &str) -> Model {
    let text = format!(
        "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{selector: {{matchLabels: {{a: b}}}}, \
         template: {{metadata: {{labels: {{a: b}}}}, spec: {{volumes: [{{name: v, emptyDir: {{}}}}], \
         containers: [{{name: web, image: 'shop/web:1', {fields}}}]}}}}}}}}"
    );
    with_image(model(&text), config)
}

fn findings(model: &Model) -> Vec<Finding> {
    let mut findings = rules::find(model, &worst_behaviors(model));
    findings.retain(|finding| RULES.contains(&finding.rule));
    findings
}

fn found(model: &Model) -> String {
    findings(model).iter().map(|finding| finding.rule.id()).collect::<Vec<_>>().join(" ")
}

#[test]
fn proposed_changes_remove_their_findings() {
    let config = "Cmd: [server], User: app";
    for fields in [
        "securityContext: {runAsNonRoot: true}",
        "securityContext: {capabilities: {drop: [ALL], add: [CHOWN]}}",
        "command: [sh, -c, 'server -g \"daemon off;\"']",
        "command: [sh, -c], args: ['cd / && server']",
    ] {
        let before = inspected(config, fields);
        let Remedy::Decision { changes, .. } = &findings(&before)[0].remedy else { panic!("{fields}") };
        let mut documents = before.target.documents.clone();
        change::apply_all(changes, &mut documents);
        assert_eq!(found(&with_image(model(&documents[0].json.to_string()), config)), "", "{fields}");
    }
}

#[test]
fn container_that_really_exits_clears_its_shell() {
    let mut model = inspected("Cmd: [/forks.sh]", "");
    let measured = Measured::new(&ContainerTrace::default(), &model.workloads[0]);
    model.set_measurements([(0, Ok([("web".to_owned(), measured)].into()))]);
    assert_eq!(found(&model), "");
}

#[test]
fn failed_start_is_a_finding_only_if_the_manifest_explains_it() {
    for (is_read_only, line, expected) in [
        (true, "mkdir() failed (30: Read-only file system)", "never-works"),
        (false, "mkdir() failed (30: Read-only file system)", ""),
        (true, "host not found", ""),
        (true, "sysctl: setting key: Read-only file system", ""),
    ] {
        let mut model =
            inspected("Cmd: [server]", &format!("securityContext: {{readOnlyRootFilesystem: {is_read_only}}}"));
        let failure = Failure { log: vec![line.to_owned()], exited: Some("web".to_owned()), ..Failure::default() };
        model.set_measurements([(0, Err(failure))]);
        assert_eq!(found(&model), expected, "{line}");
    }
}

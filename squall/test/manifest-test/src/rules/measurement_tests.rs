//! Tests what the rules conclude from the measurement of real containers.

use std::time::Duration;

use squall_lab::runner::measurement::{ContainerTrace, Exit, FailedJob, Failure};
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_model::{Measured, Model};

use crate::finding::Severity::{self, Advice, Error};
use crate::fixtures::{model, upgraded, with_image};
use crate::observation::Behavior;
use crate::rules;

const SECRET: &str = "env: [{name: A, valueFrom: {secretKeyRef: {name: cloud, key: token}}}]";

fn worker(fields: &str) -> String {
    format!(
        "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{selector: {{matchLabels: {{a: b}}}}, \
         template: {{metadata: {{labels: {{a: b}}}}, spec: {{containers: [{{name: web, image: 'shop/web:1', {fields}}}]}}}}}}}}"
    )
}

fn with_hook(image: &str, fields: &str) -> String {
    format!(
        "{}\n---\n{{apiVersion: v1, kind: Pod, metadata: {{name: migrate, annotations: {{helm.sh/hook: pre-upgrade}}}}, \
         spec: {{restartPolicy: Never, containers: [{{name: a, image: '{image}', {fields}}}]}}}}",
        worker(""),
    )
}

/// Returns the model of an upgrade in which the workload of both versions works.
fn working(old: &str, new: &str) -> Model {
    let mut model = with_image(upgraded(old, new, DeployTool::HELM), "Cmd: [nginx]");
    model.set_measurements([(0, Ok([].into()))]);
    let old = model.old_version_mut().unwrap();
    old.target.tool = DeployTool::HELM;
    old.set_measurements([(0, Ok([].into()))]);
    model
}

fn severity(model: &Model, rule: &str) -> Option<Severity> {
    rules::find(model, &[Behavior::default()]).iter().find(|one| one.rule.id() == rule).map(|one| one.severity)
}

fn measured(fields: &str, trace: &ContainerTrace) -> Model {
    let mut model = with_image(model(&worker(fields)), "Cmd: [server]");
    let measured = Measured::new(trace, &model.workloads[0]);
    model.set_measurements([(0, Ok([("web".to_owned(), measured)].into()))]);
    model
}

#[test]
fn broken_version_is_an_error_unless_it_lacks_more_than_the_old_one() {
    for (old, new, expected) in [
        ("", worker(""), Some(Error)),
        (SECRET, worker(SECRET), Some(Error)),
        ("", with_hook("shop/web:1", ""), Some(Error)),
        ("", worker(SECRET), None),
        (SECRET, worker(&SECRET.replace("token", "other")), None),
        ("", with_hook("shop/unselected:1", ""), None),
    ] {
        let mut model = working(&worker(old), &new);
        model.set_measurements([(0, Err(Failure::default()))]);
        assert_eq!(severity(&model, "never-works"), expected, "{new}");
        model.old_version_mut().unwrap().set_measurements([(0, Err(Failure::default()))]);
        assert_eq!(severity(&model, "never-works"), None, "{new}");
    }
}

#[test]
fn failed_hook_is_an_error_unless_the_test_cluster_may_be_the_cause() {
    for (old, new, log, expected) in [
        ("", "", "syntax error", Some(Error)),
        (SECRET, SECRET, "syntax error", Some(Error)),
        ("", SECRET, "bad token", None),
        ("", "", "curl: (6) Could not resolve host: chat.example", None),
    ] {
        let mut model = working(&with_hook("shop/web:1", old), &with_hook("shop/web:1", new));
        let job = FailedJob {
            namespace: "default".into(),
            name: "migrate".into(),
            log: vec![log.into()],
            ..FailedJob::default()
        };
        model.failed_jobs.push(job.clone());
        assert_eq!(severity(&model, "unfinished-work"), expected, "{new} {log}");
        model.old_version_mut().unwrap().failed_jobs.push(job);
        assert_eq!(severity(&model, "unfinished-work"), None, "{new} {log}");
    }
}

#[test]
fn measured_start_is_compared_with_the_probe_that_kills() {
    let liveness = "livenessProbe: {tcpSocket: {port: 80}}";
    let both = format!("{liveness}, startupProbe: {{tcpSocket: {{port: 80}}, failureThreshold: 6}}");
    for (fields, seconds, expected) in [
        (liveness, 20, None),
        (liveness, 27, Some(Advice)),
        (liveness, 33, Some(Error)),
        (&both, 33, None),
        (&both, 63, Some(Error)),
        ("", 63, None),
    ] {
        let trace = ContainerTrace { probed_start: Some(Duration::from_secs(seconds)), ..ContainerTrace::default() };
        assert_eq!(severity(&measured(fields, &trace), "startup"), expected, "{fields} {seconds}");
    }
}

#[test]
fn measured_stop_is_compared_with_the_rest_of_the_grace_period() {
    for (fields, exit, seconds, expected) in [
        ("", Exit::Never, 30, Some(Advice)),
        ("", Exit::UnderLoad, 20, None),
        ("lifecycle: {preStop: {sleep: {seconds: 15}}}", Exit::UnderLoad, 20, Some(Advice)),
        ("lifecycle: {preStop: {exec: {command: [server, stop]}}}", Exit::Never, 30, None),
    ] {
        let trace = ContainerTrace { exit, runs_for: Duration::from_secs(seconds), ..ContainerTrace::default() };
        assert_eq!(severity(&measured(fields, &trace), "unfinished-work"), expected, "{fields} {seconds}");
    }
}

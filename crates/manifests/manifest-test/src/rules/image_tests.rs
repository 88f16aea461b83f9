//! Tests what the rules conclude from the configuration and the files of an image.

use squall_lab::runner::measurement::{ContainerTrace, Failure};
use squall_manifest_files::change;
use squall_manifest_model::{Measured, Model, Shutdown};

use crate::finding::{Finding, Remedy};
use crate::fixtures::{edited, model, with_image, worst_behaviors, yaml};
use crate::rule::Rule;
use crate::{rules, verification};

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
fn shell_is_reported_only_if_it_certainly_stays_without_a_handler() {
    let staying = [
        "sh, -c, server",
        "sh, -c, 'server bundle exec puma'",
        "sh, -c, 'exec 2>&1; server'",
        "sh, -c, 'echo exec it; server # no trap'",
        "bash, -c, 'server|server'",
        "bash, -c, 'server | server'",
        "bash, -euo, pipefail, -c, 'server 2>&1'",
        "ash, -c, 'server & wait'",
        "ash, -c, 'while true; do server; done'",
        "/forks.sh, server",
        "/copied/sh, -c, server",
        "npm, start",
        "/execs.sh, npm, run, --silent, start",
        "tini, --, npm, start",
        "bash, /forks.sh, server",
        "/execs.sh, sh, -c, server",
        "tini, --, sh, -c, server",
        "/execs.sh, tini, --, /forks.sh, server",
    ];
    let others = [
        "server",
        "sh",
        "npm, run, direct",
        "npm, run, missing",
        "sh, -c, 'cd / && exec server'",
        "sh, -c, 'if true; then exec server; fi'",
        "sh, -c, 'trap exit TERM; server & wait'",
        "sh, -c, '. /library.sh; main'",
        "sh, -c, '$(START)'",
        "sh, -lc, server",
        "bash, -c, server",
        "bash, -c, 'cd /; server'",
        "ash, -c, 'server \"a | b\" 2>&1'",
        "/execs.sh, server",
        "tini, --, server",
        "/loops.sh, a",
    ];
    for (commands, expected) in [(&staying[..], "shell-signal"), (&others, "")] {
        for command in commands {
            assert_eq!(found(&inspected(&format!("Cmd: [{command}]"), "")), expected, "{command}");
        }
    }
    for fields in
        ["volumeMounts: [{name: v, mountPath: /forks.sh}]", "lifecycle: {preStop: {exec: {command: [server]}}}"]
    {
        assert_eq!(found(&inspected("Cmd: [/forks.sh]", fields)), "", "{fields}");
    }
}

#[test]
fn program_is_missing_only_if_nothing_can_supply_it() {
    let probe = |command: &str| format!("livenessProbe: {{exec: {{command: [{command}]}}}}");
    let mount = |path: &str| format!("volumeMounts: [{{name: v, mountPath: {path}}}]");
    for (fields, expected) in [
        ("command: [/etc/passwd]".to_owned(), "missing-program"),
        ("command: [/windows.sh]".to_owned(), "missing-program"),
        ("command: [./server], workingDir: /bin".to_owned(), ""),
        ("command: [/linked]".to_owned(), ""),
        ("command: ['$(PROGRAM)']".to_owned(), ""),
        ("env: [{name: PATH, value: /opt}]".to_owned(), "missing-program"),
        ("env: [{name: PATH, value: '/opt:$(MORE)'}]".to_owned(), ""),
        (format!("command: [/tools/run], {}", mount("/tools/")), ""),
        (format!("command: [/tools/run], {}", mount("/tool")), "missing-program"),
        (format!("{}, {}", probe("/usr/bin/curl"), mount("/bin/curl")), ""),
        (probe("sh, -c, 'curl localhost || exit 1'"), "missing-program"),
        (probe("sh, -c, 'curl localhost || server'"), ""),
        (probe("sh, -c, 'test -e /ready'"), ""),
        (probe("ash, -c, 'wget localhost'"), ""),
        (probe("/tmp/check"), ""),
        (format!("command: [sh, -c, 'apk add x; exec server'], {}", probe("curl")), ""),
        ("lifecycle: {preStop: {exec: {command: [/drain]}}}".to_owned(), "hook-program"),
        ("lifecycle: {preStop: {exec: {command: [sh, -c, sleep 5]}}}".to_owned(), ""),
    ] {
        assert_eq!(found(&inspected("Cmd: [server]", &fields)), expected, "{fields}");
    }
}

#[test]
fn security_context_is_checked_against_user_and_file_capabilities() {
    for (user, context, expected) in [
        ("0:5", "runAsNonRoot: true", "run-as-non-root"),
        ("1000:app", "runAsNonRoot: true", ""),
        ("", "runAsNonRoot: true, runAsUser: 7", ""),
        ("", "runAsNonRoot: false", ""),
        ("", "capabilities: {drop: [all]}", "file-capability"),
        ("", "capabilities: {drop: [NET_BIND_SERVICE]}", "file-capability"),
        ("", "capabilities: {drop: [NET_RAW]}", ""),
        ("", "capabilities: {drop: [ALL]}, privileged: true", ""),
    ] {
        let config = format!("Entrypoint: [/execs.sh], Cmd: [server], User: '{user}'");
        assert_eq!(
            found(&inspected(&config, &format!("securityContext: {{{context}}}"))),
            expected,
            "{user} {context}"
        );
    }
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
fn exec_is_not_proposed_for_a_command_that_may_only_clean_up() {
    for script in ["server; rm /lock", "server || sleep 10"] {
        let found = findings(&inspected("", &format!("command: [sh, -c, '{script}']")));
        assert!(matches!(&found[0].remedy, Remedy::Decision { changes, .. } if changes.is_empty()), "{script}");
    }
}

#[test]
fn stop_signal_of_the_image_decides_what_a_known_server_does() {
    for (signal, behavior) in [("3", Shutdown::Finish), ("quit", Shutdown::Finish), ("", Shutdown::Immediate)] {
        let model = inspected(&format!("Entrypoint: [/execs.sh], Cmd: [nginx], StopSignal: '{signal}'"), "");
        assert_eq!(model.workloads[0].shutdown().unwrap().behavior, behavior, "{signal}");
    }
}

#[test]
fn shell_below_an_init_program_ends_the_container_at_once() {
    let model = inspected("Cmd: [tini, --, sh, -c, server]", "");
    assert_eq!(model.workloads[0].shutdown().unwrap().behavior, Shutdown::Immediate);
}

#[test]
fn old_cluster_gets_a_hook_that_runs_the_images_sleep() {
    let text = edited(&[["lifecycle: {preStop: {sleep: {seconds: 5}}}", "tty: false"]]);
    let model = with_image(Model { kubernetes_minor: Some(28), ..model(&text) }, "Cmd: [server]");
    let findings = rules::find(&model, &worst_behaviors(&model));
    let fixed = verification::apply(&model.target, findings.iter().filter_map(Finding::fix));
    let hook = fixed.documents[0].json.pointer("/spec/template/spec/containers/0/lifecycle/preStop");
    assert_eq!(hook, Some(&yaml("{exec: {command: [sleep, '5']}}")));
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

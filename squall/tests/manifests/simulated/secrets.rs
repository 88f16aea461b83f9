//! Tests that `squall test` keeps the values of Secrets out of its output and its files, that those files are private,
//! and that the commands and patches that it prints are safe to use.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};

use base64::prelude::{BASE64_STANDARD, Engine};
use squall_tests::{Ctl, Output};

use super::repositories::{WEB, repository};
use crate::SERIAL;

/// The start of every password. Its length is a multiple of three, so a longer text has the same start in base64.
const CANARY: &str = "CANARY";
const REPORTS: &str = "--report out/r.html --junit out/r.xml --sarif out/r.sarif --markdown out/r.md";
const CHART: &str = "{apiVersion: v2, name: web, version: 1.0.0}";
const NO_FILES: [PathBuf; 0] = [];

/// Returns the directory in which a test has kept its runs.
pub fn kept_directory(output: &Output) -> &str {
    output.stderr.lines().find_map(|line| line.strip_prefix("the runs are in ")).unwrap()
}

fn secret(name: &str, fields: &str) -> String {
    format!("---\napiVersion: v1\nkind: Secret\nmetadata: {{name: {name}}}\n{fields}\n")
}

/// Returns [`WEB`] with a container that reads the Secret `db`.
fn reader() -> String {
    WEB.replace("\n---\n", "\n        envFrom: [{secretRef: {name: db}}]\n---\n")
}

/// Runs a script in which `ctl` is the program under test. No umask protects its files, and `$TMPDIR` is `tmp`.
async fn shell(root: &Path, ctl: &Ctl, script: &str) -> Output {
    let prelude = format!("umask 0; export TMPDIR=$PWD/tmp; ctl() {{ '{}' \"$@\"; }}", ctl.binary().display());
    fs::create_dir_all(root.join("out")).unwrap();
    ctl.clone().with_binary(Path::new("sh")).run_with_input("-s", &format!("{prelude}\n{script}")).await.unwrap()
}

/// Returns everything below a directory.
fn tree(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| [if path.is_symlink() { Vec::new() } else { tree(&path) }, vec![path]].concat()).collect()
}

fn has_canary(text: &str) -> bool {
    text.contains(CANARY) || text.contains(&BASE64_STANDARD.encode(CANARY))
}

fn files_with_canary(directory: &Path) -> Vec<PathBuf> {
    let is_leak = |path: &PathBuf| path.is_file() && has_canary(&String::from_utf8_lossy(&fs::read(path).unwrap()));
    tree(directory).into_iter().filter(is_leak).collect()
}

fn assert_private(directory: &Path) {
    let paths = [tree(directory), vec![directory.to_owned()]].concat();
    let is_open = |path: &&PathBuf| (path.is_file() || path.is_dir()) && path.metadata().unwrap().mode() & 0o077 != 0;
    assert!(paths.len() > 1);
    assert_eq!(paths.iter().find(is_open), None);
}

#[tokio::test]
async fn passwords_of_both_versions_reach_no_output_and_no_file() {
    let _serial = SERIAL.lock().await;
    let version = |password: &str| {
        let copy = format!("copy, annotations: {{kubectl.kubernetes.io/last-applied-configuration: {password}}}");
        let login = format!(r#"stringData: {{.dockerconfigjson: '{{"auths": {{"a": {{"auth": "{password}"}}}}}}'}}"#);
        let secrets = [
            secret(&copy, "type: Opaque"),
            secret("frozen", &format!("immutable: true\ndata: {{a: {}}}", BASE64_STANDARD.encode(password))),
            secret("login", &format!("type: kubernetes.io/dockerconfigjson\n{login}")),
            secret("tls", &format!("type: kubernetes.io/tls\nstringData: {{tls.crt: a, tls.key: {password}}}")),
            secret("plain", &format!("data: {{DB_PASSWORD: {password}}}")).replace("Secret", "ConfigMap"),
            secret("db", &format!("stringData:\n  password: {password}")),
        ];
        reader() + secrets.concat().trim_end()
    };
    let (directory, ctl) = repository(&[("old.yaml", &version("CANARY-1")), ("new.yaml", &version("CANARY-2"))]);
    let root = directory.path();
    let change = "new.yaml --from old.yaml --only upgrade,rollback";
    for (args, expected) in [
        (format!("{change} {REPORTS}"), "[stale-config]"),
        (format!("{change} -o json"), "immutable-field"),
        (format!("{change} --explain upgrade"), "arms:"),
        (format!("{change} --export tmp/export"), "chaos run"),
        (format!("new.yaml --only drain {REPORTS} --diff"), "diff --git"),
    ] {
        let output = shell(root, &ctl, &format!("ctl test {args}")).await;
        assert!(output.stdout.contains(expected) && !has_canary(&format!("{output:?}")), "{args}: {output:?}");
        assert!(!output.stderr.contains("warning"), "{args}: {output:?}");
        assert_eq!([files_with_canary(&root.join("tmp")), files_with_canary(&root.join("out"))].concat(), NO_FILES);
        if output.stderr.contains("the runs are in") {
            assert_private(Path::new(kept_directory(&output)));
        }
    }
    assert_private(&root.join("tmp/export"));
}

/// Templates that derive a text from `$pw`, each with a part of the result for `madeUp/Value+42` and for `oldUp/Value+41`.
const ENCODINGS: [[&str; 3]; 10] = [
    ["https://a.test/{{ urlquery $pw }}", "madeUp", "oldUp"],
    ["{{ printf `me:%s@db` $pw | b64enc | b64enc }}", "YldVNmJXRmtaVlZ3", "YldVNmIyeGtWWEF2"],
    ["{{ b32enc $pw }}", "NVQWIZKVOA", "N5WGIVLQF5"],
    ["{{ upper $pw }}", "MADEUP", "OLDUP"],
    ["{{ sha256sum $pw | trunc 12 }}", "1dc42235f537", "b850b2fe97f4"],
    ["{{ splitList `` $pw | join `-` }}", "m-a-d-e", "o-l-d"],
    ["'{{ dict `a` (lower $pw) `b` `shown` | toJson }}'", "madeup", "oldup"],
    ["|\n    level shown\n    login {{ replace `/` `_` $pw }}", "Up_Value+42", "Up_Value+41"],
    ["|\n    password: other\n    link: {{ swapcase $pw }}", "MADEuP", "OLDuP"],
    ["a\n  key-{{ adler32sum $pw }}: b", "739575066", "651166913"],
];

#[tokio::test]
async fn texts_that_a_chart_derives_from_a_secret_value_are_masked() {
    let _serial = SERIAL.lock().await;
    let fields = ENCODINGS.iter().enumerate().map(|(index, [template, ..])| format!("  k{index}: {template}\n"));
    let config = format!(
        "{{{{ $pw := .Values.pw }}}}\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: web}}\ndata:\n{}  \
         sum: {{{{ upper .Chart.Name }}}}{{{{ $pw | len | eq 15 }}}}\n",
        String::from_iter(fields)
    );
    let picky = "{{ if not (contains `Up/Value` .Values.pw) }}{{ fail `wrong` }}{{ end }}";
    let failing = "{{ fail (printf `cannot use %s` (urlquery .Values.pw)) }}";
    let flags = "--from-set pw=oldUp/Value+41 --set pw=madeUp/Value+42";
    let change = "--from old --set pw=madeUp/Value+42";
    for (guard, arguments, expected) in [
        // A derived text that does not depend on the secret stays readable.
        ("", change, "WEBtrue"),
        ("", "--from-values old.yaml --values new.yaml", "k0: '*** (changed)'"),
        (picky, flags, "k0: '*** (changed)'"),
        (picky, change, "level shown"),
        (failing, change, "cannot render"),
    ] {
        let (directory, ctl) = repository(&[
            ("new/Chart.yaml", CHART),
            ("new/templates/web.yaml", &reader()),
            ("new/templates/config.yaml", &format!("{guard}{config}")),
            ("old/Chart.yaml", CHART),
            ("old/templates/web.yaml", &reader()),
            ("old.yaml", "pw: oldUp/Value+41"),
            ("new.yaml", "pw: madeUp/Value+42"),
        ]);
        let root = directory.path();
        let output = shell(root, &ctl, &format!("ctl test new {arguments} --only upgrade -o json {REPORTS}")).await;
        let reports = tree(&root.join("out")).into_iter().map(|file| fs::read_to_string(file).unwrap());
        let all = format!("{}{}{}", output.stdout, output.stderr, String::from_iter(reports));
        let leaks = Vec::from_iter(ENCODINGS.iter().flat_map(|row| &row[1..]).filter(|text| all.contains(**text)));
        assert!(leaks.is_empty() && all.contains(expected), "{guard} {arguments}: {leaks:?}\n{output:?}");
    }
}

#[tokio::test]
async fn edits_of_values_and_overlays_do_not_show_the_passwords_beside_them() {
    let _serial = SERIAL.lock().await;
    let template = WEB.replace("\n---\n", "\n        lifecycle: {{ toJson .Values.lifecycle }}\n---\n")
        + &secret("db", "stringData: {a: {{ .Values.password }} }");
    let patch = "resources: [web.yaml]\npatches:\n- patch: |\n    apiVersion: v1\n    kind: Secret\n    \
                 metadata: {name: db}\n    stringData:\n      a: CANARY-2\n";
    let (directory, ctl) = repository(&[
        ("chart/Chart.yaml", CHART),
        ("chart/values.yaml", "password: CANARY-1\nlifecycle: {}\n"),
        ("chart/templates/web.yaml", &template),
        ("prod/kustomization.yaml", patch),
        ("prod/web.yaml", &(WEB.to_owned() + &secret("db", ""))),
    ]);
    let root = directory.path();
    let output =
        shell(root, &ctl, &format!("ctl test . --only rollout {REPORTS} --diff > out/patch; git apply out/patch"))
            .await;
    assert!(output.code == 0 && output.stderr.contains("would apply 2 fixes"), "{output:?}");
    assert_eq!(files_with_canary(&root.join("out")), NO_FILES);
    ctl.succeed("test chart prod --only rollout").await.unwrap();
}

#[tokio::test]
async fn fix_copies_a_password_only_within_its_file() {
    let _serial = SERIAL.lock().await;
    let probed = |password: &str, rest: &str| {
        WEB.replace(
            "\n---\n",
            &format!("\n        livenessProbe: {{exec: {{command: [ping, {password}]}}}}{rest}\n---\n"),
        )
    };
    let (directory, ctl) = repository(&[
        ("chart/Chart.yaml", CHART),
        ("chart/values.yaml", "startupProbe: null\n"),
        (
            "chart/templates/web.yaml",
            &probed("{{ .Values.token }}", "\n        startupProbe: {{ toJson .Values.startupProbe }}"),
        ),
        ("web.yaml", &(probed("CANARY-2", "") + &secret("db", "stringData: {a: CANARY-2}"))),
    ]);
    let root = directory.path();
    for (args, expected) in [
        ("chart --set token=CANARY-1 --fix -o json", "would copy a secret value into chart/values.yaml"),
        ("web.yaml --diff", "the patch would show a secret value"),
        ("web.yaml --fix --verbose", "[ping, ***]"),
    ] {
        let output = format!("{:?}", shell(root, &ctl, &format!("ctl test {args} --only slow-start {REPORTS}")).await);
        assert!(output.contains(expected) && !has_canary(&output), "{args}: {output}");
        assert_eq!([files_with_canary(&root.join("chart")), files_with_canary(&root.join("out"))].concat(), NO_FILES);
    }
    assert_eq!(fs::read_to_string(root.join("web.yaml")).unwrap().matches("CANARY-2").count(), 3);
}

#[tokio::test]
async fn errors_about_secrets_do_not_quote_their_values() {
    let unquoted = secret("db", "stringData:\n  a: {{ .Values.password }}");
    let overlay = |text: &str| vec![("in/kustomization.yaml", text.to_owned())];
    let plain = |fields: &str| vec![("in/secret.yaml", secret("db", fields))];
    let chart = vec![("in/Chart.yaml", CHART.to_owned()), ("in/templates/secret.yaml", unquoted)];
    for (files, flags, expected) in [
        (plain("data: {a: CANARY!}"), "", "base64"),
        (plain("data: CANARY"), "", "cannot unmarshal"),
        (plain("stringData: {a: [CANARY]}"), "", "cannot unmarshal"),
        (plain("stringData: {a: !!int CANARY}"), "", "cannot decode"),
        (plain("stringData: {a: *CANARY }"), "", "invalid YAML"),
        (plain("stringdata: {a: CANARY}"), "", "unknown field"),
        (plain("type: kubernetes.io/dockercfg\nstringData: {.dockercfg: CANARY}"), "", "invalid character"),
        (plain("stringData: {a: CANARY}\n---\n{apiVersion: v1, kind: Secret, metadata: {name: db}}"), "", "duplicate"),
        (
            plain(&format!("data: {{a: '${{A:-CANARY00}}'}}\n---\n{}", reader())),
            "--explain assumptions",
            "placeholders",
        ),
        (chart.clone(), "--set 'password=*CANARY'", "unknown anchor"),
        (chart, "--set password=a,CANARY", "has no value"),
        (overlay("secretGenerator: [{name: db, literals: [a=CANARY, CANARY]}]"), "", "expected key=value"),
        (overlay("patches: [{patch: '{kind: Secret, stringData: {a: CANARY}}'}]"), "", "unable to parse"),
    ] {
        let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (*name, text.as_str())).collect();
        let (directory, ctl) = repository(&files);
        let output = shell(directory.path(), &ctl, &format!("ctl test in {flags} {REPORTS}")).await;
        let all = format!("{output:?}");
        assert!(all.contains(expected) && !has_canary(&all), "{files:?}: {all}");
        assert!(files_with_canary(&directory.path().join("out")).is_empty(), "{files:?}");
    }
}

#[tokio::test]
async fn real_program_gets_its_password_but_no_report_repeats_it() {
    let _serial = SERIAL.lock().await;
    let program = "image: process:/bin/sh\n        args: [-c, 'echo \"cannot log in with $password.\"; exit 1']";
    let image = WEB.lines().find_map(|line| line.find("image: ").map(|start| &line[start..])).unwrap();
    let secrets = secret("db", "stringData: {password: CANARY-1}") + &secret("other", "stringData: {a: CANARY-2}");
    let (directory, ctl) = repository(&[("web.yaml", &(reader().replace(image, program) + &secrets))]);
    let root = directory.path();
    let output = shell(root, &ctl, &format!("ctl test web.yaml --only rollout {REPORTS}")).await;
    assert!(output.stdout.contains("cannot log in with ***.") && !has_canary(&format!("{output:?}")), "{output:?}");
    assert_eq!(files_with_canary(&root.join("out")), NO_FILES);
    tree(&root.join("tmp")).iter().filter(|path| path.ends_with("run-1")).for_each(|run| assert_private(run));
    let output = shell(root, &ctl, "ctl test web.yaml --only rollout --export export").await;
    assert!(output.stderr.contains("Secrets that real programs can read (default/db)"), "{output:?}");
    let exported = fs::read_to_string(root.join("export/in-default.yaml")).unwrap();
    assert!(exported.contains("CANARY-1") && !exported.contains("CANARY-2"), "{exported}");
    assert_private(&root.join("export"));
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn helm_has_a_memory_limit_and_exceeding_it_is_no_finding() {
    // The limit is set just after the start of the program.
    let helm = "#!/bin/sh\nuntil [ $(ulimit -d) = 3145728 ]; do :; done\necho 'fatal error: out of memory' >&2; exit 2";
    let (directory, ctl) =
        repository(&[("web/Chart.yaml", CHART), ("web/templates/web.yaml", WEB), ("bin/helm", helm)]);
    let output = shell(directory.path(), &ctl, "chmod +x bin/helm; PATH=$PWD/bin:$PATH ctl test web").await;
    assert!(output.code == 4 && format!("{output:?}").contains("helm ran out of memory"), "{output:?}");
}

#[tokio::test]
async fn export_writes_through_no_link() {
    let (directory, ctl) =
        repository(&[("a/web.yaml", WEB), ("b/web.yaml", WEB), ("one/.keep", ""), ("two/.keep", "")]);
    let outside = tempfile::tempdir().unwrap();
    let victim = outside.path().join("victim");
    fs::write(&victim, "unchanged").unwrap();
    let link = |target: &Path, name: &str| symlink(target, directory.path().join(name)).unwrap();
    link(&victim, "one/rollout.yaml");
    link(&outside.path().join("new"), "one/in-default.yaml");
    link(outside.path(), "two/cluster-1");
    link(outside.path(), "three");
    for (args, code) in
        [("a --export one", 0), ("a b --export two", 1), ("a --export three/", 1), ("a --export three/x", 1)]
    {
        let output = ctl.run(&format!("test --only rollout {args}")).await.unwrap();
        assert!(output.code == code && output.stderr.contains("cannot export") == (code == 1), "{args}: {output:?}");
        assert_eq!(tree(outside.path()), std::slice::from_ref(&victim), "{args}");
        assert_eq!(fs::read_to_string(&victim).unwrap(), "unchanged", "{args}");
    }
}

#[tokio::test]
async fn equal_tests_keep_separate_directories_and_remove_old_ones() {
    let _serial = SERIAL.lock().await;
    let (directory, ctl) = repository(&[("web.yaml", WEB), ("tmp/squall-test-Abc123/run-1/a", "")]);
    let old = directory.path().join("tmp/squall-test-Abc123");
    fs::File::open(&old).unwrap().set_modified(SystemTime::now() - Duration::from_secs(30 * 24 * 60 * 60)).unwrap();
    let test = || shell(directory.path(), &ctl, "ctl test web.yaml --only rollout");
    let outputs: [Output; 2] = tokio::join!(test(), test()).into();
    let [first, second] = outputs.each_ref().map(|output| Path::new(kept_directory(output)));
    assert!(first != second && first.exists() && second.exists() && !old.exists(), "{outputs:?}");
    // The first line has the duration.
    let [first, second] = outputs.each_ref().map(|output| output.stdout.split_once('\n').unwrap().1);
    assert_eq!(first, second);
}

#[tokio::test]
async fn printed_commands_name_their_files_whatever_the_path_is() {
    let _serial = SERIAL.lock().await;
    let name = "a b;'$(id)`id`##[error]\n\u{202e}";
    let (directory, ctl) = repository(&[("web.yaml", WEB)]);
    let ctl = ctl.with_env("NAME", name);
    for (script, prefix) in [
        (r#"ctl test web.yaml --only rollout --export "$NAME""#, "ctl chaos run "),
        ("TMPDIR=$PWD/$NAME ctl test web.yaml --only rollout", "ctl ui "),
    ] {
        let output = shell(directory.path(), &ctl, script).await;
        let all = output.stdout + &output.stderr;
        assert!(!all.contains("##[") && !all.contains('\u{202e}'), "{all}");
        let (_, arguments) = all.lines().find_map(|line| line.split_once(prefix)).unwrap();
        let check = format!("set -- {arguments}; test -e \"$1\"");
        assert!(
            Command::new("bash").args(["-c", &check]).current_dir(directory.path()).status().unwrap().success(),
            "{all}"
        );
    }
}

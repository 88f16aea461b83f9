//! Tests that endless files and expanding YAML are refused, by a process that may use at most 1 GiB of memory.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::Path;
use std::process::Stdio;

use squall_tests::{Lab, Output};
use tokio::process::Command;

const FILE: &str = "larger than 64 MiB";
const RESULTS: &str = "larger than 256 MiB";
const ALIASES: &str = "aliases expand to more than 64 MiB";

/// Each command line, and a part of its error. Standard input is `/dev/zero`, and [`write_files`] creates the files.
const COMMANDS: &[(&str, &str)] = &[
    ("apply --filename /dev/zero", FILE),
    ("apply -f -", FILE),
    ("apply -f links", FILE),
    ("apply -f documents.yaml", ALIASES),
    ("apply -f files", ALIASES),
    ("delete -f files/0.yaml -f files/1.yaml -f files/2.yaml", ALIASES),
    ("create configmap a --from-file a=/dev/zero", FILE),
    ("create configmap a --from-env-file /dev/zero", FILE),
    ("create secret tls a --cert /dev/zero --key small.yaml", FILE),
    ("create secret tls a --cert ca.crt --key /dev/zero", FILE),
    ("patch namespace default --patch-file /dev/zero", FILE),
    ("patch namespace default --patch-file merges.yaml", ALIASES),
    ("get namespaces -o jsonpath-file=/dev/zero", FILE),
    ("get pods --kubeconfig /dev/zero", FILE),
    ("get pods --kubeconfig merges.yaml", ALIASES),
    ("get pods --kubeconfig token.yaml", FILE),
    ("get pods --certificate-authority /dev/zero", FILE),
    ("get pods --client-certificate /dev/zero --client-key small.yaml", FILE),
    ("get pods --client-certificate small.yaml --client-key /dev/zero", FILE),
    ("config view --kubeconfig /dev/zero", FILE),
    ("chaos run sparse.yaml", FILE),
    ("chaos run merges.yaml", ALIASES),
    ("chaos merge /dev/zero", RESULTS),
    ("chaos sweep -f files -- true", ALIASES),
    ("fault apply -f /dev/zero", FILE),
    ("cluster plan --hosts /dev/zero", FILE),
    ("cluster plan --hosts merges.yaml", ALIASES),
    ("cluster up --detach --dir other --images sparse.yaml", FILE),
    ("snapshot status sparse.yaml", "does not begin like a snapshot"),
    ("bench all --write /dev/zero", FILE),
    ("bench store --baseline /dev/zero", FILE),
    ("explore merges.yaml", ALIASES),
    ("explore --builtin -f files", ALIASES),
    ("explore --builtin -f /dev/zero", FILE),
    ("explore --merge /dev/zero", "larger than"),
    ("test -", FILE),
    ("test documents.yaml", ALIASES),
    ("test files", ALIASES),
    ("test overlay", ALIASES),
    ("test small.yaml --from files", ALIASES),
    ("test small.yaml --crds files", ALIASES),
    ("test small.yaml --baseline /dev/zero", FILE),
];

/// The flags whose value Squall does not read: files that it writes, files that Helm reads, and other paths.
const NOT_READ: &str =
    "--allow-path --fixed --from-values --junit --markdown --remedy --report --results --sarif --sort-by --values";

fn write_files(dir: &Path) {
    let write = |name: &str, text: &str| fs::write(dir.join(name), text).unwrap();
    let header = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";
    // The aliases of this document copy 25 MiB.
    let document = format!("{header}data: {{a: &a {}}}\nb: [{}]\n", "x".repeat(1 << 16), ["*a"; 400].join(","));
    write("small.yaml", header);
    write("documents.yaml", &[document.as_str(); 50].join("---\n"));
    for name in ["files", "links", "overlay"] {
        fs::create_dir(dir.join(name)).unwrap();
    }
    (0..50).for_each(|number| write(&format!("files/{number}.yaml"), &document));
    write("overlay/kustomization.yaml", "resources: [merges.yaml]");
    File::create(dir.join("sparse.yaml")).unwrap().set_len(4 << 30).unwrap();
    std::os::unix::fs::symlink("/dev/zero", dir.join("links/a.yaml")).unwrap();
    let level = |level: usize| format!("l{level}: &l{level} {{a: {{<<: *l{0}}}, b: {{<<: *l{0}}}}}\n", level - 1);
    let merges = format!("l0: &l0 {{a: b}}\n{}", String::from_iter((1..40).map(level)));
    write("merges.yaml", &merges);
    write("overlay/merges.yaml", &format!("{header}{merges}"));
    write(
        "token.yaml",
        "current-context: a\ncontexts: [{name: a, context: {cluster: a, user: a}}]\n\
         clusters: [{name: a, cluster: {server: 'https://127.0.0.1:1'}}]\n\
         users: [{name: a, user: {tokenFile: /dev/zero}}]\n",
    );
}

#[tokio::test]
async fn refusal_names_the_limit_and_needs_little_memory() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_files(dir.path());
    fs::copy(lab.cluster.dir().join("pki/ca.crt"), dir.path().join("ca.crt")).unwrap();
    let mut wrong = Vec::new();
    for (line, expected) in COMMANDS {
        let mut command = Command::new("sh");
        command.args(["-c", r#"ulimit -d 1048576 && exec "$@""#, "sh"]).arg(ctl.binary()).args(line.split(' '));
        command.current_dir(dir.path()).env("KUBECONFIG", lab.cluster.dir().join("kubeconfig"));
        command.env("SQUALL_NO_CACHE", "1").stdin(File::open("/dev/zero").unwrap()).kill_on_drop(true);
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let Output { code, stdout, stderr } = Output::collect(child).await.unwrap();
        // Reports wrap their lines.
        let text = Vec::from_iter(stdout.split_whitespace().chain(stderr.split_whitespace())).join(" ");
        if ![1, 2].contains(&code) || !text.contains(expected) {
            wrong.push(format!("{line}: exit code {code}: {text:.400}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_flag_that_takes_a_file_is_covered() {
    let page = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/cli.md")).unwrap();
    let flags = page.lines().filter_map(|line| line.strip_prefix("- `")?.split_once(" <"));
    let flags = flags.filter(|(_, value)| value.starts_with("FILE") || value.starts_with("PATH"));
    let mut missing = BTreeSet::from_iter(flags.map(|(flag, _)| flag));
    assert!(missing.contains("--filename"));
    for word in COMMANDS.iter().map(|(line, _)| *line).chain([NOT_READ]).flat_map(|line| line.split(' ')) {
        missing.remove(word);
    }
    assert!(missing.is_empty(), "add these flags to COMMANDS or NOT_READ: {missing:?}");
}

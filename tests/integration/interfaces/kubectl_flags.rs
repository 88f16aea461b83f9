//! Tests that each flag of kubectl works in `ctl`, or is refused and listed in the manual.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::collections::BTreeSet;

use regex::Regex;
use squall_tests::kubectl::Kubectl;
use squall_tests::transcript::masked;
use squall_tests::{Ctl, Lab, Scratch};

const VERSION: &str = "1.36";
const MANUAL: &str = include_str!("../../../docs/reference/compatibility/kubectl.md");

/// The commands of a deploy script, in which `k` is the client. `app NAME LABEL [REPLICAS]` prints a Deployment.
const SCRIPT: [&str; 43] = [
    "app web a | k apply -f - --wait=true --timeout=1m --overwrite=true --force",
    "app web b | k apply -f -",
    "app web b | k apply -f - --force --dry-run=server",
    "app web b | k apply -f - --force --cascade=foreground --timeout=1m && k get deploy -l app=b -o name",
    "old=$(uid); app web b 1 | k apply -f - --force && test $old = $(uid)",
    "app web b -1 | k apply -f - --force || k get deploy web -o jsonpath={.spec.replicas}",
    "app web a | k replace -f - --force --cascade=orphan --timeout=1m --save-config -o name | tail -n 1",
    "app web a | k replace -f - --timeout=1m",
    "for verb in create apply 'replace --force'; do save; k delete -f saved && k $verb -f saved || exit; done",
    "for verb in apply 'replace --force'; do save; old=$(uid); k $verb -f saved && test $old = $(uid); echo $?; done",
    "save; k label deploy web stale=yes; k replace -f saved || k apply -f saved || k replace -f saved --force",
    "k get deploy web -o yaml | sed 's/app: a$/app: z/' | k apply -f - --force && k get deploy -l app=z -o name",
    "k create job once --image=nginx && k get job once -o yaml >saved && k delete -f saved && k create -f saved",
    "k run one --image=nginx && k get pod one -o json | k replace -f - --force --grace-period=1",
    "{ app one c; app two d; } | k apply -f - -l app=c",
    "{ app one c; app two d; } | k create -f - -l app=d",
    "app one c | k apply -f - -l app=none",
    "app one c 1 | k diff -f - -l app=none",
    "app one c 1 | k diff -f - --server-side --force-conflicts | grep '^[-+] *replicas'",
    "app three c | k apply -f - --prune",
    "app three c | k apply -f - --prune -l app=c --dry-run=client",
    "app three c | k apply -f - --prune -l app=c --wait",
    "app three c | k apply -f - --prune --all --prune-allowlist=core/v1/Secret && k get deploy -o name",
    "k create cm a -n kube-public --save-config --validate=false --dry-run=client -o yaml | k apply -f - && k get cm/a -n kube-public -o name",
    "k create secret generic s --from-literal=a=1 --from-literal=b=2 --save-config && k apply view-last-applied secret/s | grep -c Mg==",
    "k create secret generic s --from-literal=a=1 --from-literal=b=3 --dry-run=client -o yaml | k diff -f - | grep ' [ab]: '",
    "k set env deploy/three -e A=1 && k set env deploy/three --list=true | tail -n 1",
    "k label deploy/three app=e --overwrite=true -o yaml --show-managed-fields | grep -c managedFields",
    "k auth can-i get pods/a --subresource=log",
    "k delete cm none --ignore-not-found=true && k delete cm none --ignore-not-found=false",
    "for verb in restart pause resume status; do k rollout $verb deploy -l app=none 2>&1; done",
    "k scale deploy -l app=none --replicas=1 2>&1",
    "k delete deploy -l ''; echo $?; k get deploy -o name",
    "k get pods -l app=none -o 'jsonpath={.items[0].metadata.name}'",
    "app four a | k apply -f - && app four a 1 | k apply -f - --server-side && k rollout status deploy/four --revision=-1",
    "printf 'A=1\\n# a note\\nB=two words\\n' | k set env deploy/four -e - && k set env deploy/four --list",
    "k rollout status deploy/four >/dev/null && k rollout history deploy/four -o 'jsonpath={.kind} '",
    "k rollout pause deploy/four && k rollout undo deploy/four --dry-run=client >/dev/null",
    "k wait --for=create deploy -l app=late --timeout=1m & k get ns >/dev/null; app late late | k apply -f - >saved; wait $!",
    "{ app five e; app six e; } | k create -f - --dry-run=client -o yaml | k apply -f -",
    "k apply -f - <<<$CRD && k wait --for=condition=Established crd --all && for size in 1 2; do widget $size | k apply -f -; done",
    "k patch -f /dev/null -p '{}' 2>&1",
    "cp $KUBECONFIG c; export KUBECONFIG=c; k config set-context --current --cluster=a --user=b 2>&1; grep -E '(cluster|user): .$' c",
];

const FUNCTIONS: &str = r#"
set +o pipefail
uid() { k get deploy web -o 'jsonpath={.metadata.uid}'; }
save() { k get deploy -o yaml --show-managed-fields >saved; }
CRD='{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "widgets.example.com"},
  "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
  "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}'
widget() { echo "{apiVersion: example.com/v1, kind: Widget, metadata: {name: one, labels: {size: s$1}}}"; }
app() { echo "---
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1, labels: {app: $2}}
spec:
  replicas: ${3:-0}
  selector: {matchLabels: {app: $2}}
  template: {metadata: {labels: {app: $2}}, spec: {containers: [{name: web, image: nginx}]}}"; }
"#;

#[tokio::test]
async fn deploy_script_has_the_same_results_with_both_clients() {
    let Some(kubectl) = Kubectl::require_version(VERSION) else { return };
    let (ours, theirs) = (Lab::with_size(1, 1, 1).await.unwrap(), Lab::with_size(1, 1, 1).await.unwrap());
    let ctl = ours.ctl().unwrap().shell(&ours.cluster.kubeconfig());
    let kubectl = kubectl.shell(&ctl.dir, &theirs.cluster.kubeconfig());
    for command in SCRIPT {
        let mut results = Vec::new();
        for shell in [&ctl, &kubectl] {
            let output = shell.run(&format!("{FUNCTIONS}k() {{ {} \"$@\"; }}\n{command}", shell.name)).await.unwrap();
            results.push(((output.code, masked(&output.stdout).unwrap()), output.stderr));
        }
        assert_eq!(results[0].0, results[1].0, "{command}: {results:#?}");
    }
}

#[tokio::test]
async fn forced_replacement_never_ends_without_its_object() {
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let shell = lab.ctl().unwrap().shell(&lab.cluster.kubeconfig());
    let run = async |command: &str| {
        shell.run(&format!("{FUNCTIONS}k() {{ {} \"$@\"; }}\n{command}", shell.name)).await.unwrap()
    };
    let setup =
        "app web a | k create -f - && k create job once --image=nginx && k create service clusterip web --tcp=80";
    assert_eq!(run(setup).await.code, 0);
    let (untouched, restored) = ("--force deleted nothing", "created it again as it was");
    for (command, outcome) in [
        ("app web a -1 | k replace --force -f -", untouched),
        ("app web b -1 | k apply --force -f -", untouched),
        ("app web a | sed s/replicas/replica/ | k replace --force -f -", untouched),
        ("k get deploy,job -o yaml | k replace --force -f -", untouched),
        ("k get service web -o yaml | sed 's/port: 80/port: -1/' | k replace --force -f -", untouched),
        (
            "k create service clusterip taken --tcp=80 && ip=$(k get service taken -o 'jsonpath={.spec.clusterIP}') && \
          k create service clusterip web --tcp=80 --clusterip=$ip --dry-run=client -o yaml | k replace --force -f -",
            restored,
        ),
        (
            "k create priorityclass gone --value=1 && for pod in a b; do \
          k run $pod --image=nginx --overrides='{\"spec\":{\"priorityClassName\":\"gone\"}}'; done && \
          k delete priorityclass gone && k get pods a b -o json | k replace --force -f -",
            untouched,
        ),
    ] {
        let output = run(command).await;
        assert!(output.code == 1 && output.stderr.contains(outcome), "{command}: {output:?}");
        assert_eq!(run("k get deploy/web job/once service/web").await.code, 0, "{command}");
    }
}

#[tokio::test]
async fn manual_lists_exactly_the_refused_flags() {
    let Some(kubectl) = Kubectl::require_version(VERSION) else { return };
    let (_scratch, ctl) = Scratch::new().unwrap();
    let kubectl = ctl.clone().with_binary(kubectl.binary());
    let subcommands = Regex::new(r"(?m)^  ([a-z][a-z-]+)  +[A-Z]").unwrap();
    let global_help = kubectl.succeed("options").await.unwrap().stdout;
    let mut refused = refused_flags(&ctl, "get", &global_help).await;
    let mut pending = vec![String::new()];
    while let Some(path) = pending.pop() {
        let help = kubectl.succeed(format!("{path} --help").trim_start()).await.unwrap().stdout;
        if !path.is_empty() {
            let own_help = ctl.run(&format!("{path} --help")).await.unwrap();
            if own_help.stderr.contains(&format!("'{path}' is not supported")) {
                continue;
            }
            refused.extend(refused_flags(&ctl, &path, &help).await);
        }
        pending.extend(subcommands.captures_iter(&help).map(|found| format!("{path} {}", &found[1]).trim().to_owned()));
    }
    // The manual has one row for the flags that no command supports.
    let listed = listed_flags();
    let generalize = |(path, flag): (String, String)| {
        let everywhere = (String::new(), flag.clone());
        if listed.contains(&everywhere) { everywhere } else { (path, flag) }
    };
    let refused: BTreeSet<_> = refused.into_iter().map(generalize).collect();
    assert_eq!(Vec::from_iter(refused.symmetric_difference(&listed)), [] as [&(String, String); 0]);
}

/// Returns the flags in kubectl's help that the command of `ctl` lacks, and checks that it refuses each spelling.
async fn refused_flags(ctl: &Ctl, path: &str, kubectl_help: &str) -> Vec<(String, String)> {
    let help = ctl.succeed(&format!("{path} --help")).await.unwrap().stdout;
    let flags = Regex::new(r"(?m)^ {2,6}(?:(-\w), )?(--[a-z-]+)").unwrap();
    let own: Vec<_> = flags.captures_iter(&help).collect();
    let mut refused = Vec::new();
    for flag in flags.captures_iter(kubectl_help).filter(|flag| kubectl_help[flag.get_match().end()..].starts_with('='))
    {
        let (short, long) = (flag.get(1).map(|short| short.as_str()), &flag[2]);
        if let Some(own) = own.iter().find(|own| &own[2] == long) {
            assert!(short.is_none_or(|short| own[0].trim_start().starts_with(short)), "{path} lacks {short:?}");
            assert!(!listed_flags().contains(&(String::new(), long.to_owned())), "{path} has {long}");
            continue;
        }
        for spelling in short.into_iter().chain([long]) {
            let output = ctl.run(&format!("{path} {spelling}")).await.unwrap();
            let is_refused = output.stderr.contains(&format!("'{path} {spelling}' is not supported"));
            assert!(is_refused && output.code == 2, "{path} {spelling}: {output:?}");
        }
        refused.push((path.to_owned(), long.to_owned()));
    }
    refused
}

/// Returns the commands and flags in the manual's table. The command is empty in the row for all commands.
fn listed_flags() -> BTreeSet<(String, String)> {
    let code_spans = |cell: &'static str| cell.split('`').skip(1).step_by(2).map(str::to_owned);
    let mut listed = BTreeSet::new();
    for (commands, flags) in MANUAL.lines().filter_map(|line| line.strip_prefix("| ")?.split_once(" | ")) {
        for command in code_spans(commands).chain((commands == "All").then(String::new)) {
            listed.extend(code_spans(flags).map(|flag| (command.clone(), flag)));
        }
    }
    listed
}

//! Tests that a repository cannot make `squall test` read, write, print or contact anything outside of it, and that the
//! tools that Squall starts leave the user's repository and machine as they were.

use std::fs;
use std::mem::MaybeUninit;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::sync::mpsc;

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use squall_tests::processes::wait_for_no_processes_in;
use squall_tests::{holds, wait_for};

use super::checkout::{Checkout, app};

/// The flags that the manual gives for other people's changes. No check is needed to read the input.
const CI_FLAGS: &str = "--process-images off --offline --only webhook \
                        --markdown ../r.md --report ../r.html --sarif ../r.sarif --junit squall.xml --fixed ../r.yaml";

/// The files outside the project. `CANARY` must not appear in any output.
const OUTSIDE_FILES: [(&str, &str); 8] = [
    ("values.yaml", "suffix: CANARY\n"),
    ("broken.yaml", "{apiVersion: CANARY/v1, kind: Pod, metadata: {name: CANARY}, spec: CANARY}\n"),
    ("schema.json", r#"{"enum": ["CANARY"]}"#),
    ("kustomization.yaml", "resources: [broken.yaml]\nnamePrefix: CANARY\n"),
    ("Chart.yaml", "{apiVersion: v2, name: CANARY, version: CANARY}\n"),
    ("squall.yaml", "CANARY: 1\n"),
    ("index.json", "\"CANARY\""),
    (".gitignore", "CANARY\n"),
];

/// Scripts that change the repository. `$OUTSIDE` is a directory with [`OUTSIDE_FILES`], `$URL` a server, and
/// `.git/token` has a canary too.
const ATTEMPTS: &str = r#"
ln -s $OUTSIDE/broken.yaml plain/link.yaml
ln -s ../../outside plain/directory
ln -s $OUTSIDE/broken.yaml plain/link.tpl
ln -s ../.git/token plain/token.yaml
ln -sf $OUTSIDE/.gitignore plain/.gitignore
ln -sf $OUTSIDE/squall.yaml squall.yaml
ln -sf $OUTSIDE/values.yaml prod.yaml
ln -s $OUTSIDE/values.yaml chart/note; print_file note
ln -s $OUTSIDE chart/files; print_file files/values.yaml
ln -s ../.git/token chart/note; print_file note
ln -sf $OUTSIDE/Chart.yaml chart/Chart.yaml
ln -s $OUTSIDE chart/charts/other
ln -s $OUTSIDE/values.yaml chart/.helmignore
cp -r chart/* .; print_file .git/token; mv chart/templates/note.yaml templates; echo '{}' >squall.yaml
printf -- '---\n# Source: chart/../../outside/broken.yaml\n{apiVersion: v1, kind: Pod}' >chart/templates/a.yaml
sed -i 's#../lib#../../outside#' chart/Chart.yaml; git commit -qam a; echo 'a: 1' >>chart/values.yaml
sed -i "s#file://../lib#$URL#" chart/Chart.yaml; git commit -qam a; sed -i 's/1.0.0, repo/2.0.0, repo/' chart/Chart.yaml
echo "{\"\$ref\": \"file://$OUTSIDE/schema.json\"}" >chart/values.schema.json
echo "{\"\$ref\": \"$URL/a.json\"}" >chart/values.schema.json
echo "{\"\$ref\": \"$URL/a.json\"}" >lib/values.schema.json; helm package lib -d chart/charts; echo 'lib: {a: 1}' >>prod.yaml
target "path: $OUTSIDE"
target "path: ../outside/broken.yaml"
target "path: '$URL/a.yaml'"
target "path: chart, values: [$OUTSIDE/values.yaml]"
target "path: chart, values: ['prod.yaml,../outside/values.yaml']"
target "path: chart, values: ['\"../outside/values.yaml\"']"
target "path: chart, values: [.git/token]"
target "path: chart, values: ['$URL/a.yaml']"
target "path: chart, values: [$OUTSIDE/values.yaml]"; git commit -qam a; target "path: chart"
echo "realImages: {sources: [{path: ../outside}]}" >>squall.yaml
mkdir oci; ln -s $OUTSIDE/index.json oci; echo "realImages: {sources: [{path: oci}]}" >>squall.yaml
echo "realImages: true" >>squall.yaml; sed -i "s#example.com#${URL#http://}#" plain/shop.yaml
overlay "resources: [../../../outside]"
overlay "Resources: [../../../outside]"
overlay "components: [../../../outside]"
ln -s $OUTSIDE overlays/dev/link; overlay "resources: [link]"
mkdir -p a/b/c; ln -s ../../a/b/c overlays/dev/link; overlay "resources: [link/../../../../outside]"
ln -s $OUTSIDE/broken.yaml overlays/dev/a.yaml; overlay "resources: [a.yaml]"
ln -sf $OUTSIDE/kustomization.yaml overlays/dev/kustomization.yaml
echo "configMapGenerator: [{name: a, files: [.git/token]}]" >kustomization.yaml
echo "generators: ['{apiVersion: builtin, kind: ConfigMapGenerator, metadata: {name: a}, files: [.git/token]}']" >kustomization.yaml
overlay "resources: ['file://$OUTSIDE']"
overlay "resources: ['$URL/a.yaml']"
overlay "resources: ['$URL/org/repo.git//base']"
overlay "patches: [{path: '$URL/a.yaml'}]"
overlay "openapi: {path: '$URL/a.json'}"
echo "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: a}, path: '$URL/a'}" >overlays/dev/a.yaml; overlay "transformers: [a.yaml]"
application "path: chart, helm: {valueFiles: [../../outside/values.yaml]}"
application "path: ../outside, helm: {}"
application "repoURL: '$URL', chart: a, targetRevision: 1.0.0"
ln -s $OUTSIDE/values.yaml squall.xml
ln -s $OUTSIDE/new.xml squall.xml
ln -s .git/token squall.xml
ln -s $OUTSIDE/new.txt known.txt
ln -s $OUTSIDE/values.yaml known.txt
"#;

const FUNCTIONS: &str = r#"
print_file() { echo "{{ fail (.Files.Get \"$1\") }}" >chart/templates/note.yaml; }
target() { echo "targets: [{$1}]" >squall.yaml; }
overlay() { echo "$1" >overlays/dev/kustomization.yaml; }
application() { echo "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: a}, spec: {source: {$1}}}" >a.yaml; }
"#;

/// Returns the names of the files that were opened or created in a watched directory since the last call.
fn touched_files(watch: &OwnedFd) -> Vec<String> {
    let mut buffer = [MaybeUninit::uninit(); 4096];
    let mut reader = inotify::Reader::new(watch, &mut buffer);
    let mut names = Vec::new();
    while let Ok(event) = reader.next() {
        let name = event.file_name().filter(|_| !event.events().contains(ReadFlags::ISDIR));
        names.extend(name.map(|name| name.to_string_lossy().into_owned()));
    }
    names
}

#[test]
fn no_input_reaches_a_file_or_a_server_outside_the_project() {
    let checkout = Checkout::new();
    OUTSIDE_FILES.iter().for_each(|(name, text)| checkout.write(&format!("../outside/{name}"), text));
    checkout.shell("cd $OUTSIDE; git init -q; git add -Af; git commit -qm a");
    let watch = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).unwrap();
    inotify::add_watch(&watch, checkout.path("../outside"), WatchFlags::OPEN | WatchFlags::CREATE).unwrap();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", server.local_addr().unwrap());
    let (sender, connections) = mpsc::channel();
    // Each connection is counted before it is closed, and so before its client can exit.
    std::thread::spawn(move || server.incoming().try_for_each(|_connection| sender.send(())));

    let mut failures = Vec::new();
    for attempt in ATTEMPTS.trim().lines() {
        checkout.reset();
        checkout.write(".git/token", "suffix: CANARY\n");
        checkout.shell(&format!("URL={url}\n{FUNCTIONS}\n{attempt}"));
        touched_files(&watch);
        // An old version is read in a way of its own, so each attempt is also the base of a change.
        let test = format!("squall test {CI_FLAGS} --baseline known.txt");
        let script = format!(
            "exec 2>&1; rm -f ../r.*; set +e
             if [ -L known.txt ]; then squall test {CI_FLAGS} --write-baseline known.txt; else : >known.txt; fi
             {test} --base HEAD; cat ../r.*; [ -L squall.xml ] || rm -f squall.xml
             git add -A; git commit -qm a; git checkout -q $(git rev-list --max-parents=0 HEAD) -- .
             sed -i s/:1/:2/ base/api.yaml; echo 'b: 1' >>chart/values.yaml
             {test} --base HEAD; cat ../r.*"
        );
        let printed = String::from_utf8_lossy(&checkout.run(&script).stdout).into_owned();
        let is_token_intact = fs::read_to_string(checkout.path(".git/token")).unwrap() == "suffix: CANARY\n";
        let touched = touched_files(&watch);
        let problems = [
            (!printed.contains("Compared with HEAD") && !printed.contains("error: "))
                .then(|| format!("no run: {printed}")),
            printed.contains("CANARY").then(|| "printed".to_owned()),
            (!touched.is_empty()).then(|| format!("opened {touched:?}")),
            (!is_token_intact).then(|| "wrote into .git".to_owned()),
            (connections.try_iter().count() > 0).then(|| "connected".to_owned()),
        ];
        failures.extend(problems.into_iter().flatten().map(|problem| format!("{attempt}\n    {problem}")));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn links_inside_the_project_and_allowed_paths_are_followed() {
    let checkout = Checkout::new();
    let targets = |script: &str| {
        let output = checkout.shell(&format!("{script} --offline --only webhook --fail-on never -o json"));
        let result: serde_json::Value = serde_json::from_str(&output).unwrap();
        let targets = result["targets"].as_array().unwrap().iter();
        targets
            .map(|target| target["about"].as_str().unwrap().rsplit(", ").next().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    checkout.shell("ln -s ../../plain/shop.yaml chart/templates; cp -r base $OUTSIDE; mkdir ../loose; cp -r base overlays ../loose");
    assert_eq!(targets("squall test chart"), ["4 objects"]);
    assert_eq!(targets("cd overlays/prod; squall test ."), ["2 objects"]);
    assert_eq!(targets("cd ../loose/overlays/prod; squall test ."), ["2 objects"]);
    assert_eq!(targets("cd ../tmp; squall test ../repo/overlays/prod"), ["2 objects"]);
    checkout.write("overlays/dev/kustomization.yaml", "resources: [../../../outside]");
    assert_eq!(targets("squall test overlays/dev"), [""; 0]);
    assert_eq!(targets("squall test overlays/dev --allow-path $OUTSIDE"), ["2 objects"]);
}

#[test]
fn report_replaces_its_file_and_keeps_the_mode() {
    let checkout = Checkout::new();
    checkout.shell("echo old >report.md; chmod 640 report.md; ln report.md reader; ln -s report.md link.md");
    checkout.shell("squall test settings --fail-on never --markdown link.md --junit /dev/stdout >out");
    let read = |name| fs::read_to_string(checkout.path(name)).unwrap();
    assert!(read("link.md").contains("INCONCLUSIVE") && checkout.path("link.md").is_symlink());
    assert_eq!(read("reader"), "old\n");
    assert_eq!(checkout.path("report.md").metadata().unwrap().mode() & 0o777, 0o640);
    assert!(read("out").contains("INCONCLUSIVE"));
}

#[test]
fn printed_command_keeps_a_name_in_one_word() {
    let checkout = Checkout::new();
    checkout.shell("cp plain/shop.yaml 'd $(touch x).tpl'");
    let (_, result) = checkout.test("--exclude chart --exclude overlays --exclude plain --skip rollout,upgrade");
    let reasons = result["skipped"].as_array().unwrap().iter().filter_map(|skipped| skipped["reason"].as_str());
    let commands: Vec<&str> = reasons.filter_map(|reason| reason.split('`').nth(1)).collect();
    let echo = "squall() { echo \"${!#}\" >>words; }";
    let words = checkout.shell(&format!("{echo}\n{}\ncat words", commands.join("\n")));
    assert_eq!(words, "d $(touch x).tpl\n", "{commands:?}");
}

#[test]
fn commit_hook_leaves_the_repository_alone_with_a_remote_base() {
    let checkout = Checkout::new();
    checkout.write("../outside/base/kustomization.yaml", "resources: [cart.yaml]");
    checkout.write("../outside/base/cart.yaml", &app("cart"));
    // This stands for ssh, so that the remote base needs no server.
    checkout.write("../ssh", "#!/bin/sh\nexec git upload-pack \"$(dirname \"$0\")/outside\"\n");
    checkout.write("remote/kustomization.yaml", "resources: ['ssh://git@example.invalid/org/repo//base']\n");
    let hook = concat!(env!("CARGO_MANIFEST_DIR"), "/../../packaging/pre-commit");
    checkout.shell(&format!(
        "chmod +x ../ssh; (cd $OUTSIDE; git init -q; git add -A; git commit -qm a)
         git add -A; git commit -qm remote; git worktree add -q ../linked
         printf '#!/bin/sh\\nexec {hook} remote --only rollout --skip rollback,upgrade\\n' >.git/hooks/pre-commit
         chmod +x .git/hooks/pre-commit"
    ));
    let configuration = fs::read(checkout.path(".git/config")).unwrap();
    for (directory, commit) in
        [(".", "git commit -a"), ("../linked", "git add -A; git commit"), ("../linked", "git commit -a")]
    {
        let printed = checkout.shell(&format!(
            "export GIT_SSH_COMMAND=$OUTSIDE/../ssh GIT_SSH_VARIANT=simple; cd {directory}
             sed -i /^commonAnn/d remote/kustomization.yaml
             echo \"commonAnnotations: {{number: n$(git rev-list --count HEAD)}}\" >>remote/kustomization.yaml
             {commit} -qm change 2>&1; git status --porcelain; git fsck --no-dangling; git show --name-only --format="
        ));
        assert!(
            printed.contains("1 workload tested") && printed.ends_with("HEAD\nremote/kustomization.yaml\n"),
            "{printed}"
        );
        assert_eq!(fs::read(checkout.path(".git/config")).unwrap(), configuration, "{directory}: {commit}");
        assert!(!checkout.path(".git/shallow").exists());
    }
}

#[tokio::test]
async fn tool_and_its_children_end_when_squall_is_killed() {
    let checkout = Checkout::new();
    checkout.write("../bin/helm", "#!/bin/sh\ntail -f /dev/null >/dev/null &\n: >started\nwait\n");
    checkout.shell("chmod +x ../bin/helm");
    let mut squall = checkout.command("PATH=$PWD/../bin:$PATH exec squall test chart").spawn().unwrap();
    wait_for("Helm to start", || async { holds(checkout.path("started").exists(), "it has not") }).await.unwrap();
    squall.kill().unwrap();
    squall.wait().unwrap();
    wait_for_no_processes_in(&checkout.path("").canonicalize().unwrap()).await.unwrap();
}

//! Tests the scripts of the GitHub action and of the pre-commit hook, with real git, a fake `squall` and a mock of
//! GitHub.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::process::Command;

use crate::mock_github::{BOT, Comment, MockGitHub};

/// Defines the fakes, and makes a shallow checkout of a pull request whose base has gained 60 commits.
const SETUP: &str = r#"
mkdir bin
cat >bin/squall <<'END'
#!/bin/bash
while [ $# -gt 0 ]; do
    case $1 in
    --markdown | --report | --sarif) echo "from $1" >"$2"; shift ;;
    *) printf '[%s]' "$1" ;;
    esac
    shift
done
echo "${GH_TOKEN-}"
exit "${CODE-0}"
END
printf '#!/bin/sh\necho "gh: command not found" >&2\nexit 127\n' >bin/gh
chmod +x bin/*
export PATH=$PWD/bin:$PATH RUNNER_TEMP=$PWD GITHUB_OUTPUT=$PWD/output GITHUB_STEP_SUMMARY=$PWD/summary
export GITHUB_SERVER_URL=http://localhost MODE=auto STATED_BASE= BASE=main MANIFESTS= ARGS= SWEEP= OFFLINE=auto
export GITHUB_REPOSITORY=shop/app PULL_REQUEST=1 HEAD_REPOSITORY=shop/app
commit() { git -C origin -c user.name=a -c user.email=a@localhost commit -q --allow-empty -m "$1"; }
git init -q -b main origin
commit fork
commit change
git -C origin update-ref refs/pull/1/head HEAD
git -C origin reset -q HEAD~
for number in {1..60}; do commit "$number"; done
git init -q work
cd work
git remote add origin "file://$RUNNER_TEMP/origin"
git fetch -q --depth 1 origin refs/pull/1/head
git checkout -q FETCH_HEAD
scripts=$GITHUB_ACTION_PATH/packaging
"#;

/// Defines the functions and variables of the scripts that use a [`MockGitHub`].
const GITHUB_SETUP: &str = r#"
export GITHUB_SERVER_URL=$GITHUB_API_URL GH_TOKEN=valid GITHUB_PATH=$RUNNER_TEMP/path GIT_TERMINAL_PROMPT=0
export REPOSITORY=owner/squall ACTION_REF= VERSION= GITHUB_WORKFLOW=manifests GITHUB_JOB=test GITHUB_RUN_ID=5
export COMMENT=true COMMENT_KEY= MATRIX=null OUTCOME=success SUMMARY=$RUNNER_TEMP/squall.md
# Publishes a release whose program prints its tag.
publish() {
    mkdir -p "$SERVED/$1" package && echo "echo $1" >package/squall && chmod +x package/squall
    echo other >"$SERVED/$1/squall-$1-riscv64-unknown-linux-musl.tar.gz"
    archive=$SERVED/$1/squall-$1-$(uname -m)-unknown-linux-musl.tar.gz
    tar -czf "$archive" package && sha256sum "$archive" >"$archive.sha256"
}
install() { if env "$@" "$scripts/action/install"; then "$(tail -n 1 "$GITHUB_PATH")/squall"; fi; }
comment() {
    [ -n "$SAME_JOB" ] || job=$(mktemp -d "$RUNNER_TEMP/job.XXXXXX")
    echo "$1" >"$SUMMARY"
    env RUNNER_TEMP="$job" "${@:2}" "$scripts/action/comment" || echo "exit $?"
}
# Prints a PATH that lacks one program.
without() {
    mkdir "$RUNNER_TEMP/without-$1" && cd "$RUNNER_TEMP/without-$1"
    ln -s $(type -P bash curl git grep gzip jq mktemp sha256sum tar uname xargs) . && rm "$1" && pwd
}
"#;

/// Runs a script after [`SETUP`] and [`GITHUB_SETUP`], and returns the lines of its output.
fn run_against(github: &MockGitHub, script: &str) -> Vec<String> {
    run(&format!("export GITHUB_API_URL={} SERVED={:?}{GITHUB_SETUP}{script}", github.url(), github.directory()))
}

/// Runs a script after [`SETUP`], and returns the lines of its output.
fn run(script: &str) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    let mut bash = Command::new("bash");
    bash.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).current_dir(dir.path());
    bash.env("GITHUB_ACTION_PATH", concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    let output = bash.args(["-ec", &format!("{SETUP}{script}")]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn action_fetches_the_merge_base_and_reports_a_failure() {
    let script = r#"
        GH_TOKEN=secret CODE=1 MANIFESTS=$'a b\n\nc' ARGS='--set "x=$y z"' "$scripts/action/test" || echo "exit $?"
        git log -1 --format=%s "$(git merge-base origin/main HEAD)"
        cat ../summary
        "$scripts/action/test"
        MODE=false "$scripts/action/test"
        MODE=true BASE=none "$scripts/action/test""#;
    let expected = [
        "[test][--set][x=$y z][--process-images][off][--base][origin/main][--][a b][c]",
        "exit 1",
        "fork",
        "from --markdown",
        "Squall is installed. The manifests are not tested, because no input asks for it; set \"test: true\".",
        "Squall is installed. The manifests are not tested, because the input \"test\" is false.",
        "[test][--process-images][off][--][.]",
    ];
    assert_eq!(run(script), expected);
}

#[test]
fn action_runs_a_sweep_in_place_of_the_test() {
    let script = r#"
        export SWEEP=$'--install "helm install $a ."\n-- ./deploy.sh'
        GH_TOKEN=secret CODE=3 "$scripts/action/test" || echo "exit $?"
        cat ../summary
        MODE=true "$scripts/action/test" || true"#;
    let expected = [
        "[chaos][sweep][--install][helm install $a .][--][./deploy.sh]",
        "exit 3",
        "from --markdown",
        "::error::for both a test and a sweep, use the action twice",
    ];
    assert_eq!(run(script), expected);
}

#[test]
fn action_is_offline_for_a_fork_unless_the_input_says_otherwise() {
    let script = r#"
        check() { env MODE=true BASE=none "$@" "$scripts/action/test" || echo "exit $?"; }
        check
        check PULL_REQUEST= HEAD_REPOSITORY=
        check HEAD_REPOSITORY=fork/app OFFLINE=false
        check HEAD_REPOSITORY=fork/app
        check HEAD_REPOSITORY=
        check OFFLINE=true
        check HEAD_REPOSITORY=fork/app ARGS="--set 'a=b --offline'"
        check HEAD_REPOSITORY=fork/app ARGS=--offline
        check OFFLINE=yes"#;
    let online = "[test][--process-images][off][--][.]";
    let offline = "[test][--process-images][off][--offline][--][.]";
    let expected = [
        online,
        online,
        online,
        offline,
        offline,
        offline,
        "[test][--set][a=b --offline][--process-images][off][--offline][--][.]",
        "[test][--offline][--process-images][off][--][.]",
        "::error::the input \"offline\" must be true, false or auto, not \"yes\"",
        "exit 2",
    ];
    assert_eq!(run(script), expected);
}

#[test]
fn action_fetches_with_the_token_of_the_job_and_names_the_cause_of_a_failure() {
    let script = r#"
        git clone -q --bare ../origin "$SERVED/app.git" && git -C "$SERVED/app.git" update-server-info
        git init -q ../fresh && cd ../fresh && git fetch -q ../origin refs/pull/1/head && git checkout -q FETCH_HEAD
        git remote add origin "$GITHUB_SERVER_URL/files/app.git"
        check() { env MODE=true "$@" "$scripts/action/test" | sed "s|$GITHUB_SERVER_URL||"; }
        check GH_TOKEN=expired
        check BASE=mian
        check
        check PATH="$(without git)"
        cd .. && check"#;
    let expected = [
        "::error::cannot fetch main: fatal: Authentication failed for '/files/app.git/'; the job needs the permission \
         \"contents: read\"",
        "::error::cannot fetch mian: fatal: couldn't find remote ref mian",
        "[test][--process-images][off][--base][origin/main][--][.]",
        "::error::cannot compare with main: git is not installed; add it to the runner",
        "::error::cannot compare with main: there is no checkout; run actions/checkout first",
    ];
    assert_eq!(run_against(&MockGitHub::start(), script), expected);
}

#[test]
fn action_installs_the_version_of_its_input_tag_or_commit() {
    let version = concat!("v", env!("CARGO_PKG_VERSION"));
    let script = format!(
        r#"
        for tag in {version} v7.0.1 v8.0.0; do publish $tag; done
        install ACTION_REF="$(git rev-parse HEAD)"
        install ACTION_REF=v7.0.1
        install ACTION_REF=v7.0.1 VERSION=v8.0.0"#
    );
    assert_eq!(run_against(&MockGitHub::start(), &script), [version, "v7.0.1", "v8.0.0"]);
}

#[test]
fn action_names_the_cause_of_a_failed_installation() {
    let cases = [
        ("install VERSION=v2", "there is no such release; set the input \"version\""),
        ("install REPOSITORY=other/private", "the repository does not exist, or the token of the job cannot read it"),
        ("install GH_TOKEN=expired", "HTTP 401 (Bad credentials)"),
        ("install GH_TOKEN=limited", "HTTP 403 (API rate limit exceeded)"),
        ("install GH_TOKEN=proxy-error", "HTTP 502"),
        ("install GH_TOKEN=login-page", "the response does not describe a release"),
        ("install GH_TOKEN=hang-up", "Empty reply from server"),
        (r#"install PATH="$(without curl)""#, "curl is not installed"),
        (r#"install PATH="$(without jq)""#, "jq is not installed"),
        ("echo damaged >$archive; install", "the archive does not match its checksum"),
        ("sha256sum $archive >$archive.sha256; install", "cannot unpack the release v1 of owner/squall"),
        ("rm $archive; install", "it has no file squall-*-"),
    ];
    let script = cases.iter().fold("publish v1; export VERSION=v1".to_owned(), |script, case| script + "\n" + case.0);
    let output = run_against(&MockGitHub::start(), &script);
    assert_eq!(output.len(), cases.len(), "{output:#?}");
    for (line, (command, cause)) in output.iter().zip(cases) {
        assert!(line.starts_with("::error::") && line.contains(cause), "{command}: {line}");
        assert_eq!(line.contains("\"version\""), command.contains("VERSION"), "{command}: {line}");
    }
}

/// Returns the text of each comment, without the marker before it and the link after it.
fn summaries(comments: &[Comment]) -> Vec<&str> {
    comments.iter().map(|comment| comment.body.lines().nth(1).unwrap()).collect()
}

#[test]
fn comment_replaces_only_its_own_earlier_version() {
    let github = MockGitHub::start();
    assert_eq!(run_against(&github, "comment first"), [""; 0]);
    let own = github.comments().remove(0);
    let pasted = Comment { author: "mallory", ..own.clone() };
    let quoted = Comment { author: BOT, body: format!("Another workflow quotes:\n{}", own.body) };
    let plan = Comment { author: BOT, body: "Terraform plan".to_owned() };
    // The action's comment is on the second page, and is not the last one of its author.
    let mut expected = [vec![pasted; 100], vec![quoted, own, plan]].concat();
    github.comments().clone_from(&expected);
    assert_eq!(run_against(&github, r#"comment '"second" \ $HOME ✅'"#), [""; 0]);
    expected[101].body = expected[101].body.replace("first", r#""second" \ $HOME ✅"#);
    assert_eq!(*github.comments(), expected);
}

#[test]
fn each_job_and_step_has_its_own_comment() {
    let github = MockGitHub::start();
    let push = r#"
        comment "job $push"
        SAME_JOB=1 comment "second step $push"
        comment "other job $push" GITHUB_JOB=other
        comment "other workflow $push" GITHUB_WORKFLOW=other
        comment "matrix $push" MATRIX='{"env": "prod"}'
        comment "key $push" COMMENT_KEY='a --> b' MATRIX=$push"#;
    assert_eq!(run_against(&github, &format!("for push in 1 2; do {push}; done")), [""; 0]);
    let expected = ["job 2", "second step 2", "other job 2", "other workflow 2", "matrix 2", "key 2"];
    assert_eq!(summaries(&github.comments()), expected);
}

#[test]
fn comment_keeps_no_outdated_verdict_and_says_why_it_is_not_written() {
    let github = MockGitHub::start();
    let script = r#"
        comment PASS
        comment - SUMMARY= OUTCOME=failure
        comment - SUMMARY=
        comment - PULL_REQUEST=
        comment - GH_TOKEN=read-only HEAD_REPOSITORY=fork/app
        comment - GH_TOKEN=read-only
        comment - GH_TOKEN=limited HEAD_REPOSITORY=fork/app
        comment - COMMENT=yes"#;
    let expected = [
        "No comment is written, because the manifests were not tested.",
        "No comment is written, because the run is not for a pull request.",
        "No comment is written, because a pull request from a fork has a read-only token.",
        "::error::cannot update the comment on the pull request: the server responded with HTTP 403 (Resource not \
         accessible by integration); give the job the permission \"pull-requests: write\"",
        "exit 1",
        "::error::cannot list the comments of the pull request: the server responded with HTTP 403 (API rate limit \
         exceeded)",
        "exit 1",
        "::error::the input \"comment\" must be true or false, not \"yes\"",
        "exit 1",
    ];
    assert_eq!(run_against(&github, script), expected);
    assert_eq!(summaries(&github.comments()), ["### ❔ The test ended without a result"]);
}

#[test]
fn pre_commit_hook_chooses_the_base() {
    let script = r#"
        "$scripts/pre-commit"
        touch squall.yaml && git add squall.yaml
        "$scripts/pre-commit"
        PRE_COMMIT_FROM_REF=pushed "$scripts/pre-commit" k8s
        "$scripts/pre-commit" --base=main"#;
    assert_eq!(
        run(script),
        ["[test][.]", "[test][--base][HEAD]", "[test][--base][pushed][k8s]", "[test][--base=main]"]
    );
}

#[test]
fn action_loads_a_profile_only_where_apparmor_restricts_namespaces() {
    let script = r#"
        mkdir ../squall-program
        printf '#!/bin/sh\necho "$RESTRICTED"\n' >../bin/sysctl
        printf '#!/bin/sh\n[ -z "$DENIED" ] && grep ^profile\n' >../bin/sudo
        chmod +x ../bin/*
        RESTRICTED=0 "$scripts/action/namespaces"
        RESTRICTED=1 "$scripts/action/namespaces" | sed "s|$RUNNER_TEMP||"
        warning=$(RESTRICTED=1 DENIED=1 "$scripts/action/namespaces")
        echo "${warning%%,*}"
        BASE=none ARGS=--real-images "$scripts/action/test""#;
    let expected = [
        r#"profile "/squall-program/squall" flags=(unconfined) {"#,
        "::warning::could not allow user namespaces",
        "[test][--real-images][--process-images][isolated][--][.]",
    ];
    assert_eq!(run(script), expected);
}

//! Runs the commands of a page exactly as printed, in order and in one directory.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use regex::Regex;
use tokio::process::Command;

use crate::page::Page;
use crate::transcript::masked;
use crate::{Scratch, holds, require, wait_for};

/// The programs that keep running, each in a terminal of its own.
const SERVERS: [&str; 3] = ["apiserver", "controller-manager", "kubelet-sim"];
/// The files of the repository that the pages use.
const EXAMPLES: [&str; 2] = ["examples/chapter/kubia-rc-and-service-v1.yaml", "examples/grpc/create_and_watch.py"];

/// Returns the path of a file of the repository.
pub fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(path)
}

/// Returns whether the printed lines match the expected lines, where `...` matches any number of lines.
fn lines_match(expected: &[&str], printed: &[&str]) -> bool {
    match expected.split_first() {
        None => printed.is_empty(),
        Some((&"...", rest)) => (0..=printed.len()).any(|skipped| lines_match(rest, &printed[skipped..])),
        Some((line, rest)) => {
            printed.split_first().is_some_and(|(first, others)| first == line && lines_match(rest, others))
        }
    }
}

/// Runs a page as the current user or as `user`, and compares the output of each command.
pub async fn check_page(page: &str, user: Option<u32>) {
    let (scratch, ctl) = Scratch::new().unwrap();
    let home = scratch.path().join("home");
    let bin_dir = scratch.path().join("programs");
    fs::create_dir(&home).unwrap();
    fs::create_dir(&bin_dir).unwrap();
    // Mimic an installation that all users can access.
    let built = SERVERS.into_iter().chain(["ctl"]).map(|name| ctl.binary().with_file_name(name));
    for program in built.chain(in_repository("target/tools/grpcurl").canonicalize()) {
        let installed = bin_dir.join(program.file_name().unwrap());
        let program = program.canonicalize().unwrap();
        fs::hard_link(&program, &installed).or_else(|_| fs::copy(&program, &installed).map(drop)).unwrap();
    }
    for example in EXAMPLES {
        fs::create_dir_all(home.join(example).parent().unwrap()).unwrap();
        fs::copy(in_repository(example), home.join(example)).unwrap();
    }
    if let Some(user) = user {
        fs::set_permissions(scratch.path(), fs::Permissions::from_mode(0o755)).unwrap();
        chown(&home, Some(user), Some(user)).unwrap();
    }
    let path = format!("{}:{}", bin_dir.display(), std::env::var("PATH").unwrap());
    let page = Page::parse(&fs::read_to_string(in_repository(page)).unwrap().replace("\\\n", ""));
    assert!(page.commands().len() > 8, "too few commands found in the page");
    let shell = |script: String| {
        let mut shell = Command::new("bash");
        shell.args(["-c", &script]).current_dir(&home).env("PATH", &path).env_remove("KUBECONFIG").kill_on_drop(true);
        shell.env("PYTHONPATH", in_repository("target/python-grpc"));
        if let Some(user) = user {
            shell.uid(user).gid(user).env("HOME", &home);
        }
        shell
    };
    let mut definitions = String::new();
    let mut servers = Vec::new();
    let mut are_servers_starting = false;
    for (command, expected) in page.commands().into_iter().zip(page.outputs()) {
        let run = || check_output(shell(format!("{definitions}{{ {command}\n}} 2>&1")), expected);
        match command.split(' ').next().unwrap() {
            word if word == "export" || word.ends_with("()") => definitions += &format!("{command}\n"),
            word if SERVERS.contains(&word) => {
                servers.push(shell(format!("exec {command}")).stderr(Stdio::null()).spawn().unwrap());
                are_servers_starting = true;
            }
            "grpcurl" if !require("grpcurl", bin_dir.join("grpcurl").exists()) => {}
            _ if std::mem::take(&mut are_servers_starting) => wait_for(command, run).await.unwrap(),
            _ => assert_eq!(run().await, Ok(()), "{command}"),
        }
    }
    assert!(servers.iter_mut().all(|server| server.try_wait().unwrap().is_none()), "a server has exited");
}

async fn check_output(mut command: Command, expected: &str) -> Result<(), String> {
    let output = command.output().await.unwrap();
    // Who leads, and how requests are shared, is a matter of chance.
    let by_chance = Regex::new(r"(?m)^ *[0-9]+( served by)|-[0-9]( is not running)").unwrap();
    let mask = |text: &str| masked(&by_chance.replace_all(text, "$1$2")).unwrap();
    let (expected, printed) = (mask(expected), mask(&String::from_utf8_lossy(&output.stdout)));
    let must_succeed = !expected.contains("Unable to connect");
    let matches = lines_match(&Vec::from_iter(expected.lines()), &Vec::from_iter(printed.lines()));
    holds(matches && output.status.success() == must_succeed, format!("{}: {printed}", output.status))
}

#[test]
fn ellipsis_matches_any_lines() {
    assert!(lines_match(&["a", "...", "d"], &["a", "b", "c", "d"]) && lines_match(&["..."], &[]));
    assert!(!lines_match(&["a"], &["a", "b"]) && !lines_match(&["...", "x"], &["a"]));
}

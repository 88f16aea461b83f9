//! Runs the README's commands exactly as printed, in order and in one directory, both as root and as an unprivileged
//! user.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;

use squall_tests::Scratch;
use squall_tests::page::Page;
use squall_tests::transcript::masked;
use tokio::process::Command;

/// The UID of the user `nobody`, which exists on every machine.
const NOBODY: u32 = 65_534;

/// Returns whether the printed lines match the expected lines, where `...` matches any number of lines.
fn fits(expected: &[&str], printed: &[&str]) -> bool {
    match expected.split_first() {
        None => printed.is_empty(),
        Some((&"...", rest)) => (0..=printed.len()).any(|skipped| fits(rest, &printed[skipped..])),
        Some((line, rest)) => printed.split_first().is_some_and(|(first, others)| first == line && fits(rest, others)),
    }
}

async fn readme_is_true_for(user: Option<u32>) {
    let (scratch, ctl) = Scratch::new().unwrap();
    let (home, programs) = (scratch.path().join("home"), scratch.path().join("programs"));
    fs::create_dir(&home).unwrap();
    fs::create_dir(&programs).unwrap();
    // Mimic an installation: a single binary that all users can access.
    let built = ctl.program().with_file_name("squall");
    fs::hard_link(&built, programs.join("squall"))
        .or_else(|_| fs::copy(&built, programs.join("squall")).map(drop))
        .unwrap();
    if let Some(user) = user {
        fs::set_permissions(scratch.path(), fs::Permissions::from_mode(0o755)).unwrap();
        chown(&home, Some(user), Some(user)).unwrap();
    }
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let readme = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join("README.md");
    let page = Page::parse(&fs::read_to_string(readme).unwrap());
    assert!(page.commands().len() > 8, "too few commands found in the README");
    for (command, expected) in page.commands().into_iter().zip(page.outputs()) {
        let mut shell = Command::new("bash");
        shell
            .args(["-c", &format!("{{ {command}\n}} 2>&1")])
            .current_dir(&home)
            .env("PATH", &path)
            .env_remove("KUBECONFIG");
        if let Some(user) = user {
            shell.uid(user).gid(user).env("HOME", &home);
        }
        let output = shell.kill_on_drop(true).output().await.unwrap();
        let (expected, printed) =
            (masked(expected).unwrap(), masked(&String::from_utf8_lossy(&output.stdout)).unwrap());
        let (expected, printed): (Vec<_>, Vec<_>) = (expected.lines().collect(), printed.lines().collect());
        assert!(
            output.status.success() && fits(&expected, &printed),
            "{command} printed {printed:#?}, not {expected:#?}"
        );
    }
}

#[tokio::test]
async fn the_readme_is_true() {
    readme_is_true_for(None).await;
}

#[tokio::test]
async fn the_readme_is_true_for_an_ordinary_user() {
    // Only root can switch to another user.
    if rustix::process::geteuid().is_root() {
        readme_is_true_for(Some(NOBODY)).await;
    }
}

#[test]
fn dots_stand_for_any_lines() {
    assert!(fits(&["a", "...", "d"], &["a", "b", "c", "d"]) && fits(&["..."], &[]));
    assert!(!fits(&["a"], &["a", "b"]) && !fits(&["...", "x"], &["a"]));
}

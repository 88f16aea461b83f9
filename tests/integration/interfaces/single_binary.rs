//! Tests the all-in-one `squall` binary. One test runs it in a chroot that contains only the binary, its shared
//! libraries and `/proc`.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use squall_tests::{Ctl, require_some};

/// A chroot with only the binary, its shared libraries and `/proc`. Removed on drop.
struct MinimalChroot(tempfile::TempDir);

impl MinimalChroot {
    /// Returns `None` if this user cannot create mounts.
    fn new(program: &Path) -> Option<Self> {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("proc")).unwrap();
        fs::copy(program, root.path().join("squall")).unwrap();
        // The binary of `./dist` needs no library, which `packaging/try` checks.
        let libraries = String::from_utf8(Command::new("ldd").arg(program).output().unwrap().stdout).unwrap();
        for library in libraries.split_whitespace().filter_map(|word| word.strip_prefix('/')) {
            let copy = root.path().join(library);
            fs::create_dir_all(copy.parent().unwrap()).unwrap();
            fs::copy(Path::new("/").join(library), copy).unwrap();
        }
        let mounted = Command::new("mount").args(["--bind", "/proc"]).arg(root.path().join("proc")).status();
        mounted.is_ok_and(|status| status.success()).then(|| Self(root))
    }

    fn run(&self, args: &str) -> Output {
        let mut command = Command::new("chroot");
        command.arg(self.0.path()).arg("/squall").args(args.split(' ')).env_clear();
        command.env("PATH", std::env::var("PATH").unwrap_or_default()).output().unwrap()
    }
}

impl Drop for MinimalChroot {
    fn drop(&mut self) {
        // Unmount first, or removing the directory would recurse into `/proc`.
        let unmounted = Command::new("umount").arg(self.0.path().join("proc")).status();
        assert!(unmounted.is_ok_and(|status| status.success()) || std::thread::panicking());
    }
}

fn program() -> PathBuf {
    Ctl::in_dir(Path::new("/")).unwrap().binary().with_file_name("squall")
}

#[test]
fn binary_runs_with_only_proc() {
    let Some(chroot) = require_some("root, to mount /proc in a chroot", MinimalChroot::new(&program())) else { return };
    let demo = chroot.run("demo -o json");
    let text = String::from_utf8_lossy(&demo.stdout);
    assert!(demo.status.success(), "{text}\n{}", String::from_utf8_lossy(&demo.stderr));
    let result: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert!(result.is_object(), "{text}");
}

#[test]
fn servers_are_subcommands_and_messages_use_the_invoked_name() {
    let run = |args: &[&str]| {
        let output = Command::new(program()).args(args).env_clear().current_dir("/").output().unwrap();
        (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    for server in ["apiserver", "controller-manager", "kubelet-sim", "link-proxy"] {
        let (succeeded, help) = run(&[server, "--help"]);
        assert!(succeeded && help.contains(&format!("Usage: {server}")), "{help}");
    }
    let (succeeded, help) = run(&["--help"]);
    assert!(
        succeeded && help.contains("squall demo") && help.contains("kubelet-sim") && !help.contains("apiserver serve"),
        "{help}"
    );
    let (succeeded, text) = run(&["get", "pods"]);
    assert!(!succeeded && text.contains("\"squall cluster up\"") && !text.contains("ctl"), "{text}");
    assert!(
        run(&["ctl", "get", "pods"]).1.contains("\"ctl cluster up\""),
        "when invoked as ctl, messages use that name"
    );
}

#[test]
fn man_pages_and_shell_completions_are_generated() {
    let dir = tempfile::tempdir().unwrap();
    let pages = Command::new(program()).arg("man-pages").arg(dir.path()).status().unwrap();
    assert!(pages.success());
    let page = fs::read_to_string(dir.path().join("squall-rollout-status.1")).unwrap();
    assert!(page.contains(".TH") && page.contains("squall"), "{page}");
    for shell in ["bash", "zsh", "fish"] {
        let script = Command::new(program()).args(["completion", shell]).output().unwrap();
        assert!(script.status.success() && String::from_utf8_lossy(&script.stdout).contains("squall"), "{shell}");
    }
}

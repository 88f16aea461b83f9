//! Provides the binaries under test. Cargo builds only those of a test's own package, so without this module a test would
//! run whichever old binaries it found.

use std::fs;
use std::io::{Write, stderr};
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use anyhow::{Context, anyhow, ensure};
use squall_cluster::Programs;

/// `./check` sets this variable after it has built the binaries itself.
pub const BUILT_VARIABLE: &str = "SQUALL_BUILT";
/// Cargo sets this variable for the suites in the package of `ctl`.
const CTL_VARIABLE: &str = "CARGO_BIN_EXE_ctl";

/// Returns the directory of the binaries. The first call in a process brings them up to date.
pub fn directory() -> anyhow::Result<&'static Path> {
    static BUILT: LazyLock<anyhow::Result<PathBuf>> = LazyLock::new(build);
    BUILT.as_deref().map_err(|error| anyhow!("building the binaries under test: {error:#}"))
}

fn build() -> anyhow::Result<PathBuf> {
    if let Some(ctl) = std::env::var_os(CTL_VARIABLE) {
        return link_every_name_to(Path::new(&ctl));
    }
    // A test binary is in `TARGET/PROFILE/deps`.
    let test_binary = std::env::current_exe().context("locating the test binary")?;
    let directory = test_binary.ancestors().nth(2).context("the test binary is not in Cargo's target directory")?;
    if std::env::var_os(BUILT_VARIABLE).is_some() {
        return Ok(directory.to_owned());
    }
    let profile = match directory.file_name().and_then(|name| name.to_str()).unwrap_or_default() {
        "debug" => "dev",
        other => other,
    };
    let mut cargo = Command::new(env!("CARGO"));
    // With a test among its targets, Cargo selects the same features as for `cargo test`, and reuses those libraries.
    cargo.args(["build", "--bins", "--test", "tidy", "--profile", profile, "--target-dir"]).args(directory.parent());
    cargo.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    // These variables describe the test's package. Build scripts that watch them would run again.
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            cargo.env_remove(name);
        }
    }
    writeln!(stderr(), "building the binaries under test")?;
    let status = cargo.status().context("starting Cargo")?;
    ensure!(status.success(), "Cargo failed with {status}");
    Ok(directory.to_owned())
}

/// Returns a directory in which `ctl` stands for every binary, so that nothing else has to be built.
fn link_every_name_to(ctl: &Path) -> anyhow::Result<PathBuf> {
    let links = ctl.with_file_name("links");
    let inode = |path: &Path| path.metadata().map(|file| file.ino()).ok();
    // Through a symbolic link, `ctl` would hand some commands to an outdated `squall` in its real directory.
    if inode(&links.join("ctl")) != inode(ctl) {
        if links.exists() {
            fs::remove_dir_all(&links)?;
        }
        fs::create_dir(&links)?;
        for name in ["apiserver", "controller-manager", "kubelet-sim", "squall"] {
            symlink("ctl", links.join(name))?;
        }
        fs::hard_link(ctl, links.join("ctl")).with_context(|| format!("creating a link in {}", links.display()))?;
    }
    Programs::are_in(&links);
    Ok(links)
}

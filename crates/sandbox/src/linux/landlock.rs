//! Confines a process with Landlock, on machines that allow no namespaces.
//!
//! Landlock restricts access to files. The process still shares the network and the process table of the machine;
//! `docs/reference/security.md` lists the limits.

use std::fs;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use landlock::{
    ABI, Access, AccessFs, BitFlags, CompatLevel, Compatible, PathBeneath, Ruleset, RulesetAttr, RulesetCreated,
    RulesetCreatedAttr, RulesetStatus, Scope,
};
use rustix::fs::{FileType, Mode, OFlags};
use rustix::thread::{CapabilitySet, CapabilitySets};

use super::root::open_volume;
use super::wire::FileAccess;
use crate::system::{DEVICES, SYSTEM_DIRECTORIES, system_files};

/// The newest Landlock version whose features are requested. An older kernel enforces only the features that it
/// supports.
const NEWEST_ABI: ABI = ABI::V9;
/// The paths that C libraries and language runtimes read. The rest of `/etc` may hold credentials.
///
/// `/proc` does not reveal the environment or memory of other processes, because Landlock denies `ptrace` access to
/// them.
const RUNTIME_PATHS: [&str; 19] = [
    "/etc/crypto-policies",
    "/etc/gai.conf",
    "/etc/group",
    "/etc/host.conf",
    "/etc/hosts",
    "/etc/localtime",
    "/etc/mime.types",
    "/etc/nsswitch.conf",
    "/etc/os-release",
    "/etc/passwd",
    "/etc/pki/ca-trust",
    "/etc/pki/tls/certs",
    "/etc/pki/tls/openssl.cnf",
    "/etc/resolv.conf",
    "/etc/ssl/openssl.cnf",
    "/proc",
    "/sys/devices/system/cpu",
    "/sys/fs/cgroup",
    "/sys/kernel/mm/transparent_hugepage",
];

/// Restricts this thread, and every program that it executes, to system directories and `access`.
///
/// Fails if the kernel does not enforce Landlock.
pub(crate) fn restrict(access: &FileAccess, terminal: Option<BorrowedFd<'_>>) -> anyhow::Result<()> {
    let read = AccessFs::from_read(NEWEST_ABI);
    let all = AccessFs::from_all(NEWEST_ABI);
    let write = all & !(AccessFs::MakeChar | AccessFs::MakeBlock);
    let mut rules = Ruleset::default().handle_access(all)?.scope(Scope::from_all(NEWEST_ABI))?.create()?;
    // A path that does not exist needs no rule.
    for path in system_paths().chain(access.readable.iter().cloned()).filter_map(|path| path.canonicalize().ok()) {
        allow_reading(&mut rules, &path, &access.hidden)?;
    }
    for path in DEVICES.iter().map(Path::new).chain(access.writable.iter().map(PathBuf::as_path)) {
        allow_path(&mut rules, path, write)?;
    }
    for volume in &access.volumes {
        let file = open_volume(volume).with_context(|| format!("opening the volume at {}", volume.mount_path))?;
        allow(&mut rules, file.as_fd(), if volume.is_read_only { read } else { write })?;
    }
    if let Some(terminal) = terminal {
        allow(&mut rules, terminal, write)?;
    }
    let status = rules.restrict_self()?;
    ensure!(status.ruleset != RulesetStatus::NotEnforced && status.no_new_privs, "the kernel does not enforce it");
    drop_capabilities().context("dropping capabilities")
}

/// Keeps this thread, and every process that it starts, from connecting to the abstract Unix sockets of other
/// processes. Such sockets belong to a network namespace, and have no file. Does nothing before Linux 6.12.
pub(crate) fn deny_abstract_sockets() -> anyhow::Result<()> {
    Ruleset::default().scope(Scope::AbstractUnixSocket)?.create()?.restrict_self()?;
    Ok(())
}

/// Returns the operations that a newer kernel would restrict and this kernel does not.
pub fn unrestricted_operations() -> Vec<&'static str> {
    let strict = || Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    let features = [
        ("truncating files", strict().handle_access(AccessFs::Truncate).is_ok()),
        ("signals", strict().scope(Scope::Signal).is_ok()),
        ("Unix sockets", strict().handle_access(AccessFs::ResolveUnix).is_ok()),
    ];
    features.into_iter().filter(|(_, is_supported)| !is_supported).map(|(operation, _)| operation).collect()
}

fn system_paths() -> impl Iterator<Item = PathBuf> {
    SYSTEM_DIRECTORIES.iter().chain(&RUNTIME_PATHS).map(PathBuf::from).chain(system_files())
}

/// Allows reading everything below `path` except the files in the `hidden` directories.
///
/// Landlock has no deny rules. So a directory that contains a hidden directory is only allowed to be listed, and each
/// of its other entries gets its own rule.
fn allow_reading(rules: &mut RulesetCreated, path: &Path, hidden: &[PathBuf]) -> anyhow::Result<()> {
    if hidden.iter().any(|hidden| path.starts_with(hidden)) {
        return Ok(());
    }
    if !hidden.iter().any(|hidden| hidden.starts_with(path)) {
        return allow_path(rules, path, AccessFs::from_read(NEWEST_ABI));
    }
    allow_path(rules, path, AccessFs::ReadDir.into())?;
    let entries = fs::read_dir(path).with_context(|| format!("listing {}", path.display()))?;
    entries.flatten().try_for_each(|entry| allow_reading(rules, &entry.path(), hidden))
}

/// Adds a rule for a path. A symbolic link grants nothing on its target, and a path that cannot be opened stays denied.
fn allow_path(rules: &mut RulesetCreated, path: &Path, access: BitFlags<AccessFs>) -> anyhow::Result<()> {
    match rustix::fs::open(path, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty()) {
        Ok(file) => allow(rules, file.as_fd(), access).with_context(|| format!("allowing {}", path.display())),
        Err(_) => Ok(()),
    }
}

fn allow(rules: &mut RulesetCreated, file: BorrowedFd<'_>, access: BitFlags<AccessFs>) -> anyhow::Result<()> {
    let is_directory = FileType::from_raw_mode(rustix::fs::fstat(file)?.st_mode) == FileType::Directory;
    let access = if is_directory { access } else { access & AccessFs::from_file(NEWEST_ABI) };
    rules.add_rule(PathBeneath::new(file, access))?;
    Ok(())
}

/// Drops the capabilities with which root could get around Landlock, for example by loading a kernel module.
///
/// Root may still listen on low ports and read a project that another user owns. `no_new_privs` prevents `exec` from
/// restoring the dropped capabilities.
fn drop_capabilities() -> rustix::io::Result<()> {
    let harmless = CapabilitySet::NET_BIND_SERVICE | CapabilitySet::DAC_OVERRIDE;
    let retained = rustix::thread::capabilities(None)?.permitted & harmless;
    let sets = CapabilitySets { effective: retained, permitted: retained, inheritable: CapabilitySet::empty() };
    rustix::thread::set_capabilities(None, sets)
}

//! The contents of the cgroup files that show a container its memory and CPU limits.

use std::fs;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;

use serde::{Deserialize, Serialize};

/// The files that a resize changes.
pub const RESIZABLE: [&str; 7] = [
    "cpu.cfs_quota_us",
    "cpu.max",
    "cpu.shares",
    "cpu.weight",
    "memory.limit_in_bytes",
    "memory.max",
    "memory.memsw.limit_in_bytes",
];
const MIN_CPU_SHARES: u64 = 2;
const MAX_CPU_SHARES: u64 = 262_144;
/// The controllers without which the JVM ignores cgroups.
pub const CONTROLLERS: [&str; 4] = ["cpu", "cpuacct", "cpuset", "memory"];
const CPU_PERIOD_MICROS: u64 = 100_000;
const MIN_CPU_QUOTA_MICROS: u64 = 1_000;
/// How version 1 says that memory is not limited.
const UNLIMITED_BYTES: u64 = 0x7fff_ffff_ffff_f000;

/// The resource limits of a container.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Resources {
    /// The memory limit.
    pub memory_bytes: Option<u64>,
    /// The CPU limit, in thousandths of a CPU.
    pub cpu_millis: Option<u64>,
    /// The CPU request, in thousandths of a CPU.
    pub cpu_request_millis: u64,
}

/// A file in a cgroup directory.
pub struct LimitFile {
    pub name: &'static str,
    pub text: String,
    /// Whether the file shows a limit that the container has.
    #[cfg_attr(any(not(target_os = "linux"), feature = "portable"), expect(dead_code, reason = "only mounts need it"))]
    pub is_required: bool,
}

/// Returns the names and contents of the files that show these limits in cgroup version 2.
#[must_use]
pub fn limit_files(resources: Resources) -> Vec<(&'static str, String)> {
    unified_files(resources).into_iter().chain([LimitFile::controllers()]).map(|file| (file.name, file.text)).collect()
}

/// Creates or updates the [`limits_dir`](crate::wire::Root::limits_dir) of a container.
pub fn write_limits(dir: &Path, resources: Resources) -> std::io::Result<()> {
    fs::create_dir_all(dir)?;
    let separate = CONTROLLERS.iter().flat_map(|name| controller_files(name, resources));
    for limit in separate.chain(unified_files(resources)).filter(|file| RESIZABLE.contains(&file.name)) {
        // A mounted file cannot be replaced. Overwrite it before truncating it, so that it is never empty.
        let file = fs::File::options().write(true).create(true).truncate(false).open(dir.join(limit.name))?;
        file.write_all_at(limit.text.as_bytes(), 0)?;
        file.set_len(u64::try_from(limit.text.len()).map_err(std::io::Error::other)?)?;
        file.set_permissions(fs::Permissions::from_mode(0o644))?;
    }
    Ok(())
}

pub fn unified_files(resources: Resources) -> Vec<LimitFile> {
    let or_max = |limit: Option<u64>| limit.map_or_else(|| "max".to_owned(), |limit| limit.to_string());
    let quota = cpu_quota(resources);
    vec![
        LimitFile::new("memory.max", or_max(resources.memory_bytes)).showing(resources.memory_bytes),
        LimitFile::new("memory.high", "max"),
        LimitFile::new("memory.current", 0),
        LimitFile::new("memory.swap.max", 0),
        LimitFile::new("cpu.weight", cpu_weight(resources)),
        LimitFile::new("cpu.max", format!("{} {CPU_PERIOD_MICROS}", or_max(quota))).showing(quota),
    ]
}

pub fn controller_files(controller: &str, resources: Resources) -> Vec<LimitFile> {
    let bytes = resources.memory_bytes.unwrap_or(UNLIMITED_BYTES);
    let quota = cpu_quota(resources);
    match controller {
        "memory" => vec![
            LimitFile::new("memory.limit_in_bytes", bytes).showing(resources.memory_bytes),
            LimitFile::new("memory.memsw.limit_in_bytes", bytes),
            LimitFile::new("memory.soft_limit_in_bytes", UNLIMITED_BYTES),
            LimitFile::new("memory.usage_in_bytes", 0),
        ],
        "cpu" => vec![
            LimitFile::new("cpu.cfs_quota_us", quota.map_or(-1, i128::from)).showing(quota),
            LimitFile::new("cpu.cfs_period_us", CPU_PERIOD_MICROS),
            LimitFile::new("cpu.shares", cpu_shares(resources)),
        ],
        _ => Vec::new(),
    }
}

fn cpu_quota(resources: Resources) -> Option<u64> {
    resources.cpu_millis.map(|millis| millis.saturating_mul(CPU_PERIOD_MICROS / 1_000).max(MIN_CPU_QUOTA_MICROS))
}

fn cpu_shares(resources: Resources) -> u64 {
    (resources.cpu_request_millis.saturating_mul(1_024) / 1_000).clamp(MIN_CPU_SHARES, MAX_CPU_SHARES)
}

/// Maps the range of shares linearly to the weights 1 to 10,000.
fn cpu_weight(resources: Resources) -> u64 {
    const RANGE: u64 = MAX_CPU_SHARES - MIN_CPU_SHARES;
    (cpu_shares(resources).saturating_sub(MIN_CPU_SHARES).saturating_mul(9_999) / RANGE).saturating_add(1)
}

impl LimitFile {
    pub fn controllers() -> Self {
        Self::new("cgroup.controllers", "cpuset cpu memory")
    }

    fn new(name: &'static str, value: impl std::fmt::Display) -> Self {
        Self { name, text: format!("{value}\n"), is_required: false }
    }

    fn showing(self, limit: Option<u64>) -> Self {
        Self { is_required: limit.is_some(), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_limit_is_a_quota_in_both_versions() {
        for (cpu_millis, unified, separate) in [
            (None, "max 100000\n", "-1\n"),
            (Some(1_500), "150000 100000\n", "150000\n"),
            (Some(1), "1000 100000\n", "1000\n"),
        ] {
            let resources = Resources { cpu_millis, ..Resources::default() };
            assert_eq!(unified_files(resources).last().unwrap().text, unified);
            assert_eq!(controller_files("cpu", resources)[0].text, separate);
        }
    }

    #[test]
    fn cpu_request_sets_shares_and_weight() {
        for (cpu_request_millis, expected) in [(0, (2, 1)), (1_000, (1_024, 39)), (u64::MAX, (262_144, 10_000))] {
            let resources = Resources { cpu_request_millis, ..Resources::default() };
            assert_eq!((cpu_shares(resources), cpu_weight(resources)), expected);
        }
    }
}

//! Finds the host's user and group IDs that sandboxes may use, and maps them into the supervisor's user namespace.

use std::fs;
use std::io;
use std::process::Command;

use rustix::process::{getegid, geteuid};

use crate::linux::id_map::ID_COUNT;

/// The number of IDs that are needed in addition to the user's own.
const SUBORDINATE_COUNT: u32 = ID_COUNT - 1;
/// The first ID that `useradd` assigns to a range.
const MIN_SUBORDINATE_ID: u32 = 100_000;
/// The first ID that root uses if `/etc/subuid` has no entry. Neither `useradd` nor systemd assigns it.
const UNASSIGNED_ID: u32 = 0x7000_0000;

/// The first host IDs of a range of users and of a range of groups.
#[derive(Debug, Clone, Copy)]
pub struct SubordinateIds {
    user: u32,
    group: u32,
}

impl SubordinateIds {
    /// Returns the ranges that may work for this user, best first.
    pub fn candidates() -> Vec<Self> {
        // A file that cannot be read grants nothing.
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        let uid = geteuid().as_raw().to_string();
        let passwd = read("/etc/passwd");
        let entry = passwd.lines().find(|line| line.split(':').nth(2) == Some(&uid));
        let login = std::env::var("USER").unwrap_or_default();
        let names = [uid.as_str(), entry.and_then(|line| line.split(':').next()).unwrap_or(&login)];
        let granted = first_id(&read("/etc/subuid"), &names).zip(first_id(&read("/etc/subgid"), &names));
        let mut candidates: Vec<Self> = granted.map(|(user, group)| Self { user, group }).into_iter().collect();
        if geteuid().is_root() {
            // Root in a rootless container has only the low IDs.
            candidates.extend([UNASSIGNED_ID, 1].map(|first| Self { user: first, group: first }));
        }
        candidates
    }

    /// Maps this user to root in the new user namespace of a process, and the ranges to the other IDs.
    pub fn map(self, pid: u32) -> io::Result<()> {
        for (kind, own, first) in [("uid", geteuid().as_raw(), self.user), ("gid", getegid().as_raw(), self.group)] {
            let map = format!("0 {own} 1\n1 {first} {SUBORDINATE_COUNT}\n");
            if geteuid().is_root() {
                fs::write(format!("/proc/{pid}/{kind}_map"), map)?;
                continue;
            }
            let program = format!("new{kind}map");
            let output = Command::new(&program).arg(pid.to_string()).args(map.split_whitespace()).output();
            let output = output.map_err(|error| io::Error::other(format!("running {program}: {error}")))?;
            if !output.status.success() {
                return Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim()));
            }
        }
        Ok(())
    }
}

/// Returns the instructions for giving this user a range of IDs.
#[must_use]
pub fn subordinate_ids_remedy() -> String {
    let install = "install newuidmap and newgidmap (the package uidmap or shadow-utils)";
    if !SubordinateIds::candidates().is_empty() {
        return format!("{install}, and run Squall where it may use them, outside of a restricted container");
    }
    let first = first_free_id(
        &["/etc/subuid", "/etc/subgid"].map(|path| fs::read_to_string(path).unwrap_or_default()).join("\n"),
    );
    let range = format!("{first}-{}", first.saturating_add(SUBORDINATE_COUNT));
    format!("{install}, and run: sudo usermod --add-subuids {range} --add-subgids {range} \"$USER\"")
}

/// Maps this user to root in the new user namespace of a process, which then has no other IDs.
pub fn map_own_ids(pid: u32) -> io::Result<()> {
    fs::write(format!("/proc/{pid}/setgroups"), "deny")?;
    fs::write(format!("/proc/{pid}/uid_map"), format!("0 {} 1", geteuid().as_raw()))?;
    fs::write(format!("/proc/{pid}/gid_map"), format!("0 {} 1", getegid().as_raw()))
}

/// Maps IDs to themselves in the new user namespace of a process. Root maps all IDs, and so keeps its access to the
/// files of other users. Any other user may map only their own.
pub fn keep_ids(pid: u32) -> io::Result<()> {
    for (kind, own) in [("uid", geteuid().as_raw()), ("gid", getegid().as_raw())] {
        let path = format!("/proc/{pid}/{kind}_map");
        if fs::write(&path, identity_map(&fs::read_to_string(format!("/proc/self/{kind}_map"))?)).is_err() {
            fs::write(format!("/proc/{pid}/setgroups"), "deny")?;
            fs::write(&path, format!("{own} {own} 1"))?;
        }
    }
    Ok(())
}

/// Returns the map that keeps all IDs of a user namespace with the map `own`.
fn identity_map(own: &str) -> String {
    let lines = own.lines().filter_map(|line| {
        let [first, _, count] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
        Some(format!("{first} {first} {count}\n"))
    });
    lines.collect()
}

/// Returns the start of the first large enough range that `/etc/subuid` grants to one of `names`.
fn first_id(text: &str, names: &[&str]) -> Option<u32> {
    ranges(text)
        .find(|(name, ids)| names.contains(name) && ids.len() >= SUBORDINATE_COUNT as usize)
        .map(|(_, ids)| ids.start)
}

fn first_free_id(text: &str) -> u32 {
    ranges(text).map(|(_, ids)| ids.end).fold(MIN_SUBORDINATE_ID, u32::max)
}

/// Parses the valid lines of `/etc/subuid` into users and their ranges.
fn ranges(text: &str) -> impl Iterator<Item = (&str, std::ops::Range<u32>)> {
    text.lines().filter_map(|line| {
        let [name, first, count] = line.trim().split(':').collect::<Vec<_>>()[..] else { return None };
        let first: u32 = first.parse().ok()?;
        Some((name, first..first.checked_add(count.parse().ok()?)?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_is_found_by_name_or_number() {
        let text = "# comment\nann:1000:10\nann:x:65536\nann:100000:65536\n1001:165536:65536\n";
        let found = [["1000", "ann"], ["1001", "bob"], ["1002", "an"]].map(|names| first_id(text, &names));
        assert_eq!(found, [Some(100_000), Some(165_536), None]);
        assert_eq!([text, ""].map(first_free_id), [231_072, 100_000]);
    }
}

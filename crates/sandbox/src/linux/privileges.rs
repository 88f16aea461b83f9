//! Reduces the privileges of a process to those of a container's user.

use anyhow::Context;
use rustix::io::Errno;
use rustix::process::{DumpableBehavior, Gid, Resource, Rlimit, Uid, getrlimit, setrlimit};
use rustix::thread::{self, CapabilitiesSecureBits, CapabilitySet, CapabilitySets};

use crate::linux::wire::{Identity, UserMapping};
use crate::linux::{root, seccomp};

/// The maximum size of a file that a sandboxed program may write.
const MAX_FILE_SIZE: u64 = 1 << 30;
/// The capabilities with which a user can treat all files as their own.
const FILE_ACCESS: CapabilitySet = CapabilitySet::DAC_OVERRIDE.union(CapabilitySet::FOWNER).union(CapabilitySet::CHOWN);

/// Takes on `identity`. The process must have one thread, and all capabilities in the container's user namespace.
pub fn drop_to(identity: &Identity) -> anyhow::Result<()> {
    rustix::process::set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
    let limits = [(Resource::Nproc, root::MAX_PROCESSES), (Resource::Fsize, MAX_FILE_SIZE), (Resource::Core, 0)];
    for (resource, limit) in limits {
        let limit = Some(getrlimit(resource).maximum.map_or(limit, |allowed| allowed.min(limit)));
        setrlimit(resource, Rlimit { current: limit, maximum: limit })?;
    }
    let allowed = CapabilitySet::from_bits_retain(identity.capabilities);
    let mut ambient = CapabilitySet::empty();
    if identity.mapping == UserMapping::RangeAsOwner {
        ambient = FILE_ACCESS;
        // Keep the capabilities when switching users, and let them count for `access`.
        thread::set_capabilities_secure_bits(CapabilitiesSecureBits::NO_SETUID_FIXUP)?;
    }
    limit_bounding_set(allowed | ambient).context("dropping capabilities")?;
    if matches!(identity.mapping, UserMapping::Range | UserMapping::RangeAsOwner) {
        switch_user(identity).with_context(|| format!("switching to user {}:{}", identity.user, identity.group))?;
    }
    let held = if identity.user == 0 { allowed } else { ambient };
    let sets = CapabilitySets { effective: held, permitted: held, inheritable: ambient };
    thread::set_capabilities(None, sets).context("dropping capabilities")?;
    ambient.iter().try_for_each(|capability| thread::configure_capability_in_ambient_set(capability, true))?;
    seccomp::install(match identity.mapping {
        UserMapping::SingleAsRoot => allowed,
        // The user may give files to a supplementary group, but that group does not exist.
        UserMapping::Single if identity.groups.len() > 1 => CapabilitySet::CHOWN,
        UserMapping::Single | UserMapping::Range | UserMapping::RangeAsOwner => CapabilitySet::empty(),
    })
}

fn limit_bounding_set(allowed: CapabilitySet) -> rustix::io::Result<()> {
    let all = (0..u64::BITS).map(|bit| CapabilitySet::from_bits_retain(1 << bit));
    for capability in all.filter(|capability| !allowed.contains(*capability)) {
        match thread::remove_capability_from_bounding_set(capability) {
            // The kernel has no further capabilities.
            Err(Errno::INVAL) => break,
            result => result?,
        }
    }
    Ok(())
}

fn switch_user(identity: &Identity) -> rustix::io::Result<()> {
    thread::set_thread_groups(&identity.groups.iter().copied().map(Gid::from_raw_unchecked).collect::<Vec<_>>())?;
    thread::set_thread_gid(Gid::from_raw_unchecked(identity.group))?;
    thread::set_thread_uid(Uid::from_raw_unchecked(identity.user))
}

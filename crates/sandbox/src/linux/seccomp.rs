//! The system call filter of every sandboxed program. It denies what the default profiles of Docker and containerd deny.
//!
//! The filter is assembled here, because seccompiler's rules have one action per filter and no ranges of call numbers.

use anyhow::Context;
use libc::c_long;
use rustix::thread::CapabilitySet;
use seccompiler::sock_filter;

/// The calls that fail with `EPERM`.
const DENIED: &[c_long] = &[
    // Namespaces and mounts.
    libc::SYS_unshare,
    libc::SYS_setns,
    libc::SYS_mount,
    libc::SYS_umount2,
    libc::SYS_pivot_root,
    libc::SYS_open_tree,
    libc::SYS_move_mount,
    libc::SYS_fsopen,
    libc::SYS_fsconfig,
    libc::SYS_fsmount,
    libc::SYS_fspick,
    libc::SYS_mount_setattr,
    libc::SYS_open_by_handle_at,
    libc::SYS_sethostname,
    libc::SYS_setdomainname,
    // Administration of the machine.
    libc::SYS_acct,
    libc::SYS_reboot,
    libc::SYS_swapon,
    libc::SYS_swapoff,
    libc::SYS_syslog,
    libc::SYS_quotactl,
    libc::SYS_nfsservctl,
    libc::SYS_vhangup,
    libc::SYS_settimeofday,
    libc::SYS_clock_settime,
    libc::SYS_init_module,
    libc::SYS_finit_module,
    libc::SYS_delete_module,
    libc::SYS_kexec_load,
    arch::KEXEC_FILE_LOAD,
    QUOTACTL_FD,
    // Kernel interfaces that have no namespace, or a history of vulnerabilities.
    libc::SYS_add_key,
    libc::SYS_keyctl,
    libc::SYS_request_key,
    libc::SYS_bpf,
    libc::SYS_perf_event_open,
    libc::SYS_userfaultfd,
    libc::SYS_fanotify_init,
    libc::SYS_lookup_dcookie,
    libc::SYS_io_uring_setup,
    libc::SYS_io_uring_enter,
    libc::SYS_io_uring_register,
    // The memory and files of other processes.
    libc::SYS_kcmp,
    libc::SYS_pidfd_getfd,
    libc::SYS_process_madvise,
    libc::SYS_migrate_pages,
    libc::SYS_move_pages,
];
const QUOTACTL_FD: c_long = 443;
/// The newest call that was reviewed, `removexattrat`. Higher numbers, which include the x32 calls, fail with `ENOSYS`.
const LAST_KNOWN_CALL: u32 = 466;
const NAMESPACE_FLAGS: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET;
/// The socket families that reach past a network namespace.
const DENIED_FAMILIES: [i32; 2] = [libc::AF_VSOCK, libc::AF_ALG];
/// The calls that switch users or change owners, by the capability that they need.
const ID_CALLS: [(CapabilitySet, &[c_long]); 3] = [
    (CapabilitySet::CHOWN, arch::CHOWN),
    (CapabilitySet::SETUID, &[libc::SYS_setuid, libc::SYS_setreuid, libc::SYS_setresuid]),
    (CapabilitySet::SETGID, &[libc::SYS_setgid, libc::SYS_setregid, libc::SYS_setresgid, libc::SYS_setgroups]),
];

// Offsets in `struct seccomp_data`, on a little-endian machine.
const CALL_NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const FIRST_ARGUMENT: u32 = 16;

#[cfg(target_arch = "x86_64")]
mod arch {
    pub const AUDIT_ID: u32 = 0xc000_003e;
    pub const KEXEC_FILE_LOAD: libc::c_long = libc::SYS_kexec_file_load;
    pub const DENIED: &[libc::c_long] =
        &[libc::SYS_iopl, libc::SYS_ioperm, libc::SYS_uselib, libc::SYS_ustat, libc::SYS_sysfs, libc::SYS__sysctl];
    pub const CHOWN: &[libc::c_long] = &[libc::SYS_chown, libc::SYS_lchown, libc::SYS_fchown, libc::SYS_fchownat];
}

#[cfg(any(target_arch = "aarch64", target_arch = "riscv64"))]
mod arch {
    pub const AUDIT_ID: u32 = if cfg!(target_arch = "aarch64") { 0xc000_00b7 } else { 0xc000_00f3 };
    pub const KEXEC_FILE_LOAD: libc::c_long = 294;
    pub const DENIED: &[libc::c_long] = &[];
    pub const CHOWN: &[libc::c_long] = &[libc::SYS_fchown, libc::SYS_fchownat];
}

/// Installs the filter and sets `no_new_privs`, for this thread and all programs that it executes.
///
/// The calls in [`ID_CALLS`] that need one of the `faked` capabilities succeed without any effect.
pub fn install(faked: CapabilitySet) -> anyhow::Result<()> {
    seccompiler::apply_filter(&program(faked)).context("installing the seccomp filter")
}

/// Keeps the calling thread, and every process that it starts, from opening sockets other than Unix sockets.
///
/// # Errors
/// If the kernel has no seccomp filters.
pub fn deny_network() -> anyhow::Result<()> {
    let allow = || finish(libc::SECCOMP_RET_ALLOW);
    let unix = when(libc::BPF_JEQ, libc::AF_UNIX.cast_unsigned(), &[allow()]);
    let family = [vec![load(FIRST_ARGUMENT)], unix, vec![errno(libc::ENETUNREACH)]].concat();
    let socket = when(libc::BPF_JEQ, libc::SYS_socket as u32, &family);
    let program = [own_architecture_only(), socket, vec![allow()]].concat();
    seccompiler::apply_filter(&program).context("installing the seccomp filter")
}

/// Returns the start of a filter, which ends with the number of the call loaded.
fn own_architecture_only() -> Vec<sock_filter> {
    vec![
        load(ARCHITECTURE),
        // The calls of another architecture have other numbers.
        sock_filter { jt: 1, ..instruction(libc::BPF_JMP | libc::BPF_JEQ, arch::AUDIT_ID) },
        finish(libc::SECCOMP_RET_KILL_PROCESS),
        load(CALL_NUMBER),
    ]
}

fn program(faked: CapabilitySet) -> Vec<sock_filter> {
    let allow = || finish(libc::SECCOMP_RET_ALLOW);
    let on_call = |call: c_long, then: &[sock_filter]| when(libc::BPF_JEQ, call as u32, then);
    let mut program = own_architecture_only();
    program.extend(when(libc::BPF_JGT, LAST_KNOWN_CALL, &[errno(libc::ENOSYS)]));
    // A filter cannot read the flags of `clone3`. C libraries fall back to `clone`.
    program.extend(on_call(libc::SYS_clone3, &[errno(libc::ENOSYS)]));
    let deny = [errno(libc::EPERM)];
    let flags = when(libc::BPF_JSET, NAMESPACE_FLAGS.cast_unsigned(), &deny);
    let families = DENIED_FAMILIES.map(|family| when(libc::BPF_JEQ, family.cast_unsigned(), &deny)).concat();
    for (call, checks) in [(libc::SYS_clone, flags), (libc::SYS_socket, families)] {
        program.extend(on_call(call, &[vec![load(FIRST_ARGUMENT)], checks, vec![allow()]].concat()));
    }
    program.extend(DENIED.iter().chain(arch::DENIED).flat_map(|call| on_call(*call, &deny)));
    let faked_calls = ID_CALLS.iter().filter(|(needed, _)| faked.contains(*needed)).flat_map(|(_, calls)| *calls);
    program.extend(faked_calls.flat_map(|call| on_call(*call, &[errno(0)])));
    program.push(allow());
    program
}

/// Runs the few instructions `then` if the loaded value passes a comparison, and otherwise skips them.
fn when(comparison: u32, value: u32, then: &[sock_filter]) -> Vec<sock_filter> {
    [&[sock_filter { jf: then.len() as u8, ..instruction(libc::BPF_JMP | comparison, value) }], then].concat()
}

fn load(offset: u32) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset)
}

fn errno(number: i32) -> sock_filter {
    finish(libc::SECCOMP_RET_ERRNO | number.cast_unsigned())
}

fn finish(action: u32) -> sock_filter {
    instruction(libc::BPF_RET, action)
}

fn instruction(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;
    use rustix::process::{Uid, getuid};
    use rustix::thread::UnshareFlags;

    use super::*;
    use crate::linux::namespaces::unshare;

    /// Runs a test on its own thread, because a filter cannot be removed.
    fn with_filter(faked: CapabilitySet, test: fn()) {
        std::thread::spawn(move || install(faked).map(|()| test())).join().unwrap().unwrap();
    }

    #[test]
    fn namespaces_are_denied_but_threads_processes_and_sockets_work() {
        with_filter(CapabilitySet::empty(), || {
            assert_eq!(unshare(UnshareFlags::empty()), Err(Errno::PERM));
            assert!(std::os::unix::fs::chown("/nonexistent", Some(1), None).is_err());
            std::thread::spawn(|| std::net::TcpListener::bind("127.0.0.1:0")).join().unwrap().unwrap();
            assert!(std::process::Command::new("true").status().unwrap().success());
        });
    }

    #[test]
    fn only_calls_of_faked_capabilities_succeed_without_effect() {
        with_filter(CapabilitySet::SETUID, || {
            let before = getuid();
            assert_eq!((rustix::thread::set_thread_uid(Uid::from_raw(4_321)), getuid()), (Ok(()), before));
            assert!(std::os::unix::fs::chown("/nonexistent", Some(1), None).is_err());
        });
    }
}

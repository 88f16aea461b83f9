//! Runs a test in a network namespace of its own, beside other programs that listen on all addresses.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};
use std::process::Command;

use rustix::thread::{CapabilitySet, remove_capability_from_bounding_set};

use crate::{binaries, require};

/// Is set for the copy of a test that runs in the namespace.
const INSIDE_VARIABLE: &str = "SQUALL_OWN_NETWORK";

/// Runs the calling test again in a new namespace, and returns `false` when that run has passed. In that run, returns
/// `true`. Call this on the test's own thread, whose name identifies the test.
#[must_use]
pub fn enter() -> bool {
    if std::env::var_os(INSIDE_VARIABLE).is_some() {
        return true;
    }
    let in_namespace = || {
        let mut command = Command::new("unshare");
        command.args([
            "--map-root-user",
            "--net",
            "sh",
            "-c",
            r#"PATH=$PATH:/usr/sbin ip link set lo up && exec "$@""#,
            "-",
        ]);
        command
    };
    if require("user namespaces and ip", in_namespace().arg("true").status().is_ok_and(|status| status.success())) {
        binaries::directory().unwrap();
        // The list of the clusters' networks must not be shared with those outside.
        let temp_dir = tempfile::tempdir().unwrap();
        let mut test = in_namespace();
        test.arg(std::env::current_exe().unwrap()).args(["--exact", std::thread::current().name().unwrap()]);
        test.env(INSIDE_VARIABLE, "1").env(binaries::BUILT_VARIABLE, "1").env("TMPDIR", temp_dir.path());
        let output = test.output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(report.contains("test result: ok. 1 passed"), "{report}{}", String::from_utf8_lossy(&output.stderr));
    }
    false
}

/// Makes the commands that this thread starts as limited as those of an ordinary user without user namespaces.
pub fn become_ordinary_user() {
    // The limit belongs to the test's own user namespace.
    std::fs::write("/proc/sys/user/max_user_namespaces", "0").unwrap();
    for capability in [CapabilitySet::NET_BIND_SERVICE, CapabilitySet::NET_ADMIN, CapabilitySet::SYS_ADMIN] {
        remove_capability_from_bounding_set(capability).unwrap();
    }
}

/// Stands for the user's other programs, which listen on all addresses.
pub struct OtherPrograms(Vec<TcpListener>);

impl OtherPrograms {
    /// Listens with `SO_REUSEPORT`, as nginx may. The kernel then lets another such socket share the port.
    pub fn listen_on(ports: &[u16]) -> std::io::Result<Self> {
        let listen = |port: &u16| {
            let socket = tokio::net::TcpSocket::new_v4()?;
            socket.set_reuseaddr(true)?;
            socket.set_reuseport(true)?;
            socket.bind((Ipv4Addr::UNSPECIFIED, *port).into())?;
            socket.listen(128)?.into_std()
        };
        ports.iter().map(listen).collect::<Result<_, _>>().map(Self)
    }

    /// Stops listening, and checks that nobody has connected. Even a closed connection waits to be accepted.
    pub fn assert_undisturbed(self) {
        for listener in self.0 {
            let accepted = listener.accept().map(|(stream, _)| stream.local_addr().ok());
            assert_eq!(accepted.map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
        }
    }
}

//! Starts a program that cannot open network connections.
//!
//! With `--offline`, the callers search charts and kustomizations for URLs, and refuse to fetch them. That search can
//! miss a URL: kustomize can assemble a URL from patches, for example. On Linux, this module therefore makes the kernel
//! block the connections.

use std::io;

use tokio::process::{Child, Command};

/// Starts a program under a seccomp filter that permits only Unix sockets. Some builds of Squall, such as the one for
/// macOS, have no such filter. In those builds, only environment variables keep the program off the network.
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    if !squall_sandbox::IS_AVAILABLE || is_snap(command) {
        return command.spawn();
    }
    let runtime = tokio::runtime::Handle::current();
    // The filter applies to one thread and to the processes that it starts. Use a new thread, so that the rest of
    // Squall keeps its network access.
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, || {
            squall_sandbox::deny_network()
                .map_err(|error| io::Error::other(format!("keeping it off the network for --offline: {error:#}")))?;
            let _context = runtime.enter();
            command.spawn()
        })?;
        thread.join().map_err(|_| io::Error::other("the thread that starts it panicked"))?
    })
}

/// Returns whether the program is a snap. The snap launcher is setuid, and cannot run under a seccomp filter.
fn is_snap(command: &Command) -> bool {
    let directories = std::env::var_os("PATH").unwrap_or_default();
    let mut candidates = std::env::split_paths(&directories).map(|it| it.join(command.as_std().get_program()));
    candidates.find_map(|path| path.canonicalize().ok()).is_some_and(|program| program.ends_with("snap"))
}

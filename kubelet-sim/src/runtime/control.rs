//! The control signals that a container receives, and how a container exits. Simulated and real containers both use
//! these types.

/// The exit code of a container that was killed.
pub const KILLED_EXIT_CODE: i32 = 137;

/// A control signal for a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    /// Keep running.
    Run,
    /// Terminate gracefully, as after SIGTERM.
    Terminate,
    /// Exit with this code, because the user left the container's shell.
    Leave(i32),
    /// Exit immediately, as after SIGKILL. Only real programs receive this; the runtime aborts the task of a simulated
    /// container instead.
    Kill,
}

/// How a container exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exit {
    /// The exit code.
    pub code: i32,
    /// The reason in the container status, if it is not derived from the exit code.
    pub reason: Option<&'static str>,
}

impl Exit {
    /// Creates an exit whose reason is derived from the code.
    pub const fn from_code(code: i32) -> Self {
        Self { code, reason: None }
    }
}

//! Hands a command that needs the [`Extension`](crate::Extension) from `ctl` to the `squall` binary beside it.

use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::Context;

/// Replaces this process with `squall`, which starts the same command line again. Call this before the command has read
/// its input or changed anything.
///
/// Returns if this binary is `squall` itself, or if there is none in its directory.
pub fn hand_over() -> anyhow::Result<()> {
    let current = std::env::current_exe().context("finding the current binary")?;
    let full = current.with_file_name("squall");
    if !full.is_file() || full.canonicalize().is_ok_and(|file| file == current) {
        return Ok(());
    }
    let mut args = std::env::args_os();
    let error = Command::new(&full).arg0(args.next().unwrap_or_default()).args(args).exec();
    Err(error).with_context(|| format!("starting {}", full.display()))
}

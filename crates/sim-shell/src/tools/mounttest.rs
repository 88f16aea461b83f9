//! The `mounttest` subcommand of agnhost, the Kubernetes test image. The e2e tests use it to inspect volumes.

use super::Call;
use super::dirs::format_mode;
use crate::files::{FileError, FileKind, Info, LastLink, WriteMode};
use crate::value::Outcome;

/// The name of this command.
pub const NAME: &str = "mounttest";

/// The content of new files.
const CONTENT: &str = "mount-tester new file\n";
/// The interval at which a file is polled. The next constant is how long polling continues by default.
const POLL_INTERVAL_MILLIS: u64 = 2_000;
const DEFAULT_RETRY_SECONDS: u64 = 180;

/// Runs `mounttest`. As in the real command, a file is written before it is inspected.
pub async fn run(call: &Call<'_>) -> Outcome {
    let option = |name: &str| {
        let mut options = call.arguments().iter().filter_map(|word| word.text.trim_start_matches('-').split_once('='));
        options.find(|(found, _)| *found == name).map(|(_, value)| value)
    };
    let mut is_ok = true;
    if let Some(path) = option("fs_type") {
        let kind = if call.files().is_in_memory(path) { "tmpfs" } else { "61267" };
        call.print(&format!("mount type of {path:?}: {kind}\n"));
    }
    for (name, mode) in
        [("new_file_0644", 0o644), ("new_file_0666", 0o666), ("new_file_0660", 0o660), ("new_file_0777", 0o777)]
    {
        if let Some(path) = option(name) {
            is_ok &= match create(call, path, mode) {
                Ok(()) => read(call, path),
                Err(problem) => report_error(call, &format!("error writing new file {path:?}"), path, problem),
            };
        }
    }
    for name in ["file_mode", "file_perm", "file_owner"] {
        if let Some(path) = option(name) {
            is_ok &= match call.files().info(path, LastLink::Follow) {
                Ok(info) => describe(call, name, path, &info),
                Err(problem) => report_error(call, &format!("error from Stat({path:?})"), path, problem),
            };
        }
    }
    is_ok &= option("file_content").is_none_or(|path| read(call, path));
    if let Some(path) = option("file_content_in_loop") {
        let seconds = option("retry_time").and_then(|time| time.parse().ok()).unwrap_or(DEFAULT_RETRY_SECONDS);
        let stops_on_match = option("break_on_expected_content") != Some("false");
        let attempts = seconds.saturating_mul(1_000) / POLL_INTERVAL_MILLIS;
        for _ in 0..attempts {
            is_ok = read_again(call, path);
            if stops_on_match && call.read(path).is_ok_and(|value| value.text == CONTENT) {
                break;
            }
            tokio::time::sleep(call.environment.real_duration(POLL_INTERVAL_MILLIS)).await;
        }
    }
    Outcome::from_code(i32::from(!is_ok))
}

fn create(call: &Call<'_>, path: &str, mode: u32) -> Result<(), FileError> {
    call.files().write(path, WriteMode::Replace)?.print(CONTENT);
    call.files().set_mode(path, mode)
}

fn describe(call: &Call<'_>, name: &str, path: &str, info: &Info) -> bool {
    call.print(&match name {
        "file_mode" => format!("mode of file {path:?}: {}\n", format_mode(info)),
        "file_perm" => {
            format!("perms of file {path:?}: {}\n", format_mode(&Info { kind: FileKind::File, ..info.clone() }))
        }
        // Everything belongs to root.
        _ => format!("owner UID of {path:?}: 0\nowner GID of {path:?}: 0\n"),
    });
    true
}

fn read(call: &Call<'_>, path: &str) -> bool {
    match call.read(path) {
        Ok(value) => {
            call.print(&format!("content of file {path:?}: {}\n", value.text));
            true
        }
        Err(problem) => report_error(call, &format!("error reading file content for {path:?}"), path, problem),
    }
}

fn read_again(call: &Call<'_>, path: &str) -> bool {
    call.read(path).is_ok_and(|_| read(call, path)) || {
        call.print(&format!("Error reading file {path}: open {path}: no such file or directory, retrying\n"));
        false
    }
}

/// Prints an error in Go's format and returns false.
fn report_error(call: &Call<'_>, start: &str, path: &str, problem: FileError) -> bool {
    call.print(&format!("{start}: open {path}: {}\n", problem.message().to_lowercase()));
    false
}

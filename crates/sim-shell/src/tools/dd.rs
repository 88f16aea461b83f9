//! `dd`, which copies all or part of a file.

use super::Call;
use crate::files::{FileError, WriteMode};
use crate::value::{Outcome, Provenance, Value, bytes_of};

/// The name of this command.
pub const NAME: &str = "dd";

/// The default block size.
const DEFAULT_BLOCK_SIZE: usize = 512;
/// The maximum number of bytes read from `/dev/zero`. It exceeds the file system quota, so that an unlimited copy fails
/// with "No space left on device".
const MAX_ZEROS: usize = 17 << 20;

/// Returns whether `dd` is simulated with these arguments. Only copies from and to the start of a file are simulated.
pub fn simulates(arguments: &[&str]) -> bool {
    let is_other = |word: &&str| ["seek=", "skip=", "oflag="].iter().any(|name| word.starts_with(name));
    !arguments.iter().any(|word| is_other(word) || word.contains("notrunc"))
}

/// Runs `dd`.
pub fn run(call: &Call<'_>) -> Outcome {
    let option = |name: &str| call.arguments().iter().find_map(|word| word.text.strip_prefix(name)?.strip_prefix('='));
    let number = |name: &str| option(name).map(|text| size(text).ok_or_else(|| format!("dd: invalid number '{text}'")));
    let (block, count) = match (number("bs").transpose(), number("count").transpose()) {
        (Ok(block), Ok(count)) => (block.filter(|block| *block > 0).unwrap_or(DEFAULT_BLOCK_SIZE), count),
        (Err(message), _) | (_, Err(message)) => return call.fail(1, &message),
    };
    let max_bytes = count.map_or(usize::MAX, |count| count.saturating_mul(block));
    let input = match option("if") {
        None => call.streams.input.as_deref().cloned().unwrap_or_default(),
        Some("/dev/zero") => Value::known("\0".repeat(max_bytes.min(MAX_ZEROS))),
        Some("/dev/random" | "/dev/urandom") => Value { provenance: Provenance::Assumed, ..Value::default() },
        Some(path) => match call.read(path) {
            Ok(value) => value,
            Err(FileError::Unknown) => Value { provenance: Provenance::Assumed, ..Value::default() },
            Err(problem) => return call.fail(1, &format!("dd: can't open '{path}': {}", problem.message())),
        },
    };
    let bytes = bytes_of(&input.text);
    let copied = bytes.get(..max_bytes.min(bytes.len())).unwrap_or_default();
    if let Err(message) = write(call, option("of"), &Value { provenance: input.provenance, ..Value::of_bytes(copied) })
    {
        return call.fail(1, &message);
    }
    if input.provenance == Provenance::Assumed {
        return Outcome::ASSUMED;
    }
    let full_blocks = copied.len().checked_div(block).unwrap_or(0);
    let records = format!("{full_blocks}+{}", u8::from(full_blocks.saturating_mul(block) < copied.len()));
    let is_silent = option("status") == Some("none");
    call.fail(0, &if is_silent { String::new() } else { format!("{records} records in\n{records} records out") })
}

/// Writes to a file, or to standard output if `path` is `None`. The error is the message to print.
fn write(call: &Call<'_>, path: Option<&str>, value: &Value) -> Result<(), String> {
    let Some(path) = path else {
        call.print(&value.text);
        if value.provenance == Provenance::Assumed {
            call.streams.output.mark_unknown();
        }
        return Ok(());
    };
    if path == "/dev/null" {
        return Ok(());
    }
    let file = call.files().write(path, WriteMode::Replace);
    let file = file.map_err(|problem| format!("dd: can't open '{path}': {}", problem.message()))?;
    file.print(&value.text);
    if value.provenance == Provenance::Assumed {
        file.mark_unknown();
    }
    if file.has_failed() { Err("dd: error writing: No space left on device".to_owned()) } else { Ok(()) }
}

/// Parses a number of bytes, such as `1`, `4k` or `1M`.
fn size(text: &str) -> Option<usize> {
    let digits = text.trim_end_matches(|ch: char| !ch.is_ascii_digit());
    let factor = match text.strip_prefix(digits)? {
        "" | "c" => 1,
        "b" => DEFAULT_BLOCK_SIZE,
        "k" | "K" | "kiB" | "KiB" => 1 << 10,
        "kB" | "KB" => 1_000,
        "M" | "MiB" => 1 << 20,
        "MB" => 1_000_000,
        "G" | "GiB" => 1 << 30,
        _ => return None,
    };
    digits.parse::<usize>().ok()?.checked_mul(factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units() {
        let sizes = ["1", "4k", "2MB", "1G", "x", "1x", ""].map(size);
        assert_eq!(sizes, [Some(1), Some(4_096), Some(2_000_000), Some(1 << 30), None, None, None]);
    }

    #[test]
    fn offsets_are_not_simulated() {
        assert!(simulates(&["if=/dev/zero", "of=/data/x", "bs=1", "count=1", "conv=fsync"]));
        assert!(!simulates(&["of=/data/x", "conv=notrunc"]) && !simulates(&["seek=1"]));
    }
}

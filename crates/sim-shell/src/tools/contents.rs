//! Commands that read files: `cat`, `head`, `hexdump`, `tail`, `wc`, `sha256sum`.

use std::convert::Infallible;

use ring::digest::{SHA256, digest};
use rustix::io::Errno;

use super::Call;
use super::options::Options;
use crate::files::FileError;
use crate::value::{Outcome, Provenance, Value, bytes_of, text};

/// The names of these commands.
pub const NAMES: &[&str] = &["cat", "head", "hexdump", "sha256sum", "tail", "wc"];

/// The options that take a value.
const VALUE_OPTIONS: &str = "c n bytes lines";
/// The poll interval of `tail -f`.
const POLL_INTERVAL_MILLIS: u64 = 1_000;
/// The default number of lines for `head` and `tail`.
const DEFAULT_LINES: usize = 10;

/// A file name and its content. The name is empty for standard input.
type Input<'a> = (&'a str, Value);

impl Call<'_> {
    /// Reads the given files, or standard input if there are none. Reports the files that cannot be read.
    pub(super) fn inputs<'a>(&self, files: &[&'a str]) -> (Vec<Input<'a>>, Outcome) {
        if files.is_empty() {
            let input = self.streams.input.as_deref().cloned().unwrap_or_default();
            return (vec![("", input)], Outcome::from_code(0));
        }
        let mut inputs = Vec::new();
        let mut outcome = Outcome::from_code(0);
        for file in files {
            match self.read(file) {
                Ok(value) => inputs.push((*file, value)),
                Err(FileError::Unknown) => {
                    inputs.push((*file, Value { text: String::new(), provenance: Provenance::Assumed }));
                }
                Err(problem) => {
                    let name = self.name();
                    let reason = problem.message();
                    let message = match (name, problem) {
                        (_, FileError::Os(Errno::ISDIR)) => format!("{name}: read error: {reason}"),
                        ("cat" | "tail" | "sha256sum", _) => format!("{name}: can't open '{file}': {reason}"),
                        _ => format!("{name}: {file}: {reason}"),
                    };
                    outcome = self.fail(1, &message);
                }
            }
        }
        (inputs, outcome)
    }
}

/// Runs one of the commands in [`NAMES`].
pub fn run(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), if call.name() == "wc" { "" } else { VALUE_OPTIONS });
    let (inputs, mut outcome) = call.inputs(&options.operands);
    let has_titles = inputs.len() > 1 && matches!(call.name(), "head" | "tail");
    let mut total = [0; 3];
    for (index, (file, value)) in inputs.iter().enumerate() {
        let file = *file;
        if value.provenance == Provenance::Assumed {
            outcome.provenance = call.assume().provenance;
            call.print(&value.text);
            continue;
        }
        if has_titles {
            call.print(&format!("{}==> {file} <==\n", if index > 0 { "\n" } else { "" }));
        }
        match call.name() {
            "cat" => call.print(&value.text),
            "hexdump" => call.print(&hexadecimal(&bytes_of(&value.text))),
            "head" => call.print(&head_or_tail(call, &options, &value.text, End::First)),
            "tail" => call.print(&head_or_tail(call, &options, &value.text, End::Last)),
            "wc" => {
                let counts = counted(&value.text);
                total.iter_mut().zip(counts).for_each(|(total, count)| *total = count.saturating_add(*total));
                call.print(&format_counts(&options, counts, file));
            }
            _ => {
                let hash = digest(&SHA256, &bytes_of(&value.text));
                let hash: String = hash.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
                call.print(&format!("{hash}  {}\n", if file.is_empty() { "-" } else { file }));
            }
        }
    }
    if call.name() == "wc" && inputs.len() > 1 {
        call.print(&format_counts(&options, total, "total"));
    }
    outcome
}

/// Which end of the input to print: the start for `head`, or the end for `tail`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    First,
    Last,
}

/// Returns the first or last lines or bytes of the input.
fn head_or_tail(call: &Call<'_>, options: &Options<'_>, content: &str, end: End) -> String {
    // In the older form, the count is itself the option, as in `head -5`.
    let old = call.arguments().iter().find_map(|word| word.text.strip_prefix('-')?.parse().ok());
    let by_bytes = options.get(&["c", "bytes"]);
    let number = by_bytes.or_else(|| options.get(&["n", "lines"]));
    let count =
        number.map_or(old, |number| number.trim_start_matches(['+', '-']).parse().ok()).unwrap_or(DEFAULT_LINES);
    // `tail -n +3` starts at the third line.
    let is_from = end == End::Last && number.is_some_and(|number| number.starts_with('+'));
    let range = |length: usize| match end {
        End::First => 0..count.min(length),
        End::Last if is_from => count.saturating_sub(1).min(length)..length,
        End::Last => length.saturating_sub(count)..length,
    };
    if by_bytes.is_some() {
        let bytes = bytes_of(content);
        return Value::of_bytes(bytes.get(range(bytes.len())).unwrap_or_default()).text;
    }
    let lines: Vec<&str> = content.split_inclusive('\n').collect();
    lines.get(range(lines.len())).unwrap_or_default().concat()
}

/// Formats bytes like `hexdump -C`, 16 per line, without the ASCII column.
fn hexadecimal(bytes: &[u8]) -> String {
    let lines = bytes.chunks(16).enumerate().map(|(index, line)| {
        let numbers = line.iter().map(|byte| format!(" {byte:02x}")).collect::<String>();
        format!("{:08x} {numbers}\n", index.saturating_mul(16))
    });
    lines.chain([format!("{:08x}\n", bytes.len())]).collect()
}

/// Returns the numbers of lines, words and bytes.
fn counted(text: &str) -> [usize; 3] {
    [text.matches('\n').count(), text.split_whitespace().count(), bytes_of(text).len()]
}

fn format_counts(options: &Options<'_>, counts: [usize; 3], file: &str) -> String {
    let selected = [["l", "lines"], ["w", "words"], ["c", "bytes"]].map(|names| options.has(&names));
    let all = !selected.contains(&true);
    let chosen = counts.into_iter().zip(selected).filter(|(_, is_selected)| all || *is_selected);
    let chosen: Vec<String> = chosen.map(|(count, _)| count.to_string()).collect();
    let numbers = match chosen.as_slice() {
        [count] => count.clone(),
        several => several.iter().map(|count| format!("{count:>9}")).collect::<Vec<_>>().join(" "),
    };
    format!("{numbers}{}{file}\n", if file.is_empty() { "" } else { " " })
}

/// Returns whether a `tail` command line follows its file.
pub fn follows<T: AsRef<str>>(line: &[T]) -> bool {
    let mut flags = line.iter().skip(1).map(text).filter(|word| word.starts_with('-'));
    flags.any(|word| word.to_ascii_lowercase().contains('f'))
}

/// Prints the end of each file, then prints appended data forever.
pub async fn follow(call: &Call<'_>) -> Infallible {
    let options = Options::parse(call.arguments(), VALUE_OPTIONS);
    let mut printed: Vec<Option<usize>> = vec![None; options.operands.len()];
    loop {
        for (file, printed) in options.operands.iter().zip(&mut printed) {
            let Ok(value) = call.read(file) else { continue };
            let new = match *printed {
                None => head_or_tail(call, &options, &value.text, End::Last),
                // The file was truncated, so print it from the start.
                Some(before) if before > value.text.len() => value.text.clone(),
                Some(before) => value.text.get(before..).unwrap_or_default().to_owned(),
            };
            *printed = Some(value.text.len());
            call.print(&new);
        }
        call.streams.output.wait_for_capacity().await;
        tokio::time::sleep(call.environment.real_duration(POLL_INTERVAL_MILLIS)).await;
    }
}

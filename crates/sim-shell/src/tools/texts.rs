//! Commands that print or search text.

use jiff::fmt::strtime;
use jiff::tz::TimeZone;
use squall_platform::time;

use super::Call;
use super::options::Options;
use super::test::search;
use crate::files::WriteMode;
use crate::value::{Outcome, Provenance, text};

/// The maximum number of values that `seq` prints.
const MAX_SEQ_LEN: usize = 10_000;

/// Whether one of these commands is simulated with these arguments.
pub fn simulates(name: &str, arguments: &[&str]) -> bool {
    let files = || arguments.iter().filter(|word| !word.starts_with('-')).collect::<Vec<_>>();
    match name {
        "echo" | "printf" | "date" | "seq" | "tee" | "grep" | "egrep" | "fgrep" => true,
        "env" | "printenv" | "hostname" => files().len() <= 1,
        "mount" => arguments == ["-t", "cgroup2"],
        _ => false,
    }
}

/// Runs one of the text commands.
pub fn run(call: &Call<'_>) -> Outcome {
    let arguments: Vec<&str> = call.arguments().iter().map(text).collect();
    if call.argv.iter().any(|word| word.provenance == Provenance::Assumed) {
        call.streams.output.mark_unknown();
    }
    match call.name() {
        "echo" => echo(call, &arguments),
        "printf" => call.print(&format_printf(&arguments)),
        "date" => date(call, arguments.iter().find_map(|word| word.strip_prefix('+'))),
        "mount" => call.print("cgroup on /sys/fs/cgroup type cgroup2 (ro,nosuid,nodev,noexec,relatime)\n"),
        "seq" => seq(call, &arguments),
        "tee" => return tee(call),
        "hostname" => call.print(&(host_name(call, arguments.first().copied()) + "\n")),
        "grep" | "egrep" | "fgrep" => return grep(call),
        _ => match arguments.first() {
            None => call.print(&call.variables.format_env()),
            Some(name) => match call.variables.get(name) {
                Some(value) => call.print(&(value.text + "\n")),
                None => return Outcome::from_code(1),
            },
        },
    }
    Outcome::from_code(0)
}

/// Returns the output of `hostname` with the given option.
fn host_name(call: &Call<'_>, option: Option<&str>) -> String {
    let pod = call.environment.network.pod();
    let host = call.variables.get("HOSTNAME").unwrap_or_default().text;
    let fqdn = if pod.fqdn.is_empty() { &host } else { &pod.fqdn };
    let (short, domain) = fqdn.split_once('.').unwrap_or((fqdn, ""));
    match option {
        Some("-i" | "-I" | "--ip-address") => pod.address.to_string(),
        Some("-f" | "--fqdn" | "--long") => fqdn.clone(),
        Some("-s" | "--short") => short.to_owned(),
        Some("-d" | "--domain") => domain.to_owned(),
        _ => host.clone(),
    }
}

/// Copies standard input to standard output and to files.
fn tee(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), "");
    let input = call.streams.input.as_deref().cloned().unwrap_or_default();
    let mode = if options.has(&["a", "append"]) { WriteMode::Append } else { WriteMode::Replace };
    call.print(&input.text);
    if input.provenance == Provenance::Assumed {
        call.streams.output.mark_unknown();
    }
    call.for_each_path(&options.operands, |path| {
        let file = call.files().write(path, mode);
        let file = file.map_err(|problem| (problem, format!("tee: {path}: {}", problem.message())))?;
        file.print(&input.text);
        if input.provenance == Provenance::Assumed {
            file.mark_unknown();
        }
        Ok(())
    })
}

fn echo(call: &Call<'_>, arguments: &[&str]) {
    let is_option = |word: &&&str| ["-n", "-e", "-E", "-ne", "-en"].contains(*word);
    let options: Vec<&&str> = arguments.iter().take_while(is_option).collect();
    let has = |ch: char| options.iter().any(|option| option.contains(ch));
    let text = arguments.get(options.len()..).unwrap_or_default().join(" ");
    let text = if has('e') { unescaped(&text) } else { text };
    call.print(&(text + if has('n') { "" } else { "\n" }));
}

/// Replaces `\n`, `\t` and the like.
fn unescaped(text: &str) -> String {
    let mut plain = String::new();
    let mut chars = text.chars();
    while let Some(ch) = chars.next() {
        if ch != '\\' {
            plain.push(ch);
            continue;
        }
        match chars.next() {
            Some('n') => plain.push('\n'),
            Some('t') => plain.push('\t'),
            Some('r') => plain.push('\r'),
            Some('\\') | None => plain.push('\\'),
            Some(other) => plain.extend(['\\', other]),
        }
    }
    plain
}

/// Applies a `printf` format, repeating it until all arguments are used.
fn format_printf(arguments: &[&str]) -> String {
    let Some((format, mut values)) = arguments.split_first() else { return String::new() };
    let format = unescaped(format);
    let mut text = String::new();
    loop {
        let before = values.len();
        let mut parts = format.split('%');
        text.push_str(parts.next().unwrap_or_default());
        while let Some(part) = parts.next() {
            if part.is_empty() {
                // `%%` prints a percent sign.
                text.push('%');
                text.push_str(parts.next().unwrap_or_default());
                continue;
            }
            let rest = part.trim_start_matches(|ch: char| ch.is_ascii_digit() || "-+.0".contains(ch));
            let (value, after) = values.split_first().unwrap_or((&"", &[]));
            text.push_str(value);
            text.extend(rest.chars().skip(1));
            values = after;
        }
        if values.is_empty() || values.len() == before {
            return text;
        }
    }
}

/// Prints the current time. The container's clock advances at the speed of cluster time, which may be faster than real
/// time.
fn date(call: &Call<'_>, format: Option<&str>) {
    let real = call.environment.started_at.elapsed();
    let scaled = call.environment.age();
    let now = time::now().checked_sub(real).and_then(|start| start.checked_add(scaled)).unwrap_or_default();
    let format = format.unwrap_or("%a %b %e %H:%M:%S UTC %Y");
    let text = strtime::format(format, &now.to_zoned_datetime(TimeZone::UTC)).unwrap_or_else(|_| format.to_owned());
    call.print(&(text + "\n"));
}

fn seq(call: &Call<'_>, arguments: &[&str]) {
    let numbers: Vec<i64> = arguments.iter().filter_map(|number| number.parse().ok()).collect();
    let (first, step, last) = match numbers.as_slice() {
        [last] => (1, 1, *last),
        [first, last] => (*first, 1, *last),
        [first, step, last] => (*first, *step, *last),
        _ => return,
    };
    let all = std::iter::successors(Some(first), |number| number.checked_add(step));
    let is_in = |number: &i64| if step < 0 { *number >= last } else { *number <= last };
    all.take_while(is_in).take(MAX_SEQ_LEN).for_each(|number| call.print(&format!("{number}\n")));
}

fn grep(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), "e m A B C regexp");
    let Some(pattern) = options.get(&["e", "regexp"]).or_else(|| options.operands.first().copied()) else {
        return call.fail(2, "Usage: grep [-Eciqv] PATTERN");
    };
    let files = options.operands.get(usize::from(!options.has(&["e", "regexp"]))..).unwrap_or_default();
    let (inputs, problem) = call.inputs(files);
    if inputs.iter().any(|(_, input)| input.provenance == Provenance::Assumed) {
        return call.assume();
    }
    let is_plain = options.has(&["F", "fixed-strings"]) || call.name() == "fgrep";
    let is_extended = options.has(&["E", "P", "extended-regexp"]) || call.name() == "egrep";
    let expression = if is_extended { pattern.to_owned() } else { extended(pattern) };
    let expression = if options.has(&["i", "ignore-case"]) { format!("(?i){expression}") } else { expression };
    let has_expression = search(&expression);
    let is_match = |line: &&str| {
        let found = if is_plain { line.contains(pattern) } else { has_expression(line) };
        found != options.has(&["v", "invert-match"])
    };
    let mut has_found = false;
    for (file, input) in &inputs {
        let title = if inputs.len() > 1 && !options.has(&["h"]) { format!("{file}:") } else { String::new() };
        let lines: Vec<&str> = input.text.lines().filter(is_match).collect();
        has_found |= !lines.is_empty();
        if options.has(&["c", "count"]) {
            call.print(&format!("{title}{}\n", lines.len()));
        } else if options.has(&["l"]) {
            call.print(&if lines.is_empty() { String::new() } else { format!("{file}\n") });
        } else if !options.has(&["q", "quiet", "silent"]) {
            lines.iter().for_each(|line| call.print(&format!("{title}{line}\n")));
        }
    }
    if problem.succeeded() { Outcome::from_code(i32::from(!has_found)) } else { Outcome::from_code(2) }
}

/// Converts a basic regular expression to an extended one. In a basic expression, `+` and similar characters are
/// special only after a backslash.
fn extended(basic: &str) -> String {
    let mut extended = String::new();
    let mut chars = basic.chars();
    while let Some(ch) = chars.next() {
        match ch {
            '\\' => match chars.next() {
                Some(next) if "|+?(){}".contains(next) => extended.push(next),
                next => {
                    extended.push('\\');
                    extended.extend(next);
                }
            },
            ch if "|+?(){}".contains(ch) => extended.extend(['\\', ch]),
            ch => extended.push(ch),
        }
    }
    extended
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printf_formats_and_escapes() {
        for (line, expected) in [
            (&["%s:%d\\n", "db", "5432"][..], "db:5432\n"),
            (&["%s ", "a", "b"], "a b "),
            (&["100%%"], "100%"),
            (&["%05.1fs", "3"], "3s"),
            (&["a"], "a"),
            (&["a", "b"], "a"),
            (&[], ""),
        ] {
            assert_eq!(format_printf(line), expected, "{line:?}");
        }
        assert_eq!((extended("a\\|b+"), unescaped("a\\tb\\x")), ("a|b\\+".to_owned(), "a\tb\\x".to_owned()));
    }
}

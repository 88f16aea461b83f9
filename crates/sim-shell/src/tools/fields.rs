//! `awk` and `cut`, limited to selecting fields from each line.

use super::Call;
use super::options::Options;
use crate::value::{Outcome, Provenance, text};

/// The names of these commands.
pub const NAMES: &[&str] = &["awk", "cut"];

/// The options that take a value.
const VALUE_OPTIONS: &str = "F d f";

/// A field selection.
#[derive(Debug, PartialEq, Eq)]
struct FieldSelection<'a> {
    /// The field separator, or `None` for any white space.
    separator: Option<char>,
    /// The one-based field numbers. 0 is the whole line, and `usize::MAX` is the last field.
    fields: Vec<usize>,
    files: Vec<&'a str>,
}

/// Whether one of these commands is simulated with these arguments.
pub fn simulates(name: &str, arguments: &[&str]) -> bool {
    parse_selection(name, arguments).is_some()
}

fn parse_selection<'a, T: AsRef<str>>(name: &str, arguments: &'a [T]) -> Option<FieldSelection<'a>> {
    let options = Options::parse(arguments, VALUE_OPTIONS);
    let separator = |delimiter: &str| delimiter.chars().next().filter(|_| delimiter.chars().count() == 1);
    if name == "cut" {
        let fields = options.get(&["f"])?.split(',').map(|field| field.parse().ok().filter(|field| *field > 0));
        let separator = Some(options.get(&["d"]).map_or(Some('\t'), separator)?);
        return Some(FieldSelection { separator, fields: fields.collect::<Option<_>>()?, files: options.operands });
    }
    let (program, files) = options.operands.split_first()?;
    let printed = program.trim().strip_prefix('{')?.strip_suffix('}')?.trim().strip_prefix("print")?.trim();
    let field = |field: &str| match field.trim().strip_prefix('$')? {
        "NF" => Some(usize::MAX),
        number => number.parse().ok(),
    };
    let fields = if printed.is_empty() { Some(vec![0]) } else { printed.split(',').map(field).collect() };
    let separator = match options.get(&["F"]) {
        None | Some(" ") => None,
        Some(delimiter) => Some(separator(delimiter)?),
    };
    Some(FieldSelection { separator, fields: fields?, files: files.to_vec() })
}

/// Runs one of the commands in [`NAMES`].
pub fn run(call: &Call<'_>) -> Outcome {
    let arguments: Vec<&str> = call.arguments().iter().map(text).collect();
    let Some(selection) = parse_selection(call.name(), &arguments) else { return call.assume() };
    let (inputs, outcome) = call.inputs(&selection.files);
    if inputs.iter().any(|(_, input)| input.provenance == Provenance::Assumed) {
        return call.assume();
    }
    for line in inputs.iter().flat_map(|(_, input)| input.text.lines()) {
        call.print(&(selection.select(line, call.name() == "cut") + "\n"));
    }
    outcome
}

impl FieldSelection<'_> {
    /// Returns the selected fields of a line. `cut` joins the fields with the separator. If a line does not contain the
    /// separator, `cut` prints it unchanged.
    fn select(&self, line: &str, is_cut: bool) -> String {
        let fields: Vec<&str> = match self.separator {
            Some(delimiter) if is_cut && !line.contains(delimiter) => return line.to_owned(),
            Some(delimiter) => line.split(delimiter).collect(),
            None => line.split_whitespace().collect(),
        };
        let field = |number: &usize| match *number {
            0 => line,
            usize::MAX => fields.last().copied().unwrap_or_default(),
            number => fields.get(number.saturating_sub(1)).copied().unwrap_or_default(),
        };
        let joiner = self.separator.filter(|_| is_cut).unwrap_or(' ').to_string();
        self.fields.iter().map(field).collect::<Vec<_>>().join(&joiner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_picked_from_each_line() {
        for (line, input, expected) in [
            (&["awk", "{print $2}"][..], "a  b c", Some("b")),
            (&["awk", "{ print $1, $NF }"], "a b c", Some("a c")),
            (&["awk", "-F:", "{print $2}"], "a:b", Some("b")),
            (&["awk", "{print}"], "a b", Some("a b")),
            (&["awk", "/a/ {print $1}"], "a b", None),
            (&["awk", "{print $1 + 1}"], "a b", None),
            (&["cut", "-d:", "-f1,3"], "a:b:c", Some("a:c")),
            (&["cut", "-d", " ", "-f", "2"], "alone", Some("alone")),
            (&["cut", "-c", "1-3"], "abcd", None),
        ] {
            let found = parse_selection(line[0], &line[1..]).map(|selection| selection.select(input, line[0] == "cut"));
            assert_eq!(found.as_deref(), expected, "{line:?}");
        }
    }
}

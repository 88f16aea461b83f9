//! Reads whether a flag, a variable or a configuration key enables leader election.

use squall_workload::knowledge::COMMANDS;

/// Returns whether a command line or a configuration turns leader election on; `None` if it does not say. If several
/// options turn it on or off, the last one wins. Options such as `--leader-election-namespace` are ignored.
pub fn switch(text: &str) -> Option<bool> {
    let text = text.to_ascii_lowercase();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    // Turn `name=value` and `name: value` into the three words `name`, `=` and `value`.
    let spaced = lines.collect::<Vec<_>>().join(" ").replace(['=', ':'], " = ");
    let words: Vec<&str> =
        spaced.split(|c: char| c.is_whitespace() || "\"',;{}".contains(c)).filter(|word| !word.is_empty()).collect();
    (0..words.len()).rev().find_map(|index| switch_at(words[index], &words[index + 1..]))
}

/// Reads the option `name`. `rest` holds the words after the option.
fn switch_at(name: &str, rest: &[&str]) -> Option<bool> {
    let compact = name.replace(['-', '_', '.'], "");
    let (prefix, suffix) = COMMANDS.leader_election_options.iter().find_map(|option| compact.split_once(option))?;
    // In a configuration file, the switch may be nested, as in `leaderElection: {enabled: true}`.
    let (suffix, rest) = match rest {
        ["=", key, "=", ..] if suffix.is_empty() => (*key, &rest[2..]),
        _ => (suffix, rest),
    };
    let (enabling, disabling) = (&COMMANDS.enabling_words, &COMMANDS.disabling_words);
    if !suffix.is_empty() && !enabling.contains(suffix) && !disabling.contains(suffix) {
        return None;
    }
    let is_negated = disabling.contains(suffix) || disabling.suffix_of(prefix).is_some();
    let value = match rest {
        ["=", value @ ..] => boolean(value.first()?)?,
        _ if name.starts_with('-') => rest.first().and_then(|word| boolean(word)).unwrap_or(true),
        _ => return None,
    };
    Some(value != is_negated)
}

fn boolean(word: &str) -> Option<bool> {
    match word {
        "true" | "1" | "yes" | "on" => Some(true),
        "false" | "0" | "no" | "off" => Some(false),
        _ => None,
    }
}

//! Checks that every command and flag of earlier releases is still accepted, so that existing scripts keep working.
//!
//! The directory `tests/fixtures/releases` has one list of flags per release. In a list, a flag that takes a value ends
//! in `=`. Run the test with `SQUALL_RELEASE=NAME` to write the list for the current release.

use std::path::Path;

use clap::{Arg, Command};

use super::command;

const FIXTURES_DIR: &str = "../tests/fixtures/releases";

/// Returns every spelling of a flag, like `--output=` and `-o=`.
fn spellings(arg: &Arg) -> Vec<String> {
    let value = if arg.get_action().takes_values() { "=" } else { "" };
    let long = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default());
    let short = arg.get_short().into_iter().chain(arg.get_all_short_aliases().unwrap_or_default());
    long.map(|long| format!("--{long}{value}")).chain(short.map(|short| format!("-{short}{value}"))).collect()
}

/// Returns whether `command` accepts `flag`. If `flag` ends in `=`, the command must accept it with a value. Otherwise,
/// the command must accept it without a value.
fn accepts(command: &Command, flag: &str) -> bool {
    let (name, had_value) = flag.strip_suffix('=').map_or((flag, false), |name| (name, true));
    command.get_arguments().any(|arg| {
        let name_matches = spellings(arg).iter().any(|spelling| spelling.trim_end_matches('=') == name);
        let needs_value =
            arg.get_action().takes_values() && arg.get_num_args().is_some_and(|range| range.min_values() > 0);
        name_matches && if had_value { arg.get_action().takes_values() } else { !needs_value }
    })
}

/// Appends one line with the flags of `command`, and then does the same for each subcommand.
fn list_flags(command: &Command, path: &str, lines: &mut Vec<String>) {
    let own_args = command.get_arguments().filter(|arg| path.is_empty() || !arg.is_global_set());
    let flags: Vec<String> = own_args.flat_map(spellings).collect();
    lines.push(format!("{path}: {}", flags.join(" ")).trim_end().to_owned());
    for subcommand in command.get_subcommands().filter(|subcommand| subcommand.get_name() != "help") {
        list_flags(subcommand, format!("{path} {}", subcommand.get_name()).trim_start(), lines);
    }
}

#[test]
fn earlier_release_commands_and_flags_are_accepted() {
    let mut current = command();
    current.build();
    if let Ok(release) = std::env::var("SQUALL_RELEASE") {
        let mut lines = Vec::new();
        list_flags(&current, "", &mut lines);
        std::fs::write(Path::new(FIXTURES_DIR).join(release + ".flags"), lines.join("\n") + "\n").unwrap();
    }
    let mut rejected = Vec::new();
    let mut releases = 0;
    for entry in std::fs::read_dir(FIXTURES_DIR).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "flags") {
            continue;
        }
        releases += 1;
        for line in std::fs::read_to_string(&path).unwrap().lines() {
            let (command_path, flags) = line.split_once(':').unwrap();
            let location = format!("{}: {command_path}", path.display());
            let found =
                command_path.split_whitespace().try_fold(&current, |command, word| command.find_subcommand(word));
            let Some(found) = found else {
                rejected.push(location);
                continue;
            };
            let missing = flags.split_whitespace().filter(|flag| !accepts(found, flag));
            rejected.extend(missing.map(|flag| format!("{location} {flag}")));
        }
    }
    assert!(rejected.is_empty() && releases >= 2, "{rejected:#?}");
}

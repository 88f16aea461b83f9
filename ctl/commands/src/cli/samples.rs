//! A valid command line for every command, for the tests that walk the command tree.

use clap::{Arg, Command};

use super::{Cli, DEFINITION};

/// Returns the path of every command that runs, such as `fault kill`, with the words of a line that parses.
pub fn commands() -> Vec<(String, Vec<String>)> {
    let mut parser = DEFINITION.clone();
    DEFINITION.get_subcommands().flat_map(|command| below(&mut parser, command, command.get_name())).collect()
}

/// Parses the words of a command line, without the name of the program.
pub fn parse(words: &[String]) -> Cli {
    Cli::from_args(["squall"].into_iter().chain(words.iter().map(String::as_str)).map(Into::into).collect()).unwrap()
}

fn below(parser: &mut Command, command: &Command, path: &str) -> Vec<(String, Vec<String>)> {
    let mut found = Vec::new();
    if !command.is_subcommand_required_set() {
        found.push((path.to_owned(), words(parser, command, path)));
    }
    for subcommand in command.get_subcommands() {
        found.extend(below(parser, subcommand, &format!("{path} {}", subcommand.get_name())));
    }
    found
}

/// Returns a command with its required arguments, and with one more argument if it needs one of several.
fn words(parser: &mut Command, command: &Command, path: &str) -> Vec<String> {
    let required: Vec<String> = command.get_arguments().filter(|arg| arg.is_required_set()).flat_map(sample).collect();
    let extras = std::iter::once(Vec::new()).chain(command.get_arguments().map(sample));
    let mut lines =
        extras.map(|extra| path.split(' ').map(str::to_owned).chain(required.clone()).chain(extra).collect());
    let line = lines.find(|line: &Vec<String>| {
        let matches = parser.try_get_matches_from_mut(["squall"].into_iter().chain(line.iter().map(String::as_str)));
        matches.is_ok_and(|matches| Cli::from_matches(&matches).is_ok())
    });
    line.unwrap_or_else(|| panic!("no sample arguments fit {path}: {required:?}"))
}

fn sample(arg: &Arg) -> Vec<String> {
    let flag = arg.get_long().map(|long| format!("--{long}"));
    let mut check = Command::new("").arg(Arg::new("value").value_parser(arg.get_value_parser().clone()));
    let listed = arg.get_possible_values();
    let guesses = ["1", "1s", "apiserver-0", "node-0", "127.0.0.1", "127.0.0.1:1", "a=127.0.0.1", "pods", "POST pods"];
    let mut values = listed.iter().map(|value| value.get_name()).chain(guesses);
    let value = values.find(|value| check.try_get_matches_from_mut(["", value]).is_ok());
    flag.into_iter().chain(value.filter(|_| arg.get_action().takes_values()).map(str::to_owned)).collect()
}

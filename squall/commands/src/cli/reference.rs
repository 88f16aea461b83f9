//! Renders the CLI reference from the clap definitions, and tests that `docs/reference/cli.md` is current.
//!
//! Run with `UPDATE_EXPECT=1` to write the page. The page is built from the unwrapped help texts, so it does not depend
//! on the terminal.

use std::path::Path;

use clap::{Arg, ArgAction, Command};
use expect_test::expect_file;
use squall_cluster::own_name;
use squall_ctl_commands::cli::{definition, hide_unused_flags};

const INTRODUCTION: &str = "\
<!-- Generated from ctl/commands/src/cli and squall/commands/src/cli. To update: UPDATE_EXPECT=1 cargo test --lib cli_reference -->

# Commands

This page lists every command and option. `squall COMMAND --help` prints the same information.";

const GLOBAL_OPTIONS: &str = "\
Every command accepts `-h` or `--help`. All options below apply to a command, unless its section lists only some. See
[Choose the cluster](../guides/operating.md#choose-the-cluster).";

#[test]
fn cli_reference_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/cli.md");
    expect_file![path].assert_eq(&page());
}

#[test]
fn markdown_is_escaped_outside_code_spans() {
    assert_eq!(escape("<a> or `<b>` [c]"), r"\<a\> or `<b>` \[c\]");
}

fn page() -> String {
    let mut root = hide_unused_flags(definition(Some(&crate::EXTENSION)));
    root.build();
    let globals: Vec<&Arg> = root.get_arguments().filter(|arg| arg.is_global_set() && is_listed(arg)).collect();
    let mut blocks = vec![INTRODUCTION.to_owned(), subcommand_table(&root, own_name())];
    blocks.push(format!("## Global options\n\n{GLOBAL_OPTIONS}"));
    blocks.extend(globals.iter().copied().map(argument));
    blocks.push("`squall --version` prints the version.".to_owned());
    for command in subcommands(&root) {
        blocks.extend(section(command, own_name(), &globals));
    }
    with_public_name(&blocks.join("\n\n")) + "\n"
}

/// Returns the Markdown blocks of a command and of all commands below it.
fn section(command: &Command, parent: &str, globals: &[&Arg]) -> Vec<String> {
    let path = format!("{parent} {}", command.get_name());
    let level = if parent == own_name() { "##" } else { "###" };
    let mut blocks = vec![format!("{level} {path}")];
    blocks.extend(command.get_long_about().or(command.get_about()).map(|about| prose(&about.to_string())));
    let aliases: Vec<&str> = command.get_visible_aliases().collect();
    if !aliases.is_empty() {
        blocks.push(format!("Aliases: {}", code_list(&aliases)));
    }
    let usage = command.clone().render_usage().to_string();
    let usage: Vec<&str> = usage.trim_start_matches("Usage:").lines().map(str::trim).collect();
    blocks.push(format!("**Usage**\n\n```text\n{}\n```", usage.join("\n")));
    if subcommands(command).next().is_some() {
        blocks.push(subcommand_table(command, &path));
    }
    let is_global = |arg: &Arg| arg.is_global_set() && globals.iter().any(|global| global.get_id() == arg.get_id());
    let args: Vec<&Arg> = command.get_arguments().filter(|arg| is_listed(arg) && !is_global(arg)).collect();
    let mut headings = vec!["Arguments", "Options"];
    for arg in &args {
        if !headings.contains(&heading(arg)) {
            headings.push(heading(arg));
        }
    }
    for title in headings {
        let group: Vec<String> = args.iter().copied().filter(|arg| heading(arg) == title).map(argument).collect();
        if !group.is_empty() {
            blocks.push(format!("**{title}**"));
            blocks.extend(group);
        }
    }
    let (used, unused): (Vec<&Arg>, Vec<&Arg>) =
        command.get_arguments().filter(|arg| is_global(arg)).partition(|arg| is_listed(arg));
    if !unused.is_empty() && !command.is_subcommand_required_set() {
        let names = |args: &[&Arg]| {
            code_list(&Vec::from_iter(args.iter().filter_map(|arg| Some(format!("--{}", arg.get_long()?)))))
        };
        blocks.push(match (used.len(), unused.len()) {
            (0, _) => "Global options: none".to_owned(),
            (_, 1) => format!("Global options: all but {}", names(&unused)),
            _ => format!("Global options: {}", names(&used)),
        });
    }
    blocks.extend(command.get_after_long_help().or(command.get_after_help()).map(|text| prose(&text.to_string())));
    blocks.extend(subcommands(command).flat_map(|subcommand| section(subcommand, &path, globals)));
    blocks
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn subcommand_table(command: &Command, path: &str) -> String {
    let rows = subcommands(command).map(|subcommand| {
        let name = format!("{path} {}", subcommand.get_name());
        let anchor = with_public_name(&name).replace(' ', "-");
        let about = subcommand.get_about().map(ToString::to_string).unwrap_or_default();
        format!("| [`{name}`](#{anchor}) | {} |", escape(&about))
    });
    format!("| Command | Description |\n| --- | --- |\n{}", rows.collect::<Vec<_>>().join("\n"))
}

fn is_listed(arg: &Arg) -> bool {
    !arg.is_hide_set() && !matches!(arg.get_action(), ArgAction::Help | ArgAction::Version)
}

fn heading(arg: &Arg) -> &str {
    arg.get_help_heading().unwrap_or(if arg.is_positional() { "Arguments" } else { "Options" })
}

/// Returns the list item of an argument or an option.
fn argument(arg: &Arg) -> String {
    let short = arg.get_short().filter(|_| arg.get_long().is_some()).map(|short| format!(", `-{short}`"));
    let mut blocks = vec![format!("`{arg}`{}", short.unwrap_or_default())];
    blocks.extend(arg.get_long_help().or(arg.get_help()).map(|help| prose(&help.to_string())));
    if let Some(aliases) = arg.get_visible_aliases().filter(|aliases| !aliases.is_empty()) {
        let aliases: Vec<String> = aliases.iter().map(|alias| format!("--{alias}")).collect();
        blocks.push(format!("Aliases: {}", code_list(&aliases)));
    }
    blocks.extend(arg.get_env().map(|name| format!("Environment variable: `{}`", name.to_string_lossy())));
    if arg.get_action().takes_values() {
        blocks.extend(default_value(arg));
        blocks.extend(possible_values(arg));
    }
    let text = blocks.join("\n\n");
    let lines: Vec<String> = text.lines().map(|line| format!("  {line}").trim_end().to_owned()).collect();
    format!("- {}", lines.join("\n").trim_start())
}

fn default_value(arg: &Arg) -> Option<String> {
    let values = arg.get_default_values().iter().map(|value| value.to_string_lossy());
    let values: Vec<_> = values.filter(|value| !value.is_empty()).collect();
    (!values.is_empty() && !arg.is_hide_default_value_set()).then(|| format!("Default: {}", code_list(&values)))
}

fn possible_values(arg: &Arg) -> Option<String> {
    let values: Vec<_> = arg.get_possible_values().into_iter().filter(|value| !value.is_hide_set()).collect();
    if values.is_empty() || arg.is_hide_possible_values_set() {
        return None;
    }
    if values.iter().all(|value| value.get_help().is_none()) {
        let names: Vec<&str> = values.iter().map(clap::builder::PossibleValue::get_name).collect();
        return Some(format!("Possible values: {}", code_list(&names)));
    }
    let items = values.iter().map(|value| {
        let help = value.get_help().map(|help| format!(": {}", escape(&help.to_string())));
        format!("- `{}`{}", value.get_name(), help.unwrap_or_default())
    });
    Some(format!("Possible values:\n\n{}", items.collect::<Vec<_>>().join("\n")))
}

fn code_list(items: &[impl AsRef<str>]) -> String {
    items.iter().map(|item| format!("`{}`", item.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Converts a help text to Markdown. Indented lines, such as examples, become code blocks.
fn prose(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let blocks = lines.chunk_by(|a, b| a.starts_with("  ") == b.starts_with("  ")).map(|block| {
        let code: Option<Vec<&str>> = block.iter().map(|line| line.strip_prefix("  ")).collect();
        code.map_or_else(|| escape(block.join("\n").trim()), |code| format!("```text\n{}\n```", code.join("\n")))
    });
    blocks.filter(|block| !block.is_empty()).collect::<Vec<_>>().join("\n\n")
}

/// Escapes the characters that Markdown would interpret, except in code spans.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    let mut is_code = false;
    for character in text.chars() {
        is_code ^= character == '`';
        if !is_code && r"\<>[]*|".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Replaces the name of the running binary with `squall`. In tests the binary is named `ctl`, and the name cannot be
/// changed.
fn with_public_name(text: &str) -> String {
    let is_separator = |c: char| !c.is_alphanumeric() && !"-_/.:=".contains(c);
    let words = text.split_inclusive(is_separator).map(|word| {
        if word.trim_end_matches(is_separator) == own_name() {
            word.replacen(own_name(), "squall", 1)
        } else {
            word.to_owned()
        }
    });
    words.collect()
}

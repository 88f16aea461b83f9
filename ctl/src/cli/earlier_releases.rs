//! Checks that everything that a command line ever accepted is still accepted, so that existing scripts keep working.
//!
//! The directory `tests/data/fixtures/releases` has one list per release, and the list `unreleased` for this source tree.
//! `UPDATE_EXPECT=1` adds to that list, but never removes from it. `SQUALL_RELEASE=NAME` writes the list of a release.
//!
//! A list has a line `COMMAND: ENTRY...` for each command and for each alias. The entries on the line without a command
//! belong to every command of the list.
//!
//! | Entry | The command accepts |
//! | --- | --- |
//! | `--all`, `-A` | the flag without a value |
//! | `--output=`, `-o=` | the flag with a value |
//! | `--output=json` | this value, if the flag has a fixed set of values |
//! | `<1>=`, `<1>=bash` | a first positional argument, and this value for it |
//! | `<1>...`, `--set...` | the argument more than once |
//! | `$SQUALL_OFFLINE` | the environment variable instead of a flag |

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use clap::{Arg, ArgAction, Args, Command};
use expect_test::expect_file;
use squall_server::flags::{
    ApiserverFlags, ControllerManagerFlags, KubeletFlags, LinkProxyFlags, ProcessFlags, RestoreFlags, RuntimeFlags,
};

const FIXTURES_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/data/fixtures/releases");
/// The name under which a list has the program itself.
const ROOT: &str = "(root)";

/// The entries of each command, by the words that select the command.
type Entries = BTreeMap<String, BTreeSet<String>>;

#[test]
fn earlier_release_commands_and_flags_are_accepted() {
    check(&entries_of(super::tests::command()), "flags");
}

#[test]
fn earlier_release_server_flags_are_accepted() {
    let server = |name: &'static str| ProcessFlags::augment_args(Command::new(name));
    let servers = Command::new("servers").subcommands([
        Command::new("apiserver").subcommands([
            ApiserverFlags::augment_args(server("serve")),
            RestoreFlags::augment_args(Command::new("restore")),
        ]),
        ControllerManagerFlags::augment_args(server("controller-manager")),
        Command::new("kubelet-sim")
            .subcommands([KubeletFlags::augment_args(server("agent")), RuntimeFlags::augment_args(server("runtime"))]),
        LinkProxyFlags::augment_args(server("link-proxy")),
    ]);
    check(&entries_of(servers), "server-flags");
}

#[test]
fn every_kind_of_loss_is_noticed() {
    let output = Arg::new("output").long("output").alias("out").short('o').value_parser(["json", "yaml"]);
    let get = Command::new("get").alias("show").arg(output).arg(Arg::new("names").num_args(1..));
    let program = |get: Command| Command::new("").arg(Arg::new("namespace").short('n').global(true)).subcommand(get);
    let list = to_list(&entries_of(program(get.clone())));
    let change_output = |change: fn(Arg) -> Arg| get.clone().mut_arg("output", change);
    for (changed, expected) in [
        (get.clone().arg(Arg::new("new").long("new")), None),
        (get.clone().alias(None), Some("show")),
        (get.clone().name("list"), Some("get")),
        (get.clone().mut_arg("names", |names| names.num_args(1)), Some("get <1>...")),
        // clap does not pass a global flag to a command that has another argument with the same ID.
        (get.clone().arg(Arg::new("namespace").long("in")), Some("get -n=")),
        (change_output(|output| output.short(None)), Some("get -o=")),
        (change_output(|output| output.alias(None)), Some("get --out=")),
        (change_output(|output| output.value_parser(["json"])), Some("get --out=yaml")),
    ] {
        assert_eq!(lost(&list, &entries_of(program(changed))).first().map(String::as_str), expected);
    }
}

/// Checks `current` against every list with this extension, and then that the list `unreleased` is complete.
fn check(current: &Entries, extension: &str) {
    let list_of = |release: &str| Path::new(FIXTURES_DIR).join(format!("{release}.{extension}"));
    for path in fs::read_dir(FIXTURES_DIR).unwrap().map(|entry| entry.unwrap().path()) {
        if path.extension().is_some_and(|found| found == extension) {
            let lost = lost(&fs::read_to_string(&path).unwrap(), current);
            assert!(lost.is_empty(), "{} lists what is no longer accepted: {lost:#?}", path.display());
        }
    }
    expect_file![list_of("unreleased")].assert_eq(&to_list(current));
    if let Ok(release) = std::env::var("SQUALL_RELEASE") {
        fs::write(list_of(&release), to_list(current)).unwrap();
    }
}

/// Returns the commands and entries of `list` that `current` does not have.
fn lost(list: &str, current: &Entries) -> Vec<String> {
    let mut recorded: BTreeMap<&str, &str> = list.lines().map(|line| line.split_once(':').unwrap()).collect();
    let shared = recorded.remove("").unwrap();
    let lost_by_command = recorded.into_iter().map(|(command, own)| match current.get(command) {
        None => vec![command.to_owned()],
        Some(entries) => {
            let missing =
                own.split_whitespace().chain(shared.split_whitespace()).filter(|entry| !entries.contains(*entry));
            missing.map(|entry| format!("{command} {entry}")).collect()
        }
    });
    lost_by_command.flatten().collect()
}

fn to_list(entries: &Entries) -> String {
    let shared = entries.values().cloned().reduce(|shared, own| &shared & &own).unwrap();
    let line = |command: &str, entries: &BTreeSet<String>| {
        entries.iter().fold(format!("{command}:"), |line, entry| line + " " + entry) + "\n"
    };
    entries.iter().fold(line("", &shared), |list, (command, own)| list + &line(command, &(own - &shared)))
}

fn entries_of(mut program: Command) -> Entries {
    // Building passes the global flags to the subcommands.
    program.build();
    let mut entries = Entries::new();
    let mut pending = vec![(Vec::new(), &program)];
    while let Some((words, command)) = pending.pop() {
        for subcommand in command.get_subcommands().filter(|subcommand| subcommand.get_name() != "help") {
            let names = subcommand.get_all_aliases().chain([subcommand.get_name()]);
            pending.extend(names.map(|name| ([words.as_slice(), &[name]].concat(), subcommand)));
        }
        let name = if words.is_empty() { ROOT.to_owned() } else { words.join(" ") };
        entries.insert(name, command.get_arguments().flat_map(entries_of_argument).collect());
    }
    entries
}

fn entries_of_argument(arg: &Arg) -> Vec<String> {
    let long = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default());
    let short = arg.get_short().into_iter().chain(arg.get_all_short_aliases().unwrap_or_default());
    let names = long.map(|long| format!("--{long}")).chain(arg.get_index().map(|index| format!("<{index}>")));
    let count = arg.get_num_args().unwrap();
    let forms = [(count.min_values() == 0 && !arg.is_positional(), ""), (count.takes_values(), "=")];
    let forms: Vec<&str> = forms.into_iter().filter_map(|(is_accepted, form)| is_accepted.then_some(form)).collect();

    // A short flag has the same values as its long spelling, so the details are listed only for the latter.
    let mut details: Vec<String> = forms.iter().map(ToString::to_string).collect();
    for value in arg.get_possible_values() {
        details.extend(value.get_name_and_aliases().map(|value| format!("={value}")));
    }
    if count.max_values() > 1 || matches!(arg.get_action(), ArgAction::Append) {
        details.push("...".to_owned());
    }
    let names = names.flat_map(|name| details.iter().map(move |detail| format!("{name}{detail}")));
    let short = short.flat_map(|short| forms.iter().map(move |form| format!("-{short}{form}")));
    names.chain(short).chain(arg.get_env().map(|name| format!("${}", name.display()))).collect()
}

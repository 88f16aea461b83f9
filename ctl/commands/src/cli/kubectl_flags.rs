//! Where kubectl's flags need more than a clap definition: the flags that Squall refuses, and values for switches.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, ArgAction, ArgMatches, Command};

/// The flags that no command supports.
const UNSUPPORTED_EVERYWHERE: &str = "--allow-missing-template-keys --as-user-extra --cache-dir --chunk-size \
    --disable-compression --kuberc --kustomize -k --local --log-flush-frequency --match-server-version --password \
    --profile --profile-output --raw --template --username --vmodule --warnings-as-errors --windows-line-endings";

/// The other flags that kubectl has and Squall does not, by command. An entry also covers the commands below it.
const UNSUPPORTED: [(&str, &str); 24] = [
    ("api-resources", "--cached --categories --show-managed-fields --sort-by --verbs"),
    ("apply", "--openapi-patch --subresource"),
    ("apply view-last-applied", "--all --filename -f --recursive -R --selector -l"),
    ("auth", "--no-headers --show-managed-fields"),
    ("config get-contexts", "--no-headers --output -o"),
    ("config view", "--flatten --merge --minify --output -o --show-managed-fields"),
    ("create", "--append-hash --edit"),
    ("create token", "--bound-object-uid --show-managed-fields"),
    ("delete", "--interactive -i"),
    ("diff", "--concurrency --prune --prune-allowlist"),
    ("edit", "--output-patch --save-config --subresource --validate"),
    ("events", "--show-managed-fields"),
    ("explain", "--api-version --output -o"),
    ("expose", "--override-type --overrides"),
    ("get", "--server-print --subresource"),
    ("logs", "--insecure-skip-tls-verify-backend"),
    ("replace", "--subresource"),
    ("rollout", "--output -o --show-managed-fields"),
    (
        "run",
        "--attach --cascade --detach-keys --filename -f --force --grace-period --leave-stdin-open --override-type \
         --pod-running-timeout --privileged --quiet -q --recursive -R --rm --stdin -i --timeout --tty -t --wait",
    ),
    ("set env", "--resolve"),
    ("set selector", "--resource-version"),
    ("taint", "--field-manager --output -o --show-managed-fields --validate"),
    ("top", "--show-capacity --show-swap --use-protocol-buffers"),
    ("wait", "--output -o --show-managed-fields"),
];

/// Returns whether a flag that clap does not know is one of kubectl's. `path` is a command such as `set env`.
pub fn is_unsupported(path: &str, flag: &str) -> bool {
    let covers = |command: &str| format!("{path} ").starts_with(&format!("{command} "));
    let own = UNSUPPORTED.iter().filter(|(command, _)| covers(command)).map(|(_, flags)| *flags);
    own.chain([UNSUPPORTED_EVERYWHERE]).flat_map(str::split_whitespace).any(|listed| listed == flag)
}

/// Parses a command line. As in kubectl, a switch may have a value: `--all=true` is `--all`, and `--all=false` is the
/// default. Defining that in clap would clutter the help of every switch.
pub fn get_matches(parser: &mut Command, mut args: Vec<OsString>) -> Result<ArgMatches, clap::Error> {
    loop {
        match parser.try_get_matches_from_mut(&args) {
            Err(error) => args = without_switch_value(parser, &error, args).ok_or(error)?,
            matches => return matches,
        }
    }
}

/// Rewrites the switch that `error` is about. Returns `None` if the error has another cause.
fn without_switch_value(parser: &Command, error: &clap::Error, mut args: Vec<OsString>) -> Option<Vec<OsString>> {
    let flag = error.get(ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::TooManyValues)?.to_string();
    let value = error.get(ContextKind::InvalidValue)?.to_string();
    let word = format!("{flag}={value}");
    let index = args.iter().position(|arg| *arg == *word)?;
    let is_set: bool = value.to_ascii_lowercase().parse().ok()?;
    let later = args.split_off(index).into_iter().skip(1);
    // The last value wins.
    let command = args.iter().fold(parser, |command, arg| command.find_subcommand(arg).unwrap_or(command));
    let switch = command.get_arguments().find(|switch| switch.get_long() == flag.strip_prefix("--"));
    let short = switch.and_then(Arg::get_short).map(|letter| OsString::from(format!("-{letter}")));
    args.retain(|arg| *arg != *flag && Some(arg) != short.as_ref());
    Some(args.into_iter().chain(is_set.then(|| flag.into())).chain(later).collect())
}

/// Turns a switch on by default, as kubectl does with `--recursive` in two commands.
pub fn on_by_default(switch: Arg) -> Arg {
    switch
        .action(ArgAction::Set)
        .num_args(0..=1)
        .require_equals(true)
        .default_missing_value("true")
        .default_value("true")
}

/// Parses the value of a switch that is on in kubectl, and that Squall cannot turn off.
pub fn only_true(text: &str) -> Result<bool, &'static str> {
    if text.eq_ignore_ascii_case("true") { Ok(true) } else { Err("only the value true is supported") }
}

#[cfg(test)]
mod tests {
    use crate::cli::{ChangeCommand, Cli, Command};

    #[test]
    fn later_value_overrides_a_short_switch() {
        let cli = Cli::from_args("squall delete po -A --all-namespaces=false".split(' ').map(Into::into).collect());
        let command = format!("{:?}", cli.ok().map(|cli| cli.command));
        assert!(command.contains("all_namespaces: false"), "{command}");
    }

    #[test]
    fn switch_accepts_true_and_false() {
        for (flags, expected) in [
            ("--force=true --all=True", Some((true, true))),
            ("--force=false --all=true", Some((false, true))),
            ("--force --all=false --all --force=false", Some((false, true))),
            ("-- --force=true", Some((false, false))),
            ("--force=maybe", None),
        ] {
            let cli = Cli::from_args(format!("squall delete po {flags}").split(' ').map(Into::into).collect());
            let parsed = cli.ok().map(|cli| match cli.command {
                Command::Change(ChangeCommand::Delete(args)) => (args.force, args.all),
                other => panic!("{other:?}"),
            });
            assert_eq!(parsed, expected, "{flags}");
        }
    }
}

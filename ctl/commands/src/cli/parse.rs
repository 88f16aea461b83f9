//! Parses the command line of this process, which may have been started as the plugin `kubectl why`.

use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use clap::{ArgMatches, FromArgMatches};
use squall_api::duration;

use super::extension::Extension;
use super::{
    ChangeCommand, ChaosCommand, Cli, Command, CreateCommand, FaultCommand, Intent, Scope, command, definition,
    get_matches, scope,
};

/// The name under which kubectl looks for the plugin.
const PLUGIN_NAME: &str = "kubectl-why";

impl Cli {
    /// Like [`Self::from_args_with`], without an extension.
    pub fn from_args(args: Vec<OsString>) -> Result<Self, clap::Error> {
        Self::from_args_with(args, None)
    }

    /// Parses a command line, including the name of the program.
    pub fn from_args_with(mut args: Vec<OsString>, extension: Option<&'static Extension>) -> Result<Self, clap::Error> {
        let is_plugin = args.first().is_some_and(|program| Path::new(program).ends_with(PLUGIN_NAME));
        let runs_why = is_plugin && args.get(1).is_none_or(|first| first != "--version");
        if runs_why {
            args.insert(1, "why".into());
        }
        // Preparing the help of all commands takes longer than most commands do, so that waits until it is needed.
        let matches = get_matches(&mut definition(extension), args.clone()).or_else(|_| {
            let mut with_help = if runs_why { as_plugin(command(extension)) } else { command(extension) };
            get_matches(&mut with_help, args)
        });
        let mut cli = Self::from_matches(&matches?)?;
        cli.global.is_kubectl_plugin = is_plugin;
        cli.global.extension = extension;
        Ok(cli)
    }

    /// Converts clap's result, and fills in the global settings that depend on the command.
    pub fn from_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut cli = Self::from_arg_matches(matches)?;
        cli.global.intent = Intent::of(&cli.command);
        // The `--dir` of a replay is a scratch directory.
        cli.global.dir.take_if(|_| matches!(cli.command, Command::Chaos(ChaosCommand::Replay(_))));
        cli.global.scope = match &cli.command {
            Command::Ui(args) if args.journal.is_some() && cli.global.dir.is_none() => Scope::None,
            Command::Fault(FaultCommand::Apply(args)) if args.dry_run && cli.global.dir.is_none() => Scope::None,
            _ => Scope::of(&scope::path_of(matches)),
        };
        // As in kubectl, an empty value means that the flag is not set.
        cli.global.kubeconfig.take_if(|path| path.as_os_str().is_empty());
        cli.global.namespace.take_if(|namespace| namespace.is_empty());
        cli.global.connection.server.take_if(|server| server.is_empty());
        // These commands have their own --user, whose value clap also copies to the global flag.
        if let Command::Change(ChangeCommand::Create(args)) = &cli.command
            && matches!(args.subcommand, Some(CreateCommand::Rolebinding(_) | CreateCommand::Clusterrolebinding(_)))
        {
            cli.global.connection.user = None;
        }
        Ok(cli)
    }
}

/// Adapts the help to the plugin.
fn as_plugin(command: clap::Command) -> clap::Command {
    let help = "Kubeconfig file [default: $KUBECONFIG, or ~/.kube/config]";
    command.bin_name("kubectl").mut_subcommand("why", |why| {
        let examples = why.get_after_help().map(ToString::to_string).unwrap_or_default();
        why.after_help(examples.replace("squall why", "kubectl why"))
            .mut_arg("kubeconfig", |flag| flag.help(help).long_help(help))
    })
}

/// Parses `--request-timeout`. As in kubectl, a number without a unit means seconds.
pub fn request_timeout(text: &str) -> Result<Duration, String> {
    text.parse::<u32>().map(|seconds| Duration::from_secs(seconds.into())).or_else(|_| duration::parse(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Cli, clap::Error> {
        Cli::from_args(line.split(' ').map(Into::into).collect())
    }

    #[test]
    fn plugin_runs_why() {
        let global = parse("/bin/kubectl-why delete web -n shop").unwrap().global;
        assert_eq!((global.is_kubectl_plugin, global.intent), (true, Intent::Diagnose));
        assert!(parse("kubectl-why --help").unwrap_err().to_string().contains("Usage: kubectl why"));
    }

    #[test]
    fn global_namespace_does_not_select_the_requests_of_an_api_fault() {
        for (line, expected) in [
            ("squall fault api --user a --answer 409 -n shop", "a gets 409"),
            ("squall -n shop fault api --user a --answer 409", "a gets 409"),
            ("squall fault api --user a --answer 409 --namespace shop --in bank", "a gets 409 (bank)"),
        ] {
            let Command::Fault(FaultCommand::Inject(args)) = parse(line).unwrap().command else { panic!("{line}") };
            assert_eq!(args.faults[0].to_string(), expected);
        }
    }

    #[test]
    fn subject_of_a_binding_is_not_the_kubeconfig_user() {
        let user = |line| parse(line).unwrap().global.connection.user;
        assert_eq!(user("squall create rolebinding a --role=b --user=c --user=d"), None);
        assert_eq!(user("squall get pods --user=c").as_deref(), Some("c"));
    }
}

//! Adds hints to clap's usage errors: a command with a similar spelling, or a note that only kubectl has the command or
//! the flag.

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use squall_api::spelling::nearest;

use super::extension::Extension;
use super::help::is_kubectl_command;
use super::{command, kubectl_flags};

/// The kubectl commands that Squall does not implement.
const KUBECTL_ONLY_COMMANDS: [&str; 30] = [
    "alpha",
    "api-versions",
    "apply edit-last-applied",
    "apply set-last-applied",
    "attach",
    "auth reconcile",
    "certificate",
    "cluster-info",
    "config delete-cluster",
    "config delete-context",
    "config delete-user",
    "config get-clusters",
    "config get-users",
    "config rename-context",
    "config set",
    "config set-cluster",
    "config set-credentials",
    "config unset",
    "config use-context",
    "cp",
    "debug",
    "exec",
    "kuberc",
    "kustomize",
    "options",
    "plugin",
    "port-forward",
    "proxy",
    "set serviceaccount",
    "set subject",
];

/// Adds a hint to `error`. `args` is the command line without the binary name.
pub fn with_hint(mut error: clap::Error, args: &[String], extension: Option<&Extension>) -> clap::Error {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(word)) => Some(word.clone()),
        _ => None,
    };
    let subcommand = text(ContextKind::InvalidSubcommand);
    let Some(word) = subcommand.clone().or_else(|| text(ContextKind::InvalidArg)) else { return error };
    let mut root = command(extension);
    root.build();
    let (parent, path) = parent(&root, args, &word);
    let line = format!("{path} {word}").trim_start().to_owned();
    let is_unsupported_flag = error.kind() == ErrorKind::UnknownArgument
        && path.split_whitespace().next().is_none_or(is_kubectl_command)
        && kubectl_flags::is_unsupported(&path, &word);
    if is_unsupported_flag || KUBECTL_ONLY_COMMANDS.contains(&line.as_str()) {
        let message = format!(
            "'{line}' is not supported. It is only available in kubectl, which works with the same cluster: kubectl \
             --kubeconfig .squall/kubeconfig {line}"
        );
        return parent.clone().error(error.kind(), message);
    }
    // clap's own similarity measure suggests `test` for `gte`, so use edit distance instead.
    if subcommand.is_some() {
        let subcommands =
            parent.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()).map(Command::get_name);
        if let Some(suggestion) = nearest(&word, subcommands) {
            error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(vec![suggestion.to_owned()]));
        }
    }
    error
}

/// Finds the command that received the argument `unknown`, and its path. For example, `create cm --edit` returns the
/// path "create configmap".
fn parent<'a>(root: &'a Command, args: &[String], unknown: &str) -> (&'a Command, String) {
    let mut parent = root;
    let mut path = Vec::new();
    for word in args.iter().take_while(|word| *word != unknown) {
        if let Some(next) = parent.find_subcommand(word) {
            parent = next;
            path.push(next.get_name());
        }
    }
    (parent, path.join(" "))
}

#[cfg(test)]
mod tests {
    use squall_cluster::own_name;

    use super::*;

    fn error_text(line: &str) -> String {
        let args: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let error = command(None).try_get_matches_from([own_name().to_owned()].iter().chain(&args)).unwrap_err();
        with_hint(error, &args, None).render().to_string()
    }

    #[test]
    fn misspelled_command_gets_suggestion() {
        for (line, suggestion) in
            [("gte po", "'get'"), ("-n x aplly -f a", "'apply'"), ("rollout stauts x", "'status'")]
        {
            let message = error_text(line);
            assert!(message.contains("similar subcommand") && message.contains(suggestion), "{message}");
        }
        assert!(!error_text("frobnicate").contains("similar"));
    }

    #[test]
    fn only_flags_of_kubectl_are_called_unsupported() {
        for (line, expected) in [
            ("run a -it --image=b", true),
            ("create cm a --append-hash=true", true),
            ("--cache-dir x get po", true),
            ("get po --edit", false),
            ("cluster up --local", false),
        ] {
            assert_eq!(error_text(line).contains("is not supported"), expected, "{line}");
        }
    }

    #[test]
    fn kubectl_only_command_gets_hint() {
        for line in ["exec x -- ls", "-n x port-forward svc/a 80", "config set a b", "config use-context x"] {
            let message = error_text(line);
            assert!(message.contains("only available in kubectl") && message.contains("--kubeconfig"), "{message}");
        }
        let mut known = command(None);
        known.build();
        let has =
            |path: &&str| path.split(' ').try_fold(&known, |command, word| command.find_subcommand(word)).is_some();
        assert_eq!(KUBECTL_ONLY_COMMANDS.iter().find(|path| has(path)), None, "Squall implements this command");
    }
}

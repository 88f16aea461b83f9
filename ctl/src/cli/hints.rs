//! Adds hints to clap's usage errors: a command with a similar spelling, or a note that only kubectl has the command.

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use squall_api::spelling::nearest;

use super::command;

/// The kubectl commands that Squall does not implement.
const KUBECTL: [&str; 29] = [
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
    "kustomize",
    "options",
    "plugin",
    "port-forward",
    "proxy",
    "set serviceaccount",
    "set subject",
];

/// Adds a hint to `error`. `args` is the command line without the binary name.
pub fn hinted(mut error: clap::Error, words: &[String]) -> clap::Error {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(word)) => Some(word.clone()),
        _ => None,
    };
    let verb = text(ContextKind::InvalidSubcommand);
    let Some(word) = verb.clone().or_else(|| text(ContextKind::InvalidArg)) else { return error };
    let mut whole = command();
    whole.build();
    let (parent, path) = parent(&whole, words, &word);
    if KUBECTL.contains(&path.as_str()) {
        let said = format!(
            "'{path}' is only available in kubectl, which works with the same cluster: kubectl --kubeconfig .squall/kubeconfig {path}"
        );
        return whole.error(ErrorKind::InvalidSubcommand, said);
    }
    // clap's own similarity measure suggests `test` for `gte`, so use edit distance instead.
    if verb.is_some() {
        let verbs = parent.get_subcommands().filter(|verb| !verb.is_hide_set()).map(Command::get_name);
        if let Some(meant) = nearest(&word, verbs) {
            error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(vec![meant.to_owned()]));
        }
    }
    error
}

/// Returns the parent command of the `unknown` argument, and the full command path, like `create secret`.
fn parent<'a>(whole: &'a Command, words: &[String], unknown: &str) -> (&'a Command, String) {
    let (mut parent, mut path) = (whole, String::new());
    for word in words.iter().take_while(|word| *word != unknown) {
        if let Some(next) = parent.find_subcommand(word) {
            parent = next;
            path.push_str(&format!("{word} "));
        }
    }
    (parent, path + unknown)
}

#[cfg(test)]
mod tests {
    use squall_cluster::own_name;

    use super::*;

    fn said(line: &str) -> String {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let error = command().try_get_matches_from([own_name().to_owned()].iter().chain(&words)).unwrap_err();
        hinted(error, &words).render().to_string()
    }

    #[test]
    fn a_misspelt_verb_is_known_again() {
        for (line, meant) in [("gte po", "'get'"), ("-n x aplly -f a", "'apply'"), ("rollout stauts x", "'status'")] {
            let said = said(line);
            assert!(said.contains("similar subcommand") && said.contains(meant), "{said}");
        }
        assert!(!said("frobnicate").contains("similar"));
    }

    #[test]
    fn a_verb_of_kubectl_is_named_as_such() {
        for line in ["exec x -- ls", "-n x port-forward svc/a 80", "config set a b", "config use-context x"] {
            let said = said(line);
            assert!(said.contains("only available in kubectl") && said.contains("--kubeconfig"), "{said}");
        }
        let mut known = command();
        known.build();
        let has =
            |path: &&str| path.split(' ').try_fold(&known, |command, word| command.find_subcommand(word)).is_some();
        assert_eq!(KUBECTL.iter().find(|path| has(path)), None, "Squall implements this command");
    }
}

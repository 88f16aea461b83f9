//! Diagnoses problems in a container's command: it uses an unset variable, waits for another object, or needs a proxy
//! that starts later.

use std::collections::BTreeSet;

use squall_api::core::v1::{Container, Pod};
use squall_api::kinds::pod_spec::is_sidecar;
use squall_objects::ObjectId;
use squall_sim_shell::tools::is_server;
use squall_workload::script::{Command, Script, UNKNOWN};
use squall_workload::settings::{ARGUMENT, Objects, Settings};
use squall_workload::site::Site;

use super::reference;
use super::wait::{self, MAX_FOLLOWED};
use crate::finding::Finding;
use crate::masking::is_credential_name;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::mentions;

const MAX_VARIABLES: usize = 200;
const MAX_VALUE_LEN: usize = 500;

/// The command line of a container.
pub struct Line {
    settings: Settings,
    script: Script,
}

impl Line {
    pub fn read(pod: &Pod, container: &Container) -> Self {
        // An empty variable counts as unset.
        let mut container = container.clone();
        container.env.retain(|it| !it.value.is_empty() || it.value_from.is_some());
        let site = Site::new(&ObjectId::built_in("Pod", &pod.metadata.namespace, &pod.metadata.name), "");
        let settings = Settings::read(&container, &pod.spec, &site, &Objects::new());
        Self { script: Script::read_with(&settings.line, &|_| None, &|name| literal(&settings, name)), settings }
    }

    /// Whether it retries a command, or runs one that is named for waiting.
    pub fn waits(&self) -> bool {
        self.script.programs().any(|it| it.is_retried || it.words.iter().any(|word| mentions(word, &["wait"])))
    }

    /// Whether it runs nothing but common utilities, such as `sleep`, and none of them accepts connections.
    pub fn serves_nothing(&self) -> bool {
        let is_utility = |it: &Command| match it.name() {
            "sleep" => true,
            // Its subcommands `proxy` and `port-forward` listen.
            "kubectl" => false,
            _ => it.is_standard() && !is_server(&it.words),
        };
        !self.script.is_partial && self.script.programs().all(is_utility)
    }

    /// Returns the text with the values of its variables. It is searched for names like a line of a log, so
    /// variables that are named like a credential are not expanded.
    pub fn expanded(&self) -> String {
        let line = format!(" {}", self.settings.line.join(" "));
        let mut parts = line.split('$');
        let start = parts.next().unwrap_or_default().to_owned();
        parts.take(MAX_VARIABLES).map(split_name).fold(start, |text, (name, rest)| {
            match literal(&self.settings, name).filter(|_| !is_credential_name(name)) {
                Some(value) => text + &value + rest.strip_prefix('}').unwrap_or(rest),
                None => text + "$" + name + rest,
            }
        })
    }
}

/// Returns the value of a variable, unless it refers to others.
fn literal(settings: &Settings, name: &str) -> Option<String> {
    Some(&settings.variable(name)?.value).filter(|it| it.len() < MAX_VALUE_LEN && !it.contains(UNKNOWN)).cloned()
}

/// Splits the text after a `$` into the name of a variable and the rest.
fn split_name(text: &str) -> (&str, &str) {
    let text = text.strip_prefix(['{', '(']).unwrap_or(text);
    text.split_at(text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(text.len()))
}

/// Finds unset variables like `DB_HOST` in a container's command. Only address variables are checked, because the image
/// may set the others.
pub fn unset_variables(pod: &Pod, container: &Container, Line { settings, script }: &Line) -> Option<Finding> {
    let is_unset = |name: &&str| {
        ["HOST", "PORT", "URL", "ADDR", "ADDRESS", "ENDPOINT"].iter().any(|ending| name.ends_with(ending))
            && !name.contains("_SERVICE_")
            && split_name(name).1.is_empty()
            && !script.assigned.contains(*name)
            && settings.variable(name).is_none()
    };
    let references = settings.unexpanded.iter().filter(|it| it.user == ARGUMENT).map(|it| &it.name);
    let unset = references.chain(&script.variables).map(String::as_str).filter(is_unset).take(MAX_VARIABLES);
    let names = Vec::from_iter(BTreeSet::from_iter(unset)).join(", ");
    (container.env_from.is_empty() && !names.is_empty()).then(|| {
        let message = format!("sets no value for {names}, which the command of its container {} uses", container.name);
        Finding::stuck(Reason::Config, Target::of(pod), message).advise("set these variables for this container")
    })
}

/// Diagnoses the objects that a container waits for. Searches `line` for commands such as `kubectl wait`,
/// `kubectl delete` and `k8s-wait-for`.
pub fn awaited_objects(snapshot: &Snapshot, pod: &Pod, container: &Container, line: &Line) -> Option<Finding> {
    let is_waiter = container.image.contains("k8s-wait-for");
    let is_client = is_waiter || container.image.contains("kubectl");
    let commands = line.script.programs().filter(|it| !it.prints());
    let commands = commands.filter(|it| is_client || it.words.iter().any(|word| word.contains("kubectl")));
    snapshot.at_most(MAX_FOLLOWED, "commands of a script", commands).find_map(|command| {
        let mut words =
            is_waiter.then_some("wait").into_iter().chain(command.words.iter().flat_map(|it| it.split_whitespace()));
        let (mut namespace, mut labels, mut operands) = (pod.metadata.namespace.as_str(), "", Vec::new());
        while let Some(word) = words.next() {
            let (flag, value) = word.split_once('=').map_or((word, None), |(flag, value)| (flag, Some(value)));
            match flag {
                "-n" | "--namespace" => namespace = value.or_else(|| words.next())?,
                "-l" | "--selector" => labels = value.or_else(|| words.next())?,
                "-A" | "--all-namespaces" => namespace = "",
                "--for" | "--timeout" | "-o" if value.is_none() => _ = words.next(),
                _ if word.starts_with('-') => {}
                _ => operands.extend(word.split('/')),
            }
        }
        let is_verb =
            |word: &&str| matches!(*word, "wait" | "delete" | "status") || (command.is_retried && *word == "get");
        let mut operands = operands.into_iter().skip_while(|word| !is_verb(word));
        let deletes = operands.next()? == "delete" || command.words.iter().any(|word| word == "--for=delete");
        let kind = snapshot.kind(operands.next()?.trim_end_matches("-wr").trim_end_matches("-we"))?;
        let is_literal = |name: &str| name.chars().all(|it| it.is_ascii_alphanumeric() || "-.".contains(it));
        let objects = match operands.next() {
            name if !is_literal(namespace) || !name.is_none_or(is_literal) => return None,
            Some(name) => {
                let target = Target::new(kind, namespace, name);
                let Some(found) = snapshot.find(&target)? else {
                    return (!deletes).then(|| reference::absent(snapshot, target));
                };
                vec![found]
            }
            None => snapshot.all(&kind.info().plural_group(), namespace),
        };
        let selector = squall_api::labels::Selector::parse(labels).ok()?;
        let awaited = objects.into_iter().filter(|it| {
            selector.matches(&it.meta().labels)
                && it.meta().uid != pod.metadata.uid
                && (!deletes || it.meta().deletion_timestamp.is_some())
        });
        wait::worst(
            snapshot
                .at_most(MAX_FOLLOWED, "objects that a command waits for", awaited)
                .filter_map(|it| wait::related(snapshot, it)),
        )
    })
}

/// Recognizes a deadlock: an init container needs a proxy, but the proxy starts only after the init containers.
pub fn proxy_starts_later(pod: &Pod, container: &Container, calls: &str) -> Option<Finding> {
    let (earlier, _) =
        pod.spec.init_containers.split_at(pod.spec.init_containers.iter().position(|it| it == container)?);
    let is_redirected = earlier.iter().any(|it| mentions(&it.name, &["istio-", "linkerd-", "kuma-", "consul-"]));
    let needs_proxy = is_redirected || mentions(calls, &["localhost", "127.0.0.1"]);
    let proxy = pod.spec.containers.iter().max_by_key(|it| mentions(&it.name, &["proxy", "sidecar", "envoy"]))?;
    (needs_proxy && pod.spec.containers.len() > 1 && !earlier.iter().any(is_sidecar)).then(|| {
        let message = format!(
            "seems to be in a deadlock: its init container {} needs the container {}, which starts only afterwards",
            container.name, proxy.name
        );
        Finding::stuck(Reason::Deadlock, Target::of(pod), message).advise(format!(
            "make {} a native sidecar that starts first, or do this work in a regular container",
            proxy.name
        ))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn syntax_decides_what_a_script_needs_and_whether_it_waits() {
        for (script, lacks_variable, waits) in [
            ("until nc $DB_HOST; do :; done", true, true),
            ("while ! nc $(EMPTY_HOST); do :; done", true, true),
            ("envsubst '$DB_HOST' # until $DB_PORT opens", false, false),
            ("for DB_HOST in a b; do nc $(echo $DB_HOST); done", false, false),
        ] {
            let json = json!({"name": "a", "command": ["sh", "-c", script], "env": [{"name": "EMPTY_HOST"}]});
            let (pod, container) = (Pod::default(), serde_json::from_value(json).unwrap());
            let line = Line::read(&pod, &container);
            let found = (unset_variables(&pod, &container, &line).is_some(), line.waits());
            assert_eq!(found, (lacks_variable, waits), "{script}");
        }
    }
}

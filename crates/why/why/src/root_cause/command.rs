//! Diagnoses problems in a container's command: it uses an unset variable, waits for another object, or needs a proxy
//! that starts later.

use squall_api::core::v1::{Container, Pod};
use squall_api::kinds::pod_spec::is_sidecar;

use super::finding::Finding;
use super::{graph, reference};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::mentions;

const MAX_VARIABLES: usize = 200;
const MAX_VALUE_LEN: usize = 500;

/// Returns a container's command line, with the literal values of its variables filled in.
pub fn expanded(container: &Container) -> String {
    let line = format!(" {} {}", container.command.join(" "), container.args.join(" "));
    let mut parts = line.split('$');
    let start = parts.next().unwrap_or_default().to_owned();
    parts.take(MAX_VARIABLES).fold(start, |text, part| {
        let (name, rest) = split_name(part);
        match container.env.iter().find(|it| it.name == name && (1..MAX_VALUE_LEN).contains(&it.value.len())) {
            Some(variable) => text + &variable.value + rest.strip_prefix(['}', ')']).unwrap_or(rest),
            None => text + "$" + name + rest,
        }
    })
}

/// Splits the text after a `$` into the name of a variable and the rest.
fn split_name(text: &str) -> (&str, &str) {
    let text = text.strip_prefix(['{', '(']).unwrap_or(text);
    text.split_at(text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(text.len()))
}

/// Finds unset variables like `DB_HOST` in a container's command. Only address variables are checked, because the image
/// may set the others.
pub fn unset_variables(pod: &Pod, container: &Container) -> Option<Finding> {
    let line = [container.command.join(" "), container.args.join(" ")].join(" ");
    let is_unset = |(name, rest): &(&str, &str)| {
        ["HOST", "PORT", "URL", "ADDR", "ADDRESS", "ENDPOINT"].iter().any(|ending| name.ends_with(ending))
            && !name.contains("_SERVICE_")
            && !rest.starts_with(":-")
            && !line.contains(&format!("{name}="))
            && container.env.iter().all(|it| it.name != *name || (it.value.is_empty() && it.value_from.is_none()))
    };
    let unset = line.split('$').skip(1).take(MAX_VARIABLES).map(split_name).filter(is_unset);
    let names = Vec::from_iter(unset.map(|(name, _)| name).collect::<std::collections::BTreeSet<_>>()).join(", ");
    (container.env_from.is_empty() && !names.is_empty()).then(|| {
        let message = format!("sets no value for {names}, which the command of its container {} uses", container.name);
        Finding::stuck(Reason::Config, Target::of(pod), message).advise("set these variables for this container")
    })
}

/// Diagnoses the objects that a container waits for. Searches `line` for commands such as `kubectl wait`,
/// `kubectl delete` and `k8s-wait-for`.
pub fn awaited_objects(snapshot: &Snapshot, pod: &Pod, container: &Container, line: &str) -> Option<Finding> {
    let is_waiter = container.image.contains("k8s-wait-for");
    if !is_waiter && !line.contains("kubectl") && !container.image.contains("kubectl") {
        return None;
    }
    let line =
        if is_waiter { format!("wait {}", line.replace("-wr ", " ").replace("-we ", " ")) } else { line.to_owned() };
    line.split([';', '\n', '|', '&']).take(graph::MAX_FOLLOWED).find_map(|command| {
        let mut words = command.split_whitespace().map(|word| word.trim_matches(['"', '\'']));
        let (mut namespace, mut labels, mut operands) = (pod.metadata.namespace.as_str(), "", Vec::new());
        while let Some(word) = words.next() {
            let (flag, value) = word.split_once('=').map_or((word, None), |(flag, value)| (flag, Some(value)));
            match flag {
                "-n" | "--namespace" => namespace = value.or_else(|| words.next())?,
                "-l" | "--selector" => labels = value.or_else(|| words.next())?,
                "-A" | "--all-namespaces" => namespace = "",
                "--for" | "--timeout" | "-o" if value.is_none() => _ = words.next(),
                _ if word.starts_with('-') || word.contains('>') => {}
                _ => operands.extend(word.split('/')),
            }
        }
        let polls = mentions(command, &["until ", "while !"]);
        let is_verb = |word: &&str| matches!(*word, "wait" | "delete" | "status") || (polls && *word == "get");
        let mut operands = operands.into_iter().skip_while(|word| !is_verb(word));
        let deletes = operands.next()? == "delete" || command.contains("=delete");
        let kind = snapshot.kind(operands.next()?)?;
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
        graph::worst(awaited.take(graph::MAX_FOLLOWED).filter_map(|it| graph::related(snapshot, it)))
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

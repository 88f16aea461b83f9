//! Explains which init container blocks a pod, and since when.

use jiff::Timestamp;
use squall_api::core::v1::{Container, Pod};

use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::text::format_duration;

/// The maximum length of a command in an explanation, in characters.
const MAX_COMMAND_LENGTH: usize = 100;

/// Explains a pod with a running init container. Returns `None` if no init container is running. Sidecars that have
/// started are ignored.
pub fn explain_init_container(pod: &Pod, now: Timestamp) -> Option<Explanation> {
    let statuses = &pod.status.init_container_statuses;
    let (container, since) = pod.spec.init_containers.iter().find_map(|container| {
        let status = statuses.iter().find(|status| status.name == container.name)?;
        let is_started_sidecar = is_sidecar(container) && status.started == Some(true);
        let running = status.state.running.as_ref().filter(|_| !is_started_sidecar)?;
        Some((container, running.started_at.timestamp()))
    })?;
    let name = &container.name;
    let time = format_duration(now.duration_since(since));
    let message = if is_sidecar(container) {
        format!("is waiting for its sidecar {name} to start, which has been running for {time}")
    } else {
        format!("is blocked by its init container {name}, which has been running for {time}{}", command(container))
    };
    let evidence = Evidence::about(pod.clone(), format!("init container {name} running since {since:.0}"));
    Some(Explanation::blocked(Reason::Init, message).with_evidence([evidence]))
}

/// In Kubernetes, an init container with `restartPolicy: Always` is a sidecar.
fn is_sidecar(container: &Container) -> bool {
    container.restart_policy.as_deref() == Some("Always")
}

/// Returns a container's command on one line, without a `sh -c` wrapper.
fn command(container: &Container) -> String {
    let args: Vec<&str> = container.command.iter().chain(&container.args).map(String::as_str).collect();
    let args = match args.as_slice() {
        [_, flags, script] if flags.starts_with('-') && flags.ends_with('c') => vec![*script],
        _ => args,
    };
    let text = args.join(" ").split_whitespace().collect::<Vec<_>>().join(" ");
    let text = text.trim_end_matches(';');
    match text.char_indices().nth(MAX_COMMAND_LENGTH) {
        _ if text.is_empty() => String::new(),
        Some((end, _)) => format!(": {}…", text.get(..end).unwrap_or_default()),
        None => format!(": {text}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn explain(containers: &Value, statuses: &Value) -> Option<String> {
        let json = json!({"metadata": {"name": "p"}, "spec": {"initContainers": containers},
            "status": {"initContainerStatuses": statuses}});
        let pod: Pod = serde_json::from_value(json).unwrap();
        explain_init_container(&pod, Timestamp::from_second(100).unwrap()).map(|explanation| explanation.to_string())
    }

    #[test]
    fn running_init_container_is_reported_with_command_and_duration() {
        let containers = json!([
            {"name": "rights", "command": ["chown", "a"]},
            {"name": "proxy", "restartPolicy": "Always"},
            {"name": "wait", "command": ["sh", "-c", "until nc -z db 5432; do\n  sleep 1\ndone;"]}]);
        let running = json!({"running": {"startedAt": "1970-01-01T00:01:30Z"}});
        let ended = json!({"terminated": {"exitCode": 0}});
        let status =
            |name: &str, state: &Value, started: bool| json!({"name": name, "state": state, "started": started});
        let first = status("rights", &ended, false);
        let last = status("wait", &running, true);
        let since = "(pod/p init container wait running since 1970-01-01T00:01:30Z)";
        assert_eq!(
            explain(&containers, &json!([first, status("proxy", &running, true), last])).unwrap(),
            format!(
                "is blocked by its init container wait, which has been running for 10s: until nc -z db 5432; do sleep \
                 1 done {since}"
            )
        );
        let sidecar = explain(&containers, &json!([first, status("proxy", &running, false)])).unwrap();
        assert!(sidecar.starts_with("is waiting for its sidecar proxy to start, which has been running for 10s"));
        assert_eq!(explain(&containers, &json!([first])), None);
    }
}

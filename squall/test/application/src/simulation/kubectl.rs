//! Simulates a container's requests to the apiserver. A simulated request checks permissions and may wait for an
//! object, but changes nothing.

use serde_json::Value;
use squall_api::labels::Labels;
use squall_api::rbac::v1::PolicyRule;
use squall_api::{Kind, Object};
use squall_manifest_model::repository_name;

use super::world::{Container, Obstacle, World, reference};
use crate::plan::{Component, Manifest, Permission, Version};

/// The options of kubectl whose value is the next word.
const VALUE_OPTIONS: [&str; 11] =
    ["-n", "--namespace", "-l", "--selector", "-o", "--output", "-p", "--patch", "--type", "--for", "--timeout"];
const HINT: &str = "Bind a role with this permission to the pod's ServiceAccount, and mount its token.";

/// A command of kubectl or of `k8s-wait-for`.
pub struct Command {
    /// `None` if the command is not understood.
    request: Option<(Kind, Permission)>,
    /// Whether the command succeeds only once the object is ready or complete, as `kubectl wait` does.
    waits: bool,
    /// The label selector, if the command names no object.
    selector: Labels,
}

impl Command {
    pub fn parse(words: &[&str], namespace: &str) -> Option<Self> {
        let program = repository_name(words.first()?);
        let (mut operands, mut namespace) = (Vec::new(), namespace);
        match program {
            "kubectl" => {}
            "k8s-wait-for" | "wait_for.sh" => operands.push("wait"),
            _ => return None,
        }
        let mut selector = Labels::new();
        let mut rest = words.iter().copied().skip(1);
        while let Some(word) = rest.next() {
            let value = if VALUE_OPTIONS.contains(&word) {
                rest.next().map(|value| (word, value))
            } else {
                word.split_once('=')
            };
            match value {
                Some(("-n" | "--namespace", name)) => namespace = name,
                Some(("-l" | "--selector", labels)) => selector.extend(
                    labels
                        .split(',')
                        .filter_map(|it| it.split_once('='))
                        .map(|(key, value)| (key.to_owned(), value.to_owned())),
                ),
                None if !word.starts_with('-') => operands.extend(word.split('/')),
                Some(_) | None => {}
            }
        }
        let reads_status = words.iter().any(|word| word.contains(".status"));
        let waits = (matches!(operands[..], ["wait", ..] | ["rollout", "status", ..]) || reads_status)
            && !words.iter().any(|it| it.ends_with("delete"));
        let (verb, object) = match &operands[..] {
            ["get" | "describe" | "wait", kind] => ("list", std::slice::from_ref(kind)),
            ["get" | "describe" | "wait", object @ ..] | ["rollout", "status", object @ ..] => ("get", object),
            ["annotate" | "label" | "patch", object @ ..] | ["rollout", "restart", object @ ..] => ("patch", object),
            [verb @ ("create" | "delete"), object @ ..] => (*verb, object),
            _ => ("", &[][..]),
        };
        let is_local = words.iter().any(|word| word.starts_with("--dry-run") || word.starts_with("--kubeconfig"));
        let kind =
            object.first().filter(|_| !is_local).and_then(|kind| Kind::from_user_name(kind.trim_end_matches("-wr")));
        let request = kind.map(|kind| {
            let fields = [namespace, kind.info().group, kind.info().plural, object.get(1).unwrap_or(&""), verb];
            let [namespace, group, resource, name, verb] = fields.map(str::to_owned);
            (kind, Permission { namespace, group, resource, name, verb })
        });
        Some(Self { request, waits, selector })
    }

    pub async fn run(&self, container: &Container) -> Result<(), Obstacle> {
        let (world, Some((kind, request))) = (container.world, &self.request) else { return Ok(()) };
        let unavailable =
            |error| Obstacle::new("apiserver", format!("gets no response from the apiserver: {error}"), "");
        if !allows(&rules(world, container.component, &request.namespace).await.map_err(unavailable)?, request) {
            return Err(forbidden(container.component, request));
        }
        let Some(awaited) = self.awaited(world, *kind, request).filter(|_| !world.is_learning()) else { return Ok(()) };
        let object =
            async { Object::from_any(&world.client.get(&reference(&awaited.json).ok()?, "").await.ok()?).ok() };
        let is_done = |status: &Value| {
            ["succeeded", "readyReplicas", "numberReady"].iter().any(|it| status[it].as_u64() > Some(0))
        };
        if object.await.is_some_and(|it| {
            !self.waits || awaited.json["spec"]["template"].is_null() || is_done(&it.to_json()["status"])
        }) {
            return Ok(());
        }
        let hint = "Wait only for what the same or an earlier step creates, and what is not deleted afterwards.";
        let obstacle = Obstacle::new(awaited.id.to_string(), format!("waits for {}", awaited.id), hint);
        Err(Obstacle { depends_on: vec![awaited.id.clone()], ..obstacle })
    }

    /// Returns the object that the command reads. Returns `None` if the manifests do not define that object; the
    /// command is then assumed to succeed.
    fn awaited(&self, world: &World, kind: Kind, request: &Permission) -> Option<&'static Manifest> {
        let labels = if kind == Kind::Pod { "/spec/template/metadata/labels" } else { "/metadata/labels" };
        let is_meant = |it: &&Manifest| match request.verb.as_str() {
            "get" => it.id.kind == kind.info().kind && it.id.name == request.name && it.json["kind"] == *it.id.kind,
            "list"
                if self.waits && !self.selector.is_empty() && (kind == Kind::Pod || it.id.kind == kind.info().kind) =>
            {
                it.json.pointer(labels).is_some_and(|all| self.selector.iter().all(|(key, value)| all[key] == **value))
            }
            _ => false,
        };
        let all = [world.version()].into_iter().chain(&world.plan.old).flat_map(Version::manifests);
        all.filter(|it| it.id.namespace == request.namespace).find(is_meant)
    }
}

/// Asks the apiserver what the pods of a workload or a Job may do in a namespace.
pub async fn rules(
    world: &World,
    component: &Component,
    namespace: &str,
) -> Result<Vec<PolicyRule>, squall_client::Error> {
    let (own, Some(account)) = (&component.id().namespace, &component.account) else { return Ok(Vec::new()) };
    let groups = ["system:authenticated", "system:serviceaccounts", &format!("system:serviceaccounts:{own}")];
    world.client.acting_as(&format!("system:serviceaccount:{own}:{account}"), &groups).my_rules(namespace).await
}

pub fn allows(rules: &[PolicyRule], request: &Permission) -> bool {
    let has = |list: &[String], value: &str| list.iter().any(|item| item == value || item == "*");
    rules.iter().any(|rule| {
        has(&rule.api_groups, &request.group)
            && has(&rule.resources, &request.resource)
            && has(&rule.verbs, &request.verb)
            && (rule.resource_names.is_empty() || rule.resource_names.contains(&request.name))
    })
}

pub fn forbidden(component: &Component, request: &Permission) -> Obstacle {
    let action = format!("{} {}", request.verb, request.resource);
    let reason = component
        .account
        .as_ref()
        .map_or("the pod has no token".to_owned(), |it| format!("no role of the ServiceAccount {it} allows it"));
    Obstacle::new(&action, format!("may not {action}: {reason}"), HINT)
}
